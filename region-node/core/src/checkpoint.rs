//! A region's state as bytes: sections with a tag, a version, a length and a checksum each.
//!
//! ```text
//! "MLRG" · format u16 · sections u32 · then each:  tag u64 · version u16 · length u64 · crc32 u32 · bytes
//! ```
//!
//! The checksum covers tag, version and length too. Each component and each resource has a section of its own, which is
//! kept even if the game does not know it. All other sections must be known and present. Decoding never panics, and
//! never allocates for a length that the input does not contain.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use marchland_proto::storage::{EntityHandoff, Genesis, LocationUpdate, Neighbour, StoredDeadLetters};
use marchland_types::CharacterId;
use prost::Message;

use crate::behaviour::{NewerBehaviour, Running};
use crate::channel::Channels;
use crate::codec::{CodecError, Reader, Row as _, Writer};
use crate::component::{Component, RESOURCE_SLOT, Registry};
use crate::dead_letters::DeadLetters;
use crate::dormant::Dormants;
use crate::game::{BadParameters, Game};
use crate::invariants::{self, InvariantViolation};
use crate::layer::{CellError, Land, LandError};
use crate::random::Pcg;
use crate::region::Region;
use crate::table::Table;
use crate::timer::Timers;
use crate::upgrade::RulesId;
use crate::view::RegionView;
use crate::world::core::Core;
use crate::world::slots::Slots;
use crate::world::state::Borders;
use crate::world::state::{
    SEED_BODIES, SEED_IDENTITIES, SEED_INVENTORIES, SEED_MOVERS, SEED_SESSIONS, SET_ASIDE_MAX, State,
};

const MAGIC: &[u8; 4] = b"MLRG";
const FORMAT: u16 = 1;
const VERSION: u16 = 1;
/// Sections of components have this plus their tag.
const COMPONENTS: u64 = 1 << 32;
/// Sections of resources have this plus their tag.
const RESOURCES: u64 = 2 << 32;

/// Bytes that are no state of a region, or none that this build can go on with.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The bytes do not begin as a region's state does.
    #[error("not the state of a region")]
    NotAState,
    /// Written by a build that knows more.
    #[error("state format {0}, this build reads {FORMAT}")]
    UnknownFormat(u16),
    /// A section whose checksum does not match.
    #[error("section {section} is damaged")]
    Damaged {
        /// Its tag.
        section: u64,
    },
    /// A section that this build does not know, in this version.
    #[error("section {section} of version {version} is not known")]
    UnknownSection {
        /// Its tag.
        section: u64,
        /// Its version.
        version: u16,
    },
    /// Sections are missing, doubled or out of order.
    #[error("the sections are not those of a state: {0} is out of place")]
    Sections(u64),
    /// A section's bytes are not what they should be.
    #[error("section {section}: {reason}")]
    Section {
        /// Its tag.
        section: u64,
        /// What could not be read in it.
        reason: CodecError,
    },
    /// The game cannot decode the stored values of one of its components. Their checksum is correct.
    #[error("component {name:?} (tag {tag}) cannot decode its stored values: {reason}")]
    Component {
        /// See [`Component::NAME`](crate::Component::NAME).
        name: &'static str,
        /// See [`Component::TAG`](crate::Component::TAG).
        tag: u32,
        /// What its decoder reported.
        reason: CodecError,
    },
    /// The game cannot load a stored value of one of its layers. The checksum is correct.
    #[error(transparent)]
    Cell(CellError),
    /// The envelope is cut short.
    #[error("the state is cut short: {0}")]
    Truncated(CodecError),
    /// The state needs rules that this build does not have.
    #[error("the state needs rules {wanted:?}, this build has {found:?}")]
    Rules {
        /// Rules version and content hash of the state.
        wanted: (u64, u64),
        /// Rules version and content hash of the build.
        found: (u64, u64),
    },
    /// The state has a behaviour that this build lacks.
    #[error(transparent)]
    Behaviour(#[from] NewerBehaviour),
    /// The region's parameters are not the game's.
    #[error(transparent)]
    Parameters(BadParameters),
    /// Each section is sound, but together they are no state.
    #[error("the state contradicts itself: {0}")]
    Inconsistent(InvariantViolation),
}

/// The fixed sections, in their order.
const SECTIONS: [u64; 14] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14];
/// What went wrong: there when anything did. A state without it is what it always was, and read as it always was.
const DEAD_LETTERS: u64 = 15;
/// What it knows of its neighbours, and of who went there: there when it knows anything.
const BORDERS: u64 = 16;
/// The chunks of its layers: there once it has had any.
const LAND: u64 = 17;

