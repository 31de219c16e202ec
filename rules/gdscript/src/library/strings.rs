//! The methods of strings. Positions count characters. A method whose result can outgrow its input pays in advance.

use super::case::{camel_case, capitalize, lower, snake_case, upper};
use super::general::join;
use super::numerals::{is_valid_float, is_valid_int, pad_decimals, read_float, read_int};
use super::{Arguments, Table, boolean, float, index, int};
use crate::limits::BYTES_PER_STEP;
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::{Kind, Packed};

pub(super) const METHODS: Table = &[
    ("length() -> int", |e, a| int(e.size(a.this)? as i64)),
    ("is_empty() -> bool", |e, a| boolean(!e.is_true(a.this))),
    ("unicode_at(int) -> int", |e, a| {
        ensure(a.int(0) >= 0, "the position cannot be negative")?;
        int(e.char_at(a.this, a.get(0))?.1 as i64)
    }),
    ("begins_with(String) -> bool", |e, a| read(e, a, &|text, part| boolean(text.starts_with(part)))),
    ("ends_with(String) -> bool", |e, a| read(e, a, &|text, part| boolean(text.ends_with(part)))),
    ("contains(String) -> bool", |e, a| read(e, a, &|text, part| boolean(find(text, part, 0).is_some()))),
    ("find(String, int?) -> int", |e, a| read(e, a, &|text, part| index(find(text, part, a.int(1))))),
    ("rfind(String) -> int", |e, a| {
        read(e, a, &|text, part| {
            index(text.rfind(part).filter(|_| !part.is_empty()).map(|at| text[..at].chars().count()))
        })
    }),
    ("count(String) -> int", |e, a| {
        read(e, a, &|text, part| int(if part.is_empty() { 0 } else { text.matches(part).count() as i64 }))
    }),
    ("casecmp_to(String) -> int", |e, a| read(e, a, &|text, other| int(text.cmp(other) as i64))),
    ("containsn(String) -> bool", |e, a| read_as(e, a, lower, &|text, part| boolean(find(text, part, 0).is_some()))),
    ("findn(String, int?) -> int", |e, a| read_as(e, a, lower, &|text, part| index(find(text, part, a.int(1))))),
    ("nocasecmp_to(String) -> int", |e, a| read_as(e, a, upper, &|text, other| int(text.cmp(other) as i64))),
    ("match(String) -> bool", |e, a| matches(e, a, |c| c)),
    ("matchn(String) -> bool", |e, a| matches(e, a, upper)),
    ("get_slice_count(String) -> int", |e, a| {
        read(e, a, &|text, separator| {
            int(if text.is_empty() || separator.is_empty() { 0 } else { text.split(separator).count() as i64 })
        })
    }),
    ("hash() -> int", |e, a| int(super::encoding::hash::of_text(&e.text(a.this)?).into())),
    ("to_int() -> int", |e, a| int(read_int(&e.text(a.this)?)?)),
    ("to_float() -> float", |e, a| float(read_float(&e.text(a.this)?))),
    ("is_valid_html_color() -> bool", |e, a| boolean(super::compounds::is_html(&e.text(a.this)?))),
    ("is_valid_int() -> bool", |e, a| boolean(is_valid_int(&e.text(a.this)?))),
    ("is_valid_float() -> bool", |e, a| boolean(is_valid_float(&e.text(a.this)?))),
    ("to_lower() -> String", |e, a| recase(e, a, |text| text.chars().map(lower).collect())),
    ("to_upper() -> String", |e, a| recase(e, a, |text| text.chars().map(upper).collect())),
    ("capitalize() -> String", |e, a| recase(e, a, capitalize)),
    ("to_pascal_case() -> String", |e, a| recase(e, a, |text| capitalize(text).replace(' ', ""))),
    ("to_camel_case() -> String", |e, a| recase(e, a, camel_case)),
    ("to_snake_case() -> String", |e, a| recase(e, a, snake_case)),
    ("reverse() -> String", |e, a| recase(e, a, |text| text.chars().rev().collect())),
    ("left(int) -> String", |e, a| cut(e, a, &|text, _| split_at(text, a.int(0)).0)),
    ("right(int) -> String", |e, a| {
        cut(e, a, &|text, _| if a.int(0) == 0 { "" } else { split_at(text, a.int(0).saturating_neg()).1 })
    }),
    ("substr(int, int?) -> String", |e, a| {
        let length = if a.int_or(1, -1) == -1 { i64::MAX } else { a.int(1).max(0) };
        cut(e, a, &|text, _| if a.int(0) < 0 { "" } else { split_at(split_at(text, a.int(0)).1, length).0 })
    }),
    ("trim_prefix(String) -> String", |e, a| cut(e, a, &|text, part| text.strip_prefix(part).unwrap_or(text))),
    ("trim_suffix(String) -> String", |e, a| cut(e, a, &|text, part| text.strip_suffix(part).unwrap_or(text))),
    ("lstrip(String) -> String", |e, a| cut(e, a, &|text, set| text.trim_start_matches(one_of(set)))),
    ("rstrip(String) -> String", |e, a| cut(e, a, &|text, set| text.trim_end_matches(one_of(set)))),
    ("strip_edges(bool?, bool?) -> String", |e, a| {
        cut(e, a, &|text, _| {
            text.trim_start_matches(|c| c <= ' ' && a.flag(0, true)).trim_end_matches(|c| c <= ' ' && a.flag(1, true))
        })
    }),
    ("get_slice(String, int) -> String", |e, a| {
        cut(e, a, &|text, separator| match usize::try_from(a.int(1)).ok().filter(|_| !separator.is_empty()) {
            Some(_) if !text.contains(separator) => text,
            at => at.and_then(|at| text.split(separator).nth(at)).unwrap_or_default(),
        })
    }),
    ("insert(int, String) -> String", |e, a| {
        let [text, part] = [e.text(a.this)?, e.text(a.get(1))?];
        let (before, after) = split_at(&text, a.int(0));
        e.string(&[before, if a.int(0) < 0 { "" } else { &part }, after].concat())
    }),
    ("erase(int, int?) -> String", |e, a| {
        ensure(a.int(0) >= 0 && a.int_or(1, 1) >= 0, "the position and the count cannot be negative")?;
        let text = e.text(a.this)?;
        let (before, rest) = split_at(&text, a.int(0));
        e.string(&[before, split_at(rest, a.int_or(1, 1)).1].concat())
    }),
    ("replace(String, String) -> String", |e, a| {
        let [text, old, new] = [e.text(a.this)?, e.text(a.get(0))?, e.text(a.get(1))?];
        e.replace(&text, &old, &new, usize::MAX).and_then(|text| e.string(&text))
    }),
    ("repeat(int) -> String", |e, a| {
        ensure(a.int(0) >= 0, "the count cannot be negative")?;
        e.text(a.this).and_then(|text| e.repeated(&text, a.int(0))).and_then(|text| e.string(&text))
    }),
    ("lpad(int, String?) -> String", |e, a| pad(e, a, |text, padding| [padding, text].concat())),
    ("rpad(int, String?) -> String", |e, a| pad(e, a, |text, padding| [text, padding].concat())),
    ("pad_decimals(int) -> String", |e, a| {
        let decimals = a.int(0).max(0) as usize;
        e.spend(decimals)?;
        e.text(a.this).and_then(|text| e.string(&pad_decimals(&text, decimals)))
    }),
    ("pad_zeros(int) -> String", |e, a| {
        let text = e.text(a.this)?;
        let whole = text.split('.').next().unwrap_or_default();
        let start = whole.find(|c: char| c.is_ascii_digit()).unwrap_or(whole.len());
        let missing = if whole.is_empty() { 0 } else { a.int(0).saturating_sub(whole[start..].chars().count() as i64) };
        e.repeated("0", missing).and_then(|zeros| e.string(&[&text[..start], &zeros, &text[start..]].concat()))
    }),
    ("split(String?, bool?, int?) -> PackedStringArray", split),
    ("join(PackedStringArray) -> String", |e, a| {
        let separator = e.text(a.this)?;
        e.items(a.get(0)).and_then(|parts| join(e, &parts, &separator)).and_then(|text| e.string(&text))
    }),
    ("format(Variant, String?) -> String", super::format::fill_placeholders),
    ("to_utf8_buffer() -> PackedByteArray", |e, a| {
        let text = e.text(a.this)?;
        e.spend(text.len())?;
        e.list(Kind::Packed(Packed::Byte).into(), text.bytes().map(|byte| Value::Int(byte.into())).collect())
    }),
];

