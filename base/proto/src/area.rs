//! The rectangle that a world's regions divide.

use marchland_types::exact::Exact;

use crate::storage::{Area, Neighbour};

impl From<[[f32; 2]; 2]> for Area {
    fn from([[min_x, min_z], [max_x, max_z]]: [[f32; 2]; 2]) -> Self {
        Self { min_x, min_z, max_x, max_z }
    }
}

impl Area {
    /// The smallest one that contains these regions.
    #[must_use]
    pub fn around(map: &[Neighbour]) -> Self {
        map.iter().fold([[f32::MAX; 2], [f32::MIN; 2]].into(), |area: Self, region| Self {
            min_x: area.min_x.exact_min(region.min_x),
            min_z: area.min_z.exact_min(region.min_z),
            max_x: area.max_x.exact_max(region.max_x),
            max_z: area.max_z.exact_max(region.max_z),
        })
    }

    /// A map whose outer edges are moved outward until it covers this area. Borders between regions stay.
    #[must_use]
    pub fn stretch(self, map: &[Neighbour]) -> Vec<Neighbour> {
        let outer = Self::around(map);
        let low = |edge: f32, outer: f32, wanted: f32| if edge == outer && wanted < edge { wanted } else { edge };
        let high = |edge: f32, outer: f32, wanted: f32| if edge == outer && wanted > edge { wanted } else { edge };
        let stretch = |region: &Neighbour| Neighbour {
            min_x: low(region.min_x, outer.min_x, self.min_x),
            min_z: low(region.min_z, outer.min_z, self.min_z),
            max_x: high(region.max_x, outer.max_x, self.max_x),
            max_z: high(region.max_z, outer.max_z, self.max_z),
            ..*region
        };
        map.iter().map(stretch).collect()
    }
}
