//! Drives a [rewrite](crate::keyed::rewrite) in short requests to the engine's thread.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::{DiskKeyedNode, Worker, lock};
use crate::disk::{Disk, RealDisk, create_dir_synced};
use crate::keyed::open::{fault, open_map};
use crate::keyed::rewrite::{COPYING, abandoned, adopt_copy, remove_leftovers};
use crate::keyed::{KeyedError, KeyedOptions, sled_map};
use crate::patience::Patience;

/// Between two steps. It leaves the engine's thread and the disk mostly to the world.
const PAUSE: Duration = Duration::from_millis(10);

pub(super) async fn run(node: &DiskKeyedNode, reserve_bytes: u64) -> Result<(), KeyedError> {
    // A caller that stopped waiting may have left a copy.
    clean_up(node).await?;
    let rewritten = copy_and_replace(node, reserve_bytes).await;
    rewritten.and(clean_up(node).await)
}

async fn copy_and_replace(node: &DiskKeyedNode, reserve_bytes: u64) -> Result<(), KeyedError> {
    let (dir, options) = (node.dir.clone(), node.options);
    node.ask(move |worker| begin(worker, &dir, options)).await?;
    loop {
        let (dir, patience) = (node.dir.clone(), node.used.0.clone());
        let step = move |worker: &mut Worker| {
            let free_bytes = RealDisk.free_bytes(&dir).map_err(abandoned)?;
            if free_bytes < reserve_bytes {
                return Err(abandoned("the disk has no room for a second copy of it; free some space"));
            }
            let is_complete = worker.engine.map.copy_more()?;
            if is_complete {
                replace(worker, &dir, options, &patience)?;
            }
            Ok(is_complete)
        };
        if node.ask(step).await? {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn begin(worker: &mut Worker, dir: &Path, options: KeyedOptions) -> Result<(), KeyedError> {
    worker.flush_all()?;
    worker.engine.clear_dropped_snapshots()?;
    // The store must not wait for a full disk on behalf of its copy.
    let impatient = Patience::default();
    impatient.end();
    let copying = dir.join(COPYING);
    create_dir_synced(&RealDisk, &copying).map_err(abandoned)?;
    let copy = open_map(&copying, options, false, &impatient).map_err(KeyedError::from).map_err(abandoned)?;
    worker.engine.map.begin_copy(copy);
    Ok(())
}

/// It must run in the request that completed the copy, so that no write falls between the two.
fn replace(worker: &mut Worker, dir: &Path, options: KeyedOptions, patience: &Patience) -> Result<(), KeyedError> {
    let mut durable = lock(&worker.durable);
    *durable = None;
    worker.engine.map.replace(|| {
        let adopt = || {
            sled_map::wait_released(&dir.join(sled_map::DATA_FILE))?;
            sled_map::wait_released(&dir.join(COPYING).join(sled_map::DATA_FILE))?;
            adopt_copy(dir)
        };
        patience.insist("replace the keyed store's files", adopt).map_err(fault(dir))?;
        let (map, reopened) = open_map(dir, options, false, patience)?;
        *durable = Some(reopened);
        Ok(map)
    })
}

/// Deleting a large file takes long, so that runs on a thread of its own.
#[allow(clippy::disallowed_methods, reason = "the simulator has another store")]
async fn clean_up(node: &DiskKeyedNode) -> Result<(), KeyedError> {
    // This fails after a fault, which can have left a replacement that the next start must finish.
    let drop_copy = |worker: &mut Worker| {
        worker.engine.map.drop_copy();
        Ok(())
    };
    node.ask(drop_copy).await?;
    let dir = Arc::clone(&node.dir);
    tokio::task::spawn_blocking(move || remove_leftovers(&dir)).await.map_err(abandoned)?.map_err(abandoned)
}
