//! The stored clusters in `fixtures/`, and what each contains. They have no keys, so unpacking creates new ones.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Binary, Cluster};
use ruzstd::decoding::StreamingDecoder;

use crate::desk::Desk;
use crate::scene::Scene;

/// Longest time for one call of `marchland certs`.
const CERTIFICATE_WITHIN: Duration = Duration::from_secs(20);

pub fn unpack(fixture: &str, data: &Path) -> anyhow::Result<()> {
    ensure!(!data.exists(), "{} exists", data.display());
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(fixture);
    let packed = std::fs::File::open(&path).with_context(|| path.display().to_string())?;
    let above = data.with_extension("unpacked");
    tar::Archive::new(StreamingDecoder::new(packed)?).unpack(&above)?;
    std::fs::rename(above.join("data"), data)?;
    Ok(std::fs::remove_dir(&above)?)
}

/// A stored cluster.
pub struct Stored {
    /// Name of its file.
    pub file: &'static str,
    /// Name of the cluster, for its certificates.
    pub cluster: &'static str,
    /// Its nodes, which are numbered from 1.
    pub nodes: u32,
    /// What its world had when it stopped. Spare regions count.
    regions: u64,
    pub characters: u64,
    pub items: u64,
    operations: usize,
}

/// Made by commit `dba58c0`: one world, `aurora`, of 2x2 regions.
pub const V1: Stored = Stored {
    file: "cluster-v1.tar.zst",
    cluster: "dev-6804693c",
    nodes: 3,
    regions: 4,
    characters: 12,
    items: 9,
    operations: 0,
};

/// Made by commit `44cf2fd`: the same world after splits and a merge.
pub const GROWN: Stored = Stored {
    file: "cluster-44cf2fd.tar.zst",
    cluster: "dev-2f23e74e",
    nodes: 5,
    regions: 6,
    characters: 12,
    items: 5,
    operations: 4,
};

/// A restored world with a placed realm.
pub const RESTORED: Stored = Stored {
    file: "cluster-restored.tar.zst",
    cluster: "dev-34f95a8b",
    nodes: 3,
    regions: 1,
    characters: 2,
    items: 2,
    operations: 20,
};

/// Made by commit `15d66ca`: a placed world, to which a node was added and in which a region was split.
pub const PLACED: Stored = Stored {
    file: "cluster-placed.tar.zst",
    cluster: "dev-539a61ba",
    nodes: 4,
    regions: 5,
    characters: 12,
    items: 25,
    operations: 8,
};

/// Made by commit `5336a5f`: a world with services, after a run of social bots.
pub const SERVICES: Stored = Stored {
    file: "cluster-services.tar.zst",
    cluster: "dev-159a0b21",
    nodes: 3,
    regions: 2,
    characters: 12,
    items: 5,
    operations: 0,
};

/// Made by commit `587aa1d`: a world with built-in accounts.
pub const ACCOUNTS: Stored = Stored {
    file: "cluster-accounts.tar.zst",
    cluster: "dev-6c52b03d",
    nodes: 3,
    regions: 1,
    characters: 2,
    items: 0,
    operations: 4,
};

/// Made by commit `d31d469`: a world with two open instances.
pub const INSTANCES: Stored = Stored {
    file: "cluster-instances.tar.zst",
    cluster: "dev-4a459470",
    nodes: 3,
    regions: 3,
    characters: 2,
    items: 2,
    operations: 0,
};

/// In the formats of commit `021a1dc`: a world in maintenance.
pub const MAINTENANCE: Stored = Stored {
    file: "cluster-maintenance.tar.zst",
    cluster: "dev-f167cd13",
    nodes: 3,
    regions: 1,
    characters: 2,
    items: 0,
    operations: 3,
};

/// Made by commit `2e1813f`: the game in `games/released-app`, killed while it was being played.
pub const APP: Stored = Stored {
    file: "cluster-app.tar.zst",
    cluster: "dev-4e1ddb45",
    nodes: 3,
    regions: 2,
    characters: 6,
    items: 0,
    operations: 0,
};

/// The game of gifts at behaviour 2, with two kept messages.
pub const KEPT: Stored = Stored {
    file: "cluster-kept.tar.zst",
    cluster: "dev-a1808dae",
    nodes: 3,
    regions: 1,
    characters: 2,
    items: 0,
    operations: 0,
};

/// The demo at behaviour 3, with version 9 of operations.
pub const REPORTS: Stored = Stored {
    file: "cluster-reports.tar.zst",
    cluster: "dev-a45b89dd",
    nodes: 1,
    regions: 1,
    characters: 2,
    items: 0,
    operations: 2,
};

/// The demo with its economy, at version 1 of goods.
pub const ECONOMY: Stored = Stored {
    file: "cluster-economy.tar.zst",
    cluster: "dev-3646536c",
    nodes: 1,
    regions: 2,
    characters: 4,
    items: 6,
    operations: 2,
};

