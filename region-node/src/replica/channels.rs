//! The region's ends of its channels: messages from other groups, and its own outbox.

use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{ChannelAck, ChannelMessage, GameMessage};
use marchland_region_core::Game;
use marchland_region_core::service::MESSAGE_CODE;
use marchland_types::{CutNumber, GroupId, GroupKind};
use tokio::sync::oneshot;

use super::Replica;
use crate::port::DeliverOutcome;

/// Deliveries that wait for their commit, over all senders.
const DELIVERIES_MAX: usize = 1024;

impl<G: Game> Replica<G> {
    /// Queues messages of another group; the receiver is told the number up to which they are committed.
    pub(crate) fn deliver(
        &mut self,
        messages: Vec<ChannelMessage>,
    ) -> Result<oneshot::Receiver<(u64, CutNumber)>, DeliverOutcome> {
        if !self.is_owner() {
            return Err(DeliverOutcome::NotOwner(self.leader()));
        }
        let Some(last) = messages.last() else { return Err(DeliverOutcome::Taken(0, CutNumber(0))) };
        let (from, seq) = (GroupId(last.from_group), last.seq);
        let taken = self.region.taken_from(from);
        if seq <= taken && self.hold.is_none() {
            return Err(DeliverOutcome::Taken(taken, self.region.cut_number()));
        }
        if self.deliveries.values().map(Vec::len).sum::<usize>() >= DELIVERIES_MAX {
            return Err(DeliverOutcome::Busy);
        }
        let (tell, told) = oneshot::channel();
        self.deliveries.entry(from).or_default().push((seq, tell));
        for message in messages {
            self.backlog.message(message);
        }
        Ok(told)
    }

    pub(super) fn tell_deliveries(&mut self) {
        let cut = self.region.cut_number();
        for (from, waiting) in &mut self.deliveries {
            let taken = self.region.taken_from(*from);
            let mut index = 0;
            while index < waiting.len() {
                if waiting[index].0 <= taken {
                    // The sender may have stopped waiting.
                    let _ = waiting.swap_remove(index).1.send((taken, cut));
                } else {
                    waiting.retain(|(_, teller)| !teller.is_closed());
                    index += 1;
                }
            }
        }
        self.deliveries.retain(|_, waiting| !waiting.is_empty());
    }

    pub(crate) fn receivers(&self) -> Vec<GroupId> {
        if !self.is_owner() {
            return Vec::new();
        }
        let first = self.region.outbox().filter_map(|(to, mut messages)| Some((to, messages.next()?.seq)));
        first.filter(|(to, seq)| *seq <= self.deliverable_to(*to)).map(|(to, _)| to).collect()
    }

    /// The number of the last message to a group that is not withheld.
    fn deliverable_to(&self, group: GroupId) -> u64 {
        self.hold.as_ref().map_or(u64::MAX, |hold| hold.deliverable_to(group))
    }

    pub(crate) fn pending(&self, to: GroupId, limit: usize) -> Vec<ChannelMessage> {
        if !self.is_owner() {
            return Vec::new();
        }
        let channel = self.region.outbox().find(|(receiver, _)| *receiver == to);
        let last = self.deliverable_to(to);
        let messages = channel.into_iter().flat_map(|(_, messages)| messages).take_while(|it| it.seq <= last);
        messages.take(limit).map(|message| self.explained(to, (**message).clone())).collect()
    }

    /// A service group logs only the effects of a message, so two owners may send it with different texts.
    fn explained(&self, to: GroupId, mut message: ChannelMessage) -> ChannelMessage {
        if to.kind() == Some(GroupKind::Service)
            && let Some(Body::Game(game @ GameMessage { code: MESSAGE_CODE, .. })) = &mut message.body
            && let Some(body) = self.region.game().services().and_then(|services| services.explain(&game.body))
        {
            game.body = body;
        }
        message
    }

    pub(crate) fn last_posted(&self, to: GroupId) -> Option<u64> {
        let (_, messages) = self.region.outbox().find(|(receiver, _)| *receiver == to)?;
        messages.last().map(|message| message.seq)
    }

    pub(crate) fn acked(&mut self, ack: ChannelAck) {
        if self.is_owner() {
            self.backlog.ack(ack);
        }
    }
}
