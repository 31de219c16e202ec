//! Converts between JSON and protobuf by a description, for admin commands, tables and tools.
//!
//! A struct is an object, a map is an object with its keys as text, and bytes are a list of numbers. An enum is the
//! name of its variant, or `{"Variant": {…}}` if it has data. Durations and times are milliseconds.
//!
//! Input can also have what a script would write: a member's spelling or value, and the shorter forms of
//! [value types](super::values).

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};

use super::{Definition, Field, Kind, Scalar, Type, Types, flag_mask};
use crate::Change;
use crate::protobuf::{
    self, DecodeError, Input, Key, Primitive, Source, WireType, write_key, write_nested, write_varint,
};

/// JSON that does not fit its type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{problem}", if path.is_empty() { String::new() } else { format!("`{}`: ", path.join(".")) })]
pub struct JsonError {
    /// The fields that lead to the value.
    pub path: Vec<String>,
    /// What is wrong with it.
    pub problem: String,
}

impl JsonError {
    pub(crate) fn new(problem: impl Into<String>) -> Self {
        Self { path: Vec::new(), problem: problem.into() }
    }

    fn expected(expected: impl std::fmt::Display, found: &Json) -> Self {
        let found = found.to_string();
        Self::new(format!("expected {expected}, found {}", &found[..found.floor_char_boundary(60)]))
    }

    pub(crate) fn within(mut self, field: &str) -> Self {
        self.path.insert(0, field.to_owned());
        self
    }
}

impl Definition {
    pub(crate) fn names(&self) -> String {
        self.fields.iter().map(|field| field.name.as_str()).collect::<Vec<_>>().join(", ")
    }
}

impl Field {
    pub(crate) fn is_required(&self) -> bool {
        !self.default && matches!(self.ty, Type::Scalar(_) | Type::Named(_))
    }
}

/// A name without its case and word separators, so that "Max health" matches `max_health`.
pub(crate) fn plain_name(name: &str) -> String {
    name.to_lowercase().replace([' ', '_', '-', '\u{a0}', '.', '[', ']'], "")
}

fn each_scalar(json: &mut Json, change: &impl Fn(&mut Json)) {
    match json {
        Json::Array(values) => values.iter_mut().for_each(|value| each_scalar(value, change)),
        Json::Object(fields) => fields.values_mut().for_each(|value| each_scalar(value, change)),
        scalar => change(scalar),
    }
}

/// Turns `3.0`, as Godot writes every number, into `3`. Larger numbers than 2^53 may have been rounded, so they stay.
pub(crate) fn make_integers(json: &mut Json) {
    each_scalar(json, &|value| {
        if let Some(number) = value.as_f64().filter(|it| it.fract() == 0.0 && it.abs() < (1u64 << 53) as f64) {
            *value = (number as i64).into();
        }
    });
}

/// Replaces each string that is exactly one of the `former` names.
pub(crate) fn rename(json: &mut Json, former: &[String], name: &str) {
    each_scalar(json, &|value| {
        if former.iter().any(|former| value.as_str() == Some(former)) {
            *value = name.into();
        }
    });
}

/// Where JSON comes from, which decides how strictly it is read.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Origin {
    /// Logs contain calls that were refused, so accepting more here would change their replay.
    Caller,
    /// The same in a region without [`Change::ScriptValues`].
    EarlierCaller,
    /// A variant may be spelled in another style, such as `TWO_HANDED`.
    Table,
    /// It was valid when it was stored, so a missing field was added later, and reads as zero or its default.
    Stored,
}

impl Origin {
    pub(crate) fn of_caller(behaviour: u32) -> Self {
        if Change::ScriptValues.is_in(behaviour) { Self::Caller } else { Self::EarlierCaller }
    }
}

