//! The version of the framework's own behaviour, which each region records.
//!
//! A rebuild keeps a game's rules but may correct the layer below them. Old logs must still replay, so a region keeps
//! its version until a logged upgrade raises it. See [`Game::behaviour`](crate::Game::behaviour).

use std::cell::Cell;

use marchland_types::behaviour::{BARE, is_bare};

use crate::checkpoint::StoredState;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::game::Game;
use crate::region::ENTRY_FORMAT;
use crate::view::RegionView;
use crate::world::World;
use crate::world::state::State;

/// Encoded like [`ENTRY_FORMAT`]. Every game but a bare one writes it.
pub(crate) const VERSIONED_ENTRY_FORMAT: u32 = 2;

/// The format of the genesis and the ticks of a region with this behaviour. Barriers keep [`ENTRY_FORMAT`], because the
/// old build must read them during a rolling upgrade.
#[must_use]
pub fn entry_format(behaviour: u32) -> u32 {
    if is_bare(behaviour) { ENTRY_FORMAT } else { VERSIONED_ENTRY_FORMAT }
}

/// A state or an entry needs a later release of the framework.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it has behaviour {found}, and this build has only up to {supported}")]
pub struct NewerBehaviour {
    found: u32,
    supported: u32,
}

impl NewerBehaviour {
    pub(crate) fn check(game: &impl Game, found: u32) -> Result<(), Self> {
        let supported = game.behaviour();
        if found > supported { Err(Self { found, supported }) } else { Ok(()) }
    }
}

thread_local! {
    /// See [`World::running_behaviour`].
    static RUNNING: Cell<Option<u32>> = const { Cell::new(None) };
}

/// Marks this thread as working for a region with some behaviour, until it is dropped.
pub(crate) struct Running(Option<u32>);

impl Running {
    pub(crate) fn enter(behaviour: u32) -> Self {
        Self(RUNNING.replace(Some(behaviour)))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        RUNNING.set(self.0);
    }
}

/// A resource, because builds that do not know a resource keep it and hash it. Version 1 is not stored.
#[derive(Clone)]
pub(crate) struct Behaviour(u32);

impl Component for Behaviour {
    const TAG: u32 = 1_000_003;
    const NAME: &'static str = "MarchlandBehaviour";

    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u32().map(Self)
    }
}

impl State {
    pub(crate) fn behaviour(&self) -> u32 {
        self.components.behaviour()
    }
}

impl StoredState<'_> {
    pub(crate) fn behaviour(&self) -> u32 {
        self.resource::<Behaviour>().map_or(BARE, |version| version.0)
    }
}

impl crate::Registry {
    pub(crate) fn behaviour(&self) -> u32 {
        self.resource::<Behaviour>().map_or(BARE, |version| version.0)
    }
}

impl<G: Game> RegionView<G> {
    /// See [`World::behaviour`].
    #[must_use]
    pub fn behaviour(&self) -> u32 {
        self.state.behaviour()
    }
}

impl World {
    /// The version of the framework's behaviour that is in force in this region. It starts at 1 and never falls.
    #[must_use]
    pub fn behaviour(&self) -> u32 {
        self.state.behaviour()
    }

    /// The behaviour of the region that this thread is decoding, or applying an entry to. It is for code that gets no
    /// world, such as a migration.
    #[doc(hidden)]
    #[must_use]
    pub fn running_behaviour() -> Option<u32> {
        RUNNING.get()
    }

    /// Returns whether the version has changed.
    pub(crate) fn raise_behaviour(&mut self, to: u32) -> bool {
        RUNNING.set(RUNNING.get().map(|running| running.max(to)));
        to > self.behaviour() && self.resource_mut(|| Behaviour(to)).map(|version| version.0 = to).is_some()
    }
}
