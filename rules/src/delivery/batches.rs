//! Records on their way from a region to a built-in service. They are stored with the transaction that they describe,
//! and sent in batches, so a tick never waits for the service.

use std::time::Duration;

use marchland_region_core::World;

use super::to_service::Room;
use crate::data::Stored;
use crate::mail::Mail;
use crate::{Bytes, Ctx, Message};

/// A region that falls asleep is woken to send its batches.
const SEND_WITHIN: Duration = Duration::from_secs(1);
const BUSY_FROM_PLAYERS: usize = 8;

/// An encoded message whose only field is a list of records.
#[derive(Message)]
pub(crate) struct Packed {
    records: u32,
    pub(crate) body: Bytes,
}

impl Packed {
    /// Each takes its service a few reads and writes.
    pub(crate) const RECORDS_MAX: usize = 64;
    /// A message that is kept must fit into a row.
    pub(crate) const MAX_BYTES: usize = 16 * 1024;

    pub(crate) fn is_full(&self) -> bool {
        self.records as usize >= Self::RECORDS_MAX || self.body.len() >= Self::MAX_BYTES
    }

    /// Adds an encoded list of one record to the last batch, or to a new one.
    pub(crate) fn add(batches: &mut Vec<Self>, record: &[u8]) {
        match batches.last_mut() {
            // Encoded lists can be concatenated.
            Some(last) if !last.is_full() => {
                *last = Self { records: last.records + 1, body: [&last.body[..], record].concat().into() };
            }
            Some(_) | None => batches.push(Self { records: 1, body: Bytes::copy_from_slice(record) }),
        }
    }
}

/// A resource with the batches that a region has not sent yet, oldest first.
pub(crate) trait Batches: Message + Default {
    fn batches(&self) -> &[Packed];

    fn batches_mut(&mut self) -> &mut Vec<Packed>;

    /// The messages that deliver one batch.
    fn mails(ctx: &Ctx<'_>, batch: &Packed) -> Vec<Mail>;

    fn waiting(world: &World) -> &[Packed] {
        world.resource::<Stored<Self>>().map_or(&[], |stored| stored.0.batches())
    }
}

impl Ctx<'_> {
    pub(crate) fn batches_mut<B: Batches>(&mut self) -> &mut B {
        &mut self.raw.resource_mut(|| Stored(B::default())).expect("its feature registers it").0
    }

    /// Records were added.
    pub(crate) fn send_batches_soon<B: Batches>(&mut self) {
        // Neither kind of region keeps its timers.
        if self.raw.is_spare() || self.raw.is_pooled() {
            self.send_batches::<B>(true);
        } else {
            self.set_alarm(Some(self.now() + SEND_WITHIN));
        }
    }

    /// A busy region waits until they are due or one is full, because each sending makes every service group commit.
    pub(crate) fn send_batches<B: Batches>(&mut self, are_due: bool) {
        let waiting = B::waiting(&self.raw).len();
        if !are_due && waiting == 1 && self.raw.session_count() >= BUSY_FROM_PLAYERS {
            return;
        }
        let sent = (0..waiting).take_while(|at| self.send_batch::<B>(*at)).count();
        if sent > 0 {
            self.batches_mut::<B>().batches_mut().drain(..sent);
        }
        self.set_alarm((sent < waiting).then(|| self.now() + SEND_WITHIN));
    }

    /// Sends all messages for one batch, or none.
    fn send_batch<B: Batches>(&mut self, at: usize) -> bool {
        let mails = B::mails(self, &B::waiting(&self.raw)[at]);
        // The second limit is far enough above the first for all of them.
        mails.iter().all(|mail| self.has_room_at(mail.hash(), Room::Kept))
            && mails.iter().all(|mail| self.post_mail(mail, Room::Game).is_ok())
    }
}
