//! Godot's engine classes, such as `RandomNumberGenerator` and `Time`.
//!
//! Each is compiled from generated GDScript, so the checker and the evaluator treat it like a script's class. A program
//! has only those that it names. Their methods run in Rust, and keep their data in a [`State`](crate::run::State).

pub(crate) mod catalogue;
mod curve;
mod editor;
mod enums;
mod errors;
mod geometry;
mod graphs;
mod grid;
mod hashing;
mod json;
mod loader;
mod marshalls;
mod noise;
mod patterns;
mod random;
mod regex;
mod resources;
mod time;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::sync::LazyLock;

pub(crate) use self::editor::{USAGE_STORAGE, usage_constant};
pub(crate) use self::enums::geometry_constant;
pub(crate) use self::errors::error_constant;
pub(crate) use self::json::JSON;
pub(crate) use self::resources::{RESOURCE, duplicate_container};
use super::{Body, Table};
use crate::resource::is_json;
use crate::source::{ENGINE_FOLDER, Role, Source};
use crate::{Project, syntax};

const CLASSES: &[EngineClass] = &[
    resources::CLASS,
    editor::CLASS,
    regex::CLASS,
    regex::MATCH_CLASS,
    curve::CLASS,
    loader::CLASS,
    errors::CLASS,
    enums::SIDE,
    enums::CORNER,
    enums::ORIENTATION,
    enums::CLOCK_DIRECTION,
    enums::EULER_ORDER,
    random::CLASS,
    time::CLASS,
    json::CLASS,
    marshalls::CLASS,
    hashing::CLASS,
    noise::BASE,
    noise::CLASS,
    geometry::CLASS,
    graphs::IN_2D,
    graphs::IN_3D,
    grid::CLASS,
];

pub(crate) struct EngineClass {
    name: &'static str,
    /// `RefCounted`, or another engine class.
    base: &'static str,
    /// It has no instances, and all of its methods are static.
    is_singleton: bool,
    /// Enums, constants and properties, in GDScript. The values of a named enum are also constants of the class.
    declarations: &'static str,
    /// With signatures in GDScript, as in `static parse(text: String, keep: bool = false) -> Variant`. A body gets all
    /// arguments, and its result must have the declared type.
    methods: Table,
}

fn method_name(signature: &str) -> &str {
    signature.trim_start_matches("static ").split('(').next().unwrap_or_default()
}

/// The name of each enum with the name of each of its values.
fn enum_values(declarations: &str) -> impl Iterator<Item = (&str, &str)> {
    let enums = declarations.split("enum ").skip(1).filter_map(|rest| rest.split('}').next()?.split_once('{'));
    let values = enums.flat_map(|(name, values)| {
        values.split(',').map(move |value| (name.trim(), value.split('=').next().unwrap_or_default().trim()))
    });
    values.filter(|(name, value)| !name.is_empty() && !value.is_empty())
}

impl EngineClass {
    fn source(&self) -> Source {
        let Self { name, base, is_singleton, declarations, methods } = self;
        let annotation = if *is_singleton { "@abstract\n" } else { "" };
        let mut text = format!("{annotation}class_name {name}\nextends {base}\n{declarations}\n");
        for (enumeration, value) in enum_values(declarations) {
            _ = writeln!(text, "const {value} = {enumeration}.{value}");
        }
        for (signature, _) in *methods {
            let keywords = if *is_singleton || signature.starts_with("static ") { "static func" } else { "func" };
            let body = if signature.ends_with("-> void") { "_host()" } else { "return _host()" };
            _ = writeln!(text, "{keywords} {}: {body}", signature.trim_start_matches("static "));
        }
        Source { role: Role::Engine, ..Source::new(&format!("{ENGINE_FOLDER}{name}.gd"), &text) }
    }
}

/// By the name of the class, including the opaque ones.
static SOURCES: LazyLock<BTreeMap<&str, Source>> = LazyLock::new(|| {
    let mut sources = BTreeMap::from_iter(resources::opaque_classes().map(|class| (class.name, class.source())));
    sources.extend(CLASSES.iter().map(|class| (class.name, class.source())));
    sources
});

static BODIES: LazyLock<BTreeMap<(&str, &str), Body>> = LazyLock::new(|| {
    let methods = CLASSES.iter().flat_map(|class| class.methods.iter().map(|method| (class.name, method)));
    methods.map(|(class, (signature, body))| ((class, method_name(signature)), *body)).collect()
});

/// Whether the name stands for the enum of that name within the class.
pub(crate) fn is_global_enum(name: &str) -> bool {
    name == errors::CLASS.name || enums::ALL.iter().any(|class| class.name == name)
}

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    SOURCES.keys().copied()
}

pub(crate) fn is_opaque(name: &str) -> bool {
    SOURCES.contains_key(name) && CLASSES.iter().all(|class| class.name != name)
}

/// The body behind a name such as `Time.get_ticks_msec`.
pub(crate) fn body(name: &str) -> Option<Body> {
    BODIES.get(&name.split_once('.')?).copied()
}

/// Whether any engine class has this method or property.
pub(crate) fn has_member(name: &str) -> bool {
    let declares = |line: &str| {
        let declared = line.strip_prefix("var ").or_else(|| line.strip_prefix("func "));
        declared.is_some_and(|rest| rest.split([':', '(', ' ']).next() == Some(name))
    };
    SOURCES.values().any(|source| source.text.lines().any(declares))
}

/// The files of the engine classes that a project names, and of those that these name in turn. A project's own
/// `class_name` hides an engine class.
pub(crate) fn sources_for(project: &[Source], files: &Project) -> Vec<&'static Source> {
    let mut named = Vec::new();
    let mut seen = BTreeSet::new();
    let has_json = files.resources.keys().any(|path| is_json(path));
    for source in project {
        for (previous, name) in syntax::names(&source.text) {
            if previous == "class_name" {
                seen.insert(name);
            } else if matches!(name, "preload" | "load" | "ResourceLoader") {
                named.extend(resources::LOADED);
                named.extend(has_json.then_some(JSON));
                named.push(name);
            } else if previous != "." && SOURCES.contains_key(name) {
                named.push(name);
            }
        }
    }
    // A script can call the methods of such a resource without naming its class.
    if named.contains(&RESOURCE) {
        let is_in_files = |name: &&str| {
            let heading = format!("type=\"{name}\"");
            files.resources.values().any(|text| text.contains(&heading))
        };
        let classes = CLASSES.iter().map(|class| class.name).filter(|name| catalogue::inherits(name, RESOURCE));
        named.extend(classes.filter(is_in_files));
    }
    let mut sources = Vec::new();
    while let Some(name) = named.pop() {
        if let Some(source) = SOURCES.get(name)
            && seen.insert(name)
        {
            sources.push(source);
            named.extend(syntax::names(&source.text).into_iter().map(|(_, name)| name));
        }
    }
    sources
}

/// The signature of each native method with its class, as in `randi_range(from: int, to: int) -> int`.
pub fn engine_signatures() -> impl Iterator<Item = (&'static str, &'static str)> {
    CLASSES.iter().flat_map(|class| class.methods.iter().map(|(signature, _)| (class.name, *signature)))
}
