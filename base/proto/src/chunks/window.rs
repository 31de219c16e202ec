//! Chooses the plots that a client has around its character.

use marchland_types::limits::{PLOT_MAX_M, VIEW_RADIUS_MAX_M};
use marchland_types::{Grid, Plot};

use crate::client::PlotWindow;
use crate::cluster::SessionWindow;

/// Plots are sent this far beyond the view radius, so that they arrive before they come into view.
const AHEAD_M: f32 = 8.0;
/// They are kept this much farther, so that a character that paces up and down is not sent them again and again.
const KEPT_M: f32 = 16.0;
/// Plots between a character's own and the side of its window. The plots of any map are wider than 16 m.
const REACH_MAX: i32 = 64;
const _: () = assert!(VIEW_RADIUS_MAX_M + AHEAD_M <= REACH_MAX as f32 * PLOT_MAX_M / 2.0, "no view is cut");

impl PlotWindow {
    /// The window of a character at a position (east, south), which differs as little as possible from its last one.
    #[must_use]
    pub fn around(grid: Grid, position: [f32; 2], radius_m: f32, last: Option<Self>) -> Self {
        let own = grid.plot_at(position);
        let corner = |by_m: f32| {
            let Plot { x, z } = grid.plot_at(position.map(|metres| metres + by_m));
            let near = |plot: i32, own: i32| plot.clamp(own.saturating_sub(REACH_MAX), own.saturating_add(REACH_MAX));
            Plot { x: near(x, own.x), z: near(z, own.z) }
        };
        let wanted_m = radius_m + AHEAD_M;
        let (mut first, mut end) = (corner(-wanted_m), corner(wanted_m));
        if let Some(last) = last
            && last.contains(own)
        {
            let (kept_first, kept_end) = (corner(-wanted_m - KEPT_M), corner(wanted_m + KEPT_M));
            let (last_first, last_end) = last.corners();
            first.x = first.x.min(last_first.x.max(kept_first.x));
            first.z = first.z.min(last_first.z.max(kept_first.z));
            end.x = end.x.max(last_end.x.min(kept_end.x));
            end.z = end.z.max(last_end.z.min(kept_end.z));
        }
        Self { x: first.x, z: first.z, width: end.x.abs_diff(first.x) + 1, height: end.z.abs_diff(first.z) + 1 }
    }

    /// Whether the plot is one of its plots.
    #[must_use]
    pub fn contains(self, plot: Plot) -> bool {
        let is_within = |plot: i32, first: i32, len: u32| plot >= first && plot.abs_diff(first) < len;
        is_within(plot.x, self.x, self.width) && is_within(plot.z, self.z, self.height)
    }

    /// Its plots, row by row. Of a window that is larger than the protocol allows, only as many as that allows.
    pub fn plots(self) -> impl Iterator<Item = Plot> {
        let (first, last) = self.corners();
        Plot::between(first, last)
    }

    fn corners(self) -> (Plot, Plot) {
        let last = |first: i32, len: u32| first.saturating_add(len.min(2 * REACH_MAX as u32 + 1) as i32 - 1);
        (Plot { x: self.x, z: self.z }, Plot { x: last(self.x, self.width), z: last(self.z, self.height) })
    }
}

impl SessionWindow {
    /// A character's window, or the news that it has none.
    #[must_use]
    pub fn new(character: u64, window: Option<PlotWindow>) -> Self {
        let PlotWindow { x, z, width, height } = window.unwrap_or_default();
        Self { character, x, z, width, height }
    }

    /// The window, unless the character has none any more.
    #[must_use]
    pub fn window(self) -> Option<PlotWindow> {
        let Self { x, z, width, height, .. } = self;
        (width > 0).then_some(PlotWindow { x, z, width, height })
    }
}
