//! Where the files of backups are: a folder, or a bucket. All calls block.

mod folder;
mod s3;

use std::fs::File;
use std::io;
use std::path::Path;

pub(crate) use self::folder::Folder;
pub(crate) use self::s3::S3;
pub use self::s3::{BucketError, split_url};

pub(crate) const CHUNKS: &str = "chunks/";
/// A manifest or a chunk. Those that a backup writes are far smaller.
pub(crate) const FILE_MAX_MIB: u64 = 256;

/// Named files. A write is atomic, and every later read and list sees it.
pub(crate) trait Store: Send + Sync {
    fn get(&self, name: &str) -> io::Result<Vec<u8>>;

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Like `put`, but fails with `AlreadyExists` instead of replacing a file. It makes earlier writes durable first.
    fn commit(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Succeeds if the file does not exist.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// The names that start with `prefix`, without it, each with the file's size in bytes.
    fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>>;

    /// Retries reads for minutes instead of seconds from now on, for a command that would have to start over.
    fn be_patient(&mut self) {}

    /// Brings back the files that a bucket with versioning has marked as deleted at or after this Unix time, and
    /// returns their number.
    fn undelete(&self, _since_ms: u64) -> io::Result<usize> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "only a bucket with versioning keeps deleted files"))
    }

    /// Prepares for writing, and keeps other writers out if the store can.
    fn lock(&self) -> io::Result<Option<File>> {
        Ok(None)
    }

    /// How many calls should run at a time.
    fn width(&self) -> usize {
        1
    }
}

/// Whether a location is meant as a URL. A mistyped one must not silently become a local folder.
#[must_use]
pub fn is_url(location: &Path) -> bool {
    let text = location.to_string_lossy();
    text.contains("://") || text.to_lowercase().starts_with("s3:") || text.starts_with("s3//")
}
