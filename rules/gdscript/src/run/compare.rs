//! Equality and order.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::value::Handle;
use super::{Callable, Error, Evaluator, Outcome, VALUE_BYTES, Value};
use crate::limits::VALUE_NESTING_MAX;
use crate::tree::{ClassId, Symbol};
use crate::types::{Compound, Kind};

/// What identifies a value in a dictionary. A container counts with the content that it had when it was inserted.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Key {
    Scalar(Kind, [u64; 3]),
    Text(Arc<str>, Spelling),
    Class(ClassId),
    Identity(Kind, Handle),
    Function(Option<Symbol>),
    Parts(Kind, Box<[Key]>),
    Words(Kind, Box<[u32]>),
}

/// Within an array, a `String` and a `StringName` make different keys. `None` matches both.
#[derive(Clone, Eq)]
pub(crate) struct Spelling(Option<Kind>);

impl PartialEq for Spelling {
    fn eq(&self, other: &Self) -> bool {
        self.0.zip(other.0).is_none_or(|(own, other)| own == other)
    }
}

impl Hash for Spelling {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Godot compares the contents of containers more strictly than `==` does: an int never equals a float.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Likeness {
    /// For `find` and `has`. NaN equals itself, and a `StringName` equals a `String`.
    Search,
    /// For `==` of containers.
    Content,
}

pub(crate) fn deeper(depth: u32) -> Outcome<u32> {
    if depth < VALUE_NESTING_MAX { Ok(depth + 1) } else { Err(Error::Nesting.into()) }
}

/// The bits of a NaN differ between processors.
fn bits(float: f64) -> u64 {
    if float.is_nan() { u64::MAX } else { (float + 0.0).to_bits() }
}

impl Evaluator<'_> {
    pub(crate) fn key(&mut self, value: Value, depth: u32) -> Outcome<Key> {
        self.spend(1)?;
        let kind = value.kind();
        let parts = match value {
            Value::Null | Value::Bool(_) => return Ok(Key::Scalar(kind, [self.is_true(value).into(), 0, 0])),
            Value::Int(int) => return Ok(Key::Scalar(kind, [int as u64, 0, 0])),
            Value::Float(float) => return Ok(Key::Scalar(kind, [bits(float), 0, 0])),
            Value::Vector2(_) | Value::Vector2i(_) | Value::Vector3(_) | Value::Vector3i(_) => {
                return Ok(Key::Scalar(kind, value.parts().unwrap_or_default().map(bits)));
            }
            Value::Compound(..) => return Ok(self.compound_key(value)),
            Value::String(_) | Value::StringName(_) => {
                return self.text(value).map(|text| Key::Text(text, Spelling(None)));
            }
            Value::Object(_, handle) => return Ok(Key::Identity(kind, handle)),
            Value::Class(class) => return Ok(Key::Class(class)),
            Value::Array(_) | Value::Packed(..) => self.items(value)?,
            Value::Dictionary(_) => self.entries(value)?.into_flattened(),
            Value::Callable(handle) => match self.callable(value)? {
                Callable::Null => return Ok(Key::Function(None)),
                Callable::Global(name) => return Ok(Key::Function(Some(name))),
                Callable::Lambda(..) => return Ok(Key::Identity(kind, handle)),
                Callable::Method(receiver, name) => vec![receiver, Value::Int(name.0.into())],
                Callable::Named(receiver, name) => vec![receiver, name],
                // Godot compares only the number of bound arguments.
                Callable::Bound { inner, dropped, added } => {
                    vec![inner, Value::Int(dropped as i64), Value::Int(added.len() as i64)]
                }
            },
        };
        self.reserve(parts.len(), 2 * VALUE_BYTES)?;
        let mut keys = Vec::with_capacity(parts.len());
        for (at, part) in parts.into_iter().enumerate() {
            let mut key = self.key(part, deeper(depth)?)?;
            let is_element = kind == Kind::Array || kind == Kind::Dictionary && at % 2 == 1;
            if let Key::Text(_, spelling) = &mut key
                && is_element
            {
                if self.corrects_values() {
                    *spelling = Spelling(Some(part.kind()));
                } else if part.kind() == Kind::StringName {
                    self.note_kept_value();
                }
            }
            keys.push(key);
        }
        Ok(Key::Parts(kind, keys.into()))
    }

