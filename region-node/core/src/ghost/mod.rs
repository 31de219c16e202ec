//! Ghosts: read-only copies of a neighbour's entities near the common border.
//!
//! Ghosts come at 10 Hz as inputs of ticks, so that every replica sees the same. The newest batch of a neighbour
//! replaces the one before; one that is silent for [`NEIGHBOUR_SILENT_MS`] shows nothing any more, and nothing is
//! handed to it.
//!
//! A batch is a list of ghosts of a fixed size. If the game shows components on ghosts, the batch starts with
//! [`DETAILED`], and each ghost is followed by its [`Details`]. A batch that is too large ends with [`TRUNCATED`].
//! From behaviour 7, a batch with many still ghosts lists only the lively ones, and has the others in [`Pages`].

mod band;
mod changes;
mod details;
mod list;
mod logged;
mod pages;
mod showing;
mod shown;
mod whole;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::GhostBatch;
use marchland_types::behaviour::Change;
use marchland_types::limits::LOG_ENTRY_MAX_BYTES;
use marchland_types::{CharacterId, EntityId, GroupId};

pub(crate) use self::band::Bands;
use self::details::Details;
use self::list::List;
pub use self::logged::LoggedGhosts;
use self::pages::Pages;
use self::shown::Shown;
pub use self::whole::WholeBatch;
use crate::codec::{CodecError, Reader, Row as _, Writer};
use crate::component::Registry;
use crate::entity::{Body, Identity};
use crate::hash::mix;
use crate::world::EntityView;

/// How far from a neighbour's ground an entity is shown to it, in metres.
pub const GHOST_BAND_M: f32 = 40.0;
/// Region time after which a neighbour that shows nothing counts as one without an owner, in milliseconds.
pub const NEIGHBOUR_SILENT_MS: u64 = 1_500;
/// A region asks a neighbour that it has not heard for this long, so that the answer comes before the ghosts expire.
pub(crate) const ASK_AFTER_MS: u64 = 500;
/// Ghosts that one neighbour shows before behaviour 7.
pub(crate) const GHOSTS_MAX: usize = 4_096;
/// A batch ends at this size, which is about 50,000 ghosts with a few components each. Half a log entry stays free.
pub const GHOSTS_MAX_BYTES: usize = LOG_ENTRY_MAX_BYTES / 2;
/// Bytes of one ghost, packed.
const GHOST_BYTES: usize = 8 + 4 + 8 + 8 + 12 + 12 + 1 + 2 + 4;

/// Starts a batch with details. A plain batch starts with an entity id, which is never 0.
const DETAILED: [u8; 8] = [0; 8];
/// Ends a batch that lacks some entities. It is shorter than any ghost.
const TRUNCATED: [u8; 1] = [0];
/// Before behaviour 7, once a batch has this size, further ghosts show which components they have but not the values.
const VALUES_MAX_BYTES: usize = 512 * 1024;

