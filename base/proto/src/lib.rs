//! The schema, the types generated from it, and the byte streams that carry it.
//!
//! - [`client`], [`storage`], [`cluster`]: generated from `schema/*.proto` by `cargo run -p marchland-codegen`.
//! - [`records`]: the packed little-endian records inside the envelopes.
//! - [`chunks`]: the cells of layers, as owners, edges and clients keep them.
//! - [`codes`]: stable refusal codes, each with its remedy.
//! - [`net`]: the [`net::Transport`] seam, cluster identities, and tonic channels and servers over both.
//! - [`trace`]: OpenTelemetry spans that follow a request between nodes.

mod generated {
    #![allow(missing_docs, clippy::all, rustdoc::all)]
    pub mod client {
        pub mod v1 {
            include!("../generated/marchland.client.v1.rs");
        }
    }
    pub mod storage {
        pub mod v1 {
            include!("../generated/marchland.storage.v1.rs");
        }
    }
    pub mod cluster {
        pub mod v1 {
            include!("../generated/marchland.cluster.v1.rs");
        }
    }
}

pub use generated::client::v1 as client;
pub use generated::cluster::v1 as cluster;
pub use generated::storage::v1 as storage;

mod area;
pub mod chunks;
pub mod codes;
pub mod goods;
pub mod net;
pub mod patch;
mod placement;
pub mod records;
pub mod role;
mod services;
pub mod trace;

/// The schema of the cluster port as a `FileDescriptorSet`, for gRPC reflection.
pub const CLUSTER_SCHEMA: &[u8] = include_bytes!("../generated/cluster.bin");
