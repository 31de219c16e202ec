//! Entries that a state machine cannot apply: the group halts, alone, and goes on where it is ordered to skip them.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::{Cluster, eventually, group_id, leads, propose, replica};
use bytes::Bytes;
use marchland_raft::testkit::{ALONE, BUILDS_ON_HALTED, FAULT_ALONE, HALT, LINGERS, SLOW, bench_group, skip_order};
use marchland_raft::{Group, Machine, NodeOptions, ProposeError};
use marchland_types::{LogIndex, NodeId};

/// Proposals do not wait for ever, and little of the log is kept.
fn adjust(options: &mut NodeOptions) {
    options.timings.propose_ms = 1_000;
    options.timings.persist_check_ms = 20;
    options.limits.persist_bytes = 20_000;
    options.limits.kept_bytes = 5_000;
}

async fn three() -> Cluster {
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    cluster
}

fn halted_at(group: &Group) -> Option<LogIndex> {
    group.status().halted.map(|halt| halt.index)
}

/// Proposes what nobody can apply, and waits until all nodes say so.
async fn halt(cluster: &Cluster, leader: &Group) -> LogIndex {
    let outcome = leader.propose(Bytes::from_static(HALT)).await.unwrap_err();
    assert!(matches!(outcome, ProposeError::Unknown { .. }), "{outcome:?}");
    let at = leader.status().last.unwrap();
    eventually("every replica halts there", || cluster.groups().iter().all(|group| halted_at(group) == Some(at))).await;
    at
}

