//! The differences between Linux, macOS and Windows. Other crates call these functions instead of using `cfg`.
//!
//! A build has one file of each pair. Both files export the same items, and the first one documents them.
//!
//! - `unix.rs` and `windows.rs`: files, signals and child processes.
//! - `linux.rs` and `desktop.rs`: the process table, and tuning that only production nodes need.
//!
//! `files.rs` renames, removes and replaces files on every system.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod family;
mod files;
#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(not(target_os = "linux"), path = "desktop.rs")]
mod kernel;
#[cfg(all(test, feature = "signals"))]
mod tests;

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

// On Windows, the standard library's result starts with `\\?\`, which many programs reject.
pub use dunce::canonicalize;
pub use family::*;
pub use files::*;
pub use kernel::*;

/// Production nodes and benchmarks need Linux.
pub const IS_LINUX: bool = cfg!(target_os = "linux");

/// A Unix file mode. On Windows, a file inherits the permissions of its folder.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// Only the owner can read the file.
    Private = 0o600,
    /// Only the owner can enter the folder.
    PrivateFolder = 0o700,
    /// Any user can read the file.
    Public = 0o644,
    /// Any user can run the file.
    Executable = 0o755,
}

/// A running process.
#[derive(Debug)]
pub struct Process {
    /// Its working folder.
    pub folder: PathBuf,
    /// Its command line, starting with the program.
    pub arguments: Vec<OsString>,
}

/// The resources that this process uses, as far as the system reports them.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// User and system time since the start.
    pub cpu_s: Option<f64>,
    /// Physical memory.
    pub resident_bytes: Option<u64>,
    /// The number of open file descriptors, and their limit.
    pub descriptors: Option<(u64, u64)>,
}

/// Opens or creates a file for writing, and locks it until it is closed. Fails with `WouldBlock` if it is locked.
pub fn lock_file(path: &Path) -> io::Result<File> {
    // Windows can neither lock nor truncate a file that is open only for appending.
    let file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    file.try_lock()?;
    Ok(file)
}

/// Whether a file can have this name, by Microsoft's "Naming Files, Paths, and Namespaces".
#[must_use]
pub fn is_valid_on_windows(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_lowercase();
    let port = stem.strip_prefix("com").or(stem.strip_prefix("lpt")).and_then(|rest| rest.parse::<char>().ok());
    let is_device = ["con", "prn", "aux", "nul"].contains(&&*stem) || port.is_some_and(|c| "123456789¹²³".contains(c));
    !is_device && !name.ends_with(['.', ' ']) && !name.contains(['?', '*', '"', '<', '>', '|'])
}
