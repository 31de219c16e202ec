//! Upgrades of an existing region's rules: how they are named and ordered, and how they are first tried on a copy.
//!
//! ```text
//! log      … tick  tick  barrier(new)  tick  tick  activate(new)  tick …
//! rules    … old   old   old           –     –     new            new        ticks under the barrier have no effect
//! ```
//!
//! A build with the old rules applies everything up to `activate`, one with the new rules everything from the barrier
//! on. `activate(old)` lifts the barrier as well: the region then goes on as it was.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use marchland_proto::patch::PatchItem;
use marchland_proto::storage::{Barrier, RegionEntry, TickEntry, region_entry};
use marchland_types::limits::TICK_MS;
use marchland_types::{LogIndex, Tick};
use prost::Message as _;

use crate::checkpoint::{DecodeError, SharedState, StoredState};
use crate::codec::Writer;
use crate::component::Registry;
use crate::downtime::Downtime;
use crate::game::Game;
use crate::invariants;
use crate::layer::Land;
use crate::region::{ENTRY_FORMAT, Region};
use crate::world::state::State;

/// How every entry begins that puts up or lifts a barrier: the format, and the tag of its body.
const BARRIER_PREFIX: [u8; 3] = [0x08, ENTRY_FORMAT as u8, 0x32];
/// What follows the format in a genesis.
const GENESIS_TAG: u8 = 0x3a;

/// The seed of a world that has none configured. A world with layers replaces it, so that it gets land of its own.
pub const DEFAULT_SEED: u64 = 1;

/// Names a game's rules and content: two builds with the same ones can run the same region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RulesId {
    /// See [`Game::rules_version`].
    pub rules_version: u64,
    /// See [`Game::content_hash`].
    pub content_hash: u64,
}

impl RulesId {
    /// Those of a game.
    pub fn of<G: Game>(game: &G) -> Self {
        Self { rules_version: game.rules_version(), content_hash: game.content_hash() }
    }

    /// Whether a game runs a region that has these rules. See [`Game::former_content_hash`].
    pub fn fits<G: Game>(self, game: &G) -> bool {
        self.rules_version == game.rules_version()
            && [game.content_hash(), game.former_content_hash()].contains(&self.content_hash)
    }

    /// For places that do not know what a region is.
    #[must_use]
    pub fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.rules_version) << 64 | u128::from(self.content_hash)).to_le_bytes()
    }

    /// What [`RulesId::to_bytes`] wrote; `None` for anything else.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let both = u128::from_le_bytes(bytes.try_into().ok()?);
        Some(Self { rules_version: (both >> 64) as u64, content_hash: both as u64 })
    }
}

impl From<(u64, u64)> for RulesId {
    fn from((rules_version, content_hash): (u64, u64)) -> Self {
        Self { rules_version, content_hash }
    }
}

impl From<RulesId> for (u64, u64) {
    fn from(rules: RulesId) -> Self {
        (rules.rules_version, rules.content_hash)
    }
}

impl std::fmt::Display for RulesId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "rules {} with content {:#018x}", self.rules_version, self.content_hash)
    }
}

/// The entry after which a region waits for these rules, or with `activate` the one by which it has them.
#[must_use]
pub fn order_rules(rules: RulesId, activate: bool) -> Vec<u8> {
    barrier_entry(rules, Barrier { activate, ..Barrier::default() })
}

/// The entry that gives a region these rules, and at least this [behaviour](Game::behaviour).
#[must_use]
pub fn activate_rules(rules: RulesId, behaviour: u32) -> Vec<u8> {
    activate_rules_at(rules, behaviour, 0, None, 0)
}

/// Like [`activate_rules`], with the world's time and the sum of its outages, by which a sleeping region wakes.
/// Unless it is 0, `seed` replaces [`DEFAULT_SEED`] if the rules have layers. All regions must get the same one.
#[must_use]
pub fn activate_rules_at(rules: RulesId, behaviour: u32, now_ms: u64, downtime_ms: Option<u64>, seed: u64) -> Vec<u8> {
    barrier_entry(rules, Barrier { activate: true, behaviour, now_ms, downtime_ms, seed, ..Barrier::default() })
}

fn barrier_entry(RulesId { rules_version, content_hash }: RulesId, rest: Barrier) -> Vec<u8> {
    let barrier = Barrier { rules_version, content_hash, ..rest };
    RegionEntry { format: ENTRY_FORMAT, body: Some(region_entry::Body::Barrier(barrier)) }.encode_to_vec()
}

/// Whether an entry puts up or lifts a barrier. Costs nothing for any other entry.
#[must_use]
pub fn asks_for_rules(entry: &[u8]) -> bool {
    entry.starts_with(&BARRIER_PREFIX)
}

/// The rules that an activation gives to a region, or a genesis if the region `is_new`. Other entries are not decoded.
#[must_use]
pub fn rules_given_by(entry: &[u8], is_new: bool) -> Option<RulesId> {
    let is_genesis = matches!(entry, [0x08, _, GENESIS_TAG, ..]);
    if !(is_genesis && is_new || asks_for_rules(entry)) {
        return None;
    }
    match RegionEntry::decode(entry).ok()?.body? {
        region_entry::Body::Barrier(it) if it.activate => Some((it.rules_version, it.content_hash).into()),
        region_entry::Body::Genesis(it) => Some((it.rules_version, it.content_hash).into()),
        _ => None,
    }
}

