//! The process table, and the tuning of production nodes.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use rustix::fs::{Advice, fadvise};
use rustix::process::{Pid, Resource, getrlimit, setpriority_process};
use rustix::thread::{CpuSet, gettid, sched_setaffinity};
use rustix::time::{ClockId, clock_gettime};
use socket2::SockRef;

use crate::{Descriptor, Process, Usage};

/// The processes that this user may inspect.
#[must_use]
pub fn processes() -> Vec<Process> {
    let read = |process: PathBuf| {
        let (folder, line) = (fs::read_link(process.join("cwd")).ok()?, fs::read(process.join("cmdline")).ok()?);
        let arguments = line.split(|byte| *byte == 0).map(|word| OsStr::from_bytes(word).into()).collect();
        Some(Process { folder, arguments })
    };
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| read(entry.path())).collect()
}

/// Measures this process.
#[must_use]
pub fn usage() -> Usage {
    Usage { cpu_s: cpu_s(), resident_bytes: resident_bytes(), descriptors: descriptors() }
}

fn descriptors() -> Option<(u64, u64)> {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    match fs::read_dir("/proc/self/fd") {
        // The folder itself is open while it is read.
        Ok(all) => Some((all.count().saturating_sub(1) as u64, limit)),
        // There is none left to count them with.
        Err(error) => (error.raw_os_error() == Some(libc::EMFILE)).then_some((limit, limit)),
    }
}

fn cpu_s() -> Option<f64> {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).ok().map(|used| used.as_secs_f64())
}

fn resident_bytes() -> Option<u64> {
    let pages: u64 = fs::read_to_string("/proc/self/statm").ok()?.split(' ').nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}

/// The kernel's id of this thread.
#[must_use]
pub fn thread_id() -> i32 {
    gettid().as_raw_pid()
}

/// Lowers a thread's priority. 19 is the lowest.
pub fn set_niceness(thread: i32, niceness: i32) -> io::Result<()> {
    Ok(setpriority_process(Pid::from_raw(thread), niceness)?)
}

/// Restricts a thread to some processors. 0 is the calling thread.
pub fn pin_thread(thread: i32, cpus: &[usize]) -> io::Result<()> {
    let mut set = CpuSet::new();
    cpus.iter().for_each(|cpu| set.set(*cpu));
    Ok(sched_setaffinity(Pid::from_raw(thread), &set)?)
}

/// Restricts a child to one processor.
pub fn pin_child(command: &mut Command, cpu: usize) {
    // SAFETY: the call is async-signal-safe.
    unsafe { command.pre_exec(move || pin_thread(0, &[cpu])) };
}

/// A hint to start writing a range to the disk. It makes nothing durable.
pub fn begin_writing_back(file: &File, offset: u64, size_bytes: u64) {
    let (offset, size) = (offset as libc::off64_t, size_bytes as libc::off64_t);
    // SAFETY: the descriptor stays open. The call goes by number because `storage/src/keyed/durable.rs` replaces the
    // function.
    unsafe { libc::syscall(libc::SYS_sync_file_range, file.as_raw_fd(), offset, size, libc::SYNC_FILE_RANGE_WRITE) };
}

/// A hint to remove a file's clean pages from the page cache.
pub fn drop_cached_pages(file: &File) {
    let _ = fadvise(file, 0, None, Advice::DontNeed);
}

/// Makes a TCP socket unwritable while this much is waiting to be sent.
pub fn limit_unsent(socket: Descriptor<'_>, size_bytes: u32) -> io::Result<()> {
    SockRef::from(&socket).set_tcp_notsent_lowat(size_bytes)
}

/// Closes a TCP connection whose data stays unacknowledged for this long.
pub fn limit_unacknowledged(socket: Descriptor<'_>, timeout: Duration) -> io::Result<()> {
    SockRef::from(&socket).set_tcp_user_timeout(Some(timeout))
}

/// Limits the allocator's arenas, and makes it return free memory early. Call it before starting threads.
pub fn limit_allocator(arenas: i32) -> io::Result<()> {
    #[cfg(target_env = "gnu")]
    for (option, value) in
        [(libc::M_ARENA_MAX, arenas), (libc::M_TRIM_THRESHOLD, 256 * 1024), (libc::M_MMAP_THRESHOLD, 128 * 1024)]
    {
        // SAFETY: a plain call.
        if unsafe { libc::mallopt(option, value) } == 0 {
            return Err(io::Error::other(format!("mallopt({option}, {value}) failed")));
        }
    }
    Ok(())
}

/// In a static binary, resolves host names by `/etc/hosts` and DNS alone. Call it before the first lookup.
///
/// glibc loads the modules that `/etc/nsswitch.conf` names, even when it is linked statically. They are built for the
/// host's glibc, and crash inside another one. `files` and `dns` have been built into glibc since 2.34.
pub fn restrict_name_service() {
    #[cfg(target_env = "gnu")]
    {
        use std::ffi::{c_char, c_int};

        unsafe extern "C" {
            /// Declared in `<nss.h>`.
            fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
        }
        static ONCE: std::sync::Once = std::sync::Once::new();
        // SAFETY: plain calls, with C strings that live for ever.
        ONCE.call_once(|| unsafe {
            // The address of the dynamic loader. `cfg!` cannot tell: only the last crate is built with `crt-static`.
            if libc::getauxval(libc::AT_BASE) == 0 {
                // It fails only for an unknown database, or without memory.
                __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr());
            }
        });
    }
}
