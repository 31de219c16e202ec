//! The global functions that are not mathematics.

use super::numerals::{FLOAT_STEPS, Precision, show_float, show_rounded};
use super::{Arguments, Table, boolean, int};
use crate::run::{Error, Evaluator, Likeness, Outcome, Value, ensure, mismatch};
use crate::types::{KINDS, Kind, Plain};

/// It bounds the lines that one call can send to a log.
const PRINT_STEPS: usize = 100;

pub(super) const FUNCTIONS: Table = &[
    ("print(...)", |e, a| print(e, a, "")),
    ("prints(...)", |e, a| print(e, a, " ")),
    ("printt(...)", |e, a| print(e, a, "\t")),
    ("printerr(...)", |e, a| print(e, a, "")),
    ("push_warning(Variant, ...)", |e, a| print(e, a, "")),
    ("push_error(Variant, ...)", |e, a| print(e, a, "")),
    ("str_to_var(String) -> Variant", |e, a| e.text(a.get(0)).and_then(|text| e.read_value(&text))),
    ("str(Variant, ...) -> String", |e, a| join(e, a.values, "").and_then(|text| e.string(&text))),
    ("len(Variant) -> int", |e, a| int(e.size(a.get(0))? as i64)),
    ("range(int, int?, int?) -> Array", range),
    ("typeof(Variant) -> int", |_, a| int(a.get(0).kind().number())),
    ("type_string(int) -> String", |e, a| {
        e.string(
            KINDS.iter().find(|row| row.3 == a.int(0)).ok_or(Error::Invalid("no supported type has this number"))?.1,
        )
    }),
    ("is_instance_valid(Variant) -> bool", |e, a| {
        boolean(a.get(0).kind() == Kind::Object && e.host.is_valid(e.machine, a.get(0)))
    }),
    ("is_instance_of(Variant, Variant) -> bool", |e, a| match a.get(1) {
        Value::Class(class) => boolean(e.is(Plain::Class(class).into(), a.get(0))),
        Value::Int(number @ 0..=38) => boolean(a.get(0).kind().number() == number),
        other => mismatch("a class or a `TYPE_` constant", other.kind()),
    }),
    ("is_same(Variant, Variant) -> bool", |e, a| {
        let [a, b] = [a.get(0), a.get(1)];
        boolean(a == b || a.kind() == b.kind() && !a.kind().is_shared() && e.are_alike(a, b, Likeness::Search, 0)?)
    }),
    ("char(int) -> String", |e, a| e.string(&character(a.int(0))?.to_string())),
    ("String.chr(int) -> String", |e, a| e.string(&character(a.int(0))?.to_string())),
    ("ord(String) -> int", |e, a| {
        ensure(e.size(a.get(0))? == 1, "`ord` needs exactly one character")?;
        int(e.char_at(a.get(0), Value::Int(0))?.1 as i64)
    }),
    ("String.num(float, int?) -> String", |e, a| {
        e.spend(FLOAT_STEPS)?;
        let decimals = usize::try_from(a.int_or(1, -1));
        e.string(
            &decimals.map_or_else(
                |_| show_float(a.float(0), Precision::Double),
                |decimals| show_rounded(a.float(0), decimals),
            ),
        )
    }),
];

pub(super) fn character(code: i64) -> Outcome<char> {
    let found = u32::try_from(code).ok().and_then(char::from_u32).filter(|c| *c != '\0');
    found.ok_or_else(|| Error::Invalid("the number is not a Unicode character").into())
}

pub(super) fn join(e: &mut Evaluator<'_>, values: &[Value], separator: &str) -> Outcome<String> {
    join_with(e, values, separator, |e, value| e.show(value))
}

fn join_with(
    e: &mut Evaluator<'_>,
    values: &[Value],
    separator: &str,
    show: impl Fn(&mut Evaluator<'_>, Value) -> Outcome<String>,
) -> Outcome<String> {
    let mut out = String::new();
    for (at, value) in values.iter().enumerate() {
        e.append(&mut out, if at > 0 { separator } else { "" })?;
        out += &show(e, *value)?;
    }
    Ok(out)
}

fn print(e: &mut Evaluator<'_>, a: Arguments<'_>, separator: &str) -> Outcome {
    e.spend(PRINT_STEPS)?;
    let line = join_with(e, a.values, separator, |e, value| e.show_with_fields(value))?;
    e.host.print(&line);
    Ok(Value::Null)
}

fn range(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let [start, end] = if a.values.len() == 1 { [0, a.int(0)] } else { [a.int(0), a.int(1)] };
    let numbers = stride(start, end, a.int_or(2, 1))?;
    e.spend(numbers.len())?;
    e.list(Kind::Array.into(), numbers.map(Value::Int).collect())
}

pub(super) fn stride(start: i64, end: i64, step: i64) -> Outcome<impl ExactSizeIterator<Item = i64>> {
    ensure(step != 0, "the step cannot be zero")?;
    let count = if (end > start) == (step > 0) { end.abs_diff(start).div_ceil(step.unsigned_abs()) } else { 0 };
    Ok((0..count as usize).map(move |at| start.wrapping_add(step.wrapping_mul(at as i64))))
}
