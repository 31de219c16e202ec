//! Regions whose behaviour is older than their game can run. See [`Game::oldest_behaviour`].
//!
//! ```text
//! log        … tick  tick │ cut  activate(6)  tick …
//! behaviour  … 5     5    │ 5    6            6
//!                         └ checkpoint
//! ```
//!
//! Such a state is read, and raised by one activation that keeps its rules. No entry may run the game's code before
//! that, because the result would differ from what the entry gave when it was committed.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{RegionEntry, region_entry};
use marchland_types::behaviour::{BARE, OLDEST};
use prost::Message as _;

use crate::game::Game;
use crate::region::{ApplyFault, Region};
use crate::upgrade::{RulesId, StateFacts, Untaken, activate_rules, apply_whole, catch_panic, try_tick};

/// A log has entries that only an earlier release can apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("behaviour {behaviour}, which this release cannot apply")]
pub struct OutdatedLog {
    /// The behaviour in force at the first such entry.
    pub behaviour: u32,
    /// The rules in force there.
    pub rules: RulesId,
}

impl OutdatedLog {
    /// How an operator gets such a world to this release.
    pub const REMEDY: &str = "Start the world with Marchland 0.2.0, run `marchland admin world upgrade` there, stop \
        it cleanly, and then start this release";

    /// Predicts whether an `App` would refuse one of the commands that follow a state, or that begin a log if `state`
    /// is `None`. It needs no game, and reads no further than it must.
    pub fn find(state: Option<StateFacts>, commands: impl IntoIterator<Item = Bytes>) -> Option<Self> {
        let mut bodies = commands.into_iter().filter_map(|command| RegionEntry::decode(command).ok()?.body);
        // A checkpoint from before the genesis has no rules.
        let state = state.filter(|state| state.rules != RulesId::default());
        let Some(StateFacts { rules, behaviour, awaited, .. }) = state else {
            let genesis = bodies.find_map(|body| match body {
                region_entry::Body::Genesis(genesis) => Some(genesis),
                _ => None,
            })?;
            let rules = RulesId::from((genesis.rules_version, genesis.content_hash));
            return (genesis.behaviour < OLDEST).then_some(Self { behaviour: genesis.behaviour.max(BARE), rules });
        };
        if behaviour >= OLDEST {
            return None;
        }
        let mut is_barred = awaited.is_some();
        for body in bodies {
            match body {
                region_entry::Body::Barrier(barrier) if !barrier.activate => is_barred = true,
                region_entry::Body::Barrier(barrier) if barrier.behaviour >= OLDEST => return None,
                region_entry::Body::Tick(_) if is_barred => {}
                region_entry::Body::Barrier(_) | region_entry::Body::Tick(_) => return Some(Self { behaviour, rules }),
                region_entry::Body::Genesis(_)
                | region_entry::Body::Cut(_)
                | region_entry::Body::Era(_)
                | region_entry::Body::Recovery(_)
                | region_entry::Body::Sleep(_)
                | region_entry::Body::Skip(_) => {}
            }
        }
        None
    }
}

impl<G: Game> Region<G> {
    /// Whether the region needs its [migration](Region::migration) before it can tick.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.ground.is_some() && self.world.behaviour() < self.game.oldest_behaviour()
    }

    /// The entry that raises an outdated region to the oldest behaviour that its game runs.
    #[must_use]
    pub fn migration(&self) -> Vec<u8> {
        activate_rules(self.world.state.core.rules(), self.game.oldest_behaviour())
    }

    /// Refuses to run the game's code, unless the entry first raises the behaviour far enough. `raised_to` is 0 for an
    /// entry that does not raise it.
    pub(crate) fn check_not_outdated(&self, rules: RulesId, raised_to: u32) -> Result<(), ApplyFault> {
        let behaviour = self.world.behaviour().max(raised_to);
        if behaviour < self.game.oldest_behaviour() {
            return Err(ApplyFault::Outdated(OutdatedLog { behaviour, rules }));
        }
        Ok(())
    }
}

/// Applies the [migration](Region::migration) to a state with the game's own rules, and tries one tick on a copy.
///
/// # Errors
/// The game cannot read the state, or fails on it.
pub fn migrate_state<G: Game>(game: &Arc<G>, state: &[u8]) -> Result<Vec<u8>, Untaken> {
    catch_panic(|| {
        let mut region = Region::decode(game.clone(), state).map_err(|error| Untaken(error.to_string()))?;
        let migration = region.migration();
        apply_whole(&mut region, &migration)?;
        let migrated = region.view().encode();
        try_tick(region).map(|()| migrated)
    })
}
