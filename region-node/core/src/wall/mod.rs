//! Entities that block movement, such as closed doors.
//!
//! A wall is a component, so it follows its entity through splits, merges and checkpoints.

mod foreign;

use marchland_proto::records::{metres, quantize};
use marchland_types::EntityId;
use marchland_types::exact::Exact;

pub(crate) use self::foreign::{ForeignWalls, WALLS_CODE, WallCache};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::Context;
use crate::game::Game;
use crate::ground::Obstacles;
use crate::ground::boxes::Rect;
use crate::world::World;

/// The walls that rules can place in one region.
pub const WALLS_MAX: usize = 4096;
/// The longest side of a wall. A longer one could reach a player whose edge does not follow the cell of its centre.
pub const WALL_SIDE_MAX_M: f32 = 32.0;

/// In a 3D level, unless the game sets another.
const WALL_HEIGHT_M: f32 = 2.5;
/// Marks the first stored side of a wall that has a height.
const HAS_HEIGHT: u16 = 1 << 15;

/// Half the sides, and the height in a 3D level or else 0, in quanta.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Solid(pub(crate) [u16; 3]);

impl Component for Solid {
    const TAG: u32 = 1_000_005;
    const NAME: &'static str = "MarchlandSolid";

    fn put(&self, out: &mut Writer) {
        match self.0 {
            [x, z, 0] => [x, z].into_iter().for_each(|part| out.u16(part)),
            [x, z, height] => [x | HAS_HEIGHT, z, height].into_iter().for_each(|part| out.u16(part)),
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let x = input.u16()?;
        Ok(Self([x & !HAS_HEIGHT, input.u16()?, if x & HAS_HEIGHT == 0 { 0 } else { input.u16()? }]))
    }
}

/// A wall in quanta, so that regions and clients compute the same rectangle.
#[derive(Clone, Copy, PartialEq)]
struct Placed {
    entity: EntityId,
    centre: [i32; 2],
    solid: Solid,
    /// 0 for a wall without a height.
    base: i32,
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
        if self.solid.0[2] > 0 {
            out.u32(self.base as u32);
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (entity, centre) = (EntityId(input.u64()?), [input.u32()? as i32, input.u32()? as i32]);
        let solid = Solid::take(input)?;
        Ok(Self { entity, centre, solid, base: if solid.0[2] > 0 { input.u32()? as i32 } else { 0 } })
    }
}

impl World {
    /// The walls that rules have placed here and nearby. Characters, [`Context::walk`] and [`World::along_ray`] obey
    /// them, but the [ground](Context::ground) does not know them.
    #[must_use]
    pub fn obstacles(&self) -> &std::sync::Arc<Obstacles> {
        self.obstacles.get_or_init(|| {
            let walls = self.own_walls().chain(self.foreign_walls().iter().map(|it| it.wall));
            let heights = |wall: Placed| [wall.base, wall.base.saturating_add(wall.solid.0[2].into())].map(metres);
            Obstacles::new(walls.map(|wall| (wall.rect(), heights(wall)))).into()
        })
    }

    fn wall_at(&self, slot: u32) -> Option<Placed> {
        let (solid, view) = (*self.get_at::<Solid>(slot)?, self.at_slot(slot)?);
        let [x, y, z] = view.body.position.map(quantize);
        Some(Placed { entity: view.identity.entity, centre: [x, z], solid, base: if solid.0[2] > 0 { y } else { 0 } })
    }

    fn own_walls(&self) -> impl Iterator<Item = Placed> {
        let rows = self.state.components.typed::<Solid>().into_iter().flat_map(|table| table.iter());
        rows.filter_map(|(slot, _)| self.wall_at(slot))
    }
}

impl<G: Game> Context<'_, G> {
    /// Makes an entity block a rectangle of this size around it, up to [`WALL_SIDE_MAX_M`], or stop doing so. Returns
    /// false if the entity is not here, or if the region already has [`WALLS_MAX`].
    #[must_use]
    pub fn set_wall(&mut self, entity: EntityId, size_m: Option<[f32; 2]>) -> bool {
        self.set_wall_3d(entity, size_m, None)
    }

    /// Like [`Context::set_wall`]. In a 3D level the wall reaches `height_m` above its entity, or else 2.5 m.
    #[must_use]
    pub fn set_wall_3d(&mut self, entity: EntityId, size_m: Option<[f32; 2]>, height_m: Option<f32>) -> bool {
        let is_3d = self.level().is_some_and(|level| !level.is_side_view());
        let height = if is_3d {
            quantize(height_m.unwrap_or(WALL_HEIGHT_M).exact_min(WALL_SIDE_MAX_M)).max(1) as u16
        } else {
            0
        };
        let Some(slot) = self.slot_of(entity) else { return false };
        let half = |side_m: f32| quantize(side_m.exact_min(WALL_SIDE_MAX_M) / 2.0).max(1) as u16;
        let (old, new) = (self.get_at::<Solid>(slot).copied(), size_m.map(|[x, z]| Solid([half(x), half(z), height])));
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
