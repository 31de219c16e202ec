//! Keeps a viewer from being shown a neighbour's state that is older than what its client has already seen.
//!
//! An edge's view of a region is stale after a failover or a pause, until the edge has found the owner. A client that
//! reconnects to this edge may have seen later ticks through another one. Its own region is safe, because frames start
//! only after the attach. A neighbour's entities enter its view once that neighbour has caught up.

use crate::view::RegionView;

/// Two owners' clocks can disagree, so a region also counts as current once it has ticked in this many frames. The
/// backlog of a pause arrives within fewer.
const TICKING_FRAMES: u8 = 10;

/// Whether a region's entities may enter one client's view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freshness {
    Current,
    /// Waits for a tick at or after `since_ms`, the time at which the viewer began to follow the region.
    Behind {
        since_ms: u64,
        ticking_frames: u8,
    },
}

impl Freshness {
    pub(super) fn since(since_ms: u64) -> Self {
        Self::Behind { since_ms, ticking_frames: 0 }
    }

    /// Runs before each frame, with the view's revision in the previous one. Returns whether it has just caught up.
    pub(super) fn update(&mut self, view: &RegionView, sent: Option<u32>) -> bool {
        let Self::Behind { since_ms, ticking_frames } = self else { return false };
        if view.awaits_state() {
            return false;
        }
        *ticking_frames += u8::from(sent.is_some_and(|sent| sent != view.revision()));
        let has_caught_up = view.server_ms() >= *since_ms || *ticking_frames >= TICKING_FRAMES;
        if has_caught_up {
            *self = Self::Current;
        }
        has_caught_up
    }
}
