//! Which channels of a keyed group have messages to deliver. The state machine keeps this in memory, so that the pump
//! need not read every channel after each post.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_proto::storage::{ChannelAck, DirectoryChannel};
use marchland_types::GroupId;
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use tokio::sync::watch;

/// Taken messages that may stay in a channel. They count towards its limit.
const UNTRIMMED_MAX: u64 = CHANNEL_MESSAGES_MAX as u64 / 8;

/// The receivers with unacknowledged messages. Clones share them.
#[derive(Clone, Default)]
pub struct DueChannels(Arc<Mutex<BTreeMap<GroupId, Channel>>>);

#[derive(Default)]
struct Channel {
    /// The number of the last message.
    posted: watch::Sender<u64>,
    acked_seq: u64,
    /// The receiver's last acknowledgement, which may not be in the log yet.
    taken: ChannelAck,
    /// Acknowledgements are not deferred until this message is trimmed.
    urgent_seq: u64,
    is_held: bool,
}

impl Channel {
    fn untaken(&self) -> Range<u64> {
        self.acked_seq.max(self.taken.seq) + 1..*self.posted.borrow() + 1
    }
}

impl DueChannels {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, Channel>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts again from all channels of a store.
    pub(crate) fn reset(&self, channels: &[DirectoryChannel]) {
        self.lock().clear();
        for channel in channels {
            self.note(channel);
        }
    }

    /// Takes in a channel that has changed.
    pub(crate) fn note(&self, stored: &DirectoryChannel) {
        let (to, mut channels) = (GroupId(stored.group), self.lock());
        if stored.posted_seq <= stored.acked_seq && channels.get(&to).is_none_or(|it| it.posted.is_closed()) {
            channels.remove(&to);
            return;
        }
        let channel = channels.entry(to).or_default();
        channel.acked_seq = stored.acked_seq;
        if channel.posted.send_if_modified(|last| std::mem::replace(last, stored.posted_seq) != stored.posted_seq) {
            channel.is_held = false;
        }
    }

    /// The receivers that have messages to take and are not held, in the order of their ids.
    #[must_use]
    pub fn receivers(&self) -> Vec<GroupId> {
        self.lock().iter().filter(|(_, it)| !it.is_held && !it.untaken().is_empty()).map(|(to, _)| *to).collect()
    }

    pub(crate) fn posted(&self, to: GroupId) -> watch::Receiver<u64> {
        self.lock().entry(to).or_default().posted.subscribe()
    }

    /// The numbers of the messages that a receiver is not known to have taken.
    #[must_use]
    pub fn untaken(&self, to: GroupId) -> Range<u64> {
        self.lock().get(&to).map_or(0..0, Channel::untaken)
    }

    pub(crate) fn mark_urgent(&self, to: GroupId, seq: u64) {
        self.lock().entry(to).and_modify(|it| it.urgent_seq = it.urgent_seq.max(seq));
    }

    /// Remembers an acknowledgement for [`DueChannels::deferred`]. Returns false if it must be committed now.
    pub(crate) fn defer(&self, ack: ChannelAck) -> bool {
        let mut channels = self.lock();
        let Some(channel) = channels.get_mut(&GroupId(ack.from_group)) else { return false };
        let untaken = channel.untaken();
        let may_wait =
            channel.urgent_seq <= channel.acked_seq && ack.seq < untaken.end.min(channel.acked_seq + UNTRIMMED_MAX);
        if may_wait && ack.seq >= untaken.start {
            channel.taken = ack;
        }
        may_wait
    }

    /// The acknowledgements that are not in the log yet.
    #[must_use]
    pub fn deferred(&self) -> Vec<ChannelAck> {
        self.lock().values().filter(|it| it.taken.seq > it.acked_seq).map(|it| it.taken).collect()
    }

    /// Whether the log has this acknowledgement, or a later one.
    pub(crate) fn is_logged(&self, ack: &ChannelAck) -> bool {
        self.lock().get(&GroupId(ack.from_group)).is_none_or(|it| it.acked_seq >= ack.seq)
    }

    /// Leaves a receiver out until it is released, or has a message after number `seq`.
    pub fn hold(&self, to: GroupId, seq: u64) {
        self.lock().entry(to).and_modify(|it| it.is_held |= *it.posted.borrow() == seq);
    }

    /// Undoes [`DueChannels::hold`].
    pub fn release(&self, to: GroupId) {
        self.lock().entry(to).and_modify(|it| it.is_held = false);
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
