//! Tables of resources, and the place of resources in the identity of a game's rules.
//!
//! The machine has loaded and frozen all files before `plugin` runs. A table only selects some of them, so a row is the
//! same object that `preload` gives, and reading it copies nothing. Rows from JSON are made by `plugin`, and are frozen
//! after it.

use std::collections::{BTreeMap, BTreeSet};

use marchland::App;
use marchland::dynamic::{ShownClasses, ShownRow, StaleProperty};
use marchland::engine::hash;
use marchland::references::suggest;
use marchland_gdscript::{self as gd, Budget, ClassId, Fault, Machine, Project, ResourceError, Value, Values};

use crate::game::Game;
use crate::mistake::Mistake;
use crate::project::{RULES_FOLDER, has_extension, inner_path};
use crate::run::{Env, Outcome, misuse};

/// The property that names a row.
pub(crate) const ID: &str = "id";
/// The steps of selecting one file for a table.
const ROW_STEPS: usize = 50;
/// A mistake in a class would otherwise fill the screen.
const ERRORS_MAX: usize = 10;
const WARNINGS_MAX: usize = 20;

/// The resource of one file, or of one row of JSON.
#[derive(Clone)]
pub(crate) struct Row {
    /// Its property `id` if that is not empty, and otherwise the file's name without its extension.
    pub(crate) id: String,
    /// The part after `res://`.
    pub(crate) path: String,
    /// Of a row in a JSON file.
    pub(crate) place: Option<String>,
    pub(crate) object: Value,
}

impl std::fmt::Display for Row {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.place {
            Some(place) => write!(f, "{}, {place},", shown(&self.path)),
            None => f.write_str(&shown(&self.path)),
        }
    }
}

#[derive(Default)]
struct Table {
    /// The first one that `app.table` was given.
    path: String,
    rows: Vec<Row>,
    by_id: BTreeMap<String, usize>,
}

/// The tables whose rows are resources, by the classes that `app.table` was given.
#[derive(Default)]
pub(crate) struct Tables(BTreeMap<ClassId, Table>);

/// As a path from the game's folder.
pub(crate) fn shown(path: &str) -> String {
    let is_content = path.starts_with("content/") && !path.ends_with(".gd");
    if is_content { path.to_owned() } else { format!("{RULES_FOLDER}/{path}") }
}

fn explain(error: &ResourceError) -> String {
    format!("{}:{}: {}", shown(&error.path), error.line, error.problem)
}

fn explain_fault(fault: &Fault) -> String {
    if let gd::Error::Resource(error) = &fault.error { explain(error) } else { fault.error.to_string() }
}

/// Why a machine did not start.
pub(crate) fn failed_start(fault: &Fault) -> Mistake {
    match &fault.error {
        gd::Error::Resource(error) => Mistake::new(&error.path, error.line, &error.problem),
        error
            if let Some(call) = fault.trace.iter().find(|call| !call.path.starts_with(crate::stubs::STUBS_FOLDER)) =>
        {
            Mistake::new(&call.path, call.line, format!("this fails when the scripts start: {error}"))
        }
        _ => Mistake::new("", 0, format!("a constant fails: {fault}")),
    }
}

/// Whether a path that a script has given names a `.tres` file, or a folder with some.
pub(crate) fn is_resource_path(project: &Project, typed: &str) -> bool {
    let path = resolved(project, typed);
    let folder = format!("{path}/");
    let inside = project.resources.range(folder.clone()..).take_while(|(path, _)| path.starts_with(&folder));
    project.resources.get_key_value(path).into_iter().chain(inside).any(|(path, _)| has_extension(path, &["tres"]))
}

fn resolved<'a>(project: &'a Project, typed: &'a str) -> &'a str {
    project.uids.get(typed).map_or_else(|| inner_path(typed), String::as_str)
}