/// Encodes a list. `entities` must be in the order of their ids.
pub(crate) fn pack(mut entities: &[EntityView<'_>], components: &Registry) -> Bytes {
    let shows_all = Change::AllGhosts.is_in(components.behaviour());
    if !shows_all {
        entities = &entities[..entities.len().min(GHOSTS_MAX)];
    }
    let mut out = Writer::new();
    out.as_mut_vec().reserve((entities.len() * GHOST_BYTES).min(GHOSTS_MAX_BYTES));
    let detailed = !components.on_ghosts.is_empty() && !entities.is_empty();
    if detailed {
        out.as_mut_vec().extend_from_slice(&DETAILED);
    }
    for view in entities {
        if out.as_slice().len() >= GHOSTS_MAX_BYTES {
            out.as_mut_vec().extend_from_slice(&TRUNCATED);
            break;
        }
        Ghost::put(view.identity, view.body, &mut out);
        if detailed {
            let with_values = shows_all || out.as_slice().len() < VALUES_MAX_BYTES;
            out.bytes(view.identity.name.as_bytes());
            out.nested(|out| Details::put(components, view, with_values, out));
        }
    }
    out.into_vec().into()
}

/// Whether an entity near a border is a reason for the region beyond it to be awake: things that only stand there are
/// none.
pub(crate) fn is_lively(character: Option<CharacterId>, body: &Body) -> bool {
    character.is_some() || body.velocity != [0.0; 3]
}

/// An entity of a neighbour.
#[derive(Clone, Debug, PartialEq)]
pub struct Ghost {
    /// What it is, without look and audience. It has a name only if the game shows components on ghosts.
    pub identity: Identity,
    /// Where it was when its region showed it.
    pub body: Body,
}

impl Ghost {
    pub(crate) fn put(identity: &Identity, body: &Body, out: &mut Writer) {
        out.u64(identity.entity.0);
        out.u32(identity.kind);
        out.u64(identity.character.map_or(0, |character| character.0));
        out.u64(identity.move_number.0);
        body.put(out);
    }
}

/// What all neighbours show.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ghosts(BTreeMap<GroupId, Shown>);

impl Ghosts {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes a batch unless a newer one was taken. Its list may be any bytes.
    pub(crate) fn show(&mut self, whole: WholeBatch, now_ms: u64) -> Result<(), CodecError> {
        let WholeBatch { batch, pages } = whole;
        let from = GroupId(batch.from_group);
        if !self.is_new(from, batch.tick) {
            return Ok(());
        }
        let list = match self.0.get(&from) {
            // That keeps what rules have decoded.
            Some(shown) if shown.list.bytes == batch.ghosts => shown.list.clone(),
            Some(_) | None => Arc::new(List::read(&batch.ghosts)?),
        };
        self.0.insert(from, Shown { tick: batch.tick, heard_ms: now_ms, list, pages });
        Ok(())
    }

    /// The base of a neighbour's next changes.
    pub(crate) fn base(&self, from: GroupId) -> WholeBatch {
        let Some(shown) = self.0.get(&from) else { return WholeBatch::default() };
        let batch = GhostBatch { ghosts: shown.list.bytes.clone(), ..GhostBatch::default() };
        WholeBatch { batch, pages: shown.pages.clone() }
    }

    /// A neighbour that was silent for too long shows nothing.
    pub(crate) fn expire(&mut self, now_ms: u64) {
        for shown in self.0.values_mut() {
            if (shown.count() > 0 || shown.pages.is_some()) && is_silent(shown, now_ms) {
                shown.list = Arc::default();
                shown.pages = None;
            }
        }
    }

    /// Region time has leapt: neighbours were heard as long ago as before.
    pub(crate) fn shift(&mut self, later_ms: u64) {
        for shown in self.0.values_mut() {
            shown.heard_ms = shown.heard_ms.saturating_add(later_ms);
        }
    }

    /// Whether the batch of this tick would replace what a neighbour shows.
    pub(crate) fn is_new(&self, from: GroupId, tick: u64) -> bool {
        self.0.get(&from).is_none_or(|shown| shown.tick < tick)
    }

    /// Lets a sleeping neighbour repeat the batch of its last tick.
    pub(crate) fn allow_repetition(&mut self, from: GroupId, tick: u64) {
        if let Some(shown) = self.0.get_mut(&from).filter(|shown| shown.tick == tick) {
            shown.tick = tick.saturating_sub(1);
        }
    }

    /// When a neighbour was last heard, in region time.
    pub(crate) fn heard_ms(&self, from: GroupId) -> Option<u64> {
        self.0.get(&from).map(|shown| shown.heard_ms)
    }

    /// Whether a neighbour was heard lately.
    pub(crate) fn is_heard(&self, from: GroupId, now_ms: u64) -> bool {
        self.0.get(&from).is_some_and(|shown| !is_silent(shown, now_ms))
    }

    /// Whether any neighbour shows a character, or something that moves. Pieces count too, because they need ticks.
    pub(crate) fn are_lively(&self) -> bool {
        self.0.values().any(|shown| shown.list.is_lively || shown.is_arriving())
    }

    /// Whether a neighbour's still ghosts have arrived only in part.
    pub(crate) fn is_arriving(&self, from: GroupId) -> bool {
        self.0.get(&from).is_some_and(Shown::is_arriving)
    }

    /// Whether a neighbour has more near the border than it can show.
    pub(crate) fn is_truncated(&self, from: GroupId) -> bool {
        self.0.get(&from).is_some_and(Shown::is_truncated)
    }

    /// Whether a neighbour shows anything.
    pub(crate) fn shows(&self, from: GroupId) -> bool {
        self.0.get(&from).is_some_and(|shown| shown.count() > 0)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (GroupId, &Shown)> {
        self.0.iter().map(|(from, shown)| (*from, shown))
    }

    /// The newest copy of an entity, and whose it is.
    pub(crate) fn find(&self, entity: EntityId) -> Option<(GroupId, &Ghost)> {
        let found = self.iter().filter_map(|(from, shown)| Some((from, shown.list_of(entity).find(entity)?)));
        // Of several, the one that moved last; of equal ones, the first.
        found.fold(None, |best: Option<(GroupId, &Ghost)>, (from, ghost)| match best {
            Some((_, known)) if known.identity.move_number >= ghost.identity.move_number => best,
            _ => Some((from, ghost)),
        })
    }

    /// The components on the newest copy of an entity.
    pub(crate) fn details(&self, entity: EntityId) -> Option<&Details> {
        self.0.get(&self.find(entity)?.0)?.list_of(entity).details(entity)
    }

    /// 0 while nobody ever showed anything.
    pub(crate) fn sum(&self, state: u64) -> u64 {
        self.sum_with(state, Shown::sum)
    }

    /// The same with every ghost hashed again.
    pub(crate) fn full_sum(&self, state: u64) -> u64 {
        self.sum_with(state, Shown::full_sum)
    }

    fn sum_with(&self, state: u64, sum: impl Fn(&Shown) -> u64) -> u64 {
        self.0.iter().fold(state, |state, (from, shown)| {
            mix(mix(mix(state, from.0), mix(shown.tick, shown.heard_ms)), mix(shown.count() as u64, sum(shown)))
        })
    }

    pub(crate) fn put(&self, out: &mut Writer) {
        out.count(self.0.len());
        for (from, shown) in &self.0 {
            out.u64(from.0);
            out.u64(shown.tick);
            out.u64(shown.heard_ms);
            out.nested(|out| {
                if let Some(pages) = &shown.pages {
                    pages.put(None, out);
                }
                out.as_mut_vec().extend_from_slice(&shown.list.bytes);
            });
        }
    }

    pub(crate) fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let mut ghosts = Self::default();
        for _ in 0..input.count(28)? {
            let from = GroupId(input.u64()?);
            let (tick, heard_ms) = (input.u64()?, input.u64()?);
            let (pages, list) = Pages::split(input.bytes()?, None).ok_or(CodecError::Invalid("pages of ghosts"))?;
            ghosts.0.insert(from, Shown { tick, heard_ms, list: Arc::new(List::read(list)?), pages });
        }
        Ok(ghosts)
    }
}

fn is_silent(shown: &Shown, now_ms: u64) -> bool {
    shown.heard_ms.saturating_add(NEIGHBOUR_SILENT_MS) <= now_ms
}

#[cfg(test)]
mod tests {
    use marchland_types::MoveNumber;

    use super::*;

    pub(super) fn packed(entities: &[(u64, f32, u64)]) -> Vec<u8> {
        let mut out = Writer::new();
        for &(entity, x, move_number) in entities {
            let identity = Identity {
                entity: EntityId(entity),
                kind: 3,
                character: None,
                name: "".into(),
                look: Bytes::new(),
                priority: 0,
                audience: crate::entity::Audience::Public,
                move_number: MoveNumber(move_number),
            };
            Ghost::put(&identity, &Body { position: [x, 0.0, 5.0], ..Body::default() }, &mut out);
        }
        out.into_vec()
    }

    fn show(ghosts: &mut Ghosts, from: GroupId, tick: u64, now_ms: u64, list: &[u8]) -> Result<(), CodecError> {
        let batch = GhostBatch { from_group: from.0, tick, ghosts: list.to_vec().into(), ..GhostBatch::default() };
        ghosts.show(batch.into(), now_ms)
    }

    #[test]
    fn the_newest_batch_counts_until_its_region_is_silent() {
        let (mut ghosts, from) = (Ghosts::default(), GroupId(7));
        show(&mut ghosts, from, 10, 1_000, &packed(&[(1, 2.0, 1)])).unwrap();
        show(&mut ghosts, from, 9, 1_100, &packed(&[(2, 2.0, 1)])).unwrap();
        assert!(ghosts.find(EntityId(1)).is_some() && ghosts.find(EntityId(2)).is_none());
        show(&mut ghosts, from, 11, 1_100, &packed(&[(2, 2.0, 1), (5, 2.0, 1)])).unwrap();
        assert!(ghosts.find(EntityId(1)).is_none() && ghosts.find(EntityId(5)).is_some());
        assert!(ghosts.is_heard(from, 2_599) && !ghosts.is_heard(from, 2_600) && !ghosts.is_heard(GroupId(8), 0));
        ghosts.expire(2_599);
        assert!(ghosts.shows(from));
        ghosts.expire(2_600);
        assert!(!ghosts.shows(from) && !ghosts.is_empty());
    }

    #[test]
    fn what_only_stands_near_a_border_is_no_reason_to_be_awake() {
        let mut ghosts = Ghosts::default();
        show(&mut ghosts, GroupId(7), 1, 0, &packed(&[(1, 2.0, 1), (2, 3.0, 1)])).unwrap();
        assert!(ghosts.shows(GroupId(7)) && !ghosts.are_lively());
        let stands = Body::default();
        let stone = ghosts.find(EntityId(1)).unwrap().1.identity.character;
        assert!(!is_lively(stone, &stands) && is_lively(stone, &Body { velocity: [0.0, 0.0, 0.1], ..stands }));
        assert!(is_lively(Some(CharacterId(4)), &stands));
    }

    #[test]
    fn of_two_copies_the_one_that_moved_last_counts() {
        let mut ghosts = Ghosts::default();
        for (from, move_number) in [(1, 4), (2, 6), (3, 5)] {
            show(&mut ghosts, GroupId(from), 1, 0, &packed(&[(9, 0.0, move_number)])).unwrap();
        }
        assert_eq!(ghosts.find(EntityId(9)).map(|(from, _)| from), Some(GroupId(2)));
    }

    #[test]
    fn they_survive_a_checkpoint_and_rubbish_is_refused() {
        let mut ghosts = Ghosts::default();
        assert_eq!(ghosts.sum(0), 0);
        show(&mut ghosts, GroupId(1), 3, 50, &packed(&[(4, 1.0, 2), (5, -1.0, 2)])).unwrap();
        show(&mut ghosts, GroupId(2), 4, 60, &[]).unwrap();
        assert_eq!(ghosts.sum(1), ghosts.full_sum(1));
        let mut out = Writer::new();
        ghosts.put(&mut out);
        let copy = Ghosts::take(&mut Reader::new(out.as_slice())).unwrap();
        assert_eq!(copy.sum(1), ghosts.sum(1));
        let good = packed(&[(4, 1.0, 2)]);
        assert!(show(&mut ghosts, GroupId(1), 9, 0, &good[1..]).is_err());
        assert!(show(&mut ghosts, GroupId(1), 9, 0, &[0; GHOST_BYTES * 3]).is_err());
        assert!(show(&mut ghosts, GroupId(1), 9, 0, &packed(&[(5, 1.0, 2), (4, 1.0, 2)])).is_err());
        let far = packed(&[(4, f32::NAN, 2)]);
        assert!(show(&mut ghosts, GroupId(1), 9, 0, &far).is_err());
        assert_eq!(ghosts.sum(1), copy.sum(1));
    }
}
