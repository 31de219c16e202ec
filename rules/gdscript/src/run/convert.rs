//! Type tests, conversions and constructors.

use super::{Callable, Error, Evaluator, Outcome, Value, ensure, mismatch};
use crate::library::numerals::{read_float, read_int};
use crate::types::{Kind, Packed, Plain, Type};

/// In Godot, the result for a number out of range depends on the processor.
#[inline]
pub(crate) fn to_int(float: f64) -> Outcome<i64> {
    if (i64::MIN as f64..i64::MAX as f64).contains(&float) { Ok(float as i64) } else { Err(Error::Overflow.into()) }
}

#[inline]
pub(crate) fn to_i32(float: f64) -> Outcome<i32> {
    to_int(float)?.try_into().map_err(|_| Error::Overflow.into())
}

/// `part` gives a number for each axis.
#[cfg_attr(not(debug_assertions), inline(always))]
pub(crate) fn make_vector(kind: Kind, part: &mut impl FnMut(usize) -> Outcome) -> Outcome {
    let x = component(part(0)?)?;
    let y = component(part(1)?)?;
    Ok(match kind {
        Kind::Vector2 => Value::Vector2([x as f32, y as f32]),
        Kind::Vector2i => Value::Vector2i([to_i32(x)?, to_i32(y)?]),
        Kind::Vector3i => Value::Vector3i([to_i32(x)?, to_i32(y)?, to_i32(component(part(2)?)?)?]),
        _ => Value::Vector3([x as f32, y as f32, component(part(2)?)? as f32]),
    })
}

#[cfg_attr(not(debug_assertions), inline(always))]
fn component(value: Value) -> Outcome<f64> {
    match value.number() {
        Some(number) => Ok(number),
        None => mismatch("a number", value.kind()),
    }
}

/// A type that many values are converted to, with a quick test for those that already have it.
#[derive(Clone, Copy)]
pub(super) struct Target {
    ty: Type,
    /// A bit for each [`Kind::ordinal`] whose values all have the type.
    kinds: u64,
}

impl Target {
    #[inline]
    pub(super) fn new(ty: Type) -> Self {
        let kinds = match ty.base {
            Plain::Any => u64::MAX,
            Plain::Of(kind) if !ty.has_parameters() => 1 << kind.ordinal(),
            Plain::Enum(_) => 1 << Kind::Int.ordinal(),
            Plain::Of(_) | Plain::Class(_) | Plain::Script => 0,
        };
        Self { ty, kinds }
    }

    /// It can be false for an object or a typed container that has the type.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn takes(&self, value: Value) -> bool {
        self.kinds >> value.kind().ordinal() & 1 != 0
    }
}

