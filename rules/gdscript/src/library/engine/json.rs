//! `JSON`.

use super::{EngineClass, error_constant};
use crate::library::encoding::json_reader::{self, Mistake, TOO_DEEP, TRAILING_TEXT};
use crate::library::encoding::json_writer::Writer;
use crate::library::encoding::native::{from_native, to_native};
use crate::library::{Arguments, int};
use crate::run::{Evaluator, Outcome, State, Value};

pub(crate) const JSON: &str = "JSON";

pub(super) const CLASS: EngineClass = EngineClass {
    name: JSON,
    base: "Resource",
    is_singleton: false,
    declarations: "var data: Variant: get = get_data, set = set_data",
    methods: &[
        (
            "static stringify(data: Variant, indent: String = '', sort_keys: bool = true, \
                full_precision: bool = false) -> String",
            stringify,
        ),
        // Scripts test for this null, so malformed text is not an error.
        ("static parse_string(json_string: String) -> Variant", |e, a| {
            let text = e.text(a.get(0))?;
            Ok(json_reader::parse(e, &text)?.unwrap_or_default())
        }),
        ("static from_native(variant: Variant, full_objects: bool = false) -> Variant", |e, a| {
            from_native(e, a.get(0), 0)
        }),
        ("static to_native(json: Variant, allow_objects: bool = false) -> Variant", |e, a| to_native(e, a.get(0), 0)),
        ("parse(json_text: String, keep_text: bool = false) -> Error", parse),
        ("get_data() -> Variant", |e, a| Ok(e.state::<Parser>(a.this)?.data)),
        ("set_data(data: Variant) -> void", |e, a| {
            let parser = e.state_mut::<Parser>(a.this)?;
            parser.data = a.get(0);
            parser.text = None;
            Ok(Value::Null)
        }),
        ("get_parsed_text() -> String", |e, a| e.state::<Parser>(a.this)?.text.map_or_else(|| e.string(""), Ok)),
        ("get_error_line() -> int", |e, a| int(e.state::<Parser>(a.this)?.error_line as i64)),
        ("get_error_message() -> String", |e, a| e.state::<Parser>(a.this)?.error.map_or_else(|| e.string(""), Ok)),
    ],
};

#[derive(Clone, Default)]
struct Parser {
    data: Value,
    text: Option<Value>,
    /// As in Godot, a later success does not clear it.
    error: Option<Value>,
    error_line: usize,
}

impl State for Parser {
    const FROZEN: &'static str = "all handlers share this JSON object, so it cannot change; \
        use `JSON.new()` or `JSON.parse_string` in the handler";

    fn size_bytes(&self) -> usize {
        0
    }
}

fn stringify(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let indent = e.text(a.get(1))?;
    let writer = Writer { indent: &indent, sorts_keys: a.flag(2, true), has_full_precision: a.flag(3, false) };
    let mut out = String::new();
    writer.write(e, &mut out, a.get(0), 0).and_then(|()| e.string(&out))
}

fn parse(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let text = e.text(a.get(0))?;
    let mut parser = Parser::clone(&*e.state(a.this)?);
    if a.flag(1, false) {
        parser.text = Some(a.get(0));
    }
    let code = match json_reader::parse(e, &text)? {
        Ok(data) => {
            parser = Parser { data, error_line: 0, ..parser };
            "OK"
        }
        Err(Mistake { line, message }) => {
            let data = if message == TRAILING_TEXT { Value::Null } else { parser.data };
            parser = Parser { data, error: Some(e.string(&message)?), error_line: line, ..parser };
            if message == TOO_DEEP { "ERR_OUT_OF_MEMORY" } else { "ERR_PARSE_ERROR" }
        }
    };
    *e.state_mut(a.this)? = parser;
    int(error_constant(code).unwrap_or_default())
}
