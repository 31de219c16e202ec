//! Brings deleted objects back in a bucket with versioning, by removing their delete markers.
//!
//! It never removes a version that holds data, and can be repeated after an interruption.

use std::collections::BTreeMap;
use std::{io, panic, thread};

use ureq::http::Method;

use super::client::Call;
use super::list::{self, Version};
use super::{S3, xml};
use crate::store::{CHUNKS, Store};

/// A writer's marker would only keep clean-ups from freeing the chunks of a backup that has long ended.
const STAYS_DELETED: &str = "writing-";

struct Deleted {
    name: String,
    marker_ids: Vec<String>,
}

pub(super) fn run(store: &S3, since_ms: u64) -> io::Result<usize> {
    let mut histories = BTreeMap::<String, Vec<Version>>::new();
    for (name, version) in list::versions(&store.client, &store.prefix)? {
        histories.entry(name).or_default().push(version);
    }
    let mut chunks = Vec::new();
    let mut manifests = Vec::new();
    for (name, history) in histories {
        let Some(marker_ids) = markers_to_remove(history, since_ms) else { continue };
        // Any other folder belongs to a longer prefix, and so to other backups.
        if name.starts_with(CHUNKS) {
            chunks.push(Deleted { name, marker_ids });
        } else if !name.starts_with(STAYS_DELETED) && !name.contains('/') {
            manifests.push(Deleted { name, marker_ids });
        }
    }
    let count = chunks.len() + manifests.len();
    if count == 0 && never_had_versioning(store) {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "the bucket has no versioning, so deletions are final"));
    }
    // A backup must not be listed before its chunks are back.
    bring_back(store, &chunks)?;
    bring_back(store, &manifests)?;
    Ok(count)
}

/// `None` if the object exists, was already deleted before `since_ms`, or has no data left.
fn markers_to_remove(mut history: Vec<Version>, since_ms: u64) -> Option<Vec<String>> {
    history.iter().find(|it| it.is_latest && it.is_delete_marker)?;
    let written_ms = history.iter().filter(|it| !it.is_delete_marker).map(|it| it.written_ms).max()?;
    // Each repeated deletion adds a marker.
    history.retain(|it| it.is_delete_marker && (it.is_latest || it.written_ms >= written_ms));
    history.sort_by_key(|it| it.is_latest);
    // Some stores record only whole seconds.
    let is_recent = history.iter().all(|it| it.written_ms / 1000 >= since_ms / 1000);
    is_recent.then(|| history.into_iter().map(|it| it.id).collect())
}

/// This only improves a message, so the right to ask is optional.
fn never_had_versioning(store: &S3) -> bool {
    let body = store.client.send(&Call::about_bucket(vec![("versioning", String::new())])).unwrap_or_default();
    xml::parse(&body, &["VersioningConfiguration"]).is_some_and(|it| xml::text(it.root_element(), "Status").is_none())
}

fn bring_back(store: &S3, objects: &[Deleted]) -> io::Result<()> {
    let remove_markers = |object: &Deleted| {
        object.marker_ids.iter().try_for_each(|id| {
            let query = vec![("versionId", id.clone())];
            store.delete(&Call { query, may_wait: true, ..Call::new(Method::DELETE, store.key(&object.name)) })
        })
    };
    thread::scope(|scope| {
        let shares = objects.chunks(objects.len().div_ceil(store.width()).max(1));
        let workers = Vec::from_iter(shares.map(|share| scope.spawn(|| share.iter().try_for_each(remove_markers))));
        workers.into_iter().try_for_each(|worker| worker.join().unwrap_or_else(|cause| panic::resume_unwind(cause)))
    })
}
