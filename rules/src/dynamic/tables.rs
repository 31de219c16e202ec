//! Tables whose rows stay encoded.

use std::collections::BTreeMap;

use marchland_region_core::Files;

use crate::schema::JsonError;
use crate::table::{AnyTable, Part, RowType, Table};
use crate::type_info::TypeInfo;
use crate::{App, Bytes, Content, Error, Message, Result, Rules, SetupError};

/// Where the rows of a table are.
pub enum TableSource {
    /// In one file of any format.
    File(Content),
    /// In these files of a folder.
    Folder(&'static str, Vec<Content>),
    /// A script has read each from a resource in a folder. They have the paths of their files.
    Resources(&'static str, Vec<(&'static str, serde_json::Value)>),
}

impl TableSource {
    /// Of the file or the folder.
    #[must_use]
    pub fn path(&self) -> &'static str {
        match self {
            Self::File(Content { path, .. }) | Self::Folder(path, _) | Self::Resources(path, _) => path,
        }
    }

    pub(crate) fn parts(self, published: &Files) -> Vec<Part> {
        let read = |file: Content| Part::File(file.path, file.read(published));
        match self {
            Self::File(file) => vec![read(file)],
            Self::Folder(_, files) => files.into_iter().map(read).collect(),
            Self::Resources(_, rows) => rows.into_iter().map(|(path, values)| Part::Row(path, values)).collect(),
        }
    }
}

/// A row as the preview of a patch shows it. Regions store it in their manifests.
#[derive(Message)]
pub struct ShownRow {
    /// Unique in its table.
    pub id: String,
    /// The text of each value, by its name.
    pub values: BTreeMap<String, String>,
}

pub(crate) struct ShownTable {
    pub(crate) path: String,
    /// Each is an encoded [`ShownRow`].
    pub(crate) rows: Vec<Bytes>,
}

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
}

impl App {
    /// Lets the preview of a patch compare a table that scripts keep themselves. It does not change the content hash.
    #[doc(hidden)]
    pub fn show_table(&mut self, class: &str, path: &str, rows: &[ShownRow]) {
        let rows = rows.iter().map(|row| row.encode().into()).collect();
        self.shown_tables.insert(format!("resources of {class}"), ShownTable { path: path.to_owned(), rows });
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
    fn any_table(&self, row: &TypeInfo) -> Result<&dyn AnyTable> {
        let found = self.app.tables_by_code.get(&row.code).and_then(|indexes| indexes.first());
        found.map(|at| &*self.app.tables[*at].0).ok_or(Error::NotRegistered { name: row.name, method: "table" })
    }

    /// As plain protobuf.
    pub fn encoded_rows(&self, row: &TypeInfo) -> Result<Vec<Bytes>> {
        Ok(self.any_table(row)?.encoded_rows())
    }

    pub fn encoded_row(&self, row: &TypeInfo, id: &str) -> Result<Option<Bytes>> {
        Ok(self.any_table(row)?.encoded_row(id))
    }
}
