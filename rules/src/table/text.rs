//! Finds the rows in JSON files, and leaves their values as text. A script's class can have types that no schema has.

use super::{Fault, Keys, Part, Row, RowType, TableError};
use crate::schema::{Definition, Field, Kind, Scalar, Type, Types};

const ROW: &str = "Row";

/// A variable of the rows' class.
pub struct TextField<'a> {
    /// Keys match it as they match a field.
    pub name: &'a str,
    /// Whether its value can be a JSON object. This tells a single row from an object of rows.
    pub takes_object: bool,
}

/// A row whose values a script converts itself.
pub struct TextRow {
    /// The id that its place gives it.
    pub key: Option<String>,
    /// The path of its file.
    pub file: &'static str,
    /// Such as `line 3 (row 2)`.
    pub place: String,
    /// In the order of the fields.
    pub cells: Vec<TextCell>,
}

/// The value of a field.
pub struct TextCell {
    /// The field's own name.
    pub field: String,
    /// As the file has it.
    pub json: String,
    /// Such as `line 4 (row 2, price)`.
    pub place: String,
}

impl TextField<'_> {
    fn described(&self, number: i64) -> Field {
        let text = || Type::Scalar(Scalar::String);
        let ty = if self.takes_object { Type::Map(text().into(), text().into()) } else { text() };
        Field { name: self.name.to_owned(), spelling: None, number, doc: String::new(), ty, default: true, bar: None }
    }
}

pub(crate) fn read(fields: &[TextField<'_>], parts: &[Part], keys: &mut Keys) -> Result<Vec<TextRow>, TableError> {
    let fields = (1..).zip(fields).map(|(number, field)| field.described(number)).collect();
    let mut types = Types::default();
    types.definitions.insert(ROW.to_owned(), Definition { doc: String::new(), kind: Kind::Struct, fields });
    let row_type = RowType { types: &types, name: ROW, adapt: |_| {} };
    let mut rows = Vec::new();
    for part in parts {
        let (Part::File(file, _) | Part::Row(file, _)) = *part;
        let mut failure = None;
        let mut add = |Row { values, key, place, texts }: Row<'_>| {
            if let Err(error) = values {
                failure = Some(Fault::new(place(&error.path).0, error.problem));
                return false;
            }
            let cell = |(field, json): (&str, &str)| TextCell {
                field: field.to_owned(),
                json: json.to_owned(),
                place: place(&[field.to_owned()]).0,
            };
            let cells = texts().into_iter().map(cell).collect();
            rows.push(TextRow { key: key.map(str::to_owned), file, place: place(&[]).0, cells });
            true
        };
        if let Some(Fault { place, problem }) = part.read(&row_type, keys, &mut add).err().or(failure) {
            return Err(TableError { file, place, problem });
        }
    }
    keys.check_any_is_used(row_type.definition()).map(|()| rows)
}
