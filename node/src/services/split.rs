//! Gives half of a service group's keys to a new group, while they are in use. See `docs/design/services.md`.
//!
//! ```text
//! parent:  copying ───────▶ copied ── pauses until its channels are empty ──▶ deleting ──▶ whole
//!             │ pages          │ and every later write       │ handover          │ forwarded messages
//! child:      ▼ stores         ▼ stores                      ▼ serves            ▼
//! ```
//!
//! All of it travels in one channel, and each step commits with a batch, so any leader can continue.

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::split_message::What;
use marchland_proto::storage::{
    ServiceSetup, ServiceWrite, SplitFence, SplitHandover, SplitMessage, SplitPhase, SplitRecords,
};
use marchland_region_core::service::{Pairs, Share, Space, fence, split_message};
use marchland_types::{GroupId, GroupKind, planted};
use prost::Message;
use tokio::time::Instant;

use super::batch::Batch;
use super::leader::Interrupted;
use super::records::after;
use crate::seams::Seams;

/// With the size of a page, this allows 25,000 records or 25 MB a second.
pub(super) const STEP_EVERY: Duration = Duration::from_millis(5);
const PAGE_RECORDS: usize = 128;
const PAGE_BYTES: usize = 128 * 1024;
/// The copy waits while the child is this many messages behind.
const UNTAKEN_MAX: usize = 64;
/// A pause usually takes a tick or two. If a receiver has just failed, the group serves again and tries later.
const PAUSE_MAX: Duration = Duration::from_secs(1);
const PAUSE_AGAIN_AFTER: Duration = Duration::from_secs(3);

/// A leader's progress towards the handover. It is not stored, so a failure cannot leave a group paused.
#[derive(Default)]
pub(super) enum Drain {
    #[default]
    Idle,
    /// No pause begins until every receiver has shown that it works, by taking the message with this number.
    Probing {
        posted: Vec<(GroupId, u64)>,
        not_before: Instant,
    },
    Paused {
        until: Instant,
    },
}

fn fence_key(sender: GroupId) -> Bytes {
    Space::Fence.key(&[&sender.0.to_be_bytes()])
}

