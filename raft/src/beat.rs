//! Lets a node's periodic work share its wake-ups, which cost more than most of that work.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::group::Group;
use crate::node::RaftNode;

/// How far a proposal may move to join others.
const JOIN_WITHIN: Duration = Duration::from_millis(3);

pub(crate) struct Beat {
    origin: Instant,
    every: Duration,
    /// When groups will propose next, by their time slot.
    proposals: Mutex<BTreeSet<(u64, Instant)>>,
}

impl Beat {
    pub(crate) fn new(every: Duration) -> Self {
        Self { origin: Instant::now(), every, proposals: Mutex::default() }
    }

    /// The beat nearest to the end of a pause. A pause that is shorter than a beat is not changed.
    pub(crate) fn after(&self, pause: Duration) -> Instant {
        if pause < self.every {
            return Instant::now() + pause;
        }
        let end = self.origin.elapsed() + pause + self.every / 2;
        self.origin + end - Duration::from_nanos((end.as_nanos() % self.every.as_nanos()) as u64)
    }

    fn join(&self, slot: u64, at: Instant) -> Instant {
        let (mut proposals, now) = (self.proposals.lock().unwrap_or_else(PoisonError::into_inner), Instant::now());
        let earliest = at - at.saturating_duration_since(now).min(JOIN_WITHIN);
        if let Some((_, shared)) = proposals.range((slot, earliest)..=(slot, at + JOIN_WITHIN)).next() {
            return *shared;
        }
        proposals.retain(|(_, at)| *at > now);
        proposals.insert((slot, at));
        at
    }
}

impl RaftNode {
    /// Sleeps for `about` this long, give or take half a heartbeat interval, and wakes together with the node's pulse.
    pub async fn pause(&self, about: Duration) {
        sleep_until(self.0.beat.after(about)).await;
    }
}

impl Group {
    /// Moves a planned proposal by a few milliseconds if this node's other groups of the same `slot` propose then.
    #[must_use]
    pub fn align(&self, slot: u64, at: Instant) -> Instant {
        self.0.node.upgrade().map_or(at, |node| node.beat.join(slot, at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    #[test]
    fn pauses_end_on_the_nearest_beat() {
        let beat = Beat::new(HOUR * 10);
        assert_eq!([10, 14, 16].map(|hours| beat.after(HOUR * hours) - beat.origin), [10, 10, 20].map(|it| HOUR * it));
        assert!(beat.after(HOUR) < beat.origin + HOUR * 2);
    }

    #[test]
    fn a_proposal_joins_a_near_one_of_its_slot() {
        let beat = Beat::new(HOUR);
        let at = |ms| beat.origin + HOUR + Duration::from_millis(ms);
        let joined = [(0, 10), (0, 7), (0, 13), (0, 14), (1, 11)].map(|(slot, ms)| beat.join(slot, at(ms)));
        assert_eq!(joined, [10, 10, 10, 14, 11].map(at));
    }
}
