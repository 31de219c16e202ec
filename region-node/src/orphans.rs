//! Detaches sessions whose edge died without detaching them.
//!
//! An edge that stops, or whose client leaves, detaches its sessions. One that dies does not, and a new owner does not
//! know which edges the old one served. So the owner looks, every second of the region's time, which attached sessions
//! no edge follows; those that stay so for the grace period are detached in its name, and their characters linger and
//! leave as usual.
//!
//! The grace period is in region time, not wall-clock time, because no edge can attach a session while nothing commits.
//! Each attach gets a full grace period, because a session that had no edge earlier may have been served since.

use std::collections::BTreeMap;

use marchland_proto::storage::DetachOrder;
use marchland_types::{AttachNumber, CharacterId, SessionEpoch, Tick};

/// How often it looks: once a second at full rate.
const EVERY_TICKS: u64 = 20;
/// Looks after the first one for which a session may be without an edge: seconds at full rate. Edges find a new owner,
/// and send everything again, well within it.
const GRACE_LOOKS: u32 = 5;

/// A session as it was attached once.
type Attach = (CharacterId, SessionEpoch, AttachNumber);

/// Watches over sessions without edges.
#[derive(Debug, Default)]
pub struct Orphans {
    /// How often in a row each was seen without an edge.
    seen: BTreeMap<Attach, u32>,
    /// The tick at which it looked last.
    looked_at: Option<Tick>,
}

impl Orphans {
    /// Forgets everything: this replica has just become owner, or is it no more.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Whether it is time for a look, after so many ticks of the region. While none is applied there is one look,
    /// however long that lasts.
    pub fn is_due(&mut self, tick: Tick) -> bool {
        tick.0.is_multiple_of(EVERY_TICKS) && self.looked_at.replace(tick) != Some(tick)
    }

    /// Takes the attached sessions, with whether some edge follows each; returns the detaches that are due.
    pub fn sweep(&mut self, attached: impl Iterator<Item = (Attach, bool)>) -> Vec<DetachOrder> {
        let before = std::mem::take(&mut self.seen);
        let mut due = Vec::new();
        for (attach, followed) in attached {
            if followed {
                continue;
            }
            let seen = before.get(&attach).map_or(0, |seen| seen + 1);
            if seen < GRACE_LOOKS {
                self.seen.insert(attach, seen);
            } else {
                let (character, epoch, attach) = attach;
                // The region speaks for itself: what it found attached is what it means.
                let (character, epoch, attach) = (character.0, epoch.0, attach.0);
                due.push(DetachOrder { character, epoch, attach, ..DetachOrder::default() });
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look(orphans: &mut Orphans, attach: u32, followed: bool) -> usize {
        let session = ((CharacterId(1), SessionEpoch(1), AttachNumber(attach)), followed);
        orphans.sweep(std::iter::once(session)).len()
    }

    #[test]
    fn a_region_that_stands_still_is_looked_at_once() {
        let mut orphans = Orphans::default();
        let ticks = [EVERY_TICKS - 1, EVERY_TICKS, EVERY_TICKS, EVERY_TICKS + 1, 2 * EVERY_TICKS];
        assert_eq!(ticks.map(|tick| orphans.is_due(Tick(tick))), [false, true, false, false, true]);
        orphans.clear();
        assert!(orphans.is_due(Tick(2 * EVERY_TICKS)), "another owner");
    }

    #[test]
    fn a_session_is_detached_after_the_grace_period_without_an_edge() {
        let mut orphans = Orphans::default();
        assert_eq!([(); 6].map(|()| look(&mut orphans, 1, false)), [0, 0, 0, 0, 0, 1]);
    }

    #[test]
    fn an_edge_that_comes_back_in_time_keeps_it() {
        let mut orphans = Orphans::default();
        assert_eq!(
            [false, false, true, false, false, false, false].map(|followed| look(&mut orphans, 1, followed)),
            [0; 7]
        );
        assert_eq!([false, false].map(|followed| look(&mut orphans, 1, followed)), [0, 1]);
    }

    #[test]
    fn each_attach_has_the_whole_grace() {
        let mut orphans = Orphans::default();
        assert_eq!([1, 1, 1, 1, 1, 2, 2, 2, 2, 2].map(|attach| look(&mut orphans, attach, false)), [0; 10]);
        assert_eq!(look(&mut orphans, 2, false), 1);
    }
}
