//! Tables of game data, such as items and prices, read from CSV, TOML or JSON at startup.

mod cell;
mod csv;
mod json;
mod keys;
mod set;
mod shown;
mod source;
pub(crate) mod text;
mod toml;

use std::collections::BTreeMap;
use std::ops::Deref;

use marchland_region_core::hash;
use serde_json::Value as Json;

pub(crate) use self::keys::Keys;
pub use self::set::Tables;
pub(crate) use self::shown::ShownTable;
pub use self::shown::{ShownClasses, ShownRow, StaleProperty};
pub use self::source::TableSource;
pub use self::text::{TextCell, TextField, TextRow};
use crate::limits::TABLE_MAX_BYTES;
use crate::schema::{Definition, JsonError, Origin, Scalar, Type, Types};
use crate::spelling::suggest;
use crate::type_info::TypeInfo;
use crate::{Bytes, Message, OrRefuse, refuse};

/// The field by which [`Table::by_id`] finds a row.
const ID: &str = "id";
/// Errors that are reported for one file. A wrong column would otherwise fill the screen.
const ERRORS_MAX: usize = 10;
const FORMATS: &str = "expected a .csv, .tsv, .toml or .json file";

/// The rows of a table, in the order of the file. It dereferences to a slice.
#[derive(Debug)]
pub struct Table<R> {
    pub(crate) file: &'static str,
    rows: Vec<R>,
    /// The file of each row, and its place there, such as `row 3`.
    places: Vec<(&'static str, String)>,
    by_id: BTreeMap<String, usize>,
    /// See [`AnyTable::outer_ids`].
    pub(crate) outer_ids: Vec<String>,
    /// Of the values, so that saving the file in another way does not change the world's content.
    pub(crate) hash: u64,
    warnings: Vec<TableError>,
    /// The columns whose headers resemble a field.
    pub(crate) misspelt: Vec<TableError>,
    pub(crate) keys: Keys,
}

/// A file of a table, with its path.
pub(crate) enum Part {
    File(&'static str, Bytes),
    /// A resource that a script has read.
    Row(&'static str, Json),
}

/// The type of a table's rows.
pub(crate) struct RowType<'a> {
    pub(crate) types: &'a Types,
    pub(crate) name: &'a str,
    /// Changes a row from JSON or from a resource before it is encoded.
    pub(crate) adapt: fn(&mut Json),
}

impl RowType<'_> {
    fn definition(&self) -> &Definition {
        &self.types.definitions[self.name]
    }
}

/// A mistake in a table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}: {place}{}{problem}", if place.is_empty() { "" } else { ": " })]
pub struct TableError {
    /// As it was given to [`content!`](crate::content).
    pub file: &'static str,
    /// Such as `row 3, column C (price)`; empty for the file as a whole.
    pub place: String,
    /// What is wrong.
    pub problem: String,
}

/// A [`TableError`] without its file.
struct Fault {
    place: String,
    problem: String,
}

impl Fault {
    fn new(place: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { place: place.into(), problem: problem.into() }
    }
}

/// What a reader has found that does not keep it from reading.
#[derive(Default)]
struct Doubts {
    warnings: Vec<Fault>,
    misspelt: Vec<Fault>,
}

/// A row as a format's reader delivers it.
struct Row<'a> {
    values: Result<Json, JsonError>,
    /// Its id, unless it has one in a field.
    key: Option<&'a str>,
    place: &'a Place<'a>,
    /// Only JSON has this: each field with its value as the file spells it, in the order of the fields.
    texts: &'a dyn Fn() -> Vec<(&'a str, &'a str)>,
}

impl<'a> Row<'a> {
    fn new(values: Result<Json, JsonError>, key: Option<&'a str>, place: &'a Place<'a>) -> Self {
        Self { values, key, place, texts: &Vec::new }
    }
}

/// Names the place in the file of the value at a path, and counts the parts of the path that this name covers.
type Place<'a> = dyn Fn(&[String]) -> (String, usize) + 'a;

/// A [`Table`] without its type.
pub(crate) trait AnyTable: std::any::Any + Send + Sync {
    fn file(&self) -> &'static str;
    fn row_type(&self) -> TypeInfo;
    fn encoded_rows(&self) -> Vec<Bytes>;
    fn encoded_row(&self, id: &str) -> Option<Bytes>;
    /// The id of each row, if the rows have ids but no field for them.
    fn outer_ids(&self) -> Vec<String>;
}

impl<R: Message> AnyTable for Table<R> {
    fn file(&self) -> &'static str {
        self.file
    }

    fn row_type(&self) -> TypeInfo {
        TypeInfo::of::<R>()
    }

    fn encoded_rows(&self) -> Vec<Bytes> {
        self.iter().map(|row| row.encode().into()).collect()
    }

    fn encoded_row(&self, id: &str) -> Option<Bytes> {
        self.by_id(id).map(|row| row.encode().into())
    }

    fn outer_ids(&self) -> Vec<String> {
        self.outer_ids.clone()
    }
}

