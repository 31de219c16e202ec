//! Turns values into text, as `str` does. No text contains an address.

use super::{Evaluator, Outcome, Value, deeper, to_int};
use crate::library::numerals::{FLOAT_STEPS, Precision, show_real, show_rounded};
use crate::types::Compound;

const COLOR_DECIMALS: usize = 4;
/// The objects in a printed value share about this much text. Later ones are shown as by `str`.
const FIELDS_MAX_BYTES: usize = 2048;

const ESCAPED: &str = "\\\u{7}\u{8}\u{c}\n\r\t\u{b}'\"";
const ESCAPES: &[u8] = b"\\abfnrtv'\"";

pub(crate) fn quoted(text: &str) -> String {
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
        self.write(&mut out, value, 0, false).map(|()| out)
    }

    /// For text that no script can read. It has the steps and the side effects of [`Self::show`].
    pub(crate) fn show_with_fields(&mut self, value: Value) -> Outcome<String> {
        let mut out = String::new();
        self.write(&mut out, value, 0, true).map(|()| out)
    }

    /// It counts towards the depth of calls, because `_to_string` can print further containers.
    fn write(&mut self, out: &mut String, value: Value, depth: u32, has_fields: bool) -> Outcome<()> {
        self.descend(4, |this| {
            let (values, [open, close], separators) = match value {
                Value::Array(_) | Value::Packed(..) => (this.items(value)?, ["[", "]"], [", "; 2]),
                Value::Dictionary(_) => (this.entries(value)?.into_flattened(), ["{ ", " }"], [", ", ": "]),
                Value::Object(..) if has_fields && this.method_named(value, "_to_string").is_none() => {
                    return this.write_fields(out, value);
                }
                _ => return this.show_single(value, depth > 0).and_then(|text| this.append(out, &text)),
            };
            this.append(out, open)?;
            for (at, value) in values.into_iter().enumerate() {
                out.extend((at > 0).then_some(separators[at % 2]));
                this.write(out, value, deeper(depth)?, has_fields)?;
            }
            this.append(out, close)
        })
    }

    /// It charges only for what `str` gives.
    #[inline(never)]
    fn write_fields(&mut self, out: &mut String, object: Value) -> Outcome<()> {
        let start = out.len();
        self.append(out, &self.show_simple(object))?;
        if start < FIELDS_MAX_BYTES && self.host.wants_fields() {
            out.replace_range(start.., &self.preview(object, crate::Type::ANY, FIELDS_MAX_BYTES - start));
        }
        Ok(())
    }

    fn show_compound(&self, compound: Compound, value: Value) -> String {
        let show_short = |part: f64| match to_int(part) {
            Ok(whole) if whole as f64 == part => whole.to_string(),
            _ => show_real(part, Precision::Single),
        };
        let parts = Vec::from_iter(self.parts_of(value).enumerate().map(|(at, part)| match compound {
            Compound::Rect2i | Compound::Vector4i => (part as i32).to_string(),
            Compound::Color => show_rounded(part, COLOR_DECIMALS),
            Compound::Plane if at == 3 => show_short(part),
            Compound::Quaternion => show_short(part),
            Compound::Rect2 | Compound::Aabb | Compound::Vector4 | Compound::Plane => {
                show_real(part, Precision::Single)
            }
            Compound::Transform2D | Compound::Basis | Compound::Transform3D => show_real(part, Precision::Single),
        }));
        // Each letter from `a` on stands for a component.
        let layout = match compound {
            Compound::Vector4 | Compound::Vector4i | Compound::Quaternion | Compound::Color => "(a, b, c, d)",
            Compound::Rect2 | Compound::Rect2i => "[P: (a, b), S: (c, d)]",
            Compound::Aabb => "[P: (a, b, c), S: (d, e, f)]",
            Compound::Plane => "[N: (a, b, c), D: d]",
            Compound::Transform2D => "[X: (a, b), Y: (c, d), O: (e, f)]",
            Compound::Basis => "[X: (a, d, g), Y: (b, e, h), Z: (c, f, i)]",
            Compound::Transform3D => "[X: (a, d, g), Y: (b, e, h), Z: (c, f, i), O: (j, k, l)]",
        };
        let mut out = String::new();
        for byte in layout.bytes() {
            if byte.is_ascii_lowercase() {
                out.push_str(&parts[usize::from(byte - b'a')]);
            } else {
                out.push(byte.into());
            }
        }
        out
    }

    fn show_single(&mut self, value: Value, is_quoted: bool) -> Outcome<String> {
        let floats = match value {
            Value::String(_) | Value::StringName(_) if !is_quoted => return Ok(self.text(value)?.to_string()),
            Value::String(_) => return Ok(quoted(&self.text(value)?)),
            Value::StringName(_) => return Ok(format!("&{}", quoted(&self.text(value)?))),
            Value::Object(..) if self.method_named(value, "_to_string").is_some() => {
                return Ok(self.call_named(value, "_to_string", &[]).and_then(|text| self.text(text))?.to_string());
            }
            Value::Float(_) => 1,
            Value::Compound(compound, _) => compound.components(),
            _ => value.kind().axes(),
        };
        self.spend(FLOAT_STEPS * floats).map(|()| self.show_simple(value))
    }

    /// For a value that is neither a text nor a container. It takes no steps.
    pub(super) fn show_simple(&self, value: Value) -> String {
        let tree = &self.program.tree;
        match value {
            Value::Null => "<null>".to_owned(),
            Value::Bool(it) => it.to_string(),
            Value::Int(it) => it.to_string(),
            Value::Float(it) => show_real(it, Precision::Double),
            Value::Object(class, _) => format!("<{}>", tree[tree[class].name]),
            Value::Class(class) => format!("<class {}>", tree[tree[class].name]),
            Value::Compound(compound, _) => self.show_compound(compound, value),
            Value::Callable(_) => "<Callable>".to_owned(),
            _ => {
                let parts = (0..value.kind().axes()).map(|axis| match value.part(axis) {
                    Value::Float(part) => show_real(part, Precision::Single),
                    part => part.int().unwrap_or_default().to_string(),
                });
                format!("({})", Vec::from_iter(parts).join(", "))
            }
        }
    }
}
