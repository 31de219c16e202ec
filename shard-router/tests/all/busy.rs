//! A large group is backed up, counted and copied while all of it changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{FutureExt, TryStreamExt};
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::service_entry::Body;
use marchland_proto::storage::{ServiceBatch, ServiceProgress, ServiceWrite};
use marchland_raft::{Entry, Machine, MachineFault, Payload};
use marchland_router::core::{Key, encode_service_entry};
use marchland_router::{AtCut, KeyedMachine, chunk_records};
use marchland_storage::keyed::{DiskKeyed, DiskKeyedNode, KeyedNode, KeyedOptions, KeyedStore};
use marchland_types::{GroupId, LogIndex, Position, Term, WorldId};

const GROUP: GroupId = GroupId::service(WorldId(1), 1);
/// 84 MB in all.
const LARGE: Shape = Shape { records: 1_200, size_bytes: 70_000 };
const MANY: Shape = Shape { records: 110_000, size_bytes: 1 };

struct Shape {
    records: u32,
    size_bytes: usize,
}

struct Busy {
    machine: Arc<KeyedMachine<DiskKeyed>>,
    node: DiskKeyedNode,
    batch: u64,
    _dir: tempfile::TempDir,
}

impl Busy {
    async fn new() -> Self {
        let _dir = tempfile::tempdir().unwrap();
        let node = DiskKeyedNode::open(&_dir.path().join("keyed"), KeyedOptions::default()).unwrap().node;
        let machine = Arc::new(KeyedMachine::service(GROUP, node.namespace(GROUP)).await.unwrap());
        Self { machine, node, batch: 0, _dir }
    }

    async fn apply(&mut self, cut: u64, writes: Vec<ServiceWrite>) {
        self.batch += 1;
        let progress = Some(ServiceProgress { batch: self.batch, rules_epoch: 0 });
        let batch = Body::Batch(ServiceBatch { progress, cut, writes, ..ServiceBatch::default() });
        let position = Position { term: Term(1), index: LogIndex(self.batch) };
        self.machine
            .apply(vec![Entry { position, payload: Payload::Command(encode_service_entry(0, batch)) }])
            .await
            .unwrap();
    }

    async fn fill(&mut self, shape: &Shape, byte: u8) {
        let value = Some(Bytes::from(vec![byte; shape.size_bytes]));
        for first in (0..shape.records).step_by(100) {
            let write = |number: u32| ServiceWrite { key: number.to_be_bytes().to_vec().into(), value: value.clone() };
            self.apply(0, (first..first + 100).map(write).collect()).await;
        }
    }

    async fn cut(&mut self, cut: u64, since: Option<u64>) -> BoxStream<'static, Result<Piece, MachineFault>> {
        let pieces = self.machine.clone().read_cut(cut.into(), since);
        self.apply(cut, Vec::new()).await;
        pieces
    }
}

/// How many records begin with each byte.
fn tally(records: impl IntoIterator<Item = (Bytes, Bytes)>) -> Vec<(u8, u32)> {
    let mut counts = BTreeMap::new();
    for (_, value) in records.into_iter().filter(|(key, _)| matches!(Key::decode(key), Ok(Key::Service(_)))) {
        *counts.entry(value[0]).or_default() += 1;
    }
    counts.into_iter().collect()
}

fn records(pieces: Vec<Piece>) -> impl Iterator<Item = (Bytes, Bytes)> {
    let chunks =
        pieces.into_iter().filter_map(|piece| if let Piece::Chunk(chunk) = piece { Some(chunk) } else { None });
    chunks.map(|chunk| chunk_records(chunk).unwrap().0).flat_map(|page| page.keys.into_iter().zip(page.values))
}

#[tokio::test]
#[ignore = "runs in .ci/run"]
async fn a_cut_is_read_after_every_record_has_changed() {
    let mut group = Busy::new().await;
    group.fill(&LARGE, 1).await;
    let pieces = group.cut(1, None).await;
    group.fill(&LARGE, 2).await;
    assert_eq!(group.node.groups().await.unwrap(), [GROUP]);
    assert_eq!(tally(records(pieces.try_collect().await.unwrap())), [(1, LARGE.records)]);
}

#[tokio::test]
#[ignore = "runs in .ci/run"]
async fn a_replica_is_copied_after_every_record_has_changed() {
    let mut group = Busy::new().await;
    group.fill(&LARGE, 1).await;
    let snapshot = group.machine.snapshot().await.unwrap();
    group.fill(&LARGE, 2).await;
    let copy = Busy::new().await;
    copy.machine.install(snapshot).await.unwrap();
    assert_eq!(tally(copy.machine.store().range(b"", b"", usize::MAX).await.unwrap()), [(1, LARGE.records)]);
}

#[tokio::test]
#[ignore = "runs in .ci/run"]
async fn a_backup_stays_a_delta_after_many_changes() {
    let mut group = Busy::new().await;
    group.cut(1, Some(0)).await.try_collect::<Vec<_>>().await.unwrap();
    group.fill(&MANY, 1).await;
    let pieces: Vec<_> = group.cut(2, Some(1)).await.try_collect().await.unwrap();
    assert!(matches!(pieces[0], Piece::Changes(changes) if changes.is_delta));
    assert_eq!(tally(records(pieces)), [(1, MANY.records)]);
}

/// A backup reads its groups one after another, and leaves the other streams suspended meanwhile.
#[tokio::test]
async fn entries_are_applied_wherever_the_reader_of_a_cut_is_suspended() {
    const SHAPE: Shape = Shape { records: 3_000, size_bytes: 1 };
    let mut group = Busy::new().await;
    group.fill(&SHAPE, 1).await;
    let mut stream = group.cut(1, None).await;
    let mut pieces = Vec::new();
    loop {
        match stream.try_next().now_or_never().transpose().unwrap() {
            Some(Some(piece)) => pieces.push(piece),
            Some(None) => break,
            None => {
                let applied = tokio::time::timeout(Duration::from_mins(1), group.apply(0, Vec::new())).await;
                applied.expect("the suspended reader blocks the machine");
                tokio::task::yield_now().await;
            }
        }
    }
    assert_eq!(tally(records(pieces)), [(1, SHAPE.records)]);
}

#[tokio::test]
async fn a_replica_that_takes_no_more_backups_forgets_its_changes() {
    let mut group = Busy::new().await;
    for (cut, hours, is_delta) in [(1, 0, false), (2, 24, true), (3, 24 * 11, false)] {
        tokio::time::pause();
        tokio::time::advance(Duration::from_hours(hours)).await;
        tokio::time::resume();
        group.apply(0, Vec::new()).await;
        let pieces: Vec<_> = group.cut(cut, Some(cut - 1)).await.try_collect().await.unwrap();
        assert!(matches!(pieces[0], Piece::Changes(changes) if changes.is_delta == is_delta), "cut {cut}");
    }
}