impl Types {
    /// Encodes JSON as a message of the named type. Unknown fields are refused, and so are missing ones, unless they
    /// are containers or have a default. Numbers, booleans and durations such as `"1.5s"` may be given as text.
    pub fn encode_json(&self, type_name: &str, json: &Json) -> Result<Vec<u8>, JsonError> {
        self.encode_json_from(Origin::Caller, type_name, json)
    }

    pub(crate) fn encode_json_from(&self, origin: Origin, type_name: &str, json: &Json) -> Result<Vec<u8>, JsonError> {
        let mut out = Vec::new();
        Encoder { types: self, origin }.write_message(type_name, json, &mut out).map(|()| out)
    }

    /// Lets a table leave out the objects that have initial values.
    pub(crate) fn make_initial_values_optional(&mut self) {
        for (ty, name) in self.notes.initial.keys() {
            let fields = self.definitions.get_mut(ty).into_iter().flat_map(|definition| &mut definition.fields);
            fields.filter(|field| field.name == *name).for_each(|field| field.default = true);
        }
    }
}

struct Encoder<'a> {
    types: &'a Types,
    origin: Origin,
}

impl Encoder<'_> {
    /// Spreadsheets capitalise words as they are typed, so an exact match is only preferred.
    fn variant<'a>(&self, definition: &'a Definition, name: &str) -> Option<&'a Field> {
        let all = || definition.fields.iter();
        let exact = match self.origin {
            Origin::EarlierCaller => all().find(|variant| variant.name == name),
            Origin::Caller | Origin::Table | Origin::Stored => definition.member(name),
        };
        exact.or_else(|| all().find(|variant| variant.name.eq_ignore_ascii_case(name))).or_else(|| {
            let name = (self.origin == Origin::Table).then(|| plain_name(name))?;
            let mut similar = all().filter(|variant| plain_name(&variant.name) == name);
            match (similar.next(), similar.next()) {
                (only, None) => only,
                (_, Some(_)) => None,
            }
        })
    }

    /// The value of an enum. Flags can be joined, as in `FIRE|ICE`.
    fn member(&self, definition: &Definition, json: &Json) -> Result<i64, JsonError> {
        let named = |name: &str| Some(self.variant(definition, name)?.number);
        if self.origin == Origin::EarlierCaller {
            return json.as_str().and_then(named).ok_or_else(|| JsonError::expected(one_of(definition), json));
        }
        let spelt = |text: &str| {
            let mut similar = definition.fields.iter().filter(|it| it.spelt().eq_ignore_ascii_case(text));
            named(text).or_else(|| Some(similar.next()?.number)).or_else(|| text.parse().ok())
        };
        let value = match json.as_str() {
            Some(text) if flag_mask(definition.values()) != 0 => {
                text.split('|').try_fold(0, |all, flag| Some(all | spelt(flag.trim())?))
            }
            Some(text) => spelt(text),
            None => json.as_i64(),
        };
        value.filter(|value| definition.holds(*value)).ok_or_else(|| {
            let members = Vec::from_iter(definition.fields.iter().map(Field::spelt));
            JsonError::expected(format!("one of {}", members.join(", ")), json)
        })
    }

    fn write_entries(
        &self,
        [key_type, value_type]: [&Type; 2],
        number: u32,
        entries: &Map<String, Json>,
        out: &mut Vec<u8>,
    ) -> Result<(), JsonError> {
        let mut keys = BTreeSet::new();
        for (key, value) in entries {
            let start = protobuf::begin_nested(number, out);
            self.write_field(key_type, 1, &key.as_str().into(), out).map_err(|error| error.within(key))?;
            // A member or a vector can be written in several ways.
            if matches!(key_type, Type::Named(_)) && !keys.insert(out[start..].to_vec()) {
                return Err(JsonError::new("another key has the same value").within(key));
            }
            self.write_field(value_type, 2, value, out).map_err(|error| error.within(key))?;
            protobuf::end_nested(start, out);
        }
        Ok(())
    }

    fn write_message(&self, name: &str, json: &Json, out: &mut Vec<u8>) -> Result<(), JsonError> {
        let definition = &self.types.definitions[name];
        if definition.kind == Kind::Oneof {
            let chosen = match json {
                Json::String(name) => Some((name, &Json::Null)),
                Json::Object(object) if object.len() == 1 => object.iter().next(),
                _ => None,
            };
            let chosen = chosen.and_then(|(name, data)| Some((self.variant(definition, name)?, data)));
            let (variant, data) = chosen.ok_or_else(|| JsonError::expected(one_of(definition), json))?;
            return self
                .write_field(&variant.ty, variant.tag(), data, out)
                .map_err(|error| error.within(&variant.name));
        }
        let object = match json {
            Json::Null => &Map::new(),
            Json::Object(object) => object,
            _ => return Err(JsonError::expected(format!("an object with {}", definition.names()), json)),
        };
        if let Some(unknown) = object.keys().find(|key| definition.fields.iter().all(|field| field.name != **key)) {
            let known = if definition.fields.is_empty() { "no fields".to_owned() } else { one_of(definition) };
            return Err(JsonError::new(format!("unknown field; expected {known}")).within(unknown));
        }
        for field in &definition.fields {
            let start = out.len();
            let written = match object.get(&field.name).filter(|value| !value.is_null()) {
                Some(value) => self.write_field(&field.ty, field.tag(), value, out),
                None if field.is_required() && self.origin != Origin::Stored => {
                    let is_scripted = self.origin == Origin::Table && self.types.script_path(name).is_some();
                    let reason = if is_scripted { "the variable has no initial value" } else { "it is not optional" };
                    Err(JsonError::new(format!("missing; expected {}, because {reason}", field.ty)))
                }
                None if self.origin == Origin::Table => {
                    out.extend(
                        self.types.notes.initial.get(&(name.to_owned(), field.name.clone())).into_iter().flatten(),
                    );
                    Ok(())
                }
                None => Ok(()),
            };
            written.map_err(|error| error.within(&field.name))?;
            if out.len() == start && self.types.notes.marked.contains(&(name.to_owned(), field.name.clone())) {
                protobuf::write_empty_mark(field.tag(), out);
            }
        }
        Ok(())
    }

    fn write_field(&self, ty: &Type, number: u32, json: &Json, out: &mut Vec<u8>) -> Result<(), JsonError> {
        let mut written = Ok(());
        match (ty, json) {
            (Type::Optional(ty), _) => return self.write_field(ty, number, json, out),
            (Type::List(ty), Json::Array(values)) => {
                return values.iter().try_for_each(|value| self.write_field(ty, number, value, out));
            }
            (Type::Map(key_type, value_type), Json::Object(entries)) => {
                return self.write_entries([key_type, value_type], number, entries, out);
            }
            (Type::List(_) | Type::Map(..), _) => return Err(JsonError::expected(format!("a {ty}"), json)),
            (Type::Scalar(scalar), _) => written = write_scalar(*scalar, number, json, out),
            (Type::Named(name), _) => match &self.types.definitions[name] {
                definition if definition.kind == Kind::Enum => {
                    let value = self.member(definition, json)?;
                    write_key(number, WireType::Varint, out);
                    write_varint(value.cast_unsigned(), out);
                }
                _ if (json.is_string() || json.is_array())
                    && self.origin != Origin::EarlierCaller
                    && let Some(ty) = self.types.value_type(name) =>
                {
                    let object = ty.expand(json).ok_or_else(|| JsonError::expected(ty.forms(), json))?;
                    write_nested(number, out, |out| written = self.write_message(name, &object, out));
                }
                _ => write_nested(number, out, |out| written = self.write_message(name, json, out)),
            },
        }
        written
    }
}

