//! Refuses two common mistakes in a path, from a configuration or from the command line.
//!
//! Neither is ever quoted. A path that exists is always accepted, because earlier versions took these literally.

use std::path::{Component, Path, absolute};

/// Shortest text that is taken for a random secret: 128 bits in base64.
const SECRET_MIN_CHARS: usize = 22;

/// Why a value cannot be used as a path. The message follows the name of the setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadPath {
    /// It would name a folder called `~` or `${VAR}`.
    #[error("has `~` or a variable such as `${{VAR}}`, which Marchland does not expand: write the full path")]
    Unexpanded,
    /// "No such file" would quote the secret.
    #[error("names no file, and looks like a key or token itself: save it in a file, and give the file's path")]
    Secret,
}

/// What is at a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathKind {
    /// A file of keys, certificates or tokens, which must exist.
    Credentials,
    /// Anything else. Its name may well look random.
    Other,
}

/// Checks a path as it was written. A relative one starts at `base`.
pub fn check_path(base: &Path, written: &Path, kind: PathKind) -> Result<(), BadPath> {
    let text = written.to_string_lossy();
    let is_variable = |rest: &str| rest.starts_with(|c: char| matches!(c, '{' | '(' | '_') || c.is_ascii_uppercase());
    // Base64 can have slashes too, but they do not lead through a folder.
    let is_in_folder = || written.ancestors().skip(1).any(|up| up.file_name().is_some() && base.join(up).is_dir());
    if base.join(written).exists() {
        Ok(())
    } else if text.contains("-----BEGIN") || (kind == PathKind::Credentials && is_random(&text) && !is_in_folder()) {
        Err(BadPath::Secret)
    } else if text.starts_with('~') || text.split('$').skip(1).any(is_variable) {
        Err(BadPath::Unexpanded)
    } else {
        Ok(())
    }
}

/// Whether `path` is `folder` or lies in it. It follows no links, because neither has to exist yet.
#[must_use]
pub fn is_inside(path: &Path, folder: &Path) -> bool {
    let (Ok(path), Ok(folder)) = (absolute(path), absolute(folder)) else { return false };
    path.strip_prefix(folder).is_ok_and(|rest| !rest.starts_with(Component::ParentDir))
}

/// Hex or base64, unlike a name made of words.
fn is_random(text: &str) -> bool {
    let has = |class: fn(char) -> bool| text.contains(class);
    let is_base64 = text.chars().all(|c| c.is_ascii_alphanumeric() || "+/=-_".contains(c) || c.is_ascii_whitespace());
    let is_mixed = has(|c| c.is_ascii_digit()) || (has(char::is_uppercase) && has(char::is_lowercase));
    has(|c| c == '\n') || (text.len() >= SECRET_MIN_CHARS && is_base64 && is_mixed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_inside_a_folder_whether_it_is_relative_or_not() {
        let data = absolute("data").unwrap();
        for (path, expected) in [("data", true), ("./data/backups", true), ("data-2", false), ("data/../b", false)] {
            assert_eq!(is_inside(Path::new(path), &data), expected, "{path}");
        }
    }

    #[test]
    fn secrets_and_shell_syntax_are_no_paths_unless_they_exist() {
        let folder = tempfile::tempdir().unwrap();
        let check = |written: &str, kind| check_path(folder.path(), Path::new(written), kind);
        let hex = "5ec2e7".repeat(10);
        for secret in [&hex, "q7/Zr0c+Xw1uT9/bKe3LmA==", "# old\ntoken", "-----BEGIN PRIVATE KEY----- MIGH"] {
            assert_eq!(check(secret, PathKind::Credentials), Err(BadPath::Secret), "{secret}");
        }
        for unexpanded in ["~", "~/world", "~ada/world", "${STATE}/world", "/srv/$USER/world", "world-$(ID)"] {
            assert_eq!(check(unexpanded, PathKind::Other), Err(BadPath::Unexpanded), "{unexpanded}");
        }
        std::fs::create_dir_all(folder.path().join("~/world")).unwrap();
        std::fs::create_dir(folder.path().join("secrets")).unwrap();
        for path in ["~/world", "node.key~", "admin.token", "secrets/world1/admin_token"] {
            assert_eq!(check(path, PathKind::Credentials), Ok(()), "{path}");
        }
        assert_eq!(check(&hex, PathKind::Other), Ok(()), "a new folder may be named by a hash");
    }
}
