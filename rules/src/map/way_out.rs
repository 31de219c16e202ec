//! Finds a place for a character whom a patch has left in a wall. The nearest free one may be inside a sealed room.

use std::collections::VecDeque;

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_region_core::TileGround;
use marchland_region_core::level::Level;

use super::{Land, at_zero};
use crate::{Change, Ctx};

/// Beyond this, the character goes to a spawn point.
const TILES_WITHIN_M: f32 = 64.0;
/// The distances at which a level is searched for a floor, each in eight directions.
const RINGS_M: [f32; 3] = [1.0, 2.0, 4.0];
/// A place counts as open if a search for a path has not run out of ground by then.
const SHIFTS_MAX: u32 = 8000;

/// For each tile of a map, row by row, whether a walker can get from there to a spawn point or a portal.
pub(crate) struct OpenTiles(Vec<bool>);

/// A column and a row.
type Tile = [i32; 2];

fn tile_at(ground: &TileGround, at: Vec2) -> Tile {
    (at / ground.tile_m()).floor().to_array().map(|it| it as i32)
}

fn tiles_between(ground: &TileGround, corners: [Vec2; 2]) -> impl Iterator<Item = Tile> + use<> {
    let [[west, north], [east, south]] = corners.map(|corner| tile_at(ground, corner));
    (north..=south).flat_map(move |row| (west..=east).map(move |column| [column, row]))
}

/// `None` for a solid one.
fn index(ground: &TileGround, [column, row]: Tile) -> Option<usize> {
    let ([west, north], [width, _]) = (ground.first(), ground.size());
    (!ground.is_solid(column, row)).then(|| (row - north) as usize * width as usize + (column - west) as usize)
}

impl OpenTiles {
    fn of(land: &Land, ground: &TileGround) -> Self {
        let mut next = VecDeque::from_iter(land.spawn_points.iter().map(|point| tile_at(ground, point.xz())));
        for portal in land.areas.by_id.values().filter(|area| area.portal.is_some()) {
            // A door is often drawn on a wall, and used from the tile before it.
            let [low, high] = portal.object.bounds();
            next.extend(tiles_between(ground, [low - 0.5, high + 0.5]));
        }
        let mut open = vec![false; ground.solid().len()];
        while let Some(tile @ [column, row]) = next.pop_front() {
            if index(ground, tile).is_some_and(|at| !std::mem::replace(&mut open[at], true)) {
                next.extend([[column + 1, row], [column - 1, row], [column, row + 1], [column, row - 1]]);
            }
        }
        Self(open)
    }

    fn contains(&self, ground: &TileGround, at: Vec2) -> bool {
        index(ground, tile_at(ground, at)).is_some_and(|at| self.0[at])
    }

    /// The centre of the nearest open tile.
    fn nearest(&self, ground: &TileGround, at: Vec2) -> Option<Vec2> {
        let tiles = tiles_between(ground, [at - TILES_WITHIN_M, at + TILES_WITHIN_M]);
        let centres = tiles.map(|tile| (Vec2::from(tile.map(|it| it as f32)) + 0.5) * ground.tile_m());
        let open = centres.filter(|centre| self.contains(ground, *centre));
        open.min_by(|a, b| a.distance_squared(at).total_cmp(&b.distance_squared(at)))
    }
}

/// Paths have no jumps, so a place that only seems sealed is still better than none.
fn open_floor(land: &Land, level: &Level, at: Vec3) -> Option<Vec3> {
    let portals = land.areas.by_id.values().filter(|area| area.portal.is_some());
    let exits = portals.map(|area| area.object.position_3d()).chain(land.spawn_points.iter().copied());
    let exit = exits.min_by(|a, b| a.distance_squared(at).total_cmp(&b.distance_squared(at)))?;
    let around = RINGS_M.iter().flat_map(|metres| {
        let directions = (0..9).map(|at| Vec2::new((at % 3 - 1) as f32, (at / 3 - 1) as f32));
        directions.map(move |direction| at + at_zero(direction * *metres))
    });
    let mut floors = Vec::from_iter(around.filter_map(|near| level.nearest_floor(near.into(), 1.0)).map(Vec3::from));
    floors.sort_by(|a, b| a.distance_squared(at).total_cmp(&b.distance_squared(at)));
    floors.dedup();
    floors.into_iter().find(|floor| {
        let (path, shifts) = level.path((*floor).into(), exit.into(), &[], SHIFTS_MAX);
        path.is_some() || shifts >= SHIFTS_MAX
    })
}

impl Ctx<'_> {
    /// The place itself if it is free, or else the nearest one from which a character can leave.
    pub(crate) fn way_out(&self, at: Vec3) -> Vec3 {
        let (land, nearest) = (self.land(), Vec3::from(self.raw.free_place(at.into())));
        if !self.in_force(Change::WaysOut) || self.is_walkable(at) || self.rules.app.wrapped.is_some() {
            return nearest;
        }
        match (land.level(), land.tiled()) {
            (Some(level), _) if level.is_side_view() => nearest,
            (Some(level), _) => open_floor(land, level, at).unwrap_or(nearest),
            (None, Some((map, _))) => {
                let open = land.open_tiles.get_or_init(|| OpenTiles::of(land, &map.ground));
                if open.contains(&map.ground, nearest.xz()) {
                    return nearest;
                }
                open.nearest(&map.ground, nearest.xz()).map_or(land.spawn_points[0], at_zero)
            }
            (None, None) => nearest,
        }
    }
}
