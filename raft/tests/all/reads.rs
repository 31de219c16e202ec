//! A read barrier needs replies to requests that were sent after the read began.

use std::time::Duration;

use futures::FutureExt;
use marchland_types::NodeId;

use crate::support::{Cluster, Flow, eventually, leads, propose, replica};

#[tokio::test]
async fn late_replies_do_not_confirm_a_read_on_a_deposed_leader() {
    let mut cluster = Cluster { adjust: Some(|options| options.timings.append_ms = 60_000), ..Cluster::default() };
    cluster.boot().await;
    let (node, old) = cluster.leader().await;
    propose(&old, 0, 1).await;
    cluster.converge(1).await;
    let followers = [1 + node % 3, 1 + (node + 1) % 3];
    let requests = |to: u32| Flow::Requests { from: NodeId(node), to: NodeId(to) };
    let replies = |from: u32| Flow::Replies { from: NodeId(from), to: NodeId(node) };
    let holds = &cluster.cuts.holds;

    // Both followers store an entry, and their replies stay on the way.
    for follower in followers {
        holds.hold(replies(follower));
    }
    let before = old.status().last;
    assert!(old.propose("late".into()).now_or_never().is_none());
    let is_stored = || followers.iter().all(|follower| cluster.group(*follower).status().last > before);
    eventually("the followers have the entry", is_stored).await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    for follower in followers {
        holds.hold(requests(follower));
        holds.hold(Flow::Requests { from: NodeId(follower), to: NodeId(node) });
    }

    let find_new = || followers.map(|follower| cluster.group(follower)).into_iter().find(leads);
    eventually("another replica leads", || find_new().is_some()).await;
    let new = find_new().unwrap();
    new.read_barrier().await.unwrap();
    propose(&new, 2, 1).await;

    // The first reply commits the entry. The second must not count as the reply to the notice of that commit.
    let deliver = async {
        for follower in followers {
            tokio::time::sleep(Duration::from_millis(50)).await;
            holds.release(replies(follower));
        }
    };
    let (read, ()) = tokio::join!(old.read_barrier(), deliver);
    assert!(read.is_err(), "a deposed leader answered a read: {read:?}");
}

#[tokio::test]
async fn a_quiescent_group_and_a_single_voter_answer_reads() {
    let cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    while !leader.rest().await {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    leader.read_barrier().await.unwrap();
    leader.change_voters(&[replica(node)].into()).await.unwrap();
    cluster.cuts.isolate(NodeId(node), (1..=3).map(NodeId));
    leader.read_barrier().await.unwrap();
}
