//! Messages within a region that wait for the steps of a later tick.
//!
//! While any wait, all later ones queue behind them, so they keep their order.

use bytes::Bytes;
use marchland_region_core::{Lane, World};

use super::Carrier;
use crate::data::Stored;
use crate::effort::has_steps;
use crate::mail::envelope::Envelope;
use crate::{Ctx, Error, Message};

/// Beyond either, a message is returned or retried as if a channel were full.
const BATCHES_MAX: usize = 4096;
const OVERDUE_MAX_BYTES: usize = 8 * 1024 * 1024;

#[derive(Message, Default)]
#[message(name = "MarchlandOverdue")]
pub(crate) struct Overdue {
    /// Oldest first. Each is an encoded [`Batch`], because a resource is copied whenever it changes.
    batches: Vec<Bytes>,
}

/// What is left of the messages that one call from the engine has caused.
#[derive(Message)]
struct Batch {
    /// How many it has caused in all, so that handlers which answer each other forever still reach their limit.
    sent: u64,
    envelopes: Vec<Envelope>,
}

impl Batch {
    fn stored(bytes: &[u8]) -> Self {
        Self::decode(bytes).expect("the queue decodes what it encoded")
    }
}

impl Overdue {
    fn batches(world: &World) -> &[Bytes] {
        world.resource::<Stored<Self>>().map_or(&[], |overdue| &overdue.0.batches)
    }

    pub(crate) fn is_empty(world: &World) -> bool {
        Self::batches(world).is_empty()
    }

    /// Timers wait from here on, which leaves the rest of the queue to calls and to other regions.
    pub(crate) fn is_long(world: &World) -> bool {
        let batches = Self::batches(world);
        batches.len() >= BATCHES_MAX / 4 || size_of_all(batches) >= OVERDUE_MAX_BYTES / 4
    }

    pub(crate) fn envelopes(world: &World) -> impl Iterator<Item = Envelope> {
        Self::batches(world).iter().flat_map(|batch| Batch::stored(batch).envelopes)
    }
}

fn size_of_all(batches: &[Bytes]) -> usize {
    batches.iter().map(Bytes::len).sum()
}

impl Ctx<'_> {
    fn overdue_mut(&mut self) -> &mut Vec<Bytes> {
        &mut self.raw.resource_mut(|| Stored(Overdue::default())).expect("the framework registers it").0.batches
    }

    /// Delivers the messages that committed handlers have sent within this region, or queues them.
    pub(crate) fn deliver_all(&mut self) {
        if self.outbox.is_empty() {
            return;
        }
        if self.is_skipping || self.is_abandoned() {
            return self.deliver_at_once();
        }
        if Overdue::is_empty(&self.raw) {
            self.deliver_while_steps_last();
        }
        if !self.outbox.is_empty() {
            self.queue_outbox();
        }
    }

    /// For messages that cannot wait. They get the steps of systems.
    pub(crate) fn deliver_at_once(&mut self) {
        while let Some(envelope) = self.outbox.pop_front() {
            self.deliver(envelope);
        }
    }

    fn deliver_while_steps_last(&mut self) {
        self.in_lane(Lane::Messages, |ctx| {
            while has_steps(&ctx.raw, Lane::Messages)
                && let Some(envelope) = ctx.outbox.pop_front()
            {
                ctx.deliver(envelope);
            }
        });
    }

    fn take_batch(&mut self) -> Bytes {
        Batch { sent: self.sent as u64, envelopes: self.outbox.drain(..).collect() }.encode().into()
    }

    fn queue_outbox(&mut self) {
        let batches = Overdue::batches(&self.raw);
        if batches.len() >= BATCHES_MAX || size_of_all(batches) >= OVERDUE_MAX_BYTES {
            while let Some(envelope) = self.outbox.pop_front() {
                self.fail(envelope, &Error::Congested);
            }
            return;
        }
        let batch = self.take_batch();
        self.overdue_mut().push(batch);
        self.set_alarm(Some(self.now()));
    }

    /// Runs in each tick. The outbox must be empty.
    pub(crate) fn deliver_overdue(&mut self) {
        if Overdue::is_empty(&self.raw) {
            return;
        }
        let mut batches = std::mem::take(self.overdue_mut()).into_iter();
        while let Some(Batch { sent, envelopes }) = batches.next().map(|batch| Batch::stored(&batch)) {
            self.sent = sent as usize;
            self.outbox.extend(envelopes);
            if self.is_abandoned() {
                self.deliver_at_once()
            } else {
                self.deliver_while_steps_last()
            }
            if !self.outbox.is_empty() {
                *self.overdue_mut() = [self.take_batch()].into_iter().chain(batches).collect();
                return self.set_alarm(Some(self.now()));
            }
        }
    }
}
