//! The files of a map: read within bounds, decoded, parsed.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use marchland_types::text;
use roxmltree::{Document, Error, Node, ParsingOptions};

use crate::fault::{Fault, Lack};

/// Bytes of all files of a map together. The largest ground takes 32 MiB as CSV, and less than one when compressed.
const BYTES_MAX: usize = 64 << 20;
/// XML elements, texts and comments of a file: each takes some 100 bytes while it is read.
const NODES_MAX: u32 = 2_000_000;

/// Reads the files that a map names, by their paths.
pub(crate) struct Files<'a> {
    read: &'a mut dyn FnMut(&Path) -> io::Result<Vec<u8>>,
    left: usize,
}

impl<'a> Files<'a> {
    pub(crate) fn new(read: &'a mut dyn FnMut(&Path) -> io::Result<Vec<u8>>) -> Self {
        Self { read, left: BYTES_MAX }
    }

    /// The text of a file.
    pub(crate) fn text(&mut self, path: &Path) -> Result<String, Lack> {
        // Once it is too much, nothing more is read: a map may name the same large file a million times.
        if self.left > 0 {
            let bytes = (self.read)(path).map_err(|error| Lack::Unreadable(error.to_string()))?;
            self.left = self.left.saturating_sub(bytes.len());
            if self.left > 0 {
                return text::decode(&bytes).map(Cow::into_owned).map_err(Lack::NotText);
            }
        }
        Err(Lack::TooManyBytes(BYTES_MAX >> 20))
    }
}

/// Reads up to 64 MiB of a regular file. The readers refuse one that is cut off there.
pub fn from_disk(path: &Path) -> io::Result<Vec<u8>> {
    // Opening a pipe would wait for a writer.
    if !std::fs::metadata(path)?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(BYTES_MAX as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// A parsed file.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    pub(crate) path: &'a Path,
    pub(crate) root: Node<'a, 'a>,
    /// False for XML that was translated from JSON.
    pub(crate) has_lines: bool,
}

pub(crate) fn is_json(text: &str) -> bool {
    text.trim_start().starts_with('{')
}

/// Parses XML.
pub(crate) fn parse(text: &str) -> Result<Document<'_>, Lack> {
    if is_json(text) {
        return Err(Lack::Json);
    }
    // A short file could blow itself up with them. Files of older versions have a document type, but none in it.
    if text.contains("<!ENTITY") {
        return Err(Lack::Entities);
    }
    let options = ParsingOptions { allow_dtd: true, nodes_limit: NODES_MAX, ..ParsingOptions::default() };
    Document::parse_with_options(text, options).map_err(|error| match error {
        // The library has one error for too many nodes and too deep ones. A tag makes at most two, with its text.
        Error::NodesLimitReached if 2 * text.matches('<').count() < NODES_MAX as usize => {
            Lack::Xml(format!("its elements are nested more than {} levels deep", u16::MAX))
        }
        Error::NodesLimitReached => Lack::Elements(NODES_MAX),
        error => Lack::Xml(error.to_string()),
    })
}

impl<'a> Source<'a> {
    /// A file whose root element is of the kind that belongs there.
    pub(crate) fn new(
        path: &'a Path,
        document: &'a Document<'a>,
        expected: &'static str,
        has_lines: bool,
    ) -> Result<Self, Lack> {
        let root = document.root_element();
        if root.has_tag_name(expected) {
            return Ok(Self { path, root, has_lines });
        }
        Err(Lack::Kind { expected, found: root.tag_name().name().to_owned() })
    }

    /// A fault at one of its elements.
    pub(crate) fn fault(&self, node: Node<'_, '_>, layer: Option<&str>, lack: Lack) -> Fault {
        let line = self.has_lines.then(|| node.document().text_pos_at(node.range().start).row);
        Fault { file: self.path.to_owned(), line, layer: layer.map(str::to_owned), lack }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entities_are_refused_and_an_empty_document_type_is_not() {
        assert!(parse("<!DOCTYPE map SYSTEM \"http://mapeditor.org/dtd/1.0/map.dtd\">\n<map/>").is_ok());
        assert_eq!(parse("<!DOCTYPE map [<!ENTITY a \"aaaa\">]><map>&a;</map>").err(), Some(Lack::Entities));
        assert_eq!(parse("{ \"height\": 3 }").err(), Some(Lack::Json));
        assert!(matches!(parse("<map><layer"), Err(Lack::Xml(_))));
    }
}
