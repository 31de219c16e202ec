//! Decides which chunks and changes go into one client's frames.
//!
//! A frame has the changes of the chunks that the client holds, and then new chunks, nearest first, within a ration
//! that follows the speed of the client's link. A client is never sent an older version than it has: after a crossing,
//! the new region's copy of a chunk may be behind.

use std::collections::BTreeMap;

use marchland_proto::chunks::ChunkKey;
use marchland_proto::client::PlotWindow;
use marchland_types::Grid;
use prost::encoding::{WireType, encode_key, encode_varint};

use super::RegionChunks;
use crate::wire::put_bytes;

/// Bytes of new chunks in a client's first frame: the whole view in most games.
const RATION_FIRST_BYTES: usize = 16 * 1024;
/// The ration doubles after each frame that has used it up, and shrinks when the socket was too full for a frame.
const RATION_MAX_BYTES: usize = 64 * 1024;
const RATION_MIN_BYTES: usize = 1024;
/// Bytes of changes in one frame. They are not rationed, because replies wait for them.
const CHANGES_MAX_BYTES: usize = 128 * 1024;
/// The key and the length of a chunk or a change.
const FIELD_BYTES: usize = 4;
/// Frames for which replies wait for changes. It is enough for the largest edit of a handler, or for a new owner to
/// send the nearby chunks again. A game that keeps changing more than frames hold must not lose its replies.
const REPLIES_WAIT_FRAMES: u8 = 8;

/// What the stream needs to know about a frame.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FrameFacts {
    pub(crate) character: u64,
    /// The character's position (east, south).
    pub(crate) position: [f32; 2],
    pub(crate) is_full: bool,
    /// The previous frame was another region's.
    pub(crate) has_crossed: bool,
    /// The previous tick of this region had no frame.
    pub(crate) has_skipped: bool,
    /// What the limit of a message leaves for chunks and changes.
    pub(crate) room_bytes: usize,
}

/// The fields of one frame's `Layers`.
#[derive(Debug, Default)]
pub(crate) struct LayersBuffer {
    /// The layout, the window and the chunks.
    front: Vec<u8>,
    changes: Vec<u8>,
}

impl LayersBuffer {
    /// Moves the fields into a frame, if there are any.
    #[inline]
    pub(crate) fn drain_into(&mut self, frame: &mut Vec<u8>) {
        if self.size_bytes() > 0 {
            encode_key(22, WireType::LengthDelimited, frame);
            encode_varint(self.size_bytes() as u64, frame);
            frame.append(&mut self.front);
            frame.append(&mut self.changes);
        }
    }

    fn size_bytes(&self) -> usize {
        self.front.len() + self.changes.len()
    }
}

#[derive(Clone, Copy, Debug)]
struct Held {
    version: u64,
    /// It was sent before a publish, which may show the same version differently.
    is_outdated: bool,
}

/// What one client has of the layers.
#[derive(Debug)]
pub(crate) struct ChunkStream {
    /// The revision of its region's chunks at the last frame.
    seen: u64,
    /// Chunks that the client may lack, or have in an older version.
    pending: Vec<ChunkKey>,
    ration_bytes: usize,
    /// Frames for which replies have waited, or would have.
    waited_frames: u8,
    /// The id and the revision of its layout.
    layout: Option<(u32, u32)>,
    window: Option<PlotWindow>,
    held: BTreeMap<ChunkKey, Held>,
}

impl Default for ChunkStream {
    fn default() -> Self {
        Self {
            seen: 0,
            pending: Vec::new(),
            ration_bytes: RATION_FIRST_BYTES,
            waited_frames: 0,
            layout: None,
            window: None,
            held: BTreeMap::new(),
        }
    }
}

impl ChunkStream {
    /// Writes a frame's news. Returns whether the frame may have replies, which must not overtake their changes.
    #[inline]
    pub(crate) fn write(&mut self, region: &RegionChunks, frame: FrameFacts, out: &mut LayersBuffer) -> bool {
        if frame.has_skipped {
            self.ration_bytes = (self.ration_bytes / 4).max(RATION_MIN_BYTES);
        }
        let is_settled = self.seen == region.revision && self.pending.is_empty() && self.waited_frames == 0;
        if is_settled && !frame.is_full && !frame.has_crossed {
            return true;
        }
        let is_behind = self.write_news(region, frame, out);
        self.seen = region.revision;
        self.waited_frames = if is_behind { self.waited_frames.saturating_add(1) } else { 0 };
        !is_behind || self.waited_frames > REPLIES_WAIT_FRAMES
    }

