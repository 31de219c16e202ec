//! A replica whose build cannot go on from the state: it votes and keeps the log, and takes the first state with which
//! it can.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use marchland_raft::testkit::WANTED;
use marchland_raft::{Fit, Group, NodeOptions};
use marchland_storage::raft_log::RaftLog;
use marchland_types::LogIndex;
use marchland_types::soak::latency_bound;
use tokio::time::Instant;

use crate::support::{Cluster, eventually, group_id, leads, propose, replica};

/// What waits may be little.
fn adjust(options: &mut NodeOptions) {
    options.timings.persist_check_ms = 20;
    options.limits.persist_bytes = 20_000;
    options.limits.kept_bytes = 5_000;
    options.limits.unapplied_entries = 200;
}

/// Three nodes, the leader, and a follower whose machine waits from the next entry on.
async fn with_a_stranger() -> (Cluster, u32, Group, u32) {
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    cluster.converge(3).await;
    // Of the two, the one that elects first should the leader go.
    let stranger = (1..=3).filter(|other| *other != node).min_by_key(|other| (other + 1) % 3).unwrap();
    cluster.running[&stranger].machines[&group_id()].wants.store(true, Ordering::Relaxed);
    propose(&leader, 3, 1).await;
    eventually("the leader hears of it", || leader.fits().contains(&(replica(stranger), Fit::Waits))).await;
    (cluster, node, leader, stranger)
}

#[tokio::test]
async fn it_votes_and_keeps_the_log_and_goes_on_from_the_state_that_it_wants() {
    let (mut cluster, node, leader, stranger) = with_a_stranger().await;
    assert!(!leader.heirs().contains(&replica(stranger)));
    let refused = leader.transfer_leadership(replica(stranger)).await.unwrap_err();
    assert!(refused.to_string().contains("a build that is incompatible"), "{refused}");
    // With its vote alone there is a majority.
    let other = 6 - node - stranger;
    cluster.kill(other).await;
    propose(&leader, 4, 20).await;
    let group = cluster.group(stranger);
    assert_eq!((cluster.tally(stranger).count, group.fit()), (3, Fit::Waits));
    assert!(group.status().halted.is_none() && group.status().fault.is_none());
    assert_eq!(leader.standby_lag(), 0, "nobody waits for it");

    let asked = Instant::now();
    leader.propose(Bytes::from_static(WANTED)).await.unwrap();
    cluster.converge(25).await;
    assert!(asked.elapsed() < latency_bound(3000), "it looked only after its pause: {:?}", asked.elapsed());
    propose(&leader, 25, 5).await;
    cluster.converge(30).await;
    assert_eq!(group.fit(), Fit::Fits);
    drop((leader, group));
    cluster.start(other).await;
    cluster.open(other, group_id()).await;
    cluster.converge(30).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn what_waits_is_bounded_however_long_it_takes() {
    let (cluster, _, leader, stranger) = with_a_stranger().await;
    // Many times as much as may wait.
    for _ in 0..1_000 {
        leader.propose(Bytes::from(vec![1; 200])).await.unwrap();
        if leader.status().last.is_some_and(|last| last.0 % 100 == 0) {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
    eventually("the log below is gone", || {
        let state = cluster.running[&stranger].log.state(group_id());
        state.purged.is_some_and(|purged| purged.index > LogIndex(500))
    })
    .await;
    assert_eq!(cluster.group(stranger).fit(), Fit::Waits);
    leader.propose(Bytes::from_static(WANTED)).await.unwrap();
    cluster.converge(1_005).await;
}

#[tokio::test]
async fn one_that_comes_to_lead_hands_over() {
    let (mut cluster, node, leader, stranger) = with_a_stranger().await;
    let other = 6 - node - stranger;
    drop(leader);
    cluster.kill(node).await;
    eventually("who can apply leads", || leads(&cluster.group(other))).await;
    propose(&cluster.group(other), 4, 5).await;
    assert_eq!(cluster.tally(stranger).count, 3);
}
