//! The methods of `PackedByteArray` that read and write numbers, and the conversions between packed arrays.

use std::ops::Range;

use half::f16;

use super::{binary, double_bits, single_bits};
use crate::library::{Arguments, Table, boolean, float, int};
use crate::run::{Error, Evaluator, Outcome, VALUE_BYTES, Value, ensure};
use crate::types::{Kind, Packed};

const WORD_BYTES: usize = 4;

pub(in crate::library) const OF_BYTES: Table = &[
    ("decode_u8(int) -> int", |e, a| int(u8::from_le_bytes(load(e, a)?).into())),
    ("decode_s8(int) -> int", |e, a| int(i8::from_le_bytes(load(e, a)?).into())),
    ("decode_u16(int) -> int", |e, a| int(u16::from_le_bytes(load(e, a)?).into())),
    ("decode_s16(int) -> int", |e, a| int(i16::from_le_bytes(load(e, a)?).into())),
    ("decode_u32(int) -> int", |e, a| int(u32::from_le_bytes(load(e, a)?).into())),
    ("decode_s32(int) -> int", |e, a| int(i32::from_le_bytes(load(e, a)?).into())),
    ("decode_u64(int) -> int", |e, a| int(i64::from_le_bytes(load(e, a)?))),
    ("decode_s64(int) -> int", |e, a| int(i64::from_le_bytes(load(e, a)?))),
    ("decode_half(int) -> float", |e, a| float(f16::from_le_bytes(load(e, a)?).to_f32())),
    ("decode_float(int) -> float", |e, a| float(f32::from_le_bytes(load(e, a)?))),
    ("decode_double(int) -> float", |e, a| float(f64::from_le_bytes(load(e, a)?))),
    ("encode_u8(int, int)", store_int::<1>),
    ("encode_s8(int, int)", store_int::<1>),
    ("encode_u16(int, int)", store_int::<2>),
    ("encode_s16(int, int)", store_int::<2>),
    ("encode_u32(int, int)", store_int::<4>),
    ("encode_s32(int, int)", store_int::<4>),
    ("encode_u64(int, int)", store_int::<8>),
    ("encode_s64(int, int)", store_int::<8>),
    ("encode_half(int, float)", |e, a| store(e, a, &half_bits(a.float(1) as f32).to_le_bytes())),
    ("encode_float(int, float)", |e, a| store(e, a, &single_bits(a.float(1)).to_le_bytes())),
    ("encode_double(int, float)", |e, a| store(e, a, &double_bits(a.float(1)).to_le_bytes())),
    ("encode_var(int, Variant, bool?) -> int", |e, a| {
        let encoded = binary::encode(e, a.get(1))?;
        if a.int(0) >= 0 && range(a.int(0), encoded.len(), e.size(a.this)?).is_err() {
            return int(-1);
        }
        e.spend(encoded.len())?;
        store(e, a, &encoded).and(int(encoded.len() as i64))
    }),
    ("decode_var(int, bool?) -> Variant", |e, a| Ok(decode_at(e, a)?.0)),
    ("decode_var_size(int, bool?) -> int", |e, a| int(decode_at(e, a)?.1 as i64)),
    ("has_encoded_var(int, bool?) -> bool", |e, a| match decode_at(e, a) {
        Err(fault) if fault.error == binary::MALFORMED => boolean(false),
        other => other.and(boolean(true)),
    }),
    ("bswap16(int?, int?)", swap::<2>),
    ("bswap32(int?, int?)", swap::<4>),
    ("bswap64(int?, int?)", swap::<8>),
    ("to_int32_array() -> PackedInt32Array", |e, a| reinterpret(e, a.this, Packed::Int32)),
    ("to_int64_array() -> PackedInt64Array", |e, a| reinterpret(e, a.this, Packed::Int64)),
    ("to_float32_array() -> PackedFloat32Array", |e, a| reinterpret(e, a.this, Packed::Float32)),
    ("to_float64_array() -> PackedFloat64Array", |e, a| reinterpret(e, a.this, Packed::Float64)),
    ("to_vector2_array() -> PackedVector2Array", |e, a| reinterpret(e, a.this, Packed::Vector2)),
    ("to_vector3_array() -> PackedVector3Array", |e, a| reinterpret(e, a.this, Packed::Vector3)),
    ("to_vector4_array() -> PackedVector4Array", |e, a| reinterpret(e, a.this, Packed::Vector4)),
    ("to_color_array() -> PackedColorArray", |e, a| reinterpret(e, a.this, Packed::Color)),
];

