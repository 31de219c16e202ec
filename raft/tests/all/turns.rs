//! More groups than a node lets elect at a time.

use std::collections::BTreeSet;

use marchland_raft::testkit::bench_group;
use marchland_raft::{Group, TURNS};

use crate::support::{Cluster, eventually, replica};

const GROUPS: u32 = TURNS as u32 + 20;

async fn start(cluster: &mut Cluster, node: u32) -> Vec<Group> {
    cluster.start(node).await;
    let mut groups = Vec::new();
    for serial in 1..=GROUPS {
        groups.push(cluster.open(node, bench_group(serial)).await);
    }
    groups
}

// One unoptimised thread runs all replicas of both nodes. By a real clock, their answers come too late on a busy
// machine.
#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn groups_without_a_majority_take_turns_and_all_are_led_when_a_peer_comes() {
    let mut cluster = Cluster::default();
    let groups = start(&mut cluster, 1).await;
    for group in &groups {
        group.initialize(&(1..=3).map(replica).collect()).await.unwrap();
    }
    let mut have_elected = BTreeSet::new();
    eventually("every group has had a turn", || {
        let electing: Vec<_> = groups.iter().filter(|group| !group.awaits_turn()).map(Group::id).collect();
        assert!(electing.len() <= TURNS, "{} groups elect at once", electing.len());
        have_elected.extend(electing);
        have_elected.len() == groups.len()
    })
    .await;
    let peers = start(&mut cluster, 2).await;
    eventually("all are led", || peers.iter().all(|group| group.status().leader.is_some())).await;
    eventually("all would notice the loss of their leader", || !peers.iter().any(Group::awaits_turn)).await;
}
