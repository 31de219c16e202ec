//! Publishes many small files as a few archives.
//!
//! Each published file costs round trips, a record in the directory and a synced write on every node, and a game can
//! have thousands of resources. A file's path decides its archive, so a patch sends only the archives that it changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use marchland_region_core::{Files, hash};

use crate::{Bytes, Message};

/// The name of an archive, before its number.
const PREFIX: &str = "rules.archive.";
const ARCHIVES_MAX: usize = 64;

#[derive(Message, Default)]
struct Archive {
    files: BTreeMap<String, Bytes>,
}

/// The same files as archives, if that gives fewer.
#[must_use]
pub fn to_archives(files: Files) -> Files {
    if files.len() <= ARCHIVES_MAX {
        return files;
    }
    let mut archives = BTreeMap::<u64, Archive>::new();
    for (path, bytes) in files {
        archives.entry(hash(0, path.as_bytes()) % ARCHIVES_MAX as u64).or_default().files.insert(path, bytes);
    }
    archives.into_iter().map(|(number, it)| (format!("{PREFIX}{number:02}"), it.encode().into())).collect()
}

/// Replaces each archive by its files. The error is the name of a damaged one.
pub(super) fn unpack(published: &Arc<Files>) -> Result<Arc<Files>, String> {
    let mut files = Files::new();
    for (path, bytes) in published.iter() {
        if path.starts_with(PREFIX) {
            files.extend(Archive::decode(bytes).map_err(|_| path.clone())?.files);
        } else {
            files.insert(path.clone(), bytes.clone());
        }
    }
    Ok(files.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_file_changes_one_archive() {
        let files = Files::from_iter((0..1000).map(|at| (format!("rules/{at}.tres"), Bytes::from(at.to_string()))));
        let old = to_archives(files.clone());
        assert_eq!((old.len(), &*unpack(&old.clone().into()).unwrap()), (ARCHIVES_MAX, &files));

        let mut changed = files;
        changed.insert("rules/7.tres".into(), "seven".into());
        let mut new = to_archives(changed);
        assert_eq!(new.iter().filter(|(path, bytes)| old[*path] != **bytes).count(), 1);

        new.insert("rules.archive.03".into(), Bytes::from_static(b"\x0a\x7f"));
        assert_eq!(unpack(&new.into()), Err("rules.archive.03".into()));
    }
}
