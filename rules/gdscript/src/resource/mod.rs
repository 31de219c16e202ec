//! Godot's resource files, from their text to objects.
//!
//! A machine loads all files of a project when it starts, and then freezes them. So each file has one object, and
//! `load` is a lookup whose result and cost do not depend on earlier calls. A file that fails keeps its error, which
//! matters only if the file is used.
//!
//! | Module | Job |
//! |---|---|
//! | `literal`, `document` | parse values, and the sections of a file |
//! | `build`, `objects` | make values and objects from those |
//! | `json` | makes the resource of a JSON file, and converts JSON to the type of a variable |
//! | `loading` | finds files, and loads them in the order of their references |
//! | `describe` | gives the loaded values as text, for digests |

mod build;
mod describe;
mod document;
mod json;
mod literal;
mod loading;
mod objects;

use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use self::document::{Document, External};
use self::literal::SyntaxError;
use self::objects::File;
use crate::library::engine::JSON;
use crate::run::{Error, Fault, Handle, Outcome, Value};
use crate::tree::{ClassId, Node};
use crate::{Machine, Program, Project};

/// The class that Godot's importer gives a file by default, with the extensions of such files.
const IMPORTED: [(&str, &str); 7] = [
    ("CompressedTexture2D", "png jpg jpeg webp svg bmp tga exr hdr"),
    ("PackedScene", "tscn scn glb gltf blend fbx"),
    ("AudioStreamWAV", "wav"),
    ("AudioStreamOggVorbis", "ogg"),
    ("AudioStreamMP3", "mp3"),
    ("FontFile", "ttf otf woff woff2 fnt"),
    ("Shader", "gdshader"),
];

/// A mistake in a resource file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("res://{path}:{line}: {problem}")]
pub struct ResourceError {
    /// The part after `res://`.
    pub path: String,
    /// From 1.
    pub line: u32,
    /// What is wrong.
    pub problem: String,
    /// No further file can be loaded then.
    exceeds_budget: bool,
}

impl ResourceError {
    fn new(path: &str, line: u32, problem: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line, problem: problem.into(), exceeds_budget: false }
    }
}

impl From<ResourceError> for Box<Fault> {
    fn from(error: ResourceError) -> Self {
        Error::Resource(error.into()).into()
    }
}

#[derive(Clone)]
enum Entry {
    /// Constants refer to the object, but its fields are still null.
    Reserved(Value),
    /// With the reserved object, if there is one.
    Loading(Option<Value>),
    Loaded(Value),
    Failed(Box<Fault>),
    /// Its script is not a part of the program, like that of a client's own resource.
    Foreign(Box<Fault>),
}

/// The files that a machine has loaded.
#[derive(Clone, Default)]
pub(crate) struct Resources {
    project: Arc<Project>,
    /// Whether the machine is still starting.
    is_open: bool,
    /// The number of entries that are [`Entry::Reserved`].
    reserved: usize,
    entries: BTreeMap<String, Entry>,
    /// The file of each object that has one.
    paths: FxHashMap<Handle, String>,
    /// The class of each script, by its path.
    scripts: BTreeMap<String, ClassId>,
    /// The first one for each class and property.
    warnings: BTreeMap<(ClassId, String), ResourceError>,
}

impl Resources {
    pub(crate) fn of(project: Arc<Project>) -> Self {
        Self { project, ..Self::default() }
    }

    /// Whether a constant can refer to a file that is not loaded yet.
    #[inline]
    pub(crate) fn has_reserved(&self) -> bool {
        self.reserved > 0
    }
}

fn has_extension(path: &str, extension: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, own)| own.eq_ignore_ascii_case(extension))
}

pub(crate) fn is_script(path: &str) -> bool {
    has_extension(path, "gd")
}

pub(crate) fn is_json(path: &str) -> bool {
    has_extension(path, "json")
}

fn imported_class(path: &str) -> Option<&'static str> {
    let found = IMPORTED.iter().find(|(_, extensions)| extensions.split(' ').any(|it| has_extension(path, it)));
    found.map(|(class, _)| *class)
}

impl SyntaxError {
    fn in_file(self, path: &str) -> ResourceError {
        ResourceError::new(path, self.line, self.problem)
    }
}

