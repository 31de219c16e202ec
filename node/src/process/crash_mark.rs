//! Tells a crash from an orderly stop: the data folder's lock file has one byte from a start until an orderly stop.
//!
//! Only the console depends on the mark, so errors are ignored.

use std::fs::File;
use std::path::Path;

use marchland_proto::cluster::NodeEventKind;
use marchland_storage::disk::LOCK_FILE;

pub(super) struct CrashMark(Option<File>);

impl CrashMark {
    /// The caller must hold the folder's lock.
    pub(super) fn set(data: &Path) -> (Self, NodeEventKind) {
        let file = File::options().write(true).open(data.join(LOCK_FILE)).ok();
        let was_set = file.iter().flat_map(File::metadata).any(|metadata| metadata.len() > 0);
        drop(file.as_ref().map(|file| file.set_len(1)));
        (Self(file), if was_set { NodeEventKind::StartedAfterCrash } else { NodeEventKind::Started })
    }

    pub(super) fn clear(self) {
        drop(self.0.map(|file| file.set_len(0)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mark_that_was_not_cleared_is_a_crash() {
        let data = tempfile::tempdir().unwrap();
        File::create(data.path().join(LOCK_FILE)).unwrap();
        CrashMark::set(data.path()).0.clear();
        assert_eq!(CrashMark::set(data.path()).1, NodeEventKind::Started);
        assert_eq!(CrashMark::set(data.path()).1, NodeEventKind::StartedAfterCrash);
    }
}
