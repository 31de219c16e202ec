//! [`RealDisk`]: the machine's own file system.
//!
//! On Linux, `sync_data` is `fdatasync`. The system releases a folder's lock when the process ends for any reason.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use marchland_os::{self as os, FileExt};

use super::at_path::at;
use super::{Disk, DiskFile};

/// Name of the file that [`RealDisk::lock`] locks.
pub const LOCK_FILE: &str = "lock";

/// Files of the operating system.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

/// An open file of a [`RealDisk`].
#[derive(Debug)]
pub struct RealFile(File, PathBuf);

impl Disk for RealDisk {
    type File = RealFile;

    fn open(&self, path: &Path) -> io::Result<RealFile> {
        OpenOptions::new()
            .read(true)
            .write(true)
            .open(path)
            .map(|file| RealFile(file, path.to_owned()))
            .map_err(at(path))
    }

    fn create(&self, path: &Path) -> io::Result<RealFile> {
        OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .open(path)
            .map(|file| RealFile(file, path.to_owned()))
            .map_err(at(path))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path).map_err(at(path))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        let paths = fs::read_dir(dir).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut paths: Vec<PathBuf> = paths.map_err(at(dir))?;
        // Within one folder this is the order of the paths, without parsing their components for each comparison.
        paths.sort_unstable_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
        Ok(paths)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        path.try_exists().map_err(at(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        os::rename(from, to).map_err(|error| at(Path::new(&format!("{} -> {}", from.display(), to.display())))(error))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        os::remove_file(path).map_err(at(path))
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        os::sync_folder(dir).map_err(at(dir))
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        os::available_space(path).map_err(at(path))
    }

    fn lock(&self, dir: &Path) -> io::Result<Box<dyn Send + Sync>> {
        let path = dir.join(LOCK_FILE);
        Ok(Box::new(os::lock_file(&path).map_err(at(&path))?))
    }
}

impl DiskFile for RealFile {
    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset).map_err(at(&self.1))
    }

    fn read_exact_at(&self, out: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(out, offset).map_err(at(&self.1))
    }

    fn len(&self) -> io::Result<u64> {
        self.0.metadata().map(|metadata| metadata.len()).map_err(at(&self.1))
    }

    fn set_len(&mut self, size_bytes: u64) -> io::Result<()> {
        self.0.set_len(size_bytes).map_err(at(&self.1))
    }

    fn sync_data(&mut self) -> io::Result<()> {
        self.0.sync_data().map_err(at(&self.1))
    }

    fn begin_writing_back(&self, offset: u64, size_bytes: u64) {
        os::begin_writing_back(&self.0, offset, size_bytes);
    }

    fn drop_cached_pages(&self) {
        os::drop_cached_pages(&self.0);
    }
}
