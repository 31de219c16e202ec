//! The version of the framework's own behaviour, which each region records.
//!
//! A rebuild keeps a game's rules but may correct the layer below them. Old logs must still replay, so a region keeps
//! its version until a logged upgrade raises it. See [`Game::behaviour`](crate::Game::behaviour).

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::world::World;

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

impl World {
    /// The version of the framework's behaviour that is in force in this region. It starts at 1 and never falls.
    #[must_use]
    pub fn behaviour(&self) -> u32 {
        self.resource::<Behaviour>().map_or(1, |version| version.0)
    }

    /// Returns whether the version has changed.
    pub(crate) fn raise_behaviour(&mut self, to: u32) -> bool {
        to > self.behaviour() && self.resource_mut(|| Behaviour(to)).map(|version| version.0 = to).is_some()
    }
}
