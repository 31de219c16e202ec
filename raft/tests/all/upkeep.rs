//! Checkpoints, purging, full disks, and groups that come and go.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::{Cluster, eventually, group_id, leads, propose, replica};
use bytes::Bytes;
use marchland_raft::testkit::bench_group;
use marchland_raft::{Group, NodeOptions, OpenError, ProposeError, Role};
use marchland_storage::disk::Refusal;
use marchland_storage::raft_log::RaftLog;
use marchland_types::NodeId;
use marchland_types::soak::latency_bound;
use tokio::time::Instant;

#[tokio::test]
async fn groups_are_persisted_by_bytes_and_the_log_stays_small() {
    let adjust = |options: &mut NodeOptions| {
        options.limits.persist_bytes = 20_000;
        options.limits.kept_bytes = 5_000;
        options.timings.persist_check_ms = 20;
    };
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (_, leader) = cluster.leader().await;
    for _ in 0..60 {
        leader.propose(Bytes::from(vec![1; 2000])).await.unwrap();
    }
    eventually("every replica has a checkpoint", || (1..=3).all(|n| cluster.group(n).status().durable.is_some())).await;
    eventually("and a log of little more than what is kept", || {
        (1..=3).all(|n| cluster.running[&n].log.memory_bytes(group_id()) < 40_000)
    })
    .await;
    cluster.converge(60).await;
}

