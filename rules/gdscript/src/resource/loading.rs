//! Finds resource files, and loads each one after those that it refers to.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::build::READING_HEIGHT;
use super::document::SAVE_AS_TEXT;
use super::objects::{File, in_file};
use super::{Entry, Resources, has_extension, imported_class, is_json, is_script, with_document};
use crate::run::{Budget, Error, Evaluator, Fault, Outcome, Value};
use crate::tree::{ClassId, Node};

/// Of text that is parsed.
const BYTES_PER_STEP: usize = 4;
/// The steps of resolving a path and finding its file.
const LOOKUP_STEPS: usize = 32;
const SHOWN_PATH_MAX_CHARS: usize = 200;

fn unavailable<T>(path: &str, problem: &'static str) -> Outcome<T> {
    let scheme = if path.contains("://") { "" } else { "res://" };
    Err(Error::Unloadable { path: format!("{scheme}{path:.SHOWN_PATH_MAX_CHARS$}"), problem }.into())
}

/// The engine's class for a file that the project does not have. `declared` is the type that a reference gives it.
pub(super) fn class_of_reference<'a>(path: &str, declared: Option<&'a str>) -> Outcome<&'a str> {
    match (declared, imported_class(path)) {
        _ if path.starts_with("uid://") => unavailable(path, "no file has this uid"),
        _ if has_extension(path, "tres") => unavailable(path, "there is no such file; paths are case-sensitive"),
        _ if is_json(path) => unavailable(path, "the project has no such file, or no script names it or its folder"),
        (None | Some("Resource"), _) if has_extension(path, "res") => unavailable(path, SAVE_AS_TEXT),
        (None | Some("Texture" | "Texture2D" | "AudioStream"), Some(imported)) => Ok(imported),
        (Some(declared), _) => Ok(declared),
        (None, None) => {
            unavailable(path, "it is not a script, a `.tres` or JSON file, a texture, a scene, a sound or a font")
        }
    }
}

fn exceeds_budget(fault: &Fault) -> bool {
    match &fault.error {
        Error::Resource(error) => error.exceeds_budget,
        other => matches!(other, Error::Steps | Error::Memory),
    }
}