    /// Returns whether the client may still hold a chunk that has changed since.
    fn write_news(&mut self, region: &RegionChunks, frame: FrameFacts, out: &mut LayersBuffer) -> bool {
        let has_new_layout = self.write_layout(region, frame.is_full, out);
        // A character that is being handed off has no window. Its client keeps its chunks.
        let (Some(grid), Some(&window)) = (region.layout.grid(), region.windows.get(&frame.character)) else {
            self.window = None;
            self.pending.clear();
            return false;
        };
        let has_new_window = self.window.replace(window) != Some(window);
        if has_new_window {
            prost::encoding::message::encode(2, &window, &mut out.front);
            self.held.retain(|(plot, _), _| window.contains(*plot));
        }
        if has_new_layout || has_new_window || frame.has_crossed || !self.has_kept_up(region) {
            let chunks = window.plots().flat_map(|plot| region.chunks.range((plot, 0)..=(plot, u32::MAX)));
            self.pending.clear();
            self.pending.extend(chunks.map(|(key, _)| *key));
        } else if self.seen != region.revision {
            self.pending.extend(region.changed.iter().filter(|(plot, _)| window.contains(*plot)));
        }
        let has_changes_left = self.write_pending(region, grid, frame, out);
        has_changes_left || region.is_loading && self.held.keys().any(|key| !region.chunks.contains_key(key))
    }

    /// Whether the client has missed no batch but the newest.
    fn has_kept_up(&self, region: &RegionChunks) -> bool {
        region.revision.wrapping_sub(self.seen) <= 1
    }

    fn write_layout(&mut self, region: &RegionChunks, is_full: bool, out: &mut LayersBuffer) -> bool {
        let layout = &region.layout;
        let new = (!layout.layers.is_empty()).then_some((layout.id, layout.revision));
        let old = std::mem::replace(&mut self.layout, new);
        if new.map(|(id, _)| id) != old.map(|(id, _)| id) {
            self.held.clear();
            self.window = None;
        } else if new != old {
            self.held.retain(|(_, code), _| layout.layers.iter().any(|layer| layer.code == *code));
            self.held.values_mut().for_each(|held| held.is_outdated = true);
        }
        let is_news = if is_full { new.is_some() } else { new != old };
        if is_news {
            prost::encoding::message::encode(1, layout, &mut out.front);
        }
        is_news
    }

    /// Sends as much as the frame may have. Returns whether changes are left.
    fn write_pending(&mut self, region: &RegionChunks, grid: Grid, frame: FrameFacts, out: &mut LayersBuffer) -> bool {
        let Self { pending, held, ration_bytes, .. } = self;
        let own = grid.plot_at(frame.position);
        pending.sort_by_key(|key @ (plot, _)| {
            let [east, south] = [plot.x.abs_diff(own.x), plot.z.abs_diff(own.z)].map(|plots| u64::from(plots).pow(2));
            (east.saturating_add(south), *key)
        });
        pending.dedup();
        let mut has_changes_left = false;
        for (are_changes, limit_bytes) in [(true, CHANGES_MAX_BYTES), (false, *ration_bytes)] {
            let start_bytes = out.size_bytes();
            let mut is_spent = has_changes_left;
            pending.retain(|key| {
                let Some(known) = region.chunks.get(key) else { return false };
                let (version, had) = (known.whole.chunk().version, held.get(key).copied());
                if had.is_some_and(|had| had.version > version || had.version == version && !had.is_outdated) {
                    return false;
                }
                if is_spent || had.is_some_and(|had| had.version < version) != are_changes {
                    return true;
                }
                let follows = had.is_some_and(|had| had.version.checked_add(1) == Some(version) && !had.is_outdated);
                let change = if follows { known.change.as_ref() } else { None };
                let bytes = change.unwrap_or_else(|| known.whole.bytes(grid));
                let end_bytes = out.size_bytes() + bytes.len() + FIELD_BYTES;
                // The first may exceed the limit, or a large chunk would never be sent.
                let is_first = out.size_bytes() == start_bytes;
                is_spent = end_bytes > frame.room_bytes || !is_first && end_bytes - start_bytes > limit_bytes;
                if is_spent {
                    return true;
                }
                match change {
                    Some(_) => put_bytes(&mut out.changes, 4, bytes),
                    None => put_bytes(&mut out.front, 3, bytes),
                }
                held.insert(*key, Held { version, is_outdated: false });
                false
            });
            has_changes_left |= are_changes && is_spent;
        }
        if !pending.is_empty() && !frame.has_skipped {
            *ration_bytes = (*ration_bytes * 2).min(RATION_MAX_BYTES);
        }
        has_changes_left
    }
}
