//! Entities that block movement, such as closed doors, and what neighbouring regions know of them.
//!
//! A wall is a component, so it follows its entity through splits, merges and checkpoints. Neighbours get it with the
//! ghosts. Unlike a ghost, it does not expire when its region is silent, or a failover would open every door near a
//! border. While a wall is handed off, its old region keeps counting it as its own.

use std::collections::BTreeSet;

use bytes::Bytes;
use marchland_proto::records::{metres, quantize};
use marchland_proto::storage::Neighbour;
use marchland_types::{EntityId, GroupId};

use crate::channel::Body as MessageBody;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::Context;
use crate::game::Game;
use crate::ground::Obstacles;
use crate::ground::boxes::{Rect, around, overlap};
use crate::step::HYSTERESIS_M;
use crate::world::World;

/// The walls that rules can place in one region.
pub const WALLS_MAX: usize = 4096;
/// The longest side of a wall. A longer one could reach a player whose edge does not follow the cell of its centre.
pub const WALL_SIDE_MAX_M: f32 = 32.0;
/// A region is shown the walls within this distance, which covers the paths of its monsters.
const SHOWN_WITHIN_M: f32 = 56.0;
/// How long a silent neighbour's walls count on an area that it no longer has. The new owner has them by then.
const STRAYS_KEPT_MS: u64 = 10_000;

/// Half the sides, in quanta.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Solid(pub(crate) [u16; 2]);

impl Component for Solid {
    const TAG: u32 = 1_000_005;
    const NAME: &'static str = "MarchlandSolid";

    fn put(&self, out: &mut Writer) {
        self.0.into_iter().for_each(|half| out.u16(half));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self([input.u16()?, input.u16()?]))
    }
}

/// A wall in quanta, so that regions and clients compute the same rectangle.
#[derive(Clone, Copy, PartialEq)]
struct Placed {
    entity: EntityId,
    centre: [i32; 2],
    solid: Solid,
}

impl Placed {
    fn rect(&self) -> Rect {
        let side = |sign: i32, axis: usize| self.centre[axis].saturating_add(sign * i32::from(self.solid.0[axis]));
        [-1, 1].map(|sign| [0, 1].map(|axis| metres(side(sign, axis))))
    }

    fn put(&self, out: &mut Writer) {
        out.u64(self.entity.0);
        self.centre.into_iter().for_each(|at| out.u32(at as u32));
        self.solid.put(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (entity, centre) = (EntityId(input.u64()?), [input.u32()? as i32, input.u32()? as i32]);
        Ok(Self { entity, centre, solid: Solid::take(input)? })
    }
}

#[derive(Clone, Copy, PartialEq)]
struct Foreign {
    owner: GroupId,
    /// This region has sent it, and the owner has not acknowledged it yet.
    is_in_flight: bool,
    wall: Placed,
}

/// The resource with the walls of other regions. It exists once the region has had or seen any wall.
#[derive(Clone, Default)]
pub(crate) struct ForeignWalls(Vec<Foreign>);

impl Component for ForeignWalls {
    const TAG: u32 = 1_000_005;
    const NAME: &'static str = "MarchlandForeignWalls";

    fn put(&self, out: &mut Writer) {
        out.count(self.0.len());
        for Foreign { owner, is_in_flight, wall } in &self.0 {
            out.u64(owner.0);
            out.bool(*is_in_flight);
            wall.put(out);
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let count = input.count(29)?;
        let take =
            |_| Ok(Foreign { owner: GroupId(input.u64()?), is_in_flight: input.bool()?, wall: Placed::take(input)? });
        (0..count).map(take).collect::<Result<_, _>>().map(Self)
    }
}

fn area(region: &Neighbour, margin_m: f32) -> Rect {
    around([[region.min_x, region.min_z], [region.max_x, region.max_z]], margin_m)
}

impl World {
    /// The walls that rules have placed here and nearby. Characters, [`Context::walk`] and [`World::along_ray`] obey
    /// them, but the [ground](Context::ground) does not know them.
    #[must_use]
    pub fn obstacles(&self) -> &std::sync::Arc<Obstacles> {
        self.obstacles.get_or_init(|| {
            let walls = self.own_walls().chain(self.foreign_walls().iter().map(|it| it.wall));
            Obstacles::new(walls.map(|wall| wall.rect())).into()
        })
    }

    fn wall_at(&self, slot: u32) -> Option<Placed> {
        let (solid, view) = (*self.get_at(slot)?, self.at_slot(slot)?);
        let [x, _, z] = view.body.position.map(quantize);
        Some(Placed { entity: view.identity.entity, centre: [x, z], solid })
    }

    fn own_walls(&self) -> impl Iterator<Item = Placed> {
        let rows = self.state.components.typed::<Solid>().into_iter().flat_map(|table| table.iter());
        rows.filter_map(|(slot, _)| self.wall_at(slot))
    }