impl<R> Deref for Table<R> {
    type Target = [R];

    fn deref(&self) -> &[R] {
        &self.rows
    }
}

impl<R: Message> Table<R> {
    /// Reads a `.csv`, `.tsv`, `.toml` or `.json` file. [`App::table`](crate::App::table) does the same.
    pub fn load(path: &'static str, bytes: &[u8]) -> Result<Self, Vec<TableError>> {
        let mut table = Self::read(path, &[Part::File(path, Bytes::copy_from_slice(bytes))], |_| {})?;
        let (warning, misspelt) = table.keys.doubts(&[]);
        table.warnings.extend(warning);
        table.misspelt.extend(misspelt);
        if table.misspelt.is_empty() { Ok(table) } else { Err(table.misspelt) }
    }

    /// Leaves misspelt headers to the caller, because a world may have stored such a table.
    pub(crate) fn read(path: &'static str, parts: &[Part], adapt: fn(&mut Json)) -> Result<Self, Vec<TableError>> {
        Self::load_as(&RowType { types: &Types::of::<R>(), name: R::NAME, adapt }, path, parts, &|plain| {
            let row = R::decode(plain).map_err(|error| JsonError::new(error.to_string()))?;
            let encoded = row.encode();
            Ok((row, encoded))
        })
    }
}

/// Decodes a row from protobuf, and also returns its canonical encoding.
type Parse<'a, R> = dyn Fn(&[u8]) -> Result<(R, Vec<u8>), JsonError> + 'a;

impl<R> Table<R> {
    /// The row whose field `id` has this value.
    pub fn by_id(&self, id: impl ToString) -> Option<&R> {
        self.by_id.get(&id.to_string()).map(|at| &self.rows[*at])
    }

    pub(crate) fn with_ids(&self) -> impl Iterator<Item = (&str, &R)> {
        self.by_id.iter().map(|(id, at)| (id.as_str(), &self.rows[*at]))
    }

    /// Checks each row, for [`App::check`](crate::App::check). The refusal names the file and the rows.
    pub fn check(&self, check: impl Fn(&R) -> crate::Result) -> crate::Result {
        let errors = Vec::from_iter(self.errors(check).iter().map(ToString::to_string));
        errors.is_empty().or_refuse(errors.join("\n"))
    }

    pub(crate) fn errors(&self, mut check: impl FnMut(&R) -> crate::Result) -> Vec<TableError> {
        let error = |(row, (file, place)): (&R, &(&'static str, String))| {
            Some(TableError { problem: check(row).err()?.to_string(), file, place: place.clone() })
        };
        self.rows.iter().zip(&self.places).filter_map(error).take(ERRORS_MAX).collect()
    }

    /// Like [`Table::by_id`], for checks at startup. The refusal names the nearest id.
    pub fn need(&self, id: &str) -> crate::Result<&R> {
        let ids = self.by_id.keys().map(String::as_str);
        self.by_id(id).map_or_else(|| refuse(format!("{} has no `{id}`{}", self.file, suggest(id, ids))), Ok)
    }

    pub(crate) fn convert<T>(self, convert: impl Fn(&R) -> T) -> Table<T> {
        let Self { file, rows, places, by_id, outer_ids, hash, warnings, misspelt, keys } = self;
        Table {
            file,
            rows: rows.iter().map(convert).collect(),
            places,
            by_id,
            outer_ids,
            hash,
            warnings,
            misspelt,
            keys,
        }
    }

    /// Adds a row that the file does not have.
    pub(crate) fn push(&mut self, id: String, row: R) {
        self.places.push((self.file, format!("`{id}` of later rules")));
        self.by_id.insert(id, self.rows.len());
        self.rows.push(row);
    }

    /// Possible mistakes that did not prevent loading, such as unused columns.
    #[must_use]
    pub fn warnings(&self) -> &[TableError] {
        &self.warnings
    }

    pub(crate) fn load_as(
        row_type: &RowType<'_>,
        path: &'static str,
        parts: &[Part],
        parse: &Parse<'_, R>,
    ) -> Result<Self, Vec<TableError>> {
        let mut table = Self {
            file: path,
            places: Vec::new(),
            rows: Vec::new(),
            by_id: BTreeMap::new(),
            outer_ids: Vec::new(),
            hash: 0,
            warnings: Vec::new(),
            misspelt: Vec::new(),
            keys: Keys::default(),
        };
        let (mut errors, mut keys) = (Vec::new(), Keys::default());
        for part in parts {
            let (Part::File(file, _) | Part::Row(file, _)) = *part;
            let in_file = |Fault { place, problem }| TableError { file, place, problem };
            let mut add = |row: Row<'_>| {
                table.places.push((file, (row.place)(&[]).0));
                if let Err(error) = row.values.and_then(|values| table.add(row_type, parse, values, row.key)) {
                    table.places.pop();
                    let (place, named) = (row.place)(&error.path);
                    let path = error.path.into_iter().skip(named).collect();
                    errors.push(in_file(Fault::new(place, JsonError { path, problem: error.problem }.to_string())));
                }
                errors.len() < ERRORS_MAX
            };
            match part.read(row_type, &mut keys, &mut add) {
                Ok(Doubts { warnings, misspelt }) => {
                    table.warnings.extend(warnings.into_iter().map(in_file));
                    table.misspelt.extend(misspelt.into_iter().map(in_file));
                }
                Err(fault) => errors.push(in_file(fault)),
            }
            if errors.len() >= ERRORS_MAX {
                break;
            }
        }
        if let Err(error) = keys.check_any_is_used(row_type.definition()) {
            errors.insert(0, error);
        } else if !errors.is_empty() {
            // A misspelt key is often the cause of a missing field.
            errors.extend(keys.doubts(&[]).1);
        }
        if errors.is_empty() { Ok(Self { keys, ..table }) } else { Err(errors) }
    }

