//! A service group's replica: its log, its records and its channels. The node runs the game's handlers on top of it.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::cluster::{InspectReply, SeedCharactersReply, SeedCharactersRequest, TakeCutReply};
use marchland_proto::codes::Code;
use marchland_proto::storage::service_entry::Body;
use marchland_proto::storage::{ChannelAck, Cut, ServiceBatch, ServiceProgress, VaultAnswer};
use marchland_raft::{BoxFuture, Group, RaftNode};
use marchland_router_core::{Key, encode_service_entry};
use marchland_storage::keyed::{KeyedStore, Pairs};
use marchland_types::seam::Clock;
use marchland_types::{CutNumber, GroupId, ReplicaId};

use crate::channels::delivery::Deliver;
use crate::channels::outbox::{KeyedOutbox, KeyedService};
use crate::channels::pump::ChannelPump;
use crate::directory::OpenDirectoryError;
use crate::keyed::inspect::{self, Audited, cut_reply};
use crate::keyed::machine::KeyedMachine;
use crate::keyed::orders::{OrderError, Orders};
use crate::keyed::records::{ReadError, Records};
use crate::options::{DirectoryOptions, PumpOptions};

/// One replica of a service group.
pub struct ServiceGroup<K, C> {
    orders: Orders<Group, C>,
    machine: Arc<KeyedMachine<K>>,
    records: Records<K>,
}

impl<K: KeyedStore, C: Clock> ServiceGroup<K, C> {
    /// Opens the replica on this node. A store that lost its records is filled from `peers` first.
    pub async fn open(
        raft: &RaftNode,
        id: GroupId,
        store: K,
        clock: C,
        peers: &[ReplicaId],
    ) -> Result<Self, OpenDirectoryError> {
        let machine = Arc::new(KeyedMachine::service(id, store).await?);
        let group = raft.rebuild_group(id, machine.clone(), peers).await?;
        Ok(Self {
            orders: Orders::new(id, group, clock, DirectoryOptions::default()),
            records: machine.records(),
            machine,
        })
    }

    /// The raft group.
    pub fn group(&self) -> &Group {
        &self.orders.group
    }

    /// Its state machine.
    pub fn machine(&self) -> &Arc<KeyedMachine<K>> {
        &self.machine
    }

    /// The last batch that was applied here.
    pub async fn progress(&self) -> Result<ServiceProgress, ReadError> {
        Ok(self.records.read(Key::Progress).await?.unwrap_or_default())
    }

    /// One of the game's records.
    pub async fn get(&self, key: &Bytes) -> Result<Option<Bytes>, ReadError> {
        self.records.bytes(&Key::Service(key.clone())).await
    }

    /// Several of the game's records, in one trip to the store.
    pub async fn get_many(&self, keys: Vec<Bytes>) -> Result<Vec<Option<Bytes>>, ReadError> {
        let keys: Vec<_> = keys.into_iter().map(|key| Key::Service(key).encode()).collect();
        Ok(self.machine.store().get_many(&keys).await?)
    }

    /// The game's first `limit` records with keys from `from` up to `to`.
    pub async fn range(&self, from: &Bytes, to: &Bytes, limit: usize) -> Result<Pairs, ReadError> {
        let [from, to] = [from, to].map(|key| Key::Service(key.clone()).encode());
        let pairs = self.machine.store().range(&from, &to, limit).await?;
        Ok(pairs.into_iter().map(|(key, value)| (key.slice(1..), value)).collect())
    }

    /// Commits a batch, and returns the group's cut number. After an error the batch may or may not be applied.
    pub async fn commit(&self, now_ms: u64, batch: ServiceBatch) -> Result<CutNumber, OrderError> {
        let entry = encode_service_entry(now_ms, Body::Batch(batch));
        let answer: VaultAnswer = self.orders.order(true, |_| entry.clone()).await?;
        if answer.code == 0 { Ok(CutNumber(answer.cut)) } else { Err(OrderError::Unknown(answer.reason)) }
    }

    async fn order(&self, body: Body) -> Result<VaultAnswer, OrderError> {
        // Two cuts without a number are two cuts.
        let repeatable = !matches!(&body, Body::Cut(cut) if cut.number == 0);
        self.orders.order(repeatable, |now_ms| encode_service_entry(now_ms, body.clone())).await
    }

    /// Delivers the group's messages while this replica leads, until the group stops.
    pub async fn pump<D: Deliver>(self: Arc<Self>, delivery: Arc<D>) {
        let outbox = Arc::new(KeyedOutbox::new(self.clone(), &self.machine));
        ChannelPump::new(self.orders.id, outbox, delivery, PumpOptions::for_services()).run(self.machine.roles()).await;
    }
}

impl<K: KeyedStore, C: Clock> KeyedService for ServiceGroup<K, C> {
    type Store = K;

    fn records(&self) -> &Records<K> {
        &self.records
    }

    async fn acknowledge(&self, ack: ChannelAck) -> Result<Result<(), String>, OrderError> {
        let answer = self.order(Body::Ack(ack)).await?;
        Ok(if answer.code == 0 { Ok(()) } else { Err(answer.reason) })
    }
}

impl<K: KeyedStore, C: Clock> Audited for ServiceGroup<K, C> {
    fn take_cut(&self, number: CutNumber) -> BoxFuture<'_, TakeCutReply> {
        Box::pin(async move {
            let taken = self.order(Body::Cut(Cut { number: number.0, now_ms: 0 })).await;
            cut_reply(&self.records, taken.map(|answer| (answer.code, answer.reason, answer.cut))).await
        })
    }

    fn last_cut(&self) -> BoxFuture<'_, CutNumber> {
        Box::pin(inspect::last_cut(&self.records))
    }

    fn inspect(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply> {
        Box::pin(inspect::plain(self.orders.id, &self.records, cut))
    }

    fn seed(&self, _: SeedCharactersRequest, _: Bytes) -> BoxFuture<'_, SeedCharactersReply> {
        let reason = format!("{} stores no characters", self.orders.id);
        Box::pin(std::future::ready(SeedCharactersReply { code: Code::Refused as u32, reason, ..Default::default() }))
    }
}