impl Evaluator<'_> {
    pub(super) fn resources_mut(&mut self) -> &mut Resources {
        Arc::make_mut(&mut self.machine.resources)
    }

    fn set_entry(&mut self, path: &str, entry: Entry) {
        let resources = self.resources_mut();
        if let Entry::Reserved(Value::Object(_, handle)) | Entry::Loaded(Value::Object(_, handle)) = entry {
            resources.paths.insert(handle, path.to_owned());
        }
        resources.reserved += usize::from(matches!(entry, Entry::Reserved(_)));
        let old = resources.entries.insert(path.to_owned(), entry);
        resources.reserved -= usize::from(matches!(old, Some(Entry::Reserved(_))));
    }

    /// `preload`, as a constant. The file is loaded later, because its scripts may need further constants.
    pub(crate) fn reserve_resource(&mut self, class: ClassId, path: &str) -> Outcome {
        if let Some(Entry::Reserved(object) | Entry::Loaded(object)) = self.machine.resources.entries.get(path) {
            return Ok(*object);
        }
        crate::run::ensure(self.machine.resources.scripts.is_empty(), "`preload` must be a constant")?;
        let object = self.allocate(class)?;
        self.set_entry(path, Entry::Reserved(object));
        Ok(object)
    }

    /// The reserved objects in a constant.
    pub(crate) fn reserved_in(&mut self, constant: Value) -> Outcome<Vec<String>> {
        let mut found = Vec::new();
        let mut left = vec![constant];
        while let Some(value) = left.pop() {
            match value {
                Value::Object(_, handle) => found.extend(self.machine.resources.paths.get(&handle).cloned()),
                Value::Array(_) => left.extend(self.items(value)?),
                Value::Dictionary(_) => left.extend(self.entries(value)?.into_flattened()),
                _ => {}
            }
        }
        Ok(found)
    }

    /// A script that runs for one file must see the values of another that it has preloaded. JSON needs no script, so
    /// even another constant can read it.
    #[cold]
    pub(crate) fn load_reserved_in(&mut self, constant: Value) -> Outcome<()> {
        if self.machine.resources.is_open {
            for path in self.reserved_in(constant)? {
                if let Some(Entry::Reserved(_)) = self.machine.resources.entries.get(&path) {
                    self.load(&path, None)?;
                }
            }
        } else if let Value::Object(_, handle) = constant
            && let Some(path) = self.machine.resources.paths.get(&handle).cloned()
            && is_json(&path)
        {
            self.load_with_references(&path)?;
        }
        Ok(())
    }

    /// From now on, a file is loaded when it is first needed.
    pub(crate) fn open_resources(&mut self) {
        let program = self.program;
        if !program.uses_resources() {
            return;
        }
        let resources = self.resources_mut();
        resources.is_open = true;
        for class in program.classes() {
            resources.scripts.entry(program.class(class).path.to_owned()).or_insert(class);
        }
        self.machine.heap.protect_containers();
        self.machine.set_budget(Budget::OF_RESOURCES);
    }

    /// Loads the remaining files. It fails if one fails that the program preloads, or that `load` could ask for.
    pub(crate) fn finish_resources(&mut self) -> Outcome<()> {
        if !self.machine.resources.is_open {
            return Ok(());
        }
        let program = self.program;
        for node in &program.tree.nodes {
            if let Node::Preload(_, path) = node {
                self.load(&program.tree[*path], None)?;
            }
        }
        let needs_all = program.loads_by_path();
        for path in self.machine.resources.project.clone().resources.keys() {
            // A host may read a JSON file in its own way. One that a resource or a `preload` names is loaded for that.
            if is_json(path) && !needs_all {
                continue;
            }
            self.load_with_references(path)?;
            if needs_all && let Some(Entry::Failed(fault)) = self.machine.resources.entries.get(path) {
                return Err(fault.clone());
            }
        }
        self.resources_mut().is_open = false;
        Ok(())
    }

    pub(super) fn resolve_path(&mut self, from: &str, reference: &str) -> Outcome<String> {
        self.spend(LOOKUP_STEPS + reference.len())?;
        if reference.starts_with("user://") {
            return unavailable(reference, "a server has only the files of the project");
        }
        Ok(self.machine.resources.project.resolve(from, reference).unwrap_or_else(|| reference.to_owned()))
    }

    /// A script's `load`. A relative path starts at the project's root.
    pub(crate) fn load_by_path(&mut self, reference: Value) -> Outcome {
        let path = self.path_from_root(reference)?;
        self.load(&path, None)
    }

    fn path_from_root(&mut self, reference: Value) -> Outcome<String> {
        let reference = self.text(reference)?;
        self.resolve_path("project.godot", &reference)
    }

    /// `ResourceLoader.exists`.
    pub(crate) fn resource_exists(&mut self, reference: Value) -> Outcome<bool> {
        let path = self.path_from_root(reference)?;
        if imported_class(&path).is_some() {
            return unavailable(&path, "a server does not know which textures, scenes and sounds exist");
        }
        let resources = &self.machine.resources;
        Ok(resources.project.resources.contains_key(&path) || resources.scripts.contains_key(&path))
    }

    /// `ResourceLoader.list_directory`, for scripts and resource files. The name of a folder ends with a slash.
    pub(crate) fn list_resources(&mut self, reference: Value) -> Outcome<BTreeSet<String>> {
        let folder = self.path_from_root(reference)?;
        let prefix = if folder.is_empty() { folder } else { folder + "/" };
        let resources = self.machine.resources.clone();
        let mut names = BTreeSet::new();
        let files = resources.project.resources.range(prefix.clone()..).map(|(path, _)| path);
        let scripts = resources.scripts.range(prefix.clone()..).map(|(path, _)| path);
        let is_within = |path: &&String| path.starts_with(&prefix);
        for path in files.take_while(is_within).chain(scripts.take_while(is_within)) {
            self.spend(1)?;
            if let Some(name) = path.strip_prefix(&prefix).and_then(|inner| inner.split_inclusive('/').next()) {
                self.spend(name.len())?;
                names.insert(name.to_owned());
            }
        }
        Ok(names)
    }

    /// The value of a file of any kind. `declared` is the type that a reference gives it.
    pub(super) fn load(&mut self, path: &str, declared: Option<&str>) -> Outcome {
        if is_script(path) {
            let class = self.machine.resources.scripts.get(path).copied().map(Value::Class);
            return class.map_or_else(|| unavailable(path, "it is not one of the game's scripts"), Ok);
        }
        let is_open = self.machine.resources.is_open;
        if is_open && self.machine.resources.project.resources.contains_key(path) {
            self.load_with_references(path)?;
        }
        let reserved = match self.machine.resources.entries.get(path) {
            Some(Entry::Loaded(object)) => return Ok(*object),
            Some(Entry::Failed(fault) | Entry::Foreign(fault)) => return Err(fault.clone()),
            Some(Entry::Loading(_)) => {
                return unavailable(path, "the references form a cycle, which Godot cannot load; use an id or a path");
            }
            Some(Entry::Reserved(object)) => Some(*object),
            None => None,
        };
        let object = self.opaque(class_of_reference(path, declared)?, &format!("res://{path}"), reserved)?;
        if is_open {
            self.set_entry(path, Entry::Loaded(object));
        }
        Ok(object)
    }

    fn is_unstarted(&self, path: &str) -> bool {
        let resources = &self.machine.resources;
        matches!(resources.entries.get(path), None | Some(Entry::Reserved(_)))
            && resources.project.resources.contains_key(path)
    }

    /// Gives a file and all that it refers to their entries. A chain of references can be long, so it does not recurse.
    fn load_with_references(&mut self, path: &str) -> Outcome<()> {
        // With whether the file's references were already visited.
        let mut left = vec![(path.to_owned(), false)];
        while let Some((path, is_resumed)) = left.pop() {
            if !is_resumed && !self.is_unstarted(&path) {
                continue;
            }
            let reserved = match self.machine.resources.entries.get(&path) {
                Some(Entry::Reserved(object)) => Some(*object),
                Some(Entry::Loading(reserved)) => *reserved,
                Some(Entry::Loaded(_) | Entry::Failed(_) | Entry::Foreign(_)) | None => None,
            };
            self.set_entry(&path, Entry::Loading(reserved));
            match self.descend(READING_HEIGHT, |this| this.visit(&path, reserved)) {
                Ok(Visit::Done(entry)) => self.set_entry(&path, entry),
                Ok(Visit::Needs(references)) => {
                    left.push((path, true));
                    left.extend(references.into_iter().rev().map(|reference| (reference, false)));
                }
                Err(fault) if exceeds_budget(&fault) => return Err(fault),
                Err(fault) => self.set_entry(&path, Entry::Failed(fault)),
            }
        }
        Ok(())
    }

    fn visit(&mut self, path: &str, reserved: Option<Value>) -> Outcome<Visit> {
        let project = self.machine.resources.project.clone();
        let text = &project.resources[path];
        if is_json(path) {
            return Ok(Visit::Done(Entry::Loaded(self.load_json(path, text, reserved)?)));
        }
        with_document(path, text, |document| {
            self.spend(text.len() / BYTES_PER_STEP).map_err(|fault| in_file(path, 1, "", *fault))?;
            let mut references = Vec::from_iter(document.externals.iter().map(|it| it.target(&project, path)));
            references.retain(|reference| self.is_unstarted(reference));
            if !references.is_empty() {
                return Ok(Visit::Needs(references));
            }
            let file = File::new(path, document);
            let script = file.main_script(&project)?;
            let is_foreign = script.is_some_and(|script| !self.machine.resources.scripts.contains_key(&script));
            match file.make(self, reserved) {
                Ok(object) => Ok(Visit::Done(Entry::Loaded(object))),
                Err(fault) if is_foreign => Ok(Visit::Done(Entry::Foreign(fault))),
                Err(fault) => Err(fault),
            }
        })
    }
}

enum Visit {
    Done(Entry),
    /// These files must be loaded first.
    Needs(Vec<String>),
}
