//! What a machine can deny a process: open files, the right time, room on a disk.

use std::collections::BTreeSet;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

/// Attempts to take what is free on a disk that others write to.
const FILL_ATTEMPTS: u32 = 100;

/// The library that gives a process another clock, if it is installed: Debian's package `faketime`.
#[must_use]
pub fn libfaketime() -> Option<PathBuf> {
    let folders = std::fs::read_dir("/usr/lib").ok()?.flatten();
    folders.map(|folder| folder.path().join("faketime/libfaketime.so.1")).find(|library| library.is_file())
}

/// Changes the soft limit of open files of a running process, and returns the one before.
pub fn limit_open_files(pid: u32, soft: libc::rlim_t) -> anyhow::Result<libc::rlim_t> {
    let pid = i32::try_from(pid)?;
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: `limit` is valid for writes for the whole call.
    let got = unsafe { libc::prlimit(pid, libc::RLIMIT_NOFILE, std::ptr::null(), &raw mut limit) };
    ensure!(got == 0, "cannot read the limit of {pid}: {}", std::io::Error::last_os_error());
    let wanted = libc::rlimit { rlim_cur: soft, ..limit };
    // SAFETY: `wanted` is valid for reads for the whole call.
    let set = unsafe { libc::prlimit(pid, libc::RLIMIT_NOFILE, &raw const wanted, std::ptr::null_mut()) };
    ensure!(set == 0, "cannot set the limit of {pid}: {}", std::io::Error::last_os_error());
    Ok(limit.rlim_cur)
}

/// The limit of open files under which a running process can open `free` more. New files get the lowest numbers that
/// are not in use.
pub fn limit_that_leaves(pid: u32, free: usize) -> anyhow::Result<libc::rlim_t> {
    let open = std::fs::read_dir(format!("/proc/{pid}/fd")).with_context(|| format!("process {pid}"))?;
    let open: BTreeSet<libc::rlim_t> =
        open.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
    (0..).filter(|number| !open.contains(number)).nth(free).context("no number is free")
}

/// Fills the disk that has `filler`, except for `left_bytes`, as if a program had written that much.
pub fn fill_disk(filler: &Path, left_bytes: u64) -> anyhow::Result<()> {
    // The file only grows if it can: a disk that is emptied first gives its node room for a moment.
    if filler.exists() && free_bytes(filler)? <= left_bytes {
        drain_disk(filler)?;
    }
    let file = File::options().create(true).append(true).open(filler)?;
    let mut error = std::io::Error::other("never tried");
    for _ in 0..FILL_ATTEMPTS {
        let take_bytes = free_bytes(filler)?.checked_sub(left_bytes).context("the disk is fuller already")?;
        // A failed attempt keeps what it has allocated, and fallocate refuses a length of 0.
        if take_bytes == 0 {
            return Ok(());
        }
        let end = file.metadata()?.len() as libc::off_t;
        // SAFETY: plain system call on a file that is open.
        if unsafe { libc::fallocate(file.as_raw_fd(), 0, end, take_bytes as libc::off_t) } == 0 {
            return Ok(());
        }
        error = std::io::Error::last_os_error();
        // Another process has written to the disk meanwhile.
        if error.raw_os_error() != Some(libc::ENOSPC) {
            break;
        }
    }
    Err(error).with_context(|| format!("cannot fill {}", filler.display()))
}

fn free_bytes(file: &Path) -> anyhow::Result<u64> {
    let path = std::ffi::CString::new(file.as_os_str().as_bytes())?;
    // SAFETY: a plain structure of numbers, filled by the call; the string ends with a zero and lives over it.
    unsafe {
        let mut stat: libc::statvfs = std::mem::zeroed();
        ensure!(libc::statvfs(path.as_ptr(), &mut stat) == 0, "statvfs: {}", std::io::Error::last_os_error());
        Ok(stat.f_bavail * stat.f_frsize)
    }
}

/// Makes room again.
pub fn drain_disk(filler: &Path) -> anyhow::Result<()> {
    match std::fs::remove_file(filler) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}