#[tokio::test]
async fn an_idle_group_is_persisted_by_age() {
    let adjust = |options: &mut NodeOptions| {
        options.timings.persist_age_ms = 100;
        options.timings.persist_check_ms = 20;
    };
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (_, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    eventually("every replica has persisted all", || {
        (1..=3).all(|n| cluster.group(n).status().durable == leader.status().last)
    })
    .await;
}

#[tokio::test]
async fn a_purge_leaves_no_entry_on_any_replica_and_one_that_was_down_still_catches_up() {
    let mut cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    let down = 1 + node % 3;
    cluster.kill(down).await;
    propose(&leader, 0, 5).await;
    let last = leader.applied().unwrap().index;
    assert!(matches!(leader.purge(last).await, Err(ProposeError::Refused { .. })), "it was not durable");
    for node in (1..=3).filter(|node| *node != down) {
        let group = cluster.group(node);
        eventually("all is applied", || group.status().applied == Some(last)).await;
        group.persist_now().await.unwrap();
        group.purge(last).await.unwrap();
        eventually("the log is empty", || cluster.running[&node].log.memory_bytes(group_id()) == 0).await;
    }
    cluster.start(down).await;
    cluster.open(down, group_id()).await;
    cluster.converge(5).await;
}

#[tokio::test]
async fn a_damaged_checkpoint_of_an_idle_group_is_written_again() {
    let cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let durable = leader.persist_now().await.unwrap();
    // A refusal shows that the machine was asked to write.
    let refused = &cluster.running[&node].machines[&group_id()].refused;
    refused.store(true, Ordering::Relaxed);
    assert_eq!(leader.persist_now().await.unwrap(), durable);
    assert!(leader.persist_again().await.is_err());
    assert!(leader.persist_now().await.is_err(), "the damage was forgotten");
    refused.store(false, Ordering::Relaxed);
    assert_eq!(leader.persist_now().await.unwrap(), durable);
}

#[tokio::test]
async fn a_checkpoint_that_is_asked_for_while_another_is_written_follows_it() {
    const TAKES: Duration = Duration::from_millis(400);
    let cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    cluster.running[&node].machines[&group_id()].persist_ms.store(TAKES.as_millis() as u64, Ordering::Relaxed);
    let ask = |group: &Group| {
        let group = group.clone();
        tokio::spawn(async move { group.persist_now().await.unwrap() })
    };
    // The caller of the first one does not wait for it.
    let first = ask(&leader);
    tokio::time::sleep(TAKES / 4).await;
    first.abort();
    let last = leader.propose(Bytes::from_static(b"x")).await.unwrap().position;
    assert!(leader.status().durable < Some(last.index));
    let waiting = [ask(&leader), ask(&leader), ask(&leader)];
    let began = Instant::now();
    for asked in waiting {
        let durable = tokio::time::timeout(Duration::from_secs(20), asked).await.expect("it was forgotten").unwrap();
        assert!(durable >= Some(last), "{durable:?}");
    }
    assert!(
        began.elapsed() < latency_bound(4 * TAKES.as_millis() as u64),
        "one checkpoint was enough for all three: {:?}",
        began.elapsed()
    );
}

#[tokio::test]
async fn checkpoints_that_the_system_refuses_end_nothing_and_are_written_later() {
    let adjust = |options: &mut NodeOptions| {
        options.timings.persist_age_ms = 50;
        options.timings.persist_check_ms = 20;
    };
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (_, leader) = cluster.leader().await;
    let refuse = |refused| {
        for running in cluster.running.values() {
            running.machines[&group_id()].refused.store(refused, Ordering::Relaxed);
        }
    };
    refuse(true);
    for count in 0..20 {
        propose(&leader, count, 1).await;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let durable = leader.persist_now().await;
    assert!(matches!(&durable, Err(ProposeError::Refused { reason, .. }) if reason.contains("no room")), "{durable:?}");
    assert!((1..=3).all(|n| cluster.group(n).status().fault.is_none()));
    refuse(false);
    let last = leader.status().last;
    eventually("all is durable", || (1..=3).all(|n| cluster.group(n).status().durable == last)).await;
}

#[tokio::test]
async fn a_vote_that_waits_long_for_the_disk_holds_up_nothing_afterwards() {
    let adjust = |options: &mut NodeOptions| {
        options.timings.heartbeat_ms = 30;
        options.timings.election_ms = 1_000;
    };
    let mut cluster = Cluster { adjust: Some(adjust), ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    cluster.converge(3).await;
    let sick = 1 + node % 3;
    let disk = cluster.folders[&sick].disk.clone().unwrap();
    disk.refuse(Some(Refusal::Room));
    cluster.cuts.isolate(NodeId(node), (1..=3).filter(|n| *n != node).map(NodeId));
    // The third one cannot lead without a vote that nobody may give before it is on disk.
    tokio::time::sleep(Duration::from_secs(9)).await;
    assert!(disk.counters().refused_full > 0, "nothing was written");
    disk.refuse(None);
    let rest: Vec<_> = (1..=3).filter(|n| *n != node).map(|n| cluster.group(n)).collect();
    let next = marchland_raft::testkit::leader_of(&rest, Duration::from_secs(20)).await.expect("a leader");
    propose(&next, 3, 3).await;
    cluster.cuts.heal();
    cluster.converge(6).await;
}

#[tokio::test]
async fn a_full_disk_refuses_proposals_and_recovers_when_space_returns() {
    let mut cluster = Cluster { reserve_bytes: 1 << 20, ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    let disk = cluster.folders[&node].disk.clone().unwrap();
    disk.set_capacity_bytes(Some(1));
    // The writer looks at the free space whenever it writes.
    let mut count = 3;
    let refused = loop {
        match leader.propose(Bytes::copy_from_slice(&u64::to_le_bytes(count))).await {
            Ok(_) => count += 1,
            Err(error) => break error,
        }
    };
    assert!(matches!(refused, ProposeError::Refused { .. }), "{refused:?}");
    assert!(leader.status().fault.is_none());
    disk.set_capacity_bytes(None);
    eventually("the log has room again", || cluster.running[&node].log.room().is_ok()).await;
    propose(&leader, count, 3).await;
    count += 3;
    // A follower without room takes no entries, and catches up later.
    let follower = 1 + node % 3;
    let disk = cluster.folders[&follower].disk.clone().unwrap();
    disk.set_capacity_bytes(Some(1));
    while cluster.running[&follower].log.room().is_ok() {
        propose(&leader, count, 1).await;
        count += 1;
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    propose(&leader, count, 3).await;
    assert!(cluster.group(follower).status().fault.is_none());
    disk.set_capacity_bytes(None);
    cluster.converge(count + 3).await;
}

#[tokio::test]
async fn a_leader_that_is_elected_without_room_refuses_reads() {
    let mut cluster = Cluster { reserve_bytes: 1 << 20, ..Cluster::default() };
    cluster.boot().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 3).await;
    cluster.converge(3).await;
    let others: Vec<u32> = (1..=3).filter(|n| *n != node).collect();
    for other in &others {
        cluster.folders[other].disk.clone().unwrap().set_capacity_bytes(Some(1));
        // The writer looks at the free space whenever it writes.
        while cluster.running[other].log.room().is_ok() {
            let command = Bytes::copy_from_slice(&u64::to_le_bytes(3));
            let _ = tokio::time::timeout(Duration::from_millis(20), leader.propose(command)).await;
        }
    }
    cluster.cuts.isolate(NodeId(node), others.iter().copied().map(NodeId));
    eventually("another one leads", || others.iter().any(|n| leads(&cluster.group(*n)))).await;
    let next = others.iter().map(|n| cluster.group(*n)).find(leads).unwrap();
    let read = tokio::time::timeout(latency_bound(1000), next.read_barrier()).await.expect("an answer at once");
    assert!(matches!(&read, Err(ProposeError::Refused { reason, .. }) if reason.contains("bytes free")), "{read:?}");
    others.iter().for_each(|n| cluster.folders[n].disk.as_ref().unwrap().set_capacity_bytes(None));
    cluster.cuts.heal();
    let (_, leader) = cluster.leader().await;
    leader.read_barrier().await.unwrap();
}

#[tokio::test]
async fn a_group_can_be_closed_opened_again_and_forgotten() {
    let mut cluster = Cluster::three().await;
    let (node, leader) = cluster.leader().await;
    propose(&leader, 0, 5).await;
    let other = 1 + node % 3;
    let raft = cluster.running[&other].local.raft.clone();
    let again = cluster.machine(other, bench_group(9));
    assert!(matches!(raft.open_group(group_id(), again).await, Err(OpenError::AlreadyOpen(_))));
    let closed = cluster.group(other);
    closed.shutdown().await;
    assert_eq!((closed.status().role, closed.status().fault), (Role::Stopped, None));
    assert!(matches!(closed.propose(Bytes::new()).await, Err(ProposeError::Fault { .. })));
    propose(&leader, 5, 5).await;
    cluster.open(other, group_id()).await;
    cluster.converge(10).await;

    leader.remove(replica(other)).await.unwrap();
    cluster.group(other).shutdown().await;
    assert_eq!(raft.known_groups(), [group_id()]);
    raft.forget_group(group_id()).await.unwrap();
    assert!(raft.known_groups().is_empty());
    propose(&leader, 10, 1).await;
}

#[tokio::test]
async fn many_groups_share_connections_and_disks() {
    let mut cluster = Cluster::three().await;
    for serial in 2..=6 {
        for node in 1..=3 {
            cluster.open(node, bench_group(serial)).await;
        }
        let first = cluster.running[&(1 + serial % 3)].local.raft.group(bench_group(serial)).unwrap();
        first.initialize(&(1..=3).map(replica).collect()).await.unwrap();
    }
    for serial in 1..=6 {
        let groups: Vec<_> =
            (1..=3).map(|n| cluster.running[&n].local.raft.group(bench_group(serial)).unwrap()).collect();
        let leader = marchland_raft::testkit::leader_of(&groups, Duration::from_secs(30)).await.expect("a leader");
        for _ in 0..5 {
            leader.propose(Bytes::from_static(b"x")).await.unwrap();
        }
    }
    for serial in 1..=6 {
        eventually("all replicas applied", || {
            (1..=3).all(|n| cluster.running[&n].machines[&bench_group(serial)].counted().count == 5)
        })
        .await;
    }
}

#[tokio::test]
async fn whatever_loses_power_every_acknowledged_command_is_there_once() {
    let mut cluster = Cluster::three().await;
    let mut count = 0;
    for round in 0..3u64 {
        let (node, leader) = cluster.leader().await;
        propose(&leader, count, 10).await;
        count += 10;
        // One more is on its way as the power goes: whether it is there is unknown, but it is so everywhere.
        let risky = tokio::spawn({
            let leader = leader.clone();
            async move { leader.propose(Bytes::from_static(b"risky")).await }
        });
        tokio::task::yield_now().await;
        drop(leader);
        let victims: Vec<u32> = match round % 3 {
            0 => vec![node],
            1 => vec![node, 1 + node % 3],
            _ => vec![1, 2, 3],
        };
        for victim in &victims {
            cluster.power_off(*victim, round * 97 + u64::from(*victim)).await;
        }
        for victim in victims {
            cluster.start(victim).await;
            cluster.open(victim, group_id()).await;
        }
        let outcome = risky.await.unwrap();
        let (_, leader) = cluster.leader().await;
        let now = cluster.tally(leader.status().leader.unwrap().node().0).count;
        assert!(now == count || now == count + 1, "{now} commands after {count} were acknowledged");
        assert!(outcome.is_err() || now == count + 1, "acknowledged, then lost");
        count = now;
        cluster.converge(count).await;
    }
}
