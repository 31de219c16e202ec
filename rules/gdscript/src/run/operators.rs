//! Unary and binary operators. The checker learns their types by applying them to samples.

use std::cmp::Ordering;

use super::{Error, Evaluator, Likeness, Outcome, Value, ensure, make_vector, mismatch, to_int};
use crate::tree::{Binary, Unary};
use crate::types::{Kind, Packed};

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

#[inline]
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

#[inline]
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

fn of_vectors(operator: Binary, a: Value, b: Value) -> Outcome<Option<Value>> {
    let [a, b] = if operator == Binary::Multiply && a.number().is_some() { [b, a] } else { [a, b] };
    let is_whole = a.kind().element() == Some(Kind::Int) && b.kind() != Kind::Float;
    let scales = matches!(operator, Binary::Multiply | Binary::Divide) || operator == Binary::Remainder && is_whole;
    let adds = matches!(operator, Binary::Add | Binary::Subtract);
    if a.kind().axes() == 0 || !(if a.kind() == b.kind() { scales || adds } else { scales && b.number().is_some() }) {
        return Ok(None);
    }
    let kind = if is_whole { a.kind() } else { [Kind::Vector2, Kind::Vector3][a.kind().axes() - 2] };
    let vector = make_vector(kind, &mut |axis| {
        // One operation in 64 bits rounds to the same result as in 32.
        let narrow = |it: Value| f64::from(it.number().unwrap_or_default() as f32);
        let result = match [a.part(axis), b.part(axis)] {
            [Value::Int(a), Value::Int(b)] => {
                of_ints(operator, a, i32::try_from(b).map_err(|_| Error::Overflow)?.into())?
            }
            [a, b] => of_floats(operator, narrow(a), narrow(b)),
        };
        Ok(result.unwrap_or_default())
    });
    vector.map(Some)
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

    #[inline]
    pub(crate) fn binary(&mut self, operator: Binary, a: Value, b: Value) -> Outcome {
        let of_numbers = match (a, b) {
            (Value::Int(a), Value::Int(b)) => of_ints(operator, a, b)?,
            _ => a.number().zip(b.number()).and_then(|(a, b)| of_floats(operator, a, b)),
        };
        of_numbers.map_or_else(|| self.binary_of_any(operator, a, b), Ok)
    }

    #[inline(never)]
    fn binary_of_any(&mut self, operator: Binary, a: Value, b: Value) -> Outcome {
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
            Binary::Remainder if a.kind().is_text() => return self.format(a, b),
            Binary::Add if are_texts => {
                let joined = [self.text(a)?, self.text(b)?].concat();
                return self.string(&joined);
            }
            Binary::Add if a.kind().is_list() && a.kind() == b.kind() => {
                let ty = if self.type_of(a) == self.type_of(b) { self.type_of(a) } else { Kind::Array.into() };
                let joined = [self.items(a)?, self.items(b)?].concat();
                return self.list(ty, joined);
            }
            _ if matches!((a, b), (Value::Compound(..), _) | (_, Value::Compound(..))) => {
                self.compound_binary(operator, a, b)?
            }
            _ => of_vectors(operator, a, b)?,
        };
        result.ok_or_else(|| Error::Operands(operator.sign(), a.kind(), b.kind()).into())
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
