//! The phases of a run: everyone joins, the plan happens, it is quiet, and at a cut every replica tells what it holds.

use std::collections::BTreeMap;
use std::rc::Rc;

use marchland_proto::cluster::{InspectReply, SessionSummary};
use marchland_proto::storage::{GroupHosts, Placement};
use marchland_types::{CharacterId, CommandSeq, GroupId, Incarnation, ItemId, LogIndex, NodeId, ReplicaId};
use rand::RngExt;

use super::for_good;
use super::node::Stage;
use super::player::{Notes, name_of};
use super::{DIRECTORY, LOAD_MS, Phases, REGION, SHARDS};
use crate::director::Director;
use crate::fact::{ClientId, Fact, FinalState, tell};
use crate::oracle::Violation;
use crate::plan::Plan;
use crate::seed::Seed;
use crate::studio::{Studio, odd};
use crate::world::World;

/// Enough for the next check, and for a repair after it.
const REPAIRED_WITHIN_MS: u64 = 500;
/// Until then everyone must be in the world.
const JOIN_WITHIN_MS: u64 = 15_000;
/// Until then the last commands are answered, and every replica has told what it holds.
const CONCLUDE_WITHIN_MS: u64 = 6_000;
/// An order that met a fault gives up after 20 s, and is given again. Then two more nodes are replaced.
const UPGRADE_WITHIN_MS: u64 = 30_000;
/// Less than the patience after which the driver ends an operation that is stuck.
const OPERATIONS_WITHIN_MS: u64 = 15_000;
/// A drain, and then a move of most groups, two at a time.
const MOVES_WITHIN_MS: u64 = 40_000;
/// The node that was replaced last may still be sent a snapshot, which would take it past the last cut.
const CATCH_UP_MS: u64 = 2_000;

/// When a replica's state goes wrong, and whether it is the owner's.
#[derive(Clone, Copy, Debug)]
pub(in crate::scenario) struct GoesWrong {
    pub(in crate::scenario) at_ms: u64,
    owner: bool,
}

impl GoesWrong {
    pub(in crate::scenario) fn draw(seed: Seed) -> Self {
        let mut stream = seed.stream("goes wrong");
        Self { at_ms: stream.random_range(500..LOAD_MS - 2_000), owner: stream.random() }
    }
}

/// What happens once in a run, if at all.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turns {
    pub(super) wrong: Option<GoesWrong>,
    /// The node that goes for good.
    pub(super) for_good: Option<u32>,
}

/// Runs until everyone is in the world.
pub(super) fn join(world: &mut World, notes: &[Rc<Notes>]) -> Result<(), Violation> {
    let all_in = || notes.iter().all(|n| n.frames.get() > 0);
    until(world, JOIN_WITHIN_MS, all_in, || {
        let out = notes.iter().filter(|n| n.frames.get() == 0).count();
        Violation::new("served-at-start", format!("{out} players are not in the world after {JOIN_WITHIN_MS} ms"))
    })
}

/// Players can join before every replica has its first entry, and `fork` refuses a disk from that time.
pub(super) fn await_founding(world: &mut World, stage: &Stage) -> Result<(), Violation> {
    let is_founded = || stage.unfounded.borrow().is_empty();
    until(world, JOIN_WITHIN_MS, is_founded, || {
        Violation::new("served-at-start", format!("nodes {:?} have empty replicas", stage.unfounded.borrow()))
    })
}

