//! Finds out whether this replica's state is that of the majority.
//!
//! Every tick entry carries the owner's state hash after an earlier tick. A replica with a different hash cannot know
//! which is wrong. It asks all replicas for their hash after that tick, and the majority of voters decides. A replica
//! that is asked and has a different hash starts the same check. That is how an owner learns that it has diverged.
//!
//! ```text
//! own hash is that of more than half of the voters     sound: the others find out about themselves
//! another one is                                        diverged: this replica owns nothing any more, and is rebuilt
//! neither                                               open: too few are there, or all differ; nobody may judge
//! ```
//!
//! A freshly restored replica has no hashes. It neither reports divergence nor is suspected of it until it has applied
//! a tick.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use marchland_types::Tick;
use tokio::sync::watch;

/// A tick after which this replica has another hash than some other replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspicion {
    /// The last tick before the hashes differ.
    pub tick: Tick,
    /// This replica's hash after it.
    pub own: u64,
}

/// Who is right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// This replica has what the majority has.
    Sound,
    /// The majority has this hash, and this replica another.
    Diverged(u64),
    /// There is no majority.
    Open,
}

/// Judges by the hashes of the other voters after the same tick, as far as they told; `voters` counts all, this one included.
#[must_use]
pub fn judge(own: u64, others: &[u64], voters: usize) -> Verdict {
    let with = |hash: u64| others.iter().filter(|other| **other == hash).count();
    if 2 * (with(own) + 1) > voters {
        return Verdict::Sound;
    }
    match others.iter().find(|hash| **hash != own && 2 * with(**hash) > voters) {
        Some(hash) => Verdict::Diverged(*hash),
        None => Verdict::Open,
    }
}

/// What a replica and whoever judges it share. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct DivergenceCheck(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// The newest one; whoever judges takes it.
    raised: watch::Sender<Option<Suspicion>>,
    condemned: AtomicBool,
}

impl DivergenceCheck {
    pub(crate) fn raise(&self, suspicion: Suspicion) {
        self.0.raised.send_replace(Some(suspicion));
    }

    pub(crate) fn raised(&self) -> watch::Receiver<Option<Suspicion>> {
        self.0.raised.subscribe()
    }

    pub(crate) fn is_condemned(&self) -> bool {
        self.0.condemned.load(Ordering::Acquire)
    }

    pub(crate) fn condemn(&self) {
        self.0.condemned.store(true, Ordering::Release);
    }

    /// The state is another one now.
    pub(crate) fn clear(&self) {
        self.0.condemned.store(false, Ordering::Release);
        self.0.raised.send_replace(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_majority_of_all_voters_decides() {
        assert_eq!(judge(7, &[7, 9], 3), Verdict::Sound);
        assert_eq!(judge(9, &[7, 7], 3), Verdict::Diverged(7));
        // One is away: neither of the two can know.
        assert_eq!(judge(9, &[7], 3), Verdict::Open);
        assert_eq!(judge(7, &[7], 3), Verdict::Sound);
        assert_eq!(judge(9, &[7, 8], 3), Verdict::Open, "all differ");
        assert_eq!(judge(9, &[7, 7, 8], 5), Verdict::Open);
        assert_eq!(judge(9, &[7, 7, 7, 9], 5), Verdict::Diverged(7));
        assert_eq!(judge(9, &[], 1), Verdict::Sound);
        // Two against two.
        assert_eq!(judge(9, &[9, 7, 7], 4), Verdict::Open);
    }

    #[test]
    fn a_new_state_is_judged_anew() {
        let doubt = DivergenceCheck::default();
        doubt.raise(Suspicion { tick: Tick(3), own: 1 });
        doubt.condemn();
        assert!(doubt.is_condemned());
        doubt.clear();
        assert!(!doubt.is_condemned() && doubt.raised().borrow().is_none());
    }
}
