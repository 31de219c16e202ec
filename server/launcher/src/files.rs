//! Hashes files, and replaces them atomically.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

use anyhow::Context;
use marchland_os::{self as os, Access};
use ring::digest;

use crate::manifest::Entry;

/// Copies bytes, and returns their number and their SHA-256 in hex.
pub fn copy_hashed(mut from: impl Read, to: &mut impl Write) -> io::Result<(u64, String)> {
    let (mut hash, mut size, mut buffer) = (digest::Context::new(&digest::SHA256), 0, vec![0; 64 * 1024]);
    loop {
        let read = from.read(&mut buffer)?;
        if read == 0 {
            return Ok((size, hex::encode(hash.finish())));
        }
        hash.update(&buffer[..read]);
        to.write_all(&buffer[..read])?;
        size += read as u64;
    }
}

pub fn matches(path: &Path, file: &Entry) -> bool {
    let hashed = || copy_hashed(File::open(path)?, &mut io::sink());
    path.metadata().is_ok_and(|found| found.len() == file.size) && hashed().is_ok_and(|(_, hash)| hash == file.sha256)
}

/// After a crash, the file has either its old content or the new one. Every user can read it, because a web server
/// often runs as another user.
pub fn replace(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    os::publish_file(path, bytes).with_context(|| format!("cannot write {}", path.display()))
}

/// [`replace`] for a secret, which only its owner can read.
pub fn replace_private(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let written = os::replace_file(path, bytes, Access::Private);
    let synced = written.and_then(|()| path.parent().map_or(Ok(()), os::sync_folder));
    synced.with_context(|| format!("cannot write {}", path.display()))
}