/// Runs the remaining phases.
pub(super) fn drive(
    world: &mut World,
    plan: Plan,
    stage: &Stage,
    notes: &[Rc<Notes>],
    Turns { wrong, for_good }: Turns,
    phases: Phases,
    fired: &mut BTreeMap<String, u64>,
) -> Result<(), Violation> {
    stage.is_loaded.set(true);
    let mut director = Director::new(world, plan);
    let before = match wrong {
        None => Ok(()),
        Some(GoesWrong { at_ms, owner }) => director.run(world, at_ms).map(|()| stage.goes_wrong.set(Some(owner))),
    };
    let loaded = before.and_then(|()| director.run(world, phases.load_ms));
    notes.iter().for_each(|n| n.stays.set(true));
    let quiet_ms = loaded.and_then(|()| director.calm(world));
    fired.clone_from(director.fired());
    let mut quiet_ms = quiet_ms?;
    stage.is_quiet.set(true);
    let mut gone = None;
    if let Some(number) = for_good {
        gone = Some(for_good::lose(world, number, notes)?);
        stage.gone.set(1);
        quiet_ms = director.elapsed_ms(world);
    }
    let before: Vec<u64> = notes.iter().map(|n| n.frames.get()).collect();
    let unfinished = || {
        Violation::new("upgrade-ends", format!("it has long been quiet, and nodes have {:?}", stage.builds.borrow()))
    };
    until(world, UPGRADE_WITHIN_MS, || !stage.rolls_out.get(), unfinished)?;
    let running = || Violation::new("operations-end", "it has long been quiet, and an operation still runs".to_owned());
    let within_ms = if stage.is_placed.get() { MOVES_WITHIN_MS } else { OPERATIONS_WITHIN_MS };
    until(world, MOVES_WITHIN_MS, || !stage.is_growing.get(), running)?;
    until(world, within_ms, || !stage.reshapes.get(), running)?;
    director.run(world, (quiet_ms + phases.quiet_ms).max(director.elapsed_ms(world) + CATCH_UP_MS))?;

    for (notes, before) in notes.iter().zip(before) {
        let Some(client) = notes.client.get() else { continue };
        tell(&Fact::Served { client, times: notes.frames.get() - before });
        notes.rests.set(true);
    }
    stage.operator_rests.set(true);
    let answered = || notes.iter().all(|n| n.unacked.get() == 0) && !stage.operating.get();
    until(world, CONCLUDE_WITHIN_MS, answered, || {
        let unacked: Vec<usize> = notes.iter().map(|n| n.unacked.get()).collect();
        let operating = if stage.operating.get() { ", and the operator for an answer," } else { "" };
        Violation::new(
            "commands-answered",
            format!("{unacked:?} commands wait{operating} although it has long been quiet"),
        )
    })?;
    let waiting = || Violation::new("commands-answered", "a patron waits although it has long been quiet".to_owned());
    until(world, CONCLUDE_WITHIN_MS, || !stage.has_patrons.get(), waiting)?;
    let waiting =
        || Violation::new("commands-answered", "the game master waits although it has long been quiet".to_owned());
    until(world, CONCLUDE_WITHIN_MS, || !stage.is_policing.get(), waiting)?;
    if let Some(name) = &gone {
        for_good::bring_back(world, name)?;
    }
    // A replica that has diverged on the last command would be repaired from a state after the cut, and never hold it.
    if odd::mistake().is_some() {
        Director::new(world, Plan::default()).run(world, REPAIRED_WITHIN_MS)?;
    }
    stage.cut_wanted.set(true);
    if let Some(table) = stage.table.borrow().clone() {
        return conclude_placed(world, stage, &table, notes.len() as u64);
    }
    // A standby region may still be created, if a player has just opened a map.
    let all = || stage.holders.get();
    let told = || {
        let finals = stage.finals.borrow();
        finals.len() == stage.voters.get().unwrap_or(SHARDS as usize)
            && finals.values().all(|regions| regions.len() == all())
    };
    until(world, CONCLUDE_WITHIN_MS, told, || {
        let have: Vec<(u32, usize)> =
            stage.finals.borrow().iter().map(|(node, regions)| (*node, regions.len())).collect();
        Violation::new(
            "replicas-agree",
            format!("of {} regions and vaults each, only {have:?} (node, how many) reached the last cut", all()),
        )
    })?;
    for (node, regions) in stage.finals.borrow().iter() {
        tell(&Fact::Final(final_state(stage, *node, regions, notes.len() as u64)));
    }
    Ok(())
}

/// Waits for the game's own verdict.
pub(super) fn conclude<S: Studio>(world: &mut World, stage: &Stage) -> Result<(), Violation> {
    let violated = || Violation::new("players-agree", S::conclude().err().unwrap_or_default());
    until(world, CONCLUDE_WITHIN_MS, || S::conclude().is_ok(), violated)?;
    stage.happened.borrow_mut().extend(S::conclude().unwrap_or_default());
    Ok(())
}

/// Has `verify` check that every asset balances, and the game that the totals are the right ones.
pub(super) fn count_goods<S: Studio>(world: &mut World, stage: &Rc<Stage>) -> Result<(), Violation> {
    if !stage.has_trade.get() {
        return Ok(());
    }
    let own = stage.clone();
    world.add("auditor", move |boot| super::operator::count_goods(boot, own.clone()));
    let uncounted = || Violation::new("verify-sound", "the goods could not be counted".to_owned());
    until(world, 2 * CONCLUDE_WITHIN_MS, || stage.happened.borrow().contains_key("goods counted"), uncounted)?;
    let audit = || S::audit(&stage.assets.borrow());
    let violated = || Violation::new("goods-match", audit().err().unwrap_or_default());
    until(world, CONCLUDE_WITHIN_MS, || audit().is_ok(), violated)
}

