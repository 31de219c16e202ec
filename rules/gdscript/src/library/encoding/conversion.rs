//! `type_convert`, which gives a type's zero where no conversion exists.

use crate::run::{Evaluator, Outcome, Value};
use crate::types::{Compound, Kind};

/// Godot returns the value as it is for any other number.
const KIND_NUMBERS: std::ops::RangeInclusive<i64> = 0..=39;

fn is_vector(kind: Kind) -> bool {
    kind.axes() > 0 || matches!(kind, Kind::Compound(Compound::Vector4 | Compound::Vector4i))
}

pub(super) fn convert(e: &mut Evaluator<'_>, value: Value, number: i64) -> Outcome {
    if !KIND_NUMBERS.contains(&number) {
        return Ok(value);
    }
    let to = super::numbered_kind(number)?;
    let from = value.kind();
    match to {
        _ if from == to => Ok(value),
        Kind::Bool => Ok(Value::Bool(e.is_true(value))),
        Kind::String => e.show(value).and_then(|text| e.string(&text)),
        Kind::Int | Kind::Float if from == Kind::String => e.coerce(to, value),
        _ if is_vector(from) && is_vector(to) => {
            let mut components = e.components(value)?;
            components.resize(to.components(), 0.0);
            e.with_components(to, &components)
        }
        _ if from.is_list() && to.is_list() => e.coerce(Kind::Array, value).and_then(|items| e.coerce(to, items)),
        Kind::Object => Ok(Value::Null),
        _ if from.converts_to(to) && from != Kind::StringName => e.coerce(to, value),
        Kind::Compound(Compound::Basis | Compound::Quaternion) if from == Compound::Transform3D.into() => {
            let basis = e.make_floats(Compound::Basis, e.floats::<9>(value))?;
            e.coerce(to, basis)
        }
        _ => e.zero(to.into()),
    }
}
