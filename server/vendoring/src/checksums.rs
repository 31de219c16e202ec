//! The record of the files that were written into a game, in the format of `sha256sum`.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use crate::Files;

/// Relative to the game's folder, like the paths in it.
pub(crate) const FILE: &str = "marchland/CHECKSUMS";

pub(crate) struct Checksums(BTreeMap<String, String>);

impl Checksums {
    /// Skips malformed lines, such as the markers of a merge conflict.
    pub(crate) fn parse(text: &str) -> Self {
        let entries = text.lines().filter_map(|line| line.split_once("  "));
        Self(entries.map(|(checksum, path)| (path.to_owned(), checksum.to_owned())).collect())
    }

    pub(crate) fn text_for(files: &Files) -> String {
        files.iter().map(|(path, content)| format!("{}  {path}\n", checksum(content))).collect()
    }

    pub(crate) fn get(&self, path: &str) -> Option<&str> {
        self.0.get(path).map(String::as_str)
    }
}

/// Treats CRLF as LF, because git converts line endings in a checkout on Windows.
pub(crate) fn checksum(content: &[u8]) -> String {
    let mut hash = Sha256::new();
    for line in content.split_inclusive(|byte| *byte == b'\n') {
        match line.strip_suffix(b"\r\n") {
            Some(text) => {
                hash.update(text);
                hash.update(b"\n");
            }
            None => hash.update(line),
        }
    }
    hex::encode(hash.finalize())
}