/// Waits until every host has told what it held at the last cut. No node has the whole world, so it is put together
/// from the first host of every group, then from the second one, and so on.
fn conclude_placed(world: &mut World, stage: &Stage, table: &Placement, players: u64) -> Result<(), Violation> {
    let holders = || table.groups.iter().filter(|entry| ![DIRECTORY, GroupId::realm()].contains(&entry.id()));
    let held = |node: u32, group: GroupId| stage.finals.borrow().get(&node)?.get(&group).cloned();
    let has_told = |node: &u32, group| stage.finals.borrow().get(node).is_some_and(|held| held.contains_key(&group));
    let silent = || holders().find(|entry| !entry.hosts.iter().all(|node| has_told(node, entry.id())));
    until(
        world,
        CONCLUDE_WITHIN_MS,
        || silent().is_none(),
        || Violation::new("replicas-agree", format!("not every host has reached the last cut: {:?}", silent())),
    )?;
    for rank in 0..table.replicas as usize {
        let of_rank = |entry: &GroupHosts| Some((entry.id(), held(entry.hosts[rank % entry.hosts.len()], entry.id())?));
        tell(&Fact::Final(final_state(stage, rank as u32 + 1, &holders().filter_map(of_rank).collect(), players)));
    }
    Ok(())
}

/// Runs until something holds, or is violated because it does not in time.
pub(super) fn until(
    world: &mut World,
    within_ms: u64,
    holds: impl Fn() -> bool,
    violated: impl FnOnce() -> Violation,
) -> Result<(), Violation> {
    let mut director = Director::new(world, Plan::default());
    while !holds() {
        let now_ms = director.elapsed_ms(world);
        if now_ms >= within_ms {
            return Err(violated());
        }
        director.run(world, now_ms + 10)?;
    }
    Ok(())
}

/// The whole world as a node's replicas held it at the last cut, what was on its way between regions included.
fn final_state(stage: &Stage, node: u32, regions: &BTreeMap<GroupId, InspectReply>, players: u64) -> FinalState {
    let sum = |of: fn(&InspectReply) -> u64| regions.values().map(of).sum::<u64>();
    let mut state = FinalState {
        group: REGION,
        replica: ReplicaId::new(NodeId(node), Incarnation(1)),
        items_expected: (!stage.has_trade.get())
            .then(|| sum(|it| it.items_minted).wrapping_sub(sum(|it| it.items_destroyed))),
        ..FinalState::default()
    };
    for (group, held) in regions {
        // Of all regions together: a difference in any of them shows.
        state.applied = LogIndex(state.applied.0 + held.index);
        state.hash = state.hash.rotate_left(7) ^ held.state_hash;
        let mut items = held.items.clone();
        let mut characters = held.characters.clone();
        for waiting in &held.in_flight {
            let taken = regions
                .get(&GroupId(waiting.to_group))
                .and_then(|to| to.taken.iter().find(|t| t.from_group == group.0));
            if waiting.seq > taken.map_or(0, |taken| taken.seq) {
                items.extend(&waiting.items);
                characters.extend(&waiting.characters);
                sessions_of(&waiting.sessions, players, &mut state);
            }
        }
        state.items.extend(items.into_iter().map(ItemId));
        state.characters.extend(characters.into_iter().map(CharacterId));
        sessions_of(&held.sessions, players, &mut state);
    }
    state
}

fn sessions_of(sessions: &[SessionSummary], players: u64, state: &mut FinalState) {
    for session in sessions {
        let Some(person) = (1..=players).find(|person| name_of(*person) == session.name) else { continue };
        let client = ClientId::of(person, session.epoch);
        state.applied_up_to.insert(client, CommandSeq(session.applied_seq));
        state.sessions.insert(client);
        state.inventories.insert(client, session.items.iter().map(|item| ItemId(*item)).collect());
        // Sessions that a newer one replaced are gone with their counters; what they gave is still there as items.
        for epoch in 0..session.epoch.min(ClientId::EPOCHS_MAX) {
            state.applied_up_to.insert(ClientId::of(person, epoch), CommandSeq(u64::MAX));
        }
    }
}