/// What can be told of a state without its game.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateFacts {
    /// The rules that it has.
    pub rules: RulesId,
    /// Those that it waits for.
    pub awaited: Option<RulesId>,
    /// See [`World::behaviour`](crate::World::behaviour).
    pub behaviour: u32,
    /// Number of its last tick.
    pub tick: Tick,
    /// See [`World::downtime_ms`](crate::World::downtime_ms).
    pub downtime_ms: u64,
    /// The same as every replica with its game has.
    pub state_hash: u64,
}

/// Reads a state that may have any rules.
///
/// # Errors
/// The bytes are no state, or a damaged one.
pub fn state_facts(bytes: &[u8]) -> Result<StateFacts, DecodeError> {
    let state = State::decode(Registry::default(), bytes)?;
    invariants::check_rows(&state).map_err(DecodeError::Inconsistent)?;
    let core = &state.core;
    Ok(StateFacts {
        rules: core.rules(),
        awaited: core.barrier,
        behaviour: StoredState(bytes).behaviour(),
        tick: core.tick,
        downtime_ms: StoredState(bytes).resource::<Downtime>().map_or(0, |downtime| downtime.0),
        state_hash: state.hash(true, &mut Writer::new()),
    })
}

/// Rules that cannot take a state over. In words, for their author.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Untaken(pub String);

/// Tries on a copy whether a game's rules can take a state over: it is read, the rules take it, the game checks it, and
/// one tick passes.
///
/// # Errors
/// What went wrong.
pub fn try_rules<G: Game>(game: &Arc<G>, state: &[u8]) -> Result<(), Untaken> {
    preview_rules(game, state).map(drop)
}

/// Like [`try_rules`], but returns the result of [`Game::plan_upgrade`].
///
/// # Errors
/// The rules cannot take the state over.
pub fn preview_rules<G: Game>(game: &Arc<G>, state: &[u8]) -> Result<Vec<PatchItem>, Untaken> {
    catch_panic(|| {
        let (region, plan) = take_over(game, None, state, None, game.behaviour(), 0)?;
        try_tick(region).map(|()| plan)
    })
}

/// Like [`preview_rules`] for a publish, which leaves the region's behaviour as it is.
///
/// # Errors
/// The rules cannot take the state over.
pub fn preview_publish<G: Game>(game: &Arc<G>, running: &G, state: &SharedState) -> Result<Vec<PatchItem>, Untaken> {
    let SharedState { encoded, land } = state;
    catch_panic(|| {
        let (region, plan) = take_over(game, Some(running), encoded, Some(land), game.oldest_behaviour(), 0)?;
        if let Some((new, running)) = game.succession().zip(running.succession()) {
            new.try_unread(running, &region.world).map_err(Untaken)?;
        }
        try_tick(region).map(|()| plan)
    })
}

/// Like [`try_rules`], but returns the state as it is before that tick. It has applied two more entries. See
/// [`activate_rules_at`] for `seed`.
///
/// # Errors
/// The rules cannot take the state over.
pub fn upgrade_state<G: Game>(game: &Arc<G>, state: &[u8], seed: u64) -> Result<Vec<u8>, Untaken> {
    catch_panic(|| {
        let (region, _) = take_over(game, None, state, None, game.behaviour(), seed)?;
        let upgraded = region.view().encode();
        try_tick(region).map(|()| upgraded)
    })
}

pub(crate) fn catch_panic<T>(run: impl FnOnce() -> Result<T, Untaken>) -> Result<T, Untaken> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
        Err(Untaken(format!("they panic: {}", text.unwrap_or("no text"))))
    })
}

fn take_over<G: Game>(
    game: &Arc<G>,
    running: Option<&G>,
    state: &[u8],
    shared_land: Option<&Land>,
    behaviour_min: u32,
    seed: u64,
) -> Result<(Region<G>, Vec<PatchItem>), Untaken> {
    game.accepts(StoredState(state)).map_err(Untaken)?;
    let read = Region::decode_as(game.clone(), state, true, shared_land);
    if let Err(DecodeError::Parameters(reason)) = read {
        return Err(Untaken(reason.0));
    }
    let why = |error: DecodeError| game.load_failure().unwrap_or_else(|| error.to_string());
    let mut region = read.map_err(|error| Untaken(format!("they cannot read the world: {}", why(error))))?;
    let plan = game.plan_upgrade(&region.world, region.world.state.core.rules(), running).map_err(Untaken)?;
    let own = RulesId::of(&**game);
    for entry in [order_rules(own, false), activate_rules_at(own, behaviour_min, 0, None, seed)] {
        apply_whole(&mut region, &entry)?;
    }
    region.check_except_cells().map_err(|wrong| Untaken(format!("the world is not one of theirs: {wrong}")))?;
    Ok((region, plan))
}

pub(crate) fn try_tick<G: Game>(mut region: Region<G>) -> Result<(), Untaken> {
    let tick = TickEntry { now_ms: region.now_ms() + TICK_MS, ..TickEntry::default() };
    apply_whole(
        &mut region,
        &RegionEntry { format: ENTRY_FORMAT, body: Some(region_entry::Body::Tick(tick)) }.encode_to_vec(),
    )
}

/// Applies an entry. A handler that panics counts, also one that a region would go on without.
pub(crate) fn apply_whole<G: Game>(region: &mut Region<G>, entry: &[u8]) -> Result<(), Untaken> {
    let applied = region.apply(LogIndex(region.applied().0 + 1), entry);
    if let Some((handler, text)) = region.take_last_panic() {
        return Err(Untaken(format!("{handler} panicked: {text}")));
    }
    applied.map(drop).map_err(|fault| Untaken(fault.to_string()))
}
