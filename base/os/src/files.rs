//! Renames, removes and replaces files. Use these functions instead of the standard library's.
//!
//! On Windows, virus scanners and indexers open each new file for a moment. Until they close it, neither the file nor
//! its folder can be renamed or removed, so these functions retry for about ten seconds. Elsewhere they never wait.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use tempfile::NamedTempFile;

use crate::family::may_be_held_open;
use crate::{Access, set_access, sync_folder, write_options};

/// Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const RETRIES_MAX: u32 = 10;
const PART_SUFFIX: &str = ".part";

/// [`fs::rename`], with retries.
pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    patiently(|| fs::rename(&from, &to))
}

/// [`fs::remove_file`], with retries.
pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    patiently(|| fs::remove_file(&path))
}

/// [`fs::remove_dir`], with retries.
pub fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    patiently(|| fs::remove_dir(&path))
}

/// [`fs::remove_dir_all`], with retries.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    patiently(|| fs::remove_dir_all(&path))
}

/// Creates or replaces a file. A reader finds all of the old content or all of the new, even after a crash.
///
/// The umask applies to `access`. Call [`sync_folder`] too if a power cut must not bring the old content back.
pub fn replace_file(path: &Path, bytes: &[u8], access: Access) -> io::Result<()> {
    install(create_part(path, access)?, bytes, path)
}

/// Like [`replace_file`], but durable on return, and readable by every user whatever the umask is.
pub fn publish_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let part = create_part(path, Access::Public)?;
    set_access(part.path(), Access::Public)?;
    install(part, bytes, path)?;
    sync_folder(folder_of(path))
}

/// Whether `name` is a temporary file that a crash left behind while the file `target` was being replaced.
#[must_use]
pub fn is_part_of(name: &OsStr, target: &str) -> bool {
    let rest = name.to_str().and_then(|name| name.strip_prefix(target));
    rest.is_some_and(|rest| rest.starts_with('.') && rest.ends_with(PART_SUFFIX))
}

/// The name is random, so that neither another writer nor a file left by a crash is in the way.
fn create_part(target: &Path, access: Access) -> io::Result<NamedTempFile<File>> {
    let mut prefix = target.file_name().ok_or(io::ErrorKind::InvalidFilename)?.to_owned();
    prefix.push(".");
    let create = |path: &Path| write_options(access).create_new(true).open(path);
    tempfile::Builder::new().prefix(&prefix).suffix(PART_SUFFIX).make_in(folder_of(target), create)
}

/// A failure removes `part`.
fn install(mut part: NamedTempFile<File>, bytes: &[u8], target: &Path) -> io::Result<()> {
    part.as_file_mut().write_all(bytes)?;
    part.as_file().sync_all()?;
    let mut closed = part.into_temp_path();
    rename(&closed, target)?;
    closed.disable_cleanup(true);
    Ok(())
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn patiently(operation: impl FnMut() -> io::Result<()>) -> io::Result<()> {
    retry(operation, may_be_held_open, std::thread::sleep)
}

fn retry(
    mut operation: impl FnMut() -> io::Result<()>,
    is_temporary: impl Fn(i32) -> bool,
    mut wait: impl FnMut(Duration),
) -> io::Result<()> {
    for retries in 0..RETRIES_MAX {
        match operation() {
            Err(error) if error.raw_os_error().is_some_and(&is_temporary) => wait(FIRST_PAUSE * (1 << retries)),
            result => return result,
        }
    }
    operation()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HELD: i32 = 32;
    const MISSING: i32 = 2;

    /// Returns the final error code and the total pause of an operation that first fails with `codes`.
    fn outcome(codes: impl IntoIterator<Item = i32>) -> (Option<i32>, Duration) {
        let mut errors = codes.into_iter().map(io::Error::from_raw_os_error);
        let mut waited = Duration::ZERO;
        let result = retry(|| errors.next().map_or(Ok(()), Err), |code| code == HELD, |pause| waited += pause);
        (result.err().and_then(|error| error.raw_os_error()), waited)
    }

    #[test]
    fn only_a_file_that_is_held_open_is_retried_and_not_forever() {
        assert_eq!(outcome([HELD, HELD]), (None, FIRST_PAUSE * 3));
        assert_eq!(outcome([MISSING]), (Some(MISSING), Duration::ZERO));
        assert_eq!(outcome(std::iter::repeat(HELD)), (Some(HELD), Duration::from_millis(10_230)));
    }

    #[cfg(windows)]
    #[test]
    fn a_rename_succeeds_once_a_scanner_has_closed_the_file() {
        use std::os::windows::fs::OpenOptionsExt;

        let folder = tempfile::tempdir().unwrap();
        let (from, to) = (folder.path().join("from"), folder.path().join("to"));
        fs::write(&from, "").unwrap();
        let mut scanner = Some(File::options().read(true).share_mode(0).open(&from).unwrap());
        retry(|| fs::rename(&from, &to), may_be_held_open, |_| scanner = None).unwrap();
        assert!(scanner.is_none() && to.exists());
    }

    #[test]
    fn replacing_leaves_no_temporary_file_even_if_it_fails() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        publish_file(&path, b"old").unwrap();
        replace_file(&path, b"new", Access::Private).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        #[cfg(unix)]
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&path.metadata().unwrap()) & 0o777, 0o600);

        let part = create_part(&path, Access::Public).unwrap();
        assert!(is_part_of(part.path().file_name().unwrap(), "file") && !is_part_of("file".as_ref(), "file"));
        install(part, b"lost", &folder.path().join("missing/file")).unwrap_err();
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
    }
}
