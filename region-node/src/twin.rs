//! The determinism check: runs each entry a second time, on a copy of the region, and compares the results.
//!
//! The copy is decoded from the region's encoded state, as after a restart. It shares only the game with the region.
//! After a difference it is decoded again, so each difference is caused by the entry at which it is found.

use std::collections::BTreeSet;

use marchland_region_core::{Effects, Game, Region};
use marchland_types::LogIndex;

use crate::scope::RulesScope;

/// Stands for the part that differs when the copy cannot run at all.
const WHOLE: &str = "the whole state";

pub(crate) struct Twin<G: Game> {
    copy: Result<Region<G>, String>,
    /// Parts that were reported. A rule that runs in every tick would otherwise flood the log.
    reported: BTreeSet<&'static str>,
}

impl<G: Game> Twin<G> {
    pub(crate) fn new() -> Self {
        Self { copy: Err(String::new()), reported: BTreeSet::new() }
    }

    /// Makes the copy equal to the region. Called before the region applies an entry.
    pub(crate) fn synchronise(&mut self, region: &Region<G>) {
        if self.copy.as_ref().is_ok_and(|copy| copy.state_hash() == region.state_hash()) {
            return;
        }
        let decode = || match region.genesis_entry() {
            None => Ok(Region::new(region.game().clone())),
            Some(_) => Region::decode_to_upgrade(region.game().clone(), &region.view().encode()),
        };
        self.copy = match RulesScope::Twin.catch(decode) {
            Ok(decoded) => decoded.map_err(|error| error.to_string()),
            Err(_) => Err("a component's codec panicked".into()),
        };
        if let Ok(copy) = &mut self.copy {
            // So that the watchdog can name a rule that does not return on the copy.
            copy.do_as(region.doing());
        }
    }

    /// Applies the entry that the region has just applied with these effects. Returns a message about a new difference.
    pub(crate) fn check(
        &mut self,
        region: &Region<G>,
        effects: &Effects<G>,
        index: LogIndex,
        entry: &[u8],
    ) -> Option<String> {
        let copy = match &mut self.copy {
            Ok(copy) => copy,
            Err(why) => {
                let message = format!("the region's state cannot be restored from its encoding: {why}");
                return self.reported.insert(WHOLE).then_some(message);
            }
        };
        let parts = match RulesScope::Twin.catch(|| copy.apply(index, entry)) {
            Ok(Ok(second)) if copy.state_hash() == region.state_hash() => {
                (second.area_events != effects.area_events).then(|| vec!["events"])?
            }
            Ok(Ok(_)) => {
                // Reversed, because the game's components come last and are the likeliest cause.
                let pairs = region.component_hashes().into_iter().zip(copy.component_hashes()).rev();
                pairs.filter(|(first, second)| first != second).map(|((part, _), _)| part).collect()
            }
            Ok(Err(_)) | Err(_) => {
                // The failed run has left itself marked as running.
                copy.do_as(region.doing());
                vec!["whether they panic"]
            }
        };
        self.copy = Err(String::new());
        self.reported.insert(parts.first().copied().unwrap_or(WHOLE)).then(|| {
            format!(
                "the rules are not deterministic: two runs of tick {} differ in {}\n\
                 Replicas would diverge. Look for HashMap or HashSet iteration, statics, clocks, and random numbers \
                 that do not come from the context.",
                region.tick(),
                parts.join(", ")
            )
        })
    }
}
