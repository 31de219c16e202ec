//! What a region knows of its neighbours' walls.
//!
//! They come with the ghosts. Unlike a ghost, a wall does not expire when its region is silent, or a failover would
//! open every door near a border. Two more rules leave no gap when a border moves:
//!
//! - A region that loses area first sends the walls that it knows there through the channel, ahead of any character.
//! - A region that hands a wall off keeps showing it, until the new owner has had time to do so.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use marchland_proto::storage::{GameMessage, Neighbour};
use marchland_types::{EntityId, GroupId};

use super::{Placed, Solid, WALLS_MAX};
use crate::channel::Body;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::game::Game;
use crate::ground::boxes::{Rect, around, overlap};
use crate::region::Region;
use crate::step::HYSTERESIS_M;
use crate::world::World;

/// The code of the message with the walls of an area that changes its owner.
pub(crate) const WALLS_CODE: u32 = 1_000_005;
/// A region is shown the walls within this distance, which covers the paths of its monsters.
const SHOWN_WITHIN_M: f32 = 56.0;
/// How long a wall is still shown after its handoff was acknowledged. It covers an election.
const SHOWN_AFTER_MS: u64 = 2_000;
/// How long a silent neighbour's walls count on an area that it no longer has. The new owner has them by then.
const STRAYS_KEPT_MS: u64 = 30_000;

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Foreign {
    owner: GroupId,
    /// This region has handed it off, and still shows it.
    is_sent: bool,
    /// When a channel last vouched for it, or 0 if it came with the ghosts.
    sure_at_ms: u64,
    pub(super) wall: Placed,
}

/// A resource. It exists once the region has had or seen any wall.
#[derive(Clone, Default)]
pub(crate) struct ForeignWalls(Vec<Foreign>);

impl Component for ForeignWalls {
    const TAG: u32 = 1_000_005;
    const NAME: &'static str = "MarchlandForeignWalls";

    fn put(&self, out: &mut Writer) {
        out.count(self.0.len());
        for Foreign { owner, is_sent, sure_at_ms, wall } in &self.0 {
            out.u64(owner.0);
            out.bool(*is_sent);
            out.u64(*sure_at_ms);
            wall.put(out);
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let count = input.count(37)?;
        let take = |_| {
            let (owner, is_sent, sure_at_ms) = (GroupId(input.u64()?), input.bool()?, input.u64()?);
            Ok(Foreign { owner, is_sent, sure_at_ms, wall: Placed::take(input)? })
        };
        (0..count).map(take).collect::<Result<_, _>>().map(Self)
    }
}

/// Saves the work for walls that do not change. It is not part of the state.
#[derive(Default)]
pub(crate) struct WallCache {
    /// Every foreign wall is in its owner's area and none is still shown, so the passing of time affects none.
    is_at_rest: bool,
    /// The results of [`World::walls_for`].
    reports: Mutex<Vec<(Neighbour, Option<Bytes>)>>,
}

fn area(region: &Neighbour, margin_m: f32) -> Rect {
    around([[region.min_x, region.min_z], [region.max_x, region.max_z]], margin_m)
}

impl World {
    pub(super) fn foreign_walls(&self) -> &[Foreign] {
        self.resource::<ForeignWalls>().map_or(&[], |walls| &walls.0)
    }

    pub(super) fn change_foreign_walls(&mut self, change: impl FnOnce(&mut Vec<Foreign>)) {
        self.resource_mut(ForeignWalls::default).map(|walls| change(&mut walls.0)).unwrap_or_default();
    }

    /// It changes whenever the foreign walls do.
    pub(crate) fn foreign_walls_sum(&self) -> u64 {
        self.state.components.resources.get(&ForeignWalls::TAG).map_or(0, |column| column.sum())
    }

    /// Whether the foreign walls were at rest, and the running entry has changed neither them nor the map.
    fn are_walls_at_rest(&self) -> bool {
        let column = self.state.components.resources.get(&ForeignWalls::TAG);
        self.wall_cache.is_at_rest && !self.map_changed && column.is_none_or(|column| column.dirty().is_empty())
    }

