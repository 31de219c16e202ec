//! JSON as plain values, for the commands that tests run.

use marchland_gdscript::Value;
use serde_json::Value as Json;

use super::Argument;
use super::convert::{Pairs, answers, arguments};
use crate::limits::CLASS_NESTING_MAX;
use crate::run::{Env, Outcome, misuse};

fn to_json(e: &mut Env<'_, '_, '_>, value: Value, depth: usize) -> Outcome<Json> {
    if depth > CLASS_NESTING_MAX {
        return misuse("the value is nested too deeply");
    }
    Ok(match value {
        Value::Null => Json::Null,
        Value::Bool(it) => it.into(),
        Value::Int(it) => it.into(),
        Value::Float(it) => it.into(),
        Value::Vector2([x, y]) => serde_json::json!({ "x": x, "y": y }),
        Value::Vector3([x, y, z]) => serde_json::json!({ "x": x, "y": y, "z": z }),
        Value::Vector2i(_) | Value::Vector3i(_) | Value::Compound(..) => e.values.components(value)?.into(),
        Value::Object(class, _) if e.host.game.api.id_of(class).is_some() => e.id_number(value)?.into(),
        Value::Array(_) | Value::Packed(..) => {
            e.values.items(value)?.into_iter().map(|item| to_json(e, item, depth + 1)).collect::<Outcome<_>>()?
        }
        Value::Dictionary(_) => {
            let entries = e.values.entries(value)?.into_iter();
            entries.map(|[key, item]| Ok((key_text(e, key)?, to_json(e, item, depth + 1)?))).collect::<Outcome<_>>()?
        }
        _ => String::take(e, value)?.into(),
    })
}

fn key_text(e: &mut Env<'_, '_, '_>, key: Value) -> Outcome<String> {
    if key.kind().components() == 0 {
        return Ok(e.values.show(key)?);
    }
    // `str` would round them.
    let components = Vec::from_iter(e.values.components(key)?.iter().map(f64::to_string));
    Ok(components.join(", "))
}

arguments! {
    Json: "Dictionary", |e, value| to_json(e, value, 0);
}

answers! {
    Json: "Variant", |e, json| match json {
        Json::Null => Ok(Value::Null),
        Json::Bool(it) => it.give(e),
        Json::Number(it) => Ok(it.as_i64().map_or(Value::Float(it.as_f64().unwrap_or_default()), Value::Int)),
        Json::String(it) => it.give(e),
        Json::Array(items) => items.give(e),
        Json::Object(entries) => Pairs(entries.into_iter().collect()).give(e),
    };
}
