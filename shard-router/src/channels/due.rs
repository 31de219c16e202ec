//! Which channels of a keyed group have messages to deliver. The state machine keeps this in memory, so that the pump
//! need not read every channel after each post.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_proto::storage::DirectoryChannel;
use marchland_types::GroupId;

/// The receivers with unacknowledged messages. Clones share them.
#[derive(Clone, Default)]
pub struct DueChannels(Arc<Mutex<Receivers>>);

/// Each with the number of its last message.
#[derive(Default)]
struct Receivers {
    due: BTreeMap<GroupId, u64>,
    held: BTreeMap<GroupId, u64>,
}

impl DueChannels {
    fn lock(&self) -> MutexGuard<'_, Receivers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts again from all channels of a store.
    pub(crate) fn reset(&self, channels: &[DirectoryChannel]) {
        *self.lock() = Receivers::default();
        channels.iter().for_each(|channel| self.note(channel));
    }

    /// Takes in a channel that has changed.
    pub(crate) fn note(&self, channel: &DirectoryChannel) {
        let (to, Receivers { due, held }) = (GroupId(channel.group), &mut *self.lock());
        if channel.posted_seq <= channel.acked_seq {
            due.remove(&to);
            held.remove(&to);
        } else if held.get(&to) != Some(&channel.posted_seq) {
            held.remove(&to);
            due.insert(to, channel.posted_seq);
        }
    }

    /// The receivers that are not held, in the order of their ids.
    #[must_use]
    pub fn receivers(&self) -> Vec<GroupId> {
        self.lock().due.keys().copied().collect()
    }

    /// Leaves a receiver out until it is released, or has a message after number `seq`.
    pub fn hold(&self, to: GroupId, seq: u64) {
        let Receivers { due, held } = &mut *self.lock();
        held.extend(due.extract_if(to..=to, |_, last| *last == seq));
    }

    /// Undoes [`DueChannels::hold`].
    pub fn release(&self, to: GroupId) {
        let Receivers { due, held } = &mut *self.lock();
        due.extend(held.remove_entry(&to));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_receiver_is_due_again_when_released_or_posted_to() {
        let channel =
            |group, acked_seq, posted_seq| DirectoryChannel { group, acked_seq, posted_seq, ..Default::default() };
        let (channels, [two, three]) = (DueChannels::default(), [2, 3].map(GroupId));
        channels.reset(&[channel(1, 4, 4), channel(2, 4, 5), channel(3, 0, 2)]);
        channels.hold(two, 5);
        channels.hold(three, 1);
        channels.note(&channel(2, 4, 5));
        assert_eq!(channels.receivers(), [three]);
        channels.note(&channel(2, 4, 6));
        assert_eq!(channels.receivers(), [two, three]);

        channels.hold(two, 6);
        channels.hold(three, 2);
        channels.note(&channel(3, 2, 2));
        [two, three].into_iter().for_each(|to| channels.release(to));
        assert_eq!(channels.receivers(), [two]);
    }
}