impl Game {
    /// Makes the values of all resources a part of the rules, and lets a patch list those that it changes.
    pub(crate) fn track_resources(
        &self,
        app: &mut App,
        loaded: &Machine,
        Tables(tables): &Tables,
    ) -> Result<(), Mistake> {
        if !self.program.uses_resources() {
            return Ok(());
        }
        let mut machine = loaded.clone();
        machine.set_budget(Budget::OF_RESOURCES);
        let mut values = Values::new(&self.program, &mut machine);
        let mut digest = 0;
        let mut described = BTreeMap::new();
        // A file's own uid does not count, unless a script could pass it to `load`.
        let mut uids = BTreeMap::from_iter(self.project.uids.iter().filter(|(uid, _)| self.program.has_text(uid)));
        let mut track = |path: &str, name: &str, object: Option<Value>| {
            digest = hash(digest, name.as_bytes());
            let properties = values.resource_properties(object.unwrap_or_default());
            let properties = properties.map_err(|fault| Mistake::new(path, 1, fault.error.to_string()))?;
            for (name, value) in &properties {
                digest = hash(hash(digest, name.as_bytes()), value.as_bytes());
                uids.extend(value.split('"').filter_map(|text| self.project.uids.get_key_value(text)));
            }
            Ok::<_, Mistake>(BTreeMap::from_iter(properties))
        };
        for (path, object) in loaded.resources("") {
            let object = object.ok();
            let properties = track(path, path, object)?;
            if matches!(object, Some(Value::Object(class, _)) if !self.program.is_opaque(class)) {
                described.insert(path, properties);
            }
        }
        for (class, table) in tables {
            let mut rows = Vec::new();
            for Row { id, path, place, object } in &table.rows {
                let values = match place {
                    Some(_) => Some(track(path, &format!("{path} {id}"), Some(*object))?),
                    None => described.remove(path.as_str()),
                };
                rows.extend(values.map(|values| ShownRow { id: id.clone(), values }));
            }
            app.show_table(self.program.class(*class).name, &table.path, &rows);
        }
        for (uid, path) in uids {
            digest = hash(hash(digest, uid.as_bytes()), path.as_bytes());
        }
        app.track_setting("resources", format_args!("{digest:016x}"));
        let others = described.into_iter().map(|(path, values)| ShownRow { id: path.to_owned(), values });
        app.show_table("no table", RULES_FOLDER, &Vec::from_iter(others));
        let ids = tables.values().flat_map(|table| table.by_id.keys().cloned());
        let paths = self.project.resources.keys().filter(|path| has_extension(path, &["tres"]));
        self.show_classes(app, loaded, ids.chain(paths.map(|path| format!("res://{path}"))).collect());
        Ok(())
    }

    /// Lets a patch notice that a variable was renamed, but not its property in the files, or that a key is gone.
    fn show_classes(&self, app: &mut App, loaded: &Machine, keys: BTreeSet<String>) {
        let name_of = |class| self.program.class(class).name.to_owned();
        let mut shown_classes = ShownClasses { keys, ..ShownClasses::default() };
        for class in self.program.classes().filter(|class| self.program.is_resource(*class)) {
            let exported = self.program.fields(class).into_iter().filter(|variable| variable.is_exported);
            shown_classes.variables.extend(exported.map(|variable| format!("{}.{}", name_of(class), variable.name)));
        }
        for (class, name, error) in loaded.stale_properties() {
            let place = format!("{}:{}", shown(&error.path), error.line);
            shown_classes.stale.push(StaleProperty { class: name_of(class), name: name.to_owned(), place });
        }
        app.show_classes(shown_classes);
        for warning in loaded.stale_properties().take(WARNINGS_MAX).map(|(.., error)| explain(error)) {
            app.warn(move |_| marchland::refuse(warning.clone()));
        }
    }
}

