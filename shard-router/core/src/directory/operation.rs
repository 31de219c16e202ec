//! Operations in the directory's log: an order begins one, and steps take it to its end.
//!
//! ```text
//! order ─▶ preparing ── reuse or create (a split) ── redraw ─▶ handing off ── done ─▶ done
//!             └─▶ cancelled, failed: the map is as it was
//! ```
//!
//! The map changes in one entry, so nothing is ever rolled back. Orders and steps may be committed twice.

mod calls;
mod groups;
pub(super) mod growth;
pub(super) mod placement;
pub(super) mod pool;
pub(super) mod publish;
pub(super) mod services;
mod upgrade;

use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{
    BalancerChange, CallStage, DirectoryAnswer, DirectoryGenesis, DirectoryOperations, GroupPlan, MapChange, Neighbour,
    NewRegion, Operation, OperationOrder, OperationState, OperationStep, RegionMerge, RegionMove, RegionSplit, Roster,
    RosterNode,
};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{GroupId, MapEpoch, RegionId, ReplicaId, WorldId, planted};

use super::{borders, place};
use crate::balancer::players_max;
use crate::group::post::post;
use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::map::RegionMap;
use crate::migrate::versions::{AUDIT_VERSION, REALM_VERSION};
use crate::operation::{AUDIT_KEPT_MS, OPERATIONS_KEPT, REGIONS_MAX, change_of, grounds, holds, preview};
use crate::roster;
use crate::txn::Txn;

/// The records that operations change.
struct Desk<'t, 'a> {
    txn: &'t mut Txn<'a>,
    world: DirectoryGenesis,
    map: RegionMap,
    all: DirectoryOperations,
}

fn answer(operation: Option<Operation>) -> Result<DirectoryAnswer, Abort> {
    Ok(DirectoryAnswer { operation, ..DirectoryAnswer::default() })
}

fn refused(why: impl ToString) -> Abort {
    Abort::Refused(Code::Refused, why.to_string())
}

/// A change without what the leader may choose anew each time that it is ordered.
fn gist(change: Change) -> Change {
    match change {
        Change::Split(split) => Change::Split(RegionSplit { line: None, ..split }),
        Change::Relocate(wanted) => Change::Relocate(RegionMove { to: 0, from: 0, ..wanted }),
        Change::Merge(_)
        | Change::Cancel(_)
        | Change::Balancer(_)
        | Change::Nodes(_)
        | Change::Direct(_)
        | Change::Groups(_)
        | Change::Publish(_)
        | Change::Upgrade(_)
        | Change::Replicas(_)
        | Change::Replica(_) => change,
    }
}

pub(super) fn order(txn: &mut Txn<'_>, order: OperationOrder) -> Result<DirectoryAnswer, Abort> {
    let key = (!order.key.is_empty()).then(|| Key::OperationKey(order.key.clone()));
    if let Some(key) = &key
        && let Some(id) = txn.message(key)?
        // Planted: an order that is given again begins another operation.
        && !planted!("order-obeyed-twice")
    {
        let known: Option<Operation> = txn.message(&Key::Operation(id))?;
        if known.as_ref().and_then(change_of).map(gist) != order.change.map(gist) {
            return Err(refused(format!("this key was used for another order, operation {id}: choose a new one")));
        }
        return answer(known.and_then(|known| calls::update(txn, known, order)));
    }
    if order.progress.as_ref().is_some_and(|progress| progress.stage() == CallStage::Refused) {
        return answer(None);
    }
    let mut desk = Desk::open(txn)?;
    desk.all.version = desk.all.version.max(order.version);
    let mut operation = preview(&desk.map, &desk.all, order).map_err(refused)?;
    desk.all.last_id += 1;
    (operation.id, operation.ordered_ms) = (desk.all.last_id, desk.txn.counters.now_ms);
    if let Some(key) = &key {
        desk.txn.put(key, &operation.id);
    }
    desk.expire(operation.id.saturating_sub(OPERATIONS_KEPT))?;
    let by_hand = operation.order.as_ref().is_some_and(|order| !order.by_balancer);
    match change_of(&operation) {
        Some(Change::Cancel(id)) => {
            if let Some(mut cancelled) = desk.running(id) {
                end(&mut cancelled, OperationState::Cancelled, format!("by operation {}", operation.id));
                desk.store(&mut cancelled);
            }
            end(&mut operation, OperationState::Done, String::new());
        }
        Some(Change::Balancer(wanted)) => end(&mut operation, OperationState::Done, desk.set_balancer(wanted)),
        Some(Change::Direct(_)) => {
            end(&mut operation, OperationState::Done, String::new());
            calls::track(desk.txn, &operation);
        }
        Some(Change::Nodes(wanted)) => {
            let known = take_known(&mut operation);
            desk.all.roster = Some(roster::begin(desk.all.roster.as_ref(), &known, wanted).map_err(refused)?);
        }
        Some(Change::Replicas(wanted)) => {
            desk.set_replicas(wanted, take_known(&mut operation));
            operation.set_state(OperationState::HandingOff);
        }
        Some(Change::Groups(_)) => operation.set_state(OperationState::HandingOff),
        Some(Change::Replica(wanted)) => desk.move_replica(wanted, by_hand),
        Some(Change::Upgrade(_)) => upgrade::begin(desk.txn, &mut operation)?,
        Some(Change::Split(_) | Change::Merge(_) | Change::Relocate(_) | Change::Publish(_)) | None => {}
    }
    desk.store(&mut operation);
    answer(Some(operation))
}

