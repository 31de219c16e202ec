//! Walks a type: to show a value as the game's source spells it, and to list the fields that a filter can name.

use serde_json::{Map, Value as Json, json};

use crate::schema::{Definition, Field, Kind, Scalar, Type, Types};

/// Deeper fields are not listed, and a filter may name any. It bounds the size of a shape.
const SHAPE_DEPTH_MAX: usize = 6;

/// Decodes plain protobuf of the named type.
pub(super) fn shown(types: &Types, name: &str, plain: &[u8]) -> Option<Json> {
    let mut value = types.to_shown_json(name, plain).ok()?;
    respell(types, &Type::Named(name.to_owned()), &mut value);
    Some(value)
}

/// Changes the result of [`Types::to_json`] for people: a script's enums get their own spelling, an `f32` its shortest
/// digits, and bytes become hex. The id 0 becomes null, as it does for a script.
fn respell(types: &Types, ty: &Type, value: &mut Json) {
    match (ty, &mut *value) {
        (Type::Optional(inner), _) => respell(types, inner, value),
        (Type::List(inner), Json::Array(values)) => values.iter_mut().for_each(|it| respell(types, inner, it)),
        (Type::Map(key_type, inner), Json::Object(entries)) => {
            for (key, mut entry) in std::mem::take(entries) {
                let mut key = Json::String(key);
                respell(types, key_type, &mut key);
                respell(types, inner, &mut entry);
                entries.insert(key.as_str().unwrap_or_default().to_owned(), entry);
            }
        }
        (Type::Named(name), Json::String(text)) => {
            if let Some(member) = types.definitions[name].member(text) {
                member.spelt().clone_into(text);
            }
        }
        (Type::Named(name), Json::Object(object)) => {
            for field in &types.definitions[name].fields {
                if let Some(part) = object.get_mut(&field.name) {
                    respell(types, &field.ty, part);
                }
            }
        }
        (Type::Scalar(Scalar::F32), Json::Number(number)) => {
            let shortest = number.as_f64().and_then(|wide| (wide as f32).to_string().parse::<f64>().ok());
            *value = json!(shortest);
        }
        (Type::Scalar(Scalar::Entity | Scalar::Character | Scalar::Item), Json::Number(id))
            if id.as_u64() == Some(0) =>
        {
            *value = Json::Null;
        }
        (Type::Scalar(Scalar::Bytes), Json::Array(numbers)) => {
            let bytes = Vec::from_iter(numbers.iter().filter_map(Json::as_u64).map(|byte| byte as u8));
            *value = hex::encode(bytes).into();
        }
        _ => {}
    }
}

/// See [`Describe::shape`](marchland_region_core::Describe::shape). `within` has the types that contain this one.
pub(super) fn shape(types: &Types, ty: &Type, within: &mut Vec<String>) -> Json {
    match ty {
        Type::Optional(inner) | Type::List(inner) => shape(types, inner, within),
        Type::Map(_, inner) => json!({ "*": shape(types, inner, within) }),
        Type::Scalar(Scalar::Bool) => json!(false),
        Type::Scalar(Scalar::String | Scalar::Bytes) => json!(""),
        Type::Scalar(_) => json!(0),
        Type::Named(name) if within.contains(name) || within.len() >= SHAPE_DEPTH_MAX => Json::Null,
        Type::Named(name) => {
            let Definition { kind, fields, .. } = &types.definitions[name];
            let members = Json::from_iter(fields.iter().map(Field::spelt));
            if *kind == Kind::Enum {
                return members;
            }
            within.push(name.clone());
            let mut parts = Map::from_iter(fields.iter().map(|it| (it.name.clone(), shape(types, &it.ty, within))));
            within.pop();
            if *kind == Kind::Oneof {
                parts.insert("=".to_owned(), members);
            }
            Json::Object(parts)
        }
    }
}
