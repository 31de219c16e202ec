//! `JSON.from_native` and `JSON.to_native`, which spell out the types that JSON lacks.

use super::{NESTING_HEIGHT, content_kind, refuse_object};
use crate::library::numerals::{read_float, read_int};
use crate::run::{Error, Evaluator, Outcome, Value, deeper};
use crate::types::{Compound, Kind, Plain, Type};

const MALFORMED: Error = Error::Invalid("the value is not one that `JSON.from_native` gives");

fn prefixed(e: &mut Evaluator<'_>, prefix: &str, value: Value) -> Outcome {
    let text = e.show(value)?;
    e.string(&format!("{prefix}:{text}"))
}

/// Only this format has a basis column by column.
fn with_basis_transposed(kind: Kind, mut components: Vec<f64>) -> Vec<f64> {
    if matches!(kind, Kind::Compound(Compound::Basis | Compound::Transform3D)) && components.len() == kind.components()
    {
        for (row, column) in [(0, 1), (0, 2), (1, 2)] {
            components.swap(3 * row + column, 3 * column + row);
        }
    }
    components
}

/// The numbers or strings of a packed array, a vector or a compound.
fn scalars(e: &mut Evaluator<'_>, value: Value) -> Outcome<Vec<Value>> {
    let mut scalars = Vec::new();
    for item in if value.kind().is_list() { e.items(value)? } else { vec![value] } {
        if item.kind().components() == 0 {
            scalars.push(item);
            continue;
        }
        e.spend(item.kind().components())?;
        let number = if item.kind().has_integer_components() { |it| Value::Int(it as i64) } else { Value::Float };
        scalars.extend(with_basis_transposed(item.kind(), e.components(item)?).into_iter().map(number));
    }
    Ok(scalars)
}

fn each(
    e: &mut Evaluator<'_>,
    values: Vec<Value>,
    depth: u32,
    convert: fn(&mut Evaluator<'_>, Value, u32) -> Outcome,
) -> Outcome<Vec<Value>> {
    e.descend(2 * NESTING_HEIGHT, |e| values.into_iter().map(|it| convert(e, it, deeper(depth)?)).collect())
}

pub(in crate::library) fn from_native(e: &mut Evaluator<'_>, value: Value, depth: u32) -> Outcome {
    let arguments = match value {
        Value::Null | Value::Bool(_) => return Ok(value),
        Value::Int(_) => return prefixed(e, "i", value),
        Value::Float(_) => return prefixed(e, "f", value),
        Value::String(_) => return prefixed(e, "s", value),
        Value::StringName(_) => return prefixed(e, "sn", value),
        Value::Array(_) => e.items(value).and_then(|items| each(e, items, depth, from_native))?,
        Value::Dictionary(_) => e.entries(value).and_then(|it| each(e, it.into_flattened(), depth, from_native))?,
        Value::Object(..) | Value::Class(_) | Value::Callable(_) => return refuse_object(),
        _ => scalars(e, value)?,
    };
    let arguments = e.list(Kind::Array.into(), arguments)?;
    let ty = e.type_of(value);
    if ty == Kind::Array.into() {
        return Ok(arguments);
    }
    let mut entries = Vec::new();
    for (key, content) in [("type", ty.base), ("key_type", ty.key), (item_key(value.kind()), ty.item)] {
        if let Some(kind) = content_kind(content)? {
            entries.push([e.string(key)?, e.string(&kind.to_string())?]);
        }
    }
    entries.push([e.string("args")?, arguments]);
    e.map(Kind::Dictionary.into(), &entries)
}

fn item_key(container: Kind) -> &'static str {
    if container == Kind::Array { "elem_type" } else { "value_type" }
}

fn entry(e: &mut Evaluator<'_>, dictionary: Value, key: &str) -> Outcome<Option<Value>> {
    let key = e.string(key)?;
    Ok(e.find_entry(dictionary, key)?.map(|(_, value)| value))
}

fn named_type(e: &mut Evaluator<'_>, dictionary: Value, key: &str) -> Outcome<Plain> {
    let Some(name) = entry(e, dictionary, key)? else { return Ok(Plain::Any) };
    let kind = Kind::named(&e.text(name)?).filter(|kind| *kind != Kind::Object);
    Ok(Plain::Of(kind.ok_or(MALFORMED)?))
}

fn unprefixed(e: &mut Evaluator<'_>, string: Value) -> Outcome {
    match e.text(string)?.split_once(':') {
        Some(("i", digits)) => read_int(digits).map(Value::Int),
        Some(("f", word @ ("inf" | "-inf" | "nan"))) => Ok(Value::Float(word.parse().unwrap_or_default())),
        Some(("f", digits)) => Ok(Value::Float(read_float(digits))),
        Some(("s", text)) => e.string(text),
        Some(("sn", text)) => e.string(text).and_then(|text| e.coerce(Kind::StringName, text)),
        _ => Err(MALFORMED.into()),
    }
}

fn composed(e: &mut Evaluator<'_>, kind: Kind, numbers: &[Value]) -> Outcome {
    let numbers: Option<Vec<f64>> = numbers.iter().map(|it| it.number()).collect();
    e.with_components(kind, &with_basis_transposed(kind, numbers.ok_or(MALFORMED)?))
}

pub(in crate::library) fn to_native(e: &mut Evaluator<'_>, json: Value, depth: u32) -> Outcome {
    let (kind, arguments) = match json {
        Value::Null | Value::Bool(_) => return Ok(json),
        Value::String(_) => return unprefixed(e, json),
        Value::Array(_) => (Kind::Array, json),
        Value::Dictionary(_) => named_type(e, json, "type")?.kind().zip(entry(e, json, "args")?).ok_or(MALFORMED)?,
        _ => return Err(MALFORMED.into()),
    };
    let mut ty = Type::from(kind);
    if json.kind() == Kind::Dictionary && matches!(kind, Kind::Array | Kind::Dictionary) {
        ty.item = named_type(e, json, item_key(kind))?;
    }
    let values = e.items(arguments)?;
    match (kind, kind.element()) {
        (Kind::Array, _) => each(e, values, depth, to_native).and_then(|items| e.list(ty, items)),
        (Kind::Dictionary, _) if values.len().is_multiple_of(2) => {
            ty.key = named_type(e, json, "key_type")?;
            each(e, values, depth, to_native).and_then(|values| e.map(ty, values.as_chunks().0))
        }
        (Kind::Packed(_), Some(element)) if element.components() > 0 => {
            let items = values.chunks(element.components()).map(|numbers| composed(e, element, numbers));
            items.collect::<Outcome<_>>().and_then(|items| e.list(ty, items))
        }
        (Kind::Packed(_), _) => e.list(ty, values),
        _ => composed(e, kind, &values),
    }
}
