//! The world as one player was shown it.
//!
//! What always holds after [`PlayerView::apply`]: positions are the owner's of the newest frame's tick, to the quantum;
//! each reply was taken once. It notes what must never happen (a frame that goes back, a delta without its tick before)
//! as [`PlayerView::faults`], for checkers.

use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::chunks::ChunkStore;
use marchland_proto::client::{AreaEvent, Instance, Layers, Obstacle, Obstacles, Push, Reply, SelfState};
use marchland_proto::records::{ClientMotion, client_motions, metres};
use prost::Message;

use super::decode::{BadFrame, Value, fields};

/// Aliases that there can be.
const ALIASES: usize = 128;

/// Another entity in view.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Other {
    /// Its id, the same for every client.
    pub entity: u64,
    /// The game's.
    pub kind: u32,
    /// Shown over its head.
    pub name: String,
    /// The game's.
    pub look: Vec<u8>,
    /// Position in quanta of 1/64 m: east, up, south.
    pub at: [i32; 3],
    /// Facing, 256 steps a turn.
    pub yaw: u8,
}

impl Other {
    /// Position in metres: east, up, south.
    #[must_use]
    pub fn position(&self) -> [f32; 3] {
        self.at.map(metres)
    }
}

/// What one frame brought.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FrameInfo {
    /// Region of the frame.
    pub region: u32,
    /// Its tick.
    pub tick: u64,
    /// Its region time, in milliseconds since 1970.
    pub server_ms: u64,
    /// Entities in view after it.
    pub visible: usize,
    /// Bytes of the frame.
    pub size_bytes: usize,
    /// Everything was sent anew.
    pub full: bool,
}

/// Something that a correct server never does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A tick of the same region that is not newer.
    TickWentBack {
        /// The tick before.
        from: u64,
        /// This one.
        to: u64,
    },
    /// Region time that went back.
    TimeWentBack,
    /// `applied_seq` that went back.
    AppliedWentBack,
    /// A record relative to a frame that was not sent.
    DeltaAfterGap,
    /// A record or a leave for an alias that is not in view.
    UnknownAlias(u8),
    /// An enter with an alias that is in view.
    AliasTaken(u8),
    /// A leave of a still entity that is not in view.
    UnknownStill(u64),
    /// An entity that is still and has an alias.
    ShownTwice(u64),
    /// A reply that is neither the next nor an old one.
    ReplyGap {
        /// Number that was due.
        expected: u64,
        /// Number that came.
        found: u64,
    },
    /// An answer in a frame that does not say that its input was applied.
    ReplyEarly {
        /// The input.
        command_seq: u64,
        /// What the frame says is applied.
        applied_seq: u64,
    },
    /// The frame is not the one after the last.
    FrameGap {
        /// Number that was due.
        expected: u32,
        /// Number that came.
        found: u32,
    },
}

/// A player's picture of the world.
pub struct PlayerView {
    others: Vec<Option<Other>>,
    visible: usize,
    still: BTreeMap<u64, Other>,
    info: FrameInfo,
    time_rate: u32,
    applied_seq: u64,
    frame_seq: u32,
    own: SelfState,
    replies: Vec<Reply>,
    last_reply_seq: u64,
    area_events: Vec<AreaEvent>,
    pushes: Vec<Push>,
    resyncs: u32,
    instance: Option<Instance>,
    obstacles: Vec<Obstacle>,
    pub(super) chunks: ChunkStore,
    faults: Vec<Fault>,
}

impl Default for PlayerView {
    fn default() -> Self {
        Self {
            others: vec![None; ALIASES],
            visible: 0,
            still: BTreeMap::new(),
            info: FrameInfo::default(),
            time_rate: 100,
            applied_seq: 0,
            frame_seq: 0,
            own: SelfState::default(),
            replies: Vec::new(),
            last_reply_seq: 0,
            area_events: Vec::new(),
            pushes: Vec::new(),
            resyncs: 0,
            instance: None,
            obstacles: Vec::new(),
            chunks: ChunkStore::default(),
            faults: Vec::new(),
        }
    }
}

impl fmt::Debug for PlayerView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PlayerView").field("frame", &self.info).field("faults", &self.faults).finish_non_exhaustive()
    }
}