fn put_messages<'a, M: Message + 'a>(out: &mut Writer, messages: impl ExactSizeIterator<Item = &'a M>) {
    out.count(messages.len());
    for message in messages {
        out.bytes(&message.encode_to_vec());
    }
}

fn take_messages<M: Message + Default>(input: &mut Reader<'_>) -> Result<Vec<M>, CodecError> {
    let mut messages = Vec::new();
    for _ in 0..input.count(4)? {
        messages.push(M::decode(input.bytes()?).map_err(|_| CodecError::Invalid("a stored message does not decode"))?);
    }
    Ok(messages)
}

impl State {
    fn put_section(&self, section: u64, out: &mut Writer) {
        match section {
            1 => self.core.put(out),
            2 => put_messages(out, self.genesis.as_deref().into_iter().collect::<Vec<&Genesis>>().into_iter()),
            3 => put_messages(out, self.map.iter()),
            4 => self.slots.put(out),
            5 => self.identities.put(out),
            6 => self.bodies.put(out),
            7 => self.movers.put(out),
            8 => self.sessions.put(out),
            9 => self.inventories.put(out),
            10 => self.timers.put(out),
            11 => self.dormants.put(out),
            12 => {
                self.channels.put(out);
                put_messages(out, self.locations.values().collect::<Vec<_>>().into_iter());
            }
            13 => {
                out.count(self.streams.len());
                for (system, stream) in &self.streams {
                    out.u32(*system);
                    stream.put(out);
                }
            }
            14 => put_messages(out, self.set_aside.iter()),
            DEAD_LETTERS => put_messages(out, [self.dead_letters.put()].iter()),
            BORDERS => self.borders.put(out),
            LAND => self.land.put(out),
            RESOURCES.. => self.components.resources[&(section as u32)].put(out),
            component => {
                let tag = (component - COMPONENTS) as u32;
                if let Some(column) = self.components.columns.get(&tag) {
                    column.put(out);
                }
            }
        }
    }

    fn take_section(&mut self, section: u64, input: &mut Reader<'_>) -> Result<(), CodecError> {
        let slots = self.slots.end;
        let (tag, is_current) = (section as u32, self.components.unchanged.contains(&(section as u32)));
        match section {
            1 => self.core = Core::take(input)?,
            2 => self.genesis = take_messages::<Genesis>(input)?.pop().map(Arc::new),
            3 => self.map = Arc::new(take_messages::<Neighbour>(input)?),
            4 => self.slots = Slots::take(input)?,
            5 => self.identities = Table::take(SEED_IDENTITIES, slots, input)?,
            6 => self.bodies = Table::take(SEED_BODIES, slots, input)?,
            7 => self.movers = Table::take(SEED_MOVERS, slots, input)?,
            8 => self.sessions = Table::take(SEED_SESSIONS, slots, input)?,
            9 => self.inventories = Table::take(SEED_INVENTORIES, slots, input)?,
            10 => self.timers = Timers::take(input)?,
            11 => self.dormants = Dormants::take(input)?,
            12 => {
                self.channels = Channels::take(input)?;
                self.locations = take_messages::<LocationUpdate>(input)?
                    .into_iter()
                    .map(|update| (CharacterId(update.character), update))
                    .collect();
            }
            13 => {
                for _ in 0..input.count(20)? {
                    let system = input.u32()?;
                    self.streams.insert(system, Pcg::take(input)?);
                }
            }
            14 => {
                self.set_aside = Arc::new(take_messages::<EntityHandoff>(input)?);
                if self.set_aside.len() > SET_ASIDE_MAX {
                    return Err(CodecError::Invalid("more handoffs are set aside than are kept"));
                }
            }
            DEAD_LETTERS => {
                let stored =
                    take_messages::<StoredDeadLetters>(input)?.pop().ok_or(CodecError::Invalid("no trouble"))?;
                self.dead_letters = DeadLetters::take(stored)?;
            }
            BORDERS => self.borders = Borders::take(input)?,
            RESOURCES.. => self.components.resource_column(tag).take(RESOURCE_SLOT + 1, is_current, input)?,
            _ => self.components.column(tag).take(slots, is_current, input)?,
        }
        Ok(())
    }
}

/// A region's state for other rules to load in the same process. They share the chunks that they leave as they are,
/// because encoding and decoding a million would stall the region for seconds.
pub struct SharedState {
    /// Everything except the land.
    pub(crate) encoded: Vec<u8>,
    pub(crate) land: Land,
}

impl SharedState {
    /// At least the length of the whole state's encoding.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.encoded.len() + self.land.size_bytes() as usize
    }
}

