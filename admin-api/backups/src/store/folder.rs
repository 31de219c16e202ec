//! A folder as a store.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use marchland_os::{self as os, Access};
use marchland_types::text;

use super::{CHUNKS, FILE_MAX_MIB, Store};

/// Only its owner can read it, because it has players' accounts.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Store for Folder {
    fn get(&self, name: &str) -> io::Result<Vec<u8>> {
        text::read_at_most(&self.0.join(name), FILE_MAX_MIB)
    }

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let part = if name.starts_with(CHUNKS) {
            // The lock and a width of 1 allow a fixed name, which the next write reclaims after a crash.
            self.0.join(CHUNKS).join("part")
        } else {
            // Scrubs and probes write without the lock.
            os::private_folder().recursive(true).create(&self.0)?;
            self.0.join(format!("part-{}-{name}", std::process::id()))
        };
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

    fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>> {
        let (folder, start) = prefix.rsplit_once('/').unwrap_or(("", prefix));
        let mut names = Vec::new();
        for entry in fs::read_dir(self.0.join(folder))? {
            let entry = entry?;
            let Some(name) = entry.file_name().to_string_lossy().strip_prefix(start).map(str::to_owned) else {
                continue;
            };
            match fs::metadata(entry.path()) {
                // A clean-up has just removed it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                metadata => names.push((name, metadata?.len())),
            }
        }
        Ok(names)
    }

    fn lock(&self) -> io::Result<Option<File>> {
        os::private_folder().recursive(true).create(self.0.join(CHUNKS))?;
        os::lock_file(&self.0.join("lock")).map(Some)
    }
}
