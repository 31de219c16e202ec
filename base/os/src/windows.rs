//! Files, signals and child processes on Windows.
//!
//! Windows has no signals. Each one that a process can handle is an event, named after the process and the signal.
#![allow(missing_docs, reason = "unix.rs documents these items")]

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::os::windows::fs::{FileExt as _, OpenOptionsExt};
pub use std::os::windows::io::BorrowedSocket as Descriptor;
use std::os::windows::io::{AsRawHandle, AsSocket, HandleOrNull, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::ptr::{null, null_mut};
use std::sync::Once;

use windows_sys::Win32::Foundation::{
    ERROR_ACCESS_DENIED, ERROR_LOCK_VIOLATION, ERROR_NO_SYSTEM_RESOURCES, ERROR_SHARING_VIOLATION,
    ERROR_TOO_MANY_OPEN_FILES, HANDLE,
};
use windows_sys::Win32::Storage::FileSystem::GetDiskFreeSpaceExW;
use windows_sys::Win32::System::Console::{CTRL_CLOSE_EVENT, SetConsoleCtrlHandler};
use windows_sys::Win32::System::{JobObjects as jobs, Threading as threading};

use crate::Access;

pub const SIGHUP: i32 = 1;
pub const SIGINT: i32 = 2;
pub const SIGKILL: i32 = 9;
pub const SIGUSR1: i32 = 10;
pub const SIGTERM: i32 = 15;
pub const SIGCONT: i32 = 18;
pub const SIGSTOP: i32 = 19;
pub const EMFILE: i32 = ERROR_TOO_MANY_OPEN_FILES as i32;
pub const ENFILE: i32 = ERROR_NO_SYSTEM_RESOURCES as i32;
/// Unlike `cmd /c start`, this does not interpret characters of the URL.
pub const OPEN_URL: &[&str] = &["rundll32", "url.dll,FileProtocolHandler"];

#[link(name = "ntdll")]
unsafe extern "system" {
    fn NtSuspendProcess(process: HANDLE) -> i32;
    fn NtResumeProcess(process: HANDLE) -> i32;
}

fn check(succeeded: i32) -> io::Result<()> {
    if succeeded != 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// # Safety
/// The handle must be null, or have no other owner.
unsafe fn owned(handle: HANDLE) -> io::Result<OwnedHandle> {
    unsafe { HandleOrNull::from_raw_handle(handle) }.try_into().map_err(|_| io::Error::last_os_error())
}

pub trait FileExt {
    fn read_exact_at(&self, out: &mut [u8], offset: u64) -> io::Result<()>;
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
}

impl FileExt for File {
    fn read_exact_at(&self, out: &mut [u8], offset: u64) -> io::Result<()> {
        transfer(out.len(), io::ErrorKind::UnexpectedEof, |done| self.seek_read(&mut out[done..], offset + done as u64))
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        transfer(bytes.len(), io::ErrorKind::WriteZero, |done| self.seek_write(&bytes[done..], offset + done as u64))
    }
}

fn transfer(size: usize, if_stuck: io::ErrorKind, mut step: impl FnMut(usize) -> io::Result<usize>) -> io::Result<()> {
    let mut done = 0;
    while done < size {
        done += Some(step(done)?).filter(|count| *count > 0).ok_or(if_stuck)?;
    }
    Ok(())
}

pub fn is_held_open(code: i32) -> bool {
    [ERROR_SHARING_VIOLATION, ERROR_LOCK_VIOLATION].contains(&code.cast_unsigned())
}

/// Access is denied to a folder with an open file in it, and to an open file that a rename would replace.
pub(crate) fn may_be_held_open(code: i32) -> bool {
    is_held_open(code) || code.cast_unsigned() == ERROR_ACCESS_DENIED
}

pub fn write_options(_: Access) -> OpenOptions {
    File::options().write(true).clone()
}

pub fn private_folder() -> DirBuilder {
    DirBuilder::new()
}

pub fn set_access(_: &Path, _: Access) -> io::Result<()> {
    Ok(())
}

pub fn keep_files_private() {}

pub fn is_executable(_: &Metadata) -> bool {
    false
}

/// By default, any user can create folders in the root of a drive.
pub fn is_shared(folder: &Path) -> bool {
    folder.parent().is_none()
}

/// Access lists are not evaluated.
pub fn check_writable(folder: &Path) -> io::Result<()> {
    folder.metadata().map(drop)
}

pub fn available_space(path: impl AsRef<Path>) -> io::Result<u64> {
    // The call takes only folders, and a network share's name must end with a separator.
    let path = std::path::absolute(path)?;
    let folder = path.parent().filter(|_| path.is_file()).unwrap_or(&path).join("");
    let name = Vec::from_iter(folder.as_os_str().encode_wide().chain([0]));
    let mut available = 0;
    // SAFETY: `name` ends with a zero, both outlive the call, and the other results are optional.
    check(unsafe { GetDiskFreeSpaceExW(name.as_ptr(), &mut available, null_mut(), null_mut()) })?;
    Ok(available)
}

pub fn allocated_bytes(file: &Metadata) -> u64 {
    file.len()
}

/// Windows documents no way to sync a folder. This is one reason why production nodes need Linux.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    folder.metadata().map(drop)
}

/// Windows cannot lock a folder, so a file among the user's temporary ones stands for it.
pub fn lock_folder(folder: &Path) -> io::Result<File> {
    let id = BuildHasherDefault::<DefaultHasher>::new().hash_one(folder.canonicalize()?);
    crate::lock_file(&std::env::temp_dir().join(format!("marchland-{id:016x}.lock")))
}

/// Windows denies exclusive access to an open file and to a running program.
pub fn is_in_use(folder: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let is_used = if entry.file_type()?.is_dir() {
            is_in_use(&entry.path())?
        } else {
            let opened = File::options().write(true).share_mode(0).open(entry.path());
            opened.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION as i32))
        };
        if is_used {
            return Ok(true);
        }
    }
    Ok(false)
}