impl Types {
    /// Decodes a message of the named type. Absent fields appear with their zero values.
    pub fn to_json(&self, type_name: &str, bytes: &[u8]) -> Result<Json, DecodeError> {
        Decoder { types: self, float: Json::from }.read(type_name, bytes)
    }

    /// Like [`Self::to_json`], but a float that JSON lacks is the text `inf`, `-inf` or `NaN` instead of null.
    pub(crate) fn to_shown_json(&self, type_name: &str, bytes: &[u8]) -> Result<Json, DecodeError> {
        let float = |value: f64| if value.is_finite() { Json::from(value) } else { Json::from(value.to_string()) };
        Decoder { types: self, float }.read(type_name, bytes)
    }
}

struct Decoder<'a> {
    types: &'a Types,
    float: fn(f64) -> Json,
}

impl Decoder<'_> {
    fn read(&self, type_name: &str, bytes: &[u8]) -> Result<Json, DecodeError> {
        let definition = self.types.definitions.get(type_name).ok_or(DecodeError::Invalid)?;
        self.read_message(&definition.fields, definition.kind, Input::new(bytes, Source::Other))
    }

    fn read_message(&self, fields: &[Field], kind: Kind, input: Input<'_>) -> Result<Json, DecodeError> {
        let listed = if kind == Kind::Oneof { &fields[..1] } else { fields };
        let mut object: Map<_, _> = listed.iter().map(|field| (field.name.clone(), self.zero(&field.ty))).collect();
        input.fields(|key, input| {
            let Some(field) = fields.iter().find(|field| field.tag() == key.number) else { return input.skip(key) };
            if kind == Kind::Oneof {
                object.clear();
            }
            self.read_field(&field.ty, key, input, object.entry(&field.name).or_insert(Json::Null))
        })?;
        Ok(Json::Object(object))
    }

    fn zero(&self, ty: &Type) -> Json {
        match ty {
            Type::Optional(_) => Json::Null,
            Type::List(_) => Json::Array(Vec::new()),
            Type::Map(..) => Json::Object(Map::new()),
            Type::Scalar(_) | Type::Named(_) => {
                self.read_value(ty, &mut Input::new(&[0; 8], Source::Other)).unwrap_or_default()
            }
        }
    }

    fn read_field(&self, ty: &Type, key: Key, input: &mut Input<'_>, json: &mut Json) -> Result<(), DecodeError> {
        match (ty, json) {
            (Type::List(ty), Json::Array(values)) if key.wire == self.types.wire_type(ty) => {
                values.push(self.read_value(ty, input)?);
            }
            (Type::List(ty), Json::Array(values)) => {
                key.expect(WireType::Length)?;
                let mut packed = input.delimited()?;
                while !packed.rest().is_empty() {
                    values.push(self.read_value(ty, &mut packed)?);
                }
            }
            (Type::Map(key_type, value_type), Json::Object(entries)) => {
                key.expect(WireType::Length)?;
                let fields =
                    [Field::new("key", 1, (**key_type).clone()), Field::new("value", 2, (**value_type).clone())];
                let mut entry = self.read_message(&fields, Kind::Struct, input.delimited()?)?;
                entries.insert(self.key_text(key_type, &entry["key"]), entry["value"].take());
            }
            (Type::Optional(ty), json) => self.read_field(ty, key, input, json)?,
            (ty, json) => {
                key.expect(self.types.wire_type(ty))?;
                *json = self.read_value(ty, input)?;
            }
        }
        Ok(())
    }

    fn key_text(&self, ty: &Type, key: &Json) -> String {
        match (ty, key) {
            (_, Json::String(text)) => text.clone(),
            (Type::Named(name), _) if let Some(ty) = self.types.value_type(name) => ty.text(key),
            _ => key.to_string(),
        }
    }

    fn read_value(&self, ty: &Type, input: &mut Input<'_>) -> Result<Json, DecodeError> {
        Ok(match ty {
            Type::Named(name) => match &self.types.definitions[name] {
                definition if definition.kind == Kind::Enum => {
                    let value = input.varint()?.cast_signed();
                    // It can also be 0, a combination of flags, or a member of the rules from which a world went back.
                    definition.name_of(value).map_or(value.into(), Json::from)
                }
                Definition { kind, fields, .. } => self.read_message(fields, *kind, input.delimited()?)?,
            },
            Type::Scalar(Scalar::Bool) => bool::take(input)?.into(),
            Type::Scalar(Scalar::F32) => (self.float)(f32::take(input)?.into()),
            Type::Scalar(Scalar::F64) => (self.float)(f64::take(input)?),
            Type::Scalar(Scalar::String) => String::take(input)?.into(),
            Type::Scalar(Scalar::Bytes) => input.delimited()?.rest().into(),
            Type::Scalar(Scalar::I8 | Scalar::I16 | Scalar::I32 | Scalar::I64) => i64::take(input)?.into(),
            Type::Scalar(_) => input.varint()?.into(),
            Type::Optional(_) | Type::List(_) | Type::Map(..) => return Err(DecodeError::Invalid),
        })
    }
}

