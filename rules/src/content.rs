//! Files that are compiled into a game.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// A map or a table. [`content!`](crate::content) makes one.
#[derive(Clone, Copy, Debug)]
pub struct Content {
    /// The path that errors name. Its extension selects the format.
    pub path: &'static str,
    /// The file as it was saved.
    pub bytes: &'static [u8],
}

/// Compiles a file into the game: `content!("content/map.tmx")`. The path is relative to the game's `Cargo.toml`.
#[macro_export]
macro_rules! content {
    ($path:literal) => {
        $crate::Content { path: $path, bytes: include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", $path)) }
    };
}

/// Keeps a file for as long as the process lives, because the API takes it as `&'static`.
///
/// Each distinct value is kept once, so loading a game again costs nothing. Handlers must not call this.
pub fn keep_bytes(bytes: &[u8]) -> &'static [u8] {
    static KEPT: Mutex<BTreeSet<&'static [u8]>> = Mutex::new(BTreeSet::new());
    let mut kept = KEPT.lock().unwrap_or_else(PoisonError::into_inner);
    let known = kept.get(bytes).copied().unwrap_or_else(|| bytes.to_vec().leak());
    kept.insert(known);
    known
}

/// The same for a name or a path.
#[must_use]
pub fn keep(name: &str) -> &'static str {
    str::from_utf8(keep_bytes(name.as_bytes())).expect("it has the bytes of a string")
}

/// Resolves `..` without the file system.
pub(crate) fn normalised(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).fold(PathBuf::new(), |mut path, part| {
        if part != Component::ParentDir || !path.pop() {
            path.push(part);
        }
        path
    })
}

pub(crate) fn is_same_path(first: &str, second: &str) -> bool {
    normalised(first.as_ref()) == normalised(second.as_ref())
}
