//! A build with other rules is started on a world: it says so and ends, and the build that ran the world goes on as if
//! nothing had happened.

use std::path::Path;
use std::time::Duration;

use anyhow::ensure;
use marchland_jepsen::broken::RULES_FILE;
use marchland_jepsen::cluster::Cluster;

use crate::rules;
use crate::scene::{Outcome, Scene};

const END_WITHIN: Duration = Duration::from_secs(30);
/// As no release has it.
const RULES: &str = "4711";

fn with_rules(cluster: &Cluster, rules: Option<&str>) -> anyhow::Result<()> {
    for node in 1..=3 {
        let file = cluster.node_config(node).with_file_name(RULES_FILE);
        match rules {
            Some(rules) => std::fs::write(file, rules)?,
            None => std::fs::remove_file(file)?,
        }
    }
    Ok(())
}

fn checkpoints(data: &Path) -> anyhow::Result<Vec<String>> {
    let names =
        std::fs::read_dir(data.join("checkpoints"))?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<anyhow::Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let (_, mut cluster, mut load) = rules::begin(scene).await?;
    load.settle().await?;
    let tick = cluster.region().await?.tick;
    // Killed, some states are in the log alone; stopped, all are checkpoints.
    let mut refused = 0;
    for kill in [true, false] {
        for node in 1..=3 {
            if kill { cluster.kill_node(node).await? } else { cluster.stop_node(node).await? }
        }
        let before = (1..=3).map(|node| checkpoints(&cluster.node_data(node))).collect::<anyhow::Result<Vec<_>>>()?;
        with_rules(&cluster, Some(RULES))?;
        for node in 1..=3 {
            cluster.start_node(node)?;
        }
        for node in 1..=3 {
            let status = cluster.node_ended(node, END_WITHIN).await?;
            ensure!(status.code() == Some(1), "node {node} ended with {status}:\n{}", cluster.last_words());
            let said = cluster.said(node)?;
            for word in ["the world has rules ", "this build has rules 4711", "start the build that ran this world"] {
                ensure!(said.contains(word), "node {node} does not say {word:?}:\n{}", cluster.last_words());
            }
            refused += 1;
        }
        let after = (1..=3).map(|node| checkpoints(&cluster.node_data(node))).collect::<anyhow::Result<Vec<_>>>()?;
        ensure!(after == before, "checkpoints were {before:?} and are {after:?}");
        with_rules(&cluster, None)?;
        for node in 1..=3 {
            cluster.start_node(node)?;
        }
        for node in 1..=3 {
            cluster.node_ready(node).await?;
        }
        ensure!(cluster.region().await?.tick >= tick, "the world went back");
    }
    let verdict = load.judge(&cluster, &[]).await?;
    ensure!(cluster.verify().await?.sound(), "the world is damaged");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{refused} starts with other rules touched nothing; {verdict}")))
}
