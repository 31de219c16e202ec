//! The bytes of one client's frame, written straight into a buffer.
//!
//! A frame is made from tables that the tick has filled already; what did not change costs nothing. Records are deltas
//! only if this client was sent the tick before; else absolute, so that a frame after a skipped one is complete by
//! itself. Making a frame *is* sending it: the caller must have found the socket writable, and must close the
//! connection if it then fails.
//!
//! A frame holds one tick of the client's own region, plus the latest known state of the other regions in view. Deltas
//! appear only in a frame that follows another frame of the same region. This holds for entities of any region, so a
//! client need not know which region has an entity.

use bytes::BytesMut;
use marchland_proto::records::{MotionRun, OwnState, put_i24};
use marchland_types::limits::{
    EVENTS_DROPPED, KEPT_REPLIES_MAX_BYTES, LOOK_MAX_BYTES, NAME_MAX_BYTES, OBSTACLES_MAX, QUANTA_PER_M,
    SERVER_MESSAGE_MAX_BYTES, VISIBLE_MAX, VISIBLE_WIDE_MAX, WIDE_MESSAGE_MAX_BYTES,
};

use crate::chunks::{FrameFacts, LayersBuffer};
use crate::interest::{Changes, InterestConfig, PickScratch, Seen, SendScratch, Standing, Viewer};
use crate::pushes::{PUSH_BYTES_PER_FRAME, Pushes};
use crate::replies::Replies;
use crate::view::{Hot, NO_DELTA, RegionView};
use crate::views::{ViewId, Views};
use crate::wire::{put_bytes, put_float, put_length_delimited, put_message, put_sint, put_uint};

/// Bytes of replies in one frame; a longer single one goes alone.
pub const REPLY_BYTES_PER_FRAME: usize = 8 * 1024;
/// Area events in one frame. They are best effort.
pub const EVENTS_PER_FRAME_MAX: usize = 32;
/// Bytes of area events in one frame.
const EVENT_BYTES_PER_FRAME: usize = 4 * 1024;
/// Most that an entity, an event or a reply costs beside its name, look or body; and the frame's own fields.
const FIELDS_MAX_BYTES: usize = 96;
pub(crate) const ENTITY_MAX_BYTES: usize = NAME_MAX_BYTES + LOOK_MAX_BYTES + FIELDS_MAX_BYTES;

/// One reply that goes alone is more than all that go together. An obstacle takes at most 20 bytes.
const fn frame_max_bytes(visible: usize) -> usize {
    KEPT_REPLIES_MAX_BYTES
        + OBSTACLES_MAX * 20
        + visible * ENTITY_MAX_BYTES
        + EVENT_BYTES_PER_FRAME
        + PUSH_BYTES_PER_FRAME
        + (EVENTS_PER_FRAME_MAX + 2) * FIELDS_MAX_BYTES
}
const _: () = assert!(frame_max_bytes(VISIBLE_MAX) <= SERVER_MESSAGE_MAX_BYTES);
const _: () = assert!(frame_max_bytes(VISIBLE_WIDE_MAX) <= WIDE_MESSAGE_MAX_BYTES);
/// What can follow the entities in a frame, besides chunks: all else, the still entities, and the layers' names.
const AFTER_ENTITIES_MAX_BYTES: usize = frame_max_bytes(0) + 52 * 1024;

/// What one client's session has of its own movement.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnView {
    state: OwnState,
    /// It came at least once.
    known: bool,
    /// Its movement changed since it was sent.
    changed: bool,
}

impl OwnView {
    /// Takes a tick's record.
    pub fn take(&mut self, state: OwnState) {
        let before = OwnState { applied_seq: state.applied_seq, slot: state.slot, ..self.state };
        self.changed |= !self.known || before != state;
        self.known = true;
        self.state = state;
    }

    /// The newest record, once there was one.
    #[must_use]
    pub fn state(&self) -> Option<&OwnState> {
        self.known.then_some(&self.state)
    }
}

