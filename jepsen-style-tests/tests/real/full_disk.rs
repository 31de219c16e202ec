//! Disks fill up, first one and then all. New work is refused before they are full, a node with free space takes over,
//! and everything resumes when there is space again.
//!
//! Mounts file systems, and so is run when `MARCHLAND_ROOT_TESTS` is set; reported as skipped otherwise.

use std::time::Duration;

use anyhow::{bail, ensure};
use marchland_edge::client::ClientError;
use marchland_jepsen::cluster::{Cluster, DIRECTORY, REGION};
use marchland_jepsen::power::{Disk, permitted};
use tokio::time::{Instant, sleep};

use crate::attempt::sign_in;
use crate::scene::{Load, Outcome, Scene};

const PLAYERS: usize = 12;
const PREFERRED_OWNER: u32 = 2;
/// Between a quarter of the default reserve and half of it: nothing new is taken on.
const SHORT_BYTES: u64 = 100 << 20;
/// Less than a checkpoint.
const FULL_BYTES: u64 = 64 << 10;
/// Longer than any group goes without a checkpoint, so that each has one refused.
const FULL_FOR: Duration = Duration::from_secs(75);
const ANSWER_WITHIN: Duration = Duration::from_secs(15);

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    if std::env::var_os("MARCHLAND_ROOT_TESTS").is_none() {
        return Ok(Outcome::Skipped("MARCHLAND_ROOT_TESTS is not set".into()));
    }
    if let Err(why) = permitted(&scene.folder) {
        return Ok(Outcome::Skipped(why));
    }
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    cluster.stop().await?;
    let disks: Vec<Disk> = (1..=3)
        .map(|k| Disk::make(&scene.folder.join(format!("disk-{k}.img")), &cluster.node_data(k)))
        .collect::<Result<_, _>>()?;
    let disk = |node: u32| &disks[node as usize - 1];
    cluster.start().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_gathered(3).await?;

    // Any other node would hand the region over even with an empty disk.
    let first = PREFERRED_OWNER;
    cluster.until("the region has its preferred owner", async || Ok(cluster.leader(REGION).await? == first)).await?;
    load.fault("the owner's disk is nearly full");
    disk(first).fill(SHORT_BYTES)?;
    let has_noticed = async || Ok(cluster.said(first)?.contains("this node refuses new work until space is freed"));
    cluster.until("the node reports its full disk", has_noticed).await?;
    let elsewhere = async |group| Ok(cluster.leader(group).await? != first);
    cluster.until("another node owns the region", async || elsewhere(REGION).await).await?;
    cluster.until("another node leads the directory", async || elsewhere(DIRECTORY).await).await?;
    load.until_acknowledged(8 * PLAYERS).await?;

    load.fault("it is full to the last byte");
    disk(first).fill(FULL_BYTES)?;
    let until = Instant::now() + FULL_FOR;
    while Instant::now() < until {
        sleep(Duration::from_secs(1)).await;
        load.until_acknowledged(PLAYERS).await?;
    }
    disk(first).drain()?;
    let caught_up = async || {
        let (own, other) = (cluster.replica(first, REGION).await?, cluster.leader(REGION).await?);
        Ok(own.applied_index + 100 > cluster.replica(other, REGION).await?.applied_index)
    };
    cluster.until("it catches up", caught_up).await?;

    load.fault("all disks are nearly full");
    disks.iter().try_for_each(|disk| disk.fill(SHORT_BYTES))?;
    sleep(Duration::from_secs(2)).await;
    let before = load.acknowledged();
    sleep(Duration::from_secs(2)).await;
    ensure!(load.acknowledged() == before, "with no room anywhere, something was acknowledged");
    let refusal = refused(&cluster).await?;

    load.fault("all are full to the last byte");
    disks.iter().try_for_each(|disk| disk.fill(FULL_BYTES))?;
    sleep(FULL_FOR).await;
    ensure!(load.acknowledged() == before, "on full disks something was acknowledged");

    disks.iter().try_for_each(Disk::drain)?;
    load.healed();
    load.until_acknowledged(8 * PLAYERS).await?;
    load.settle().await?;
    let verdict = load.judge(&cluster, &["gather"]).await?;
    cluster.unharmed()?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("one disk, then all; a sign-in gets: {refusal}; {verdict}")))
}

/// The refusal that a player gets who signs in now.
async fn refused(cluster: &Cluster) -> anyhow::Result<String> {
    match sign_in(&cluster.ready()?.nodes[0], "late", ANSWER_WITHIN).await? {
        Ok(_) => bail!("a player could sign in although all disks are full"),
        Err(error @ ClientError::Refused(_)) if error.to_string().contains("bytes") => Ok(error.to_string()),
        Err(error) => bail!("no refusal that says why: {error}"),
    }
}
