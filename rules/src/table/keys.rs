//! Matches the keys of a row of JSON with the fields of its type, and notes the keys that have no field.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json};

use super::{RowType, TableError, csv};
use crate::schema::json::make_integers;
use crate::schema::{Definition, Field, JsonError, Kind, Scalar, Type, Types, plain_name};

/// Further ones are not reported. A file that has ids where fields belong has thousands.
const UNUSED_MAX: usize = 256;
/// The keys that one warning names.
const NAMED_MAX: usize = 10;

/// Gives the file and the line of the key at a path.
type Locate<'a> = dyn Fn(&[String]) -> (&'static str, String) + 'a;

/// The keys of a table's rows. One file can be several tables, so a key is unused only if none of them has its field.
#[derive(Debug, Default)]
pub(crate) struct Keys {
    /// The paths of the keys that have a field.
    used: BTreeSet<Vec<String>>,
    unused: BTreeMap<Vec<String>, Unused>,
}

#[derive(Debug)]
struct Unused {
    file: &'static str,
    place: String,
    /// A similar field that the row leaves out.
    resembles: Option<String>,
}

/// Whether a key is meant for people or for tools, such as `_comment` and `$schema`.
pub(super) fn is_note(key: &str) -> bool {
    key.starts_with(['#', '_', '$', '/'])
}

impl Keys {
    /// What cannot be converted stays as it is, and is refused by the encoder.
    pub(super) fn fit(&mut self, row: &RowType<'_>, values: &mut Json, locate: &Locate<'_>) -> Result<(), JsonError> {
        Fitter { keys: self, types: row.types, locate, path: Vec::new() }.fit_struct(row.definition(), values)?;
        (row.adapt)(values);
        Ok(())
    }

    /// The table's rows have keys, but none has a field.
    pub(super) fn check_any_is_used(&self, row: &Definition) -> Result<(), TableError> {
        let Some((path, first)) = self.unused.first_key_value() else { return Ok(()) };
        if !self.used.is_empty() {
            return Ok(());
        }
        let problem = format!("expected rows with {}, found the key {:?}", row.names(), path.join("."));
        Err(TableError { file: first.file, place: first.place.clone(), problem })
    }

    /// The keys that none of these tables uses: a warning, and an error for each that resembles a field.
    pub(crate) fn doubts(&self, same_file: &[&Self]) -> (Option<TableError>, Vec<TableError>) {
        let (mut misspelt, mut others) = (Vec::new(), Vec::new());
        for (path, unused) in &self.unused {
            let key = path.join(".");
            if same_file.iter().any(|table| table.used.contains(path)) {
                continue;
            }
            let Some(field) = &unused.resembles else {
                others.push((format!("{key:?}"), unused));
                continue;
            };
            let problem = format!("the key {key:?} resembles `{field}`; correct it, or add a field for it");
            misspelt.push(TableError { file: unused.file, place: unused.place.clone(), problem });
        }
        let warning = others.first().map(|(_, first)| {
            let names = Vec::from_iter(others.iter().take(NAMED_MAX).map(|(name, _)| name.as_str())).join(", ");
            let more = if others.len() > NAMED_MAX { " and others" } else { "" };
            let problem = format!("unused keys: {names}{more}; the rules cannot read them without a field");
            TableError { file: first.file, place: first.place.clone(), problem }
        });
        (warning, misspelt)
    }
}

struct Fitter<'a> {
    keys: &'a mut Keys,
    types: &'a Types,
    locate: &'a Locate<'a>,
    /// The keys that lead to the current value, as the file spells them.
    path: Vec<String>,
}

impl Fitter<'_> {
    fn fit(&mut self, ty: &Type, value: &mut Json) -> Result<(), JsonError> {
        match (ty, &mut *value) {
            (Type::Optional(ty), _) => self.fit(ty, value)?,
            (Type::List(ty), Json::Array(items)) => items.iter_mut().try_for_each(|item| self.fit(ty, item))?,
            (Type::Map(_, ty), Json::Object(entries)) => {
                for (key, item) in entries {
                    self.fit(ty, item).map_err(|error| error.within(key))?;
                }
            }
            (Type::Named(name), Json::Object(_)) if self.types.definitions[name].kind == Kind::Struct => {
                self.fit_struct(&self.types.definitions[name], value)?;
            }
            (Type::List(_) | Type::Map(..) | Type::Scalar(Scalar::F32 | Scalar::F64), _) => {}
            // Godot writes every number with a fraction.
            (Type::Scalar(_) | Type::Named(_), _) => make_integers(value),
        }
        Ok(())
    }

    fn fit_struct(&mut self, definition: &Definition, value: &mut Json) -> Result<(), JsonError> {
        let Json::Object(object) = value else { return Ok(()) };
        let mut unused = Vec::new();
        for (key, mut item) in std::mem::take(object) {
            let Some(field) = field_of(definition, &key) else {
                unused.extend((!is_note(&key)).then_some(key));
                continue;
            };
            self.path.push(key);
            if !self.keys.used.contains(&self.path) {
                self.keys.used.insert(self.path.clone());
            }
            let fitted = self.fit(&field.ty, &mut item);
            self.path.pop();
            fitted.map_err(|error| error.within(&field.name))?;
            if object.insert(field.name.clone(), item).is_some() {
                return Err(JsonError::new("two keys name this field").within(&field.name));
            }
        }
        unused.into_iter().for_each(|key| self.note_unused(definition, object, key));
        Ok(())
    }

    fn note_unused(&mut self, definition: &Definition, row: &Map<String, Json>, key: String) {
        let path = [&self.path[..], std::slice::from_ref(&key)].concat();
        if self.keys.unused.contains_key(&path) {
            return;
        }
        let absent = definition.fields.iter().map(|field| field.name.as_str()).filter(|name| !row.contains_key(*name));
        let resembles = csv::resembled(&key, absent).map(str::to_owned);
        let room = if resembles.is_some() { 2 * UNUSED_MAX } else { UNUSED_MAX };
        if self.keys.unused.len() < room {
            let (file, place) = (self.locate)(&path);
            self.keys.unused.insert(path, Unused { file, place, resembles });
        }
    }
}

/// As with a header, `basePrice` matches `base_price`.
pub(super) fn field_of<'a>(definition: &'a Definition, key: &str) -> Option<&'a Field> {
    let exact = definition.fields.iter().find(|field| field.name == key);
    if exact.is_some() || is_note(key) {
        return exact;
    }
    let key = plain_name(key);
    definition.fields.iter().find(|field| plain_name(&field.name) == key)
}
