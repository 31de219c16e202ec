//! The key of a region's random numbers.
//!
//! The owner puts a new secret into every tick, and the state keeps only the last one. A replay therefore rolls the
//! same numbers, while no checkpoint, backup or copy of the world contains the key of a later tick.
//!
//! All handlers of an entry share one generator. It is not journaled, so a failed handler's numbers stay drawn.

use marchland_types::behaviour::Change;

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::hash::mix;
use crate::random::Pcg;
use crate::world::World;

/// The length of the secret in a tick or a genesis.
pub const SECRET_BYTES: usize = 16;

/// Kept for the entry that activates new rules, which must roll the same numbers as its trial on a copy.
#[derive(Clone, Copy, Default)]
pub(crate) struct Secret([u8; SECRET_BYTES]);

impl Component for Secret {
    const TAG: u32 = 1_000_013;
    const NAME: &'static str = "MarchlandSecret";

    fn put(&self, out: &mut Writer) {
        out.as_mut_vec().extend_from_slice(&self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let mut secret = Self::default();
        secret.0.copy_from_slice(input.raw(SECRET_BYTES)?);
        Ok(secret)
    }
}

impl World {
    /// Takes the secret of an entry. Tests leave it empty, so that they repeat from the seed of the genesis.
    pub(crate) fn rekey(&mut self, secret: &[u8]) {
        if Change::SecretChance.is_in(self.behaviour())
            && let Ok(secret) = secret.try_into()
        {
            self.set_resource(Secret(secret));
        }
    }

    /// The upgrade that brings secrets runs before the first of them. It takes its key from state that no client has.
    pub(crate) fn key_upgrade(&mut self) {
        if self.resource::<Secret>().is_none() {
            let state = &self.state;
            let halves = [mix(state.sessions.sum(), state.timers.sum()), mix(state.bodies.sum(), state.core.now_ms)];
            self.rekey(halves.map(u64::to_le_bytes).as_flattened());
        }
    }

    /// The generator of the running entry.
    pub(crate) fn chance(&mut self) -> &mut Pcg {
        let generator = self.chance.take().unwrap_or_else(|| {
            let mut key = [0; 32];
            let (secret, place) = key.split_at_mut(SECRET_BYTES);
            secret.copy_from_slice(&self.resource::<Secret>().copied().unwrap_or_default().0);
            let seed = self.state.genesis.as_ref().map_or(0, |genesis| genesis.seed);
            place.copy_from_slice([seed, self.group().0].map(u64::to_le_bytes).as_flattened());
            // An activation has the secret and the number of the tick before it, but other rules or another behaviour.
            let core = &self.state.core;
            let rules = mix(mix(core.rules_version, core.content_hash), self.behaviour().into());
            Pcg::keyed(key, mix(core.tick.0, rules))
        });
        self.chance.insert(generator)
    }
}