/// Who leads in the highest term, although it has not applied its term's first entry and cannot.
async fn halted_leader(cluster: &Cluster) -> (u32, Group) {
    loop {
        let leaders = cluster.groups().into_iter().filter(leads);
        if let Some(leader) = leaders.max_by_key(|group| group.status().term) {
            let node = leader.status().leader.map_or(0, |leader| leader.node().0);
            return (node, leader);
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn skip(cluster: &Cluster, at: LogIndex) -> Group {
    loop {
        let (_, leader) = halted_leader(cluster).await;
        match leader.skip(at, skip_order(at)).await {
            Ok(done) => {
                assert!(done.position.index > at);
                return leader;
            }
            // It has just been elected, or has not come to the entry yet.
            Err(ProposeError::NotLeader { .. } | ProposeError::Refused { .. }) => {
                tokio::time::sleep(Duration::from_millis(20)).await
            }
            Err(error) => panic!("not skipped: {error}"),
        }
    }
}

#[tokio::test]
async fn one_group_halts_and_goes_on_and_no_other_notices() {
    let mut cluster = three().await;
    let other = bench_group(2);
    for node in 1..=3 {
        cluster.open(node, other).await;
    }
    let others: Vec<Group> = (1..=3).map(|node| cluster.running[&node].local.raft.group(other).unwrap()).collect();
    others[0].initialize(&(1..=3).map(replica).collect()).await.unwrap();
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 5).await;
    let at = halt(&cluster, &leader).await;

    let next = leader.propose(Bytes::from_static(b"x")).await.unwrap_err();
    assert!(
        matches!(&next, ProposeError::Refused { reason, .. } if reason.contains(&format!("entry {at}: halt"))),
        "{next:?}"
    );
    assert!(leader.status().fault.is_none());
    assert!(leader.persist_now().await.is_err(), "half of an entry was made durable");
    let other_leader = marchland_raft::testkit::leader_of(&others, Duration::from_secs(30)).await.expect("a leader");
    for _ in 0..20 {
        other_leader.propose(Bytes::from_static(b"x")).await.unwrap();
    }
    for wrong in [LogIndex(at.0 - 1), at.next()] {
        let refused = leader.skip(wrong, skip_order(wrong)).await.unwrap_err();
        assert!(matches!(refused, ProposeError::Refused { .. }), "{refused:?}");
    }

    let leader = skip(&cluster, at).await;
    // The order is a command, too.
    cluster.converge(6).await;
    propose(&leader, 6, 5).await;
    cluster.converge(11).await;
    assert!(cluster.groups().iter().all(|group| halted_at(group).is_none()));
    let refused = leader.skip(at, skip_order(at)).await.unwrap_err();
    assert!(matches!(refused, ProposeError::Refused { .. }), "{refused:?}");
}

#[tokio::test]
async fn a_halted_group_elects_and_outlives_restarts_of_all_nodes() {
    let mut cluster = three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 5).await;
    leader.persist_now().await.unwrap();
    propose(&leader, 5, 5).await;
    let at = halt(&cluster, &leader).await;
    drop(leader);
    // The leader goes: another one leads, and halts as well.
    cluster.kill(node).await;
    let (next, leader) = halted_leader(&cluster).await;
    assert!(next != node && halted_at(&leader) == Some(at));
    drop(leader);
    // Everybody goes.
    for other in (1..=3).filter(|other| *other != node) {
        cluster.power_off(other, u64::from(other)).await;
    }
    for node in 1..=3 {
        cluster.start(node).await;
        cluster.open(node, group_id()).await;
    }
    eventually("every replica halts again", || cluster.groups().iter().all(|group| halted_at(group) == Some(at))).await;
    let leader = skip(&cluster, at).await;
    cluster.converge(11).await;
    propose(&leader, 11, 3).await;
    drop(leader);
    // And who begins anew below the entry skips it without trying.
    for node in 1..=3 {
        cluster.kill(node).await;
        cluster.start(node).await;
        cluster.open(node, group_id()).await;
        cluster.converge(14).await;
    }
}

#[tokio::test]
async fn a_replica_that_was_away_skips_without_halting() {
    let mut cluster = three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    cluster.converge(3).await;
    let away = 1 + node % 3;
    cluster.kill(away).await;
    let at = halt(&cluster, &leader).await;
    let leader = skip(&cluster, at).await;
    propose(&leader, 4, 3).await;
    cluster.start(away).await;
    cluster.open(away, group_id()).await;
    cluster.converge(7).await;
}

#[tokio::test]
async fn a_replica_that_halts_takes_the_state_of_one_that_is_past() {
    let cluster = three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let at = halt(&cluster, &leader).await;
    let cut = 1 + node % 3;
    cluster.cuts.isolate(NodeId(cut), (1..=3).filter(|other| *other != cut).map(NodeId));
    let leader = skip(&cluster, at).await;
    let mut count = 4;
    for _ in 0..60 {
        leader.propose(Bytes::from(vec![1; 2000])).await.unwrap();
        count += 1;
    }
    eventually("the order is out of the leader's log", || {
        let state = marchland_storage::raft_log::RaftLog::state(&cluster.running[&node].log, group_id());
        state.purged.is_some_and(|purged| purged.index > at.next())
    })
    .await;
    assert_eq!(halted_at(&cluster.group(cut)), Some(at));
    cluster.cuts.heal();
    cluster.converge(count).await;
    assert_eq!(halted_at(&cluster.group(cut)), None);
    propose(&leader, count, 3).await;
    cluster.converge(count + 3).await;
}

#[tokio::test]
async fn what_was_only_slow_is_met_again() {
    let cluster = three().await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let done = leader.propose(Bytes::from_static(SLOW)).await.unwrap();
    assert_eq!(done.answer, Bytes::copy_from_slice(&4u64.to_le_bytes()), "the half that was done first is not there");
    cluster.converge(4).await;
}

fn end_first_attempts(cluster: &Cluster) {
    cluster.running.values().for_each(|node| _ = node.machines[&group_id()].returned.send_replace(true));
}

async fn is_refused(leader: &Group, at: LogIndex, why: &str) {
    let refused = leader.skip(at, skip_order(at)).await.unwrap_err();
    assert!(matches!(&refused, ProposeError::Refused { reason, .. } if reason.contains(why)), "{refused:?}");
}

/// Logs the commands at once, and returns the index of the first when every replica is halted at it.
async fn linger(cluster: &Cluster, leader: &Group, commands: &[&'static [u8]]) -> LogIndex {
    let at = leader.status().last.unwrap().next();
    futures::future::join_all(commands.iter().map(|command| leader.propose(Bytes::from_static(command)))).await;
    eventually("every replica halts there", || cluster.groups().iter().all(|group| halted_at(group) == Some(at))).await;
    at
}

#[tokio::test]
async fn an_entry_on_which_the_log_builds_is_not_skipped() {
    let cluster = three().await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let at = linger(&cluster, &leader, &[LINGERS, BUILDS_ON_HALTED]).await;
    is_refused(&halted_leader(&cluster).await.1, at, "was applied").await;
    end_first_attempts(&cluster);
    cluster.converge(5).await;
}

#[tokio::test]
async fn an_entry_is_not_skipped_during_its_retry() {
    let cluster = three().await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let at = linger(&cluster, &leader, &[LINGERS]).await;
    let (node, leader) = halted_leader(&cluster).await;
    let machine = &cluster.running[&node].machines[&group_id()];
    machine.stalls.store(true, Ordering::Relaxed);
    machine.returned.send_replace(true);
    eventually("the leader has restored its state", || machine.halted().is_none()).await;
    is_refused(&leader, at, "only slow").await;
    machine.stalls.store(false, Ordering::Relaxed);
    cluster.converge(4).await;
}

#[tokio::test]
async fn a_leader_does_not_retry_an_entry_that_it_has_ordered_to_skip() {
    let cluster = three().await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let at = linger(&cluster, &leader, &[LINGERS]).await;
    let (node, leader) = halted_leader(&cluster).await;
    let machine = &cluster.running[&node].machines[&group_id()];
    // The attempt returns after the order is proposed, and before it is committed.
    let (skipped, _) =
        tokio::join!(biased; leader.skip(at, skip_order(at)), async { machine.returned.send_replace(true) });
    skipped.unwrap();
    // The order counts, and the skipped entry does not.
    cluster.converge(4).await;
}

/// The machine of a node does not apply what all others do.
fn set_apart(cluster: &Cluster, node: u32) {
    cluster.running[&node].machines[&group_id()].alone.store(true, Ordering::Relaxed);
}

#[tokio::test]
async fn a_replica_that_stands_still_alone_is_given_a_state_and_goes_on() {
    for command in [ALONE, FAULT_ALONE] {
        let mut cluster = three().await;
        let (node, leader) = cluster.leader().await;
        propose(&leader, 0, 3).await;
        let odd = 1 + node % 3;
        set_apart(&cluster, odd);
        leader.propose(Bytes::from_static(command)).await.unwrap();
        propose(&leader, 4, 20).await;
        cluster.converge(24).await;
        let status = cluster.group(odd).status();
        assert!(status.halted.is_none() && status.fault.is_none(), "{status:?}");
        // It is a replica like any other: its log is cut at its checkpoints, and it begins again from them.
        let mut count = 24;
        for _ in 0..60 {
            leader.propose(Bytes::from(vec![1; 2000])).await.unwrap();
            count += 1;
        }
        cluster.converge(count).await;
        eventually("its log is cut", || {
            marchland_storage::raft_log::RaftLog::memory_bytes(&cluster.running[&odd].log, group_id()) < 40_000
        })
        .await;
        cluster.kill(odd).await;
        cluster.start(odd).await;
        cluster.open(odd, group_id()).await;
        propose(&leader, count, 3).await;
        cluster.converge(count + 3).await;
    }
}

#[tokio::test]
async fn a_leader_that_stands_still_alone_hands_over_first() {
    let cluster = three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    set_apart(&cluster, node);
    let outcome = leader.propose(Bytes::from_static(ALONE)).await.unwrap_err();
    assert!(matches!(outcome, ProposeError::Unknown { .. }), "{outcome:?}");
    cluster.converge(4).await;
    let (next, leader) = cluster.leader().await;
    assert_ne!(next, node);
    propose(&leader, 4, 3).await;
    cluster.converge(7).await;
}
