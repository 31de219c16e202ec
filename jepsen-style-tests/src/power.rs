//! Power cuts: an ext4 file system in a file, shut down by the kernel in an instant, without flushing anything.
//!
//! What was not synced is gone, as with a real cut, while the rest of the machine goes on. It takes root, loop devices
//! and ext4; where one of them is missing, [`permitted`] says which, and the test is reported as skipped.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use crate::host::{drain_disk, fill_disk};
use crate::run::unmount_below;

/// `EXT4_IOC_SHUTDOWN`.
const SHUTDOWN: libc::c_ulong = 0x8004_587d;
/// Stop at once; the journal is not flushed either.
const NO_LOG_FLUSH: u32 = 2;
/// Sparse: takes only what is written.
const SIZE_BYTES: u64 = 1 << 30;

/// A file system that can lose its power.
pub struct Disk {
    image: PathBuf,
    mount: PathBuf,
}

/// Whether this machine allows power cuts; otherwise why not. `folder` is used for the trial.
pub fn permitted(folder: &Path) -> Result<(), String> {
    // SAFETY: plain system call without arguments.
    if unsafe { libc::geteuid() } != 0 {
        return Err("needs root".into());
    }
    let disk = Disk::make(&folder.join("trial.img"), &folder.join("trial")).map_err(|e| format!("{e:#}"))?;
    disk.cut().map_err(|e| format!("{e:#}"))?;
    drop(disk);
    std::fs::remove_file(folder.join("trial.img")).map_err(|e| e.to_string())
}

impl Disk {
    /// Makes a file system in `image` and mounts it on `mount`, whose contents it takes along.
    pub fn make(image: &Path, mount: &Path) -> anyhow::Result<Self> {
        Self::make_with(image, mount, &[])
    }

    /// The same with more options for `mkfs.ext4`.
    pub fn make_with(image: &Path, mount: &Path, options: &[&str]) -> anyhow::Result<Self> {
        File::create(image)?.set_len(SIZE_BYTES)?;
        run(Command::new("mkfs.ext4").args(["-q", "-F"]).args(options).arg(image))?;
        let aside = mount.with_extension("before");
        let taken = mount.exists();
        if taken {
            std::fs::rename(mount, &aside)?;
        }
        std::fs::create_dir_all(mount)?;
        let disk = Self { image: image.to_owned(), mount: mount.to_owned() };
        disk.mount()?;
        if taken {
            run(Command::new("cp").arg("-a").arg(aside.join(".")).arg(mount))?;
            run(Command::new("sync").arg("-f").arg(mount))?;
            std::fs::remove_dir_all(&aside)?;
        }
        Ok(disk)
    }

    /// Mounts it through a new loop device.
    pub fn mount(&self) -> anyhow::Result<()> {
        // Another mount namespace may still have the old mount, which writes stale blocks when it finally goes.
        if !run(Command::new("losetup").arg("--associated").arg(&self.image))?.is_empty() {
            let copy = self.image.with_extension("copy");
            run(Command::new("cp").arg("--sparse=always").arg(&self.image).arg(&copy))?;
            std::fs::rename(copy, &self.image)?;
        }
        let device = run(Command::new("losetup").args(["--find", "--show"]).arg(&self.image))?;
        let device = device.trim();
        let mounted = run(Command::new("mount").arg(device).arg(&self.mount));
        // It goes with its last user.
        run(Command::new("losetup").args(["--detach", device]))?;
        mounted.map(drop)
    }

    /// Cuts the power. From now on every access fails, until [`Disk::restore`].
    pub fn cut(&self) -> anyhow::Result<()> {
        let folder = File::open(&self.mount)?;
        // SAFETY: the request takes a pointer to 32 bits, which lives over the call.
        let failed = unsafe { libc::ioctl(folder.as_raw_fd(), SHUTDOWN, &NO_LOG_FLUSH) } != 0;
        ensure!(!failed, "cannot cut the power of {}: {}", self.mount.display(), std::io::Error::last_os_error());
        Ok(())
    }

    /// Fills the disk except for `left_bytes`, as if a program had written that much.
    pub fn fill(&self, left_bytes: u64) -> anyhow::Result<()> {
        fill_disk(&self.filler(), left_bytes)
    }

    /// Makes room again.
    pub fn drain(&self) -> anyhow::Result<()> {
        drain_disk(&self.filler())?;
        // Otherwise a power cut in the next seconds would bring the filler back.
        Ok(File::open(self.mount.join("lost+found"))?.sync_all()?)
    }

    /// On the disk, beside the data folder, which takes nothing that is not its own.
    fn filler(&self) -> PathBuf {
        self.mount.join("lost+found").join("filler")
    }

    /// Restores power: the file system is mounted again and replays its journal. No process may have its files open.
    pub fn restore(&self) -> anyhow::Result<()> {
        self.unmount()?;
        self.mount()
    }

    /// Leaves an empty folder in its place, until [`Disk::mount`].
    pub fn unmount(&self) -> anyhow::Result<()> {
        run(Command::new("umount").arg(&self.mount)).map(drop)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        unmount_below(&self.mount);
    }
}

/// Runs a command to its end, and returns its output.
pub(crate) fn run(command: &mut Command) -> anyhow::Result<String> {
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("{command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
