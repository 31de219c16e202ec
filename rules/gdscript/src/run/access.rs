//! Reads and writes members and indexes.

use super::{Callable, Error, Evaluator, Outcome, Value, make_vector, mismatch, to_int};
use crate::library::compounds::Part;
use crate::tree::{Member, Symbol};
use crate::types::{Compound, Kind};

const SHOWN_CHARS_MAX: usize = 60;

/// A negative index counts from the end.
#[inline]
pub(crate) fn position(index: Value, size: usize) -> Outcome<usize> {
    match index {
        Value::Int(at) if (0..size as i64).contains(&at) => Ok(at as usize),
        _ => position_of_any(index, size),
    }
}

fn position_of_any(index: Value, size: usize) -> Outcome<usize> {
    let Some(index) = index.number().map(to_int).transpose()? else {
        return mismatch("an integer index", index.kind());
    };
    let at = usize::try_from(if index < 0 { index + size as i64 } else { index }).ok();
    at.filter(|at| *at < size).ok_or_else(|| Error::Index { index, size }.into())
}

pub(crate) fn axis_at(index: Value, axes: usize) -> Outcome<usize> {
    super::ensure(index.number().is_none_or(|it| it > -1.0), "the index of a vector cannot be negative")?;
    position(index, axes)
}

pub(crate) fn axis_named(kind: Kind, name: &str) -> Option<usize> {
    ["x", "y", "z"][..kind.axes()].iter().position(|axis| *axis == name)
}

fn shortened(text: &str) -> String {
    text.chars().take(SHOWN_CHARS_MAX).collect()
}

