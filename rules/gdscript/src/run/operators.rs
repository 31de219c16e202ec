//! Unary and binary operators. The checker learns their types by applying them to samples.

use std::array::from_fn;
use std::cmp::Ordering;

use super::{Error, Evaluator, Fault, Likeness, Outcome, Value, ensure, make_vector, mismatch, to_int};
use crate::tree::{Binary, Unary};
use crate::types::{Kind, Packed};

#[cfg_attr(not(debug_assertions), inline(always))]
fn holds(operator: Binary, order: Option<Ordering>) -> Option<Value> {
    Some(Value::Bool(match operator {
        Binary::Equal => order.is_some_and(Ordering::is_eq),
        Binary::NotEqual => !order.is_some_and(Ordering::is_eq),
        Binary::Less => order.is_some_and(Ordering::is_lt),
        Binary::LessOrEqual => order.is_some_and(Ordering::is_le),
        Binary::Greater => order.is_some_and(Ordering::is_gt),
        Binary::GreaterOrEqual => order.is_some_and(Ordering::is_ge),
        _ => return None,
    }))
}

#[cfg_attr(not(debug_assertions), inline(always))]
fn of_ints(operator: Binary, a: i64, b: i64) -> Outcome<Option<Value>> {
    let result = match operator {
        Binary::Add => a.checked_add(b),
        Binary::Subtract => a.checked_sub(b),
        Binary::Multiply => a.checked_mul(b),
        Binary::Divide | Binary::Remainder if b == 0 => return Err(Error::DivisionByZero.into()),
        Binary::Divide => a.checked_div(b),
        Binary::Remainder => a.checked_rem(b),
        // Godot computes it with floats, so a large power is rounded.
        Binary::Power => {
            let exact = u32::try_from(b).ok().and_then(|b| (a as f64 as i64).checked_pow(b));
            Some(to_int(exact.map_or_else(|| libm::pow(a as f64, b as f64), |it| it as f64))?)
        }
        Binary::ShiftLeft | Binary::ShiftRight => {
            ensure((0..64).contains(&b), "a shift must be by 0 to 63 bits")?;
            Some(if operator == Binary::ShiftLeft { a << b } else { a >> b })
        }
        Binary::BitAnd => Some(a & b),
        Binary::BitOr => Some(a | b),
        Binary::BitXor => Some(a ^ b),
        _ => return Ok(holds(operator, a.partial_cmp(&b))),
    };
    result.map(|int| Some(Value::Int(int))).ok_or_else(|| Error::Overflow.into())
}

#[cfg_attr(not(debug_assertions), inline(always))]
fn of_floats(operator: Binary, a: f64, b: f64) -> Option<Value> {
    Some(Value::Float(match operator {
        Binary::Add => a + b,
        Binary::Subtract => a - b,
        Binary::Multiply => a * b,
        Binary::Divide => a / b,
        Binary::Power => libm::pow(a, b),
        _ => return holds(operator, a.partial_cmp(&b)),
    }))
}

/// `None` for an operator other than `+`, `-`, `*` and `/`.
#[cfg_attr(not(debug_assertions), inline(always))]
pub(crate) fn of_components<const N: usize>(operator: Binary, a: [f32; N], b: [f32; N]) -> Option<[f32; N]> {
    match operator {
        Binary::Add => Some(from_fn(|axis| a[axis] + b[axis])),
        Binary::Subtract => Some(from_fn(|axis| a[axis] - b[axis])),
        Binary::Multiply => Some(from_fn(|axis| a[axis] * b[axis])),
        Binary::Divide => Some(from_fn(|axis| a[axis] / b[axis])),
        _ => None,
    }
}

/// The operations that give a `Vector2` or a `Vector3`.
#[cfg_attr(not(debug_assertions), inline(always))]
fn of_float_vectors(operator: Binary, a: Value, b: Value) -> Option<Value> {
    let scales = matches!(operator, Binary::Multiply | Binary::Divide);
    match (a, b) {
        (Value::Vector2(a), Value::Vector2(b)) => of_components(operator, a, b).map(Value::Vector2),
        (Value::Vector3(a), Value::Vector3(b)) => of_components(operator, a, b).map(Value::Vector3),
        _ if !scales => None,
        (Value::Vector2(a), _) => of_components(operator, a, [b.number()? as f32; 2]).map(Value::Vector2),
        (Value::Vector3(a), _) => of_components(operator, a, [b.number()? as f32; 3]).map(Value::Vector3),
        (Value::Vector2i(a), Value::Float(b)) => {
            of_components(operator, a.map(|it| it as f32), [b as f32; 2]).map(Value::Vector2)
        }
        (Value::Vector3i(a), Value::Float(b)) => {
            of_components(operator, a.map(|it| it as f32), [b as f32; 3]).map(Value::Vector3)
        }
        _ => None,
    }
}

fn of_int_vectors(operator: Binary, a: Value, b: Value) -> Outcome<Option<Value>> {
    let applies = match operator {
        Binary::Add | Binary::Subtract => a.kind() == b.kind(),
        Binary::Multiply | Binary::Divide | Binary::Remainder => a.kind() == b.kind() || b.kind() == Kind::Int,
        _ => false,
    };
    if !applies {
        return Ok(None);
    }
    let vector = make_vector(a.kind(), &mut |axis| {
        let [a, b] = [a, b].map(|it| it.part(axis).int().unwrap_or_default());
        let b = i32::try_from(b).map_err(|_| Error::Overflow)?;
        Ok(of_ints(operator, a, b.into())?.unwrap_or_default())
    });
    vector.map(Some)
}