/// Faults that are kept: one is enough to fail a run.
const FAULTS_MAX: usize = 64;

impl PlayerView {
    /// Newest tick shown.
    #[must_use]
    pub fn tick(&self) -> u64 {
        self.info.tick
    }

    /// The newest frame.
    #[must_use]
    pub fn newest(&self) -> FrameInfo {
        self.info
    }

    /// Percent of real time at which ticks come.
    #[must_use]
    pub fn time_rate(&self) -> u32 {
        self.time_rate
    }

    /// Every input up to here is committed.
    #[must_use]
    pub fn applied_seq(&self) -> u64 {
        self.applied_seq
    }

    /// The instance that the player is in, or `None` in the world.
    #[must_use]
    pub fn instance(&self) -> Option<&Instance> {
        self.instance.as_ref()
    }

    /// The closed doors and other placed walls nearby.
    #[must_use]
    pub fn obstacles(&self) -> &[Obstacle] {
        &self.obstacles
    }

    /// The cells of the map's layers around the player.
    #[must_use]
    pub fn chunks(&self) -> &ChunkStore {
        &self.chunks
    }

    /// The player's own movement.
    #[must_use]
    pub fn own(&self) -> &SelfState {
        &self.own
    }

    /// Others in view, with their aliases. Still entities have none, and come last, sorted by id.
    pub fn others(&self) -> impl Iterator<Item = (Option<u8>, &Other)> {
        let aliased = self.others.iter().zip(0..=u8::MAX).filter_map(|(it, alias)| Some((Some(alias), it.as_ref()?)));
        aliased.chain(self.still.values().map(|other| (None, other)))
    }

    /// Newest reply or event that was taken.
    #[must_use]
    pub fn last_reply_seq(&self) -> u64 {
        self.last_reply_seq
    }

    /// Replies and events since the last call, in order.
    pub fn take_replies(&mut self) -> Vec<Reply> {
        std::mem::take(&mut self.replies)
    }

    /// Area events since the last call.
    pub fn take_area_events(&mut self) -> Vec<AreaEvent> {
        std::mem::take(&mut self.area_events)
    }

    /// The pushes of the newest frame. The next frame replaces them.
    pub fn take_pushes(&mut self) -> Vec<Push> {
        std::mem::take(&mut self.pushes)
    }

    /// How often the server has said that pushes may be missing. The first time means that they have begun.
    #[must_use]
    pub fn resyncs(&self) -> u32 {
        self.resyncs
    }

    /// What a correct server never does, and this one did. At most a few are kept.
    #[must_use]
    pub fn faults(&self) -> &[Fault] {
        &self.faults
    }

    /// A resumed session has replies up to here.
    pub(super) fn replies_known(&mut self, last_reply_seq: u64) {
        self.last_reply_seq = last_reply_seq;
    }

