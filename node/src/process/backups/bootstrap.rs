//! Keeps a node from bootstrapping an empty world in place of one whose backups are in its store.
//!
//! `node.world` cannot do that if it was lost with the machine. A store that cannot be read may have such backups, so
//! the node waits for it too. This never delays a node that has data, or that joins a running world.

use std::path::Path;
use std::time::Duration;

use marchland_admin::backup::{Backup, ShelfError};
use marchland_storage::disk::ReadOnlyDisk;
use marchland_storage::folder::FolderOwner;

use super::{Runner, guarded};

const RECHECK_AFTER: Duration = Duration::from_secs(2);

/// Returns when the store has no backup of the world, or when the data folder belongs to a world.
pub(super) fn guard(runner: &Runner, data: &Path) {
    // The node may be writing to the folder, so an error is no answer.
    while FolderOwner::is_new(&ReadOnlyDisk, data).unwrap_or(true) {
        let objection = guarded(|| objection(runner)).unwrap_or_else(|error| {
            Some(format!("its backup store, which must show that this world does not exist yet: {error}"))
        });
        let is_free = objection.is_none();
        runner.state.send_modify(|runs| runs.bootstrap_waits_for = objection);
        if is_free {
            return;
        }
        std::thread::sleep(RECHECK_AFTER);
    }
}

fn objection(runner: &Runner) -> Result<Option<String>, ShelfError> {
    let shelf = &runner.destination.shelf;
    let backups = shelf.named_like(&runner.world).or_else(|_| {
        // Some stores create a bucket with its first object.
        shelf.probe(runner.node)?;
        shelf.named_like(&runner.world)
    })?;
    let Some((number, manifest)) = backups.iter().rfind(|(_, manifest)| !manifest.is_copy) else { return Ok(None) };
    Ok(Some(format!(
        "a restore, because its data folder is empty and {} has this world ({}). Stop the node and run `marchland \
         restore`. To start an empty world instead, set backup.to to another place",
        shelf.location().display(),
        Backup { number: *number, manifest }
    )))
}
