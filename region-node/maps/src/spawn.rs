//! Chooses where players start on a map that has no `spawn` layer.

use marchland_region_core::{Ground as _, TileGround};

use crate::MapObject;
use crate::cells::Cells;
use crate::marks::words;

/// The layer whose objects are the places where players start.
pub(crate) const LAYER: &str = "spawn";

/// What other engines call the players' start.
const NAMES: [&str; 10] = [
    "spawn",
    "spawns",
    "spawnpoint",
    "spawnpoints",
    "playerspawn",
    "playerstart",
    "player",
    "start",
    "startpoint",
    "startposition",
];

/// Objects for the spawn layer: at the objects that are named like a start, or else in the open.
pub(crate) fn choose(objects: &[MapObject], cells: &Cells, ground: &TileGround) -> Vec<MapObject> {
    // Some engines give the class "spawn" to the areas of monsters, so the class comes last.
    let texts: [fn(&MapObject) -> &str; 3] = [|object| &object.name, |object| &object.layer, |object| &object.class];
    let mut named = texts.into_iter().map(|text| {
        let starts = objects.iter().filter(|object| is_start(text(object)) && ground.is_free(object.at));
        starts.map(|object| object.at).collect::<Vec<_>>()
    });
    let places = named.find(|places| !places.is_empty()).unwrap_or_else(|| {
        in_the_open(cells)
            .map(|cell| [0, 1].map(|axis| (cell[axis] as f32 + ground.first()[axis] as f32 + 0.5) * ground.tile_m()))
            .into_iter()
            .collect()
    });
    let object = |at| MapObject {
        layer: LAYER.to_owned(),
        name: String::new(),
        class: String::new(),
        at,
        properties: std::collections::BTreeMap::new(),
    };
    places.into_iter().map(object).collect()
}

fn is_start(name: &str) -> bool {
    name.len() < 64 && NAMES.contains(&words(name).concat().as_str())
}

/// The column and row, from the map's corner, of a cell in the middle of the largest walkable area. A cell with no wall
/// next to it is preferred.
fn in_the_open(ground: &Cells) -> Option<[usize; 2]> {
    let [width, depth] = ground.size;
    let is_free = |x: usize, z: usize| x < width && z < depth && !ground.cells[z * width + x].is_solid();
    let place = |index: &u32| [*index as usize % width, *index as usize / width];
    let mut seen: Vec<bool> = ground.cells.iter().map(|cell| cell.is_solid()).collect();
    let (mut largest, mut area) = (Vec::new(), Vec::new());
    for start in 0..seen.len() {
        if std::mem::replace(&mut seen[start], true) {
            continue;
        }
        area.clear();
        area.push(start as u32);
        let mut next = 0;
        while let Some([x, z]) = area.get(next).map(place) {
            next += 1;
            for (x, z) in [(x + 1, z), (x.wrapping_sub(1), z), (x, z + 1), (x, z.wrapping_sub(1))] {
                if x < width && z < depth && !std::mem::replace(&mut seen[z * width + x], true) {
                    area.push((z * width + x) as u32);
                }
            }
        }
        if area.len() > largest.len() {
            std::mem::swap(&mut largest, &mut area);
        }
    }
    let sum = largest.iter().map(place).fold([0, 0], |sum, [x, z]| [sum[0] + x, sum[1] + z]);
    let middle = sum.map(|sum| sum / largest.len().max(1));
    let is_cramped =
        |[x, z]: [usize; 2]| !(0..9).all(|at| is_free((x + at % 3).wrapping_sub(1), (z + at / 3).wrapping_sub(1)));
    let mut best: Option<((bool, usize), [usize; 2])> = None;
    for [x, z] in largest.iter().map(place) {
        let distance = x.abs_diff(middle[0]).pow(2) + z.abs_diff(middle[1]).pow(2);
        // The neighbours are checked only for a cell that could win.
        if best.is_none_or(|(best, _)| (false, distance) < best) {
            let this = ((is_cramped([x, z]), distance), [x, z]);
            best = Some(best.map_or(this, |best| best.min(this)));
        }
    }
    best.map(|(_, place)| place)
}
