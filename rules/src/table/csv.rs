//! Reads CSV as spreadsheets save it in any locale. Rows are numbered as a spreadsheet shows them.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

use super::{Doubts, Fault, Row, cell};
use crate::schema::{Definition, Field, JsonError, Kind, Scalar, Type, Types, plain_name};
use crate::spelling::nearest;

/// Passes each row to `add` until that returns false.
pub(super) fn read(
    text: &str,
    types: &Types,
    row_type: &Definition,
    add: &mut dyn FnMut(Row<'_>) -> bool,
) -> Result<Doubts, Fault> {
    let (delimiter, text) = delimiter(text);
    let mut builder = csv::ReaderBuilder::new();
    let mut reader = builder.delimiter(delimiter).has_headers(false).flexible(true).from_reader(text.as_bytes());
    let (mut columns, mut row, mut rest) = (None, 0, text);
    let (mut found, mut doubts) = (Doubts::default(), BTreeMap::new());
    let mut record = csv::StringRecord::new();
    while reader.read_record(&mut record).map_err(|error| Fault::new("", error.to_string()))? {
        // The reader skips empty lines and accepts an unclosed quote, so both are found in the text that it consumed.
        let (consumed, after) = rest.split_at(reader.position().byte() as usize - (text.len() - rest.len()));
        row += 1 + consumed.len() - consumed.trim_start_matches('\n').len();
        rest = after;
        let cells: Vec<&str> = record.iter().collect();
        if cells.iter().any(|cell| cell.contains('\n')) && consumed.matches('"').count() % 2 == 1 {
            return Err(Fault::new(format!("row {row}"), "a quoted cell has no closing quote"));
        }
        if cells.iter().all(|cell| cell.trim().is_empty()) {
            continue;
        }
        let Some(columns) = &columns else {
            columns = Some(header(&cells, types, row_type, row, &mut found)?);
            continue;
        };
        let place_of = |at: usize| format!("row {row}, column {} ({})", letters(at), columns[at].path().join("."));
        let place = |path: &[String]| match columns.iter().position(|column| column.contains(path)) {
            Some(at) => (place_of(at), columns[at].path().len()),
            None => (format!("row {row}"), 0),
        };
        // One warning for each column is enough.
        let mut doubt = |at: usize, text: &str| {
            let problem = format!("{text:?} is read as one element; write several as a|b|c, or use a JSON list");
            doubts.entry(at).or_insert_with(|| Fault::new(place_of(at), problem));
        };
        if !add(Row::new(values(&cells, columns, delimiter, &mut doubt), None, &place)) {
            break;
        }
    }
    found.warnings.extend(doubts.into_values());
    columns
        .map(|_| found)
        .ok_or_else(|| Fault::new("", format!("the file is empty; expected a row with {}", row_type.names())))
}

/// The delimiter that Excel's `sep=` line names, or else the most frequent one in the header.
fn delimiter(text: &str) -> (u8, &str) {
    if let [b's', b'e', b'p', b'=', delimiter @ ..0x80, b'\n', ..] = text.as_bytes() {
        return (*delimiter, &text[6..]);
    }
    let header = text.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
    let unquoted = || header.split('"').step_by(2).flat_map(str::bytes);
    let count = |delimiter: &u8| unquoted().filter(|byte| byte == delimiter).count();
    (b"\t;,".iter().copied().max_by_key(count).unwrap_or(b','), text)
}

enum Column<'a> {
    /// A field, with the nested structs that lead to it, outermost first.
    Field(Vec<&'a Field>, &'a Field),
    /// Its header starts with `#`, or matches no field.
    Ignored,
    Unnamed,
}

impl<'a> Column<'a> {
    /// The header `power.type` is the field `power_type`, or else the field `type` of the struct in `power`.
    fn find(header: &str, types: &'a Types, within: &'a Definition, mut parents: Vec<&'a Field>) -> Option<Self> {
        let named = |name: &str| within.fields.iter().find(|field| plain_name(&field.name) == plain_name(name));
        if let Some(field) = named(header) {
            return Some(Self::Field(parents, field));
        }
        let (parent, rest) = header.split_once('.')?;
        let parent = named(parent)?;
        parents.push(parent);
        Self::find(rest, types, nested(parent, types)?, parents)
    }

    fn path(&self) -> Vec<&'a str> {
        let Self::Field(parents, field) = self else { return Vec::new() };
        parents.iter().chain([field]).map(|field| field.name.as_str()).collect()
    }

    /// Whether its cells hold the value at this path.
    fn contains(&self, path: &[impl AsRef<str>]) -> bool {
        matches!(self, Self::Field(..)) && Vec::from_iter(path.iter().map(AsRef::as_ref)).starts_with(&self.path())
    }
}

/// The definition of a field that is one struct, or an optional one.
fn nested<'a>(field: &Field, types: &'a Types) -> Option<&'a Definition> {
    let Type::Named(name) = element(&field.ty) else { return None };
    Some(&types.definitions[name]).filter(|it| it.kind == Kind::Struct && !matches!(field.ty, Type::List(_)))
}

