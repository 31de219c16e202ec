//! Makes resources from the rows of JSON files. Their class is not stored, so its variables can have any type.

use marchland::dynamic::{TableSource, TextField, TextRow};
use marchland_gdscript::{ClassId, Kind, Plain, Program, Value, Variable};

use crate::project::inner_path;
use crate::resources::{ID, Row};
use crate::run::{Env, Failure, Outcome};

/// Without the properties of the engine's classes.
fn own_variables(program: &Program, class: ClassId) -> Vec<Variable<'_>> {
    let engine_base = program.lineage(class).find(|base| program.is_engine(*base));
    program.fields(class).split_off(engine_base.map_or(0, |base| program.fields(base).len()))
}

fn takes_object(variable: &Variable<'_>) -> bool {
    match variable.ty.base {
        Plain::Any | Plain::Class(_) => true,
        Plain::Of(kind) => kind == Kind::Dictionary || kind.components() > 0,
        Plain::Enum(_) | Plain::Script => false,
    }
}

impl Env<'_, '_, '_> {
    pub(crate) fn json_rows(&mut self, class: ClassId, source: TableSource) -> Outcome<Vec<Row>> {
        let variables = own_variables(self.values.program, class);
        let fields = variables.iter().map(|it| TextField { name: it.name, takes_object: takes_object(it) });
        let rows = self.app()?.json_rows(&Vec::from_iter(fields), source);
        let rows = rows.map_err(|error| Failure::Misuse(error.to_string()))?;
        let has_id = variables.iter().any(|variable| variable.name == ID);
        let mut made = Vec::new();
        for (at, row) in rows.into_iter().enumerate() {
            let object = self.instance(class)?;
            let lacks_id = has_id && row.cells.iter().all(|cell| cell.field != ID);
            if lacks_id && let Some(key) = &row.key {
                self.assign_json(object, ID, &serde_json::Value::from(key.as_str()).to_string(), &row, &row.place)?;
            }
            for cell in &row.cells {
                self.assign_json(object, &cell.field, &cell.json, &row, &cell.place)?;
            }
            // A row of a list needs no id, but the preview of a patch must name it.
            let id = self.own_id(object)?.or(row.key).unwrap_or_else(|| format!("row {}", at + 1));
            made.push(Row { id, path: inner_path(row.file).to_owned(), place: Some(row.place), object });
        }
        Ok(made)
    }

    fn assign_json(&mut self, object: Value, name: &str, json: &str, row: &TextRow, place: &str) -> Outcome<()> {
        let assigned = self.values.assign_json(self.host, object, name, json);
        assigned.map_err(|fault| Failure::Misuse(format!("{}: {place}: {}", row.file, fault.error)))
    }
}
