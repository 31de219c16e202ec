//! Polls files to detect when one is saved.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

/// When each file was saved last, in milliseconds since 1970. One that is not there is 0.
#[derive(Debug, Default)]
pub(super) struct Files(BTreeMap<PathBuf, u64>);

impl Files {
    /// Looks at these files. If one is another than the last time, it returns when the newest of them was saved.
    pub(super) fn look(&mut self, paths: &[PathBuf]) -> Option<u64> {
        let now: BTreeMap<_, _> = paths.iter().map(|path| (path.clone(), saved_ms(path))).collect();
        let before = std::mem::replace(&mut self.0, now);
        // One that was not looked at before, such as one that the last build was the first to read, is no change.
        let is_new = |(path, saved_ms): &(&PathBuf, &u64)| before.get(*path).is_some_and(|before| before != *saved_ms);
        self.0.iter().filter(is_new).map(|(_, saved_ms)| *saved_ms).max()
    }
}

fn saved_ms(path: &PathBuf) -> u64 {
    let saved = std::fs::metadata(path).and_then(|file| file.modified()).ok();
    saved.and_then(|at| at.duration_since(UNIX_EPOCH).ok()).map_or(0, |since| since.as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_change_is_seen_once_and_with_its_time() {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["a.rs", "b.rs"].map(|name| folder.path().join(name));
        let save = |path: &PathBuf, seconds: u64| {
            let file = File::create(path).unwrap();
            file.set_modified(UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
        };
        save(&paths[0], 5);
        let mut files = Files::default();
        assert_eq!(files.look(&paths[..1]), None);
        assert_eq!(files.look(&paths), None, "another file to look at");
        save(&paths[0], 7);
        save(&paths[1], 9);
        assert_eq!([files.look(&paths), files.look(&paths)], [Some(9_000), None]);
        std::fs::remove_file(&paths[1]).unwrap();
        assert_eq!([files.look(&paths), files.look(&paths)], [Some(0), None]);
    }
}