/// The fields below `parents` that have no column, and whether each is required.
fn absent(columns: &[Column<'_>], types: &Types, within: &Definition, parents: &[&str]) -> Vec<(String, bool)> {
    let mut found = Vec::new();
    for field in &within.fields {
        let path = [parents, &[&field.name]].concat();
        match (columns.iter().find(|column| column.path().starts_with(&path)), nested(field, types)) {
            (None, _) => found.push((format!("`{}`", path.join(".")), field.is_required())),
            (Some(column), Some(inner)) if column.path() != path => found.extend(absent(columns, types, inner, &path)),
            (Some(_), _) => {}
        }
    }
    found
}

fn header<'a>(
    cells: &[&str],
    types: &'a Types,
    row_type: &'a Definition,
    row: usize,
    doubts: &mut Doubts,
) -> Result<Vec<Column<'a>>, Fault> {
    let (mut columns, mut unused) = (Vec::<Column<'a>>::new(), Vec::new());
    for (at, cell) in cells.iter().map(|cell| cell.trim()).enumerate() {
        columns.push(match Column::find(cell, types, row_type, Vec::new()) {
            _ if cell.is_empty() => Column::Unnamed,
            _ if cell.starts_with('#') => Column::Ignored,
            Some(new) if columns.iter().any(|old| old.contains(&new.path()) || new.contains(&old.path())) => {
                let place = format!("row {row}, column {}", letters(at));
                return Err(Fault::new(place, format!("the column {cell:?} appears twice")));
            }
            Some(column) => column,
            None => {
                unused.push((at, cell));
                Column::Ignored
            }
        });
    }
    let fault = |problem: String| Fault::new(format!("row {row}"), problem);
    let absent = absent(&columns, types, row_type, &[]);
    let list = |headers: &[(usize, &str)]| {
        Vec::from_iter(headers.iter().map(|(at, cell)| format!("{cell:?} ({})", letters(*at)))).join(", ")
    };
    let (mut headers, unused) = (unused.clone(), list(&unused));
    if !unused.is_empty() && columns.iter().all(|column| column.path().is_empty()) {
        return Err(fault(format!("expected a header with {}, found {unused}", row_type.names())));
    }
    if let Some((name, _)) = absent.iter().find(|(_, is_required)| *is_required) {
        let hint = if unused.is_empty() { "" } else { "; unused columns: " };
        return Err(fault(format!("the column {name} is missing{hint}{unused}")));
    }
    headers.retain(|(at, cell)| {
        let Some(field) = resembled(cell, absent.iter().map(|(name, _)| name.trim_matches('`'))) else { return true };
        let problem =
            format!("the header {cell:?} resembles `{field}`; correct it, or start it with # if it is for people");
        doubts.misspelt.push(Fault::new(format!("row {row}, column {}", letters(*at)), problem));
        false
    });
    if !headers.is_empty() {
        let unused = list(&headers);
        let advice = match Vec::from_iter(absent.into_iter().map(|(name, _)| name)).join(", ").as_str() {
            "" => "start a header with # to mark its column as unused".to_owned(),
            names => format!("check the spelling, because there is no column for {names}"),
        };
        doubts.warnings.push(fault(format!("unused columns: {unused}; {advice}")));
    }
    Ok(columns)
}

/// The field that a header is probably meant to be. Short words differ in few letters, like `note` and `name`.
pub(super) fn resembled<'a>(header: &str, fields: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let header = plain_name(header);
    let is_near = |field: &&str| {
        let field = plain_name(field);
        let edits_max = if field.len().min(header.len()) < 6 { 1 } else { 2 };
        field.len().max(header.len()) > 2 && nearest(&header, [&*field]).is_some_and(|(_, edits)| edits <= edits_max)
    };
    // `bind` is as near to `kind` as to `binds`.
    fields.filter(is_near).min_by_key(|field| plain_name(field).chars().next() != header.chars().next())
}

fn values(
    cells: &[&str],
    columns: &[Column<'_>],
    delimiter: u8,
    doubt: &mut dyn FnMut(usize, &str),
) -> Result<Json, JsonError> {
    let cell_at = |at: usize| cells.get(at).map_or("", |cell| cell.trim());
    let is_blank =
        |path: &[&str]| (0..columns.len()).all(|at| cell_at(at).is_empty() || !columns[at].path().starts_with(path));
    let mut values = Json::Object(Map::new());
    'cells: for at in 0..cells.len().max(columns.len()) {
        let (cell, column) = (cell_at(at), columns.get(at).unwrap_or(&Column::Unnamed));
        let (parents, field) = match column {
            Column::Field(parents, field) => (parents, field),
            Column::Unnamed if !cell.is_empty() => {
                return Err(JsonError::new(format!("column {} has the value {cell:?} but no header", letters(at))));
            }
            Column::Unnamed | Column::Ignored => continue,
        };
        let mut object = &mut values;
        for (depth, parent) in parents.iter().enumerate() {
            if cell.is_empty() && !parent.is_required() && is_blank(&column.path()[..=depth]) {
                continue 'cells;
            }
            object = &mut object[&parent.name];
        }
        object[&field.name] = match cell.is_empty() && (field.default || field.ty != Type::Scalar(Scalar::String)) {
            true => Json::Null,
            false => cell::value(cell, &field.ty, delimiter, &mut |text| doubt(at, text))
                .map_err(|error| column.path().into_iter().rfold(error, JsonError::within))?,
        };
    }
    Ok(values)
}

/// The type of the values in an optional field or a list.
pub(super) fn element(ty: &Type) -> &Type {
    if let Type::Optional(ty) | Type::List(ty) = ty { ty } else { ty }
}

/// A column's name in a spreadsheet: A to Z, then AA.
fn letters(at: usize) -> String {
    let last = char::from(b'A' + (at % 26) as u8);
    if at < 26 { last.to_string() } else { format!("{}{last}", letters(at / 26 - 1)) }
}
