//! Elections after a leader's exit. The election timeout is an hour here, so it causes none of them.

use marchland_types::NodeId;

use crate::support::*;

async fn patient_cluster() -> Cluster {
    let mut cluster = Cluster { adjust: Some(|options| options.timings.election_ms = 3_600_000), ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    assert_eq!(node, 1);
    propose(&leader, 0, 1).await;
    cluster.converge(1).await;
    cluster
}

#[tokio::test]
async fn a_leader_that_has_exited_is_replaced_without_a_timeout() {
    let mut cluster = patient_cluster().await;
    cluster.kill(1).await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 1, 1).await;
    cluster.converge(2).await;
}

#[tokio::test]
async fn links_that_are_reset_and_refused_in_turn_cause_no_election() {
    let cluster = patient_cluster().await;
    let (leader, mut count) = (cluster.group(1), 1);
    let term = leader.status().term;
    for follower in [2, 3, 2, 3] {
        cluster.cuts.isolate(NodeId(1), [NodeId(follower)]);
        // For as long as the follower needs to ask its peer and stand for election.
        for _ in 0..16 {
            propose(&leader, count, 1).await;
            count += 1;
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            assert!(cluster.groups().iter().all(|group| group.status().term == term));
        }
        cluster.cuts.heal();
        cluster.converge(count).await;
    }
}