pub(in crate::library) const OF_OTHER_PACKED: Table =
    &[("to_byte_array() -> PackedByteArray", |e, a| flatten(e, a.this).and_then(|bytes| make(e, &bytes)))];

fn byte(item: &Value) -> u8 {
    item.int().unwrap_or_default() as u8
}

/// The content of a `PackedByteArray`.
pub(in crate::library) fn read(e: &mut Evaluator<'_>, array: Value) -> Outcome<Vec<u8>> {
    e.spend(e.size(array)?)?;
    Ok(e.array(array)?.items.iter().map(byte).collect())
}

/// Makes a `PackedByteArray`.
pub(in crate::library) fn make(e: &mut Evaluator<'_>, bytes: &[u8]) -> Outcome {
    let array = e.list(Kind::Packed(Packed::Byte).into(), Vec::new())?;
    e.spend(bytes.len())?;
    e.reserve(bytes.len(), VALUE_BYTES)?;
    e.array_mut(array)?.items = bytes.iter().map(|byte| Value::Int((*byte).into())).collect();
    Ok(array)
}

fn range(offset: i64, length: usize, size: usize) -> Outcome<Range<usize>> {
    match usize::try_from(offset) {
        Ok(start) if start <= size && length <= size - start => Ok(start..start + length),
        Ok(_) => {
            Err(Error::Invalid("the value would end after the array; check the offset and the array's size").into())
        }
        Err(_) => Err(Error::Index { index: offset, size }.into()),
    }
}

fn load<const N: usize>(e: &Evaluator<'_>, a: Arguments<'_>) -> Outcome<[u8; N]> {
    let items = &e.array(a.this)?.items;
    let items = &items[range(a.int(0), N, items.len())?];
    Ok(std::array::from_fn(|at| byte(&items[at])))
}

fn store(e: &mut Evaluator<'_>, a: Arguments<'_>, bytes: &[u8]) -> Outcome {
    let items = &mut e.array_mut(a.this)?.items;
    let range = range(a.int(0), bytes.len(), items.len())?;
    for (item, byte) in items[range].iter_mut().zip(bytes) {
        *item = Value::Int((*byte).into());
    }
    Ok(Value::Null)
}

fn store_int<const N: usize>(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    store(e, a, &a.int(1).to_le_bytes()[..N])
}

/// Godot rounds towards zero, and has no subnormal halves.
fn half_bits(single: f32) -> u16 {
    const NAN: u16 = 0x7fff;
    const DROPPED_BITS: u32 = f32::MANTISSA_DIGITS - f16::MANTISSA_DIGITS;
    if single.is_nan() {
        NAN
    } else if single.abs() < f16::MIN_POSITIVE.to_f32() {
        0
    } else {
        f16::from_f32(f32::from_bits(single.to_bits() >> DROPPED_BITS << DROPPED_BITS)).to_bits()
    }
}

