//! Reads the parts of a row's key from the bytes that [`RowKey`](crate::RowKey) has written.
//!
//! The bytes have no types, so this takes the likeliest of the readings that use all of them. A `Reverse` of a signed
//! number `n` has the same bytes as `-n - 1`.

use serde_json::{Value as Json, json};

// What a reading of one part costs. The cheapest sum wins.
const PRINTABLE_TEXT: u32 = 2;
const SMALL_NUMBER: u32 = 3;
const OTHER_NUMBER: u32 = 6;
const OTHER_TEXT: u32 = 7;

/// One way to read the start of some bytes.
struct Reading {
    cost: u32,
    length: usize,
    part: Json,
}

fn number(bytes: &[u8], is_rust: bool) -> Option<Reading> {
    let bits = u64::from_be_bytes(*bytes.first_chunk()?);
    let signed = json!((bits ^ (1 << 63)) as i64);
    let (cost, part) = match bytes[0] {
        0x00 => (SMALL_NUMBER, json!(bits)),
        0x7f | 0x80 => (SMALL_NUMBER, signed),
        0xff if is_rust => (SMALL_NUMBER, json!({ "reverse": !bits })),
        _ if is_rust => (OTHER_NUMBER, json!(bits)),
        _ => (OTHER_NUMBER, signed),
    };
    Some(Reading { cost, length: 8, part })
}

fn text(bytes: &[u8], is_reversed: bool) -> Option<Reading> {
    let mask = if is_reversed { u8::MAX } else { 0 };
    let end = bytes.iter().position(|byte| *byte == mask)?;
    let text = String::from_utf8(bytes[..end].iter().map(|byte| (byte ^ mask) - 1).collect()).ok()?;
    let cost = if text.is_empty() || text.contains(char::is_control) { OTHER_TEXT } else { PRINTABLE_TEXT };
    Some(Reading { cost, length: end + 1, part: if is_reversed { json!({ "reverse": text }) } else { json!(text) } })
}

/// A list of numbers and texts. Only Rust has `Reverse`, and its own implementations of the trait.
pub(super) fn parts(key: &[u8], is_rust: bool) -> Json {
    // For each position: the cost of the rest, and how that begins.
    let mut best: Vec<Option<Reading>> = std::iter::repeat_with(|| None).take(key.len()).collect();
    for at in (0..key.len()).rev() {
        let rest = &key[at..];
        let readings = [number(rest, is_rust), text(rest, false), if is_rust { text(rest, true) } else { None }];
        let complete = readings.into_iter().flatten().filter_map(|first| {
            let further = if first.length == rest.len() { 0 } else { best[at + first.length].as_ref()?.cost };
            Some(Reading { cost: first.cost + further, ..first })
        });
        best[at] = complete.min_by_key(|reading| reading.cost);
    }
    let (mut parts, mut at) = (Vec::new(), 0);
    while at < key.len() {
        let Some(Reading { length, part, .. }) = best[at].take() else { return json!([{ "hex": hex::encode(key) }]) };
        parts.push(part);
        at += length;
    }
    parts.into()
}