impl Evaluator<'_> {
    pub(super) fn no_member<T>(&self, owner: Value, name: &str) -> Outcome<T> {
        let owner = if owner == Value::Null { "null".to_owned() } else { self.type_name(owner) };
        Err(Error::NoMember { owner, name: shortened(name) }.into())
    }

    pub(crate) fn string_name(&mut self, name: Symbol) -> Outcome {
        self.string(&self.program.tree[name]).and_then(|text| self.coerce(Kind::StringName, text))
    }

    pub(crate) fn member(&mut self, owner: Value, name: Symbol) -> Outcome {
        self.try_member(owner, name)?.map_or_else(|| self.no_member(owner, &self.program.tree[name]), Ok)
    }

    pub(crate) fn try_member(&mut self, owner: Value, name: Symbol) -> Outcome<Option<Value>> {
        let tree = &self.program.tree;
        if let Value::Object(class, _) | Value::Class(class) = owner
            && let Some((class, member)) = tree.member(class, name)
        {
            let value = match member {
                Member::Field(at) => match tree[class].fields[at as usize].getter {
                    Some(getter) => self.call_method(owner, getter, &[]),
                    None => self.field(owner, tree.first_field(class) + at),
                },
                Member::Static(at) => match tree[class].statics[at as usize].getter {
                    Some(getter) => self.call_method(owner, getter, &[]),
                    None => self.static_value(class, at),
                },
                Member::Constant(id) => self.stored_constant(id),
                Member::Function(_) => self.make_callable(Callable::Method(owner, name)),
            };
            return value.map(Some);
        }
        if let Value::Dictionary(_) = owner {
            let key = self.string_name(name)?;
            return self.index(owner, key).map(Some);
        }
        if let Some(axis) = axis_named(owner.kind(), &tree[name]) {
            return Ok(Some(owner.part(axis)));
        }
        if let Some(part) = Part::named(owner.kind(), &tree[name]) {
            return self.read_part(owner, part).map(Some);
        }
        self.program
            .overloads(name)
            .method_of(owner.kind())
            .map(|_| self.make_callable(Callable::Method(owner, name)))
            .transpose()
    }

    pub(crate) fn set_member(&mut self, owner: Value, name: Symbol, value: Value) -> Outcome {
        let tree = &self.program.tree;
        if let Value::Object(class, _) = owner
            && let Some((class, Member::Field(at))) = tree.member(class, name)
        {
            let field = &tree[class].fields[at as usize];
            // From outside the object, Godot also parses text for a number.
            let value = if value.kind().is_text() { self.cast(field.ty, value)? } else { value };
            let value = self.convert(field.ty, value)?;
            return match field.setter {
                Some(setter) => self.call_method(owner, setter, &[value]).map(|_| owner),
                None => self.set_field(owner, tree.first_field(class) + at, value),
            };
        }
        if let Value::Object(class, _) | Value::Class(class) = owner
            && let Some((class, Member::Static(at))) = tree.member(class, name)
        {
            let variable = &tree[class].statics[at as usize];
            let value = self.convert(variable.ty, value)?;
            match variable.setter {
                Some(setter) => self.call_method(owner, setter, &[value])?,
                None => self.set_static(class, at, value)?,
            };
            return Ok(owner);
        }
        if let Some(part) = Part::named(owner.kind(), &tree[name]) {
            return self.with_part(owner, part, value);
        }
        let key = match axis_named(owner.kind(), &tree[name]) {
            Some(axis) => Value::Int(axis as i64),
            None if owner.kind() == Kind::Dictionary => self.string_name(name)?,
            None => return self.no_member(owner, &tree[name]),
        };
        self.set_index(owner, key, value)
    }

    fn member_named(&mut self, owner: Value, name: Value) -> Outcome<Symbol> {
        let name = self.text(name)?;
        self.program.symbol(&name).map_or_else(|| self.no_member(owner, &name), Ok)
    }

    /// What an index or the name of a member stands for in a compound.
    fn part_at(&mut self, compound: Compound, key: Value) -> Outcome<Part> {
        if !key.kind().is_text() {
            return Part::indexed(compound, key);
        }
        let name = self.text(key)?;
        let owner = Kind::from(compound);
        Part::named(owner, &name)
            .ok_or_else(|| Error::NoMember { owner: owner.to_string(), name: shortened(&name) }.into())
    }

    pub(crate) fn char_at(&mut self, string: Value, index: Value) -> Outcome<(usize, char)> {
        let (text, chars) = self.peek_text(string)?;
        let at = position(index, chars)?;
        if chars == text.len() {
            return Ok((at, text.as_bytes()[at].into()));
        }
        Ok(self.text(string)?.char_indices().nth(at).unwrap_or_default())
    }

    #[inline]
    pub(crate) fn index(&mut self, owner: Value, key: Value) -> Outcome {
        match (owner, key) {
            (Value::Array(_) | Value::Packed(..), Value::Int(_)) => self.element(owner, key),
            _ => self.index_of_any(owner, key),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn element(&self, array: Value, index: Value) -> Outcome {
        let items = &self.array(array)?.items;
        Ok(items[position(index, items.len())?])
    }

    fn index_of_any(&mut self, owner: Value, key: Value) -> Outcome {
        match owner {
            Value::Dictionary(_) => match self.find_entry(owner, key)? {
                Some((_, value)) => Ok(value),
                None => Err(Error::NoKey(shortened(&self.show(key)?)).into()),
            },
            Value::Compound(compound, _) => self.part_at(compound, key).and_then(|part| self.read_part(owner, part)),
            _ if key.kind().is_text() => self.member_named(owner, key).and_then(|name| self.member(owner, name)),
            Value::String(_) => self.char_at(owner, key).and_then(|(_, c)| self.string(c.encode_utf8(&mut [0; 4]))),
            _ if owner.kind().axes() > 0 => axis_at(key, owner.kind().axes()).map(|axis| owner.part(axis)),
            _ => self.element(owner, key),
        }
    }

    pub(crate) fn set_index(&mut self, owner: Value, key: Value, value: Value) -> Outcome {
        match owner {
            Value::Dictionary(_) => self.insert(owner, key, value).map(|()| owner),
            Value::Compound(compound, _) => {
                self.part_at(compound, key).and_then(|part| self.with_part(owner, part, value))
            }
            _ if key.kind().is_text() => {
                self.member_named(owner, key).and_then(|name| self.set_member(owner, name, value))
            }
            Value::String(_) if owner.can_hold(value) => {
                let (at, old) = self.char_at(owner, key)?;
                let mut text = self.text(owner)?.to_string();
                text.replace_range(at..at + old.len_utf8(), &String::from_iter(self.text(value)?.chars().next()));
                self.string(&text)
            }
            _ if owner.kind().axes() > 0 => {
                let changed = axis_at(key, owner.kind().axes())?;
                make_vector(owner.kind(), &mut |axis| Ok(if axis == changed { value } else { owner.part(axis) }))
            }
            _ if !owner.can_hold(value) => mismatch(format!("an element of {}", owner.kind()), value.kind()),
            _ => {
                let value = self.as_item(self.type_of(owner), value)?;
                let items = &mut self.array_mut(owner)?.items;
                let at = position(key, items.len())?;
                items[at] = value;
                Ok(owner)
            }
        }
    }
}
