//! Chooses between the two kinds of tables: rows that are decoded for each use, and resources.

use marchland::Change;
use marchland::dynamic::{Key, TableSource, Tables};
use marchland_gdscript::{ClassId, Plain, Type, Value};

use super::convert::{Assigned, MessageClass, Sent, answers, arguments};
use super::{Answer, Argument, Function};
use crate::handler::{Handler, signatures};
use crate::layout::{Form, Item};
use crate::names::keep;
use crate::project::has_extension;
use crate::resources::{Row, is_resource_path};
use crate::run::{Env, Outcome, Scope, misuse};

/// The class of a table's rows.
pub(super) enum RowClass {
    Message(MessageClass),
    Resource(ClassId),
}

arguments! {
    RowClass: "Script" object, |e, value| match value {
        Value::Class(class) if e.values.program.is_resource(class) => Ok(Self::Resource(class)),
        _ => MessageClass::take(e, value).map(Self::Message),
    };
}

signatures! {
    OfMessage: "func(row: *) -> YourClass";
}

/// Makes the data of a new item from its row.
pub(super) struct NewData(RowClass, Handler);

impl Argument for NewData {
    const SIGNATURE: &str = OfMessage::SIGNATURE;

    fn name() -> String {
        OfMessage::name()
    }

    fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self> {
        let row = e.values.function(value).and_then(|function| Some(function.parameters.first()?.ty.base));
        if let Some(Plain::Class(class)) = row
            && e.values.program.is_resource(class)
        {
            let signature = format!("func(row: {}) -> YourClass", e.values.program.class(class).name);
            return Ok(Self(RowClass::Resource(class), Handler::new(e, value, &signature)?));
        }
        let OfMessage(handler) = OfMessage::take(e, value)?;
        Ok(Self(RowClass::Message(handler.classes[0].clone()), handler))
    }
}

impl Env<'_, '_, '_> {
    /// Returns the path that errors name, and the rows that have ids.
    fn add_encoded_table(&mut self, class: &MessageClass, path: &str) -> Outcome<(&'static str, Vec<(String, Sent)>)> {
        let source = self.table_source(path);
        let is_file = path.rsplit_once('.').is_some_and(|(_, extension)| extension.eq_ignore_ascii_case("tres"));
        if is_resource_path(&self.host.game.project, path) && (is_file || source.is_err()) {
            let name = class.ty.name;
            return misuse(format!("`{path}` has resources, so {name} must extend `Resource`, and be their script"));
        }
        let source = source?;
        let file = source.path();
        let rows = self.app()?.table_of(&class.ty, source);
        Ok((file, rows.into_iter().map(|(id, plain)| (id, Sent(class.clone(), plain))).collect()))
    }

    /// A folder that has `.tres` files is a table of those, and any other a table of its JSON files.
    fn add_resource_table(&mut self, class: ClassId, path: &str) -> Outcome<Vec<Row>> {
        let rows = if is_resource_path(&self.host.game.project, path) {
            self.resources_of_class(class, path)?
        } else {
            match self.table_source(path) {
                Ok(TableSource::File(file)) if !has_extension(file.path, &["json"]) => {
                    let name = self.values.program.class(class).name;
                    return misuse(format!("`{path}` has no resources and no JSON, so {name} must extend `Message`"));
                }
                Ok(source) => self.json_rows(class, source)?,
                Err(missing) if has_extension(path, &["json"]) => return Err(missing),
                Err(_) => self.resources_of_class(class, path)?,
            }
        };
        self.add_resource_rows(class, path, &rows).map(|()| rows)
    }

    pub(super) fn add_table(&mut self, class: &RowClass, path: &str) -> Outcome<()> {
        match class {
            RowClass::Message(class) => self.add_encoded_table(class, path).map(drop),
            RowClass::Resource(class) => self.add_resource_table(*class, path).map(drop),
        }
    }

    pub(super) fn add_item_table(&mut self, path: &str, NewData(class, initial): &NewData) -> Outcome<()> {
        let data = self.result_class(initial)?;
        let mut assets = Vec::new();
        let mut add = |e: &mut Self, id: String, row: Value| {
            let made = e.call(initial.callable(), &[row])?;
            assets.push((id, Some(e.encode(&data.layout, made)?.into())));
            Outcome::Ok(())
        };
        let file = match class {
            RowClass::Message(class) => {
                let (file, rows) = self.add_encoded_table(class, path)?;
                for (id, row) in rows {
                    let row = row.give(self)?;
                    add(self, id, row)?;
                }
                file
            }
            RowClass::Resource(class) => {
                for row in self.add_resource_table(*class, path)? {
                    add(self, row.id, row.object)?;
                }
                keep(path)
            }
        };
        self.app()?.item_data_of(&data.ty, file, assets);
        Ok(())
    }

    fn tables(&mut self) -> Outcome<&Tables> {
        match self.host.scope {
            Scope::Chunk(ref generation) => Ok(&generation.chunk.tables),
            Scope::CellTest(tables) => Ok(tables),
            _ => Ok(self.rules()?.tables()),
        }
    }

    fn rows(&mut self, class: RowClass) -> Outcome<Value> {
        match class {
            RowClass::Message(class) => {
                let rows = self.tables()?.encoded_rows(&class.ty)?.into_iter();
                Vec::from_iter(rows.map(|row| Assigned(class.clone(), row))).give(self)
            }
            RowClass::Resource(class) => {
                let rows = self.resource_rows(class)?;
                Ok(self.values.list(Type::array_of(Plain::Class(class)), rows)?)
            }
        }
    }

    fn row(&mut self, class: RowClass, id: &str) -> Outcome<Value> {
        match class {
            RowClass::Message(class) => {
                let id = match class.layout.fields.iter().find(|field| field.name == "id").map(|field| &field.form) {
                    Some(Form::One(Item::Enum(ids))) if self.host.scope.in_force(Change::ScriptValues) => {
                        ids.stored_name(id).unwrap_or(id)
                    }
                    Some(_) | None => id,
                };
                self.tables()?.encoded_row(&class.ty, id)?.map(|row| Assigned(class, row)).give(self)
            }
            RowClass::Resource(class) => Ok(self.resource_row(class, id)?.unwrap_or_default()),
        }
    }
}

/// An array of rows.
struct Rows(Value);

answers! {
    Rows: "Array", |_e, Rows(array)| Ok(array);
}

pub(super) const ROWS: &[Function] = functions! {
    /// Copies of all rows of a table that `app.table` has loaded. Resources are not copied, and are read-only.
    fn table(e, r#type: RowClass) -> Rows { Rows(e.rows(r#type)?) }
    /// Like `table`, for the row with this id, or null.
    fn table_row(e, r#type: RowClass, id: Key) -> Value { e.row(r#type, &id.text)? }
};