/// Parses a file, and passes it to `work`.
fn with_document<T>(path: &str, text: &str, work: impl FnOnce(&Document<'_>) -> Outcome<T>) -> Outcome<T> {
    let in_file = |error: SyntaxError| error.in_file(path);
    let text = document::normalise(text).map_err(in_file)?;
    work(&Document::parse(&text).map_err(in_file)?)
}

/// What the compiler needs to know of a file that is not a script.
pub(crate) enum Declared {
    /// The path of its script.
    Script(String),
    /// The name of its class in the engine.
    Engine(String),
}

/// The class that `preload` gives a file.
pub(crate) fn declared_class(project: &Project, path: &str) -> Outcome<Declared> {
    let Some(text) = project.resources.get(path) else {
        return loading::class_of_reference(path, None).map(|class| Declared::Engine(class.to_owned()));
    };
    if is_json(path) {
        return Ok(Declared::Engine(JSON.to_owned()));
    }
    with_document(path, text, |document| {
        let script = File::new(path, document).main_script(project)?;
        Ok(script.map_or_else(|| Declared::Engine(document.class.clone()), Declared::Script))
    })
}

impl External {
    /// As in Godot, a known uid wins over the path, which is stale after a file was moved.
    fn target(&self, project: &Project, from: &str) -> String {
        let by_uid = self.uid.as_ref().and_then(|uid| project.uids.get(uid).cloned());
        by_uid.or_else(|| project.resolve(from, &self.path)).unwrap_or_else(|| self.path.clone())
    }
}

impl Program {
    /// The class of an object that only stands for a file. It must have no methods that need the file's content.
    pub(crate) fn reference_class(&self, name: &str) -> Option<ClassId> {
        self.engine_class(name).or_else(|| self.engine_class("Resource"))
    }

    /// An engine class whose properties are loaded.
    fn loadable_class(&self, name: &str) -> Option<ClassId> {
        self.engine_class(name).filter(|class| self.class(*class).name == name && !self.is_opaque(*class))
    }

    /// Whether it can ask for any file at run time.
    fn loads_by_path(&self) -> bool {
        let is_loader = |class: &crate::tree::Class| self.tree[class.name] == "ResourceLoader";
        let mut engine_classes = (0..).zip(&self.tree.classes).filter(|(id, _)| self.is_engine(ClassId(*id)));
        self.tree.nodes.iter().any(|node| matches!(node, Node::Load(_))) || engine_classes.any(|(_, it)| is_loader(it))
    }

    /// Whether a script has this name or this string literal.
    #[must_use]
    pub fn has_text(&self, text: &str) -> bool {
        self.symbol(text).is_some()
    }

    /// Whether any resource file can affect its results.
    #[must_use]
    pub fn uses_resources(&self) -> bool {
        self.classes().any(|class| self.is_resource(class))
            || self.tree.nodes.iter().any(|node| matches!(node, Node::Preload(..)))
            || self.loads_by_path()
    }
}

impl Machine {
    /// The object or the error of each loaded file in a folder and its subfolders, or of one file, in the order of
    /// their paths. A path is the part after `res://`.
    pub fn resources<'a>(&'a self, within: &'a str) -> impl Iterator<Item = (&'a str, Outcome)> {
        self.resources.files_within(within).filter_map(|path| match self.resources.entries.get(path)? {
            Entry::Loaded(object) => Some((path, Ok(*object))),
            Entry::Failed(fault) | Entry::Foreign(fault) => Some((path, Err(fault.clone()))),
            Entry::Reserved(_) | Entry::Loading(_) => None,
        })
    }

    /// The properties in files that their classes do not have, each with its first place.
    pub fn stale_properties(&self) -> impl Iterator<Item = (ClassId, &str, &ResourceError)> {
        self.resources.warnings.iter().map(|((class, name), warning)| (*class, name.as_str(), warning))
    }
}

impl Resources {
    fn files_within<'a>(&'a self, within: &'a str) -> impl Iterator<Item = &'a str> {
        let from = (std::ops::Bound::Included(within), std::ops::Bound::Unbounded);
        let paths = self.project.resources.range::<str, _>(from).map(|(path, _)| path.as_str());
        let is_within =
            move |path: &&str| within.is_empty() || *path == within || path[within.len()..].starts_with('/');
        paths.take_while(move |path| path.starts_with(within)).filter(is_within)
    }
}
