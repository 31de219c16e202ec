//! The methods of strings that escape, indent, filter and split text, and that read and write other bases.

use super::case::{lower, snake_case};
use super::numerals::{FLOAT_STEPS, read_float};
use super::strings::{changed, one_of, recase};
use super::{Arguments, Table, boolean, index, int};
use crate::run::{Error, Evaluator, Outcome, Value, ensure};
use crate::types::{Kind, Packed};

/// The backslash must be escaped first, and unescaped last.
const C_ESCAPES: [(&str, &str); 10] = [
    ("\\", r"\\"),
    ("\x07", r"\a"),
    ("\x08", r"\b"),
    ("\x0c", r"\f"),
    ("\n", r"\n"),
    ("\r", r"\r"),
    ("\t", r"\t"),
    ("\x0b", r"\v"),
    ("'", r"\'"),
    ("\"", "\\\""),
];
/// The quotes are last, because they are optional.
const XML_ESCAPES: [(&str, &str); 5] =
    [("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("'", "&apos;"), ("\"", "&quot;")];

pub(super) const FUNCTIONS: Table = &[
    ("String.num_int64(int, int?, bool?) -> String", |e, a| {
        in_base(e, a, if a.int(0) < 0 { "-" } else { "" }, a.int(0).unsigned_abs())
    }),
    ("String.num_uint64(int, int?, bool?) -> String", |e, a| in_base(e, a, "", a.int(0).cast_unsigned())),
];

pub(super) const METHODS: Table = &[
    ("hex_to_int() -> int", |e, a| {
        int(from_base(e, a.this, "0x", 16)?.ok_or(Error::Invalid("the text is not a hexadecimal number"))?)
    }),
    ("bin_to_int() -> int", |e, a| int(from_base(e, a.this, "0b", 2)?.unwrap_or_default())),
    ("is_valid_hex_number(bool?) -> bool", |e, a| {
        let text = e.text(a.this)?;
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(&text);
        let digits = unsigned.strip_prefix(if a.flag(0, false) { "0x" } else { "" }).unwrap_or_default();
        boolean(!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
    }),
    ("is_valid_ascii_identifier() -> bool", is_identifier),
    ("is_valid_identifier() -> bool", is_identifier),
    ("c_escape() -> String", |e, a| replace_each(e, a.this, C_ESCAPES)),
    ("c_unescape() -> String", |e, a| replace_each(e, a.this, C_ESCAPES.map(|(c, code)| (code, c)).into_iter().rev())),
    ("xml_escape(bool?) -> String", |e, a| {
        replace_each(e, a.this, XML_ESCAPES.into_iter().take(if a.flag(0, false) { 5 } else { 3 }))
    }),
    ("strip_escapes() -> String", |e, a| recase(e, a, |text| text.replace(|c| c < ' ', ""))),
    ("to_kebab_case() -> String", |e, a| recase(e, a, |text| snake_case(text).replace('_', "-"))),
    ("remove_char(int) -> String", |e, a| replace_characters(e, a.this, &|c| c as i64 == a.int(0), None)),
    ("remove_chars(String) -> String", |e, a| {
        let set = characters(e, a.get(0))?;
        replace_characters(e, a.this, &set, None)
    }),
    ("replace_char(int, int) -> String", |e, a| {
        replace_characters(e, a.this, &|c| c as i64 == a.int(0), Some(replacement(a)?))
    }),
    ("replace_chars(String, int) -> String", |e, a| {
        let set = characters(e, a.get(0))?;
        replace_characters(e, a.this, &set, Some(replacement(a)?))
    }),
    ("replacen(String, String) -> String", replace_in_any_case),
    ("countn(String) -> int", |e, a| {
        let [text, part] = in_lower_case(e, a)?;
        int(if part.is_empty() { 0 } else { text.matches(&part).count() as i64 })
    }),
    ("rfindn(String) -> int", |e, a| {
        let [text, part] = in_lower_case(e, a)?;
        index(if part.is_empty() { None } else { text.rfind(&part).map(|at| text[..at].chars().count()) })
    }),
    ("indent(String) -> String", |e, a| {
        let [text, prefix] = [e.text(a.this)?, e.text(a.get(0))?];
        let mut out = String::new();
        for line in text.split_inclusive('\n') {
            e.spend(1)?;
            e.append(&mut out, if line == "\n" { "" } else { &prefix })?;
            e.append(&mut out, line)?;
        }
        e.string(&out)
    }),
    ("dedent() -> String", |e, a| recase(e, a, dedent)),
    ("rsplit(String?, bool?, int?) -> PackedStringArray", split_from_end),
    ("split_floats(String, bool?) -> PackedFloat64Array", |e, a| {
        let [text, separator] = [e.text(a.this)?, e.text(a.get(0))?];
        let mut numbers = Vec::new();
        for part in text.splitn(if separator.is_empty() { 1 } else { usize::MAX }, &*separator) {
            e.spend(FLOAT_STEPS)?;
            if !part.is_empty() || a.flag(1, true) && !text.is_empty() {
                numbers.push(Value::Float(read_float(part)));
            }
        }
        e.list(Kind::Packed(Packed::Float64).into(), numbers)
    }),
];

fn in_base(e: &mut Evaluator<'_>, a: Arguments<'_>, sign: &str, mut number: u64) -> Outcome {
    let base = a.int_or(1, 10);
    ensure((2..=36).contains(&base), "the base must be from 2 to 36")?;
    let mut digits = Vec::new();
    while digits.is_empty() || number > 0 {
        e.spend(1)?;
        digits.extend(char::from_digit((number % base as u64) as u32, base as u32));
        number /= base as u64;
    }
    let text = String::from_iter(sign.chars().chain(digits.into_iter().rev()));
    e.string(&if a.flag(2, false) { text.to_ascii_uppercase() } else { text })
}

/// `None` if the text has another character than the digits of that base.
fn from_base(e: &mut Evaluator<'_>, text: Value, prefix: &str, base: u32) -> Outcome<Option<i64>> {
    e.spend(e.size(text)?)?;
    let text = e.text(text)?.to_ascii_lowercase();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let unsigned = text.strip_prefix('-').unwrap_or(&text);
    let digits = if text == prefix { unsigned } else { unsigned.strip_prefix(prefix).unwrap_or(unsigned) };
    let mut value = 0_i64;
    for c in digits.chars() {
        let Some(digit) = c.to_digit(base) else { return Ok(None) };
        let shifted = value.checked_mul(base.into());
        value = shifted.and_then(|it| it.checked_add(sign * i64::from(digit))).ok_or(Error::Overflow)?;
    }
    Ok(Some(value))
}

fn is_identifier(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let text = e.text(a.this)?;
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    boolean(is_word && text.starts_with(|c: char| !c.is_ascii_digit()))
}

fn replace_each(
    e: &mut Evaluator<'_>,
    text: Value,
    pairs: impl IntoIterator<Item = (&'static str, &'static str)>,
) -> Outcome {
    let mut text = e.text(text)?.to_string();
    for (old, new) in pairs {
        text = e.replace(&text, old, new, usize::MAX)?;
    }
    e.string(&text)
}

fn characters(e: &mut Evaluator<'_>, set: Value) -> Outcome<impl Fn(char) -> bool + use<>> {
    e.spend(e.size(set)?)?;
    Ok(one_of(&e.text(set)?))
}

fn replacement(a: Arguments<'_>) -> Outcome<char> {
    match u32::try_from(a.int(1)).ok().and_then(char::from_u32) {
        None | Some('\0') => Err(Error::Invalid("the replacement is not the code of a character").into()),
        Some(c) => Ok(c),
    }
}

fn replace_characters(e: &mut Evaluator<'_>, text: Value, is_old: &dyn Fn(char) -> bool, new: Option<char>) -> Outcome {
    e.spend(e.size(text)?)?;
    let replaced = String::from_iter(e.text(text)?.chars().filter_map(|c| if is_old(c) { new } else { Some(c) }));
    e.string(&replaced)
}

/// The receiver and the first argument.
fn in_lower_case(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<[String; 2]> {
    Ok([changed(e, a.this, lower)?, changed(e, a.get(0), lower)?].map(String::from_iter))
}

fn replace_in_any_case(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let [text, new] = [e.text(a.this)?, e.text(a.get(1))?];
    let [lowered, old] = in_lower_case(e, a)?;
    let old_chars = e.size(a.get(0))?;
    let mut out = String::new();
    // The two cases of a letter can differ in their number of bytes.
    let mut original = text.chars();
    for (at, part) in lowered.splitn(if old.is_empty() { 1 } else { usize::MAX }, &old).enumerate() {
        if at > 0 {
            original.nth(old_chars - 1);
            e.append(&mut out, &new)?;
        }
        out.extend(original.by_ref().take(part.chars().count()));
    }
    e.string(&out)
}

/// Removes from each line as much as it has of the first line's indentation. A blank line becomes empty.
fn dedent(text: &str) -> String {
    let mut first_indentation = None;
    let mut out = String::new();
    for line in text.split_inclusive('\n') {
        let Some(start) = line.find(|c| c > ' ') else {
            out.push_str(if line.ends_with('\n') { "\n" } else { "" });
            continue;
        };
        let indentation = *first_indentation.get_or_insert(&line[..start]);
        let common = line.bytes().zip(indentation.bytes()).take_while(|(own, first)| own == first).count();
        out.push_str(&line[common..]);
    }
    out
}

fn split_from_end(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let [text, separator] = [e.text(a.this)?, e.text_or(a.get(0), "")?];
    let keeps_empty = a.flag(1, true);
    let mut parts = Vec::new();
    let mut rest = &*text;
    while a.int(2) <= 0 || (parts.len() as i64) < a.int(2) {
        e.spend(1)?;
        let halves = if separator.is_empty() {
            let last = rest.floor_char_boundary(rest.len().saturating_sub(1));
            (last > 0).then(|| rest.split_at(last))
        } else {
            rest.rsplit_once(&*separator)
        };
        let Some((before, part)) = halves else { break };
        if keeps_empty || !part.is_empty() {
            parts.push(e.string(part)?);
        }
        rest = before;
    }
    if keeps_empty || !rest.is_empty() || separator.is_empty() {
        parts.push(e.string(rest)?);
    }
    parts.reverse();
    e.list(Kind::Packed(Packed::String).into(), parts)
}
