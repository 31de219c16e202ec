//! Starved nodes hold no elections, unless a leader is really gone.

use std::time::Duration;

use tokio::time::sleep;

use crate::support::{Cluster, eventually, leads, propose};

/// A cluster that has the default timings, and has exchanged pulses.
async fn settled() -> Cluster {
    let mut cluster = Cluster { hasty: true, ..Cluster::default() };
    cluster.boot().await;
    propose(&cluster.leader().await.1, 0, 1).await;
    sleep(Duration::from_secs(1)).await;
    cluster
}

/// All nodes share this thread.
fn starve(ms: u64) {
    std::thread::sleep(Duration::from_millis(ms));
}

#[tokio::test]
async fn nodes_that_get_no_cpu_for_an_election_timeout_keep_their_leader_and_refuse_nothing() {
    let cluster = settled().await;
    let (_, leader) = cluster.leader().await;
    let role = leader.status().role;
    for _ in 0..3 {
        starve(900);
        sleep(Duration::from_millis(1)).await;
        leader.propose("1".into()).await.unwrap();
    }
    assert_eq!(leader.status().role, role);
}

#[tokio::test]
async fn a_silent_leader_on_a_live_node_is_replaced_although_all_nodes_stay_starved() {
    let cluster = settled().await;
    cluster.leader().await.1.shutdown().await;
    let starving = tokio::spawn(async {
        loop {
            starve(400);
            sleep(Duration::from_millis(800)).await;
        }
    });
    eventually("another replica leads", || cluster.groups().iter().any(leads)).await;
    starving.abort();
}
