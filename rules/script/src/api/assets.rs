//! Reads the table of assets from resources, whose classes can have any further properties.

use marchland::dynamic::TableSource;
use marchland_gdscript::{Plain, Value, Variable};
use serde_json::{Map, Value as Json};

use super::Argument;
use crate::names::{keep, pascal_case};
use crate::resources::{Row, is_resource_path, shown};
use crate::run::{Env, Outcome, misuse};

/// A resource without this property is not an asset, but for example an effect that one refers to.
const FORM: &str = "form";
/// The columns of the table, except `id`.
const COLUMNS: [&str; 10] = [FORM, "name", "limit", "stack", "kind", "equip", "binds", "was", "retired", "category"];
const NUMBER_COLUMNS: [&str; 3] = ["limit", "stack", "kind"];
/// The member with which an enum leaves a column empty.
const NONE: &str = "NONE";

impl Env<'_, '_, '_> {
    pub(super) fn asset_source(&mut self, typed: &str) -> Outcome<TableSource> {
        if !is_resource_path(&self.host.game.project, typed) {
            return self.table_source(typed);
        }
        let mut assets = Vec::new();
        for Row { id, path, object, .. } in self.resources_in(typed)? {
            let Value::Object(class, _) = object else { continue };
            let mut properties = self.host.game.program.fields(class);
            properties.retain(|property| COLUMNS.contains(&property.name));
            if properties.iter().all(|property| property.name != FORM) {
                continue;
            }
            let path = keep(&shown(&path));
            let mut row = Map::from_iter([("id".to_owned(), id.into())]);
            for property in &properties {
                let cell =
                    self.cell(object, property).map_err(|it| it.about(&format!("{path}: `{}`", property.name)))?;
                row.insert(property.name.to_owned(), cell);
            }
            assets.push((path, row.into()));
        }
        if assets.is_empty() {
            let remedy = format!("add `@export_enum(\"currency\", \"stack\", \"unique\") var {FORM} := \"stack\"`");
            return misuse(format!("no `.tres` file at `{typed}` has a property `{FORM}`; {remedy} to its class"));
        }
        Ok(TableSource::Resources(keep(typed), assets))
    }

    /// The member of an enum counts by its name, because each game numbers its own.
    fn cell(&mut self, object: Value, property: &Variable<'_>) -> Outcome<Json> {
        let value = self.values.member(object, property.name)?;
        if let (Plain::Enum(id), Value::Int(number)) = (property.ty.base, value)
            && let Some((member, _)) = self.host.game.program.enumeration(id).1.iter().find(|it| it.1 == number)
        {
            return Ok(match property.name {
                _ if member == NONE => Json::Null,
                "category" => pascal_case(member).into(),
                _ => member.to_lowercase().into(),
            });
        }
        match value {
            _ if NUMBER_COLUMNS.contains(&property.name) && !matches!(property.ty.base, Plain::Enum(_)) => {}
            // An enum is the game's own kind, whatever its value.
            Value::Int(_) if property.name == "kind" => return Ok(Json::Null),
            Value::Int(0) if property.name != FORM => return Ok(Json::Null),
            Value::Int(number) => {
                return misuse(format!("{number} is not a name; give the variable the type of an enum, or `String`"));
            }
            _ => {}
        }
        <Json as Argument>::take(self, value)
    }
}
