//! What an earlier version left on disk is opened whole, with everybody and everything in it, and nothing is put aside.
//!
//! Such folders are kept in `fixtures/`. They hold no keys: those are made anew, as an operator would make them.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Binary;
use ruzstd::decoding::StreamingDecoder;

use crate::desk::Desk;
use crate::scene::{Outcome, Scene};

/// What was there when the stored cluster stopped.
const CHARACTERS: u64 = 12;
const ITEMS: u64 = 9;
/// Longest time for one call of `marchland certs`.
const CERTIFICATE_WITHIN: Duration = Duration::from_secs(20);

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--grid", "2x2", "--animals", "10"])?;
    V1.unpack(&scene.binary, &cluster.data()).await?;
    let took = cluster.start().await?;
    let opened = cluster.verify().await?;
    ensure!(opened.sound(), "verify: {}", serde_json::to_string_pretty(&opened)?);
    ensure!(
        (opened.characters, opened.items) == (CHARACTERS, ITEMS),
        "{} characters, {} items",
        opened.characters,
        opened.items
    );
    for node in 1..=V1.nodes {
        for folder in [cluster.node_data(node), cluster.node_data(node).join("checkpoints")] {
            for entry in std::fs::read_dir(&folder)? {
                let name = entry?.file_name().to_string_lossy().into_owned();
                ensure!(!name.contains("aside") && !name.contains("unusable"), "{} has {name}", folder.display());
            }
        }
    }

    // Nobody can sign in: the world knows the key of its tokens, and that one is not kept with it. It goes on by itself, and comes back.
    cluster.stop().await?;
    cluster.start().await?;
    let again = cluster.verify().await?;
    ensure!(again.sound(), "verify: {}", serde_json::to_string_pretty(&again)?);
    ensure!(
        (again.characters, again.items) == (CHARACTERS, ITEMS),
        "{} characters, {} items",
        again.characters,
        again.items
    );
    cluster.unharmed()?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{CHARACTERS} characters and {ITEMS} items, ready after {took:.1?}")))
}

pub async fn backup(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    unpack("backup-v1.tar.zst", &scene.folder.join("backups"))?;
    Desk::of(scene, &cluster).run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    Desk::of(scene, &cluster).until_well(&cluster, 3).await?;
    let restored = cluster.verify().await?;
    ensure!(restored.sound() && (restored.characters, restored.items) == (CHARACTERS, ITEMS), "verify: {restored:?}");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{CHARACTERS} characters and {ITEMS} items")))
}

fn unpack(fixture: &str, data: &Path) -> anyhow::Result<()> {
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
}

/// Made by commit `dba58c0`: one world, `aurora`, of 2x2 regions.
pub const V1: Stored = Stored { file: "cluster-v1.tar.zst", cluster: "dev-6804693c", nodes: 3 };

impl Stored {
    /// Unpacks it into `data`, which must not exist, and makes its certificates.
    pub async fn unpack(&self, binary: &Binary, data: &Path) -> anyhow::Result<()> {
        unpack(self.file, data)?;
        self.certificates(binary, data).await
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
