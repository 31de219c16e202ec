//! Removes what a failed restore has written, so that it can simply be run again.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use marchland_os as os;

use super::UNFINISHED;

/// A folder as it was before a restore.
pub struct FolderBefore {
    folder: PathBuf,
    entries: BTreeSet<PathBuf>,
    /// The folder and its parents, as far as they did not exist; the innermost first.
    absent: Vec<PathBuf>,
}

fn entries(folder: &Path) -> io::Result<BTreeSet<PathBuf>> {
    match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeSet::new()),
        entries => entries?.map(|entry| Ok(entry?.path())).collect(),
    }
}

impl FolderBefore {
    /// Notes what the folder contains now.
    pub fn note(folder: &Path) -> anyhow::Result<Self> {
        let absent = folder.ancestors().take_while(|path| !path.as_os_str().is_empty() && !path.exists());
        let entries = entries(folder).map_err(|error| anyhow::anyhow!("{}: {error}", folder.display()))?;
        Ok(Self { folder: folder.to_owned(), entries, absent: absent.map(Path::to_owned).collect() })
    }

    /// Counts these entries as new, because the restore writes into them.
    pub(super) fn overwrites(&mut self, names: &[&str]) {
        self.entries.retain(|entry| !names.iter().any(|name| entry.ends_with(name)));
    }

    /// Removes everything new. Returns the restore's error, with what is left if that fails.
    #[must_use]
    pub fn undo(&self, error: anyhow::Error) -> anyhow::Error {
        match self.remove_new() {
            Ok(()) => error,
            Err(why) => error.context(format!("{} holds a partial restore ({why}): remove it", self.folder.display())),
        }
    }

    fn remove_new(&self) -> io::Result<()> {
        let mut new: Vec<_> = entries(&self.folder)?.difference(&self.entries).cloned().collect();
        // The marker goes last, so that no node starts from what a crash leaves here.
        new.sort_by_key(|path| path.ends_with(UNFINISHED));
        for path in new {
            if path.is_dir() { os::remove_dir_all(path) } else { os::remove_file(path) }?;
        }
        self.absent.iter().filter(|path| path.exists()).try_for_each(os::remove_dir)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_restore_wrote_is_removed() {
        let root = tempfile::tempdir().unwrap();
        let [mount, deep] = ["mount", "new/deep"].map(|name| root.path().join(name));
        ["lost+found", "log"].iter().for_each(|name| fs::create_dir_all(mount.join(name)).unwrap());
        for folder in [&mount, &deep] {
            let mut before = FolderBefore::note(folder).unwrap();
            before.overwrites(&["log"]);
            fs::create_dir_all(folder.join("log/segment")).unwrap();
            fs::write(folder.join(UNFINISHED), "").unwrap();
            assert_eq!(before.undo(anyhow::anyhow!("the disk is full")).to_string(), "the disk is full");
        }
        assert_eq!(entries(&mount).unwrap(), [mount.join("lost+found")].into());
        assert_eq!(entries(root.path()).unwrap(), [mount].into());
    }
}
