//! The tiles of a layer or of a chunk, as numbers: in every way in which Tiled stores them.

use std::io::{self, Read};

use base64::Engine as _;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use flate2::bufread::{GzDecoder, ZlibDecoder};
use roxmltree::Node;
use ruzstd::decoding::StreamingDecoder;

use crate::fault::Lack;
use crate::values::{number, shortened, text};

/// Window that every zstd decoder should allow (RFC 8878, 3.1.1.1.2).
const WINDOW_BYTES: u64 = 8 << 20;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Global ids of `count` tiles, row by row, with their flags for flips and turns. `data` says how those in `tiles`
/// are stored: the same element, or a chunk of it. Never holds more than `count` tiles, whatever the data declare.
pub(crate) fn read(data: Node<'_, '_>, tiles: Node<'_, '_>, count: usize) -> Result<Vec<u32>, Lack> {
    let stored = |way: &str| Lack::Format(way.to_owned());
    let compression = data.attribute("compression").filter(|way| !way.is_empty());
    let found = match (data.attribute("encoding"), compression) {
        (None | Some(""), None) => elements(tiles, count)?,
        (Some("csv"), None) => csv(&text(tiles), count)?,
        (Some("base64"), compression) => {
            let packed: Vec<u8> = text(tiles).bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
            let packed = BASE64.decode(packed).map_err(|error| Lack::Data(format!("Base64: {error}")))?;
            words(&unpack(&packed, compression, 4 * count)?)?
        }
        (encoding, compression) => {
            return Err(stored(&[encoding, compression].into_iter().flatten().collect::<Vec<_>>().join(", ")));
        }
    };
    if found.len() == count {
        return Ok(found);
    }
    let found = if found.len() > count { "more".to_owned() } else { found.len().to_string() };
    Err(Lack::Data(format!("expected {count} tiles, found {found}")))
}

/// `<tile gid="1"/>` for each. One without a number is empty.
fn elements(tiles: Node<'_, '_>, count: usize) -> Result<Vec<u32>, Lack> {
    let each = tiles.children().filter(|child| child.has_tag_name("tile")).take(count + 1);
    each.map(|tile| Ok(number(tile, "gid")?.unwrap_or(0))).collect()
}

fn csv(text: &str, count: usize) -> Result<Vec<u32>, Lack> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(Vec::new());
    }
    // A comma after the last one is what some tools leave.
    let values = text.strip_suffix(',').unwrap_or(text).split(',').map(str::trim).take(count + 1);
    values
        .map(|value| value.parse().map_err(|_| Lack::Data(format!("{:?} is not a tile number", shortened(value)))))
        .collect()
}

/// Whole words of four bytes; part of one at the end is an error.
fn words(bytes: &[u8]) -> Result<Vec<u32>, Lack> {
    let (words, rest) = bytes.as_chunks::<4>();
    if !rest.is_empty() {
        return Err(Lack::Data("the last tile is truncated".to_owned()));
    }
    Ok(words.iter().copied().map(u32::from_le_bytes).collect())
}

/// Decompresses to `expected` bytes. Of data that go on, only the next word is looked at.
fn unpack(packed: &[u8], compression: Option<&str>, expected: usize) -> Result<Vec<u8>, Lack> {
    let most = expected as u64 + 4;
    let mut bytes = Vec::new();
    let read = match compression {
        None => packed.take(most).read_to_end(&mut bytes),
        Some("zlib") => ZlibDecoder::new(packed).take(most).read_to_end(&mut bytes),
        Some("gzip") => GzDecoder::new(packed).take(most).read_to_end(&mut bytes),
        Some("zstd") => zstd(packed, most, &mut bytes),
        Some(other) => return Err(Lack::Format(format!("base64, {other}"))),
    };
    match read {
        Ok(_) => Ok(bytes),
        Err(error) => Err(Lack::Data(format!("{}: {error}", compression.unwrap_or("base64")))),
    }
}

fn zstd(packed: &[u8], most: u64, bytes: &mut Vec<u8>) -> io::Result<usize> {
    let decoder =
        StreamingDecoder::new_with_max_window_size(packed, most.max(WINDOW_BYTES)).map_err(io::Error::other)?;
    let mut whole = decoder.take(most);
    let read = whole.read_to_end(bytes)?;
    let decoder = whole.into_inner().into_frame_decoder();
    // Frames need not have a checksum, and the decoder leaves it to its caller.
    let wrong = decoder.get_checksum_from_data().is_some_and(|sum| Some(sum) != decoder.get_calculated_checksum());
    if wrong && (read as u64) < most { Err(io::Error::other("the checksum is wrong")) } else { Ok(read) }
}
