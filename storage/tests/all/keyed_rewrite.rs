//! A rewrite removes deleted records from the files of both engines, and changes nothing else.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use marchland_storage::keyed::{
    Batch, DiskKeyedNode, KeyedEngine, KeyedError, KeyedNode, KeyedOptions, KeyedStore, Opened, Pairs,
};
use marchland_types::GroupId;

fn open(dir: &Path, engine: KeyedEngine) -> Opened {
    let opened = DiskKeyedNode::open(dir, KeyedOptions { engine, ..KeyedOptions::default() }).unwrap();
    assert_eq!(opened.set_aside, None);
    opened
}

fn close(opened: Opened) {
    drop(opened.node);
    opened.threads.join();
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    dir.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn holds(path: &Path, text: &str) -> bool {
    if path.is_dir() {
        return entries(path).iter().any(|entry| holds(entry, text));
    }
    String::from_utf8_lossy(&fs::read(path).unwrap()).contains(text)
}

async fn write(node: &DiskKeyedNode, group: u64, key: &str, value: Option<&str>) {
    let write = (Bytes::from(key.to_owned()), value.map(|value| Bytes::from(value.to_owned())));
    node.namespace(GroupId(group)).apply(Batch { writes: vec![write] }).await.unwrap();
}

async fn content(node: &DiskKeyedNode, group: u64) -> Pairs {
    node.namespace(GroupId(group)).range(&[], &[], usize::MAX).await.unwrap()
}

#[tokio::test]
async fn deleted_keys_and_values_leave_the_files() {
    for engine in KeyedEngine::ALL {
        let dir = tempfile::tempdir().unwrap();
        let opened = open(dir.path(), engine);
        let (node, store) = (&opened.node, opened.node.namespace(GroupId(1)));
        write(node, 1, "jane@example.org", Some(&"a whisper ".repeat(2_000))).await;
        write(node, 1, "other", Some("kept")).await;
        store.persist().await.unwrap();
        // A backup that was running keeps a before-image of what is deleted.
        let backup = store.snapshot().await.unwrap();
        write(node, 1, "jane@example.org", None).await;
        store.persist().await.unwrap();
        drop(backup);
        assert!(holds(dir.path(), "@example.org") && holds(dir.path(), "a whisper"), "{engine}");

        node.rewrite(0).await.unwrap();
        assert!(!holds(dir.path(), "@example.org") && !holds(dir.path(), "a whisper"), "{engine}");
        assert_eq!(content(node, 1).await, [("other".into(), "kept".into())]);
    }
}

#[tokio::test]
async fn writes_removals_and_snapshots_continue_during_a_rewrite() {
    for engine in KeyedEngine::ALL {
        let dir = tempfile::tempdir().unwrap();
        let opened = open(dir.path(), engine);
        let node = &opened.node;
        let mut model = BTreeMap::new();
        let filler = "x".repeat(900);
        for number in 0..1_500 {
            write(node, 2, &number.to_string(), Some(&filler)).await;
            model.insert(Bytes::from(number.to_string()), Bytes::from(filler.clone()));
        }
        write(node, 1, "copied first", Some("and then removed")).await;
        let before = content(node, 2).await;
        let mut snapshot = node.namespace(GroupId(2)).snapshot().await.unwrap();

        let rewriting = node.clone();
        let rewrite = tokio::spawn(async move { rewriting.rewrite(0).await });
        let mut step = 0_u64;
        while !rewrite.is_finished() {
            step += 1;
            let key = (step * 733 % 1_600).to_string();
            let value = (!step.is_multiple_of(3)).then(|| step.to_string());
            write(node, 2, &key, value.as_deref()).await;
            match value {
                Some(value) => model.insert(key.into(), value.into()),
                None => model.remove(key.as_bytes()),
            };
            // A range read passes the buffered write to the engine.
            node.namespace(GroupId(2)).range(&[], &[], 1).await.unwrap();
            if step == 6 {
                node.remove(GroupId(1)).await.unwrap();
            }
        }
        rewrite.await.unwrap().unwrap();

        let mut seen = Vec::new();
        while let pairs = snapshot.next(usize::MAX).await.unwrap()
            && !pairs.is_empty()
        {
            seen.extend(pairs);
        }
        assert!(seen == before, "{engine}");
        drop(snapshot);
        node.namespace(GroupId(2)).persist().await.unwrap();
        close(opened);
        let node = open(dir.path(), engine).node;
        assert_eq!(node.groups().await.unwrap(), [GroupId(2)], "{engine}");
        assert!(content(&node, 2).await == Vec::from_iter(model), "{engine}");
    }
}

#[tokio::test]
async fn without_room_the_store_continues_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let node = open(dir.path(), KeyedEngine::Redb).node;
    write(&node, 1, "key", Some("value")).await;
    assert!(matches!(node.rewrite(u64::MAX).await, Err(KeyedError::NotRewritten(_))));
    assert_eq!(entries(dir.path()), [dir.path().join("redb")]);
    node.rewrite(0).await.unwrap();
    assert_eq!(content(&node, 1).await, [("key".into(), "value".into())]);
}

/// Performs the renames of a replacement by hand, and starts the store after each number of them.
#[tokio::test]
async fn a_start_finishes_or_abandons_an_interrupted_rewrite() {
    for engine in KeyedEngine::ALL {
        for done in 0.. {
            let temporary = tempfile::tempdir().unwrap();
            let dir = temporary.path().join("keyed");
            let copy = temporary.path().join("copy");
            for (folder, value) in [(&dir, "the old files"), (&copy, "the new files")] {
                let opened = open(folder, engine);
                write(&opened.node, 1, "key", Some(value)).await;
                opened.node.namespace(GroupId(1)).persist().await.unwrap();
                close(opened);
            }
            let name = |path: &Path| path.file_name().unwrap().to_owned();
            let mut renames = vec![(dir.join("copying"), dir.join("copied"))];
            renames.extend(entries(&dir).iter().map(|file| (file.clone(), dir.join("replaced").join(name(file)))));
            renames.push((dir.join("copied"), dir.join("moving")));
            renames
                .extend(entries(&copy).iter().map(|file| (dir.join("moving").join(name(file)), dir.join(name(file)))));
            if done > renames.len() {
                break;
            }
            fs::rename(&copy, dir.join("copying")).unwrap();
            fs::create_dir(dir.join("replaced")).unwrap();
            for (from, to) in &renames[..done] {
                fs::rename(from, to).unwrap();
            }

            let [kept, gone] =
                if done == 0 { ["the old files", "the new files"] } else { ["the new files", "the old files"] };
            let node = open(&dir, engine).node;
            assert_eq!(content(&node, 1).await, [("key".into(), kept.into())], "{engine} after {done} renames");
            assert!(!holds(&dir, gone), "{engine} after {done} renames");
        }
    }
}