impl Evaluator<'_> {
    pub(crate) fn type_of(&self, value: Value) -> Type {
        match value {
            Value::Object(class, _) => Plain::Class(class).into(),
            Value::Class(_) => Plain::Script.into(),
            Value::Array(_) => self.array(value).map_or(Type::ANY, |it| Type::array_of(it.item)),
            Value::Dictionary(_) => self.dictionary(value).map_or(Type::ANY, |it| it.ty),
            _ => value.kind().into(),
        }
    }

    pub(super) fn type_name(&self, value: Value) -> String {
        self.program.tree.type_name(self.type_of(value))
    }

    #[inline]
    pub(crate) fn is(&self, ty: Type, value: Value) -> bool {
        match ty.base {
            Plain::Any => true,
            Plain::Of(kind) => kind == value.kind() && (!ty.has_parameters() || ty.erased() == self.type_of(value)),
            Plain::Class(base) => matches!(value, Value::Object(class, _) if self.program.tree.inherits(class, base)),
            Plain::Enum(_) => matches!(value, Value::Int(_)),
            Plain::Script => matches!(value, Value::Class(_)),
        }
    }

    pub(crate) fn is_true(&self, value: Value) -> bool {
        match value {
            Value::Bool(it) => it,
            Value::Null => false,
            Value::Int(_) | Value::Float(_) => value.number() != Some(0.0),
            Value::Object(..) | Value::Class(_) => true,
            Value::Compound(compound, _) => {
                !self.parts_of(value).eq(compound.default_components().iter().map(|it| f64::from(*it)))
            }
            Value::Callable(_) => match self.callable(value) {
                Ok(Callable::Named(..)) => self.corrects_values(),
                other => !matches!(other, Ok(Callable::Null)),
            },
            _ => value.parts().map_or_else(|| self.size(value).is_ok_and(|size| size > 0), |parts| parts != [0.0; 3]),
        }
    }

    /// What an assignment to a variable of this type stores.
    #[inline]
    pub(crate) fn convert(&mut self, ty: Type, value: Value) -> Outcome {
        match ty.base {
            Plain::Any => Ok(value),
            Plain::Of(kind) if kind == value.kind() && !kind.is_shared() => Ok(value),
            Plain::Of(_) | Plain::Class(_) | Plain::Enum(_) | Plain::Script => self.convert_any(ty, value),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn convert_to(&mut self, target: &Target, value: Value) -> Outcome {
        if target.takes(value) { Ok(value) } else { self.convert_any(target.ty, value) }
    }

    #[inline(never)]
    fn convert_any(&mut self, ty: Type, value: Value) -> Outcome {
        if let (Plain::Of(Kind::Float), Value::Int(int)) = (ty.base, value) {
            return Ok(Value::Float(int as f64));
        }
        match ty.kind() {
            _ if self.is(ty, value) => Ok(value),
            Some(Kind::Object) if value == Value::Null => Ok(value),
            Some(Kind::Array) if matches!(value, Value::Packed(..)) => {
                self.items(value).and_then(|items| self.list(ty, items))
            }
            Some(kind) if kind != value.kind() && value.kind().converts_to(kind) => self.coerce(kind, value),
            _ => mismatch(self.program.tree.type_name(ty), self.type_name(value)),
        }
    }

    pub(crate) fn cast(&mut self, ty: Type, value: Value) -> Outcome {
        match ty.kind() {
            Some(Kind::Object) if self.is(ty, value) => Ok(value),
            Some(Kind::Object) if value.kind().converts_to(Kind::Object) => Ok(Value::Null),
            Some(kind) => self.coerce(kind, value),
            None => Ok(value),
        }
    }

    /// What an array of this type stores for a value.
    pub(crate) fn as_item(&mut self, array: Type, value: Value) -> Outcome {
        let Some(kind @ Kind::Packed(packed)) = array.kind() else { return self.convert(array.item.into(), value) };
        Ok(match (packed, self.convert(kind.element().map_or(Type::ANY, Type::from), value)?) {
            (Packed::Byte, Value::Int(int)) => Value::Int((int as u8).into()),
            (Packed::Int32, Value::Int(int)) => Value::Int((int as i32).into()),
            (Packed::Float32, Value::Float(float)) => Value::Float((float as f32).into()),
            (_, item) => item,
        })
    }

    pub(crate) fn zero(&mut self, ty: Type) -> Outcome {
        match ty.kind().unwrap_or(Kind::Nil) {
            Kind::Nil | Kind::Object => Ok(Value::Null),
            kind @ (Kind::Bool | Kind::Int | Kind::Float) => self.coerce(kind, Value::Int(0)),
            kind @ (Kind::String | Kind::StringName) => self.string("").and_then(|text| self.coerce(kind, text)),
            kind @ (Kind::Vector2 | Kind::Vector2i | Kind::Vector3 | Kind::Vector3i) => {
                make_vector(kind, &mut |_| Ok(Value::Int(0)))
            }
            Kind::Compound(compound) => {
                self.make_compound(compound, compound.default_components().iter().map(|it| f64::from(*it)))
            }
            Kind::Callable => self.make_callable(Callable::Null),
            Kind::Dictionary => self.map(ty, &[]),
            Kind::Array | Kind::Packed(_) => self.list(ty, Vec::new()),
        }
    }

    /// The constructor with one argument.
    pub(crate) fn coerce(&mut self, kind: Kind, value: Value) -> Outcome {
        Ok(match (kind, value) {
            (Kind::Packed(_), _) if value.kind().converts_to(kind) => return self.pack(kind, value),
            _ if kind == value.kind() => value,
            (Kind::Bool, Value::Int(_) | Value::Float(_)) => Value::Bool(self.is_true(value)),
            (Kind::Int, Value::Bool(it)) => Value::Int(it.into()),
            (Kind::Int, Value::Float(it)) => Value::Int(to_int(it)?),
            (Kind::Int, Value::String(_) | Value::StringName(_)) => Value::Int(read_int(&self.text(value)?)?),
            (Kind::Float, Value::Bool(it)) => Value::Float(it.into()),
            (Kind::Float, Value::Int(it)) => Value::Float(it as f64),
            (Kind::Float, Value::String(_) | Value::StringName(_)) => Value::Float(read_float(&self.text(value)?)),
            (Kind::String, Value::StringName(handle)) => Value::String(handle),
            (Kind::StringName, Value::String(handle)) => Value::StringName(handle),
            (Kind::Compound(compound), _) => return self.construct_compound(compound, &[value]),
            (Kind::Array, Value::Packed(..)) => {
                return self.items(value).and_then(|items| self.list(kind.into(), items));
            }
            _ if kind.axes() > 0 && value.kind().converts_to(kind) => {
                return make_vector(kind, &mut |axis| Ok(value.part(axis)));
            }
            _ => return mismatch(format!("a value that converts to {kind}"), value.kind()),
        })
    }

    fn pack(&mut self, kind: Kind, array: Value) -> Outcome {
        let mut items = self.items(array)?;
        for item in &mut items {
            *item = match kind.element() {
                Some(Kind::String) if !item.kind().is_text() => self.show(*item).and_then(|text| self.string(&text))?,
                Some(Kind::Int | Kind::Float) if !item.kind().converts_to(Kind::Int) && !item.kind().is_text() => {
                    Value::Int(0)
                }
                element => self.coerce(element.unwrap_or(Kind::Nil), *item)?,
            };
        }
        self.list(kind.into(), items)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn construct(&mut self, kind: Kind, arguments: &[Value]) -> Outcome {
        if kind.axes() > 0 && arguments.len() == kind.axes() && arguments.iter().all(|it| it.number().is_some()) {
            return make_vector(kind, &mut |axis| Ok(arguments[axis]));
        }
        self.construct_any(kind, arguments)
    }

    fn construct_any(&mut self, kind: Kind, arguments: &[Value]) -> Outcome {
        match *arguments {
            [] => self.zero(kind.into()),
            _ if let Kind::Compound(compound) = kind => self.construct_compound(compound, arguments),
            [only] => self.coerce(kind, only),
            [object, name] if kind == Kind::Callable => {
                let text = self.text(name)?;
                self.make_callable(match self.program.symbol(&text) {
                    Some(name) => Callable::Method(object, name),
                    None if self.is_corrected() && !text.is_empty() => Callable::Named(object, name),
                    None => Callable::Null,
                })
            }
            _ => {
                ensure(arguments.len() == kind.axes(), "no supported constructor has this number of arguments")?;
                make_vector(kind, &mut |axis| self.convert(Kind::Float.into(), arguments[axis]))
            }
        }
    }
}
