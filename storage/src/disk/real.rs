//! [`RealDisk`]: the machine's own file system.
//!
//! The one place of this crate that touches `std::fs`. `sync_data` is `fdatasync`; folders are synced by `fsync` on a
//! descriptor of their own; a folder is locked by `flock`, which the kernel releases when the process dies, however it
//! dies.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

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

/// Holds a locked folder.
struct RealLock(#[expect(dead_code, reason = "the lock lives as long as the descriptor")] File);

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
        fs::rename(from, to).map_err(|error| at(Path::new(&format!("{} -> {}", from.display(), to.display())))(error))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path).map_err(at(path))
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir).and_then(|folder| folder.sync_all()).map_err(at(dir))
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        let name = std::ffi::CString::new(path.as_os_str().as_bytes())?;
        let mut stat = std::mem::MaybeUninit::<libc::statvfs>::uninit();
        // SAFETY: `name` is a C string and `stat` has room for the answer; it is read only after success.
        let stat = unsafe {
            if libc::statvfs(name.as_ptr(), stat.as_mut_ptr()) != 0 {
                return Err(at(path)(io::Error::last_os_error()));
            }
            stat.assume_init()
        };
        #[allow(clippy::unnecessary_cast, reason = "the widths differ between targets")]
        Ok((stat.f_bavail as u64).saturating_mul(stat.f_frsize as u64))
    }

    fn lock(&self, dir: &Path) -> io::Result<Box<dyn Send + Sync>> {
        let path = dir.join(LOCK_FILE);
        let file =
            OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path).map_err(at(&path))?;
        // SAFETY: the descriptor is open for as long as the call lasts.
        if unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) } != 0 {
            return Err(at(&path)(io::Error::last_os_error()));
        }
        Ok(Box::new(RealLock(file)))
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
        #[cfg(target_os = "linux")]
        // SAFETY: the descriptor is open for as long as the call lasts. The call by number, because the symbol is taken: see
        // `storage/src/keyed/durable.rs`. Whether it works does not matter.
        unsafe {
            libc::syscall(
                libc::SYS_sync_file_range,
                self.0.as_raw_fd(),
                offset as libc::off64_t,
                size_bytes as libc::off64_t,
                libc::SYNC_FILE_RANGE_WRITE,
            );
        }
        #[cfg(not(target_os = "linux"))]
        let _ = (offset, size_bytes);
    }
}
