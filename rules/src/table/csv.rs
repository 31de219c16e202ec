//! Reads CSV as spreadsheets save it in any locale. Rows are numbered as a spreadsheet shows them.

use serde_json::{Map, Value as Json};

use super::{Fault, Row};
use crate::schema::{Definition, Field, JsonError, Scalar, Type};

/// Separates the elements of a list within a cell.
const LIST_SEPARATOR: char = '|';

/// Passes each row to `add` until that returns false.
pub(super) fn read(text: &str, row_type: &Definition, add: &mut dyn FnMut(Row<'_>) -> bool) -> Result<(), Fault> {
    let (delimiter, text) = delimiter(text);
    let mut builder = csv::ReaderBuilder::new();
    let mut reader = builder.delimiter(delimiter).has_headers(false).flexible(true).from_reader(text.as_bytes());
    let (mut columns, mut row, mut rest) = (None, 0, text);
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
            columns = Some(header(&cells, row_type, row)?);
            continue;
        };
        let place = |field: &str| match columns.iter().position(|column| column.name() == Some(field)) {
            Some(at) => format!("row {row}, column {} ({field})", letters(at)),
            None => format!("row {row}"),
        };
        if !add(Row { values: values(&cells, columns, delimiter), place: &place }) {
            break;
        }
    }
    columns
        .map(drop)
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
    Field(&'a Field),
    /// Its header starts with `#`.
    Comment,
    Unnamed,
}

impl Column<'_> {
    fn name(&self) -> Option<&str> {
        if let Self::Field(field) = self { Some(&field.name) } else { None }
    }
}

fn header<'a>(cells: &[&str], row_type: &'a Definition, row: usize) -> Result<Vec<Column<'a>>, Fault> {
    // "Max health" is the field `max_health`.
    let plain = |name: &str| name.to_lowercase().replace([' ', '_', '-', '\u{a0}'], "");
    let mut columns: Vec<Column<'a>> = Vec::new();
    for (at, cell) in cells.iter().map(|cell| cell.trim()).enumerate() {
        let fault = |problem: String| Err(Fault::new(format!("row {row}, column {}", letters(at)), problem));
        columns.push(match row_type.fields.iter().find(|field| plain(&field.name) == plain(cell)) {
            _ if cell.is_empty() => Column::Unnamed,
            _ if cell.starts_with('#') => Column::Comment,
            Some(field) if columns.iter().any(|column| column.name() == Some(&field.name)) => {
                return fault(format!("the column {cell:?} appears twice"));
            }
            Some(field) => Column::Field(field),
            None => return fault(format!("unknown column {cell:?}; expected {}, or # for notes", row_type.names())),
        });
    }
    let is_missing = |field: &&Field| field.is_required() && columns.iter().all(|at| at.name() != Some(&field.name));
    match row_type.fields.iter().find(is_missing) {
        Some(field) => Err(Fault::new(format!("row {row}"), format!("the column `{}` is missing", field.name))),
        None => Ok(columns),
    }
}

fn values(cells: &[&str], columns: &[Column<'_>], delimiter: u8) -> Result<Json, JsonError> {
    let mut values = Map::new();
    for at in 0..cells.len().max(columns.len()) {
        let cell = cells.get(at).map_or("", |cell| cell.trim());
        match columns.get(at).unwrap_or(&Column::Unnamed) {
            Column::Field(field) if cell.is_empty() && (field.default || field.ty != Type::Scalar(Scalar::String)) => {}
            Column::Field(field) => {
                let value = value(cell, &field.ty, delimiter).map_err(|error| error.within(&field.name))?;
                values.insert(field.name.clone(), value);
            }
            Column::Unnamed if !cell.is_empty() => {
                return Err(JsonError::new(format!("column {} has the value {cell:?} but no header", letters(at))));
            }
            Column::Unnamed | Column::Comment => {}
        }
    }
    Ok(Json::Object(values))
}

/// The type of the values in an optional field or a list.
pub(super) fn element(ty: &Type) -> &Type {
    if let Type::Optional(ty) | Type::List(ty) = ty { ty } else { ty }
}

fn value(cell: &str, ty: &Type, delimiter: u8) -> Result<Json, JsonError> {
    Ok(match ty {
        Type::Optional(ty) => value(cell, ty, delimiter)?,
        Type::Scalar(Scalar::String) => cell.into(),
        _ if cell.starts_with(['[', '{']) => {
            serde_json::from_str(cell).map_err(|error| JsonError::new(format!("invalid JSON: {error}")))?
        }
        Type::List(ty) => {
            cell.split(LIST_SEPARATOR).map(|one| value(one.trim(), ty, delimiter)).collect::<Result<_, _>>()?
        }
        Type::Scalar(scalar) => number(cell, *scalar, delimiter)?.into(),
        Type::Named(_) | Type::Map(..) => cell.into(),
    })
}

/// Rewrites a number as Rust parses it. A spreadsheet that separates cells with commas writes `1,234.5`. One that
/// separates them with semicolons writes `1.234,5` or `1 234,5`, but people who edit such a file also type `1.5`.
fn number(cell: &str, scalar: Scalar, delimiter: u8) -> Result<String, JsonError> {
    let text = cell.replace([' ', '\u{a0}', '\u{202f}', '\'', '’'], "").replace('−', "-");
    let is_float = matches!(scalar, Scalar::F32 | Scalar::F64 | Scalar::Duration);
    let is_grouped = |mark: char, decimal: char| {
        let whole = text.trim_start_matches('-').split(decimal).next().unwrap_or_default();
        let (first, groups) = whole.split_once(mark).unwrap_or_default();
        (1..=3).contains(&first.len()) && !first.starts_with('0') && groups.split(mark).all(|group| group.len() == 3)
    };
    let has_one_mark = text.matches([',', '.']).count() == 1;
    let text = match (delimiter, is_grouped(',', '.'), is_grouped('.', ',')) {
        (b',', true, _) => text.replace(',', ""),
        (b',', false, _) => text,
        (b';', true, _) if has_one_mark && is_float => text.replace(',', "."),
        (b'\t', _, true) if has_one_mark && is_float => text,
        (_, true, _) | (_, _, true) if has_one_mark => {
            return Err(JsonError::new(format!("{cell:?} is ambiguous; write it without a thousands separator")));
        }
        (_, true, _) => text.replace(',', ""),
        (_, _, true) => text.replace('.', "").replace(',', "."),
        _ => text.replace(',', "."),
    };
    // A column that is formatted with decimals shows 5 as 5.00.
    let whole = [".0", ".00"].iter().find_map(|zeros| text.strip_suffix(zeros)).filter(|_| !is_float);
    Ok(whole.unwrap_or(&text).to_owned())
}

/// A column's name in a spreadsheet: A to Z, then AA.
fn letters(at: usize) -> String {
    let last = char::from(b'A' + (at % 26) as u8);
    if at < 26 { last.to_string() } else { format!("{}{last}", letters(at / 26 - 1)) }
}
