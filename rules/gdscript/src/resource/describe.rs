//! The values of a loaded resource as text. It is the same however the file was saved, and no script runs for it.

use std::fmt::Write;

use rustc_hash::FxHashMap;

use crate::limits::BYTES_PER_STEP;
use crate::run::{Callable, Evaluator, Handle, Outcome, Printed, Value, Values};
use crate::tree::ClassId;
use crate::types::{Kind, Type};

/// A part that is nested deeper is written after the others, so that a long chain of resources needs no stack.
const INLINE_DEPTH_MAX: u32 = 16;

struct Description<'d, 'e> {
    e: &'d mut Evaluator<'e>,
    /// Numbers the parts that can be shared, from 1.
    seen: FxHashMap<(Kind, Handle), usize>,
    postponed: Vec<(usize, Value)>,
    out: String,
}

impl Description<'_, '_> {
    fn write(&mut self, value: Value, depth: u32) -> Outcome<()> {
        self.e.spend(1)?;
        match value {
            Value::Null => self.out.push_str("null"),
            Value::Bool(it) => _ = write!(self.out, "{it}"),
            Value::Int(it) => _ = write!(self.out, "{it}"),
            Value::Float(it) => _ = write!(self.out, "{it:?}"),
            Value::String(_) => self.quoted("", value)?,
            Value::StringName(_) => self.quoted("&", value)?,
            Value::Class(class) => _ = write!(self.out, "<class {}>", self.e.program.class(class).name),
            Value::Object(_, handle) if let Some(path) = self.e.machine.resources.paths.get(&handle) => {
                _ = write!(self.out, "res://{path}");
            }
            Value::Object(_, handle)
            | Value::Callable(handle)
            | Value::Array(handle)
            | Value::Packed(_, handle)
            | Value::Dictionary(handle) => self.shared(value, handle, depth)?,
            Value::Vector2(_) | Value::Vector2i(_) | Value::Vector3(_) | Value::Vector3i(_) | Value::Compound(..) => {
                let has_integers = value.kind().has_integer_components();
                let show = |part: f64| if has_integers { part.to_string() } else { (part as f32).to_string() };
                let parts = Vec::from_iter(self.e.components(value)?.into_iter().map(show));
                _ = write!(self.out, "{}({})", value.kind(), parts.join(", "));
            }
        }
        Ok(())
    }

    /// Rust's own escapes depend on its version of Unicode.
    fn quoted(&mut self, prefix: &str, value: Value) -> Outcome<()> {
        _ = write!(self.out, "{prefix}{}", serde_json::Value::from(&*self.e.text(value)?));
        Ok(())
    }

    fn shared(&mut self, value: Value, handle: Handle, depth: u32) -> Outcome<()> {
        let next = self.seen.len() + 1;
        let number = *self.seen.entry((value.kind(), handle)).or_insert(next);
        if number == next && depth < INLINE_DEPTH_MAX {
            return self.contents(value, depth + 1);
        }
        if number == next {
            self.postponed.push((number, value));
        }
        _ = write!(self.out, "#{number}");
        Ok(())
    }

    fn contents(&mut self, value: Value, depth: u32) -> Outcome<()> {
        let ty = self.e.type_of(value);
        if ty.has_parameters() || !matches!(value, Value::Array(_) | Value::Dictionary(_)) {
            self.out.push_str(&self.e.program.type_name(ty));
        }
        let (parts, [open, close], separators) = match value {
            Value::Object(class, _) => return self.embedded(class, value, depth),
            Value::Dictionary(_) => (self.e.entries(value)?.into_flattened(), ['{', '}'], [", ", ": "]),
            Value::Callable(_) => (self.captured(value)?, ['(', ')'], [", "; 2]),
            _ => (self.e.items(value)?, ['[', ']'], [", "; 2]),
        };
        self.out.push(open);
        for (at, part) in parts.into_iter().enumerate() {
            if at > 0 {
                self.out.push_str(separators[at % 2]);
            }
            self.write(part, depth)?;
        }
        self.out.push(close);
        Ok(())
    }

    fn captured(&mut self, callable: Value) -> Outcome<Vec<Value>> {
        Ok(match self.e.callable(callable)? {
            Callable::Null => Vec::new(),
            Callable::Global(name) => vec![self.e.string_name(name)?],
            Callable::Method(receiver, name) => vec![receiver, self.e.string_name(name)?],
            Callable::Named(receiver, name) => vec![receiver, name],
            Callable::Lambda(_, values) => values.to_vec(),
            Callable::Bound { inner, dropped, added } => [&[inner, Value::Int(dropped as i64)], &added[..]].concat(),
        })
    }

    fn embedded(&mut self, class: ClassId, object: Value, depth: u32) -> Outcome<()> {
        self.out.push('(');
        for (at, (name, value)) in self.e.properties(class, object)?.into_iter().enumerate() {
            _ = write!(self.out, "{}{name}: ", if at > 0 { ", " } else { "" });
            self.write(value, depth)?;
        }
        self.out.push(')');
        Ok(())
    }
}

impl<'e> Evaluator<'e> {
    /// Leaves out the empty properties of the engine, so that a release can add some without changing a digest.
    fn properties(&mut self, class: ClassId, object: Value) -> Outcome<Vec<(&'e str, Value)>> {
        let program = self.program;
        let tree = &program.tree;
        let mut properties = Vec::new();
        for owner in Vec::from_iter(tree.lineage(class)).into_iter().rev() {
            let is_engine = program.is_engine(owner);
            for (at, field) in (tree.first_field(owner)..).zip(&tree[owner].fields) {
                // An engine class keeps its values outside its fields.
                let value = if is_engine { self.member(object, field.name)? } else { self.field(object, at)? };
                let is_set = if field.ty == Type::ANY { value != Value::Null } else { self.is_true(value) };
                if !is_engine || is_set {
                    properties.push((tree[field.name].as_str(), value));
                }
            }
        }
        Ok(properties)
    }

    fn describe_resource(&mut self, object: Value) -> Outcome<Vec<(String, String)>> {
        let Value::Object(class, _) = object else { return Ok(Vec::new()) };
        let properties = self.properties(class, object)?;
        let mut text = Description { e: self, seen: FxHashMap::default(), postponed: Vec::new(), out: String::new() };
        let mut described = vec![("class".to_owned(), text.e.program.class(class).name.to_owned())];
        for (name, value) in properties {
            text.write(value, 0)?;
            while let Some((number, part)) = text.postponed.pop() {
                _ = write!(text.out, "; #{number} = ");
                text.contents(part, 0)?;
            }
            text.e.spend(text.out.len() / BYTES_PER_STEP)?;
            described.push((name.to_owned(), std::mem::take(&mut text.out)));
        }
        Ok(described)
    }
}

impl Values<'_> {
    /// The class of a loaded resource, and each property with its value as text. Another file appears as its path.
    pub fn resource_properties(&mut self, resource: Value) -> Outcome<Vec<(String, String)>> {
        Evaluator::new(self.program, self.machine, &mut Printed::default()).describe_resource(resource)
    }
}
