//! The machine over a store that loses power.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::support::*;
use bytes::Bytes;
use futures::TryStreamExt;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{ChannelMessage, ChannelMessages, DirectoryApplied};
use marchland_raft::{Applied, Machine, Payload, Snapshot, SnapshotBody};
use marchland_router::core::{Key, check, encode_entry};
use marchland_router::{AtCut, KeyedMachine, Records, Registry, restore_records};
use marchland_storage::disk::SimDisk;
use marchland_storage::keyed::{Batch, KeyedStore};
use marchland_types::GroupId;
use proptest::prelude::*;
use prost::Message;

async fn open(disk: &SimDisk) -> TestMachine {
    TestMachine::directory(directory_group(), store(disk), Registry::default()).await.expect("the machine opens")
}

/// A runtime of its own for each case.
fn run<F: Future>(test: F) -> F::Output {
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(test)
}

/// The state after the whole log, applied entry by entry without a fault; and all answers.
async fn undisturbed(log: &[Payload]) -> (std::collections::BTreeMap<Bytes, Bytes>, Vec<Bytes>) {
    let disk = SimDisk::new(1);
    let store = store(&disk);
    let machine = TestMachine::directory(directory_group(), store.clone(), Registry::default()).await.unwrap();
    let mut answers = Vec::new();
    for entry in entries(log, 0) {
        answers.extend(machine.apply(vec![entry]).await.unwrap());
    }
    let records = records(&store).await;
    check(records.clone()).unwrap();
    (records, answers)
}

fn numbers() -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
    proptest::collection::vec(any::<(u8, u8, u8)>(), 1..60)
}

