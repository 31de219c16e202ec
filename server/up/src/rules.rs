//! `up --upgrade`: the worlds of a folder get the rules of this build.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, bail};
use futures::future::join_all;
use marchland_admin::client::AdminNode;
use marchland_admin::upgrade::publish::{self, Source};
use marchland_admin::upgrade::{UpgradeError, upgrade};
use marchland_proto::cluster::GroupStatus;
use marchland_proto::role::ReplicaRole;
use marchland_types::NodeId;
use marchland_types::output::println;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::ready::ReadyFile;
use super::standstill::regions;
use crate::cluster::Cluster;

const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Gives every world the rules of its nodes, as soon as these can be asked. `progress` is notified while an
/// upgrade is under way.
pub(super) async fn give(view: &ReadyFile, progress: &Notify) -> anyhow::Result<()> {
    for world in &view.worlds {
        to_world(view, world, progress).await?;
    }
    Ok(())
}

async fn to_world(view: &ReadyFile, world: &str, progress: &Notify) -> anyhow::Result<()> {
    let view = of_world(view, world);
    let first = NodeId(view.nodes.first().context("the world has no nodes")?.id);
    let cluster = Cluster::of(&view)?;
    until_led(&cluster).await;
    let upgraded = loop {
        match upgrade(cluster.admin(), Some(first), |_, _| progress.notify_one()).await {
            Ok(upgraded) => break upgraded,
            Err(UpgradeError::NotStarted(_)) => sleep(LOOK_AGAIN).await,
            // It is being made.
            Err(UpgradeError::NoRegions) => return Ok(()),
            Err(error @ UpgradeError::Operation(_)) => bail!("cannot upgrade world {world}: {error}"),
            Err(error) => return Err(error).context(format!("cannot upgrade world {world}; nothing was changed")),
        }
    };
    if let Some(kept) = upgraded.kept.first() {
        let (changed, all) = (upgraded.changed, upgraded.regions);
        bail!("upgraded {changed} of {all} regions in world {world}, but not {}: {}", kept.group, kept.reason);
    }
    if upgraded.changed > 0 {
        let behaviour = upgraded.raised_behaviour.map_or_else(String::new, |it| format!(" and behaviour {it}"));
        println!("upgraded world {world} to rules {}{behaviour}", upgraded.rules);
        if let Some(summary) = Some(upgraded.patch.summary()).filter(|summary| !summary.is_empty()) {
            println!("patch: {summary}");
        }
    }
    publish_build(&cluster, world).await.with_context(|| format!("cannot upgrade world {world}"))
}

/// Nodes prefer published rules to their own, so a world that has some gets this build's by a publish.
async fn publish_build(cluster: &Cluster, world: &str) -> anyhow::Result<()> {
    let Some(version) = publish::unused_build(cluster.admin()).await? else { return Ok(()) };
    let plan = publish::plan(cluster.admin(), Source::Version(version)).await?;
    if let Some(failure) = plan.carry_out(cluster.admin(), true, "up --upgrade", &|_| ()).await?.failure {
        bail!(failure);
    }
    println!("upgraded world {world} to rules {}", plan.rules);
    if let Some(summary) = Some(plan.patch.summary()).filter(|summary| !summary.is_empty()) {
        println!("patch: {summary}");
    }
    Ok(())
}

/// Says so if a world does not run the rules that the user has just built.
pub(super) async fn note_unused(view: &ReadyFile) {
    for world in &view.worlds {
        let Ok(cluster) = Cluster::of(&of_world(view, world)) else { continue };
        // A game that cannot be published refuses the question.
        if let Ok(Some(_)) = publish::unused_build(cluster.admin()).await {
            println!(
                "note: world {world} runs published rules, which differ from this build's; `up --upgrade` replaces them"
            );
        }
    }
}

fn of_world(view: &ReadyFile, world: &str) -> ReadyFile {
    ReadyFile { nodes: view.of_world(world).cloned().collect(), ..view.clone() }
}

/// Waits until every node has started, and every region has had a leader whose log all replicas knew to be committed.
/// Before that a replica cannot tell whether its checkpoint has everything.
async fn until_led(cluster: &Cluster) {
    let mut led = BTreeSet::new();
    loop {
        let started = async |node: &AdminNode| node.status().await.ok().filter(|status| status.waits_for.is_empty());
        let said = join_all(cluster.admin().nodes.iter().map(started)).await;
        if let Some(said) = said.into_iter().collect::<Option<Vec<_>>>() {
            let regions = regions(&said);
            led.extend(regions.iter().filter(|(_, replicas)| is_led(replicas)).map(|(group, _)| *group));
            if regions.keys().all(|group| led.contains(group)) {
                return;
            }
        }
        sleep(LOOK_AGAIN).await;
    }
}

fn is_led(replicas: &[&GroupStatus]) -> bool {
    let Some(leader) = replicas.iter().find(|replica| replica.has_role(ReplicaRole::Leader)) else { return false };
    let mut voters = replicas.iter().filter(|replica| leader.voters.contains(&replica.replica));
    !leader.awaits_rules || voters.all(|voter| voter.committed_index == leader.last_index)
}