    /// Takes an encoded `Frame`.
    pub fn apply(&mut self, frame: &[u8]) -> Result<FrameInfo, BadFrame> {
        let mut info = FrameInfo { size_bytes: frame.len(), ..FrameInfo::default() };
        let (mut time_rate, mut applied_seq, mut frame_seq) = (100, 0, 0);
        let (mut leaves, mut motion): (&[u8], &[u8]) = (&[], &[]);
        let (mut some_enters, mut instance, mut obstacles) = (false, None, None);
        let (mut layers, mut still_leaves) = (None, Vec::new());
        self.pushes.clear();
        fields(frame, |field, value| {
            match field {
                1 => info.region = value.uint(field)? as u32,
                2 => info.tick = value.uint(field)?,
                3 => info.server_ms = value.uint(field)?,
                4 => time_rate = value.uint(field)? as u32,
                5 => applied_seq = value.uint(field)?,
                6 => self.own = own_state(value.bytes(field)?)?,
                7 | 19 => some_enters = true,
                8 => leaves = value.bytes(field)?,
                9 => motion = value.bytes(field)?,
                12 => info.full = value.uint(field)? != 0,
                14 => frame_seq = value.uint(field)? as u32,
                15 => self.pushes.push(Push::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?),
                16 => self.resyncs += 1,
                18 => obstacles = Some(Obstacles::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?.boxes),
                20 => {
                    let mut packed = value.bytes(field)?;
                    while !packed.is_empty() {
                        still_leaves.push(prost::encoding::decode_varint(&mut packed).map_err(|_| BadFrame::Records)?);
                    }
                }
                22 => layers = Some(Layers::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?),
                17 => instance = Some(Instance::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?),
                _ => {}
            }
            Ok(())
        })?;
        self.check_order(&info, applied_seq);
        self.count(frame_seq);
        self.chunks.apply(info.full, layers)?;
        let follows = info.region == self.info.region && info.tick == self.info.tick + 1;
        (self.time_rate, self.applied_seq) = (time_rate, self.applied_seq.max(applied_seq));
        if info.full || obstacles.is_some() {
            self.obstacles = obstacles.unwrap_or_default();
        }
        if info.full {
            self.instance = instance;
            self.others.fill(None);
            self.visible = 0;
            self.still.clear();
        }
        for &alias in leaves {
            match self.others.get_mut(usize::from(alias)).and_then(Option::take) {
                Some(_) => self.visible -= 1,
                None => self.fault(Fault::UnknownAlias(alias)),
            }
        }
        for entity in still_leaves {
            if self.still.remove(&entity).is_none() {
                self.fault(Fault::UnknownStill(entity));
            }
        }
        if some_enters {
            fields(frame, |field, value| match field {
                7 => self.enter(value.bytes(field)?),
                19 => self.enter_still(value.bytes(field)?),
                _ => Ok(()),
            })?;
        }
        client_motions(motion, |record| self.moved(record, follows)).map_err(|_| BadFrame::Records)?;
        fields(frame, |field, value| match field {
            10 => self.look(value.bytes(field)?),
            11 => self.reply(value.bytes(field)?),
            13 => {
                self.area_events.push(AreaEvent::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?);
                Ok(())
            }
            _ => Ok(()),
        })?;
        info.visible = self.visible + self.still.len();
        self.info = info;
        Ok(info)
    }

    fn check_order(&mut self, info: &FrameInfo, applied_seq: u64) {
        if info.region == self.info.region && info.tick <= self.info.tick {
            self.fault(Fault::TickWentBack { from: self.info.tick, to: info.tick });
        }
        if info.server_ms < self.info.server_ms {
            self.fault(Fault::TimeWentBack);
        }
        if applied_seq < self.applied_seq {
            self.fault(Fault::AppliedWentBack);
        }
    }

    /// Servers before the count send 0.
    fn count(&mut self, found: u32) {
        let expected = self.frame_seq + 1;
        if found != 0 && found != expected {
            self.fault(Fault::FrameGap { expected, found });
        }
        self.frame_seq = found;
    }

    fn fault(&mut self, fault: Fault) {
        if self.faults.len() < FAULTS_MAX {
            self.faults.push(fault);
        }
    }

    fn enter(&mut self, bytes: &[u8]) -> Result<(), BadFrame> {
        let (alias, other) = entering(bytes)?;
        if self.still.contains_key(&other.entity) {
            self.fault(Fault::ShownTwice(other.entity));
        }
        if alias >= ALIASES as u64 {
            self.others.resize(marchland_types::limits::VISIBLE_WIDE_MAX, None);
        }
        let place = usize::try_from(alias).ok().and_then(|at| self.others.get_mut(at)).ok_or(BadFrame::Records)?;
        if place.replace(other).is_some() {
            self.fault(Fault::AliasTaken(alias as u8));
        } else {
            self.visible += 1;
        }
        Ok(())
    }

    fn enter_still(&mut self, bytes: &[u8]) -> Result<(), BadFrame> {
        let (_, other) = entering(bytes)?;
        if self.others.iter().flatten().any(|aliased| aliased.entity == other.entity) {
            self.fault(Fault::ShownTwice(other.entity));
        }
        self.still.insert(other.entity, other);
        Ok(())
    }