/// Writes frames, one after the other, with the same working memory for all clients of a loop.
#[derive(Debug, Default)]
pub struct FrameWriter {
    scratch: PickScratch,
    changes: Changes,
    still: SendScratch,
    runs: [Vec<u8>; 4],
    terms: Vec<Terms>,
    layers: LayersBuffer,
    out: Vec<u8>,
}

/// On which terms a client is sent what one region has.
#[derive(Clone, Copy, Debug)]
struct Terms {
    view: ViewId,
    /// Revision that it was sent last; 0 if none.
    sent: u32,
    /// It may be sent deltas.
    follows: bool,
}

impl FrameWriter {
    /// Appends to `out` the `ServerMessage` with the newest tick of the viewer's own region. `false`, and nothing is
    /// written, as long as it follows none or the client's own state has not come.
    pub fn write(
        &mut self,
        views: &Views,
        config: &InterestConfig,
        viewer: &mut Viewer,
        own: &mut OwnView,
        replies: &mut Replies,
        out: &mut BytesMut,
    ) -> bool {
        if !own.known {
            return false;
        }
        let Some(view) = viewer.parts.first().map(|part| &views[part.view]) else { return false };
        let full = viewer.is_new;
        let quanta = |m: f32| (m * QUANTA_PER_M) as i32;
        let at = [quanta(own.state.position[0]), quanta(own.state.position[1]), quanta(own.state.position[2])];
        viewer.refresh(views, config, Standing { at, slot: own.state.slot }, &mut self.scratch, &mut self.changes);
        // Regions go by the clocks of their owners; what a client is shown does not go back.
        viewer.server_ms = viewer.server_ms.max(view.server_ms());
        let follows = !viewer.came && viewer.parts[0].sent.is_some_and(|sent| view.deltas_follow(sent));
        self.terms.clear();
        self.terms.extend(viewer.parts.iter().map(|part| Terms {
            view: part.view,
            sent: part.sent.unwrap_or(0),
            follows: follows && part.sent.is_some_and(|sent| views[part.view].deltas_follow(sent)),
        }));
        viewer.frames = viewer.frames.wrapping_add(1);
        let frame_seq = viewer.frames;
        self.out.clear();
        let Self { changes, still, runs, terms, layers, out: body, .. } = self;
        put_message(body, 2, |body| {
            put_uint(body, 1, u64::from(view.region()));
            put_uint(body, 2, view.tick());
            put_uint(body, 3, viewer.server_ms);
            if view.time_rate() != 100 {
                put_uint(body, 4, u64::from(view.time_rate()));
            }
            put_uint(body, 5, own.state.applied_seq);
            if own.changed || full {
                put_self(body, &own.state);
            }
            for seen in &viewer.seen[changes.enters_from..] {
                put_enter(body, 7, &views[terms[usize::from(seen.part)].view], seen.slot, seen.alias);
            }
            if !full {
                put_bytes(body, 8, &changes.leaves);
                // The loops of a client that sees one region are as tight as can be.
                if let [terms] = terms[..] {
                    put_others(body, viewer, changes, runs, |_| (view, terms));
                } else {
                    put_others(body, viewer, changes, runs, |seen| {
                        let terms = terms[usize::from(seen.part)];
                        (&views[terms.view], terms)
                    });
                }
            }
            // An entity that loses its alias may be sent again as a still one.
            let reserved_bytes = AFTER_ENTITIES_MAX_BYTES + changes.leaves.len() * ENTITY_MAX_BYTES;
            let facts = FrameFacts {
                character: viewer.character(),
                position: [own.state.position[0], own.state.position[2]],
                is_full: full,
                has_crossed: viewer.came,
                has_skipped: !follows && !viewer.came,
                room_bytes: WIDE_MESSAGE_MAX_BYTES.saturating_sub(body.len() + reserved_bytes),
            };
            if viewer.chunks.as_mut().is_none_or(|chunks| chunks.write(&view.chunks, facts, layers)) {
                put_replies(body, replies, own.state.applied_seq, &mut viewer.pushes);
            }
            put_uint(body, 12, u64::from(full));
            put_events(body, views, viewer, config, at);
            put_uint(body, 14, u64::from(frame_seq));
            viewer.pushes.write(body);
            if full && let Some(instance) = view.instance() {
                // The client's message has the same fields as the stored one.
                prost::encoding::message::encode(17, instance, body);
            }
            if let Some(obstacles) = viewer.new_obstacles(views, config, at) {
                prost::encoding::message::encode(18, obstacles, body);
            }
            viewer.put_still(views, changes, still, body);
            layers.drain_into(body);
        });
        own.changed = false;
        (viewer.is_new, viewer.came) = (false, false);
        for part in &mut viewer.parts {
            part.sent = Some(views[part.view].revision());
        }
        out.extend_from_slice(body);
        true
    }
}

