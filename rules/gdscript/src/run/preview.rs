//! Shows a value with the fields of its objects, for people. It runs no script and takes no steps, so a run is the same
//! whether or not anybody looks.

use super::show::quoted;
use super::{Evaluator, Value};
use crate::tree::ClassId;
use crate::types::{Plain, Type};

/// Deeper objects and containers are left out.
const DEPTH_MAX: usize = 4;
const REST: &str = "...";

struct Preview<'e, 'a> {
    evaluator: &'e Evaluator<'a>,
    out: String,
    max_bytes: usize,
    /// The objects and containers that are being written, outermost first.
    open: Vec<Value>,
}

impl Evaluator<'_> {
    /// The text can exceed `max_bytes` by one item and the closing brackets.
    pub(crate) fn preview(&self, value: Value, declared: Type, max_bytes: usize) -> String {
        let mut preview = Preview { evaluator: self, out: String::new(), max_bytes, open: Vec::new() };
        preview.value(value, declared);
        preview.out
    }
}

impl Preview<'_, '_> {
    /// Only the `declared` type tells a member of an enum from an integer.
    fn value(&mut self, value: Value, declared: Type) {
        let e = self.evaluator;
        match value {
            Value::Int(number)
                if let Plain::Enum(id) = declared.base
                    && let Some((name, _)) = e.program.tree[id].values.iter().find(|it| it.1 == number) =>
            {
                self.out += name;
            }
            Value::Object(class, _) => self.object(class, value),
            Value::Array(_) | Value::Packed(..) if let Ok(array) = e.array(value) => {
                self.group(value, ["[", "]"], &array.items, |this, item| this.value(*item, declared.item.into()));
            }
            Value::Dictionary(_) if let Ok(dictionary) = e.dictionary(value) => {
                self.group(value, ["{ ", " }"], dictionary.entries.values(), |this, [key, item]| {
                    this.value(*key, declared.key.into());
                    this.out += ": ";
                    this.value(*item, declared.item.into());
                });
            }
            Value::String(_) | Value::StringName(_) if let Ok((text, _)) = e.peek_text(value) => {
                let end = text.floor_char_boundary(self.max_bytes.saturating_sub(self.out.len()));
                let prefix = if let Value::StringName(_) = value { "&" } else { "" };
                self.out.extend([prefix, &quoted(&text[..end]), if end < text.len() { REST } else { "" }]);
            }
            _ => self.out += &e.show_simple(value),
        }
    }

    /// A field with a getter is left out, because its stored value may mean nothing.
    fn object(&mut self, class: ClassId, object: Value) {
        let e = self.evaluator;
        let tree = &e.program.tree;
        let lineage = Vec::from_iter(tree.lineage(class).filter(|class| !e.program.is_engine(*class)));
        let fields = lineage.iter().rev().flat_map(|class| (tree.first_field(*class)..).zip(&tree[*class].fields));
        let mut fields = fields.filter(|(_, field)| field.getter.is_none()).peekable();
        if fields.peek().is_none() {
            self.out += &e.show_simple(object);
            return;
        }
        self.out += &tree[tree[class].name];
        self.group(object, [" { ", " }"], fields, |this, (at, field)| {
            this.out.extend([tree[field.name].as_str(), ": "]);
            this.value(e.field(object, at).unwrap_or_default(), field.ty);
        });
    }

    fn group<T>(
        &mut self,
        owner: Value,
        [open, close]: [&str; 2],
        items: impl IntoIterator<Item = T>,
        write: impl Fn(&mut Self, T),
    ) {
        let is_hidden = self.open.len() >= DEPTH_MAX || self.open.contains(&owner);
        self.open.push(owner);
        self.out += open;
        for (at, item) in items.into_iter().enumerate() {
            if at > 0 {
                self.out += ", ";
            }
            if is_hidden || self.out.len() >= self.max_bytes {
                self.out += REST;
                break;
            }
            write(self, item);
        }
        self.out += close;
        self.open.pop();
    }
}
