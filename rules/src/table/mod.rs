//! Tables of game data, such as items and prices, read from CSV or TOML at startup.

mod cell;
mod csv;
mod toml;

use std::collections::BTreeMap;
use std::ops::Deref;

use marchland_region_core::hash;
use serde_json::Value as Json;

use crate::limits::TABLE_MAX_BYTES;
use crate::schema::{JsonError, Origin, Scalar, Type, Types};
use crate::spelling::suggest;
use crate::type_info::TypeInfo;
use crate::{Message, OrRefuse, refuse};

/// The field by which [`Table::by_id`] finds a row.
const ID: &str = "id";
/// Errors that are reported for one file. A wrong column would otherwise fill the screen.
const ERRORS_MAX: usize = 10;

/// The rows of a table, in the order of the file. It dereferences to a slice.
#[derive(Debug)]
pub struct Table<R> {
    pub(crate) file: &'static str,
    rows: Vec<R>,
    /// Of each row in the file, such as `row 3`.
    places: Vec<String>,
    by_id: BTreeMap<String, usize>,
    /// Of the values, so that saving the file in another way does not change the world's content.
    pub(crate) hash: u64,
    warnings: Vec<TableError>,
    /// The columns whose headers resemble a field.
    pub(crate) misspelt: Vec<TableError>,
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
    place: &'a Place<'a>,
}

/// Names the place in the file of the value at a path, and counts the parts of the path that this name covers.
type Place<'a> = dyn Fn(&[String]) -> (String, usize) + 'a;

/// A [`Table`] without its type.
pub(crate) trait AnyTable: std::any::Any + Send + Sync {
    fn file(&self) -> &'static str;
    fn row_type(&self) -> TypeInfo;
    fn encoded_rows(&self) -> Vec<crate::Bytes>;
    fn encoded_row(&self, id: &str) -> Option<crate::Bytes>;
}

impl<R: Message> AnyTable for Table<R> {
    fn file(&self) -> &'static str {
        self.file
    }

    fn row_type(&self) -> TypeInfo {
        TypeInfo::of::<R>()
    }

    fn encoded_rows(&self) -> Vec<crate::Bytes> {
        self.iter().map(|row| row.encode().into()).collect()
    }

    fn encoded_row(&self, id: &str) -> Option<crate::Bytes> {
        self.by_id(id).map(|row| row.encode().into())
    }
}

impl<R> Deref for Table<R> {
    type Target = [R];

    fn deref(&self) -> &[R] {
        &self.rows
    }
}

impl<R: Message> Table<R> {
    /// Reads a `.csv`, `.tsv` or `.toml` file. [`App::table`](crate::App::table) does the same.
    pub fn load(path: &'static str, bytes: &[u8]) -> Result<Self, Vec<TableError>> {
        Self::read(path, bytes)
            .and_then(|table| if table.misspelt.is_empty() { Ok(table) } else { Err(table.misspelt) })
    }

