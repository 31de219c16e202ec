//! Finds the channels whose oldest message is delivered again and again, and never taken, and those that are behind.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_types::GroupId;
use tokio::time::Instant;

use super::ages::Ages;

/// Longer than a failover or an upgrade of the receiver.
const STUCK_AFTER: Duration = Duration::from_secs(30);
/// A pump tries more often than this, so another node has taken over a channel that has been quiet for so long.
const ABANDONED_AFTER: Duration = Duration::from_secs(15);

/// The sender and the receiver.
type Channel = (GroupId, GroupId);

#[derive(Clone, Copy)]
struct Waiting {
    seq: u64,
    since: Instant,
    tried_at: Instant,
}

/// The oldest untaken message of each channel that this node delivers. Clones share them.
#[derive(Clone, Default)]
pub struct Stalls {
    waiting: Arc<Mutex<BTreeMap<Channel, Waiting>>>,
    ages: Arc<Mutex<BTreeMap<Channel, Ages>>>,
}

impl Stalls {
    fn waiting(&self) -> MutexGuard<'_, BTreeMap<Channel, Waiting>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn ages(&self) -> MutexGuard<'_, BTreeMap<Channel, Ages>> {
        self.ages.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// These are the numbers of all messages that wait in the channel.
    pub(super) fn note_untaken(&self, channel: Channel, untaken: Range<u64>) {
        let now = Instant::now();
        if untaken.is_empty() {
            self.ages().remove(&channel);
        } else {
            self.ages().entry(channel).or_insert_with(|| Ages::new(now)).note(now, untaken);
        }
    }

    /// The sender, the receiver and the age of the oldest message of each channel in which messages wait.
    #[must_use]
    pub fn oldest(&self) -> Vec<(GroupId, GroupId, Duration)> {
        let now = Instant::now();
        let mut ages = self.ages();
        ages.retain(|_, it| now - it.noted_at < ABANDONED_AFTER);
        ages.iter().map(|((from, to), it)| (*from, *to, it.oldest(now))).collect()
    }

    /// A delivery begins with the message `seq`.
    pub(super) fn tried(&self, channel: Channel, seq: u64) {
        let (mut waiting, now) = (self.waiting(), Instant::now());
        let same = waiting.get(&channel).filter(|it| it.seq == seq && now - it.tried_at < ABANDONED_AFTER);
        let since = same.map_or(now, |it| it.since);
        waiting.insert(channel, Waiting { seq, since, tried_at: now });
    }

    pub(super) fn taken(&self, channel: Channel, up_to_seq: u64) {
        let mut waiting = self.waiting();
        if waiting.get(&channel).is_some_and(|it| it.seq <= up_to_seq) {
            waiting.remove(&channel);
        }
    }

    /// The sender and the receiver of each channel that has made no progress for 30 s.
    #[must_use]
    pub fn stuck(&self) -> Vec<(GroupId, GroupId)> {
        let mut waiting = self.waiting();
        waiting.retain(|_, it| it.tried_at.elapsed() < ABANDONED_AFTER);
        waiting.iter().filter(|(_, it)| it.tried_at - it.since >= STUCK_AFTER).map(|(channel, _)| *channel).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_channel_is_stuck_only_while_the_same_message_keeps_failing() {
        let (stalls, [busy, healed, abandoned]) = (Stalls::default(), [2, 3, 4].map(|to| (GroupId(1), GroupId(to))));
        for second in 0..=STUCK_AFTER.as_secs() {
            assert_eq!(stalls.stuck(), []);
            stalls.tried(busy, second);
            stalls.tried(healed, 7);
            stalls.taken(healed, 6);
            stalls.tried(abandoned, 7);
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!(stalls.stuck(), [healed, abandoned]);
        stalls.taken(healed, 7);
        assert_eq!(stalls.stuck(), [abandoned]);
        tokio::time::advance(ABANDONED_AFTER).await;
        assert_eq!(stalls.stuck(), []);
    }

    #[tokio::test(start_paused = true)]
    async fn a_channel_has_an_age_until_it_is_empty_or_abandoned() {
        let stalls = Stalls::default();
        let [from, drained, abandoned] = [1, 2, 3].map(GroupId);
        stalls.note_untaken((from, drained), 1..5);
        stalls.note_untaken((from, abandoned), 1..5);
        tokio::time::advance(Duration::from_secs(2)).await;
        stalls.note_untaken((from, drained), 5..5);
        assert_eq!(stalls.oldest(), [(from, abandoned, Duration::from_secs(2))]);
        tokio::time::advance(ABANDONED_AFTER).await;
        assert_eq!(stalls.oldest(), []);
    }
}
