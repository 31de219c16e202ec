//! The stored clusters in `fixtures/`, and what each contains. They have no keys, so unpacking creates new ones.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Binary, Cluster};
use ruzstd::decoding::StreamingDecoder;

use crate::desk::Desk;
use crate::scene::Scene;

/// Longest time for one call of `marchland certs`.
const CERTIFICATE_WITHIN: Duration = Duration::from_secs(20);

/// A stored cluster, and what its world had when it stopped. `fixtures/README.md` describes each.
pub struct Stored {
    name: &'static str,
    /// Includes spare and pooled regions.
    regions: u64,
    pub characters: u64,
    pub items: u64,
    operations: usize,
}

pub const V1: Stored = Stored { name: "cluster-v1", regions: 4, characters: 12, items: 9, operations: 0 };
pub const GROWN: Stored = Stored { name: "cluster-44cf2fd", regions: 6, characters: 12, items: 5, operations: 4 };
pub const PLACED: Stored = Stored { name: "cluster-placed", regions: 5, characters: 12, items: 25, operations: 8 };
pub const SERVICES: Stored = Stored { name: "cluster-services", regions: 2, characters: 12, items: 5, operations: 0 };
pub const ACCOUNTS: Stored = Stored { name: "cluster-accounts", regions: 1, characters: 2, items: 0, operations: 4 };
pub const INSTANCES: Stored = Stored { name: "cluster-instances", regions: 3, characters: 2, items: 2, operations: 0 };
pub const MAINTENANCE: Stored =
    Stored { name: "cluster-maintenance", regions: 1, characters: 2, items: 0, operations: 3 };
pub const KEPT: Stored = Stored { name: "cluster-kept", regions: 1, characters: 2, items: 0, operations: 0 };
pub const RESTORED: Stored = Stored { name: "cluster-restored", regions: 1, characters: 2, items: 2, operations: 20 };
pub const REPORTS: Stored = Stored { name: "cluster-reports", regions: 1, characters: 2, items: 0, operations: 2 };
pub const ECONOMY: Stored = Stored { name: "cluster-economy", regions: 2, characters: 4, items: 6, operations: 2 };
pub const MAPS: Stored = Stored { name: "cluster-maps", regions: 3, characters: 1, items: 0, operations: 1 };
pub const FIRST_SEASON: Stored = Stored { name: "cluster-season", regions: 5, characters: 1, items: 0, operations: 0 };
pub const SECOND_SEASON: Stored =
    Stored { name: "cluster-patched", regions: 5, characters: 5, items: 0, operations: 0 };
pub const MUTES: Stored = Stored { name: "cluster-mutes", regions: 1, characters: 1, items: 1, operations: 6 };
pub const AGED: Stored = Stored { name: "cluster-aged", regions: 4, characters: 1, items: 5, operations: 0 };
pub const GROUPS: Stored = Stored { name: "cluster-groups", regions: 2, characters: 1, items: 0, operations: 1 };
pub const ANCESTRY: Stored = Stored { name: "cluster-ancestry", regions: 1, characters: 2, items: 0, operations: 0 };
pub const SCRIPTS: Stored = Stored { name: "cluster-scripts", regions: 2, characters: 6, items: 0, operations: 0 };
pub const PUBLISHED: Stored = Stored { name: "cluster-published", regions: 1, characters: 2, items: 0, operations: 2 };
pub const RELEASE_0_2: Stored = Stored { name: "cluster-0.2.0", regions: 3, characters: 9, items: 6, operations: 4 };
pub const SWEPT: Stored = Stored { name: "cluster-swept", regions: 2, characters: 4, items: 0, operations: 2 };
pub const TOOLBOX: Stored = Stored { name: "cluster-toolbox", regions: 1, characters: 1, items: 0, operations: 0 };
pub const LAYERS: Stored = Stored { name: "cluster-layers", regions: 2, characters: 2, items: 0, operations: 1 };

impl Stored {
    /// See [`unpack_cluster`].
    pub async fn unpack(&self, binary: &Binary, data: &Path) -> anyhow::Result<()> {
        unpack_cluster(self.name, binary, data).await
    }

    pub async fn has_all(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let found = cluster.verify().await?;
        let counts = (found.regions, found.characters, found.items);
        ensure!(found.sound() && counts == (self.regions, self.characters, self.items), "verify: {found:?}");
        Ok(())
    }

    pub async fn is_in(&self, scene: &Scene, cluster: &Cluster) -> anyhow::Result<()> {
        self.has_all(cluster).await?;
        let operations = Desk::of(scene, cluster).admin("operation list --lookups").await?;
        ensure!(operations.as_array().map(Vec::len) == Some(self.operations), "{operations}");
        Ok(())
    }
}

/// Decompresses a file in `fixtures/`.
pub fn read(file: &str) -> anyhow::Result<impl Read + use<>> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(file);
    let packed = File::open(&path).with_context(|| path.display().to_string())?;
    Ok(StreamingDecoder::new(packed)?)
}

/// Unpacks `NAME.tar.zst` into `data`, which must not exist.
pub fn unpack(name: &str, data: &Path) -> anyhow::Result<()> {
    ensure!(!data.exists(), "{} exists", data.display());
    let above = data.with_extension("unpacked");
    tar::Archive::new(read(&format!("{name}.tar.zst"))?).unpack(&above)?;
    std::fs::rename(above.join("data"), data)?;
    Ok(std::fs::remove_dir(&above)?)
}

/// Unpacks a cluster, and issues its certificates.
pub async fn unpack_cluster(name: &str, binary: &Binary, data: &Path) -> anyhow::Result<()> {
    unpack(name, data)?;
    let file: toml::Table = std::fs::read_to_string(data.join("cluster.toml"))?.parse()?;
    let cluster = file["cluster"].as_str().context("the cluster has no name")?;
    let certs = async |arguments: &[&str]| {
        let arguments = [&["certs"], arguments, &["--cluster", cluster]].concat();
        let (status, text) = binary.run(&arguments, CERTIFICATE_WITHIN).await?;
        ensure!(status.success(), "{arguments:?} ended with {status}: {text}");
        anyhow::Ok(())
    };
    let folder = data.to_str().context("a path that is not UTF-8")?;
    certs(&["authority", "--out", folder]).await?;
    let issue = async |node: u32, roles: &str, worlds: &str, holder: &str| {
        let (node, out) = (node.to_string(), format!("{folder}/{holder}"));
        let options = ["--node", &node, "--roles", roles, "--worlds", worlds, "--authority", folder, "--out", &out];
        certs(&[&["node"], &options[..]].concat()).await
    };
    // An operator's certificate is that of no node.
    issue(0, "admin", "all", "admin").await?;
    for node in nodes_in(data) {
        issue(node, "shard,edge", "1", &format!("node-{node}/node")).await?;
    }
    Ok(())
}

/// The numbers of the nodes in a cluster's folder.
pub fn nodes_in(data: &Path) -> Vec<u32> {
    (1..).take_while(|node| data.join(format!("node-{node}")).exists()).collect()
}
