//! Counts the runs of transitions and the trips to a real store's thread. Neither may grow with the size of an entry.

use crate::support::*;
use bytes::Bytes;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    Admit, ChannelAck, ChannelMessage, ChannelMessages, DirectoryAnswer, DirectoryCounters, SignInOrder, SignIns,
    UpkeepOrder, VaultSeed, Withdraw, channel_message, vault_entry,
};
use marchland_raft::{Machine, Payload};
use marchland_router::core::{Key, REQUESTS_KEPT, encode_entry, encode_vault_entry, skeleton_hashes};
use marchland_router::{DirectoryView, KeyedMachine, Registry};
use marchland_storage::keyed::{Batch, DiskKeyed, DiskKeyedNode, KeyedNode, KeyedOptions, KeyedStore};
use marchland_types::GroupId;
use prost::Message;

struct Meter {
    node: DiskKeyedNode,
    machine: KeyedMachine<DiskKeyed>,
    log: Vec<Payload>,
    _dir: tempfile::TempDir,
}

impl Meter {
    async fn of(group: GroupId) -> Self {
        let _dir = tempfile::tempdir().unwrap();
        let node = DiskKeyedNode::open(&_dir.path().join("keyed"), KeyedOptions::default()).unwrap().node;
        let machine = match group == directory_group() {
            true => KeyedMachine::directory(group, node.namespace(group), Registry::default()).await,
            false => KeyedMachine::vault(group, node.namespace(group)).await,
        };
        Self { node, machine: machine.unwrap(), log: Vec::new(), _dir }
    }

    /// A world of 65 regions that indexes look-alike names.
    async fn directory() -> Self {
        let mut meter = Self::of(directory_group()).await;
        meter.cost([Body::Genesis(genesis(65)), Body::Upkeep(UpkeepOrder::default())]).await;
        meter
    }

    /// Applies one batch. Returns the runs and the trips.
    async fn apply(&mut self, commands: impl IntoIterator<Item = Bytes>) -> ((u64, u64), Vec<Bytes>) {
        let (from, runs, trips) = (self.log.len(), self.machine.runs(), self.node.trips());
        self.log.extend(commands.into_iter().map(Payload::Command));
        let answers = self.machine.apply(entries(&self.log, from)).await.unwrap();
        ((self.machine.runs() - runs, self.node.trips() - trips), answers)
    }

    async fn cost(&mut self, bodies: impl IntoIterator<Item = Body>) -> (u64, u64) {
        let (cost, answers) = self.apply(bodies.into_iter().map(|body| encode_entry(1, body))).await;
        for answer in answers.into_iter().map(|answer| DirectoryAnswer::decode(answer).unwrap()) {
            assert!(answer.code == 0 && answer.each.iter().all(|each| each.code == 0), "{answer:?}");
        }
        cost
    }

    /// Leaves only these records in the cache, and those that nearly every entry reads.
    async fn evict_all_but(&self, keys: impl IntoIterator<Item = Key>) {
        let store = self.machine.store();
        store.install(store.snapshot().await.unwrap()).await.unwrap();
        let keys: Vec<_> = keys.into_iter().chain([Key::World, Key::Counters]).map(|key| key.encode()).collect();
        store.get_many(&keys).await.unwrap();
    }
}

fn sign_ins(count: u64, request_id: u64) -> Body {
    let order = |name: String| {
        let Body::SignIn(order) = sign_in_order(&name, &name, request_id) else { unreachable!() };
        SignInOrder { skeletons: skeleton_hashes(&name), ..order }
    };
    Body::SignIns(SignIns { orders: (0..count).map(|number| order(format!("name{number}"))).collect() })
}

#[tokio::test]
async fn an_entry_of_sign_ins_takes_at_most_three_trips() {
    for count in [1, 64] {
        let mut meter = Meter::directory().await;
        assert_eq!(meter.cost([sign_ins(count, 1)]).await, (3, 2), "new characters");
        // In a world of some age, each sign-in also removes the oldest kept answer.
        let counters = meter.machine.records().counters().await.unwrap();
        let aged = DirectoryCounters { requests_end: REQUESTS_KEPT, ..counters }.encode_to_vec().into();
        meter.machine.store().apply(Batch { writes: vec![(Key::Counters.encode(), Some(aged))] }).await.unwrap();
        meter.evict_all_but([]).await;
        assert_eq!(meter.cost([sign_ins(count, 2)]).await, (4, 3), "returning characters");
        assert_eq!(meter.machine.records().counters().await.unwrap().requests_begin, count);
    }
}

#[tokio::test]
async fn crossings_share_their_trips() {
    let mut meter = Meter::directory().await;
    meter.cost([sign_ins(64, 1)]).await;
    meter.evict_all_but([]).await;
    let report = |id| if let Body::Message(report) = location(65, id, id, 2) { report } else { unreachable!() };
    let messages = (1..=64).map(report).collect();
    assert_eq!(meter.cost([Body::Messages(ChannelMessages { messages })]).await, (3, 2), "one delivery");

    meter.evict_all_but((1..=65).map(region).map(Key::Channel)).await;
    assert_eq!(meter.cost((1..=64).map(|id| location(id, 1, id.into(), 3))).await, (2 * 64, 1), "an entry each");
    let ack = Body::Ack(ChannelAck { from_group: region(65).0, seq: 64, cut: 0 });
    assert_eq!(meter.cost([location(2, 2, 1, 4), ack]).await, (2, 0), "cached records");
}

#[tokio::test]
async fn a_vault_sends_characters_to_many_regions_after_one_trip() {
    let mut meter = Meter::of(vault(1)).await;
    let seed = VaultSeed { first: 1, count: 64, vaults: 1, record: "record".into() };
    meter.apply([encode_vault_entry(1, vault_entry::Body::Seed(seed))]).await;
    meter.evict_all_but([]).await;
    let withdraw = |id: u64| {
        let admit = Some(Admit { character: id, epoch: 1, ..Admit::default() });
        let body = Some(channel_message::Body::Withdraw(Withdraw { to_group: region(id as u32).0, admit }));
        ChannelMessage { from_group: directory_group().0, seq: id, body, ..ChannelMessage::default() }
    };
    let delivery = vault_entry::Body::Messages(ChannelMessages { messages: (1..=64).map(withdraw).collect() });
    assert_eq!(meter.apply([encode_vault_entry(1, delivery)]).await.0, (2, 1));
    assert_eq!(meter.machine.due().receivers().len(), 64);
}

#[tokio::test]
async fn the_checks_before_a_sign_in_take_one_trip() {
    let mut meter = Meter::directory().await;
    meter.cost([sign_ins(1, 1)]).await;
    meter.evict_all_but([Key::Operations]).await;
    let (view, before) = (DirectoryView::new(meter.machine.store().clone()), meter.node.trips());
    assert!(view.has_name("name0").await.unwrap());
    assert_eq!(meter.node.trips() - before, 1);
}

#[tokio::test]
async fn a_page_of_operations_crosses_gaps_in_few_trips() {
    let meter = Meter::directory().await;
    let writes = [3, 4, 20_000, 20_001].map(|id| (Key::Operation(id).encode(), Some(Bytes::new()))).into();
    meter.machine.store().apply(Batch { writes }).await.unwrap();
    let view = DirectoryView::new(meter.machine.store().clone());
    let before = meter.node.trips();
    assert_eq!(view.operation_ids(20_000, 2).await.unwrap(), [20_000, 4]);
    assert!(meter.node.trips() - before < 20);
    assert_eq!(view.operation_ids(20_001, 9).await.unwrap(), [20_001, 20_000, 4, 3]);
}
