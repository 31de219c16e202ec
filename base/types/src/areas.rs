//! Orders regions so that each run of consecutive ones is a compact area.
//!
//! Edges steer players by this order, and a new world chooses its owners by it. A player's edge is then usually on the
//! node that owns the regions in view.

use crate::exact::Exact;

/// Sorts points like the leaves of a k-d tree: each half is split again across its longer side.
pub fn sort_into_areas<T>(points: &mut [([f32; 2], T)]) {
    if points.len() > 1 {
        let extent = |axis: usize| {
            let values = || points.iter().map(|(point, _)| point[axis]);
            values().fold(f32::MIN, f32::exact_max) - values().fold(f32::MAX, f32::exact_min)
        };
        let axis = usize::from(extent(1) > extent(0));
        points.sort_by(|(a, _), (b, _)| a[axis].total_cmp(&b[axis]).then(a[1 - axis].total_cmp(&b[1 - axis])));
        let (first, second) = points.split_at_mut(points.len() / 2);
        sort_into_areas(first);
        sort_into_areas(second);
    }
}
