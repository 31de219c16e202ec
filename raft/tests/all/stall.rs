//! A replica that cannot apply for a while, and what waits for it meanwhile.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::{Cluster, eventually, group_id, propose};
use marchland_raft::NodeOptions;
use tokio::time::Instant;

/// Has the machine of a node apply nothing from now on, or go on.
fn stall(cluster: &Cluster, node: u32, stalls: bool) {
    cluster.running[&node].machines[&group_id()].stalls.store(stalls, Ordering::Relaxed);
}

#[tokio::test]
async fn a_closed_replica_drops_the_entries_that_were_queued_for_it() {
    let cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 1).await;
    cluster.converge(1).await;
    let slow = 1 + node % 3;
    let (group, machine) = (cluster.group(slow), cluster.running[&slow].machines[&group_id()].clone());
    stall(&cluster, slow, true);
    for queued in 1..=3 {
        propose(&leader, queued, 1).await;
        eventually("the entry is committed there", || group.lag().entries == queued).await;
    }
    group.close().await;
    drop(group);
    stall(&cluster, slow, false);
    // The cluster and this test hold the other two references.
    eventually("the worker has exited", || std::sync::Arc::strong_count(&machine) == 2).await;
    assert!(machine.counted().count <= 2, "only the entry that was being applied may complete");
}

#[tokio::test]
async fn a_replica_that_stood_still_for_long_catches_up() {
    // Ticks follow each other five times as fast as with the defaults: this is as much as gathers in half a minute.
    const STALLS: Duration = Duration::from_secs(8);
    let adjust = |options: &mut NodeOptions| {
        options.timings.heartbeat_ms = 30;
        options.timings.election_ms = 3_000;
    };
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    let odd = 1 + node % 3;
    stall(&cluster, odd, true);
    let (began, mut count) = (Instant::now(), 0);
    while began.elapsed() < STALLS {
        propose(&leader, count, 1).await;
        count += 1;
        tokio::time::sleep(Duration::from_millis(30)).await;
    }
    let lag = cluster.group(odd).lag();
    assert!(lag.entries >= count - 1 && lag.waits >= STALLS / 2, "{lag:?} after {count} commands");
    stall(&cluster, odd, false);
    cluster.converge(count).await;
    eventually("it is not behind any more", || cluster.group(odd).lag().entries == 0).await;
    propose(&leader, count, 3).await;
    cluster.converge(count + 3).await;
}

#[tokio::test]
async fn what_waits_to_be_applied_is_bounded() {
    const UNAPPLIED: u64 = 50;
    let adjust = |options: &mut NodeOptions| options.limits.unapplied_entries = UNAPPLIED;
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    let odd = 1 + node % 3;
    stall(&cluster, odd, true);
    propose(&leader, 0, UNAPPLIED * 5).await;
    let (status, lag) = (cluster.group(odd).status(), cluster.group(odd).lag());
    // What is under way when the bound is reached is still taken.
    assert!((UNAPPLIED..UNAPPLIED * 2).contains(&lag.entries), "{lag:?}");
    assert!(status.last.unwrap().0 + UNAPPLIED * 2 < leader.status().last.unwrap().0, "{status:?}");
    stall(&cluster, odd, false);
    cluster.converge(UNAPPLIED * 5).await;
}
