//! Files, signals and child processes on Linux and macOS.

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions};
use std::io;
use std::os::fd::AsFd;
pub use std::os::fd::BorrowedFd as Descriptor;
pub use std::os::unix::fs::FileExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};

pub use libc::{EMFILE, ENFILE, SIGCONT, SIGHUP, SIGINT, SIGKILL, SIGSTOP, SIGTERM, SIGUSR1};
use rustix::process::{self, Pid, Resource, Rlimit};

use crate::{Access, IS_LINUX};

/// The command that opens a URL in the user's browser.
pub const OPEN_URL: &[&str] = if cfg!(target_os = "macos") { &["open"] } else { &["xdg-open"] };
/// The id of the process that a child must not outlive. Only macOS needs it.
pub(crate) const PARENT_VARIABLE: &str = "MARCHLAND_PARENT_PID";

/// Whether an error code means that another process has the file open. Only on Windows is that an obstacle.
#[must_use]
pub fn is_held_open(_: i32) -> bool {
    false
}

/// Like [`is_held_open`], but includes codes that have permanent causes too.
pub(crate) fn may_be_held_open(_: i32) -> bool {
    false
}

/// Options for writing, which give a new file this access from its first moment.
#[must_use]
pub fn write_options(access: Access) -> OpenOptions {
    File::options().write(true).mode(access as u32).clone()
}

/// Creates folders with [`Access::PrivateFolder`].
#[must_use]
pub fn private_folder() -> DirBuilder {
    let mut builder = DirBuilder::new();
    builder.mode(Access::PrivateFolder as u32);
    builder
}

/// Changes the access of an existing file or folder.
pub fn set_access(path: &Path, access: Access) -> io::Result<()> {
    fs::set_permissions(path, PermissionsExt::from_mode(access as u32))
}

/// Makes all files that this process creates from now on private. Call it before starting threads.
pub fn keep_files_private() {
    process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
}

/// Whether the file's owner may run it.
#[must_use]
pub fn is_executable(file: &Metadata) -> bool {
    file.mode() & 0o100 != 0
}

/// Whether any user can create files in the folder, as in `/tmp`.
#[must_use]
pub fn is_shared(folder: &Path) -> bool {
    !folder.metadata().is_ok_and(|it| it.mode() & 0o002 == 0)
}

/// Fails if this process may not write to the folder. It changes nothing.
pub fn check_writable(folder: &Path) -> io::Result<()> {
    Ok(rustix::fs::access(folder, rustix::fs::Access::WRITE_OK)?)
}

/// The bytes that an unprivileged user can still write to the file system of `path`.
pub fn available_space(path: impl AsRef<Path>) -> io::Result<u64> {
    let system = rustix::fs::statvfs(path.as_ref())?;
    Ok(system.f_bavail.saturating_mul(system.f_frsize))
}

/// The disk space of a file, which is less than its length if it is sparse.
#[must_use]
pub fn allocated_bytes(file: &Metadata) -> u64 {
    file.blocks() * 512
}

/// Makes the folder's entries durable.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

/// Like [`lock_file`](crate::lock_file), for a folder that must not get another entry.
pub fn lock_folder(folder: &Path) -> io::Result<File> {
    let file = File::open(folder)?;
    file.try_lock()?;
    Ok(file)
}

/// Whether any process uses a file below the folder.
pub fn is_in_use(folder: &Path) -> io::Result<bool> {
    if !IS_LINUX {
        return Ok(!Command::new("lsof").args(["-t", "+D"]).arg(folder).output()?.stdout.is_empty());
    }
    Ok(fs::read_dir("/proc")?.flatten().map(|entry| entry.path()).any(|process| {
        let open = fs::read_dir(process.join("fd")).into_iter().flatten().flatten().map(|entry| entry.path());
        let mut used = open.chain([process.join("exe"), process.join("cwd")]).flat_map(fs::read_link);
        let command = fs::read(process.join("cmdline")).unwrap_or_default();
        used.any(|path| path.starts_with(folder))
            || String::from_utf8_lossy(&command).contains(&*folder.to_string_lossy())
    }))
}

/// The kernel's name for a socket.
pub fn descriptor(socket: &impl AsFd) -> Descriptor<'_> {
    socket.as_fd()
}

