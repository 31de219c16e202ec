use marchland_proto::net::PeerIdentity;
use marchland_proto::storage::{Roster, RosterNode, Runs};

use super::*;
use crate::config::{NodeConfig, sample};
use crate::settings::NodeSettings;

const PEER: NodeId = NodeId(2);

fn members() -> Members {
    Members::new(&NodeSettings::from_config(&NodeConfig { admin: None, development: None, ..sample() }).unwrap())
}

fn empty(run: u64) -> Introduction {
    Introduction { stage: Stage::Empty.into(), run, world: 1, world_name: "aurora".into(), ..Introduction::default() }
}

/// The peer's data folder, after these starts.
fn folder(starts: &[u64]) -> Introduction {
    let runs = starts.iter().fold(Runs::default(), |runs, id| runs::extended(&runs, *id));
    let run = starts[starts.len() - 1];
    Introduction { stage: Stage::Settled.into(), incarnation: 1, folder: 7, runs: Some(runs), ..empty(run) }
}

/// What the gate does with a caller while `answers` come from the peer's addresses.
fn call(members: &Members, theirs: &Introduction, answers: &[&Introduction]) -> Verdict {
    let peer = PeerIdentity { cluster: "live".into(), node: PEER, roles: [Role::Shard].into(), worlds: None };
    let meeting = Meeting { own: folder(&[99]), peer, theirs: theirs.clone(), dialled: None, from: None };
    let verdict = match members.examine(&meeting.own, PEER, theirs) {
        Verdict::Admitted if members.is_in_doubt(&meeting) => {
            members.contest(&meeting, &answers.iter().copied().cloned().collect::<Vec<_>>())
        }
        verdict => verdict,
    };
    if verdict == Verdict::Admitted {
        members.remember(&meeting);
    }
    verdict
}

#[test]
fn another_lineage_or_name_is_refused_even_while_the_holder_is_down() {
    let members = members();
    assert_eq!(call(&members, &Introduction { lineage: 5, ..folder(&[1]) }, &[]), Verdict::OtherLineage);
    assert_eq!(call(&members, &Introduction { world_name: "staging".into(), ..empty(1) }, &[]), Verdict::OtherName);
    let renamed = Introduction { world_name: "staging".into(), ..folder(&[1]) };
    assert_eq!(call(&members, &renamed, &[]), Verdict::OtherName);
    assert_eq!(call(&members, &renamed, &[&renamed]), Verdict::Admitted, "renamed in place");
    let of_other_world = Introduction { world: 2, lineage: 5, ..folder(&[1]) };
    assert_eq!(call(&members, &of_other_world, &[]), Verdict::Admitted, "worlds share the realm");
}

#[test]
fn a_copy_of_a_stopped_folder_is_refused_once_the_original_has_restarted() {
    let (members, original) = (members(), folder(&[1, 2]));
    assert_eq!(call(&members, &original, &[&original]), Verdict::Admitted);
    assert_eq!(call(&members, &folder(&[1, 50]), &[]), Verdict::Copy);
    assert_eq!(call(&members, &folder(&[1, 2, 3]), &[]), Verdict::Admitted, "the original moves");
}

#[test]
fn a_copy_of_a_running_folder_stays_refused_while_the_original_restarts() {
    let (members, original, copy) = (members(), folder(&[1]), folder(&[1, 50]));
    assert_eq!(call(&members, &original, &[&original]), Verdict::Admitted);
    assert_eq!(call(&members, &copy, &[&copy, &original]), Verdict::Copy);
    assert_eq!(call(&members, &folder(&[1, 50, 51]), &[]), Verdict::Copy);
    let restarted = folder(&[1, 2]);
    assert_eq!(call(&members, &restarted, &[&restarted, &copy]), Verdict::Admitted);
}

#[test]
fn a_number_in_use_goes_to_an_empty_folder_only_on_an_operators_order() {
    let (members, holder) = (members(), folder(&[1]));
    assert_eq!(call(&members, &empty(50), &[&holder]), Verdict::InUse);
    assert_eq!(call(&members, &empty(50), &[]), Verdict::InUse, "the holder restarts");
    assert_eq!(call(&members, &empty(51), &[]), Verdict::Admitted, "restarted after the holder was stopped");
    assert_eq!(call(&members, &Introduction { replaces: true, ..empty(52) }, &[&holder]), Verdict::Admitted);
    let removed = RosterNode { node: PEER.0, state: NodeState::Removed.into(), realm: false };
    members.registry.adopt(&Roster { epoch: 1, nodes: vec![removed], ..Roster::default() });
    assert_eq!(call(&members, &empty(53), &[&holder]), Verdict::Admitted);
}

#[test]
fn a_late_call_from_an_exited_process_does_not_lock_its_successor_out() {
    let (members, next) = (members(), folder(&[1, 2]));
    let opening = Introduction { stage: Stage::Opening.into(), ..empty(2) };
    for successor in [&opening, &next] {
        assert_eq!(call(&members, &folder(&[1]), &[successor]), Verdict::Later);
    }
    assert_eq!(call(&members, &next, &[&next]), Verdict::Admitted);
}
