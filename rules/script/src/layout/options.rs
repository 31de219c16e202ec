//! The constants with which a class says how it is stored. Godot refuses annotations that it does not know.

use std::collections::BTreeMap;

use marchland::SeenBy;
use marchland::dynamic::ComponentOptions;
use marchland::references::suggest;
use marchland::schema::Scalar;
use marchland_gdscript::{ClassId, Compound, Value, Values};

use super::Layout;
use crate::mistake::Mistake;
use crate::names::{is_identifier, keep};

/// Protobuf reserves the numbers from 19,000.
pub(super) const NUMBER_MAX: u32 = 18_999;

const TYPES: [(&str, Scalar); 14] = [
    ("u8", Scalar::U8),
    ("u16", Scalar::U16),
    ("u32", Scalar::U32),
    ("u64", Scalar::U64),
    ("i8", Scalar::I8),
    ("i16", Scalar::I16),
    ("i32", Scalar::I32),
    ("i64", Scalar::I64),
    ("f32", Scalar::F32),
    ("f64", Scalar::F64),
    ("time", Scalar::Time),
    ("duration", Scalar::Duration),
    ("bool", Scalar::Bool),
    ("string", Scalar::String),
];

/// An entry of the constant `FIELDS`.
#[derive(Clone, Copy, Default)]
pub(super) struct FieldOptions {
    pub(super) number: Option<u32>,
    pub(super) scalar: Option<Scalar>,
    pub(super) bar: Option<f64>,
    pub(super) is_optional: bool,
}

fn mistake(values: &Values<'_>, class: ClassId, problem: &str, remedy: &str) -> Mistake {
    let info = values.program.class(class);
    Mistake::new(info.path, info.line, format!("{problem} in class `{}`", info.name)).remedy(remedy)
}

/// The constant `NAME`, or else the class's own name. Unlike the others, it is not inherited.
pub(super) fn stored_name(values: &mut Values<'_>, class: ClassId) -> Result<&'static str, Mistake> {
    let program = values.program;
    let constant = values.constant(class, "NAME");
    let is_inherited =
        constant.is_some() && program.lineage(class).skip(1).any(|base| values.constant(base, "NAME").is_some());
    let name = match constant {
        Some(name) if !is_inherited => values.text(name).ok(),
        Some(_) | None => Some(program.class(class).name.into()),
    };
    let remedy = "give it a `class_name` or `const NAME := \"Name\"` of ASCII letters and digits";
    name.filter(|it| is_identifier(it))
        .map(|it| keep(&it))
        .ok_or_else(|| mistake(values, class, "invalid name", remedy))
}

pub(super) fn field_options(
    values: &mut Values<'_>,
    class: ClassId,
) -> Result<BTreeMap<String, FieldOptions>, Mistake> {
    const EXAMPLE: &str = "write it like `const FIELDS := {left = {type = \"u32\", number = 2, bar = 100}}`";
    let Some(constant) = values.constant(class, "FIELDS") else { return Ok(BTreeMap::new()) };
    let names = Vec::from_iter(values.program.fields(class).iter().map(|field| field.name));
    let invalid = mistake(values, class, "invalid `FIELDS`", EXAMPLE);
    let mut all = BTreeMap::new();
    for [name, entry] in values.entries(constant).map_err(|_| invalid.clone())? {
        let name = values.text(name).map_err(|_| invalid.clone())?;
        if !names.contains(&&*name) {
            let remedy = format!("name one of its variables{}", suggest(&name, names));
            return Err(mistake(values, class, &format!("`FIELDS` has the unknown field `{name}`"), &remedy));
        }
        let mut options = FieldOptions::default();
        for [key, value] in values.entries(entry).map_err(|_| invalid.clone())? {
            let key = values.text(key).map_err(|_| invalid.clone())?;
            let text = values.text(value).unwrap_or_default();
            match (&*key, value) {
                ("number", Value::Int(number)) if (1..=NUMBER_MAX.into()).contains(&number) => {
                    options.number = Some(number as u32);
                }
                ("bar", Value::Int(full)) => options.bar = Some(full as f64),
                ("bar", Value::Float(full)) if full.is_finite() => options.bar = Some(full),
                ("optional", Value::Bool(it)) => options.is_optional = it,
                ("type", _) if let Some((_, it)) = TYPES.iter().find(|(name, _)| **name == *text) => {
                    options.scalar = Some(*it);
                }
                _ => {
                    let types = TYPES.map(|(name, _)| name).join(", ");
                    let remedy =
                        format!("a field can have a `number` from 1, a `bar`, `optional` and a `type`: {types}");
                    return Err(mistake(values, class, &format!("invalid option `{key}` of `{name}`"), &remedy));
                }
            }
        }
        all.insert(name.to_string(), options);
    }
    Ok(all)
}

fn colour_code(values: &mut Values<'_>, colour: Value) -> Option<String> {
    let Value::Compound(Compound::Color, _) = colour else { return Some(values.text(colour).ok()?.to_string()) };
    let [red, green, blue, _] = values.components(colour).ok()?.try_into().ok()?;
    let [red, green, blue] = [red, green, blue].map(|channel: f64| (channel * 255.0).round() as u8);
    Some(format!("#{red:02x}{green:02x}{blue:02x}"))
}

pub(crate) fn component_options(
    values: &mut Values<'_>,
    class: ClassId,
    layout: &Layout,
) -> Result<ComponentOptions, Mistake> {
    let seen_by = match values.constant(class, "SEEN_BY") {
        None | Some(Value::Int(0)) => SeenBy::Server,
        Some(Value::Int(1)) => SeenBy::Owner,
        Some(Value::Int(2)) => SeenBy::Everyone,
        Some(_) => {
            return Err(mistake(values, class, "invalid `SEEN_BY`", "use `SeenBy.EVERYONE`, `OWNER` or `SERVER`"));
        }
    };
    let on_ghosts = match values.constant(class, "ON_GHOSTS") {
        None => layout.is_fixed_size || seen_by == SeenBy::Everyone,
        Some(Value::Bool(true)) => true,
        Some(_) => return Err(mistake(values, class, "invalid `ON_GHOSTS`", "set it to `true`, or remove it")),
    };
    let is_colour = |text: &str| {
        text.strip_prefix('#').is_some_and(|hex| hex.len() == 6 && hex.bytes().all(|it| it.is_ascii_hexdigit()))
    };
    let constant = values.constant(class, "COLOUR").or(values.constant(class, "COLOR"));
    let colour = match constant.map(|it| colour_code(values, it)) {
        None => None,
        Some(Some(text)) if is_colour(&text) => Some(keep(&text)),
        Some(_) => {
            return Err(mistake(values, class, "invalid `COLOUR`", "write a `Color`, or six digits as in \"#c9a227\""));
        }
    };
    Ok(ComponentOptions { seen_by, on_ghosts, colour, is_fixed_size: layout.is_fixed_size })
}
