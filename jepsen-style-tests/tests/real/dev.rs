//! `marchland dev` on a game in GDScript.

use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{ReadyFile, free_base_port, signal};

use crate::scene::{Outcome, Scene};

const STOPPED_WITHIN: Duration = Duration::from_secs(60);

pub async fn saved_during_an_outage(scene: &Scene) -> anyhow::Result<Outcome> {
    let created =
        scene.binary.command().args(["new", "game", "--gdscript"]).current_dir(&scene.folder).output().await?;
    ensure!(created.status.success(), "{created:?}");
    let (game, output) = (scene.folder.join("game"), scene.folder.join("dev.log"));
    let mut dev = scene.binary.command();
    dev.args(["dev", "--data", "..", "--", "--base-port", &free_base_port()?.to_string()]);
    let mut dev = dev.current_dir(&game).stdout(std::fs::File::create(&output)?).spawn()?;

    // Only its ready file and its patience are used.
    let cluster = scene.cluster(&[])?;
    cluster.until("the world is ready", async || Ok(cluster.ready_file().exists())).await?;
    let ready: ReadyFile = serde_json::from_slice(&std::fs::read(cluster.ready_file())?)?;
    let node = ready.nodes[0].pid;
    let has_printed = |text: &str| Ok(std::fs::read_to_string(&output)?.contains(text));
    signal(node, libc::SIGSTOP)?;
    let script = game.join("rules/well.gd");
    std::fs::write(&script, std::fs::read_to_string(&script)? + "\nconst SAVED := 1\n")?;
    let retried = cluster.until("dev tries again", async || has_printed("trying again")).await;
    signal(node, libc::SIGKILL)?;
    retried?;
    cluster.until("the change is in force", async || has_printed("reloaded")).await?;

    signal(dev.id().context("dev has exited")?, libc::SIGTERM)?;
    ensure!(tokio::time::timeout(STOPPED_WITHIN, dev.wait()).await??.success(), "dev did not stop cleanly");
    Ok(Outcome::Shown("a script that was saved while the node was down took effect".into()))
}