    fn moved(&mut self, record: ClientMotion, follows: bool) {
        let (ClientMotion::Delta { alias, .. } | ClientMotion::Absolute { alias, .. }) = record;
        let Some(other) = self.others.get_mut(usize::from(alias)).and_then(Option::as_mut) else {
            return self.fault(Fault::UnknownAlias(alias));
        };
        match record {
            ClientMotion::Delta { by, yaw, .. } => {
                for (at, by) in other.at.iter_mut().zip(by) {
                    *at = at.wrapping_add(i32::from(by));
                }
                other.yaw = yaw;
                if !follows {
                    self.fault(Fault::DeltaAfterGap);
                }
            }
            ClientMotion::Absolute { x, y, z, yaw, .. } => {
                other.at = [x, y.map_or(other.at[1], i32::from), z];
                other.yaw = yaw;
            }
        }
    }

    fn look(&mut self, bytes: &[u8]) -> Result<(), BadFrame> {
        let (mut alias, mut look): (u64, &[u8]) = (0, &[]);
        fields(bytes, |field, value| {
            match field {
                1 => alias = value.uint(field)?,
                2 => look = value.bytes(field)?,
                _ => {}
            }
            Ok(())
        })?;
        match usize::try_from(alias).ok().and_then(|at| self.others.get_mut(at)).and_then(Option::as_mut) {
            Some(other) => other.look = look.to_vec(),
            None => self.fault(Fault::UnknownAlias(alias as u8)),
        }
        Ok(())
    }

    fn reply(&mut self, bytes: &[u8]) -> Result<(), BadFrame> {
        let reply = Reply::decode(bytes).map_err(|_| BadFrame::Records)?;
        let Reply { command_seq, .. } = reply;
        if command_seq > self.applied_seq {
            self.fault(Fault::ReplyEarly { command_seq, applied_seq: self.applied_seq });
        }
        let expected = self.last_reply_seq + 1;
        if reply.reply_seq > expected {
            self.fault(Fault::ReplyGap { expected, found: reply.reply_seq });
        } else if reply.reply_seq == expected {
            self.last_reply_seq = expected;
            self.replies.push(reply);
        }
        Ok(())
    }
}

/// Decodes an `Enter` into its alias and its entity.
fn entering(bytes: &[u8]) -> Result<(u64, Other), BadFrame> {
    let (mut alias, mut other) = (0, Other::default());
    fields(bytes, |field, value| {
        match field {
            1 => alias = value.uint(field)?,
            2 => other.entity = value.uint(field)?,
            3 => other.kind = value.uint(field)? as u32,
            4 => {
                let name = std::str::from_utf8(value.bytes(field)?).map_err(|_| BadFrame::Records)?;
                name.clone_into(&mut other.name);
            }
            5 => other.look = value.bytes(field)?.to_vec(),
            6..=8 => other.at[field as usize - 6] = value.sint(field)?,
            9 => other.yaw = value.uint(field)? as u8,
            _ => {}
        }
        Ok(())
    })?;
    Ok((alias, other))
}

