//! Divides all of the ground between a region and the neighbours that lead to the rest of it.
//!
//! A region knows only the regions near it. A point beyond those belongs to the adjacent region in its direction: first
//! east or west, then north or south. Each hop gets closer on one axis and no farther on the other, so it arrives.
//!
//! No neighbour leads beyond the edge of the map, so that ground is home to the outermost regions. When the map grows,
//! they have its plots already.

use std::collections::BTreeMap;

use marchland_proto::storage::Neighbour;
use marchland_types::GroupId;

use super::area::{Area, EVERYWHERE};
use super::coded::coded_struct;
use crate::ground::boxes::Rect;
use crate::world::World;

/// The parts do not overlap, and together they are all of the ground.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Routes {
    pub(super) home: Area,
    pub(super) hops: BTreeMap<GroupId, Area>,
}

coded_struct!(Routes { home, hops });

fn rect_of(region: &Neighbour) -> Rect {
    [[region.min_x, region.min_z], [region.max_x, region.max_z]]
}

/// The ground that lies behind a region which is adjacent to `own` along `axis`, as seen from `own`.
fn behind([own_low, own_high]: Rect, [low, high]: Rect, axis: usize) -> Option<Rect> {
    let across = 1 - axis;
    if high[across] <= own_low[across] || own_high[across] <= low[across] {
        return None;
    }
    let [mut from, mut to] = EVERYWHERE;
    if low[axis] == own_high[axis] {
        from[axis] = low[axis];
    } else if high[axis] == own_low[axis] {
        to[axis] = high[axis];
    } else {
        return None;
    }
    if low[across] > own_low[across] {
        from[across] = low[across];
    }
    if high[across] < own_high[across] {
        to[across] = high[across];
    }
    Some([from, to])
}

impl Routes {
    pub(super) fn of(world: &World) -> Self {
        let others = Vec::from_iter(world.map().1.iter().filter(|other| other.region != world.region().0));
        Self::between(world.mapped_ground(), &others)
    }

    /// `own` is `None` for a spare region, which leaves the way to the first region that it knows.
    fn between(own: Option<Rect>, others: &[&Neighbour]) -> Self {
        let mut routes = Self { home: EVERYWHERE.into(), hops: BTreeMap::new() };
        for other in others {
            routes.assign(other, rect_of(other));
        }
        let Some(own) = own else {
            if let Some(first) = others.first() {
                routes.assign(first, EVERYWHERE);
            }
            return routes;
        };
        for axis in [0, 1] {
            for other in others {
                if let Some(rect) = behind(own, rect_of(other), axis) {
                    routes.assign(other, rect);
                }
            }
        }
        routes
    }

    /// Gives a neighbour the part of a rectangle that no other has yet.
    fn assign(&mut self, to: &Neighbour, rect: Rect) {
        let part = self.home.intersection(&rect.into());
        self.home = self.home.without(&part);
        let hop = self.hops.entry(GroupId(to.group)).or_default();
        *hop = hop.union(&part);
    }
}

/// The group whose area contains a point.
pub(super) fn group_at(areas: &BTreeMap<GroupId, Area>, point: [f32; 2]) -> Option<GroupId> {
    areas.iter().find(|(_, area)| area.contains(point)).map(|(group, _)| *group)
}

#[cfg(test)]
mod tests {
    use super::super::area::rect_contains;
    use super::*;
    use crate::ground::boxes::{around, overlap};

    /// Four regions wind around a fifth, so no straight line divides the map.
    const PINWHEEL: [Rect; 5] = [
        [[0.0, 0.0], [600.0, 300.0]],
        [[600.0, 0.0], [900.0, 600.0]],
        [[300.0, 600.0], [900.0, 900.0]],
        [[0.0, 300.0], [300.0, 900.0]],
        [[300.0, 300.0], [600.0, 600.0]],
    ];

    #[test]
    fn every_point_is_routed_to_the_region_that_is_nearest_to_it() {
        let map = Vec::from_iter((0u32..).zip(PINWHEEL).map(|(region, [[min_x, min_z], [max_x, max_z]])| Neighbour {
            region,
            group: region.into(),
            min_x,
            min_z,
            max_x,
            max_z,
        }));
        let routes = PINWHEEL.map(|own| {
            let is_known = |other: &&Neighbour| rect_of(other) != own && overlap(around(own, 64.0), rect_of(other));
            Routes::between(Some(own), &Vec::from_iter(map.iter().filter(is_known)))
        });
        let lines = || (-2..=8).map(|line| line as f32 * 150.0);
        for point in lines().flat_map(|x| lines().map(move |z| [x, z])) {
            let nearest = PINWHEEL.iter().position(|rect| rect_contains(*rect, point.map(|at| at.clamp(0.0, 899.0))));
            for start in 0..PINWHEEL.len() {
                let next = |at: &usize| group_at(&routes[*at].hops, point).map(|group| group.0 as usize);
                let end = std::iter::successors(Some(start), next).take(PINWHEEL.len()).last();
                assert_eq!(end, nearest, "{point:?} from {start}");
                assert_eq!(routes[start].home.contains(point), nearest == Some(start));
            }
        }
    }
}
