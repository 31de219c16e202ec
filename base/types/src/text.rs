//! Reads hand-edited text files, which must be UTF-8, or UTF-16 with a byte order mark.

use std::borrow::Cow;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::UTF_8;

/// Far more than any configuration, key or list needs. A parser takes many times the size of its input.
pub const FILE_MAX_MIB: u64 = 4;

/// Bytes that are binary, or text in another encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not UTF-8 (or UTF-16 with a byte order mark); save the file as UTF-8")]
pub struct NotText {
    /// Counted from 1.
    pub line: usize,
}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// The text, without its byte order mark. No text has a NUL.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    let invalid = if is_malformed { text.find(['\0', char::REPLACEMENT_CHARACTER]) } else { text.find('\0') };
    match invalid {
        Some(at) => Err(NotText { line: text[..at].replace("\r\n", "\n").split(['\n', '\r']).count() }),
        None => Ok(text),
    }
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
    Ok(decode(&read_at_most(path, FILE_MAX_MIB)?)?.into_owned())
}

/// Reads a file of keys or certificates as UTF-8, without its byte order mark. Invalid bytes are replaced, because PEM
/// allows anything between its sections.
///
/// # Errors
/// Those of the file system.
pub fn read_unmarked(path: &Path) -> io::Result<Vec<u8>> {
    Ok(UTF_8.decode(&read_at_most(path, FILE_MAX_MIB)?).0.into_owned().into_bytes())
}

/// Makes a user's text safe for a terminal. Control characters are escaped, and further lines are indented so that they
/// cannot pass for separate messages.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars() {
        match c {
            '\n' => shown.push_str("\n    "),
            // The rest are line separators, and the overrides of the direction of text.
            c if c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') => {
                shown.extend(c.escape_default())
            }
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
        assert_eq!(printable("שלום\u{202e}\u{2067}"), "שלום\\u{202e}\\u{2067}");
    }

    #[test]
    fn an_endless_file_is_refused_with_the_limit() {
        assert_eq!(read(Path::new("/dev/zero")).unwrap_err().to_string(), "it is larger than the limit of 4 MiB");
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let marked = "\u{feff}name = \"José\u{fffd}\"";
        for bytes in [marked.into(), utf16(marked, u16::to_le_bytes), utf16(marked, u16::to_be_bytes)] {
            assert_eq!(decode(&bytes).as_deref(), Ok(&marked[3..]));
        }
    }

    #[test]
    fn other_encodings_are_refused_with_the_line() {
        assert_eq!(decode(b"id\r\nAda\r\nJos\xe9\r\n"), Err(NotText { line: 3 }));
        assert_eq!(decode(b"id\rAda\rJos\x8e\r"), Err(NotText { line: 3 }), "Excel's CSV for the Macintosh");
        assert_eq!(decode(&utf16("node = 1", u16::to_le_bytes)), Err(NotText { line: 1 }));
        assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0"), Err(NotText { line: 1 }), "UTF-32");
    }

    #[test]
    fn only_a_file_of_keys_may_have_invalid_bytes() {
        let path = std::env::temp_dir().join(format!("marchland-text-{}", std::process::id()));
        std::fs::write(&path, b"\xef\xbb\xbfJos\xe9\n-----BEGIN").expect("a temporary file");
        let (text, keys) = (read(&path), read_unmarked(&path));
        std::fs::remove_file(&path).expect("it was there");
        assert_eq!(text.expect_err("Latin-1").kind(), io::ErrorKind::InvalidData);
        assert_eq!(keys.expect("a readable file"), "Jos\u{fffd}\n-----BEGIN".as_bytes());
    }
}