impl Evaluator<'_> {
    pub(super) fn text_or(&mut self, value: Value, default: &str) -> Outcome<std::sync::Arc<str>> {
        if value.kind().is_text() { self.text(value) } else { Ok(default.into()) }
    }

    pub(super) fn repeated(&mut self, text: &str, count: i64) -> Outcome<String> {
        let count = if text.is_empty() { 0 } else { count.max(0) as usize };
        self.spend(count.saturating_mul(text.len()) / BYTES_PER_STEP).map(|()| text.repeat(count))
    }

    pub(super) fn replace(&mut self, text: &str, old: &str, new: &str, times: usize) -> Outcome<String> {
        let mut out = String::new();
        for (at, part) in text.splitn(if old.is_empty() { 1 } else { times.saturating_add(1) }, old).enumerate() {
            self.append(&mut out, if at > 0 { new } else { "" })?;
            self.append(&mut out, part)?;
        }
        Ok(out)
    }
}

fn read(e: &mut Evaluator<'_>, a: Arguments<'_>, work: &dyn Fn(&str, &str) -> Outcome) -> Outcome {
    work(&e.text(a.this)?, &e.text(a.get(0))?)
}

/// Like [`read`], after each character of both texts was changed.
fn read_as(
    e: &mut Evaluator<'_>,
    a: Arguments<'_>,
    change: fn(char) -> char,
    work: &dyn Fn(&str, &str) -> Outcome,
) -> Outcome {
    work(&String::from_iter(changed(e, a.this, change)?), &String::from_iter(changed(e, a.get(0), change)?))
}