    fn add(
        &mut self,
        row_type: &RowType<'_>,
        parse: &Parse<'_, R>,
        mut values: Json,
        key: Option<&str>,
    ) -> Result<(), JsonError> {
        let (types, name, fields) = (row_type.types, row_type.name, &row_type.definition().fields);
        let is_duration = |ty: &Type| *csv::element(ty) == Type::Scalar(Scalar::Duration);
        if let Some(field) = fields.iter().find(|field| is_duration(&field.ty) && values[&field.name].is_number()) {
            return Err(JsonError::new("expected a duration with a unit, such as \"1.5s\"").within(&field.name));
        }
        if let Some(key) = key
            && fields.iter().any(|field| field.name == ID)
            && values[ID].is_null()
        {
            values[ID] = key.into();
        }
        let unreadable = |error: crate::wire::DecodeError| JsonError::new(error.to_string());
        let (row, bytes) = parse(&types.encode_json_from(Origin::Table, name, &values)?)?;
        let own_id = types.to_json(name, &bytes).map_err(unreadable)?.get(ID).cloned();
        if let (None, Some(key)) = (&own_id, key) {
            self.hash = hash(self.hash, key.as_bytes());
            self.outer_ids.push(key.to_owned());
        }
        if let Some(id) = own_id.or(key.map(Json::from)) {
            let text = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
            if let Some(earlier) = self.by_id.insert(text, self.rows.len()) {
                let [earlier, own] = [earlier, self.rows.len()].map(|row| self.places[row].0);
                let holder = if earlier == own { "an earlier row" } else { earlier };
                return Err(JsonError::new(format!("{holder} also has the id {id}")).within(ID));
            }
        }
        self.hash = hash(self.hash, &bytes);
        self.rows.push(row);
        Ok(())
    }
}

impl Part {
    fn read(
        &self,
        row_type: &RowType<'_>,
        keys: &mut Keys,
        add: &mut dyn FnMut(Row<'_>) -> bool,
    ) -> Result<Doubts, Fault> {
        let (path, bytes) = match self {
            Self::File(path, bytes) => (*path, bytes),
            Self::Row(path, values) => {
                let mut values = values.clone();
                (row_type.adapt)(&mut values);
                add(Row::new(Ok(values), Some(stem(path)), &|_| (String::new(), 0)));
                return Ok(Doubts::default());
            }
        };
        match path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase().as_str() {
            _ if bytes.len() > TABLE_MAX_BYTES => {
                let line = bytes[..TABLE_MAX_BYTES].split(|byte| *byte == b'\n').count();
                let problem = format!("the file has {} bytes, but the limit is {TABLE_MAX_BYTES}", bytes.len());
                Err(Fault::new("", format!("{problem}, which it passes in line {line}")))
            }
            "csv" | "tsv" | "txt" => csv::read(&text(bytes)?, row_type.types, row_type.definition(), add),
            "toml" => toml::read(&text(bytes)?, add).map(|()| Doubts::default()),
            "json" => json::read((path, &text(bytes)?), row_type, keys, add).map(|()| Doubts::default()),
            // Godot leaves out each value that equals the script's own, so the file alone would give wrong rows.
            "tres" => {
                Err(Fault::new("", format!("{FORMATS}; a resource needs a GDScript class that extends `Resource`")))
            }
            _ => Err(Fault::new("", FORMATS)),
        }
    }
}

/// The name of a file without its extension.
fn stem(path: &str) -> &str {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

fn text(bytes: &[u8]) -> Result<String, Fault> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        return Err(Fault::new("", "this is a spreadsheet's own format; save it as CSV"));
    }
    let text = marchland_types::text::decode(bytes)
        .map_err(|error| Fault::new("", format!("{error} (in Excel, as \"CSV UTF-8\")")))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}