impl<G: Game> RegionView<G> {
    /// Encodes everything except the land.
    #[must_use]
    pub fn into_shared(mut self) -> SharedState {
        let land = std::mem::take(&mut self.state.land);
        SharedState { encoded: self.encode(), land }
    }

    /// The state as bytes. Equal states give equal bytes.
    #[must_use]
    #[inline(never)]
    pub fn encode(&self) -> Vec<u8> {
        let components = self.state.components.columns.iter().filter(|(_, column)| !column.slots().is_empty());
        let resources = self.state.components.resources.iter().filter(|(_, column)| column.has_row(RESOURCE_SLOT));
        let dead_letters = (!self.state.dead_letters.is_empty()).then_some(DEAD_LETTERS);
        let borders = (!self.state.borders.is_empty()).then_some(BORDERS);
        let land = (!self.state.land.is_empty()).then_some(LAND);
        let sections: Vec<u64> = SECTIONS
            .into_iter()
            .chain(dead_letters)
            .chain(borders)
            .chain(land)
            .chain(components.map(|(tag, _)| COMPONENTS + u64::from(*tag)))
            .chain(resources.map(|(tag, _)| RESOURCES + u64::from(*tag)))
            .collect();
        let mut out = Writer::new();
        out.as_mut_vec().extend_from_slice(MAGIC);
        out.u16(FORMAT);
        out.count(sections.len());
        let mut bytes = Writer::new();
        for section in sections {
            bytes.clear();
            self.state.put_section(section, &mut bytes);
            let length = bytes.as_slice().len() as u64;
            out.u64(section);
            out.u16(VERSION);
            out.u64(length);
            out.u32(checksum(section, VERSION, length, bytes.as_slice()));
            out.as_mut_vec().extend_from_slice(bytes.as_slice());
        }
        out.into_vec()
    }
}

impl State {
    /// Reads what [`RegionView::encode`] wrote. Components that `components` does not know are kept as they are.
    pub(crate) fn decode(components: Registry, bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut state = Self::new(components);
        let mut input = Reader::new(bytes);
        if input.raw(MAGIC.len()) != Ok(MAGIC) {
            return Err(DecodeError::NotAState);
        }
        let format = input.u16().map_err(DecodeError::Truncated)?;
        if format != FORMAT {
            return Err(DecodeError::UnknownFormat(format));
        }
        let count = input.count(22).map_err(DecodeError::Truncated)?;
        let mut last = 0;
        let mut expected = SECTIONS.iter();
        for _ in 0..count {
            let section = take_section(&mut state, &mut input, last)?;
            if expected.next().is_some_and(|expected| *expected != section) {
                return Err(DecodeError::Sections(section));
            }
            last = section;
        }
        if let Some(missing) = expected.next() {
            return Err(DecodeError::Sections(*missing));
        }
        input.finish().map_err(DecodeError::Truncated)?;
        Ok(state)
    }
}

impl<G: Game> Region<G> {
    /// Restores what [`RegionView::encode`] wrote. The bytes may be anything.
    pub fn decode(game: Arc<G>, bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::decode_as(game, bytes, false, None)
    }

    /// The same for a state that may have any rules, if the next entry has it wait for the game's.
    pub fn decode_to_upgrade(game: Arc<G>, bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::decode_as(game, bytes, true, None)
    }

    /// Like [`Region::decode_to_upgrade`] for this region's state. See [`SharedState`].
    pub(crate) fn reloaded(&self, game: Arc<G>) -> Result<Self, DecodeError> {
        let SharedState { encoded, land } = self.view().into_shared();
        let mut next = Self::decode_as(game, &encoded, true, Some(&land))?;
        next.world.count_entries_after(&self.world);
        Ok(next)
    }

    #[inline(never)]
    pub(crate) fn decode_as(
        game: Arc<G>,
        bytes: &[u8],
        any_rules: bool,
        land: Option<&Land>,
    ) -> Result<Self, DecodeError> {
        let _running = Running::enter(StoredState(bytes).behaviour());
        let mut state = State::decode(
            Registry { unchanged: game.unchanged_types(StoredState(bytes)), ..Registry::of(&*game) },
            bytes,
        )?;
        if let Some(land) = land {
            state.land = land.reloaded(&state.components.layers).map_err(DecodeError::Cell)?;
        }
        let mut ground = None;
        if let Some(genesis) = &state.genesis {
            let (wanted, found) = (state.core.rules(), RulesId::of(&*game));
            if !wanted.fits(&*game) && state.core.barrier != Some(found) && !any_rules {
                return Err(DecodeError::Rules { wanted: wanted.into(), found: found.into() });
            }
            NewerBehaviour::check(&*game, state.behaviour())?;
            let made = crate::step::ground_of(&*game, genesis).map_err(DecodeError::Parameters)?;
            state.land.check_ground(&made).map_err(DecodeError::Parameters)?;
            ground = Some(Arc::new(made));
        }
        invariants::check_rows(&state).map_err(DecodeError::Inconsistent)?;
        Ok(Self::with_state(game, state, ground))
    }
}

