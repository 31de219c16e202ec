//! Gives `up` exclusive use of a cluster's folder and ports before it writes anything.
//!
//! The folder has a lock, which `up` holds for as long as it runs. Its nodes may run without an `up`: started by hand,
//! or still stopping after an `up` that was killed. So their own folders are looked at as well.

use std::fmt;
use std::io;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

use marchland_node::config::NodeConfig;
use marchland_storage::disk::{Disk, RealDisk};

use super::layout::LayoutError;

/// The lock of a cluster's folder, released with the last clone or with the process.
#[derive(Clone)]
pub(super) struct Claim(#[allow(dead_code, reason = "held, not read")] Arc<dyn Send + Sync>);

impl fmt::Debug for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Claim")
    }
}

impl Claim {
    /// Takes the folder, which must be there.
    pub(super) fn take(data: &Path) -> Result<Self, LayoutError> {
        Ok(Self(lock(data, "another `up`")?.into()))
    }
}

/// Refuses a folder of which a node runs.
pub(super) fn no_node_runs(data: &Path, nodes: u32) -> Result<(), LayoutError> {
    for node in 1..=nodes {
        let folder = data.join(format!("node-{node}")).join("data");
        // A node that never started has none.
        if folder.is_dir() {
            drop(lock(&folder, &format!("node {node}"))?);
        }
    }
    Ok(())
}

fn lock(folder: &Path, who: &str) -> Result<Box<dyn Send + Sync>, LayoutError> {
    RealDisk.lock(folder).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => LayoutError::InUse { path: folder.to_owned(), who: who.to_owned() },
        _ => LayoutError::Io { path: folder.to_owned(), error },
    })
}

/// Refuses ports that another process has, all of them named.
pub(super) fn ports_are_free<'a>(nodes: impl IntoIterator<Item = &'a NodeConfig>) -> Result<(), LayoutError> {
    let addresses = nodes.into_iter().flat_map(|node| [&node.listen.grpc, &node.listen.http, &node.listen.ws]);
    let taken: Vec<_> =
        addresses.filter_map(|address| Some(format!("{address}: {}", TcpListener::bind(address).err()?))).collect();
    if taken.is_empty() { Ok(()) } else { Err(LayoutError::Ports(taken.join("; "))) }
}