impl<S: Seams> Batch<'_, S> {
    fn child(&self) -> GroupId {
        self.sibling(self.split.child)
    }

    /// Takes the parent's next step, before any job of the batch. Returns whether further steps remain.
    pub(super) async fn tend_split(&mut self, setup: ServiceSetup, drain: &mut Drain) -> Result<bool, Interrupted> {
        let untaken = self.leader.group.machine().due().untaken(self.child());
        match self.split.phase() {
            SplitPhase::Whole => {
                let is_parent = self.layout().parent_of(setup.groups) == Some(self.own().serial());
                if !is_parent || self.split.groups >= setup.groups {
                    return Ok(false);
                }
                self.split.child = setup.groups;
                self.split.from = Space::State.key(&[]);
                self.split.set_phase(SplitPhase::Copying);
            }
            SplitPhase::Copying if untaken.clone().count() < UNTAKEN_MAX => self.copy_page().await?,
            SplitPhase::Copied => self.drain(drain).await?,
            // Until the child's acknowledgement is logged with its cut, `verify` may count the goods here.
            SplitPhase::Deleting if self.channel(self.child()).await?.acked_seq >= self.split.handover_seq => {
                self.delete_page().await?;
            }
            SplitPhase::Copying | SplitPhase::Deleting => {}
        }
        Ok(true)
    }

    /// The stored records at the cursor, which moves past them. The page is empty at the start of `end`.
    async fn next_page(&mut self, end: Space) -> Result<Pairs, Interrupted> {
        let mut page = self.leader.group.range(&self.split.from, &end.key(&[]), PAGE_RECORDS).await?;
        let mut size_bytes = 0;
        page.retain(|(_, value)| {
            size_bytes += value.len();
            size_bytes - value.len() < PAGE_BYTES
        });
        if let Some((key, _)) = page.last() {
            self.split.from = after(key);
        }
        Ok(page)
    }

    async fn copy_page(&mut self) -> Result<(), Interrupted> {
        let page = self.next_page(Space::Fence).await?;
        if page.is_empty() {
            self.split.set_phase(SplitPhase::Copied);
        }
        self.copy(page.into_iter().map(|(key, value)| (key, Some(value))))
    }

    /// Keeps the child's copy current. It must follow the last job of the batch.
    pub(super) fn mirror_writes(&mut self) -> Result<(), Interrupted> {
        // Planted: the child keeps each record as it was when its page was copied.
        let is_copied = matches!(self.split.phase(), SplitPhase::Copying | SplitPhase::Copied);
        if is_copied && !planted!("split-not-mirrored") { self.copy(self.writes.0.clone()) } else { Ok(()) }
    }

    fn copy(&mut self, writes: impl IntoIterator<Item = (Bytes, Option<Bytes>)>) -> Result<(), Interrupted> {
        let services = self.leader.services()?;
        let share = Share::of_child(&self.split);
        let mut writes = writes.into_iter().filter(|(key, _)| share.concerns(services.placement_of(key))).peekable();
        while writes.peek().is_some() {
            let mut records = SplitRecords::default();
            let mut size_bytes = 0;
            while let Some((key, value)) = writes.next_if(|_| size_bytes < PAGE_BYTES) {
                let write = ServiceWrite { value: value.and_then(|value| share.of(services, &key, value)), key };
                size_bytes += write.encoded_len();
                records.writes.push(write);
            }
            self.post(self.child(), split_message(What::Records(records)));
        }
        Ok(())
    }

    /// A key's next message leaves from the child, so all its earlier ones must have arrived.
    async fn drain(&mut self, drain: &mut Drain) -> Result<(), Interrupted> {
        let channels = self.leader.group.machine().due();
        let now = Instant::now();
        let waiting = Vec::from_iter(channels.receivers().into_iter().map(|to| (to, channels.untaken(to).start)));
        match drain {
            // Planted: the handover does not wait for the parent's messages.
            _ if waiting.is_empty() || planted!("split-not-drained") => {
                self.split.handover_seq = self.channel(self.child()).await?.posted_seq + 1;
                self.split.groups = self.split.child;
                // Timers come first, because every look for due ones has to skip them.
                self.split.from = Space::Timer.key(&[]);
                self.split.set_phase(SplitPhase::Deleting);
                let handover = SplitHandover { now_ms: self.now_ms, rules_epoch: self.progress.rules_epoch };
                self.post(self.child(), split_message(What::Handover(handover)));
                self.has_other_keys = true;
            }
            Drain::Idle => *drain = Drain::Probing { posted: waiting, not_before: now },
            Drain::Probing { posted, not_before } => {
                if now >= *not_before && posted.iter().all(|(to, seq)| !channels.untaken(*to).contains(seq)) {
                    *drain = Drain::Paused { until: now + PAUSE_MAX };
                }
            }
            Drain::Paused { until } if now >= *until => {
                *drain = Drain::Probing { posted: waiting, not_before: now + PAUSE_AGAIN_AFTER };
            }
            Drain::Paused { .. } => {}
        }
        Ok(())
    }

    async fn delete_page(&mut self) -> Result<(), Interrupted> {
        let has_wrapped = self.split.from < Space::Timer.key(&[]);
        let page = self.next_page(if has_wrapped { Space::Timer } else { Space::Fence }).await?;
        if page.is_empty() {
            self.split.from = Space::State.key(&[]);
            self.split.set_phase(if has_wrapped { SplitPhase::Whole } else { SplitPhase::Deleting });
        }
        for (key, value) in page {
            let own = Share::of_parent(&self.split).of(self.leader.services()?, &key, value.clone());
            self.writes.0.extend((own != Some(value)).then_some((key, own)));
        }
        Ok(())
    }

    /// Returns false, without an effect, if the message must come again.
    pub(super) fn take_split_message(&mut self, message: SplitMessage) -> bool {
        match message.what {
            Some(What::Records(records)) => {
                self.size_bytes += records.encoded_len();
                self.writes.0.extend(records.writes.into_iter().map(|write| (write.key, write.value)));
            }
            // A key must not meet rules that are older than its own.
            Some(What::Handover(handover)) if handover.rules_epoch > self.progress.rules_epoch => return false,
            Some(What::Handover(handover)) => {
                self.split.groups = self.own().serial();
                self.now_ms = self.now_ms.max(handover.now_ms);
                self.has_other_keys = true;
            }
            Some(What::Fence(SplitFence { sender, child })) if child == self.own().serial() => {
                self.writes.0.insert(fence_key(GroupId(sender)), Some(Bytes::from_static(&[1])));
            }
            Some(What::Fence(SplitFence { sender, child })) => {
                self.post(self.sibling(child), fence(GroupId(sender), child));
            }
            None => {}
        }
        true
    }

    /// The group through which `sender` reached the keys of `to` before that existed, unless it is one of the two.
    fn former_way(&self, sender: GroupId, to: GroupId) -> Option<GroupId> {
        if to.kind() != Some(GroupKind::Service) {
            return None;
        }
        let parent = self.layout().parent_of(to.serial())?;
        Some(self.sibling(parent)).filter(|parent| ![*parent, to].contains(&sender))
    }

    /// Whether a sender's first message could overtake one that the parent has yet to forward.
    pub(super) async fn lacks_fence(&self, sender: GroupId) -> Result<bool, Interrupted> {
        // Planted: a new group takes direct messages at once.
        let needs_fence = self.former_way(sender, self.own()).is_some() && !planted!("split-not-fenced");
        Ok(needs_fence && self.leader.group.get(&fence_key(sender)).await?.is_none())
    }

    /// Adds a fence for each group that gets its first message from this batch.
    pub(super) async fn add_fences(&mut self) -> Result<(), Interrupted> {
        let mut receivers = self.receivers();
        // A parent has a lower number, so it is checked after its fence was added.
        while let Some(to) = receivers.pop_last() {
            if let Some(parent) = self.former_way(self.own(), to)
                && self.channel(to).await?.posted_seq == 0
            {
                self.post(parent, fence(self.own(), to.serial()));
                receivers.insert(parent);
            }
        }
        Ok(())
    }
}
