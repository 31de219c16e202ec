//! Text as bytes and as digests.

use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha256};

use super::bytes::{make, read};
use super::json_writer::escape;
use crate::library::{Arguments, Table};
use crate::run::{Error, Evaluator, Outcome, ensure};

pub(in crate::library) const DIGEST_STEPS: usize = 20;
const DIGESTED_BYTES_PER_STEP: usize = 2;
const BYTE_ORDER_MARK: char = '\u{feff}';

pub(in crate::library) const OF_STRINGS: Table = &[
    ("to_ascii_buffer() -> PackedByteArray", |e, a| {
        let text = e.text(a.this)?;
        ensure(text.is_ascii(), "the text is not ASCII; use `to_utf8_buffer`")?;
        make(e, text.as_bytes())
    }),
    ("to_utf16_buffer() -> PackedByteArray", |e, a| {
        e.spend(e.size(a.this)?)?;
        let bytes = Vec::from_iter(e.text(a.this)?.encode_utf16().flat_map(u16::to_le_bytes));
        make(e, &bytes)
    }),
    ("to_utf32_buffer() -> PackedByteArray", |e, a| {
        e.spend(e.size(a.this)?)?;
        let bytes = Vec::from_iter(e.text(a.this)?.chars().flat_map(|c| u32::from(c).to_le_bytes()));
        make(e, &bytes)
    }),
    ("hex_decode() -> PackedByteArray", |e, a| {
        let bytes = hex::decode(&*e.text(a.this)?);
        make(e, &bytes.map_err(|_| Error::Invalid("the text must consist of pairs of hexadecimal digits"))?)
    }),
    ("json_escape() -> String", |e, a| {
        let mut out = String::new();
        let text = e.text(a.this)?;
        escape(e, &mut out, &text).and_then(|()| e.string(&out))
    }),
    ("md5_text() -> String", digest_as_text::<Md5>),
    ("sha1_text() -> String", digest_as_text::<Sha1>),
    ("sha256_text() -> String", digest_as_text::<Sha256>),
    ("md5_buffer() -> PackedByteArray", digest_as_bytes::<Md5>),
    ("sha1_buffer() -> PackedByteArray", digest_as_bytes::<Sha1>),
    ("sha256_buffer() -> PackedByteArray", digest_as_bytes::<Sha256>),
];

pub(in crate::library) const OF_BYTES: Table = &[
    ("hex_encode() -> String", |e, a| read(e, a.this).and_then(|bytes| e.string(&hex::encode(bytes)))),
    ("get_string_from_ascii() -> String", |e, a| {
        let bytes = read(e, a.this)?;
        e.string(&String::from_iter(before_zero(&bytes).iter().copied().map(char::from)))
    }),
    ("get_string_from_utf8() -> String", |e, a| read(e, a.this).and_then(|bytes| from_utf8(e, &bytes))),
    ("get_string_from_utf16() -> String", |e, a| {
        let bytes = read(e, a.this)?;
        let unit = if bytes.starts_with(&[0xfe, 0xff]) { u16::from_be_bytes } else { u16::from_le_bytes };
        let units = Vec::from_iter(bytes.as_chunks().0.iter().map(|pair| unit(*pair)));
        let text = String::from_utf16(before_zero(&units)).map_err(|_| Error::Invalid("the bytes are not UTF-16"))?;
        e.string(text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&text))
    }),
    ("get_string_from_utf32() -> String", |e, a| {
        let bytes = read(e, a.this)?;
        let codes = bytes.as_chunks().0.iter().map(|word| u32::from_le_bytes(*word));
        let text: Option<String> = codes.map(|code| char::from_u32(code).filter(|c| *c != '\0')).collect();
        e.string(&text.ok_or(Error::Invalid("the bytes are not UTF-32"))?)
    }),
];

fn before_zero<T: Default + PartialEq>(units: &[T]) -> &[T] {
    &units[..units.iter().position(|unit| *unit == T::default()).unwrap_or(units.len())]
}

/// Godot skips a byte order mark, and stops at a zero.
pub(super) fn utf8(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(before_zero(bytes)).ok()?;
    Some(text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text))
}

pub(in crate::library) fn from_utf8(e: &mut Evaluator<'_>, bytes: &[u8]) -> Outcome {
    e.string(utf8(bytes).ok_or(Error::Invalid("the bytes are not UTF-8"))?)
}

fn digest<D: Digest>(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<Vec<u8>> {
    let text = e.text(a.this)?;
    e.spend(DIGEST_STEPS + text.len() / DIGESTED_BYTES_PER_STEP)?;
    Ok(D::digest(text.as_bytes()).to_vec())
}

fn digest_as_text<D: Digest>(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    digest::<D>(e, a).and_then(|digest| e.string(&hex::encode(digest)))
}

fn digest_as_bytes<D: Digest>(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    digest::<D>(e, a).and_then(|digest| make(e, &digest))
}