impl Types {
    fn wire_type(&self, ty: &Type) -> WireType {
        match ty {
            Type::Named(name) if self.definitions[name].kind == Kind::Enum => WireType::Varint,
            Type::Scalar(Scalar::F32) => WireType::Fixed32,
            Type::Scalar(Scalar::F64) => WireType::Fixed64,
            Type::Scalar(scalar) if !matches!(scalar, Scalar::String | Scalar::Bytes) => WireType::Varint,
            _ => WireType::Length,
        }
    }
}

fn one_of(definition: &Definition) -> String {
    format!("one of {}", definition.names())
}

fn write_field<T: Primitive>(number: u32, value: &T, out: &mut Vec<u8>) {
    write_key(number, T::WIRE, out);
    value.put(out);
}

fn write_scalar(scalar: Scalar, number: u32, json: &Json, out: &mut Vec<u8>) -> Result<(), JsonError> {
    let text = json.as_str().map_or_else(|| json.to_string(), |text| text.trim().to_owned());
    macro_rules! put {
        ($value:expr, $($expected:tt)+) => {{
            let value = $value.ok_or_else(|| JsonError::expected(format!($($expected)+), json))?;
            write_field(number, &value, out);
        }};
    }
    match (scalar, scalar.range()) {
        (Scalar::Bool, _) => put!(parse_bool(&text), "true or false"),
        (Scalar::F32, _) => put!(text.parse::<f32>().ok().filter(|value| value.is_finite()), "a number"),
        (Scalar::F64, _) => put!(text.parse::<f64>().ok().filter(|value| value.is_finite()), "a number"),
        (Scalar::String, _) => put!(json.as_str().map(str::to_owned), "a string"),
        (Scalar::Duration, _) if json.is_string() => put!(parse_duration_ms(&text), "a duration such as 500ms or 1.5s"),
        (_, Some((min, max))) => {
            let value = text.parse::<i128>().ok().filter(|value| (min..=max).contains(value));
            if min < 0 {
                put!(value.map(|value| value as i64), "an integer from {min} to {max}");
            } else {
                put!(value.map(|value| value as u64), "an integer from {min} to {max}");
            }
        }
        (_, None) => {
            put!(serde_json::from_value::<Vec<u8>>(json.clone()).ok().map(bytes::Bytes::from), "a list of bytes")
        }
    }
    Ok(())
}

fn parse_bool(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" => Some(true),
        "false" | "no" | "0" => Some(false),
        _ => None,
    }
}

fn parse_duration_ms(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| c.is_ascii_alphabetic())?);
    let units = [("ms", 1.0), ("s", 1e3), ("m", 6e4), ("min", 6e4), ("h", 36e5), ("d", 864e5)];
    let ms = number.trim().parse::<f64>().ok()? * units.iter().find(|(name, _)| *name == unit)?.1;
    (0.0..1e18).contains(&ms).then_some((ms + 0.5) as u64)
}