    fn foreign_walls(&self) -> &[Foreign] {
        self.resource::<ForeignWalls>().map_or(&[], |walls| &walls.0)
    }

    fn change_foreign_walls(&mut self, change: impl FnOnce(&mut Vec<Foreign>)) {
        self.resource_mut(ForeignWalls::default).map(|walls| change(&mut walls.0)).unwrap_or_default();
    }

    /// The walls that a neighbour must know, packed. `None` if this region has never had anything to do with walls.
    pub(crate) fn walls_for(&self, neighbour: &Neighbour) -> Option<Bytes> {
        let in_flight = self.resource::<ForeignWalls>()?.0.iter().filter(|it| it.is_in_flight).map(|it| it.wall);
        let (near, mut out) = (area(neighbour, SHOWN_WITHIN_M), Writer::new());
        self.own_walls().chain(in_flight).filter(|wall| overlap(wall.rect(), near)).for_each(|wall| wall.put(&mut out));
        Some(out.into_vec().into())
    }

    /// Replaces what a neighbour has shown. It stops at malformed input.
    pub(crate) fn take_walls(&mut self, owner: GroupId, bytes: &[u8]) {
        let (mut input, is_replaced) = (Reader::new(bytes), |it: &Foreign| it.owner == owner && !it.is_in_flight);
        let shown = std::iter::from_fn(|| Placed::take(&mut input).ok()).filter(|it| self.slot_of(it.entity).is_none());
        let shown = Vec::from_iter(shown.map(|wall| Foreign { owner, is_in_flight: false, wall }));
        if self.foreign_walls().iter().filter(|it| is_replaced(it)).ne(&shown) {
            self.change_foreign_walls(|walls| {
                walls.retain(|it| !is_replaced(it));
                walls.extend(shown);
            });
        }
    }

    pub(crate) fn note_wall_sent(&mut self, slot: u32, owner: GroupId) {
        if let Some(wall) = self.wall_at(slot) {
            self.change_foreign_walls(|walls| walls.push(Foreign { owner, is_in_flight: true, wall }));
        }
    }

    pub(crate) fn note_wall_arrived(&mut self, slot: u32) {
        if let Some(wall) = self.wall_at(slot) {
            self.change_foreign_walls(|walls| walls.retain(|it| it.wall.entity != wall.entity));
        }
    }

    /// Notes which handoffs have arrived, and forgets the walls that their region will never report again.
    pub(crate) fn tend_foreign_walls(&mut self) {
        if self.foreign_walls().is_empty() {
            return;
        }
        let messages = self.state.channels.outboxes().flat_map(|(_, messages)| messages);
        let in_flight = BTreeSet::from_iter(messages.filter_map(|message| match &message.body {
            Some(MessageBody::Handoff(handoff)) => Some(EntityId(handoff.entity)),
            _ => None,
        }));
        let tended = self.foreign_walls().iter().filter_map(|it| {
            let is_in_flight = it.is_in_flight && in_flight.contains(&it.wall.entity);
            let is_home =
                |region: &Neighbour| region.group == it.owner.0 && overlap(it.wall.rect(), area(region, HYSTERESIS_M));
            let is_heard =
                || self.state.borders.ghosts.is_heard(it.owner, self.now_ms().saturating_sub(STRAYS_KEPT_MS));
            (is_in_flight || self.state.map.iter().any(is_home) || is_heard())
                .then_some(Foreign { is_in_flight, ..*it })
        });
        let tended = Vec::from_iter(tended);
        if tended != self.foreign_walls() {
            self.change_foreign_walls(|walls| *walls = tended);
        }
    }
}

impl<G: Game> Context<'_, G> {
    /// Makes an entity block a rectangle of this size around it, up to [`WALL_SIDE_MAX_M`], or stop doing so. Returns
    /// false if the entity is not here, or if the region already has [`WALLS_MAX`].
    #[must_use]
    pub fn set_wall(&mut self, entity: EntityId, size_m: Option<[f32; 2]>) -> bool {
        let Some(slot) = self.slot_of(entity) else { return false };
        let half = |side_m: f32| quantize(side_m.min(WALL_SIDE_MAX_M) / 2.0).max(1) as u16;
        let (old, new) = (self.get_at::<Solid>(slot).copied(), size_m.map(|size| Solid(size.map(half))));
        if old == new {
            return true;
        }
        if old.is_none() && self.state.components.typed::<Solid>().is_none_or(|table| table.len() >= WALLS_MAX) {
            return false;
        }
        if self.resource::<ForeignWalls>().is_none() {
            self.world.change_foreign_walls(|_| ());
        }
        self.world.put_component(slot, new);
        self.world.reported.insert(slot);
        true
    }
}