/// Applies a backup's pieces to records, and returns their hash.
fn merge(records: &mut BTreeMap<Bytes, Bytes>, pieces: Vec<Piece>) -> u64 {
    for piece in pieces {
        match piece {
            Piece::Chunk(chunk) => {
                let page = marchland_router::chunk_records(chunk).unwrap().0;
                records.retain(|key, _| !page.removed.contains(key));
                records.extend(page.keys.into_iter().zip(page.values));
            }
            Piece::StateHash(hash) => return hash,
            Piece::Changes(_) | Piece::WorldSection(_) => {}
        }
    }
    panic!("the hash is missing")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// Apply = replay: with batches of any size, persists and power losses anywhere, the state and the answers are the
    /// same.
    #[test]
    fn power_losses_and_batches_do_not_show(
        numbers in numbers(),
        steps in proptest::collection::vec((1usize..12, any::<bool>(), proptest::option::of(any::<u64>())), 1..20),
    ) {
        run(async {
            let log = script(&numbers);
            let (expected, expected_answers) = undisturbed(&log).await;
            let mut disk = SimDisk::new(2);
            let mut machine = open(&disk).await;
            let (mut next, mut persisted) = (0, None);
            for (count, persist, crash) in steps {
                let batch: Vec<_> = entries(&log, next).into_iter().take(count).collect();
                let answers = machine.apply(batch.clone()).await.unwrap();
                assert_eq!(answers[..], expected_answers[next..next + batch.len()]);
                next += batch.len();
                if persist {
                    persisted = machine.persist().await.unwrap().position;
                    assert_eq!(persisted, batch.last().map(|e| e.position).or(persisted));
                }
                if let Some(seed) = crash {
                    drop(machine);
                    let image = disk.copy();
                    image.crash(seed);
                    disk = image;
                    machine = open(&disk).await;
                    let restored = machine.restored().await.unwrap();
                    assert!(restored.position >= persisted, "{restored:?} is before {persisted:?}");
                    next = restored.position.map_or(0, |p| p.index.0 as usize + 1);
                    assert_eq!(restored.position, entries(&log, 0).get(next.wrapping_sub(1)).map(|e| e.position));
                }
            }
            let rest = machine.apply(entries(&log, next)).await.unwrap();
            assert_eq!(rest[..], expected_answers[next..]);
            drop(machine);
            assert_eq!(records(&store(&disk)).await, expected);
        });
    }

    /// Whatever is applied after a cut, by its own entry too, a backup has the records that give the cut's hash.
    #[test]
    fn a_backup_is_the_state_at_its_cut(numbers in numbers(), at in any::<prop::sample::Index>()) {
        const CUT: u64 = 1_000;
        run(async {
            let (mut log, source) = (script(&numbers), Arc::new(open(&SimDisk::new(1)).await));
            let at = 3 + at.index(log.len() - 2);
            source.apply(entries(&log[..at], 0)).await.unwrap();
            let next = source.records().channel(region(1)).await.unwrap().unwrap_or_default().taken_seq + 1;
            let message = |seq, cut| ChannelMessage { from_group: region(1).0, seq, cut, ..ChannelMessage::default() };
            let delivery = Body::Messages(ChannelMessages { messages: vec![message(next, 0), message(next + 1, CUT)] });
            log.insert(at, Payload::Command(encode_entry(2, delivery)));
            let [overtaken, mut pieces, _others @ ..] = [(); 5].map(|()| source.clone().read_cut(CUT.into(), None));
            source.apply(entries(&log, at)).await.unwrap();
            let cut = source.records().cut(CUT.into()).await.unwrap().unwrap();
            assert!(overtaken.try_collect::<Vec<_>>().await.is_err());
            let (target, mut state_hash) = (store(&SimDisk::new(2)), 0_u64);
            while let Some(Piece::Chunk(chunk)) = pieces.try_next().await.unwrap() {
                let restored = restore_records(&target, chunk, &Applied::default()).await.unwrap();
                state_hash = state_hash.wrapping_add(restored);
            }
            assert_eq!(cut.state_hash, state_hash);
            check(records(&target).await).unwrap();
            assert_eq!(Records::new(target).channel(region(1)).await.unwrap().unwrap().taken_seq, next);
        });
    }

    /// Also if the cuts lie inside entries, and more is applied before the reader begins.
    #[test]
    fn a_backup_and_its_deltas_are_the_state_at_the_last_cut(numbers in numbers()) {
        run(async {
            let (script, source) = (script(&numbers), Arc::new(open(&SimDisk::new(1)).await));
            let (mut log, mut merged, mut state_hash) = (script[..3].to_vec(), BTreeMap::new(), 0);
            source.apply(entries(&log, 0)).await.unwrap();
            for (round, part) in (1..).zip(script[3..].chunks(script.len() / 3)) {
                let (at, cut) = (log.len(), round * 1_000);
                let next = source.records().channel(region(1)).await.unwrap().unwrap_or_default().taken_seq + 1;
                let message = |seq, cut| ChannelMessage { from_group: region(1).0, seq, cut, ..Default::default() };
                let messages = vec![message(next, 0), message(next + 1, cut)];
                log.push(Payload::Command(encode_entry(2, Body::Messages(ChannelMessages { messages }))));
                log.extend_from_slice(part);
                let [full, delta] = [None, Some(cut - 1_000)].map(|since| source.clone().read_cut(cut.into(), since));
                source.apply(entries(&log, at)).await.unwrap();
                let (full, delta): (_, Vec<_>) = futures::try_join!(full.try_collect(), delta.try_collect()).unwrap();
                assert!(matches!(delta[0], Piece::Changes(changes) if changes.is_delta == (round > 1)));
                state_hash = merge(&mut merged, delta).wrapping_add(state_hash);
                let mut expected = BTreeMap::new();
                assert_eq!(merge(&mut expected, full), state_hash);
                assert_eq!(merged, expected);
                let late = source.clone().read_cut(cut.into(), None).try_collect::<Vec<_>>().await;
                assert!(late.unwrap_err().reason.contains("took the cut first"));
            }
        });
    }

    /// A snapshot from the middle, while the log goes on, and then the rest = the whole log. It replaces what was
    /// there.
    #[test]
    fn a_snapshot_and_the_tail_are_the_whole_log(
        numbers in numbers(),
        at in any::<prop::sample::Index>(),
        stale in 0usize..4,
    ) {
        run(async {
            let log = script(&numbers);
            let (expected, _) = undisturbed(&log).await;
            let source = open(&SimDisk::new(1)).await;
            let all = entries(&log, 0);
            let at = 1 + at.index(all.len());
            source.apply(all[..at].to_vec()).await.unwrap();
            let snapshot = source.snapshot().await.unwrap();
            assert_eq!(snapshot.applied.position, Some(all[at - 1].position));
            source.apply(all[at..].to_vec()).await.unwrap();

            let disk = SimDisk::new(2);
            let target = open(&disk).await;
            // An older part of the log, which the snapshot replaces.
            target.apply(all[..stale.min(at)].to_vec()).await.unwrap();
            target.install(snapshot).await.unwrap();
            assert_eq!(target.restored().await.unwrap().position, Some(all[at - 1].position));
            target.apply(all[at..].to_vec()).await.unwrap();
            target.persist().await.unwrap();
            drop(target);
            assert_eq!(records(&store(&disk)).await, expected);
        });
    }

    /// A snapshot that was altered or cut anywhere is refused, and nothing of it is there.
    #[test]
    fn damaged_snapshots_change_nothing(
        at in any::<prop::sample::Index>(),
        by in 1u8..,
        cut in any::<bool>(),
        chunk in 1usize..400,
    ) {
        run(async {
            let log = script(&[(0, 1, 1), (1, 2, 2), (6, 1, 1)]);
            let source = open(&SimDisk::new(1)).await;
            source.apply(entries(&log, 0)).await.unwrap();
            let Snapshot { applied, mut body } = source.snapshot().await.unwrap();
            let mut bytes = Vec::new();
            while let Some(chunk) = body.next().await.unwrap() {
                bytes.extend_from_slice(&chunk);
            }
            let disk = SimDisk::new(2);
            let target = open(&disk).await;
            target.apply(entries(&log, 0).into_iter().take(3).collect()).await.unwrap();
            let before = records(&store_of(&target)).await;
            let whole = install(&target, &applied, &bytes, chunk).await;
            // Whole, it is taken, however it is cut into chunks.
            assert!(whole.is_ok(), "{whole:?}");
            let target = open(&SimDisk::new(3)).await;
            target.apply(entries(&log, 0).into_iter().take(3).collect()).await.unwrap();
            let at = at.index(bytes.len());
            if cut {
                bytes.truncate(at);
            } else {
                bytes[at] ^= by;
            }
            assert!(install(&target, &applied, &bytes, chunk).await.is_err());
            assert_eq!(records(&store_of(&target)).await, before);
        });
    }
}

