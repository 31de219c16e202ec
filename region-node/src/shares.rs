//! Slows down a player whose calls take more than a share of the region's steps.
//!
//! The owner holds such a player's inputs back, instead of refusing them. That needs no replicated state, and a new
//! owner merely forgives the debts.

use std::collections::BTreeMap;

use marchland_types::CharacterId;

/// The steps that a player may take in each tick, on average. A script needs about 5 ms for them.
const SHARE: u64 = 500_000;
/// A player who owes fewer steps does not wait.
const BURST: u64 = 4 * SHARE;
/// Ends a wait before the edge sends the inputs again, which it does after a second.
const DEBT_MAX: u64 = BURST + 16 * SHARE;

/// The steps that players have taken beyond their share.
#[derive(Debug, Default)]
pub(crate) struct Shares {
    debts: BTreeMap<CharacterId, u64>,
}

impl Shares {
    /// Counts the work of a tick that was applied.
    pub(crate) fn tick(&mut self, work: &[(CharacterId, u64)]) {
        for (caller, steps) in work {
            if *steps > SHARE || self.debts.contains_key(caller) {
                *self.debts.entry(*caller).or_default() += steps;
            }
        }
        self.debts.retain(|_, debt| {
            *debt = debt.saturating_sub(SHARE).min(DEBT_MAX);
            *debt > 0
        });
    }

    pub(crate) fn must_wait(&self, caller: CharacterId) -> bool {
        self.debts.get(&caller).is_some_and(|debt| *debt > BURST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The calls that a player gets through in 1,000 ticks, with one in each tick in which it need not wait.
    fn calls(steps: u64) -> u64 {
        let (mut shares, caller, mut calls) = (Shares::default(), CharacterId(1), 0);
        for _ in 0..1000 {
            let is_called = !shares.must_wait(caller);
            calls += u64::from(is_called);
            shares.tick(&[(caller, if is_called { steps } else { 0 }), (CharacterId(2), 1000)]);
            assert!(!shares.must_wait(CharacterId(2)));
        }
        calls
    }

    #[test]
    fn only_expensive_calls_wait_and_they_get_their_share() {
        assert_eq!(calls(SHARE), 1000);
        assert_eq!(calls(10 * SHARE), 101);
    }
}
