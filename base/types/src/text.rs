//! Reads hand-edited text files, as editors and shells save them.
//!
//! A leading byte order mark is skipped. PowerShell's `>` and an old Notepad write UTF-16. Such a file is refused with
//! an error that names the encoding, because a parser's error would not help. All code reads hand-edited files through
//! this module.

use std::io::{self, Read};
use std::path::Path;

/// Far more than any configuration, key or list needs. A parser takes many times the size of its input.
pub const FILE_MAX_MIB: u64 = 4;
const MARK: &[u8] = b"\xef\xbb\xbf";

/// Why bytes are not the text that they should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    /// Text in another encoding.
    #[error("it is saved as UTF-16: save it as UTF-8")]
    Utf16,
    /// No text, or text in an old code page.
    #[error("it is not UTF-8: byte {at} is invalid")]
    NotUtf8 {
        /// The first byte that cannot stand there, counted from 0.
        at: usize,
    },
}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// The bytes without a byte order mark. For formats that are ASCII but may hold anything between, such as PEM.
pub fn unmarked(bytes: &[u8]) -> Result<&[u8], NotText> {
    match bytes {
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Err(NotText::Utf16),
        // Without a mark: no text begins with zeros in turn with something else.
        [a, 0, b, 0, ..] | [0, a, 0, b, ..] if *a != 0 && *b != 0 => Err(NotText::Utf16),
        _ => Ok(bytes.strip_prefix(MARK).unwrap_or(bytes)),
    }
}

/// The text, without a byte order mark.
pub fn decode(bytes: &[u8]) -> Result<&str, NotText> {
    let text = unmarked(bytes)?;
    std::str::from_utf8(text).map_err(|error| NotText::NotUtf8 { at: bytes.len() - text.len() + error.valid_up_to() })
}

/// Reads a whole file, unless it is larger than a limit. It also ends for a device or a pipe.
///
/// # Errors
/// Those of the file system, and `FileTooLarge`.
pub fn read_at_most(path: &Path, max_mib: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let (file, max_bytes) = (std::fs::File::open(path)?, max_mib << 20);
    if file.metadata()?.len() > max_bytes || file.take(max_bytes + 1).read_to_end(&mut bytes)? as u64 > max_bytes {
        return Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("it is larger than the limit of {max_mib} MiB"),
        ));
    }
    Ok(bytes)
}

/// Reads a text file of at most [`FILE_MAX_MIB`].
///
/// # Errors
/// Those of the file system; `InvalidData` with a [`NotText`] for a file that is no text.
pub fn read(path: &Path) -> io::Result<String> {
    Ok(decode(&read_at_most(path, FILE_MAX_MIB)?)?.to_owned())
}

/// Reads a file for which [`unmarked`] is right.
///
/// # Errors
/// As [`read`], but anything is text that is not UTF-16.
pub fn read_unmarked(path: &Path) -> io::Result<Vec<u8>> {
    Ok(unmarked(&read_at_most(path, FILE_MAX_MIB)?)?.to_vec())
}

/// Makes a user's text safe for a terminal. Control characters are escaped, and further lines are indented so that they
/// cannot pass for separate messages.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars() {
        match c {
            '\n' => shown.push_str("\n    "),
            c if c.is_control() => shown.extend(c.escape_default()),
            c => shown.push(c),
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn printable_text_has_no_terminal_commands_and_starts_no_line() {
        assert_eq!(printable("é\x1b[2J\r\nERROR\u{9b}"), "é\\u{1b}[2J\\r\n    ERROR\\u{9b}");
    }

    #[test]
    fn an_endless_file_is_refused_with_the_limit() {
        assert_eq!(read(Path::new("/dev/zero")).unwrap_err().to_string(), "it is larger than the limit of 4 MiB");
    }

    #[test]
    fn a_mark_is_skipped_once_and_only_in_front() {
        assert_eq!(decode(b"\xef\xbb\xbfnode = 1"), Ok("node = 1"));
        assert_eq!(decode(b"\xef\xbb\xbf"), Ok(""));
        assert_eq!(decode("a\u{feff}b".as_bytes()), Ok("a\u{feff}b"));
        assert_eq!(decode("\u{feff}\u{feff}a".as_bytes()), Ok("\u{feff}a"));
    }

    #[test]
    fn utf_16_is_named_with_and_without_a_mark() {
        for text in ["\u{feff}node = 1", "node = 1", "{}"] {
            assert_eq!(decode(&utf16(text, u16::to_le_bytes)), Err(NotText::Utf16), "{text:?}");
            assert_eq!(decode(&utf16(text, u16::to_be_bytes)), Err(NotText::Utf16), "{text:?}");
        }
        assert_eq!(unmarked(&utf16("-----BEGIN", u16::to_le_bytes)), Err(NotText::Utf16));
    }

    #[test]
    fn rubbish_is_named_with_its_place_and_may_stand_in_pem() {
        assert_eq!(decode(b"\xef\xbb\xbfJos\xe9"), Err(NotText::NotUtf8 { at: 6 }));
        assert_eq!(unmarked(b"\xef\xbb\xbfJos\xe9"), Ok(&b"Jos\xe9"[..]));
    }

    #[test]
    fn a_file_that_is_no_text_says_so() {
        let folder = std::env::temp_dir().join(format!("marchland-text-{}", std::process::id()));
        std::fs::write(&folder, b"\xff\xfea\0").expect("a temporary file");
        let error = read(&folder).expect_err("UTF-16");
        std::fs::remove_file(&folder).expect("it was there");
        assert_eq!((error.kind(), error.to_string().contains("UTF-16")), (io::ErrorKind::InvalidData, true), "{error}");
    }
}