/// CRC-32 of a section's header and bytes.
fn checksum(section: u64, version: u16, length: u64, bytes: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&section.to_le_bytes());
    crc.update(&version.to_le_bytes());
    crc.update(&length.to_le_bytes());
    crc.update(bytes);
    crc.finalize()
}

/// An encoded state that a game can inspect before its components are decoded. See [`Game::accepts`].
#[derive(Clone, Copy, Debug)]
pub struct StoredState<'a>(pub(crate) &'a [u8]);

impl<'a> StoredState<'a> {
    /// Wraps the output of [`RegionView::encode`].
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    fn section(&self, wanted: u64) -> Option<&'a [u8]> {
        let mut input = Reader::new(self.0.get(MAGIC.len() + size_of_val(&FORMAT) + size_of::<u32>()..)?);
        let mut sections = std::iter::from_fn(|| next_section(&mut input).ok());
        sections.find(|(section, _, _)| *section == wanted).map(|(_, _, bytes)| bytes)
    }

    /// The rules in force, or `None` if they cannot be decoded. It reads only the first section.
    #[must_use]
    pub fn rules(&self) -> Option<RulesId> {
        Some(Core::take(&mut Reader::new(self.section(SECTIONS[0])?)).ok()?.rules())
    }

    /// A resource, or `None` if it is absent or cannot be decoded.
    #[must_use]
    pub fn resource<R: Component>(&self) -> Option<R> {
        let bytes = self.section(RESOURCES + u64::from(R::TAG))?;
        let mut registry = Registry::default();
        registry.add_resource::<R>();
        registry.resource_column(R::TAG).take(RESOURCE_SLOT + 1, false, &mut Reader::new(bytes)).ok()?;
        registry.resource().cloned()
    }
}

/// The next section's tag, version and verified bytes.
fn next_section<'a>(input: &mut Reader<'a>) -> Result<(u64, u16, &'a [u8]), DecodeError> {
    let section = input.u64().map_err(DecodeError::Truncated)?;
    let version = input.u16().map_err(DecodeError::Truncated)?;
    let length = input.u64().map_err(DecodeError::Truncated)?;
    let crc = input.u32().map_err(DecodeError::Truncated)?;
    let bytes = input.raw(usize::try_from(length).unwrap_or(usize::MAX)).map_err(DecodeError::Truncated)?;
    if checksum(section, version, length, bytes) != crc {
        return Err(DecodeError::Damaged { section });
    }
    Ok((section, version, bytes))
}

/// Reads one section, which must come after `last`.
fn take_section(state: &mut State, input: &mut Reader<'_>, last: u64) -> Result<u64, DecodeError> {
    let (section, version, bytes) = next_section(input)?;
    let component = (COMPONENTS..RESOURCES + COMPONENTS).contains(&section);
    let is_optional = component || [DEAD_LETTERS, BORDERS, LAND].contains(&section);
    if version != VERSION || !(is_optional || SECTIONS.contains(&section)) {
        return Err(DecodeError::UnknownSection { section, version });
    }
    if section <= last {
        return Err(DecodeError::Sections(section));
    }
    let mut bytes = Reader::new(bytes);
    if section == LAND {
        state.land = Land::take(&state.components.layers, bytes).map_err(|error| match error {
            LandError::Codec(reason) => DecodeError::Section { section, reason },
            LandError::Value(error) => DecodeError::Cell(error),
        })?;
        return Ok(section);
    }
    // A component's decoder is the game's code.
    let taken =
        catch_unwind(AssertUnwindSafe(|| state.take_section(section, &mut bytes).and_then(|()| bytes.finish())));
    taken.unwrap_or(Err(CodecError::Invalid("its decoder panicked"))).map_err(|reason| match component {
        true => {
            let (tag, registry) = (section as u32, &mut state.components);
            let column = if section < RESOURCES { registry.column(tag) } else { registry.resource_column(tag) };
            DecodeError::Component { name: column.name(), tag, reason }
        }
        false => DecodeError::Section { section, reason },
    })?;
    Ok(section)
}
