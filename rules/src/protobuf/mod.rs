//! Protobuf's wire format: keys, varints, lengths and scalars. It knows nothing of a game's types.

mod input;
mod primitive;

pub use self::input::{DecodeError, Input, Key, Source, WireType};
pub(crate) use self::primitive::{Primitive, unzigzag, zigzag};

/// Appends a base-128 varint.
#[inline]
pub fn write_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Appends what precedes a field's value.
#[inline]
pub fn write_key(number: u32, wire: WireType, out: &mut Vec<u8>) {
    write_varint(u64::from(number) << 3 | wire as u64, out);
}

/// A script's container that was added to its class reads its initial value while it is absent. So an empty one writes
/// a zero under its number plus this, which no variable can have.
pub const EMPTY_MARK: u32 = 20_000;

/// See [`EMPTY_MARK`].
pub fn write_empty_mark(number: u32, out: &mut Vec<u8>) {
    write_key(EMPTY_MARK + number, WireType::Varint, out);
    out.push(0);
}

/// Appends a length-delimited field whose content `write` appends.
#[inline]
pub fn write_nested(number: u32, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = begin_nested(number, out);
    write(out);
    end_nested(start, out);
}

/// Starts a length-delimited field, and returns where its content starts. It reserves one byte for the length, which
/// is enough for most messages, so that they are encoded in one pass.
#[inline]
pub fn begin_nested(number: u32, out: &mut Vec<u8>) -> usize {
    write_key(number, WireType::Length, out);
    out.push(0);
    out.len()
}

/// Writes the length into the byte before `start`.
#[inline]
pub fn end_nested(start: usize, out: &mut Vec<u8>) {
    match out.len() - start {
        short @ ..0x80 => out[start - 1] = short as u8,
        long => widen_length(out, start - 1, long),
    }
}

fn widen_length(out: &mut Vec<u8>, at: usize, length: usize) {
    let mut varint = Vec::new();
    write_varint(length as u64, &mut varint);
    out.splice(at..=at, varint);
}

/// Starts a stored value whose version is above 1; the version follows. No protobuf message starts with this byte.
pub const VERSIONED: u8 = 0;

/// The version of a stored value, and its protobuf encoding.
pub fn split_stored(bytes: &[u8]) -> (u8, &[u8]) {
    match bytes {
        [VERSIONED, version, rest @ ..] => (*version, rest),
        _ => (1, bytes),
    }
}
