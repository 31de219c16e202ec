//! `var_to_str`, which writes values as resource files have them.

use super::grisu::Decimal;
use super::{NESTING_HEIGHT, content_kind, refuse_object, sorted_entries};
use crate::library::numerals::FLOAT_STEPS;
use crate::run::{Evaluator, Outcome, Value, deeper, quoted};
use crate::types::Plain;

/// A number has no exponent if its decimal point comes after this many of its digits.
const PLAIN_POINTS: std::ops::RangeInclusive<i32> = -3..=15;

/// A finite number other than zero, as Godot's `String.num_scientific` writes it.
pub(super) fn scientific(double: f64) -> String {
    laid_out(Decimal::of_double(double.abs()), double < 0.0)
}

fn laid_out(number: Decimal, is_negative: bool) -> String {
    let digits = number.digits.to_string();
    let point = digits.len() as i32 + number.exponent;
    let sign = if is_negative { "-" } else { "" };
    let split = |at: usize| match digits.split_at_checked(at) {
        Some((before, after)) if !after.is_empty() => format!("{before}.{after}"),
        _ => format!("{digits:0<at$}"),
    };
    match point {
        _ if !PLAIN_POINTS.contains(&point) => format!("{sign}{}e{:+03}", split(1), point - 1),
        ..=0 => format!("{sign}0.{}{digits}", "0".repeat(point.unsigned_abs() as usize)),
        1.. => format!("{sign}{}", split(point as usize)),
    }
}

fn real(e: &mut Evaluator<'_>, float: f64) -> Outcome<String> {
    e.spend(FLOAT_STEPS)?;
    Ok(match float {
        _ if float.is_nan() => "nan".to_owned(),
        0.0 => "0".to_owned(),
        f64::INFINITY => "inf".to_owned(),
        f64::NEG_INFINITY => "inf_neg".to_owned(),
        _ if f64::from(float as f32) == float => laid_out(Decimal::of_single(float.abs() as f32), float < 0.0),
        _ => scientific(float),
    })
}

/// A number or the components of a value, as they are written within a constructor.
fn arguments(e: &mut Evaluator<'_>, value: Value) -> Outcome<String> {
    match value {
        Value::Int(it) => Ok(it.to_string()),
        Value::Float(it) => real(e, it),
        Value::String(_) => Ok(quoted(&e.text(value)?)),
        _ => {
            let has_integers = value.kind().has_integer_components();
            let parts = e.components(value)?.into_iter();
            let parts =
                parts.map(|it| arguments(e, if has_integers { Value::Int(it as i64) } else { Value::Float(it) }));
            Ok(parts.collect::<Outcome<Vec<_>>>()?.join(", "))
        }
    }
}

fn single(e: &mut Evaluator<'_>, value: Value) -> Outcome<String> {
    Ok(match value {
        Value::Null => "null".to_owned(),
        Value::Bool(it) => it.to_string(),
        Value::Int(it) => it.to_string(),
        Value::Float(it) => {
            let text = real(e, it)?;
            if text.contains(['.', 'e']) || matches!(&*text, "inf" | "nan") { text } else { text + ".0" }
        }
        Value::String(_) => format!("\"{}\"", e.text(value)?.replace('\\', "\\\\").replace('"', "\\\"")),
        Value::StringName(_) => format!("&{}", quoted(&e.text(value)?)),
        Value::Packed(..) => {
            let mut out = format!("{}(", value.kind());
            for (at, item) in e.items(value)?.into_iter().enumerate() {
                out += if at > 0 { ", " } else { "" };
                arguments(e, item).and_then(|text| e.append(&mut out, &text))?;
            }
            out + ")"
        }
        _ if value.kind().components() > 0 => format!("{}({})", value.kind(), arguments(e, value)?),
        _ => return refuse_object(),
    })
}

pub(super) fn write(e: &mut Evaluator<'_>, value: Value) -> Outcome<String> {
    let mut out = String::new();
    append(e, &mut out, value, 0).map(|()| out)
}

fn append(e: &mut Evaluator<'_>, out: &mut String, value: Value, depth: u32) -> Outcome<()> {
    let ty = e.type_of(value);
    let (values, [open, close], separators) = match value {
        Value::Array(_) => (e.items(value)?, ["[", "]"], [", "; 2]),
        Value::Dictionary(_) if e.size(value)? == 0 => (Vec::new(), ["{", "}"], [""; 2]),
        Value::Dictionary(_) => (sorted_entries(e, value)?.into_flattened(), ["{\n", "\n}"], [",\n", ": "]),
        _ => return single(e, value).and_then(|text| e.append(out, &text)),
    };
    if ty.has_parameters() {
        [ty.key, ty.item].into_iter().try_for_each(|content: Plain| content_kind(content).map(drop))?;
        out.extend([&e.program.type_name(ty), "("]);
    }
    e.append(out, open)?;
    for (at, value) in values.into_iter().enumerate() {
        *out += if at > 0 { separators[at % 2] } else { "" };
        e.descend(NESTING_HEIGHT, |e| append(e, out, value, deeper(depth)?))?;
    }
    out.extend([close, if ty.has_parameters() { ")" } else { "" }]);
    Ok(())
}
