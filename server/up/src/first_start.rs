//! Removes a new cluster that failed to start, so that the corrected command is not refused for having another shape.
//!
//! Only a cluster that this process created and that was never ready is removed. Its folder held nothing before.

use std::path::{Path, PathBuf};

use marchland_os as os;

use super::claim::Claim;
use super::layout::Claimed;

/// The cluster was only slow, or was interrupted. It is kept with its logs, and the next `up` continues it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NotReadyYet(pub(super) String);

/// Undoes the first start when it is dropped, unless it is [kept](Self::keep).
pub(super) struct FirstStart {
    /// Folders of the path that did not exist, the deepest first.
    created: Vec<PathBuf>,
    /// The new cluster's entries, and the lock under which they are removed.
    cluster: Option<(Vec<PathBuf>, Claim)>,
}

impl FirstStart {
    pub(super) fn before(data: &Path) -> Self {
        let missing = data.ancestors().take_while(|folder| folder.symlink_metadata().is_err());
        Self { created: missing.map(Path::to_owned).collect(), cluster: None }
    }

    pub(super) fn claimed(&mut self, claimed: &Claimed) {
        self.cluster = claimed.new_entries();
    }

    pub(super) fn keep(&mut self) {
        self.created.clear();
        self.cluster = None;
    }
}

impl Drop for FirstStart {
    // The error that led here is the one to report, and most of these paths may never have been written.
    fn drop(&mut self) {
        for entry in self.cluster.iter().flat_map(|(entries, _)| entries) {
            let _ = if entry.is_dir() { os::remove_dir_all(entry) } else { os::remove_file(entry) };
        }
        for folder in &self.created {
            // Fails unless it is empty.
            let _ = os::remove_dir(folder);
        }
    }
}