pub(super) fn changed(e: &mut Evaluator<'_>, text: Value, change: fn(char) -> char) -> Outcome<Vec<char>> {
    e.spend(e.size(text)?)?;
    Ok(e.text(text)?.chars().map(change).collect())
}

/// In a pattern, `*` is any text, and `?` is any character but a full stop.
fn matches(e: &mut Evaluator<'_>, a: Arguments<'_>, change: fn(char) -> char) -> Outcome {
    let text = changed(e, a.this, change)?;
    let pattern = changed(e, a.get(0), change)?;
    e.spend(text.len().saturating_mul(pattern.len()) / BYTES_PER_STEP)?;
    // By length: whether that much of the text matches the pattern so far.
    let mut fits = vec![false; text.len() + 1];
    fits[0] = true;
    for &wanted in &pattern {
        if wanted == '*' {
            for at in 1..fits.len() {
                fits[at] |= fits[at - 1];
            }
            continue;
        }
        for (at, &c) in text.iter().enumerate().rev() {
            fits[at + 1] = fits[at] && if wanted == '?' { c != '.' } else { c == wanted };
        }
        fits[0] = false;
    }
    boolean(!text.is_empty() && fits[text.len()])
}

pub(super) fn cut(e: &mut Evaluator<'_>, a: Arguments<'_>, part: &dyn for<'t> Fn(&'t str, &str) -> &'t str) -> Outcome {
    let [text, argument] = [e.text(a.this)?, e.text_or(a.get(0), "")?];
    e.string(part(&text, &argument))
}

pub(super) fn recase(e: &mut Evaluator<'_>, a: Arguments<'_>, change: fn(&str) -> String) -> Outcome {
    e.spend(e.size(a.this)?)?;
    e.text(a.this).and_then(|text| e.string(&change(&text)))
}

fn pad(e: &mut Evaluator<'_>, a: Arguments<'_>, join: fn(&str, &str) -> String) -> Outcome {
    let [text, filler] = [e.text(a.this)?, e.text_or(a.get(1), " ")?];
    let padding = e.repeated(&filler, a.int(0).saturating_sub(e.size(a.this)? as i64))?;
    e.string(&join(&text, &padding))
}

pub(super) fn one_of(set: &str) -> impl Fn(char) -> bool + use<> {
    let mut chars = std::collections::BTreeSet::new();
    chars.extend(set.chars());
    move |c| chars.contains(&c)
}

/// A negative position counts from the end.
fn split_at(text: &str, at: i64) -> (&str, &str) {
    let mut starts = text.char_indices().map(|(start, _)| start);
    text.split_at(if at < 0 {
        starts.nth_back(!at as usize).unwrap_or(0)
    } else {
        starts.nth(at as usize).unwrap_or(text.len())
    })
}

fn find(text: &str, part: &str, from: i64) -> Option<usize> {
    // A negative start counts from the last place at which the part fits.
    let from = if from < 0 {
        from.saturating_add(1 + text.chars().count() as i64 - part.chars().count() as i64)
    } else {
        from
    };
    let rest = split_at(text, from).1;
    rest.find(part).filter(|_| from >= 0 && !part.is_empty()).map(|at| from as usize + rest[..at].chars().count())
}

fn split(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let [text, separator] = [e.text(a.this)?, e.text_or(a.get(0), "")?];
    let mut parts = Vec::new();
    let mut left = Some(&*text);
    while let Some(rest) = left {
        e.spend(1)?;
        let halves = if separator.is_empty() {
            Some(split_at(rest, 1)).filter(|it| !it.1.is_empty())
        } else {
            rest.split_once(&*separator)
        };
        let part = halves.map_or(rest, |(part, _)| part);
        left = halves.map(|(_, rest)| rest);
        if a.flag(1, true) || !part.is_empty() {
            let is_last = a.int(2) > 0 && parts.len() as i64 == a.int(2);
            parts.push(e.string(if is_last { rest } else { part })?);
            left = left.filter(|_| !is_last);
        }
    }
    e.list(Kind::Packed(Packed::String).into(), parts)
}
