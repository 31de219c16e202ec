//! Lets far regions sleep on when the map changes.
//!
//! The directory posts every map to every region, because a region takes no message that was sent by a newer map than
//! its own. For a sleeping region whose surroundings stay the same, the pump holds that message back. It is delivered
//! when the region wakes, or with the next one that matters. Nothing here is in a log, or needed for safety.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{ChannelAck, ChannelMessage, Neighbour};
use marchland_raft::Group;
use marchland_region::RegionsService;
use marchland_router::{
    ChannelPump, Deliver, DirectoryService, DueChannels, KeyedMachine, KeyedOutbox, Outbox, OutboxError, PumpOptions,
};
use marchland_storage::keyed::KeyedStore;
use marchland_types::GroupId;
use marchland_types::seam::Clock;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

/// Maps that wait for one region. Then it is woken, so that its channel stays short.
const HELD_MAX: usize = 32;
/// A region wakes long before a player reaches its border.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The regions whose messages are held back.
pub(crate) struct Sleepers {
    regions: RegionsService,
    /// Each with the map epoch of the last message that waits.
    held: Mutex<BTreeMap<GroupId, u64>>,
    /// Something was posted, or one of them woke.
    due: watch::Sender<u64>,
    began_to_hold: Notify,
}

struct Sparing<O> {
    outbox: O,
    channels: DueChannels,
    sleepers: Arc<Sleepers>,
}

impl Sleepers {
    pub(crate) fn new(regions: RegionsService) -> Self {
        Self { regions, held: Mutex::default(), due: watch::Sender::new(0), began_to_hold: Notify::new() }
    }

    fn held(&self) -> MutexGuard<'_, BTreeMap<GroupId, u64>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn sleeps(&self, group: GroupId) -> bool {
        self.regions.region(group).is_some_and(|region| region.facts().asleep)
    }

    /// How many regions of a map need not know it yet.
    pub(crate) fn count(&self, map_epoch: u64, map: &[Neighbour]) -> u32 {
        let held = self.held();
        map.iter().filter(|ground| held.get(&GroupId(ground.group)) == Some(&map_epoch)).count() as u32
    }

    /// Delivers the directory's messages while its replica here leads, until the group stops.
    pub(crate) async fn pump<K: KeyedStore, C: Clock>(
        self: Arc<Self>,
        directory: Arc<DirectoryService<Group, K, C>>,
        machine: Arc<KeyedMachine<K>>,
        delivery: Arc<impl Deliver>,
    ) {
        let (group, mut posted) = (directory.group().id(), machine.posted());
        let outbox =
            Sparing { outbox: KeyedOutbox::new(directory, &machine), channels: machine.due(), sleepers: self.clone() };
        let pump = ChannelPump::new(group, Arc::new(outbox), delivery, PumpOptions::default());
        let mut pump = std::pin::pin!(pump.run(machine.roles()));
        loop {
            let holds = !self.held().is_empty();
            let is_due = tokio::select! {
                biased;
                () = &mut pump => return,
                Ok(()) = posted.changed() => true,
                () = self.began_to_hold.notified(), if !holds => false,
                () = sleep(LOOK_EVERY), if holds => self.release_awake(&machine.due()),
            };
            self.due.send_if_modified(|_| is_due);
        }
    }

    /// Returns whether any region has woken.
    fn release_awake(&self, channels: &DueChannels) -> bool {
        let awake: Vec<_> = self.held().extract_if(.., |group, _| !self.sleeps(*group)).collect();
        awake.iter().for_each(|(group, _)| channels.release(*group));
        !awake.is_empty()
    }

    /// The last of these messages, if none of them concerns the region.
    async fn may_wait<'a>(&self, group: GroupId, messages: &'a [ChannelMessage]) -> Option<&'a ChannelMessage> {
        let last =
            messages.last().filter(|last| matches!(last.body, Some(Body::MapChange(_))) && self.sleeps(group))?;
        let census = timeout(LOOK_EVERY, self.regions.region(group)?.census()).await.ok()?;
        // A split waits for its new region to take a first map, which may equal the one that it was born with.
        let known = census.filter(|census| census.map_epoch.0 > 0)?.map;
        let is_known = |message: &ChannelMessage| match &message.body {
            Some(Body::MapChange(new)) => {
                new.map.len() == known.len() && new.map.iter().all(|ground| known.contains(ground))
            }
            _ => false,
        };
        messages.iter().all(is_known).then_some(last)
    }
}

impl<O: Outbox> Outbox for Sparing<O> {
    fn posted(&self) -> watch::Receiver<u64> {
        self.sleepers.due.subscribe()
    }

    fn posted_to(&self, to: GroupId) -> watch::Receiver<u64> {
        self.outbox.posted_to(to)
    }

    async fn trim(&self) {
        self.outbox.trim().await;
    }

    async fn receivers(&self) -> Result<Vec<GroupId>, OutboxError> {
        self.outbox.receivers().await
    }

    async fn pending(&self, to: GroupId, limit: usize) -> Result<Vec<ChannelMessage>, OutboxError> {
        let messages = self.outbox.pending(to, limit).await?;
        if messages.len() < limit.min(HELD_MAX)
            && let Some(last) = self.sleepers.may_wait(to, &messages).await
        {
            self.sleepers.held().insert(to, last.map_epoch);
            self.sleepers.began_to_hold.notify_one();
            self.channels.hold(to, last.seq);
            return Ok(Vec::new());
        }
        self.sleepers.held().remove(&to);
        self.channels.release(to);
        Ok(messages)
    }

    async fn last_posted(&self, to: GroupId) -> Option<u64> {
        self.outbox.last_posted(to).await
    }

    async fn acked(&self, ack: ChannelAck) -> Result<(), OutboxError> {
        self.outbox.acked(ack).await
    }
}
