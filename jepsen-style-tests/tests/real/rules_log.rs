//! What `marchland dev` and `up --check-determinism` print about a game's rules.

use std::path::Path;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Binary, Cluster, free_base_port, signal};

use crate::desk::{Desk, WITHIN};
use crate::scene::{Outcome, Scene};

const BROKEN: &str = env!("CARGO_BIN_EXE_marchland-broken-rules");
const WORLD: [&str; 4] = ["--open-ground-m", "256", "--animals", "1"];

/// The lines of an output that come from the rules.
fn lines(output: &Path) -> anyhow::Result<Vec<String>> {
    let is_of_rules = |line: &&str| line.get(5..).is_some_and(|rest| rest.starts_with(" region 1: "));
    Ok(std::fs::read_to_string(output)?.lines().filter(is_of_rules).map(str::to_owned).collect())
}

/// Logs a mark, and returns the lines up to it.
async fn lines_up_to(desk: &Desk<'_>, cluster: &Cluster, output: &Path, mark: u32) -> anyhow::Result<Vec<String>> {
    desk.admin(&format!(r#"call log {{"mark":{mark}}}"#)).await?;
    let expected = format!(r"INFO  region 1: logged \u{{1b}}[2J{mark} tally=");
    let is_printed = async || Ok(lines(output)?.last().is_some_and(|line| line.starts_with(&expected)));
    cluster.until("the message is printed", is_printed).await?;
    lines(output)
}

/// Three replicas and a restart run each tick up to seven times.
pub async fn once_each(scene: &Scene) -> anyhow::Result<Outcome> {
    let scene = &Scene { binary: Binary::at(BROKEN)?, folder: scene.folder.clone() };
    let mut cluster = scene.cluster(&[&WORLD[..], &["--check-determinism"]].concat())?;
    cluster.start().await?;
    let (desk, output) = (Desk::of(scene, &cluster), scene.folder.join("up.log"));
    desk.refuses("call panic", "panicked").await?;
    let printed = lines_up_to(&desk, &cluster, &output, 1).await?;
    ensure!(printed.len() == 2 && printed[0].starts_with("PANIC region 1: "), "{printed:#?}");
    ensure!(printed[0].contains("orders.rs:") && printed[0].ends_with(": planted in an admin command"), "{printed:#?}");
    for node in 1..=3 {
        let log = cluster.said(node)?;
        ensure!(log.matches("logged ").count() <= 1 && log.matches("panicked at").count() <= 1, "node {node}: {log}");
    }

    cluster.kill_all().await?;
    cluster.start().await?;
    let printed = lines_up_to(&desk, &cluster, &output, 2).await?;
    ensure!(printed.len() == 3, "the replayed log was printed again: {printed:#?}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a message and a panic were printed once, by three nodes that replayed their logs".into()))
}

pub async fn in_dev(scene: &Scene) -> anyhow::Result<Outcome> {
    // `cargo build` becomes `sh build`, a script that reports the game as built.
    let (cargo, output) = ("sh", scene.folder.join("dev.log"));
    let built =
        serde_json::json!({ "reason": "compiler-artifact", "target": { "name": "game" }, "executable": BROKEN });
    std::fs::write(scene.folder.join("built.json"), built.to_string())?;
    std::fs::write(scene.folder.join("Cargo.toml"), "")?;
    std::fs::write(scene.folder.join("build"), "cat built.json")?;
    let mut dev = scene.binary.command();
    dev.args(["dev", "--data", ".", "--", "--base-port", &free_base_port()?.to_string()]).args(WORLD);
    let mut dev = dev.current_dir(&scene.folder).env("CARGO", cargo).stdout(std::fs::File::create(&output)?).spawn()?;

    // Only its ready file and its patience are used.
    let cluster = scene.cluster(&[])?;
    cluster.until("the world is ready", async || Ok(cluster.ready_file().exists())).await?;
    let desk = Desk::of(scene, &cluster);
    for command in ["add", "static", "static", "add", "static", "hash_order", "hash_order"] {
        desk.admin(&format!("call {command}")).await?;
    }
    let printed = lines_up_to(&desk, &cluster, &output, 1).await?;
    let names = |line: &str, part| line.contains("the rules are not deterministic") && line.ends_with(part);
    let [by_static, by_hash_order, _] = &printed[..] else { anyhow::bail!("{printed:#?}") };
    ensure!(names(by_static, " differ in tally") && names(by_hash_order, " differ in events"), "{printed:#?}");

    signal(dev.id().context("dev has exited")?, libc::SIGTERM)?;
    ensure!(tokio::time::timeout(WITHIN, dev.wait()).await??.success(), "dev did not stop cleanly");
    Ok(Outcome::Shown("a static counter and a HashSet's order were reported once each".into()))
}
