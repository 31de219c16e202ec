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
    // Some tools leave a comma after the last value.
    let text = text.strip_suffix(',').unwrap_or(text);
    let mut tiles = Vec::new();
    let mut start = 0;
    while start <= text.len() && tiles.len() <= count {
        let (tile, end) = csv_value(text, start)?;
        tiles.push(tile);
        start = end + 1;
    }
    Ok(tiles)
}

/// Returns the value at `start`, and its end. A layer has up to 16 million, so plain digits skip the general parser.
fn csv_value(text: &str, start: usize) -> Result<(u32, usize), Lack> {
    const DIGITS_THAT_FIT: usize = 9;
    let bytes = text.as_bytes();
    let mut tile = 0;
    let mut end = start;
    while end < bytes.len() && end - start < DIGITS_THAT_FIT && bytes[end].is_ascii_digit() {
        tile = 10 * tile + u32::from(bytes[end] - b'0');
        end += 1;
    }
    if start < end && end < bytes.len() && bytes[end] == b',' {
        return Ok((tile, end));
    }
    let end = text[start..].find(',').map_or(text.len(), |length| start + length);
    let value = text[start..end].trim();
    let tile = value.parse().map_err(|_| Lack::Data(format!("{:?} is not a tile number", shortened(value))))?;
    Ok((tile, end))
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

#[cfg(test)]
mod tests {
    use super::csv;

    #[test]
    fn csv_values_may_be_padded_or_large_but_not_empty_or_too_large() {
        assert_eq!(csv("0,12,\r\n3 ,999999999,4294967295,7,", 6).unwrap(), [0, 12, 3, 999_999_999, u32::MAX, 7]);
        assert_eq!(csv("1,2,x", 1).unwrap(), [1, 2]);
        for text in ["1,,2", "1,,", ",", "4294967296,1", "1é,2", "1 2,3"] {
            assert!(csv(text, 9).is_err(), "{text}");
        }
    }
}
