//! The cache in front of the keyed engines saves trips, and changes no result.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_storage::keyed::{Batch, DiskKeyedNode, KeyedNode, KeyedOptions, KeyedStore, Opened};
use marchland_types::GroupId;

fn open(dir: &tempfile::TempDir) -> Opened {
    let options = KeyedOptions { cache_bytes: 1 << 20, ..KeyedOptions::default() };
    DiskKeyedNode::open(&dir.path().join("keyed"), options).unwrap()
}

fn key(number: u64) -> Bytes {
    number.to_be_bytes().to_vec().into()
}

#[tokio::test]
async fn a_busy_record_stays_cached_while_others_come_and_go() {
    let dir = tempfile::tempdir().unwrap();
    let node = open(&dir).node;
    let store = node.namespace(GroupId(1));
    assert_eq!(store.get_many(&[key(0), key(1)]).await.unwrap(), [None, None]);
    for number in 1..=1_000 {
        store.apply(Batch { writes: vec![(key(number), Some(vec![1; 856].into()))] }).await.unwrap();
        store.get(&key(0)).await.unwrap();
    }
    assert!((6..=11).contains(&node.trips()), "{} trips for a megabyte", node.trips());
    assert_eq!((store.cached(&key(0)), store.cached(&key(1))), (Some(None), None));
}

#[tokio::test]
async fn reads_are_current_despite_evictions_removals_and_a_concurrent_reader() {
    let dir = tempfile::tempdir().unwrap();
    let Opened { node, threads, .. } = open(&dir);
    let mut models = [BTreeMap::new(), BTreeMap::new()];
    for step in 0..3_000_u64 {
        let random = step.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 20;
        let (group, written, read) = (GroupId(random % 2), key(random % 211), key(random / 211 % 211));
        let (store, model) = (node.namespace(group), &mut models[group.0 as usize]);
        let value = (step % 5 != 0).then(|| Bytes::from(key(step).repeat(300)));
        // The engine fetches the old value while the new one is written.
        let batch = Batch { writes: vec![(written.clone(), value.clone())] };
        tokio::try_join!(store.get(&written), store.apply(batch)).unwrap();
        match value {
            Some(value) => model.insert(written.clone(), value),
            None => model.remove(&written),
        };
        if step % 1_100 == 1_099 {
            node.remove(group).await.unwrap();
            model.clear();
        }
        for key in [written, read] {
            assert_eq!(store.get(&key).await.unwrap().as_ref(), model.get(&key), "step {step}");
        }
    }
    drop(node);
    threads.join();
    let node = open(&dir).node;
    for (group, model) in (0..).zip(models) {
        assert!(node.namespace(GroupId(group)).range(b"", b"", usize::MAX).await.unwrap() == Vec::from_iter(model));
    }
}
