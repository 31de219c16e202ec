//! `type_convert`, which gives a type's zero where no conversion exists.

use crate::run::{Error, Evaluator, Outcome, Value};
use crate::types::{Compound, Kind};

fn is_vector(kind: Kind) -> bool {
    kind.axes() > 0 || matches!(kind, Kind::Compound(Compound::Vector4 | Compound::Vector4i))
}

fn is_transform(kind: Kind) -> bool {
    use Compound::{Basis, Quaternion, Transform2D, Transform3D};
    matches!(kind, Kind::Compound(Basis | Quaternion | Transform2D | Transform3D))
}

pub(super) fn convert(e: &mut Evaluator<'_>, value: Value, to: Kind) -> Outcome {
    let from = value.kind();
    match to {
        _ if from == to => Ok(value),
        Kind::Bool => Ok(Value::Bool(e.is_true(value))),
        Kind::String => e.show(value).and_then(|text| e.string(&text)),
        Kind::Int | Kind::Float if from.is_text() => e.coerce(to, value),
        _ if is_vector(from) && is_vector(to) => {
            let mut components = e.components(value)?;
            components.resize(to.components(), 0.0);
            e.with_components(to, &components)
        }
        _ if from.is_list() && to.is_list() => e.coerce(Kind::Array, value).and_then(|items| e.coerce(to, items)),
        Kind::Object => Ok(Value::Null),
        _ if from.converts_to(to) && from != Kind::StringName => e.coerce(to, value),
        _ if is_transform(from) && is_transform(to) => {
            Err(Error::Invalid("`type_convert` does not convert between these transforms; use a constructor").into())
        }
        _ => e.zero(to.into()),
    }
}