impl Binary {
    /// The error for operands to which it does not apply.
    #[inline]
    pub(crate) fn refusal(self, a: Value, b: Value) -> Box<Fault> {
        Error::Operands(self.sign(), a.kind(), b.kind()).into()
    }
}

impl Evaluator<'_> {
    pub(crate) fn unary(&mut self, operator: Unary, value: Value) -> Outcome {
        match (operator, value) {
            (Unary::Not, _) => Ok(Value::Bool(!self.is_true(value))),
            (Unary::Invert, Value::Int(int)) => Ok(Value::Int(!int)),
            (Unary::Invert, _) => mismatch(Kind::Int, value.kind()),
            (_, Value::Compound(compound, _)) => self.compound_unary(operator, compound, value),
            _ if value.number().is_none() && value.parts().is_none() => mismatch("a number or a vector", value.kind()),
            (Unary::Plus, _) => Ok(value),
            (Unary::Negate, _) => self.binary(Binary::Multiply, value, Value::Int(-1)),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn binary(&mut self, operator: Binary, a: Value, b: Value) -> Outcome {
        let plain = match (a, b) {
            (Value::Int(a), Value::Int(b)) => of_ints(operator, a, b)?,
            _ if let (Some(a), Some(b)) = (a.number(), b.number()) => of_floats(operator, a, b),
            _ => of_float_vectors(operator, a, b),
        };
        if let Some(result) = plain {
            return Ok(result);
        }
        match (a, b) {
            _ if operator > Binary::Remainder => self.relation(operator, [a, b]),
            (Value::String(_) | Value::StringName(_), _) => self.arithmetic(operator, [a, b]),
            (Value::Compound(..), _) | (_, Value::Compound(..)) => self.compound_binary(operator, &[a, b]),
            _ => self.arithmetic(operator, [a, b]),
        }
    }

    /// The remaining cases of `+`, `-`, `*`, `/` and `%`.
    #[inline(never)]
    fn arithmetic(&mut self, operator: Binary, [a, b]: [Value; 2]) -> Outcome {
        let result = match (operator, a) {
            (_, Value::Vector2i(_) | Value::Vector3i(_)) => of_int_vectors(operator, a, b)?,
            (Binary::Multiply, Value::Int(_) | Value::Float(_)) if b.kind().axes() > 0 => {
                return self.binary(Binary::Multiply, b, a);
            }
            (Binary::Remainder, _) if a.kind().is_text() => return self.format(a, b),
            (Binary::Add, _) if a.kind().is_text() && b.kind().is_text() => {
                let joined = [self.text(a)?, self.text(b)?].concat();
                return self.string(&joined);
            }
            (Binary::Add, _) if a.kind().is_list() && a.kind() == b.kind() => {
                let ty = if self.type_of(a) == self.type_of(b) { self.type_of(a) } else { Kind::Array.into() };
                let joined = [self.items(a)?, self.items(b)?].concat();
                return self.list(ty, joined);
            }
            _ => None,
        };
        result.ok_or_else(|| operator.refusal(a, b))
    }

    /// The remaining cases of all other operators.
    #[inline(never)]
    fn relation(&mut self, operator: Binary, [a, b]: [Value; 2]) -> Outcome {
        let are_texts = a.kind().is_text() && b.kind().is_text();
        let result = match operator {
            Binary::Matches if a.kind() != b.kind() && !are_texts => Some(Value::Bool(false)),
            Binary::Equal | Binary::Matches => self.are_equal(a, b)?.map(Value::Bool),
            Binary::NotEqual => self.are_equal(a, b)?.map(|equal| Value::Bool(!equal)),
            Binary::LessOrEqual | Binary::GreaterOrEqual if a.kind() == Kind::Bool => None,
            Binary::Less | Binary::LessOrEqual | Binary::Greater | Binary::GreaterOrEqual => {
                self.order(a, b, 0)?.and_then(|order| holds(operator, order))
            }
            Binary::In => self.contains(b, a)?.map(Value::Bool),
            _ => None,
        };
        result.ok_or_else(|| operator.refusal(a, b))
    }

    fn contains(&mut self, whole: Value, part: Value) -> Outcome<Option<bool>> {
        Ok(Some(match whole {
            Value::Dictionary(_) => self.find_entry(whole, part)?.is_some(),
            Value::Packed(packed, _)
                if !(whole.can_hold(part) || packed == Packed::String && part.kind().is_text()) =>
            {
                return Ok(None);
            }
            Value::Array(_) | Value::Packed(..) => self.search(whole, part, &mut (0..self.size(whole)?))?.is_some(),
            _ if !part.kind().is_text() => return Ok(None),
            Value::String(_) | Value::StringName(_) => {
                self.is_true(part) && self.text(whole)?.contains(&*self.text(part)?)
            }
            Value::Object(class, _) | Value::Class(class) => self
                .program
                .symbol(&self.text(part)?)
                .is_some_and(|name| self.program.tree.member(class, name).is_some()),
            _ => return Ok(None),
        }))
    }

    /// The first of the places at which an array has the value.
    pub(crate) fn search(
        &mut self,
        array: Value,
        wanted: Value,
        places: &mut dyn Iterator<Item = usize>,
    ) -> Outcome<Option<usize>> {
        let likeness = if array.kind() == Kind::Array { Likeness::Search } else { Likeness::Content };
        if self.size(array)? == 0 {
            return Ok(None);
        }
        let wanted = self.as_item(self.type_of(array), wanted)?;
        for at in places {
            if self.are_alike(self.array(array)?.items[at], wanted, likeness, 0)? {
                return Ok(Some(at));
            }
        }
        Ok(None)
    }
}
