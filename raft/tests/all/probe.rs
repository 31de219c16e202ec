//! A leader pauses its heartbeats only if a majority of the current voters is silent.

use std::time::Duration;

use marchland_raft::Group;

use crate::support::{Cluster, eventually, group_id, propose, replica};

/// The first pause would begin after 1.1 s, and the followers would hold an election within two more seconds.
const WATCH: Duration = Duration::from_secs(4);

/// Nothing is proposed meanwhile, because entries would stand in for the heartbeats.
async fn assert_keeps_leading(leader: &Group) {
    let role = leader.status().role;
    tokio::time::sleep(WATCH).await;
    assert_eq!(leader.status().role, role);
    propose(leader, 0, 1).await;
}

#[tokio::test]
async fn a_leader_keeps_leading_after_replicas_have_moved() {
    let mut cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    let stays = 1 + node % 3;
    for new in 4..=6 {
        cluster.start(new).await;
        cluster.open(new, group_id()).await;
        leader.add_learner(replica(new)).await.unwrap();
        let has_caught_up = || leader.status().matched.contains(&(replica(new), leader.status().last));
        eventually("the learner catches up", has_caught_up).await;
        leader.change_voters(&[node, stays, new].map(replica).into()).await.unwrap();
    }
    assert_keeps_leading(&leader).await;
}

#[tokio::test]
async fn a_leader_keeps_leading_while_its_learners_are_down() {
    let cluster = Cluster::three().await;
    let (_, leader) = cluster.leader().await;
    for learner in 4..=6 {
        leader.add_learner(replica(learner)).await.unwrap();
    }
    assert_keeps_leading(&leader).await;
}
