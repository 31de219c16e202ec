//! Loads a game's tables.

use std::sync::Arc;

use marchland_region_core::mix;

use super::App;
use crate::content::is_same_path;
use crate::table::{AnyTable, Table, TableSource, Tables};
use crate::{Content, Message, SetupError, TableError};

impl App {
    /// Loads a table from a CSV, TOML or JSON file, with one `R` per row. Rules read it with
    /// [`Ctx::table`](crate::Ctx::table). Loading the same file again changes nothing.
    pub fn table<R: Message>(&mut self, file: Content) -> &mut Self {
        if let Some(table) = self.load_table::<R>(file) {
            self.add_table(table);
        }
        self
    }

    pub(crate) fn load_table<R: Message>(&mut self, file: Content) -> Option<Table<R>> {
        self.load_table_from(TableSource::File(file), |_| {})
    }

    pub(crate) fn load_table_from<R: Message>(
        &mut self,
        source: TableSource,
        adapt: fn(&mut serde_json::Value),
    ) -> Option<Table<R>> {
        Table::read(source.path(), &source.parts(&self.files), adapt)
            .map_err(|errors| self.errors.extend(errors.into_iter().map(SetupError::Table)))
            .ok()
    }

    pub(crate) fn add_table<R: Message>(&mut self, mut table: Table<R>) {
        let hash = mix(R::CODE.into(), table.hash);
        self.note_doubts(&mut table);
        self.add_any_table(Box::new(table), hash);
    }

    pub(crate) fn note_doubts<R>(&mut self, table: &mut Table<R>) {
        add_new(&mut self.table_warnings, table.warnings().iter().cloned());
        add_new(&mut self.misspelt, table.misspelt.iter().cloned());
        self.table_keys.push((table.file, std::mem::take(&mut table.keys)));
    }

    /// Reports the keys of JSON for which no table of the same file has a field.
    pub(super) fn note_unused_keys(&mut self) {
        let tables = std::mem::take(&mut self.table_keys);
        for (path, keys) in &tables {
            let same_file = Vec::from_iter(tables.iter().filter(|(other, _)| other == path).map(|(_, keys)| keys));
            let (warning, misspelt) = keys.doubts(&same_file);
            add_new(&mut self.table_warnings, warning);
            add_new(&mut self.misspelt, misspelt);
        }
    }

    /// Several plugins may each load the same file.
    pub(crate) fn add_any_table(&mut self, table: Box<dyn AnyTable>, hash: u64) {
        let row = table.row_type();
        let Tables { all, by_code } = Arc::make_mut(&mut self.tables);
        let same_code = by_code.entry(row.code).or_default();
        let Some(at) = same_code.iter().copied().find(|at| all[*at].0.row_type().can_be(&row)) else {
            same_code.push(all.len());
            return all.push((table.into(), hash));
        };
        let (first, first_hash) = &mut all[at];
        if !is_same_path(first.file(), table.file()) || *first_hash != hash {
            self.errors.push(SetupError::second_table(&row, first.file(), table.file()));
        } else if row.id().is_some() {
            // Scripts can read a table of a Rust type, but not the other way round.
            *first = table.into();
        }
    }
}

/// A file that is loaded twice has the same findings twice.
fn add_new(known: &mut Vec<TableError>, found: impl IntoIterator<Item = TableError>) {
    for finding in found {
        if !known.contains(&finding) {
            known.push(finding);
        }
    }
}