    pub(crate) fn are_alike(&mut self, a: Value, b: Value, likeness: Likeness, depth: u32) -> Outcome<bool> {
        self.spend(1)?;
        match a {
            _ if a == b => return Ok(true),
            _ if a.kind() != b.kind()
                && !(likeness == Likeness::Search && a.kind().is_text() && b.kind().is_text()) =>
            {
                return Ok(false);
            }
            Value::Int(_) | Value::Object(..) => return Ok(false),
            Value::Float(_) if likeness == Likeness::Content => return Ok(false),
            Value::Array(_) | Value::Packed(..) | Value::Dictionary(_) if self.size(a)? != self.size(b)? => {
                return Ok(false);
            }
            Value::Array(_) | Value::Packed(..) | Value::Dictionary(_) => {}
            _ => return Ok(self.key(a, depth)? == self.key(b, depth)?),
        }
        for at in 0..self.size(a)? {
            let Some((a, b)) = self.counterparts(a, b, at, depth)? else { return Ok(false) };
            if !self.are_alike(a, b, Likeness::Content, deeper(depth)?)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn counterparts(&mut self, a: Value, b: Value, at: usize, depth: u32) -> Outcome<Option<(Value, Value)>> {
        if a.kind().is_list() {
            return Ok(self.item(a, at)?.zip(self.item(b, at)?));
        }
        let [key, value] = self.dictionary(a)?.entries[at];
        let key = self.key(key, depth)?;
        Ok(self.dictionary(b)?.entries.get(&key).map(|entry| (value, entry[1])))
    }

    /// `None` if `==` does not apply to them.
    pub(crate) fn are_equal(&mut self, a: Value, b: Value) -> Outcome<Option<bool>> {
        Ok(Some(match (a, b) {
            (Value::Null, _) | (_, Value::Null) | (Value::Int(_), Value::Int(_)) => a == b,
            (Value::Int(_) | Value::Float(_), Value::Int(_) | Value::Float(_)) => a.number() == b.number(),
            _ if a.kind().is_text() && b.kind().is_text() => self.text(a)? == self.text(b)?,
            _ if a.kind() != b.kind() => return Ok(None),
            _ if a.kind().axes() > 0 => a == b,
            (Value::Compound(..), _) => self.parts_of(a).eq(self.parts_of(b)),
            _ => self.are_alike(a, b, Likeness::Content, 0)?,
        }))
    }

    /// `None` if `<` does not apply to them, and `Some(None)` for a NaN.
    pub(crate) fn order(&mut self, a: Value, b: Value, depth: u32) -> Outcome<Option<Option<Ordering>>> {
        Ok(Some(match (a, b) {
            (Value::Int(a), Value::Int(b)) => a.partial_cmp(&b),
            (Value::Bool(a), Value::Bool(b)) => a.partial_cmp(&b),
            (Value::Int(_) | Value::Float(_), Value::Int(_) | Value::Float(_)) => a.number().partial_cmp(&b.number()),
            _ if a.kind() != b.kind() => return Ok(None),
            // Godot orders names by their addresses.
            (Value::String(_) | Value::StringName(_), _) => self.text(a)?.partial_cmp(&self.text(b)?),
            (Value::Array(_), _) => Some(self.order_arrays(a, b, depth)?),
            (Value::Compound(Compound::Vector4 | Compound::Vector4i, _), _) => {
                self.parts_of(a).partial_cmp(self.parts_of(b))
            }
            _ if a.kind().axes() > 0 => a.parts().partial_cmp(&b.parts()),
            _ => return Ok(None),
        }))
    }

    fn order_arrays(&mut self, a: Value, b: Value, depth: u32) -> Outcome<Ordering> {
        for (a, b) in self.items(a)?.into_iter().zip(self.items(b)?) {
            let by_kind = a.kind().number().cmp(&b.kind().number());
            let order = if by_kind.is_ne() { Some(by_kind) } else { self.order(a, b, deeper(depth)?)?.flatten() };
            if let Some(order) = order.filter(|order| order.is_ne()) {
                return Ok(order);
            }
        }
        Ok(self.size(a)?.cmp(&self.size(b)?))
    }
}