/// Raises the soft limit on open files as far as possible, and returns it.
pub fn raise_open_file_limit() -> io::Result<u64> {
    let limit = process::getrlimit(Resource::Nofile);
    let current = limit.current.unwrap_or(u64::MAX);
    let maximum = limit.maximum.unwrap_or(u64::MAX);
    // macOS reports no hard limit, but may refuse more than its OPEN_MAX.
    let highest = if IS_LINUX { maximum } else { maximum.min(10_240) };
    if current < highest {
        process::setrlimit(Resource::Nofile, Rlimit { current: Some(highest), ..limit })?;
    }
    Ok(current.max(highest))
}

/// Runs `main` with the 8 MiB of stack that a main thread has on Unix.
pub fn with_main_stack(main: impl FnOnce() -> ExitCode + Send) -> ExitCode {
    main()
}

/// Runs a program in place of this one.
pub fn exec(command: &mut Command) -> io::Result<ExitCode> {
    Err(command.exec())
}

/// Keeps Ctrl-C from a child, so that this process can stop it in an orderly way.
pub fn shield_from_terminal(command: &mut Command) {
    command.process_group(0);
}

/// Stops a child when this process ends for any reason. Linux sends it `signal`, on macOS its listener for SIGINT
/// wakes, and Windows kills it.
pub fn stop_with_parent(command: &mut Command, signal: i32) {
    #[cfg(target_os = "linux")]
    // SAFETY: the call is async-signal-safe.
    unsafe {
        command.pre_exec(move || Ok(process::set_parent_process_death_signal(Some(named_signal(signal)?))?));
    }
    if !IS_LINUX {
        let _ = signal;
        command.env(PARENT_VARIABLE, std::process::id().to_string());
    }
}

/// Starts a child with [`block_signals`], so that a request to stop in its first milliseconds does not kill it.
pub fn start_with_blocked_signals(command: &mut Command) {
    // SAFETY: it makes only async-signal-safe calls.
    unsafe { command.pre_exec(|| block_signals(true)) };
}

/// Blocks or unblocks the signals that a node handles, for this thread.
pub fn block_signals(blocks: bool) -> io::Result<()> {
    // SAFETY: async-signal-safe calls on a set that lives on this stack.
    let code = unsafe {
        let mut set: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&mut set);
        for signal in [SIGINT, SIGTERM, SIGUSR1, SIGHUP] {
            libc::sigaddset(&mut set, signal);
        }
        libc::pthread_sigmask(if blocks { libc::SIG_BLOCK } else { libc::SIG_UNBLOCK }, &set, std::ptr::null_mut())
    };
    if code == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(code)) }
}

/// Sends a signal to a child that has not been waited for, so that the id is still its own.
pub fn send_signal(pid: u32, signal: i32) -> io::Result<()> {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw).ok_or(io::ErrorKind::InvalidInput)?;
    Ok(process::kill_process(pid, named_signal(signal)?)?)
}

fn named_signal(number: i32) -> rustix::io::Result<process::Signal> {
    process::Signal::from_named_raw(number).ok_or(rustix::io::Errno::INVAL)
}

/// Receives a signal, which no longer ends the process. A process may have one listener for each signal.
#[cfg(feature = "signals")]
pub struct Signal {
    signal: tokio::signal::unix::Signal,
    parent: Option<u32>,
}

#[cfg(feature = "signals")]
impl Signal {
    /// Must be called within a tokio runtime.
    pub fn listen(signal: i32) -> io::Result<Self> {
        let parent = std::env::var(PARENT_VARIABLE).ok().filter(|_| signal == SIGINT).and_then(|pid| pid.parse().ok());
        Ok(Self { signal: tokio::signal::unix::signal(signal.into())?, parent })
    }

    /// Waits for the next one. Cancel-safe.
    pub async fn recv(&mut self) {
        let orphaned = async {
            while self.parent == Some(std::os::unix::process::parent_id()) {
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            _ = self.signal.recv() => {}
            () = orphaned, if self.parent.is_some() => {}
        }
    }
}

/// Creates a symbolic link to a file.
pub fn symlink_file(original: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(original, link)
}