fn store_of(machine: &TestMachine) -> Store {
    machine.store().clone()
}

struct Chunks(std::vec::IntoIter<Bytes>);

impl SnapshotBody for Chunks {
    fn next(&mut self) -> marchland_raft::BoxFuture<'_, Result<Option<Bytes>, marchland_raft::MachineFault>> {
        Box::pin(std::future::ready(Ok(self.0.next())))
    }
}

async fn install(
    machine: &TestMachine,
    applied: &Applied,
    bytes: &[u8],
    chunk: usize,
) -> Result<(), marchland_raft::MachineFault> {
    let chunks: Vec<_> = bytes.chunks(chunk).map(Bytes::copy_from_slice).collect();
    let body = Box::new(Chunks(chunks.into_iter()));
    machine.install(Snapshot { applied: applied.clone(), body }).await
}

#[tokio::test]
async fn snapshots_of_another_group_or_with_more_behind_their_end_are_refused() {
    let source = open(&SimDisk::new(1)).await;
    source.apply(entries(&script(&[(0, 1, 1)]), 0)).await.unwrap();
    let Snapshot { applied, mut body } = source.snapshot().await.unwrap();
    let mut bytes = body.next().await.unwrap().unwrap().to_vec();
    assert!(body.next().await.unwrap().is_none());
    let disk = SimDisk::new(2);
    let other = GroupId::directory(2.into());
    let machine = TestMachine::directory(other, store(&disk), Registry::default()).await.unwrap();
    let refused = install(&machine, &applied, &bytes, 1000).await.unwrap_err();
    assert!(refused.reason.contains("snapshot belongs to directory(1,1)"), "{refused}");
    let machine = open(&disk).await;
    let tail = bytes.clone();
    bytes.extend_from_slice(&tail);
    let refused = install(&machine, &applied, &bytes, 1000).await.unwrap_err();
    assert!(refused.reason.contains("has data after its last frame"), "{refused}");
}

#[tokio::test]
async fn a_second_snapshot_waits_for_the_first() {
    let machine = open(&SimDisk::new(1)).await;
    machine.apply(entries(&script(&[(0, 1, 1)]), 0)).await.unwrap();
    let first = machine.snapshot().await.unwrap();
    let mut second = std::pin::pin!(machine.snapshot());
    tokio::select! {
        biased;
        _ = &mut second => panic!("two views at once"),
        () = tokio::time::sleep(std::time::Duration::from_millis(5)) => {}
    }
    drop(first);
    assert!(second.await.unwrap().applied.position.is_some());
}

#[tokio::test]
async fn newer_formats_damage_and_repeated_entries_stop_the_replica() {
    let disk = SimDisk::new(1);
    let machine = open(&disk).await;
    let all = entries(&script(&[(0, 1, 1)]), 0);
    machine.apply(all.clone()).await.unwrap();
    let again = machine.apply(vec![all[2].clone()]).await.unwrap_err();
    assert!(again.reason.contains("entry 2@1 was delivered again"), "{again}");
    let mut rubbish = all[3].clone();
    rubbish.position.index.0 = 99;
    rubbish.payload = Payload::Command(Bytes::from_static(&[0xff; 5]));
    assert!(machine.apply(vec![rubbish]).await.is_err());
    let store = machine.store().clone();
    let newer = DirectoryApplied { format: 2, ..DirectoryApplied::default() }.encode_to_vec();
    for (bytes, expected) in [(newer, "format 2"), (vec![0xff; 5], "damaged")] {
        store.apply(Batch { writes: vec![(Key::Applied.encode(), Some(bytes.into()))] }).await.unwrap();
        let refused = KeyedMachine::directory(directory_group(), store.clone(), Registry::default())
            .await
            .err()
            .expect("refused");
        assert!(refused.reason.contains(expected), "{refused}");
    }
}
