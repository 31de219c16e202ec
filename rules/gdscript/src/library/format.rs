//! The `%` operator of strings, and `String.format`.

use super::Arguments;
use super::general::character;
use super::math::number;
use super::numerals::{FLOAT_STEPS, pad_decimals, show_rounded};
use crate::run::{Error, Evaluator, Outcome, Value, ensure, mismatch, to_int};
use crate::types::Kind;

#[derive(Clone, Copy, Default)]
struct Specifier {
    width: i64,
    decimals: Option<i64>,
    has_zeros: bool,
    has_plus: bool,
    is_left: bool,
    is_unsigned: bool,
}

fn integer(value: Value) -> Outcome<i64> {
    value.int().map_or_else(|| to_int(number(value)?), Ok)
}

impl Evaluator<'_> {
    pub(crate) fn format(&mut self, template: Value, values: Value) -> Outcome {
        let mut values = if values.kind() == Kind::Array { self.items(values)? } else { vec![values] }.into_iter();
        let mut next = || values.next().ok_or(Error::Invalid("the format needs more values"));
        let mut out = String::new();
        let mut open: Option<Specifier> = None;
        for c in self.text(template)?.chars() {
            match (&mut open, c) {
                (None, '%') => open = Some(Specifier::default()),
                (None, _) | (Some(_), '%') => {
                    out.push(c);
                    open = None;
                }
                (Some(it), '-') => it.is_left = true,
                (Some(it), 'u') if self.is_corrected() => it.is_unsigned = true,
                (Some(it), '+') => it.has_plus = true,
                (Some(it @ Specifier { decimals: None, .. }), '.') => it.decimals = Some(0),
                (Some(it @ Specifier { decimals: None, width: 0, .. }), '0') => it.has_zeros = !it.is_left,
                (Some(it), '0'..='9' | '*') => {
                    let count = it.decimals.as_mut().unwrap_or(&mut it.width);
                    *count = if c == '*' {
                        integer(next()?)?
                    } else {
                        count.saturating_mul(10).saturating_add(c as i64 - '0' as i64)
                    };
                }
                (Some(it), _) => {
                    out += &self.format_value(*it, c, next()?)?;
                    open = None;
                }
            }
        }
        ensure(open.is_none(), "the format ends within a placeholder; write a percent sign as `%%`")?;
        ensure(values.next().is_none(), "the format has too few placeholders")?;
        self.string(&out)
    }

    fn format_value(&mut self, specifier: Specifier, letter: char, value: Value) -> Outcome<String> {
        let text = match letter {
            's' => self.show(value)?,
            'c' if value.kind() == Kind::String && self.size(value)? == 1 => self.show(value)?,
            'c' => character(integer(value)?)?.into(),
            'f' => return self.format_float(specifier, number(value)?),
            'v' if value.parts().is_some() || value.kind().is_4d_vector() => {
                let specifier = Specifier { has_plus: false, ..specifier };
                let parts = self.components(value)?.into_iter();
                let parts = parts.map(|part| self.format_float(specifier, f64::from(part as f32) + 0.0));
                return Ok(format!("({})", parts.collect::<Outcome<Vec<_>>>()?.join(", ")));
            }
            'd' | 'o' | 'x' | 'X' => {
                let value = integer(value)?;
                let size = match i32::try_from(value) {
                    _ if !specifier.is_unsigned => value.unsigned_abs(),
                    Ok(short) if matches!(letter, 'x' | 'X') => short.cast_unsigned().into(),
                    _ => value.cast_unsigned(),
                };
                let digits = match letter {
                    'd' => format!("{size}"),
                    'o' => format!("{size:o}"),
                    'x' => format!("{size:x}"),
                    _ => format!("{size:X}"),
                };
                return self.align(specifier, value < 0 && !specifier.is_unsigned, &digits);
            }
            _ => return mismatch(format!("a placeholder for {}", value.kind()), format!("%{letter}")),
        };
        self.align(Specifier { has_zeros: false, has_plus: false, ..specifier }, false, &text)
    }

    fn format_float(&mut self, specifier: Specifier, value: f64) -> Outcome<String> {
        let decimals =
            usize::try_from(specifier.decimals.unwrap_or(6)).or_else(|_| mismatch("a precision", "a negative one"))?;
        self.spend(FLOAT_STEPS + decimals)?;
        let digits = pad_decimals(&show_rounded(value.abs(), decimals), if value.is_finite() { decimals } else { 0 });
        let text = self.align(specifier, value.is_sign_negative() && !value.is_nan(), &digits)?;
        Ok(if value.is_finite() { text } else { text.replace('0', " ") })
    }

    fn align(&mut self, specifier: Specifier, is_negative: bool, text: &str) -> Outcome<String> {
        let sign = if is_negative { "-" } else { &"+"[..specifier.has_plus.into()] };
        let missing = specifier.width.saturating_sub((sign.len() + text.chars().count()) as i64);
        let padding = &*self.repeated(if specifier.has_zeros { "0" } else { " " }, missing)?;
        self.spend(text.len() / crate::limits::BYTES_PER_STEP)?;
        Ok(match specifier {
            Specifier { is_left: true, .. } => [sign, text, padding].concat(),
            Specifier { has_zeros: true, .. } => [sign, padding, text].concat(),
            Specifier { .. } => [padding, sign, text].concat(),
        })
    }
}

pub(super) fn fill_placeholders(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let mut text = e.text(a.this)?.to_string();
    let pattern = e.text_or(a.get(1), "{_}")?;
    let mut fill = |e: &mut Evaluator<'_>, [key, value]: [Value; 2], times| -> Outcome<()> {
        let [key, value] = [e.show(key)?, e.show(value)?];
        let placeholder = e.replace(&pattern, "_", &key, usize::MAX)?;
        e.replace(&text, &placeholder, &value, times).map(|filled| text = filled)
    };
    if a.get(0).kind() == Kind::Array {
        for (at, item) in (0..).zip(e.items(a.get(0))?) {
            if item.kind() == Kind::Array {
                let pair = e.items(item)?.try_into().or_else(|_| mismatch("a key and a value", "another array"))?;
                fill(e, pair, usize::MAX)?;
            } else {
                fill(e, [Value::Int(at), item], if pattern.contains('_') { usize::MAX } else { 1 })?;
            }
        }
    } else if let Value::Object(class, _) = a.get(0)
        && e.is_corrected()
    {
        let tree = &e.program.tree;
        for field in tree.lineage(class).flat_map(|owner| &tree[owner].fields) {
            let entry = [e.string(&tree[field.name])?, e.member(a.get(0), field.name)?];
            fill(e, entry, usize::MAX)?;
        }
    } else {
        e.entries(a.get(0))?.into_iter().try_for_each(|entry| fill(e, entry, usize::MAX))?;
    }
    e.string(&text)
}