fn take_known(operation: &mut Operation) -> Vec<RosterNode> {
    operation.order.as_mut().map(|order| std::mem::take(&mut order.known)).unwrap_or_default()
}

pub(super) fn step(txn: &mut Txn<'_>, step: OperationStep) -> Result<DirectoryAnswer, Abort> {
    let mut desk = Desk::open(txn)?;
    let Some(mut operation) = desk.running(step.id) else { return answer(None) };
    let (Some(change), Some(step)) = (change_of(&operation), step.step) else {
        return refuse(Code::Malformed, "no step");
    };
    let prepares = operation.state() == OperationState::Preparing;
    let lacks_spare = matches!(change, Change::Split(_)) && operation.spare == 0;
    let is_move = matches!(change, Change::Relocate(_));
    let is_of_nodes = matches!(change, Change::Nodes(_));
    let is_publish = matches!(change, Change::Publish(_));
    let is_upgrade = matches!(change, Change::Upgrade(_));
    match step {
        // These leave the operation as it is, so that nodes are not woken for each part of a file.
        Step::Store(chunks) if prepares && is_publish => {
            desk.store_files(chunks);
            return answer(None);
        }
        Step::Forget(chunks) if prepares && is_publish => {
            desk.forget_files(chunks);
            return answer(None);
        }
        Step::Redraw(_) if let (Change::Publish(wanted), true) = (change, prepares) => {
            desk.publish(&mut operation, wanted)?
        }
        Step::Redraw(_) if prepares && (is_of_nodes || is_upgrade) => operation.set_state(OperationState::HandingOff),
        Step::Upgraded(turn) if !prepares && is_upgrade => upgrade::end_turn(&mut operation, turn),
        Step::Reuse(region) if lacks_spare && desk.is_free_spare(region) => operation.spare = region,
        Step::Create(new) if lacks_spare => operation.spare = desk.create(new, operation.before[0])?,
        Step::Redraw(_) if prepares && !lacks_spare && matches!(change, Change::Split(_) | Change::Merge(_)) => {
            desk.redraw(&mut operation, change)?
        }
        Step::Add(plan) => {
            let Change::Groups(wanted) = change else { return answer(None) };
            desk.add_group(wanted, plan)?;
        }
        Step::Serving(group) => desk.end_split(group),
        Step::Done(note) if matches!(change, Change::Groups(_)) => {
            desk.announce_groups()?;
            end(&mut operation, OperationState::Done, note);
        }
        Step::Done(note) if !prepares || is_move => end(&mut operation, OperationState::Done, note),
        Step::Failed(note) if prepares || is_of_nodes || is_publish || is_upgrade => {
            end(&mut operation, OperationState::Failed, note)
        }
        Step::Reuse(_)
        | Step::Create(_)
        | Step::Redraw(_)
        | Step::Done(_)
        | Step::Failed(_)
        | Step::Store(_)
        | Step::Forget(_)
        | Step::Upgraded(_) => return answer(None),
    }
    desk.store(&mut operation);
    answer(Some(operation))
}