pub fn descriptor(socket: &impl AsSocket) -> Descriptor<'_> {
    socket.as_socket()
}

/// The fixed limit on a process's handles.
pub fn raise_open_file_limit() -> io::Result<u64> {
    Ok(1 << 24)
}

/// The main thread has only 1 MiB.
pub fn with_main_stack(main: impl FnOnce() -> ExitCode + Send) -> ExitCode {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("main".into()).stack_size(8 << 20).spawn_scoped(scope, main);
        thread.expect("a new process can start a thread").join().unwrap_or_else(|it| std::panic::resume_unwind(it))
    })
}

pub fn exec(command: &mut Command) -> io::Result<ExitCode> {
    // The child gets Ctrl-C too, and decides when both end.
    catch_console_events()?;
    stop_with_parent(command, SIGINT);
    Ok(command.status()?.code().and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
}

pub fn shield_from_terminal(command: &mut Command) {
    command.creation_flags(threading::CREATE_NEW_PROCESS_GROUP);
}

/// This process joins a job, which all later children inherit. Its exit closes the job's only handle, and that kills
/// them, even paused ones.
pub fn stop_with_parent(_: &mut Command, _: i32) {
    static JOINED: Once = Once::new();
    JOINED.call_once(|| {
        let mut limits = jobs::JOBOBJECT_EXTENDED_LIMIT_INFORMATION::default();
        limits.BasicLimitInformation.LimitFlags = jobs::JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
        let (class, size) = (jobs::JobObjectExtendedLimitInformation, size_of_val(&limits) as u32);
        // SAFETY: `limits` matches the class and outlives the calls, which fail if `job` is null.
        let joined = unsafe {
            let job = jobs::CreateJobObjectW(null(), null());
            check(jobs::SetInformationJobObject(job, class, (&raw const limits).cast(), size))
                .and_then(|()| check(jobs::AssignProcessToJobObject(job, threading::GetCurrentProcess())))
        };
        if let Err(error) = joined {
            eprintln!("warning: child processes will keep running if this one is killed: {error}");
        }
    });
}

/// An event stays set until its process waits for it.
pub fn symlink_file(original: &Path, link: &Path) -> io::Result<()> {
    std::os::windows::fs::symlink_file(original, link)
}

pub fn start_with_blocked_signals(_: &mut Command) {}

pub fn block_signals(_: bool) -> io::Result<()> {
    Ok(())
}

/// The sender or the receiver creates it, whichever comes first.
fn event(pid: u32, signal: i32) -> io::Result<OwnedHandle> {
    let name = Vec::from_iter(format!("Local\\marchland-{pid}-{signal}\0").encode_utf16());
    // SAFETY: `name` ends with a zero and outlives the call, which returns a new handle.
    unsafe { owned(threading::CreateEventW(null(), 0, 0, name.as_ptr())) }
}

pub fn send_signal(pid: u32, signal: i32) -> io::Result<()> {
    let status = |code| if code >= 0 { Ok(()) } else { Err(io::Error::other(format!("status {code:#x}"))) };
    // SAFETY: plain calls, with handles that stay open while they are used.
    unsafe {
        let rights = threading::PROCESS_TERMINATE | threading::PROCESS_SUSPEND_RESUME;
        let process = owned(threading::OpenProcess(rights, 0, pid))?;
        match signal {
            SIGKILL => check(threading::TerminateProcess(process.as_raw_handle(), 1)),
            SIGSTOP => status(NtSuspendProcess(process.as_raw_handle())),
            SIGCONT => status(NtResumeProcess(process.as_raw_handle())),
            _ => {
                // Closing them would lose a signal to a process that is still starting, and let another reuse its id.
                let kept = std::mem::ManuallyDrop::new((event(pid, signal)?, process));
                check(threading::SetEvent(kept.0.as_raw_handle()))
            }
        }
    }
}

/// Turns Ctrl-C, Ctrl-Break and closing the window into SIGINT.
fn catch_console_events() -> io::Result<()> {
    extern "system" fn handle(event: u32) -> i32 {
        let is_sent = send_signal(std::process::id(), SIGINT).is_ok();
        if event == CTRL_CLOSE_EVENT {
            // Windows kills the process when this returns, or after five seconds.
            std::thread::sleep(std::time::Duration::from_secs(5));
        }
        is_sent.into()
    }
    // SAFETY: the handler is a plain function, which may run on any thread.
    check(unsafe { SetConsoleCtrlHandler(Some(handle), 1) })
}

#[cfg(feature = "signals")]
pub struct Signal(tokio::sync::mpsc::Receiver<()>);

#[cfg(feature = "signals")]
impl Signal {
    pub fn listen(signal: i32) -> io::Result<Self> {
        let (event, (sender, receiver)) = (event(std::process::id(), signal)?, tokio::sync::mpsc::channel(1));
        if signal == SIGINT {
            catch_console_events()?;
        }
        std::thread::Builder::new().name("signal".into()).spawn(move || {
            // SAFETY: this thread owns the handle.
            while unsafe { threading::WaitForSingleObject(event.as_raw_handle(), threading::INFINITE) } == 0
                && sender.blocking_send(()).is_ok()
            {}
        })?;
        Ok(Self(receiver))
    }

    pub async fn recv(&mut self) {
        self.0.recv().await;
    }
}
