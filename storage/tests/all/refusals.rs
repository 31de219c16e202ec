//! Disks that refuse for minutes, for want of room or of descriptors: everything goes on by itself afterwards, and what
//! was acknowledged is there.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use marchland_storage::checkpoint::{CheckpointHeader, CheckpointOptions, Checkpoints};
use marchland_storage::disk::{Refusal, SimDisk};
use marchland_storage::keyed::{Batch, KeyedNode, KeyedStore, SimKeyedNode};
use marchland_storage::log::{LogOptions, SharedLog};
use marchland_storage::raft_log::{LogEntry, LogOp, RaftLog};
use marchland_types::{GroupId, LogIndex, Position, Term};
use tokio::sync::oneshot;

const GROUP: GroupId = GroupId(0x0600_0001_0000_0001);
const REFUSALS: [Refusal; 2] = [Refusal::Room, Refusal::Descriptors];
const MINUTES: Duration = Duration::from_secs(300);

fn at(index: u64) -> Position {
    Position { term: Term(1), index: LogIndex(index) }
}

#[tokio::test(start_paused = true)]
async fn the_log_goes_on_after_minutes() {
    for refusal in REFUSALS {
        let disk = SimDisk::new(1);
        let options = LogOptions { segment_bytes: 16 * 1024, reserve_bytes: 0, ..LogOptions::default() };
        let (log, writer) = SharedLog::open(disk.clone(), Path::new("/log"), options.clone()).unwrap();
        let writer = tokio::spawn(writer.run_task(|| Duration::from_micros(200)));
        disk.refuse(Some(refusal));
        let mut waiting = Vec::new();
        for index in 0..40 {
            let (done, answer) = oneshot::channel();
            let entries = vec![LogEntry { position: at(index), payload: Bytes::from(vec![1; 1000]) }];
            log.submit(GROUP, LogOp::Append(entries), Box::new(move |result| drop(done.send(result))));
            waiting.push(answer);
        }
        tokio::time::sleep(MINUTES).await;
        assert!(log.room().is_err(), "{refusal:?}");
        disk.refuse(None);
        for answer in waiting {
            tokio::time::timeout(Duration::from_secs(5), answer).await.expect("written by itself").unwrap().unwrap();
        }
        assert!(log.room().is_ok(), "{refusal:?}");
        writer.abort();
        disk.crash(7);
        let (log, _writer) = SharedLog::open(disk, Path::new("/log"), options).unwrap();
        assert_eq!(log.state(GROUP).last, Some(at(39)));
    }
}

#[tokio::test(start_paused = true)]
async fn the_keyed_store_of_a_simulated_node_goes_on_after_minutes() {
    for refusal in REFUSALS {
        let disk = SimDisk::new(1);
        let store = SimKeyedNode::open(disk.clone(), Path::new("/keyed"), None).unwrap().namespace(GROUP);
        let put = |key: u8| Batch { writes: vec![(Bytes::from(vec![key]), Some(Bytes::from_static(b"value")))] };
        store.apply(put(1)).await.unwrap();
        disk.refuse(Some(refusal));
        let task = tokio::spawn({
            let store = store.clone();
            async move {
                store.persist().await.unwrap();
                store.apply(put(2)).await.unwrap();
                store.persist().await.unwrap();
            }
        });
        tokio::time::sleep(MINUTES).await;
        assert_eq!(task.is_finished(), refusal == Refusal::Descriptors, "it needs none to write");
        disk.refuse(None);
        tokio::time::timeout(Duration::from_secs(5), task).await.expect("written by itself").unwrap();
        disk.crash(7);
        let store = SimKeyedNode::open(disk, Path::new("/keyed"), None).unwrap().namespace(GROUP);
        assert_eq!(store.range(b"", b"", 9).await.unwrap().len(), 2, "{refusal:?}");
    }
}

#[test]
fn a_checkpoint_is_refused_as_such_and_taken_later() {
    for refusal in REFUSALS {
        let disk = SimDisk::new(1);
        let checkpoints =
            Checkpoints::open(disk.clone(), Path::new("/checkpoints"), CheckpointOptions::default()).unwrap();
        let write = |index| {
            let header =
                CheckpointHeader { group: GROUP, position: at(index), membership: Bytes::new(), meta: Bytes::new() };
            checkpoints.write(&header, [Bytes::from_static(b"state")])
        };
        write(1).unwrap();
        disk.refuse(Some(refusal));
        let refused = write(2).unwrap_err();
        assert!(refused.is_refusal(), "{refused}");
        disk.refuse(None);
        write(2).unwrap();
        disk.crash(7);
        assert_eq!(checkpoints.latest(GROUP).unwrap().unwrap().header().position, at(2), "{refusal:?}");
    }
}
