//! Rectangles on the ground, and an index of them.

use marchland_types::exact::Exact;

/// The north-west and south-east corners, as (east, south) in metres.
pub type Rect = [[f32; 2]; 2];

/// The rectangle around two points, with a margin on all sides.
#[must_use]
pub fn around([a, b]: [[f32; 2]; 2], margin_m: f32) -> Rect {
    [[0, 1].map(|axis| a[axis].exact_min(b[axis]) - margin_m), [0, 1].map(|axis| a[axis].exact_max(b[axis]) + margin_m)]
}

/// Whether two rectangles share more than an edge.
pub(crate) fn overlap(a: Rect, b: Rect) -> bool {
    (0..2).all(|axis| a[0][axis] < b[1][axis] && b[0][axis] < a[1][axis])
}

/// Values with rectangles. They are sorted by their west sides, so a query reads only a strip of the map.
#[derive(Debug, Default)]
pub struct Boxes<T> {
    sorted: Vec<(Rect, T)>,
    widest_m: f32,
}

impl<T> FromIterator<(Rect, T)> for Boxes<T> {
    fn from_iter<I: IntoIterator<Item = (Rect, T)>>(boxes: I) -> Self {
        let mut sorted = Vec::from_iter(boxes);
        sorted.sort_by(|([a, _], _), ([b, _], _)| a[0].total_cmp(&b[0]));
        // The extra metre covers rounding.
        let widest_m = sorted.iter().map(|([low, high], _)| high[0] - low[0]).fold(0.0, f32::exact_max) + 1.0;
        Self { sorted, widest_m }
    }
}

impl<T> Boxes<T> {
    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sorted.is_empty()
    }

    /// Those that overlap an area, from west to east.
    pub fn within(&self, area: Rect) -> impl Iterator<Item = &(Rect, T)> {
        let first = self.sorted.partition_point(|([low, _], _)| low[0] + self.widest_m < area[0][0]);
        let strip = self.sorted[first..].iter().take_while(move |([low, _], _)| low[0] < area[1][0]);
        strip.filter(move |(rect, _)| overlap(*rect, area))
    }
}
