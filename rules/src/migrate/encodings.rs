//! Converts the maps and tables that release 0.2.0 has published to UTF-8.
//!
//! That release also read tables in Windows-1252, and maps in unmarked UTF-16 or in the encoding that they declare.
//! Nodes parse published files at every start, and the content hash covers the parsed values, so the conversion must
//! give exactly the text that 0.2.0 read.

use bytes::Bytes;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use marchland_maps::LevelFile;

/// How far into a map 0.2.0 looked for the end of the XML declaration.
const DECLARATION_MAX_BYTES: usize = 200;

/// A file of such a publication, as the current readers need it.
#[must_use]
pub fn to_utf8(path: &str, file: Bytes) -> Bytes {
    let encoding = encoding_of(path, &file);
    if encoding == UTF_8 { file } else { encoding.decode(&file).0.into_owned().into() }
}

fn encoding_of(path: &str, file: &[u8]) -> &'static Encoding {
    let extension = path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    let is_table = ["csv", "tsv", "txt", "toml"].contains(&extension.as_str());
    match file {
        _ if LevelFile::is_one(path, file) => UTF_8,
        _ if is_table && str::from_utf8(file).is_ok() => UTF_8,
        _ if is_table => WINDOWS_1252,
        [b'<' | b'{', 0, ..] => UTF_16LE,
        [0, b'<' | b'{', ..] => UTF_16BE,
        _ => declared(file).unwrap_or(UTF_8),
    }
}

/// The encoding that `<?xml … encoding="…"?>` names.
fn declared(file: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(&file[..file.len().min(DECLARATION_MAX_BYTES)]);
    let (declaration, _) = start.trim_start().strip_prefix("<?xml")?.split_once("?>")?;
    let label = declaration.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    // A declaration that is readable as ASCII is not in UTF-16, whatever it says.
    Some(Encoding::for_label_no_replacement(label.as_bytes())?.output_encoding())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_encoding_of_the_previous_release_gives_the_same_text() {
        let map = |encoding| format!("<?xml version=\"1.0\" encoding=\"{encoding}\"?><map name=\"Bärenhöhle\"/>");
        let latin = |text: &str| Vec::from_iter(text.chars().map(|letter| letter as u8));
        let utf16 = |text: &str, order: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(order));
        for (path, file, text) in [
            ("a.csv", b"id\nB\xe4r \x80".to_vec(), "id\nBär €".to_owned()),
            ("a.CSV", "id\nBär".into(), "id\nBär".into()),
            ("a.txt", utf16("\u{feff}id\nBär", u16::to_le_bytes), "id\nBär".into()),
            ("a.tmx", latin(&map("ISO-8859-1")), map("ISO-8859-1")),
            ("a.tmx", map("UTF-16").into(), map("UTF-16")),
            ("a.tsx", utf16(&map("UTF-16"), u16::to_le_bytes), map("UTF-16")),
            ("a.tmj", utf16("{\"name\": \"Bär\"}", u16::to_be_bytes), "{\"name\": \"Bär\"}".into()),
        ] {
            assert_eq!(to_utf8(path, file.into()), text, "{path}");
        }
    }
}
