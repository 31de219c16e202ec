//! Tables whose rows stay encoded.

use crate::schema::JsonError;
use crate::table::{
    AnyTable, Keys, RowType, ShownClasses, ShownRow, ShownTable, Table, TableError, TableSource, Tables, TextField,
    TextRow, text,
};
use crate::type_info::TypeInfo;
use crate::{App, Bytes, Message, Rules, SetupError};

/// A table whose rows have no Rust type.
struct EncodedTable(TypeInfo, Table<Bytes>);

impl AnyTable for EncodedTable {
    fn file(&self) -> &'static str {
        self.1.file
    }

    fn row_type(&self) -> TypeInfo {
        self.0.clone()
    }

    fn encoded_rows(&self) -> Vec<Bytes> {
        self.1[..].to_vec()
    }

    fn encoded_row(&self, id: &str) -> Option<Bytes> {
        self.1.by_id(id).cloned()
    }

    fn outer_ids(&self) -> Vec<String> {
        self.1.outer_ids.clone()
    }
}

impl App {
    /// Lets the preview of a patch compare a table that scripts keep themselves. It does not change the content hash.
    #[doc(hidden)]
    pub fn show_table(&mut self, class: &str, path: &str, rows: &[ShownRow]) {
        let rows = rows.iter().map(|row| row.encode().into()).collect();
        self.shown_tables.insert(format!("resources of {class}"), ShownTable { path: path.to_owned(), rows });
    }

    /// The same for the classes of resources.
    #[doc(hidden)]
    pub fn show_classes(&mut self, classes: ShownClasses) {
        self.shown_classes = classes;
    }

    /// The rows of JSON files, for a table that scripts keep themselves. They do not change the content hash.
    #[doc(hidden)]
    pub fn json_rows(&mut self, fields: &[TextField<'_>], source: TableSource) -> Result<Vec<TextRow>, TableError> {
        let path = source.path();
        let mut keys = Keys::default();
        let rows = text::read(fields, &source.parts(&self.files), &mut keys)?;
        self.table_keys.push((path, keys));
        Ok(rows)
    }

    /// Like [`App::table`]. It returns the rows that have ids, as plain protobuf.
    #[doc(hidden)]
    pub fn table_of(&mut self, row: &TypeInfo, source: TableSource) -> Vec<(String, Bytes)> {
        let parse = |plain: &[u8]| {
            let plain = row.to_plain(&row.to_stored(plain)).map_err(|error| JsonError::new(error.to_string()))?;
            Ok((plain.clone().into(), plain))
        };
        let mut types = row.types();
        if self.has_old_files() {
            types.notes.initial.clear();
        }
        types.make_initial_values_optional();
        let row_type = RowType { types: &types, name: row.name, adapt: |_| {} };
        match Table::load_as(&row_type, source.path(), &source.parts(&self.files), &parse) {
            Ok(mut table) => {
                let rows = table.with_ids().map(|(id, row): (_, &Bytes)| (id.to_owned(), row.clone())).collect();
                let hash = marchland_region_core::mix(row.code.into(), table.hash);
                self.note_doubts(&mut table);
                self.add_any_table(Box::new(EncodedTable(row.clone(), table)), hash);
                rows
            }
            Err(errors) => {
                self.errors.extend(errors.into_iter().map(SetupError::Table));
                Vec::new()
            }
        }
    }
}

#[doc(hidden)]
impl Rules {
    #[must_use]
    pub fn tables(&self) -> &Tables {
        &self.app.tables
    }
}
