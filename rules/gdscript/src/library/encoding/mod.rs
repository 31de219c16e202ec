//! Turns values into bytes, text and hashes as Godot does, and back.
//!
//! The bits of a NaN differ between processors, so every NaN is encoded as the same one.

pub(super) mod binary;
pub(super) mod bytes;
mod conversion;
mod grisu;
pub(super) mod hash;
pub(crate) mod json_reader;
pub(super) mod json_writer;
pub(super) mod native;
mod notation;
pub(super) mod text;

use super::arrays::sorted;
use super::{Table, int};
use crate::run::{Error, Evaluator, Outcome, Value};
use crate::types::{KINDS, Kind, Plain};

/// The native stack that one level of containers needs, in levels of a tree.
const NESTING_HEIGHT: u32 = 6;

pub(super) const FUNCTIONS: Table = &[
    ("var_to_bytes(Variant) -> PackedByteArray", |e, a| {
        binary::encode(e, a.get(0)).and_then(|encoded| bytes::make(e, &encoded))
    }),
    ("bytes_to_var(PackedByteArray) -> Variant", |e, a| {
        let encoded = bytes::read(e, a.get(0))?;
        Ok(binary::decode(e, &encoded)?.0)
    }),
    ("var_to_str(Variant) -> String", |e, a| notation::write(e, a.get(0)).and_then(|text| e.string(&text))),
    ("hash(Variant) -> int", |e, a| int(hash::of(e, a.get(0), 0)?.into())),
    ("type_convert(Variant, int) -> Variant", |e, a| conversion::convert(e, a.get(0), a.int(1))),
];

fn numbered_kind(number: i64) -> Outcome<Kind> {
    Ok(KINDS.iter().find(|row| row.3 == number).ok_or(Error::Invalid("no supported type has this number"))?.0)
}

fn refuse_object<T>() -> Outcome<T> {
    Err(Error::Invalid("objects and callables cannot be encoded; put their variables into a dictionary").into())
}

/// What a typed container holds, or `None` if it has no type.
fn content_kind(content: Plain) -> Outcome<Option<Kind>> {
    if content.kind() == Some(Kind::Object) { refuse_object() } else { Ok(content.kind()) }
}

fn single_bits(float: f64) -> u32 {
    if float.is_nan() { 0x7fc0 << 16 } else { (float as f32).to_bits() }
}

fn double_bits(float: f64) -> u64 {
    if float.is_nan() { 0x7ff8 << 48 } else { float.to_bits() }
}

/// The entries of a dictionary, by the types of their keys and then by the keys.
fn sorted_entries(e: &mut Evaluator<'_>, dictionary: Value) -> Outcome<Vec<[Value; 2]>> {
    let mut entries = Vec::new();
    for entry @ [key, _] in e.entries(dictionary)? {
        // Names are sorted among the strings.
        entries.push((if key.kind().is_text() { e.coerce(Kind::String, key)? } else { key }, entry));
    }
    let entries = sorted(entries, &mut |(a, [given_a, _]), (b, [given_b, _])| {
        e.spend(1)?;
        if a.kind() != b.kind() {
            return Ok(given_a.kind().number() < given_b.kind().number());
        }
        Ok(e.order(a, b, 0)?.flatten().is_some_and(|order| order.is_lt()))
    })?;
    Ok(entries.into_iter().map(|(_, entry)| entry).collect())
}
