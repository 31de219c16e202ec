//! Turns values into text, as `str` does. No text contains an address.

use super::{Evaluator, Outcome, Value, deeper};
use crate::library::numerals::{FLOAT_STEPS, Precision, show_real};

const ESCAPED: &str = "\\\u{7}\u{8}\u{c}\n\r\t\u{b}'\"";
const ESCAPES: &[u8] = b"\\abfnrtv'\"";

fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for c in text.chars() {
        match ESCAPED.find(c) {
            Some(at) => out.extend(['\\', ESCAPES[at].into()]),
            None => out.push(c),
        }
    }
    out + "\""
}

impl Evaluator<'_> {
    pub(crate) fn show(&mut self, value: Value) -> Outcome<String> {
        let mut out = String::new();
        self.write(&mut out, value, 0).map(|()| out)
    }

    /// It counts towards the depth of calls, because `_to_string` can print further containers.
    fn write(&mut self, out: &mut String, value: Value, depth: u32) -> Outcome<()> {
        self.descend(4, |this| {
            let (values, [open, close], separators) = match value {
                Value::Array(_) | Value::Packed(..) => (this.items(value)?, ["[", "]"], [", "; 2]),
                Value::Dictionary(_) => (this.entries(value)?.into_flattened(), ["{ ", " }"], [", ", ": "]),
                _ => return this.show_single(value, depth > 0).and_then(|text| this.append(out, &text)),
            };
            this.append(out, open)?;
            for (at, value) in values.into_iter().enumerate() {
                out.extend((at > 0).then_some(separators[at % 2]));
                this.write(out, value, deeper(depth)?)?;
            }
            this.append(out, close)
        })
    }

    fn show_single(&mut self, value: Value, is_quoted: bool) -> Outcome<String> {
        let tree = &self.program.tree;
        Ok(match value {
            Value::Null => "<null>".to_owned(),
            Value::Bool(it) => it.to_string(),
            Value::Int(it) => it.to_string(),
            Value::Float(it) => self.spend(FLOAT_STEPS).map(|()| show_real(it, Precision::Double))?,
            Value::String(_) | Value::StringName(_) if !is_quoted => self.text(value)?.to_string(),
            Value::String(_) => quoted(&self.text(value)?),
            Value::StringName(_) => format!("&{}", quoted(&self.text(value)?)),
            Value::Object(..) if self.method_named(value, "_to_string").is_some() => {
                self.call_named(value, "_to_string", &[]).and_then(|text| self.text(text))?.to_string()
            }
            Value::Object(class, _) => format!("<{}>", tree[tree[class].name]),
            Value::Class(class) => format!("<class {}>", tree[tree[class].name]),
            Value::Callable(_) => "<Callable>".to_owned(),
            _ => {
                self.spend(FLOAT_STEPS * value.kind().axes())?;
                let parts = (0..value.kind().axes()).map(|axis| match value.part(axis) {
                    Value::Float(part) => show_real(part, Precision::Single),
                    part => part.int().unwrap_or_default().to_string(),
                });
                format!("({})", Vec::from_iter(parts).join(", "))
            }
        })
    }
}
