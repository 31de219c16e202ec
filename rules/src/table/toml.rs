//! Reads a TOML table: either one array of tables (`[[item]]`), or tables whose names are the rows' ids (`[sword]`).

use serde_json::Value as Json;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Fault, ID, Row};

/// Passes each row to `add` until that returns false.
pub(super) fn read(text: &str, add: &mut dyn FnMut(Row<'_>) -> bool) -> Result<(), Fault> {
    let at = |offset: usize| {
        let before = &text[..text.floor_char_boundary(offset)];
        let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
        format!("line {}, column {column}", before.matches('\n').count() + 1)
    };
    let file = DeTable::parse(text);
    let file = file.map_err(|error| Fault::new(at(error.span().unwrap_or_default().start), error.message()))?;
    let mut rows: Vec<(Option<&str>, &Spanned<DeValue<'_>>)> = Vec::new();
    for (name, value) in file.get_ref() {
        match value.get_ref() {
            DeValue::Array(array) if file.get_ref().len() == 1 => rows.extend(array.iter().map(|row| (None, row))),
            DeValue::Table(_) => rows.push((Some(name.get_ref()), value)),
            _ => {
                return Err(Fault::new(
                    at(name.span().start),
                    "expected one list of [[rows]], or a [table] for each id",
                ));
            }
        }
    }
    rows.sort_by_key(|(_, row)| row.span().start);
    for (number, (id, row)) in (1..).zip(rows) {
        let place = |path: &[String]| {
            let field = path.first().map_or("", String::as_str);
            let start = row.get_ref().get(field).map_or(row.span(), Spanned::span).start;
            (format!("{} (row {number}{}{field})", at(start), if field.is_empty() { "" } else { ", " }), 1)
        };
        let mut values = json(row.get_ref());
        if let (Some(id), Json::Object(values)) = (id, &mut values) {
            values.entry(ID).or_insert(id.into());
        }
        if !add(Row::new(Ok(values), None, &place)) {
            break;
        }
    }
    Ok(())
}

/// A number that JSON cannot hold stays text, and is refused with the field's range.
fn json(value: &DeValue<'_>) -> Json {
    match value {
        DeValue::String(text) => text.as_ref().into(),
        DeValue::Integer(integer) => i64::from_str_radix(integer.as_str(), integer.radix())
            .map_or_else(|_| integer.to_string().into(), Json::from),
        DeValue::Float(float) => serde_json::from_str(float.as_str()).unwrap_or_else(|_| float.as_str().into()),
        DeValue::Boolean(flag) => (*flag).into(),
        DeValue::Datetime(time) => time.to_string().into(),
        DeValue::Array(values) => values.iter().map(|value| json(value.get_ref())).collect(),
        DeValue::Table(table) => {
            table.iter().map(|(key, value)| (key.get_ref().as_ref(), json(value.get_ref()))).collect()
        }
    }
}