/// Gives a revived world its nodes. What ran at the time of the backup or the loss was ordered for other ones.
pub(super) fn revive(txn: &mut Txn<'_>, mut roster: Roster) -> Result<(), Abort> {
    let mut desk = Desk::open(txn)?;
    for mut operation in desk.all.running.clone() {
        let is_unpublished =
            matches!(change_of(&operation), Some(Change::Publish(_))) && operation.state() == OperationState::Preparing;
        if is_unpublished
            || matches!(
                change_of(&operation),
                Some(Change::Nodes(_) | Change::Relocate(_) | Change::Replica(_) | Change::Upgrade(_))
            )
        {
            end(&mut operation, OperationState::Cancelled, "the world was restored or recovered".into());
            desk.store(&mut operation);
        }
    }
    if let Some(table) = &mut desk.all.placement {
        crate::placement::gather(table, ReplicaId(roster.survivor).node());
        // The stopped node may not have applied the entry that placed the world.
        roster.epoch += u64::from(!std::mem::replace(&mut roster.placed, true));
    }
    if roster.era != 0 {
        desk.all.version = desk.all.version.max(REALM_VERSION);
    }
    desk.all.roster = Some(roster);
    desk.save();
    Ok(())
}

fn end(operation: &mut Operation, state: OperationState, note: String) {
    operation.set_state(state);
    operation.note = note;
    if state != OperationState::Done {
        operation.after.clone_from(&operation.before);
    }
}

impl<'t, 'a> Desk<'t, 'a> {
    fn open(txn: &'t mut Txn<'a>) -> Result<Self, Abort> {
        let Some(world) = txn.world()? else { return refuse(Code::Unavailable, "the world has not begun") };
        let (map, mut all) = (place::map_of(&world)?, txn.operations()?);
        if all.founded == 0 {
            all.founded = world.map.iter().map(|ground| ground.region).max().unwrap_or(0);
            all.regions = all.founded;
        }
        Ok(Self { txn, world, map, all })
    }

    fn running(&self, id: u64) -> Option<Operation> {
        self.all.running.iter().find(|running| running.id == id).cloned()
    }

    fn store(&mut self, operation: &mut Operation) {
        operation.changed_ms = self.txn.counters.now_ms;
        if let (Some(Change::Nodes(wanted)), Some(nodes)) = (change_of(operation), &mut self.all.roster) {
            match operation.state() {
                OperationState::Preparing => {}
                OperationState::HandingOff => roster::switch(nodes, wanted),
                OperationState::Done => roster::finish(nodes, wanted),
                OperationState::Cancelled | OperationState::Failed => roster::undo(nodes, wanted),
            }
        }
        self.reverse_if_abandoned(operation);
        self.all.running.retain(|running| running.id != operation.id);
        if matches!(operation.state(), OperationState::Preparing | OperationState::HandingOff) {
            self.all.running.push(operation.clone());
        }
        self.txn.put(&Key::Operation(operation.id), operation);
        self.save();
    }

    /// The operation with this id is no longer among the newest.
    fn expire(&mut self, id: u64) -> Result<(), Abort> {
        /// More than one, to catch up after an upgrade.
        const EXPIRED_AT_ONCE: usize = 4;
        if self.all.version < AUDIT_VERSION {
            return self.forget_if(id, |_| true).map(drop);
        }
        self.forget_if(id, |old| old.order.as_ref().is_some_and(|order| order.by_balancer))?;
        let now_ms = self.txn.counters.now_ms;
        for oldest in (self.all.expired_id + 1..=id).take(EXPIRED_AT_ONCE) {
            if !self.forget_if(oldest, |old| old.ordered_ms + AUDIT_KEPT_MS < now_ms)? {
                break;
            }
            self.all.expired_id = oldest;
        }
        Ok(())
    }

