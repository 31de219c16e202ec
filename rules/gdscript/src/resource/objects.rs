//! Turns the sections of one file into objects, with the calls that Godot makes and in its order.

use std::collections::BTreeMap;

use super::build::{Builder, Built, References, Unbuilt, malformed};
use super::document::{Document, External, Property, Section};
use super::literal::{Construct, Literal, excerpt};
use super::{ResourceError, is_script};
use crate::library::numerals::is_valid_float;
use crate::run::{Error, Evaluator, Fault, Outcome, Value, ensure, mismatch};
use crate::tree::{ClassId, Member};
use crate::types::{Kind, Plain, Type};

const METADATA_FIELD: &str = "__metadata";
/// Only the editor reads such metadata, and it adds some when it saves a file.
const EDITOR_METADATA: [&str; 2] = ["metadata/_custom_type_script", "metadata/_edit"];
const OVER_BUDGET: &str = "the resources exceed the limit on the steps or the memory for loading them";
const WARNINGS_MAX: usize = 4096;

/// Gives a failure a place in a file, unless it already has one in another.
pub(super) fn in_file(path: &str, line: u32, subject: &str, fault: Fault) -> Box<Fault> {
    if let Error::Resource(_) = fault.error {
        return fault.into();
    }
    let call = fault.trace.first().map(|it| format!(", in {} (res://{}:{})", it.function, it.path, it.line));
    let exceeds_budget = matches!(fault.error, Error::Steps | Error::Memory);
    let cause = if exceeds_budget { OVER_BUDGET.to_owned() } else { fault.error.to_string() };
    let problem = format!("{subject}{cause}{}", call.unwrap_or_default());
    ResourceError { exceeds_budget, ..ResourceError::new(path, line, problem) }.into()
}

/// One file, and the objects that it has made so far.
pub(super) struct File<'a> {
    path: &'a str,
    document: &'a Document<'a>,
    externals: BTreeMap<&'a str, &'a External>,
    internals: BTreeMap<&'a str, Value>,
}

impl References for File<'_> {
    fn find(&self, e: &mut Evaluator<'_>, Construct { name, arguments, .. }: &Construct<'_>) -> Built {
        let Some(id) = arguments.last().and_then(Literal::as_id) else {
            return malformed(format!("`{name}` needs an id in quotes"));
        };
        let found = match *name {
            "SubResource" => self.internals.get(&*id).copied(),
            "ExtResource" => self.externals.get(&*id).map(|external| self.external(e, external)).transpose()?,
            _ => Some(e.resolve_path(self.path, &id).and_then(|path| e.load(&path, None))?),
        };
        found.map_or_else(|| malformed(format!("no earlier section has the id of {name}(\"{}\")", excerpt(&id))), Ok)
    }
}

impl<'a> File<'a> {
    pub(super) fn new(path: &'a str, document: &'a Document<'a>) -> Self {
        let externals = document.externals.iter().map(|external| (external.id.as_str(), external)).collect();
        Self { path, document, externals, internals: BTreeMap::new() }
    }

    fn fail<T>(&self, line: u32, problem: impl Into<String>) -> Outcome<T> {
        Err(ResourceError::new(self.path, line, problem).into())
    }

    fn external(&self, e: &mut Evaluator<'_>, external: &External) -> Outcome {
        let path = external.target(&e.machine.resources.project, self.path);
        e.load(&path, Some(&external.class)).map_err(|fault| in_file(self.path, external.line, "", *fault))
    }