fn put_self(out: &mut Vec<u8>, own: &OwnState) {
    put_message(out, 6, |out| {
        for (axis, value) in own.position.into_iter().chain(own.velocity).enumerate() {
            put_float(out, 1 + axis as u8, value);
        }
        put_uint(out, 7, u64::from(own.yaw));
        put_uint(out, 8, u64::from(own.flags));
        put_uint(out, 9, u64::from(own.discontinuity));
        put_uint(out, 10, own.move_seq);
        put_uint(out, 11, u64::from(own.move_left_ms));
        if let Some(gait) = own.gait {
            put_message(out, 12, |out| {
                put_float(out, 1, gait.speed);
                put_float(out, 2, gait.dash[0]);
                put_float(out, 3, gait.dash[1]);
                put_uint(out, 4, u64::from(gait.dash_left_ms));
                put_uint(out, 5, gait.rise.is_some().into());
                put_float(out, 6, gait.rise.unwrap_or(0.0));
                put_uint(out, 7, gait.ahead_ms.into());
                put_uint(out, 8, gait.jump_state.into());
                put_uint(out, 9, gait.mover.into());
            });
        }
    });
}

pub(crate) fn put_enter(out: &mut Vec<u8>, field: u8, view: &RegionView, slot: u32, alias: u8) {
    let (hot, facts) = (&view.hot[slot as usize], &view.facts[slot as usize]);
    put_message(out, field, |out| {
        put_uint(out, 1, u64::from(alias));
        put_uint(out, 2, facts.entity);
        put_uint(out, 3, u64::from(facts.kind));
        put_bytes(out, 4, facts.name.as_bytes());
        put_bytes(out, 5, &facts.look);
        for (axis, value) in hot.at.into_iter().enumerate() {
            put_sint(out, 6 + axis as u8, value);
        }
        put_uint(out, 9, u64::from(hot.yaw));
    });
}

/// Motion and looks of those that were in view before. `terms_of` says which region has one, and what the client knows
/// of it.
fn put_others<'a>(
    out: &mut Vec<u8>,
    viewer: &Viewer,
    changes: &Changes,
    runs: &mut [Vec<u8>; 4],
    terms_of: impl Fn(&Seen) -> (&'a RegionView, Terms),
) {
    for run in runs.iter_mut() {
        run.clear();
    }
    let mut has_new_looks = false;
    for seen in &viewer.seen[..changes.crossed_from] {
        let (view, Terms { sent, follows, .. }) = terms_of(seen);
        let hot = &view.hot[seen.slot as usize];
        has_new_looks |= hot.looked > sent;
        if hot.moved <= sent {
            continue;
        }
        if follows && hot.delta != NO_DELTA {
            let [dx, dy, dz] = hot.delta;
            if dy == 0 {
                runs[MotionRun::Delta as usize].extend_from_slice(&[seen.alias, dx as u8, dz as u8, hot.yaw]);
            } else {
                let record = [seen.alias, dx as u8, dy as u8, dz as u8, hot.yaw];
                runs[MotionRun::DeltaHeight as usize].extend_from_slice(&record);
            }
        } else {
            put_absolute(runs, seen.alias, hot, hot.rose > sent);
        }
    }
    // Of another region than before: nothing that the client was sent is of use.
    for seen in &viewer.seen[changes.crossed_from..changes.enters_from] {
        put_absolute(runs, seen.alias, &terms_of(seen).0.hot[seen.slot as usize], true);
    }
    put_runs(out, runs);
    for seen in &viewer.seen[..if has_new_looks { changes.crossed_from } else { 0 }] {
        let (view, terms) = terms_of(seen);
        if view.hot[seen.slot as usize].looked > terms.sent {
            put_look(out, view, seen);
        }
    }
    for seen in &viewer.seen[changes.crossed_from..changes.enters_from] {
        put_look(out, terms_of(seen).0, seen);
    }
}

