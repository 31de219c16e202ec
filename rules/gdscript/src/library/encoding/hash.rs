//! Godot's `hash`, from which games derive seeds. It applies the steps of Murmur3 to single words, which no library
//! exposes.

use super::bytes::flatten;
use super::{NESTING_HEIGHT, double_bits, single_bits};
use crate::library::{Table, int};
use crate::run::{Error, Evaluator, Outcome, Value, deeper};
use crate::types::Packed;

pub(in crate::library) const OF_CONTAINERS: Table = &[("hash() -> int", |e, a| int(of(e, a.this, 0)?.into()))];

#[derive(Clone, Copy)]
struct Murmur(u32);

impl Murmur {
    const START: Self = Self(0x07f0_7c65);

    fn scrambled(word: u32) -> u32 {
        word.wrapping_mul(0xcc9e_2d51).rotate_left(15).wrapping_mul(0x1b87_3593)
    }

    fn word(self, word: u32) -> Self {
        Self((self.0 ^ Self::scrambled(word)).rotate_left(13).wrapping_mul(5).wrapping_add(0xe654_6b64))
    }

    /// Adding zero removes the sign of a zero.
    fn single(self, float: f64) -> Self {
        self.word(single_bits(float + 0.0))
    }

    fn double(self, float: f64) -> Self {
        let bits = double_bits(float + 0.0);
        self.word(bits as u32).word((bits >> u32::BITS) as u32)
    }

    fn components(self, e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        e.spend(value.kind().components())?;
        let has_integers = value.kind().has_integer_components();
        let add = |hash: Self, it: f64| if has_integers { hash.word(it as i32 as u32) } else { hash.single(it) };
        Ok(e.components(value)?.into_iter().fold(self, add))
    }

    fn finish(self) -> u32 {
        let mix = |hash: u32, shift: u32| hash ^ hash >> shift;
        mix(mix(mix(self.0, 16).wrapping_mul(0x85eb_ca6b), 13).wrapping_mul(0xc2b2_ae35), 16)
    }
}

/// Bernstein's hash.
pub(in crate::library) fn of_text(text: &str) -> u32 {
    text.chars().fold(5381_u32, |hash, c| hash.wrapping_mul(33).wrapping_add(c.into()))
}

/// Thomas Wang's hash from 64 to 32 bits.
fn of_int(int: i64) -> u32 {
    let mix = |hash: u64, shift: u32| hash ^ hash >> shift;
    let spread = (int as u64).wrapping_mul((1 << 18) - 1).wrapping_sub(1);
    mix(mix(mix(spread, 31).wrapping_mul(21), 11).wrapping_mul(65), 22) as u32
}

fn of_bytes(bytes: &[u8]) -> u32 {
    let (words, rest) = bytes.as_chunks();
    let hash = words.iter().fold(Murmur::START, |hash, word| hash.word(u32::from_le_bytes(*word)));
    let last = rest.iter().rfold(0, |word, byte| word << u8::BITS | u32::from(*byte));
    Murmur(hash.0 ^ Murmur::scrambled(last) ^ bytes.len() as u32).finish()
}

fn of_packed(e: &mut Evaluator<'_>, packed: Packed, array: Value) -> Outcome<u32> {
    let mut hash = Murmur::START;
    match (packed, e.size(array)?) {
        (Packed::Byte | Packed::Int32 | Packed::Int64 | Packed::Float64, 0) => return Ok(hash.double(0.0).0),
        (Packed::Float32, 0) => return Ok(hash.single(0.0).0),
        (Packed::String | Packed::Vector2 | Packed::Vector3 | Packed::Color | Packed::Vector4, 0) => return Ok(hash.0),
        (Packed::Byte | Packed::Int32 | Packed::Int64, _) => return Ok(of_bytes(&flatten(e, array)?)),
        _ => {}
    }
    for item in e.items(array)? {
        hash = match item {
            Value::Float(it) if packed == Packed::Float32 => hash.single(it),
            Value::Float(it) => hash.double(it),
            Value::String(_) => hash.word(of_text(&e.text(item)?)),
            _ => hash.components(e, item)?,
        };
    }
    Ok(hash.finish())
}

pub(super) fn of(e: &mut Evaluator<'_>, value: Value, depth: u32) -> Outcome<u32> {
    e.spend(1)?;
    let parts = match value {
        Value::Null | Value::Bool(_) => return Ok(e.is_true(value).into()),
        Value::Int(it) => return Ok(of_int(it)),
        Value::Float(it) => return Ok(Murmur::START.double(it).0),
        Value::String(_) | Value::StringName(_) => return Ok(of_text(&e.text(value)?)),
        Value::Packed(packed, _) => return of_packed(e, packed, value),
        Value::Array(_) => e.items(value)?,
        Value::Dictionary(_) => e.entries(value)?.into_flattened(),
        _ if value.kind().components() > 0 => return Ok(Murmur::START.components(e, value)?.finish()),
        _ => {
            return Err(Error::Invalid("the hash of an object or a callable is its address; hash its variables").into());
        }
    };
    let mut hash = Murmur::START.word(value.kind().number() as u32);
    for part in parts {
        hash = hash.word(e.descend(NESTING_HEIGHT, |e| of(e, part, deeper(depth)?))?);
    }
    Ok(hash.finish())
}
