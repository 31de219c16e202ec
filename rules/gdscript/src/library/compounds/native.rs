//! Lets a table of built-in functions list plain Rust functions, by converting their arguments and results.

use std::sync::Arc;

use crate::library::Arguments;
use crate::run::{Error, Evaluator, Outcome, Value};

/// The steps of a product or an inverse of matrices, or of similar work.
pub(super) const MATRIX_STEPS: usize = 2;
/// The steps of a sine with its cosine, of an inverse of either, or of a power.
pub(super) const ANGLE_STEPS: usize = 3;

/// Makes a [`Table`](crate::library::Table). A method gets its receiver first. `[steps]` adds to the cost of a call.
macro_rules! natives {
    ($($signature:literal $([$steps:expr])? => $function:expr,)*) => {
        &[$(($signature, |e, a| {
            $(e.spend($steps)?;)?
            $crate::library::compounds::native::Native::call($function, e, a)
        }),)*]
    };
}
pub(super) use natives;

pub(super) trait FromValue: Sized {
    /// The value must have the matching type, which the signature ensures.
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self>;
}

pub(super) trait IntoValue {
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome;
}

pub(super) trait Native<Parameters> {
    fn call(self, e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome;
}

macro_rules! implement_native {
    ($($parameter:ident)+) => {
        impl<Function, Returned, $($parameter: FromValue),+> Native<($($parameter,)+)> for Function
        where
            Function: FnOnce($($parameter),+) -> Returned,
            Returned: IntoValue,
        {
            #[cfg_attr(not(debug_assertions), inline(always))]
            fn call(self, e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
                let receiver = if let Value::Null = a.this { None } else { Some(a.this) };
                let mut values = receiver.into_iter().chain(a.values.iter().copied());
                self($($parameter::from_value(e, values.next().unwrap_or_default())?),+).into_value(e)
            }
        }
    };
}

implement_native!(A);
implement_native!(A B);
implement_native!(A B C);
implement_native!(A B C D);
implement_native!(A B C D E);
implement_native!(A B C D E F G H);

impl FromValue for f32 {
    #[inline]
    fn from_value(_: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Ok(value.number().unwrap_or_default() as Self)
    }
}

impl FromValue for i64 {
    #[inline]
    fn from_value(_: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Ok(value.int().unwrap_or_default())
    }
}

impl FromValue for i32 {
    #[inline]
    fn from_value(_: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        narrow(value.int().unwrap_or_default())
    }
}

impl FromValue for bool {
    fn from_value(_: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Ok(value == Value::Bool(true))
    }
}

impl FromValue for Arc<str> {
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        e.text(value)
    }
}

/// An optional argument.
impl<T: FromValue> FromValue for Option<T> {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        if let Value::Null = value { Ok(None) } else { T::from_value(e, value).map(Some) }
    }
}

impl IntoValue for f32 {
    #[inline]
    fn into_value(self, _: &mut Evaluator<'_>) -> Outcome {
        Ok(Value::Float(self.into()))
    }
}

impl IntoValue for f64 {
    fn into_value(self, _: &mut Evaluator<'_>) -> Outcome {
        Ok(Value::Float(self))
    }
}

impl IntoValue for i64 {
    #[inline]
    fn into_value(self, _: &mut Evaluator<'_>) -> Outcome {
        Ok(Value::Int(self))
    }
}

impl IntoValue for usize {
    fn into_value(self, _: &mut Evaluator<'_>) -> Outcome {
        Ok(Value::Int(self as i64))
    }
}

impl IntoValue for bool {
    #[inline]
    fn into_value(self, _: &mut Evaluator<'_>) -> Outcome {
        Ok(Value::Bool(self))
    }
}

impl IntoValue for String {
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.string(&self)
    }
}

impl<T: IntoValue> IntoValue for Option<T> {
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        self.map_or(Ok(Value::Null), |it| it.into_value(e))
    }
}

impl<T: IntoValue> IntoValue for Outcome<T> {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        self?.into_value(e)
    }
}

/// Godot would wrap an integer that does not fit into 32 bits.
#[inline]
pub(super) fn narrow(int: i64) -> Outcome<i32> {
    int.try_into().map_err(|_| Error::Overflow.into())
}