    /// Returns whether the operation is gone.
    fn forget_if(&mut self, id: u64, is_due: impl Fn(&Operation) -> bool) -> Result<bool, Abort> {
        if let Some(old) = self.txn.message::<Operation>(&Key::Operation(id))? {
            if !is_due(&old) {
                return Ok(false);
            }
            calls::untrack(self.txn, &old);
            self.txn.remove(&Key::Operation(id));
            self.txn.remove(&Key::OperationKey(old.order.unwrap_or_default().key));
        }
        Ok(true)
    }

    /// Returns the settings as they were, for the audit.
    fn set_balancer(&mut self, wanted: BalancerChange) -> String {
        let all = &mut self.all;
        let grid = if all.merges_grid { ", merge_grid true" } else { "" };
        let before = format!("before: {:?}, players_max {}{grid}", all.mode(), players_max(all)).to_lowercase();
        all.mode = wanted.mode.unwrap_or(all.mode);
        all.players_max = wanted.players_max.unwrap_or(all.players_max);
        all.merges_grid = wanted.merges_grid.unwrap_or(all.merges_grid);
        match wanted.pause_s {
            None => {}
            Some(0) => all.paused_until_ms = 0,
            Some(pause_s) => all.paused_until_ms = self.txn.counters.now_ms.saturating_add(u64::from(pause_s) * 1000),
        }
        before
    }

    fn is_free_spare(&self, region: u32) -> bool {
        self.all.spares.iter().any(|spare| spare.region == region)
            && !self.all.running.iter().any(|other| holds(other, region))
    }

    /// Records the group of a new region. Nodes open and initialise it when they see the record.
    fn add_region(&mut self, new: NewRegion) -> Result<GroupId, Abort> {
        if self.all.regions >= REGIONS_MAX {
            return Err(refused(format!("the world has {REGIONS_MAX} regions: merge two of them first")));
        }
        let (world, region) = (WorldId(self.world.world), self.all.regions + 1);
        let group = GroupId::region(world, RegionId(region));
        self.record_group(GroupPlan { group: group.0, replicas: new.replicas })?;
        (self.all.regions, self.all.model) = (region, new.model);
        Ok(group)
    }

    /// Adds a spare region.
    fn create(&mut self, new: NewRegion, near: Neighbour) -> Result<u32, Abort> {
        let group = self.add_region(new)?;
        let spare = Neighbour { region: group.serial(), group: group.0, ..near };
        let told = MapChange { map_epoch: self.map.epoch().0, map: self.map.told_to_spare(&spare) };
        post(self.txn, group, CHANNEL_MESSAGES_MAX, Body::MapChange(told))?;
        self.all.spares.push(spare);
        Ok(spare.region)
    }

    /// Changes the map. Borders may have moved since the order, so the grounds are worked out again.
    fn redraw(&mut self, operation: &mut Operation, change: Change) -> Result<(), Abort> {
        let [before, after] = grounds(&self.map, change, operation.spare).map_err(refused)?;
        let list: Vec<_> =
            self.world.map.iter().filter(|ground| !before.contains(ground)).chain(&after).copied().collect();
        let next =
            RegionMap::parse(WorldId(self.world.world), MapEpoch(self.map.epoch().0 + 1), &list).map_err(refused)?;
        let has_ground = |region: u32| next.region(RegionId(region)).is_some();
        self.all.spares.extend(&before);
        self.all.spares.retain(|spare| !has_ground(spare.region));
        self.all.undo.retain(|merge| has_ground(merge.region) && has_ground(merge.into));
        if let Change::Split(split) = change
            && operation.order.as_ref().is_some_and(|order| order.by_balancer)
        {
            self.all.undo.push(RegionMerge { region: operation.spare, into: split.region });
        }
        borders::put_in_force(self.txn, self.world.clone(), [&self.map, &next], &self.all)?;
        (operation.before, operation.after, operation.map_epoch) = (before, after, next.epoch().0);
        operation.set_state(OperationState::HandingOff);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
