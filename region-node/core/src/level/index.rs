//! Finds the faces in a box: a tree of bounding boxes over triangles and height maps.

use marchland_types::exact::Exact;

use super::face::Face;
use super::{Block, HeightMap, Kind, Triangle};

/// The children of a node.
const FAN: usize = 4;

type Bounds = [[f32; 3]; 2];

enum Item {
    Triangle(Triangle),
    HeightMap(Box<HeightMap>),
}

pub(super) struct Index {
    items: Vec<Item>,
    /// The first tier has a box for each item. A box of a later tier covers [`FAN`] of the tier before it.
    tiers: Vec<Vec<Bounds>>,
}

fn union(boxes: impl Iterator<Item = Bounds>) -> Bounds {
    boxes.fold([[f32::MAX; 3], [f32::MIN; 3]], |[a, b], [c, d]| {
        [
            [a[0].exact_min(c[0]), a[1].exact_min(c[1]), a[2].exact_min(c[2])],
            [b[0].exact_max(d[0]), b[1].exact_max(d[1]), b[2].exact_max(d[2])],
        ]
    })
}

/// Orders items so that each aligned run of a power of two is compact. Sorting by a side of the boxes, instead of by
/// their centres, also separates large triangles from small ones.
fn arrange(items: &mut [(Bounds, Item)]) {
    if items.len() <= FAN {
        return;
    }
    let spreads = [0, 1].map(|side| union(items.iter().map(|(bounds, _)| [bounds[side]; 2])));
    let spread = |key: &usize| spreads[key / 3][1][key % 3] - spreads[key / 3][0][key % 3];
    let key = (0..6).max_by(|a, b| spread(a).total_cmp(&spread(b))).unwrap_or(0);
    let half = items.len().next_power_of_two() / 2;
    items.select_nth_unstable_by(half, |(a, _), (b, _)| a[key / 3][key % 3].total_cmp(&b[key / 3][key % 3]));
    let (first, second) = items.split_at_mut(half);
    arrange(first);
    arrange(second);
}

impl Index {
    pub(super) fn new(triangles: Vec<Triangle>, height_maps: Vec<HeightMap>) -> Self {
        let triangles =
            triangles.into_iter().map(|it| (union(it.corners.iter().map(|at| [*at; 2])), Item::Triangle(it)));
        let mut items = Vec::from_iter(triangles);
        items.extend(height_maps.into_iter().map(|map| (map.bounds(), Item::HeightMap(map.into()))));
        arrange(&mut items);
        let (boxes, items): (Vec<_>, _) = items.into_iter().unzip();
        let parents = |tier: &Vec<Bounds>| {
            (tier.len() > FAN).then(|| tier.chunks(FAN).map(|children| union(children.iter().copied())).collect())
        };
        Self { items, tiers: std::iter::successors(Some(boxes), parents).collect() }
    }

    /// The order depends on the standard library, so no result may depend on it.
    pub(super) fn each_face(&self, area: Block, each: &mut impl FnMut(Face)) {
        let narrow = |[x, y, z]: [f64; 3]| [x as f32, y as f32, z as f32];
        self.visit(self.tiers.len() - 1, 0, &[narrow(area[0]), narrow(area[1])], &mut |item| match item {
            Item::Triangle(Triangle { corners: [a, b, c], kind }) => {
                let wide = |[x, y, z]: [f32; 3]| [f64::from(x), f64::from(y), f64::from(z)];
                Face::new([wide(*a), wide(*b), wide(*c)], *kind).map(&mut *each);
            }
            Item::HeightMap(map) => map.each_face(area, each),
        });
    }

    pub(super) fn count(&self, area: Bounds) -> usize {
        let mut count = 0;
        self.visit(self.tiers.len() - 1, 0, &area, &mut |_| count += 1);
        count
    }

    fn visit(&self, tier: usize, first: usize, area @ [a, b]: &Bounds, each: &mut impl FnMut(&Item)) {
        let boxes = &self.tiers[tier];
        // The overlaps are collected first, because a branch for each would often be mispredicted.
        let mut overlaps = 0_u32;
        for [c, d] in boxes[first..boxes.len().min(first + FAN)].iter().rev() {
            let meets =
                (a[0] <= d[0]) & (c[0] <= b[0]) & (a[2] <= d[2]) & (c[2] <= b[2]) & (a[1] <= d[1]) & (c[1] <= b[1]);
            overlaps = overlaps << 1 | u32::from(meets);
        }
        while overlaps != 0 {
            let at = first + overlaps.trailing_zeros() as usize;
            overlaps &= overlaps - 1;
            if tier == 0 { each(&self.items[at]) } else { self.visit(tier - 1, at * FAN, area, each) }
        }
    }
}

impl HeightMap {
    fn along(&self, axis: usize, sample: usize) -> f64 {
        f64::from(self.origin[axis]) + sample as f64 * f64::from(self.spacing[axis])
    }

    pub(super) fn bounds(&self) -> Bounds {
        let [low, high] =
            self.heights.iter().fold([f32::MAX, f32::MIN], |[a, b], y| [a.exact_min(*y), b.exact_max(*y)]);
        let [east, south] = [0, 1].map(|axis| self.along(axis, self.size[axis] as usize - 1) as f32);
        [
            [self.origin[0], low.exact_min(0.0.exact_max(high)), self.origin[1]],
            [east, high.exact_max(0.0.exact_min(low)), south],
        ]
    }

    fn each_face(&self, [low, high]: Block, each: &mut impl FnMut(Face)) {
        let cell = |axis: usize, at: f64| {
            let cell = (at - f64::from(self.origin[axis])) / f64::from(self.spacing[axis]);
            (cell as usize).min(self.size[axis] as usize - 2)
        };
        let corner =
            |x, z| [self.along(0, x), f64::from(self.heights[z * self.size[0] as usize + x]), self.along(1, z)];
        for z in cell(1, low[2])..cell(1, high[2]) + 1 {
            for x in cell(0, low[0])..cell(0, high[0]) + 1 {
                let (east, south) = (corner(x + 1, z), corner(x, z + 1));
                // A hole makes the slope NaN, so its faces are left out.
                Face::new([corner(x, z), east, south], Kind::Surface).map(&mut *each);
                Face::new([east, corner(x + 1, z + 1), south], Kind::Surface).map(&mut *each);
            }
        }
    }
}