impl Env<'_, '_, '_> {
    fn inherits(&self, object: Value, base: ClassId) -> bool {
        matches!(object, Value::Object(class, _) if self.values.program.inherits(class, base))
    }

    /// The property `id`, unless it is missing or empty.
    pub(crate) fn own_id(&mut self, object: Value) -> Outcome<Option<String>> {
        let id = match self.values.member(object, ID) {
            Ok(Value::Int(number)) => number.to_string(),
            Ok(text @ (Value::String(_) | Value::StringName(_))) => self.values.text(text)?.to_string(),
            Ok(_) => String::new(),
            Err(fault) if fault.trace.is_empty() && matches!(fault.error, gd::Error::NoMember { .. }) => String::new(),
            Err(fault) => return Err(fault.into()),
        };
        Ok((!id.is_empty()).then_some(id))
    }

    fn id_of_row(&mut self, path: &str, object: Value) -> Outcome<String> {
        if let Some(id) = self.own_id(object)? {
            return Ok(id);
        }
        let name = path.rsplit('/').next().unwrap_or(path);
        Ok(name.rsplit_once('.').map_or(name, |(stem, _)| stem).to_owned())
    }

    /// The scripted resources in a file, or in a folder and its subfolders, in the order of their paths.
    pub(crate) fn resources_in(&mut self, typed: &str) -> Outcome<Vec<Row>> {
        let game = self.host.game;
        if !is_resource_path(&game.project, typed) {
            let folders = game.project.resources.keys().filter_map(|path| Some(path.rsplit_once('/')?.0));
            let known = BTreeSet::from_iter(folders.chain(game.project.resources.keys().map(String::as_str)));
            let hint = suggest(inner_path(typed), known);
            return misuse(format!("there are no `.tres` files at `{typed}`{hint}"));
        }
        let mut rows = Vec::new();
        let mut errors = Vec::new();
        for (path, object) in game.plain.machine().resources(resolved(&game.project, typed)) {
            self.values.spend(ROW_STEPS)?;
            match object {
                Ok(object @ Value::Object(class, _)) if !game.program.is_engine(class) => {
                    rows.push(Row { id: self.id_of_row(path, object)?, path: path.to_owned(), place: None, object });
                }
                Ok(_) => {}
                Err(fault) => errors.push(explain_fault(&fault)),
            }
            errors.dedup();
            if errors.len() == ERRORS_MAX {
                break;
            }
        }
        if errors.is_empty() { Ok(rows) } else { misuse(errors.join("\n")) }
    }

    /// The `.tres` files that have a class, or a subclass of it.
    pub(crate) fn resources_of_class(&mut self, class: ClassId, typed: &str) -> Outcome<Vec<Row>> {
        let mut rows = self.resources_in(typed)?;
        rows.retain(|row| self.inherits(row.object, class));
        if rows.is_empty() {
            let name = self.values.program.class(class).name;
            return misuse(format!("no `.tres` file at `{typed}` has the class {name}, or one that extends it"));
        }
        Ok(rows)
    }

    pub(crate) fn add_resource_rows(&mut self, class: ClassId, typed: &str, rows: &[Row]) -> Outcome<()> {
        let table = self.setup()?.registered.resources.0.entry(class).or_default();
        if table.rows.is_empty() {
            table.path = shown(inner_path(typed));
        }
        for row in rows {
            match table.by_id.get(&row.id).map(|at| &table.rows[*at]) {
                Some(earlier) if earlier.path == row.path && earlier.place == row.place => {}
                Some(earlier) => {
                    let remedy = format!("give each its own `{ID}`, which is the file's name by default");
                    return misuse(format!("{earlier} and {row} both have the id `{}`; {remedy}", row.id));
                }
                None => {
                    table.by_id.insert(row.id.clone(), table.rows.len());
                    table.rows.push(row.clone());
                }
            }
        }
        Ok(())
    }
}

impl<'s> Env<'_, 's, '_> {
    /// The table of a class, or else those of its bases and subclasses.
    fn tables_of(&mut self, class: ClassId) -> Outcome<Vec<&'s Table>> {
        let game = self.host.game;
        let Some(Tables(tables)) = game.registered.get().map(|registered| &registered.resources) else {
            return misuse("the game's tables cannot be read here; use `load` or `preload`");
        };
        if let Some(table) = tables.get(&class) {
            return Ok(vec![table]);
        }
        self.values.spend(tables.len())?;
        let is_related = |own: ClassId| game.program.inherits(own, class) || game.program.inherits(class, own);
        let related = Vec::from_iter(tables.iter().filter(|(own, _)| is_related(**own)).map(|(_, table)| table));
        if related.is_empty() {
            let name = game.program.class(class).name;
            return misuse(format!("{name} has no table; call `app.table({name}, path)` in `plugin`"));
        }
        Ok(related)
    }

    pub(crate) fn resource_rows(&mut self, class: ClassId) -> Outcome<Vec<Value>> {
        let tables = self.tables_of(class)?;
        let mut rows = Vec::from_iter(tables.iter().flat_map(|table| &table.rows));
        self.values.spend(rows.len())?;
        if tables.len() > 1 {
            self.values.spend(rows.len() * (1 + rows.len().ilog2() as usize))?;
            rows.sort_by_key(|row| &row.path);
            rows.dedup_by_key(|row| row.object);
        }
        Ok(rows.into_iter().map(|row| row.object).filter(|object| self.inherits(*object, class)).collect())
    }

    pub(crate) fn resource_row(&mut self, class: ClassId, id: &str) -> Outcome<Option<Value>> {
        let tables = self.tables_of(class)?;
        let rows = tables.iter().filter_map(|table| Some(&table.rows[*table.by_id.get(id)?]));
        let mut rows = rows.filter(|row| self.inherits(row.object, class));
        let Some(first) = rows.next() else { return Ok(None) };
        if let Some(second) = rows.find(|row| row.object != first.object) {
            return misuse(format!("{first} and {second} both have the id `{id}`; pass the class of one table"));
        }
        Ok(Some(first.object))
    }
}
