//! Where the files of backups are: a folder, or a bucket. All calls block.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use marchland_os::{self as os, Access};
use marchland_types::text;

pub(super) const CHUNKS: &str = "chunks/";
/// A manifest or a chunk. Those that a backup writes are far smaller.
pub(super) const FILE_MAX_MIB: u64 = 256;

/// Named files. A write is atomic, and every later read and list sees it.
pub(super) trait Store: Send + Sync {
    fn get(&self, name: &str) -> io::Result<Vec<u8>>;

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Like `put`, but fails with `AlreadyExists` instead of replacing a file. It makes earlier writes durable first.
    fn commit(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Succeeds if the file does not exist.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// The names that start with `prefix`, without it.
    fn list(&self, prefix: &str) -> io::Result<Vec<String>>;

    /// Prepares for writing, and keeps other writers out if the store can.
    fn lock(&self) -> io::Result<Option<File>> {
        Ok(None)
    }

    /// How many calls should run at a time.
    fn width(&self) -> usize {
        1
    }
}

/// Only its owner can read it, because it has players' accounts.
pub(super) struct Folder(pub(super) PathBuf);

impl Store for Folder {
    fn get(&self, name: &str) -> io::Result<Vec<u8>> {
        text::read_at_most(&self.0.join(name), FILE_MAX_MIB)
    }

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        // The lock and a width of 1 allow a fixed name, which the next write reclaims after a crash.
        let part = self.0.join(CHUNKS).join("part");
        let mut file = os::write_options(Access::Private).create(true).truncate(true).open(&part)?;
        let written = file.write_all(bytes).and_then(|()| file.sync_data());
        drop(file);
        written.and_then(|()| os::rename(&part, self.0.join(name))).inspect_err(|_| drop(os::remove_file(&part)))
    }

    fn commit(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        if self.0.join(name).try_exists()? {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        os::sync_folder(&self.0.join(CHUNKS))?;
        self.put(name, bytes)?;
        // A backup that is reported as not created must not be found later.
        os::sync_folder(&self.0).inspect_err(|_| drop(self.remove(name)))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        match os::remove_file(self.0.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            // A manifest must not come back after its chunks are gone.
            Ok(()) if !name.starts_with(CHUNKS) => os::sync_folder(&self.0),
            removed => removed,
        }
    }

    fn list(&self, prefix: &str) -> io::Result<Vec<String>> {
        let (folder, start) = prefix.rsplit_once('/').unwrap_or(("", prefix));
        let mut names = Vec::new();
        for entry in fs::read_dir(self.0.join(folder))? {
            names.extend(entry?.file_name().to_string_lossy().strip_prefix(start).map(str::to_owned));
        }
        Ok(names)
    }

    fn lock(&self) -> io::Result<Option<File>> {
        os::private_folder().recursive(true).create(self.0.join(CHUNKS))?;
        os::lock_file(&self.0.join("lock")).map(Some)
    }
}

/// Whether a location is meant as a URL. A mistyped one must not silently become a local folder.
#[must_use]
pub fn is_url(location: &Path) -> bool {
    let text = location.to_string_lossy();
    text.contains("://") || text.to_lowercase().starts_with("s3:") || text.starts_with("s3//")
}