    /// The `[ext_resource]` that a property `script` names.
    fn script(&self, property: &Property<'_>) -> Outcome<&'a External> {
        let found = match &property.value {
            Literal::Construct(it) if it.name == "SubResource" => {
                return self.fail(property.line, "a built-in script cannot be used; save it as a file of its own");
            }
            Literal::Construct(it) if it.name == "ExtResource" => {
                it.arguments.first().and_then(Literal::as_id).and_then(|id| self.externals.get(&*id).copied())
            }
            _ => None,
        };
        found.map_or_else(|| self.fail(property.line, "`script` must name an `[ext_resource]` of this file"), Ok)
    }

    /// The path of the script of the `[resource]`.
    pub(super) fn main_script(&self, project: &crate::Project) -> Outcome<Option<String>> {
        let Some((_, property)) = self.document.main.as_ref().and_then(Section::script) else { return Ok(None) };
        Ok(Some(self.script(property)?.target(project, self.path)))
    }

    /// `None` for a type that only clients can use.
    fn class_of(&self, e: &mut Evaluator<'_>, section: &Section<'_>) -> Outcome<Option<ClassId>> {
        let Some((_, property)) = section.script() else { return Ok(e.program.loadable_class(&section.class)) };
        let script = self.script(property)?;
        let target = script.target(&e.machine.resources.project, self.path);
        // A host leaves out the scripts of addons that are only for clients, such as that of a dialogue.
        if target.starts_with("addons/") && !e.machine.resources.scripts.contains_key(&target) {
            return Ok(None);
        }
        if !is_script(&target) {
            return self.fail(script.line, format!("`{}` is not GDScript", script.path));
        }
        match self.external(e, script)? {
            Value::Class(class) if e.program.is_resource(class) => Ok(Some(class)),
            _ => self.fail(property.line, format!("the script `{}` does not extend `Resource`", script.path)),
        }
    }

    /// `reserved` is the object that constants already refer to.
    pub(super) fn make(mut self, e: &mut Evaluator<'_>, reserved: Option<Value>) -> Outcome {
        let document = self.document;
        let path = format!("res://{}", self.path);
        let class = match &document.main {
            Some(main) => self.class_of(e, main)?,
            None if e.program.loadable_class(&document.class).is_some() => {
                return self.fail(1, "expected `[resource]`, but the file ends");
            }
            None => None,
        };
        let Some((class, main)) = class.zip(document.main.as_ref()) else {
            return e.opaque(&document.class, &path, reserved);
        };
        for section in &document.internals {
            self.make_internal(e, section).map_err(|fault| in_file(self.path, section.line, "", *fault))?;
        }
        let make = |e: &mut Evaluator<'_>| {
            let object = e.new_resource(class, reserved)?;
            self.fill(e, class, object, main)?;
            // Unlike an embedded resource, it has no path while its setters run.
            e.set_path(object, &path).map(|()| object)
        };
        make(e).map_err(|fault| in_file(self.path, main.line, "", *fault))
    }

    fn make_internal(&mut self, e: &mut Evaluator<'_>, section: &'a Section<'a>) -> Outcome<()> {
        let id = if e.machine.resources.project.hides_embedded_ids { "" } else { &section.id };
        let path = format!("res://{}::{id}", self.path);
        let Some(class) = self.class_of(e, section)? else {
            self.internals.insert(&section.id, e.opaque(&section.class, &path, None)?);
            return Ok(());
        };
        let object = e.new_resource(class, None)?;
        e.set_path(object, &path)?;
        if self.internals.insert(&section.id, object).is_some() {
            return self.fail(section.line, format!("an earlier section also has the id `{}`", excerpt(&section.id)));
        }
        self.fill(e, class, object, section)
    }

    fn fill(&self, e: &mut Evaluator<'_>, class: ClassId, object: Value, section: &Section<'_>) -> Outcome<()> {
        let script_at = section.script().map_or(0, |(at, _)| at);
        let (before_script, after_script) = section.properties.split_at(script_at);
        for property in before_script {
            self.assign(e, object, property, false)?;
        }
        if let Some(init) = e.method_named(object, "_init") {
            e.call_function(init, &[object], &[]).map_err(|fault| {
                in_file(self.path, section.line, &format!("{}.new(): ", e.program.class(class).name), *fault)
            })?;
        }
        for property in after_script {
            self.assign(e, object, property, true)?;
        }
        Ok(())
    }

    fn assign(&self, e: &mut Evaluator<'_>, object: Value, property: &Property<'_>, has_script: bool) -> Outcome<()> {
        let Property { line, name, .. } = property;
        let subject = || format!("`{}`: ", excerpt(name));
        match self.try_assign(e, object, property, has_script) {
            Ok(()) => Ok(()),
            Err(Unbuilt::Malformed(problem)) => self.fail(*line, subject() + &problem),
            Err(Unbuilt::Unsupported(ty)) => self.fail(*line, format!("{}`{ty}` is not supported", subject())),
            Err(Unbuilt::Fault(fault)) => Err(in_file(self.path, *line, &subject(), *fault)),
        }
    }

    fn try_assign(&self, e: &mut Evaluator<'_>, object: Value, property: &Property<'_>, has_script: bool) -> Built<()> {
        let Value::Object(class, _) = object else { return Ok(()) };
        let name = &*property.name;
        if name == "script" || EDITOR_METADATA.iter().any(|prefix| name.starts_with(prefix)) {
            return Ok(());
        }
        if let Some(key) = name.strip_prefix("metadata/") {
            let value = Builder { e, references: self }.value(&property.value)?;
            return Ok(e.set_metadata(object, key, value)?);
        }
        let program = e.program;
        let found = program.symbol(name).and_then(|symbol| Some((symbol, program.tree.member(class, symbol)?)));
        let Some((symbol, (owner, Member::Field(at)))) = found else {
            self.warn(e, class, property);
            return Ok(());
        };
        if !has_script && !program.is_engine(owner) {
            return malformed("Godot ignores a property that precedes `script`; move it below that line");
        }
        let field = &program.tree[owner].fields[at as usize];
        let value = Builder { e, references: self }.value(&property.value)?;
        // The editor writes null for a variable that was added while the file was open.
        if value == Value::Null && field.ty.kind().is_some_and(|kind| kind != Kind::Object) {
            return Ok(());
        }
        let held = e.field(object, program.tree.first_field(owner) + at)?;
        let value = e.with_types_of(held, value)?;
        let value = e.as_property(field.ty, value)?;
        e.set_member(object, symbol, value)?;
        Ok(())
    }

