//! All differences between operating systems.

use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};

pub use native::*;

/// A Unix file mode. On Windows, a file inherits the permissions of its folder.
#[derive(Clone, Copy)]
pub enum Access {
    Private = 0o600,
    Public = 0o644,
    Executable = 0o755,
}

#[cfg(unix)]
mod native {
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    pub fn set_access(path: &Path, access: Access) -> io::Result<()> {
        fs::set_permissions(path, PermissionsExt::from_mode(access as u32))
    }

    pub fn is_executable(file: &Metadata) -> bool {
        file.permissions().mode() & 0o100 != 0
    }

    pub fn sync_folder(folder: &Path) -> io::Result<()> {
        File::open(folder)?.sync_all()
    }

    pub fn absolute(path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    /// Asks the system, because a game can outlive its launcher or start without one.
    pub fn is_in_use(folder: &Path) -> io::Result<bool> {
        if !cfg!(target_os = "linux") {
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
}

#[cfg(windows)]
mod native {
    use std::os::windows::fs::OpenOptionsExt;

    use super::*;

    const ERROR_SHARING_VIOLATION: i32 = 32;

    pub fn set_access(_: &Path, _: Access) -> io::Result<()> {
        Ok(())
    }

    pub fn is_executable(_: &Metadata) -> bool {
        false
    }

    /// Windows does not open a folder as a file.
    pub fn sync_folder(_: &Path) -> io::Result<()> {
        Ok(())
    }

    /// A canonical path starts with `\\?\`, which many programs reject as their working folder.
    pub fn absolute(path: &Path) -> io::Result<PathBuf> {
        std::path::absolute(path)
    }

    /// Windows denies exclusive access to an open file and to a running program.
    pub fn is_in_use(folder: &Path) -> io::Result<bool> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let is_used = if entry.file_type()?.is_dir() {
                is_in_use(&entry.path())?
            } else {
                let opened = File::options().write(true).share_mode(0).open(entry.path());
                opened.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION))
            };
            if is_used {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