fn own_state(bytes: &[u8]) -> Result<SelfState, BadFrame> {
    let mut own = SelfState::default();
    fields(bytes, |field, value: Value<'_>| {
        match field {
            1 => own.x = value.float(field)?,
            2 => own.y = value.float(field)?,
            3 => own.z = value.float(field)?,
            4 => own.vx = value.float(field)?,
            5 => own.vy = value.float(field)?,
            6 => own.vz = value.float(field)?,
            7 => own.yaw = value.uint(field)? as u32,
            8 => own.flags = value.uint(field)? as u32,
            9 => own.discontinuity = value.uint(field)? as u32,
            10 => own.move_seq = value.uint(field)?,
            12 => own.gait = Some(Message::decode(value.bytes(field)?).map_err(|_| BadFrame::Records)?),
            11 => own.move_left_ms = value.uint(field)? as u32,
            _ => {}
        }
        Ok(())
    })?;
    Ok(own)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn rubbish_is_refused_or_skipped_but_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = PlayerView::default().apply(&bytes);
        }
    }

    #[test]
    fn faults_of_a_server_are_noticed() {
        use marchland_proto::client::{Enter, Frame};
        let mut view = PlayerView::default();
        let frame = |tick| Frame { region: 1, tick, server_ms: tick, ..Frame::default() };
        let enter = Enter { alias: 3, entity: 9, ..Enter::default() };
        view.apply(&Frame { full: true, enters: vec![enter], ..frame(5) }.encode_to_vec()).unwrap();
        // A delta for alias 3 in tick 7 without tick 6, and a leave of nobody.
        let moved = Frame { motion: vec![0, 1, 3, 1, 1, 0].into(), leaves: vec![4].into(), ..frame(7) };
        view.apply(&moved.encode_to_vec()).unwrap();
        view.apply(&frame(7).encode_to_vec()).unwrap();
        let late = Reply { reply_seq: 2, ..Reply::default() };
        view.apply(&Frame { replies: vec![late], frame_seq: 1, ..frame(8) }.encode_to_vec()).unwrap();
        let early = Reply { reply_seq: 1, command_seq: 6, ..Reply::default() };
        view.apply(&Frame { replies: vec![early], frame_seq: 3, applied_seq: 5, ..frame(9) }.encode_to_vec()).unwrap();
        let faults = [
            Fault::UnknownAlias(4),
            Fault::DeltaAfterGap,
            Fault::TickWentBack { from: 7, to: 7 },
            Fault::ReplyGap { expected: 1, found: 2 },
            Fault::FrameGap { expected: 2, found: 3 },
            Fault::ReplyEarly { command_seq: 6, applied_seq: 5 },
        ];
        assert_eq!(view.faults(), faults);
    }

    #[test]
    fn still_entities_are_among_the_others() {
        use marchland_proto::client::{Enter, Frame};
        let mut view = PlayerView::default();
        let frame = |tick| Frame { region: 1, tick, server_ms: tick, ..Frame::default() };
        let enter = |entity, x| vec![Enter { entity, x, ..Enter::default() }];
        let mut apply = |frame: Frame| {
            let visible = view.apply(&frame.encode_to_vec()).unwrap().visible;
            let others = Vec::from_iter(view.others().map(|(alias, other)| (alias, other.entity, other.at[0])));
            assert_eq!(visible, others.len());
            others
        };
        assert_eq!(apply(Frame { full: true, still: enter(300, 1), ..frame(1) }), [(None, 300, 1)]);
        assert_eq!(apply(Frame { still_leaves: vec![300], enters: enter(300, 2), ..frame(2) }), [(Some(0), 300, 2)]);
        assert_eq!(apply(Frame { leaves: vec![0].into(), still: enter(300, 3), ..frame(3) }), [(None, 300, 3)]);
        apply(Frame { still_leaves: vec![301], enters: enter(300, 4), ..frame(4) });
        assert_eq!(apply(Frame { full: true, ..frame(5) }), []);
        assert_eq!(view.faults(), [Fault::UnknownStill(301), Fault::ShownTwice(300)]);
    }

    #[test]
    fn another_region_has_ticks_of_its_own() {
        use marchland_proto::client::{Enter, Frame};
        let mut view = PlayerView::default();
        let frame = |region, tick, server_ms| Frame { region, tick, server_ms, ..Frame::default() };
        let enter = Enter { alias: 3, entity: 9, ..Enter::default() };
        view.apply(&Frame { full: true, enters: vec![enter], ..frame(1, 9_000, 50) }.encode_to_vec()).unwrap();
        let absolute = Frame { motion: vec![2, 1, 3, 64, 0, 0, 0, 0, 0, 7].into(), ..frame(2, 8, 50) };
        view.apply(&absolute.encode_to_vec()).unwrap();
        let delta = vec![0, 1, 3, 1, 1, 0];
        view.apply(&Frame { motion: delta.clone().into(), ..frame(2, 9, 100) }.encode_to_vec()).unwrap();
        assert_eq!(view.others().map(|(alias, other)| (alias, other.at)).collect::<Vec<_>>(), [(Some(3), [65, 0, 1])]);
        assert_eq!(view.faults(), []);
        // Nothing is relative to another region's tick, even if it is the next number; and time is one for all.
        view.apply(&Frame { motion: delta.into(), ..frame(1, 10, 99) }.encode_to_vec()).unwrap();
        assert_eq!(view.faults(), [Fault::TimeWentBack, Fault::DeltaAfterGap]);
    }
}
