//! A node that waits at its first start, since the others are not there, ends when it is told to; one that is hung up
//! on goes on.

use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::signal;
use tokio::time::{Instant, sleep, timeout};

use crate::scene::{Outcome, Scene};

const WAITS_WITHIN: Duration = Duration::from_secs(20);
const END_WITHIN: Duration = Duration::from_secs(5);

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    cluster.stop().await?;
    let config = cluster.node_config(1);
    let note = config.with_extension("world");
    let mut shown = Vec::new();
    for (name, number) in [("SIGTERM", libc::SIGTERM), ("SIGINT", libc::SIGINT)] {
        // A node that is new in every way.
        std::fs::remove_dir_all(cluster.node_data(1))?;
        if note.exists() {
            std::fs::remove_file(&note)?;
        }
        let log = scene.folder.join(format!("{name}.log"));
        let mut command = scene.binary.command();
        command
            .args(["node", "--config"])
            .arg(&config)
            .stdout(std::process::Stdio::null())
            .stderr(std::fs::File::create(&log)?);
        let mut node = command.spawn()?;
        let begun = Instant::now();
        while !std::fs::read_to_string(&log)?.contains("waiting to learn its incarnation") {
            ensure!(begun.elapsed() < WAITS_WITHIN, "it does not wait:\n{}", std::fs::read_to_string(&log)?);
            sleep(Duration::from_millis(50)).await;
        }
        let pid = node.id().context("it has ended")?;
        signal(pid, libc::SIGHUP)?;
        sleep(Duration::from_millis(500)).await;
        ensure!(node.try_wait()?.is_none(), "SIGHUP ended it");
        signal(pid, number)?;
        let asked = Instant::now();
        let status = timeout(END_WITHIN, node.wait()).await.with_context(|| format!("{name} does not end it"))??;
        ensure!(status.success(), "{name} ended it with {status}:\n{}", std::fs::read_to_string(&log)?);
        shown.push(format!("{name} after {:.1?}", asked.elapsed()));
    }
    Ok(Outcome::Shown(shown.join(", ")))
}