    /// Leaves misspelt headers to the caller, because a world may have stored such a table.
    pub(crate) fn read(path: &'static str, bytes: &[u8]) -> Result<Self, Vec<TableError>> {
        Self::load_as((&Types::of::<R>(), R::NAME), path, bytes, &|plain| {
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
        let error = |(row, place): (&R, &String)| {
            Some(TableError { problem: check(row).err()?.to_string(), file: self.file, place: place.clone() })
        };
        self.rows.iter().zip(&self.places).filter_map(error).take(ERRORS_MAX).collect()
    }

    /// Like [`Table::by_id`], for checks at startup. The refusal names the nearest id.
    pub fn need(&self, id: &str) -> crate::Result<&R> {
        let ids = self.by_id.keys().map(String::as_str);
        self.by_id(id).map_or_else(|| refuse(format!("{} has no `{id}`{}", self.file, suggest(id, ids))), Ok)
    }

    pub(crate) fn convert<T>(self, convert: impl Fn(&R) -> T) -> Table<T> {
        let Self { file, rows, places, by_id, hash, warnings, misspelt } = self;
        Table { file, rows: rows.iter().map(convert).collect(), places, by_id, hash, warnings, misspelt }
    }

    /// Adds a row that the file does not have.
    pub(crate) fn push(&mut self, id: String, row: R) {
        self.places.push(format!("`{id}` of later rules"));
        self.by_id.insert(id, self.rows.len());
        self.rows.push(row);
    }

    /// Possible mistakes that did not prevent loading, such as unused columns.
    #[must_use]
    pub fn warnings(&self) -> &[TableError] {
        &self.warnings
    }

    pub(crate) fn load_as(
        (types, name): (&Types, &str),
        path: &'static str,
        bytes: &[u8],
        parse: &Parse<'_, R>,
    ) -> Result<Self, Vec<TableError>> {
        let mut table = Self {
            file: path,
            places: Vec::new(),
            rows: Vec::new(),
            by_id: BTreeMap::new(),
            hash: 0,
            warnings: Vec::new(),
            misspelt: Vec::new(),
        };
        let mut faults = Vec::new();
        let mut add = |row: Row<'_>| {
            table.places.push((row.place)(&[]).0);
            if let Err(error) = row.values.and_then(|values| table.add(types, name, parse, &values)) {
                let (place, named) = (row.place)(&error.path);
                let inner = JsonError { path: error.path.into_iter().skip(named).collect(), problem: error.problem };
                faults.push(Fault::new(place, inner.to_string()));
            }
            faults.len() < ERRORS_MAX
        };
        let definition = &types.definitions[name];
        let read = match path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase().as_str() {
            _ if bytes.len() > TABLE_MAX_BYTES => {
                Err(Fault::new("", format!("the file has {} bytes, but the limit is {TABLE_MAX_BYTES}", bytes.len())))
            }
            "csv" | "tsv" | "txt" => text(bytes).and_then(|text| csv::read(&text, types, definition, &mut add)),
            "toml" => text(bytes).and_then(|text| toml::read(&text, &mut add)).map(|()| Doubts::default()),
            _ => Err(Fault::new("", "expected a .csv, .tsv or .toml file")),
        };
        let in_file = |Fault { place, problem }| TableError { file: path, place, problem };
        match read {
            Ok(Doubts { warnings, misspelt }) if faults.is_empty() => {
                let [warnings, misspelt] = [warnings, misspelt].map(|all| all.into_iter().map(in_file).collect());
                Ok(Self { warnings, misspelt, ..table })
            }
            read => Err(faults.into_iter().chain(read.err()).map(in_file).collect()),
        }
    }

    fn add(&mut self, types: &Types, name: &str, parse: &Parse<'_, R>, values: &Json) -> Result<(), JsonError> {
        let is_duration = |ty: &Type| *csv::element(ty) == Type::Scalar(Scalar::Duration);
        let fields = &types.definitions[name].fields;
        if let Some(field) = fields.iter().find(|field| is_duration(&field.ty) && values[&field.name].is_number()) {
            return Err(JsonError::new("expected a duration with a unit, such as \"1.5s\"").within(&field.name));
        }
        let unreadable = |error: crate::wire::DecodeError| JsonError::new(error.to_string());
        let (row, bytes) = parse(&types.encode_json_from(Origin::Table, name, values)?)?;
        if let Some(id) = types.to_json(name, &bytes).map_err(unreadable)?.get(ID) {
            let text = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
            if self.by_id.insert(text, self.rows.len()).is_some() {
                return Err(JsonError::new(format!("an earlier row also has the id {id}")).within(ID));
            }
        }
        self.hash = hash(self.hash, &bytes);
        self.rows.push(row);
        Ok(())
    }
}

fn text(bytes: &[u8]) -> Result<String, Fault> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        return Err(Fault::new("", "this is a spreadsheet's own format; save it as CSV"));
    }
    let text = marchland_types::text::decode(bytes)
        .map_err(|error| Fault::new("", format!("{error} (in Excel, as \"CSV UTF-8\")")))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}
