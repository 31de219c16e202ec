//! `JSON.stringify`. A library would write other digits and escapes than Godot.

use super::notation::scientific;
use super::{NESTING_HEIGHT, sorted_entries};
use crate::library::numerals::{FLOAT_STEPS, show_rounded};
use crate::run::{Evaluator, Outcome, Value, deeper};
use crate::types::Packed;

const ESCAPED: &[u8] = b"\\\x08\x0c\n\r\t\x0b\"";
const ESCAPES: &[u8] = b"\\bfnrtv\"";
const ESCAPED_BYTES_PER_STEP: usize = 4;
/// Of a number from 1 to 10, without full precision.
const DECIMALS: f64 = 14.0;
/// A float below this is written with all of its whole digits.
const WHOLE_MAX: f64 = 1e15;
const INT_STEPS: usize = 2;

pub(in crate::library) struct Writer<'a> {
    pub(in crate::library) indent: &'a str,
    pub(in crate::library) sorts_keys: bool,
    pub(in crate::library) has_full_precision: bool,
}

pub(super) fn escape(e: &mut Evaluator<'_>, out: &mut String, text: &str) -> Outcome<()> {
    e.spend(1 + text.len() / ESCAPED_BYTES_PER_STEP)?;
    let mut start = 0;
    for (at, byte) in text.bytes().enumerate().filter(|(_, byte)| *byte <= b'"' || *byte == b'\\') {
        if let Some(found) = ESCAPED.iter().position(|escaped| *escaped == byte) {
            *out += &text[start..at];
            out.extend(['\\', ESCAPES[found].into()]);
            start = at + 1;
        }
    }
    *out += &text[start..];
    Ok(())
}

/// Any value as a JSON string.
fn quote(e: &mut Evaluator<'_>, out: &mut String, value: Value) -> Outcome<()> {
    out.push('"');
    let text = if value.kind().is_text() { e.text(value)? } else { e.show(value)?.into() };
    escape(e, out, &text).map(|()| out.push('"'))
}

impl Writer<'_> {
    pub(in crate::library) fn write(
        &self,
        e: &mut Evaluator<'_>,
        out: &mut String,
        value: Value,
        depth: u32,
    ) -> Outcome<()> {
        match value {
            Value::Null => e.append(out, "null"),
            Value::Bool(it) => e.append(out, if it { "true" } else { "false" }),
            Value::Int(it) => e.spend(INT_STEPS).and_then(|()| e.append(out, &it.to_string())),
            Value::Float(it) => {
                // A large number is written with up to 309 exact digits.
                let digits = self.number(it);
                e.spend(FLOAT_STEPS.max(digits.len()))?;
                e.append(out, &digits)
            }
            Value::Array(_)
            | Value::Packed(Packed::Int32 | Packed::Int64 | Packed::Float32 | Packed::Float64 | Packed::String, _) => {
                e.descend(NESTING_HEIGHT, |e| self.array(e, out, value, depth))
            }
            Value::Dictionary(_) => e.descend(NESTING_HEIGHT, |e| self.dictionary(e, out, value, depth)),
            _ => quote(e, out, value),
        }
    }

    fn number(&self, float: f64) -> String {
        match float {
            _ if float.is_nan() => "null".to_owned(),
            f64::INFINITY => "1e99999".to_owned(),
            f64::NEG_INFINITY => "-1e99999".to_owned(),
            _ if float.abs() < WHOLE_MAX && float.fract() == 0.0 => format!("{}.0", float as i64),
            _ if self.has_full_precision => scientific(float),
            _ => show_rounded(float, (DECIMALS - libm::log10(float.abs()).floor()).max(1.0) as usize),
        }
    }

    fn start_line(&self, e: &mut Evaluator<'_>, out: &mut String, depth: u32) -> Outcome<()> {
        if !self.indent.is_empty() {
            out.push('\n');
            (0..depth).try_for_each(|_| e.append(out, self.indent))?;
        }
        Ok(())
    }

    fn array(&self, e: &mut Evaluator<'_>, out: &mut String, array: Value, depth: u32) -> Outcome<()> {
        let items = e.items(array)?;
        out.push('[');
        for (at, item) in items.iter().enumerate() {
            *out += if at > 0 { "," } else { "" };
            self.start_line(e, out, depth + 1)?;
            self.write(e, out, *item, deeper(depth)?)?;
        }
        if !items.is_empty() {
            self.start_line(e, out, depth)?;
        }
        e.append(out, "]")
    }

    fn dictionary(&self, e: &mut Evaluator<'_>, out: &mut String, dictionary: Value, depth: u32) -> Outcome<()> {
        let entries = if self.sorts_keys { sorted_entries(e, dictionary)? } else { e.entries(dictionary)? };
        out.push('{');
        for (at, [key, value]) in entries.iter().enumerate() {
            *out += if at > 0 { "," } else { "" };
            self.start_line(e, out, depth + 1)?;
            quote(e, out, *key)?;
            *out += if self.indent.is_empty() { ":" } else { ": " };
            self.write(e, out, *value, deeper(depth)?)?;
        }
        // Godot leaves a blank line in an empty dictionary.
        if entries.is_empty() {
            self.start_line(e, out, 0)?;
        }
        self.start_line(e, out, depth)?;
        e.append(out, "}")
    }
}
