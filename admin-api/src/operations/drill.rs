//! Random orders, and the check of the map after them: for `bench rebalance` and for the simulator.

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{NodeChange, RegionMerge, RegionMove, RegionSplit};
use marchland_types::RegionId;

use super::{MemberView, Membership, WorldView};
use crate::map::{RegionGround, WorldMap, move_border};

/// A split, merge or move. Splits stop at `regions_max`, and some are refused as too narrow. `below(n)` is a random
/// number below n.
pub fn any_change(world: &WorldView, regions_max: usize, mut below: impl FnMut(usize) -> usize) -> Change {
    let map = WorldMap { epoch: 0, waiting: 0, regions: world.regions.iter().map(|region| region.ground).collect() };
    let RegionGround { region, min_x, min_z, max_x, max_z } = map.regions[below(map.regions.len())];
    let shares_edge = |other: &u32| move_border(&map, RegionId(region), RegionId(*other), 1.0).is_ok();
    let partners: Vec<u32> = map.regions.iter().map(|other| other.region).filter(shares_edge).collect();
    let share = (33 + below(35)) as f32 / 100.0;
    let lines = [None, Some(Line::X(min_x + (max_x - min_x) * share)), Some(Line::Z(min_z + (max_z - min_z) * share))];
    match below(5) {
        0 | 1 if !partners.is_empty() => Change::Merge(RegionMerge { region, into: partners[below(partners.len())] }),
        0..=3 if map.regions.len() < regions_max => {
            Change::Split(RegionSplit { region, line: lines[below(lines.len())] })
        }
        _ => Change::Relocate(RegionMove { region, to: 0, from: 0 }),
    }
}

/// For four machines: adds the one that is out, perhaps in another's place, or drains or removes one of the four.
pub fn any_node_change(nodes: &[MemberView], mut below: impl FnMut(usize) -> usize) -> Change {
    let (active, others): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| node.state == Membership::Active);
    let add = others.first().map_or(0, |node| node.node);
    let remove = if add == 0 || below(2) == 0 { active[below(active.len())].node } else { 0 };
    Change::Nodes(NodeChange { add, remove, forget: add != 0 || below(2) == 0, ignore_zones: false })
}

/// Whether both maps cover the same ground, and `now` no place twice. Independent of the directory's own check.
#[must_use]
pub fn covers_exactly(now: &WorldView, first: &WorldView) -> bool {
    let holders = |world: &WorldView, x: f32, z: f32| {
        let holds = |ground: &RegionGround| {
            (ground.min_x..ground.max_x).contains(&x) && (ground.min_z..ground.max_z).contains(&z)
        };
        world.regions.iter().filter(|region| holds(&region.ground)).count()
    };
    // Rectangles are half-open, so who holds a place changes only at these lines.
    let grounds = || now.regions.iter().chain(&first.regions).map(|region| region.ground);
    grounds().flat_map(|ground| [ground.min_x, ground.max_x]).all(|x| {
        grounds()
            .flat_map(|ground| [ground.min_z, ground.max_z])
            .all(|z| holders(now, x, z) == holders(first, x, z).min(1))
    })
}