fn put_look(out: &mut Vec<u8>, view: &RegionView, seen: &Seen) {
    put_message(out, 10, |out| {
        put_uint(out, 1, u64::from(seen.alias));
        put_bytes(out, 2, &view.facts[seen.slot as usize].look);
    });
}

fn put_absolute(runs: &mut [Vec<u8>; 4], alias: u8, hot: &Hot, with_height: bool) {
    let [x, y, z] = hot.at;
    let run = &mut runs[if with_height { MotionRun::AbsoluteHeight } else { MotionRun::Absolute } as usize];
    run.push(alias);
    put_i24(run, x);
    if with_height {
        let height = y.clamp(i32::from(i16::MIN), i32::from(i16::MAX)) as i16;
        run.extend_from_slice(&height.to_le_bytes());
    }
    put_i24(run, z);
    run.push(hot.yaw);
}

fn put_runs(out: &mut Vec<u8>, runs: &[Vec<u8>; 4]) {
    // A run counts its records in one byte.
    let parts = |kind: MotionRun| runs[kind as usize].chunks(usize::from(u8::MAX) * kind.record_bytes());
    let len: usize = MotionRun::ALL.into_iter().flat_map(parts).map(|run| 2 + run.len()).sum();
    if len == 0 {
        return;
    }
    put_length_delimited(out, 9, len);
    for kind in MotionRun::ALL {
        for run in parts(kind) {
            out.push(kind as u8);
            out.push((run.len() / kind.record_bytes()) as u8);
            out.extend_from_slice(run);
        }
    }
}

/// Answers to inputs wait for the own state that covers these: it may come later when the region changes.
fn put_replies(out: &mut Vec<u8>, replies: &mut Replies, applied_seq: u64, pushes: &mut Pushes) {
    let (mut room, mut first) = (REPLY_BYTES_PER_FRAME, true);
    while replies.next_answers() <= applied_seq
        && let Some(reply) = replies.take(room, first)
    {
        put_message(out, 11, |out| {
            put_uint(out, 1, reply.reply_seq);
            put_uint(out, 2, reply.command_seq);
            put_uint(out, 3, u64::from(reply.code));
            put_bytes(out, 4, &reply.body);
        });
        if reply.command_seq == 0 && (reply.code, &reply.body[..]) == EVENTS_DROPPED {
            pushes.resync();
        }
        // What a reply costs beside its body.
        room = room.saturating_sub(reply.body.len() + 16);
        first = false;
        if room == 0 {
            return;
        }
    }
}

fn put_events(out: &mut Vec<u8>, views: &Views, viewer: &Viewer, config: &InterestConfig, at: [i32; 3]) {
    let radius = config.radius_m * QUANTA_PER_M;
    let (mut left, mut room) = (EVENTS_PER_FRAME_MAX, EVENT_BYTES_PER_FRAME);
    for part in &viewer.parts {
        let view = &views[part.view];
        let newest = view.revision().wrapping_sub(1);
        for event in view.events_after(part.sent.unwrap_or(newest)) {
            let (dx, dz) = (event.x as f32 - at[0] as f32, event.z as f32 - at[2] as f32);
            let entitled = viewer.is_in(event.audience.as_deref());
            let is_muted = event.unless.iter().any(|topic| viewer.pushes.topics.contains(topic));
            if !entitled || is_muted || dx * dx + dz * dz > radius * radius || event.body.len() > room {
                continue;
            }
            put_message(out, 13, |out| {
                put_uint(out, 1, u64::from(event.kind));
                put_sint(out, 2, event.x);
                put_sint(out, 3, event.z);
                put_bytes(out, 4, &event.body);
                put_sint(out, 5, event.y);
            });
            room -= event.body.len();
            left -= 1;
            if left == 0 {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests;