pub const ANCESTRY: Stored = Stored {
    file: "cluster-ancestry.tar.zst",
    cluster: "dev-a639cf33",
    nodes: 1,
    regions: 1,
    characters: 2,
    items: 0,
    operations: 0,
};

pub const MUTES: Stored = Stored {
    file: "cluster-mutes.tar.zst",
    cluster: "dev-c9cd71f6",
    nodes: 1,
    regions: 1,
    characters: 1,
    items: 1,
    operations: 6,
};

pub const AGED: Stored =
    Stored { file: "cluster-aged.tar.zst", cluster: "dev-bae3f660", regions: 4, items: 5, operations: 0, ..MUTES };

pub const GROUPS: Stored =
    Stored { file: "cluster-groups.tar.zst", cluster: "dev-22a1172c", regions: 2, items: 0, operations: 1, ..MUTES };

pub const SCRIPTS: Stored =
    Stored { file: "cluster-scripts.tar.zst", cluster: "dev-44959bf7", characters: 6, operations: 0, ..GROUPS };

pub const PUBLISHED: Stored = Stored {
    file: "cluster-published.tar.zst",
    cluster: "dev-616be1f2",
    characters: 2,
    items: 0,
    operations: 2,
    ..MUTES
};

pub const RELEASE_0_2: Stored = Stored {
    file: "cluster-0.2.0.tar.zst",
    cluster: "dev-8bdf188f",
    nodes: 3,
    regions: 3,
    characters: 9,
    items: 6,
    operations: 4,
};

/// Data folder 3 and operations 11: a world that was killed after its first sweep.
pub const SWEPT: Stored = Stored {
    file: "cluster-swept.tar.zst",
    cluster: "dev-fff838b4",
    nodes: 3,
    regions: 2,
    characters: 4,
    items: 0,
    operations: 2,
};

/// The demo with its door and inn, at behaviour 4.
pub const MAPS: Stored = Stored {
    file: "cluster-maps.tar.zst",
    cluster: "dev-81c3c5ef",
    nodes: 1,
    regions: 3,
    characters: 1,
    items: 0,
    operations: 1,
};

/// Made by commit `76ea886`. Its one character is in the cellar.
pub const FIRST_SEASON: Stored = Stored {
    file: "cluster-season.tar.zst",
    cluster: "dev-3b079714",
    nodes: 3,
    regions: 5,
    characters: 1,
    items: 0,
    operations: 0,
};

/// The same world after its patch.
pub const SECOND_SEASON: Stored = Stored { file: "cluster-patched.tar.zst", characters: 5, ..FIRST_SEASON };

impl Stored {
    /// Unpacks it into `data`, which must not exist, and makes its certificates.
    pub async fn unpack(&self, binary: &Binary, data: &Path) -> anyhow::Result<()> {
        unpack(self.file, data)?;
        self.certificates(binary, data).await
    }

    pub async fn has_all(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let found = cluster.verify().await?;
        let counts = (found.regions, found.characters, found.items);
        ensure!(found.sound() && counts == (self.regions, self.characters, self.items), "verify: {found:?}");
        Ok(())
    }

    pub async fn is_in(&self, scene: &Scene, cluster: &Cluster) -> anyhow::Result<()> {
        self.has_all(cluster).await?;
        let operations = Desk::of(scene, cluster).admin("operation list").await?;
        ensure!(operations.as_array().map(Vec::len) == Some(self.operations), "{operations}");
        Ok(())
    }

    async fn certificates(&self, binary: &Binary, data: &Path) -> anyhow::Result<()> {
        let certs = async |arguments: &[&str]| {
            let arguments = [&["certs"], arguments, &["--cluster", self.cluster]].concat();
            let (status, text) = binary.run(&arguments, CERTIFICATE_WITHIN).await?;
            ensure!(status.success(), "{arguments:?} ended with {status}: {text}");
            anyhow::Ok(())
        };
        let authority = data.to_str().context("a path that is not UTF-8")?;
        certs(&["authority", "--out", authority]).await?;
        // An operator's certificate is that of no node.
        let admin = format!("{authority}/admin");
        certs(&[
            "node",
            "--node",
            "0",
            "--roles",
            "admin",
            "--worlds",
            "all",
            "--authority",
            authority,
            "--out",
            &admin,
        ])
        .await?;
        for node in 1..=self.nodes {
            let (node, out) = (node.to_string(), format!("{authority}/node-{node}/node"));
            certs(&[
                "node",
                "--node",
                &node,
                "--roles",
                "shard,edge",
                "--worlds",
                "1",
                "--authority",
                authority,
                "--out",
                &out,
            ])
            .await?;
        }
        Ok(())
    }
}
