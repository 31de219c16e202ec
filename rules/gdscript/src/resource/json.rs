//! JSON as game data: the resource of a file, and values for the variables of a class.
//!
//! Godot's parser reads both, so an untyped variable holds what a client finds in the same file.

use super::document::normalise;
use super::objects::in_file;
use super::{ResourceError, is_json};
use crate::Project;
use crate::library::encoding::json_reader::{self, Mistake};
use crate::library::engine::JSON;
use crate::library::numerals::{is_valid_float, read_float};
use crate::run::{Error, Evaluator, Host, Outcome, Value, Values, mismatch};
use crate::tree::{ClassId, EnumId, Member};
use crate::types::{Compound, Kind, Plain, Type};

/// Godot's parser reads each number as a float, so it rounds larger integers.
const EXACT_MAX: f64 = ((1_u64 << f64::MANTISSA_DIGITS) - 1) as f64;
/// The native stack of converting one container, in levels of a tree.
const HEIGHT: u32 = 4;

/// `Two-handed` and `TWO_HANDED` have the same letters.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase)
}

impl Evaluator<'_> {
    fn parse_file(&mut self, path: &str, text: &str) -> Outcome {
        let text = normalise(text).map_err(|error| error.in_file(path))?;
        let parsed = json_reader::parse(self, &text)?;
        Ok(parsed.map_err(|Mistake { line, message }| ResourceError::new(path, line as u32 + 1, message))?)
    }

    /// For the compiler, whose machine loads no files: the `data` of a constant, if that is a preloaded JSON file.
    pub(crate) fn preloaded_data(&mut self, project: &Project, constant: Value) -> Outcome<Option<Value>> {
        let Value::Object(_, handle) = constant else { return Ok(None) };
        let file = self.machine.resources.paths.get(&handle).and_then(|path| project.resources.get_key_value(path));
        match file {
            Some((path, text)) if is_json(path) => self.parse_file(path, text).map(Some),
            Some(_) | None => Ok(None),
        }
    }

    /// The `JSON` of a file. `reserved` is the object that constants already refer to.
    pub(super) fn load_json(&mut self, path: &str, text: &str, reserved: Option<Value>) -> Outcome {
        let load = |e: &mut Self| {
            let data = e.parse_file(path, text)?;
            let class = e.program.loadable_class(JSON).ok_or(Error::Invalid("the program has no class `JSON`"))?;
            let object = e.new_resource(class, reserved)?;
            e.assign_from_json(object, "data", data)?;
            e.set_path(object, &format!("res://{path}")).map(|()| object)
        };
        load(self).map_err(|fault| in_file(path, 1, "", *fault))
    }

    /// Null leaves the initial value, unless the variable can hold it.
    fn assign_from_json(&mut self, object: Value, name: &str, json: Value) -> Outcome<()> {
        let program = self.program;
        let Value::Object(class, _) = object else { return mismatch("an instance", object.kind()) };
        let found = program.symbol(name).and_then(|symbol| Some((symbol, program.tree.member(class, symbol)?)));
        let Some((symbol, (owner, Member::Field(at)))) = found else {
            return mismatch(format!("a variable of {}", program.class(class).name), format!("the key {name:?}"));
        };
        let ty = program.tree[owner].fields[at as usize].ty;
        if json == Value::Null && ty.kind().is_some_and(|kind| kind != Kind::Object) {
            return Ok(());
        }
        let value = self.typed(ty, json)?;
        self.set_member(object, symbol, value).map(drop)
    }

    fn typed(&mut self, ty: Type, json: Value) -> Outcome {
        self.spend(1)?;
        let converted = self.descend(HEIGHT, |e| match (ty.base, json) {
            (Plain::Any, _) | (Plain::Class(_) | Plain::Script, Value::Null) => Ok(Some(json)),
            (Plain::Class(_) | Plain::Script, Value::String(_)) => e.load_by_path(json).map(Some),
            (Plain::Class(class), Value::Dictionary(_)) => e.object_of(class, json).map(Some),
            (Plain::Class(_) | Plain::Script, _) => Ok(None),
            (Plain::Enum(id), _) => e.member_of(id, json),
            (Plain::Of(kind), _) => e.built_in(ty, kind, json),
        })?;
        match converted {
            Some(value) => self.convert(ty, value),
            None if json.kind() == Kind::String => {
                mismatch(self.program.type_name(ty), format!("\"{:.64}\"", self.text(json)?))
            }
            None => mismatch(self.program.type_name(ty), format!("{:.64}", self.show(json)?)),
        }
    }

    fn built_in(&mut self, ty: Type, kind: Kind, json: Value) -> Outcome<Option<Value>> {
        Ok(match (kind, json) {
            (Kind::Int, _) => self.integer_of(json)?,
            (Kind::Float, _) => self.number_of(json)?.map(Value::Float),
            (Kind::Bool, Value::Bool(_)) | (Kind::String | Kind::StringName, Value::String(_)) => Some(json),
            (Kind::Array | Kind::Packed(_), Value::Array(_)) => {
                let item = kind.element().map_or(ty.item.into(), Type::from);
                let items = self.items(json)?.into_iter().map(|it| self.typed(item, it)).collect::<Outcome<_>>()?;
                Some(self.list(ty, items)?)
            }
            (Kind::Dictionary, Value::Dictionary(_)) => {
                let mut entries = self.entries(json)?;
                for [key, item] in &mut entries {
                    *key = self.typed(ty.key.into(), *key)?;
                    *item = self.typed(ty.item.into(), *item)?;
                }
                Some(self.map(ty, &entries)?)
            }
            _ if kind.components() > 0 => self.vector_of(kind, json)?,
            _ => None,
        })
    }

    /// A key is always text.
    fn number_of(&mut self, json: Value) -> Outcome<Option<f64>> {
        let Value::String(_) = json else { return Ok(json.number()) };
        let text = self.text(json)?;
        Ok(is_valid_float(&text).then(|| read_float(&text)))
    }

    fn integer_of(&mut self, json: Value) -> Outcome<Option<Value>> {
        if let Value::String(_) = json {
            return Ok(self.text(json)?.parse().ok().map(Value::Int));
        }
        match json.number() {
            Some(number) if number.abs() > EXACT_MAX => {
                Err(Error::Invalid("Godot rounds an integer of this size; put it in quotes").into())
            }
            Some(number) if number.fract() == 0.0 => Ok(Some(Value::Int(number as i64))),
            Some(_) | None => Ok(None),
        }
    }

    fn member_of(&mut self, id: EnumId, json: Value) -> Outcome<Option<Value>> {
        let number = self.integer_of(json)?;
        if number.is_some() || json.kind() != Kind::String {
            return Ok(number);
        }
        let (_, members) = self.program.enumeration(id);
        self.spend(members.len())?;
        let name = self.text(json)?;
        let exact = members.iter().find(|(own, _)| **own == *name);
        let member = exact.or_else(|| members.iter().find(|(own, _)| letters(own).eq(letters(&name))));
        Ok(member.map(|(_, value)| Value::Int(*value)))
    }

    /// Of any type with components: `[3, 4]`, `{"x": 3, "y": 4}`, `"(3, 4)"`, `"Vector2i(3, 4)"` or `"#ff8000"`.
    fn vector_of(&mut self, kind: Kind, json: Value) -> Outcome<Option<Value>> {
        let is_color = kind == Compound::Color.into();
        let mut parts = Vec::new();
        match json {
            Value::Array(_) => parts = self.items(json)?,
            Value::Dictionary(_) => {
                let names = if is_color { ["r", "g", "b", "a"] } else { ["x", "y", "z", "w"] };
                for at in 0..self.size(json)? {
                    let name = self.string(names.get(at).unwrap_or(&""))?;
                    parts.push(self.find_entry(json, name)?.map_or(Value::Null, |(_, part)| part));
                }
            }
            Value::String(_) => {
                let text = self.text(json)?;
                let unnamed = text.trim_start_matches(&kind.to_string());
                let Some(list) = unnamed.strip_prefix('(').and_then(|it| it.strip_suffix(')')) else {
                    return if is_color { self.coerce(kind, json).map(Some) } else { Ok(None) };
                };
                parts = list.split(',').map(|part| self.string(part.trim())).collect::<Outcome<_>>()?;
            }
            _ => {}
        }
        let numbers = parts.into_iter().map(|part| self.number_of(part)).collect::<Outcome<Option<Vec<_>>>>()?;
        let Some(mut numbers) = numbers else { return Ok(None) };
        if is_color && numbers.len() == 3 {
            numbers.push(1.0);
        }
        let is_rounded = kind.has_integer_components() && numbers.iter().any(|it| it.fract() != 0.0);
        if numbers.len() != kind.components() || is_rounded {
            return Ok(None);
        }
        self.with_components(kind, &numbers).map(Some)
    }

    fn object_of(&mut self, class: ClassId, json: Value) -> Outcome {
        let object = self.instantiate(class, &[])?;
        for [name, value] in self.entries(json)? {
            let name = self.text(name)?;
            self.assign_from_json(object, &name, value)?;
        }
        Ok(object)
    }
}

impl Values<'_> {
    /// Assigns the value in a JSON text to a variable, through its setter. It is converted to the variable's type: a
    /// name becomes the member of an enum, a path a resource, and an object an instance.
    pub fn assign_json(&mut self, host: &mut dyn Host, object: Value, name: &str, text: &str) -> Outcome<()> {
        let e = &mut Evaluator::new(self.program, self.machine, host);
        let json = json_reader::parse(e, text)?.or_else(|mistake| mismatch("JSON", mistake.message))?;
        e.assign_from_json(object, name, json)
    }
}
