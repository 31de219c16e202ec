//! The region's ends of its channels: messages from other groups, and its own outbox.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{EdgeToRegion, InspectReply, NodeToEdge};
use marchland_proto::storage::{
    AdminOrder, ChannelAck, ChannelMessage, DetachOrder, Genesis, RegionEntry, Sleep, TickEntry, region_entry,
};
use marchland_raft::{Applied, Entry, Halt, MachineFault, Payload, Role};
use marchland_region_core::{
    Applied as CoreApplied, ApplyFault, Doing, ENTRY_FORMAT, Effects, Game, Region, RegionView, RulesId, TakenCut,
};
use marchland_types::{
    CellId, CharacterId, CutNumber, GroupId, LogIndex, NodeId, Position, RegionId, ReplicaId, SecretTag, Term, Tick, planted,
    point,
};
use prost::Message;
use tokio::sync::{mpsc, oneshot};

use super::Replica;
use super::publish::Source;
use crate::arrivals::{Arrival, Arrivals};
use crate::backlog::Backlog;
use crate::doubt::{Doubt, Suspicion};
use crate::ghosts::GhostPosts;
use crate::hub::{Hub, Stamp};
use crate::orphans::Orphans;
use crate::outlets::{Outlets, Ownership};
use crate::pace::{IDLE, Next, TICK, WATCHED};
use crate::port::{Compared, DeliverOutcome, EdgeId, RegionFacts, RulesFacts, SkippedFact};
use crate::rate::TickRate;
use crate::region_time::RegionTime;
use crate::slot::Fence;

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
        if seq <= taken {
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
        self.region.outbox().filter_map(|(to, mut messages)| messages.next().map(|_| to)).collect()
    }

    pub(crate) fn pending(&self, to: GroupId, limit: usize) -> Vec<ChannelMessage> {
        if !self.is_owner() {
            return Vec::new();
        }
        let channel = self.region.outbox().find(|(receiver, _)| *receiver == to);
        channel.map(|(_, messages)| messages.take(limit).map(|m| (**m).clone()).collect()).unwrap_or_default()
    }

    pub(crate) fn acked(&mut self, ack: ChannelAck) {
        if self.is_owner() {
            self.backlog.ack(ack);
        }
    }
}