/// It reads ever longer parts of the array, so that a loop over many values takes linear time.
fn decode_at(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<(Value, usize)> {
    const FIRST_PART_BYTES: usize = 16;
    let size = e.size(a.this)?;
    let start = range(a.int(0).min(size as i64), 0, size)?.start;
    let mut length = FIRST_PART_BYTES;
    loop {
        let end = size.min(start + length);
        e.spend(end - start)?;
        let part = Vec::from_iter(e.array(a.this)?.items[start..end].iter().map(byte));
        match binary::decode(e, &part) {
            Err(fault) if fault.error == binary::MALFORMED && end < size => length *= 4,
            outcome => return outcome,
        }
    }
}

fn swap<const N: usize>(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let size = e.size(a.this)?;
    if size == 0 || a.int_or(1, -1) == 0 {
        return Ok(Value::Null);
    }
    let start = range(a.int(0), N, size)?.start;
    let count = usize::try_from(a.int_or(1, -1)).unwrap_or((size - start) / N);
    let range = range(a.int(0), count.saturating_mul(N), size)?;
    e.spend(count)?;
    e.array_mut(a.this)?.items[range].chunks_mut(N).for_each(<[Value]>::reverse);
    Ok(Value::Null)
}

/// A string has no fixed size, and counts as its length field.
pub(super) fn item_bytes(packed: Packed) -> usize {
    match packed {
        Packed::Byte => 1,
        Packed::Int32 | Packed::Float32 | Packed::String => WORD_BYTES,
        Packed::Int64 | Packed::Float64 | Packed::Vector2 => 2 * WORD_BYTES,
        Packed::Vector3 => 3 * WORD_BYTES,
        Packed::Color | Packed::Vector4 => 4 * WORD_BYTES,
    }
}

/// The items of a packed array as they are in Godot's memory. A string ends with a zero.
pub(super) fn flatten(e: &mut Evaluator<'_>, array: Value) -> Outcome<Vec<u8>> {
    let width = if let Value::Packed(packed, _) = array { item_bytes(packed) } else { WORD_BYTES };
    let mut out = Vec::new();
    for item in e.items(array)? {
        match item {
            Value::Int(int) => out.extend(int.to_le_bytes().iter().take(width)),
            Value::Float(float) if width == WORD_BYTES => out.extend(single_bits(float).to_le_bytes()),
            Value::Float(float) => out.extend(double_bits(float).to_le_bytes()),
            Value::String(_) => out.extend(e.text(item)?.bytes().chain([0])),
            _ => write_components(e, &mut out, item)?,
        }
    }
    Ok(out)
}

pub(super) fn write_components(e: &mut Evaluator<'_>, out: &mut Vec<u8>, value: Value) -> Outcome<()> {
    e.spend(value.kind().components())?;
    for component in e.components(value)? {
        let is_integer = value.kind().has_integer_components();
        out.extend(if is_integer { (component as i32).to_le_bytes() } else { single_bits(component).to_le_bytes() });
    }
    Ok(())
}

pub(super) fn read_components(e: &mut Evaluator<'_>, kind: Kind, bytes: &[u8]) -> Outcome {
    let read = |word: &[u8; WORD_BYTES]| {
        if kind.has_integer_components() { i32::from_le_bytes(*word).into() } else { f32::from_le_bytes(*word).into() }
    };
    e.with_components(kind, &Vec::from_iter(bytes.as_chunks().0.iter().map(read)))
}

/// The inverse of [`flatten`], except for strings.
pub(super) fn unflatten(e: &mut Evaluator<'_>, packed: Packed, bytes: &[u8]) -> Outcome {
    let kind = Kind::Packed(packed);
    let words = bytes.as_chunks().0.iter().copied();
    let pairs = bytes.as_chunks().0.iter().copied();
    let items = match packed {
        Packed::Byte => return make(e, bytes),
        Packed::Int32 => words.map(|word| Value::Int(i32::from_le_bytes(word).into())).collect(),
        Packed::Float32 => words.map(|word| Value::Float(f32::from_le_bytes(word).into())).collect(),
        Packed::Int64 => pairs.map(|pair| Value::Int(i64::from_le_bytes(pair))).collect(),
        Packed::Float64 => pairs.map(|pair| Value::Float(f64::from_le_bytes(pair))).collect(),
        Packed::String | Packed::Vector2 | Packed::Vector3 | Packed::Color | Packed::Vector4 => {
            let element = kind.element().unwrap_or(Kind::Nil);
            bytes.chunks(item_bytes(packed)).map(|item| read_components(e, element, item)).collect::<Outcome<_>>()?
        }
    };
    e.list(kind.into(), items)
}

fn reinterpret(e: &mut Evaluator<'_>, array: Value, packed: Packed) -> Outcome {
    let bytes = read(e, array)?;
    ensure(bytes.len().is_multiple_of(item_bytes(packed)), "the number of bytes is not a multiple of an item's size")?;
    unflatten(e, packed, &bytes)
}