    /// Godot keeps the properties of deleted variables in a file until it is saved again, so they are common.
    fn warn(&self, e: &mut Evaluator<'_>, class: ClassId, Property { line, name, .. }: &Property<'_>) {
        if e.machine.resources.warnings.len() < WARNINGS_MAX {
            let owner = e.program.class(class).name;
            let problem = format!("{owner} has no variable `{}`, so its value is ignored, as in Godot", excerpt(name));
            let warning = ResourceError::new(self.path, *line, problem);
            e.resources_mut().warnings.entry((class, name.to_string())).or_insert(warning);
        }
    }
}

impl Evaluator<'_> {
    /// An object with its initial values.
    pub(super) fn new_resource(&mut self, class: ClassId, reserved: Option<Value>) -> Outcome {
        ensure(!self.program.tree[class].is_abstract, "an abstract class has no instances")?;
        match reserved {
            Some(object @ Value::Object(own, _)) if own == class => self.initialise(class, object).map(|()| object),
            Some(_) => Err(Error::Invalid("the file had another class when the scripts were compiled").into()),
            None => self.allocate(class).and_then(|object| self.initialise(class, object).map(|()| object)),
        }
    }

    /// A reference to something that only clients load. `class` is a class of the engine.
    pub(super) fn opaque(&mut self, class: &str, path: &str, reserved: Option<Value>) -> Outcome {
        let class = match reserved {
            Some(Value::Object(own, _)) => own,
            _ => self.program.reference_class(class).ok_or(Error::Invalid("the program has no class `Resource`"))?,
        };
        let object = reserved.map_or_else(|| self.allocate(class), Ok)?;
        self.initialise(class, object)?;
        self.set_path(object, path).map(|()| object)
    }

    /// The index of a field of the class `Resource`.
    pub(crate) fn resource_field(&self, object: Value, name: &str) -> Outcome<u32> {
        let tree = &self.program.tree;
        if let Value::Object(class, _) = object
            && let Some((owner, Member::Field(at))) = self.program.symbol(name).and_then(|it| tree.member(class, it))
        {
            return Ok(tree.first_field(owner) + at);
        }
        mismatch("a Resource", object.kind())
    }

    pub(super) fn set_path(&mut self, object: Value, path: &str) -> Outcome<()> {
        let path = self.string(path)?;
        self.set_field(object, self.resource_field(object, "resource_path")?, path).map(drop)
    }

    fn set_metadata(&mut self, object: Value, key: &str, value: Value) -> Outcome<()> {
        if value == Value::Null {
            return Ok(());
        }
        let metadata = self.field(object, self.resource_field(object, METADATA_FIELD)?)?;
        let key = self.string(key).and_then(|key| self.coerce(Kind::StringName, key))?;
        self.insert(metadata, key, value)
    }

    /// A container gets the element types of the one that it replaces, even if the variable has no type.
    fn with_types_of(&mut self, held: Value, value: Value) -> Outcome {
        let ty = self.type_of(held);
        match (held, value) {
            _ if ty == self.type_of(value) => Ok(value),
            (Value::Array(_), Value::Array(_)) => self.items(value).and_then(|items| self.list(ty, items)),
            (Value::Dictionary(_), Value::Dictionary(_)) => self.entries(value).and_then(|it| self.map(ty, &it)),
            _ => Ok(value),
        }
    }

    /// Converts as the type's constructor does. Where that fails, Godot silently drops the value.
    fn as_property(&mut self, ty: Type, value: Value) -> Outcome {
        let Some(kind) = ty.kind().filter(|kind| *kind != Kind::Object && *kind != value.kind()) else {
            return self.convert(ty, value);
        };
        let is_number = matches!(kind, Kind::Int | Kind::Float);
        let is_word = is_number && value.kind().is_text() && !is_valid_float(&self.text(value)?);
        let is_typed_array = ty.item != Plain::Any;
        match self.coerce(kind, value) {
            Ok(converted) if !is_word && !is_typed_array => Ok(converted),
            Err(fault) if !matches!(fault.error, Error::Mismatch { .. }) => Err(fault),
            _ => mismatch(self.program.tree.type_name(ty), value.kind()),
        }
    }
}