    /// Drops what the running entry has made out of date.
    pub(crate) fn settle_walls(&mut self) {
        self.wall_cache.is_at_rest = self.are_walls_at_rest();
        let own_changed = self.state.components.typed::<Solid>().is_some_and(|walls| {
            let is_wall = |slot: &u32| walls.get(*slot).is_some();
            !walls.dirty().is_empty() || (walls.len() > 0 && self.state.bodies.dirty().iter().any(is_wall))
        });
        if own_changed || !self.wall_cache.is_at_rest {
            self.wall_cache.reports.get_mut().unwrap_or_else(PoisonError::into_inner).clear();
        }
    }

    /// A rectangle around a neighbour, and all walls in it. `None` if this region has never had or seen any.
    pub(crate) fn walls_for(&self, neighbour: &Neighbour) -> Option<Bytes> {
        let mut reports = self.wall_cache.reports.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, report)) = reports.iter().find(|(to, _)| to == neighbour) {
            return report.clone();
        }
        let report = self.report_walls(neighbour);
        reports.push((*neighbour, report.clone()));
        report
    }

    fn report_walls(&self, neighbour: &Neighbour) -> Option<Bytes> {
        // The receiver has the wall once it has acknowledged it.
        let is_shown = |it: &&Foreign| it.is_sent && (it.owner.0 != neighbour.group || it.sure_at_ms == self.now_ms());
        let sent = self.resource::<ForeignWalls>()?.0.iter().filter(is_shown).map(|it| it.wall);
        let (near, mut out) = (area(neighbour, SHOWN_WITHIN_M), Writer::new());
        near.as_flattened().iter().for_each(|side| out.f32(*side));
        self.own_walls().chain(sent).filter(|wall| overlap(wall.rect(), near)).for_each(|wall| wall.put(&mut out));
        Some(out.into_vec().into())
    }

    /// If a neighbour's report is news: its walls, and a test for those that they replace.
    fn changed_walls(&self, owner: GroupId, bytes: &[u8]) -> Option<(Vec<Foreign>, impl Fn(&Foreign) -> bool + use<>)> {
        let mut input = Reader::new(bytes);
        let [Ok(west), Ok(north), Ok(east), Ok(south)] = [(); 4].map(|()| input.f32()) else { return None };
        let is_replaced = move |it: &Foreign| {
            it.owner == owner && !it.is_sent && overlap(it.wall.rect(), [[west, north], [east, south]])
        };
        let shown = std::iter::from_fn(|| Placed::take(&mut input).ok()).filter(|it| self.slot_of(it.entity).is_none());
        let shown = Vec::from_iter(shown.map(|wall| Foreign { owner, is_sent: false, sure_at_ms: 0, wall }));
        self.foreign_walls().iter().filter(|it| is_replaced(it)).ne(&shown).then_some((shown, is_replaced))
    }

    pub(crate) fn knows_walls(&self, owner: GroupId, bytes: &[u8]) -> bool {
        self.changed_walls(owner, bytes).is_none()
    }

    /// Replaces a neighbour's walls within the rectangle that it reports on. It may have another map than this region.
    pub(crate) fn take_walls(&mut self, owner: GroupId, bytes: &[u8]) {
        if let Some((shown, is_replaced)) = self.changed_walls(owner, bytes) {
            // A merged region sends no batch that would take its walls back.
            let (map, entities) = (self.state.map.clone(), BTreeSet::from_iter(shown.iter().map(|it| it.wall.entity)));
            let has_moved = |it: &Foreign| {
                entities.contains(&it.wall.entity) && map.iter().all(|region| region.group != it.owner.0)
            };
            self.change_foreign_walls(|walls| {
                walls.retain(|it| !is_replaced(it) && !has_moved(it));
                walls.extend(shown);
            });
        }
    }

    /// Adds the unknown ones of the walls that [`Region::pass_walls_on`] has sent.
    pub(crate) fn inherit_walls(&mut self, body: &[u8]) {
        let known = BTreeSet::from_iter(self.foreign_walls().iter().map(|it| it.wall.entity));
        let ForeignWalls(mut new) = ForeignWalls::take(&mut Reader::new(body)).unwrap_or_default();
        new.retain(|it| {
            it.owner != self.group() && !known.contains(&it.wall.entity) && self.slot_of(it.wall.entity).is_none()
        });
        let sure_at_ms = self.now_ms();
        self.change_foreign_walls(|walls| {
            walls.extend(new.into_iter().map(|it| Foreign { is_sent: false, sure_at_ms, ..it }))
        });
    }

    pub(crate) fn note_wall_sent(&mut self, slot: u32, owner: GroupId) {
        if let (Some(wall), sure_at_ms) = (self.wall_at(slot), self.now_ms()) {
            self.change_foreign_walls(|walls| walls.push(Foreign { owner, is_sent: true, sure_at_ms, wall }));
        }
    }

    /// It may have been opened since this region last heard of it.
    pub(crate) fn note_arrival_for_walls(&mut self, slot: u32, entity: EntityId) {
        if self.wall_at(slot).is_some() || self.foreign_walls().iter().any(|it| it.wall.entity == entity) {
            self.change_foreign_walls(|walls| walls.retain(|it| it.wall.entity != entity));
        }
    }

    /// Notes which handoffs have arrived, and forgets the walls that their region will never report again.
    pub(crate) fn tend_foreign_walls(&mut self) {
        if self.foreign_walls().is_empty() || self.are_walls_at_rest() {
            self.wall_cache.is_at_rest = true;
            return;
        }
        let (now_ms, messages) = (self.now_ms(), self.state.channels.outboxes().flat_map(|(_, messages)| messages));
        let in_flight = BTreeSet::from_iter(messages.filter_map(|message| match &message.body {
            Some(Body::Handoff(handoff)) => Some(EntityId(handoff.entity)),
            _ => None,
        }));
        let mut is_at_rest = true;
        let tended = Vec::from_iter(self.foreign_walls().iter().filter_map(|it| {
            let sure_at_ms = if it.is_sent && in_flight.contains(&it.wall.entity) { now_ms } else { it.sure_at_ms };
            let is_sent = it.is_sent && sure_at_ms + SHOWN_AFTER_MS > now_ms;
            let is_home =
                |region: &Neighbour| region.group == it.owner.0 && overlap(it.wall.rect(), area(region, HYSTERESIS_M));
            let since_ms = now_ms.saturating_sub(STRAYS_KEPT_MS);
            let is_at_home = self.state.map.iter().any(is_home);
            is_at_rest &= is_at_home && !it.is_sent;
            let is_kept = is_at_home || sure_at_ms > since_ms || self.state.borders.ghosts.is_heard(it.owner, since_ms);
            is_kept.then_some(Foreign { is_sent, sure_at_ms, ..*it })
        }));
        self.wall_cache.is_at_rest = is_at_rest;
        if tended != self.foreign_walls() {
            self.change_foreign_walls(|walls| *walls = tended);
        }
    }
}

impl<G: Game> Region<G> {
    /// Sends the walls that it knows to each region that has gained some of its former area.
    pub(crate) fn pass_walls_on(&mut self, before: Rect) {
        let (owner, map) = (self.world.group(), self.world.state.map.clone());
        let own = self.world.own_walls().map(|wall| Foreign { owner, is_sent: false, sure_at_ms: 0, wall });
        let all = Vec::from_iter(own.chain(self.world.foreign_walls().iter().copied()));
        for heir in map.iter().filter(|region| region.group != owner.0 && overlap(before, area(region, 0.0))) {
            let near = all.iter().filter(|it| overlap(it.wall.rect(), area(heir, SHOWN_WITHIN_M)));
            for part in Vec::from_iter(near.copied()).chunks(WALLS_MAX) {
                let mut out = Writer::new();
                ForeignWalls(part.to_vec()).put(&mut out);
                let message = GameMessage { code: WALLS_CODE, body: out.into_vec().into(), ..GameMessage::default() };
                self.post(GroupId(heir.group), Body::Game(message));
            }
        }
    }
}
