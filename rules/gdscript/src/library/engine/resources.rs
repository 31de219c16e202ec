//! `Resource`, and Godot's own types of resources, such as `Texture2D`.
//!
//! The latter are opaque: a script can pass one around and read its path, which a client can then load.

use rustc_hash::FxHashMap;

use super::{EngineClass, catalogue};
use crate::library::{Arguments, boolean, int};
use crate::run::{Error, Evaluator, Handle, Outcome, Value, deeper, ensure, mismatch};
use crate::tree::ClassId;

pub(crate) const RESOURCE: &str = "Resource";
/// The types of the files that a script can load without naming their type.
pub(super) const LOADED: [&str; 7] = [
    "CompressedTexture2D",
    "PackedScene",
    "AudioStreamWAV",
    "AudioStreamOggVorbis",
    "AudioStreamMP3",
    "FontFile",
    "Shader",
];
/// The indexes of fields in [`CLASS`].
const PATH_FIELD: u32 = 1;
const METADATA_FIELD: u32 = 3;
/// What Godot's `emit_signal` returns if nothing listens.
const ERR_UNAVAILABLE: i64 = 2;

pub(super) const CLASS: EngineClass = EngineClass {
    name: RESOURCE,
    base: "RefCounted",
    is_singleton: false,
    declarations: "\
enum DeepDuplicateMode { DEEP_DUPLICATE_NONE, DEEP_DUPLICATE_INTERNAL, DEEP_DUPLICATE_ALL }
signal changed
var resource_local_to_scene: bool
var resource_path: String
var resource_name: String
var __metadata: Dictionary
func get_path() -> String: return resource_path
func set_path(path: String) -> void: resource_path = path
func get_name() -> String: return resource_name
func set_name(name: String) -> void: resource_name = name
func is_local_to_scene() -> bool: return resource_local_to_scene
func set_local_to_scene(enable: bool) -> void: resource_local_to_scene = enable
func emit_changed() -> void: pass
func notify_property_list_changed() -> void: pass
func has_meta(name: StringName) -> bool: return name in __metadata
func remove_meta(name: StringName) -> void: __metadata.erase(name)
func get_meta(name: StringName, default: Variant = null) -> Variant:
\treturn __metadata[name] if default == null else __metadata.get(name, default)
func set_meta(name: StringName, value: Variant) -> void:
\tif value == null: __metadata.erase(name)
\telse: __metadata[name] = value
func get_meta_list() -> Array[StringName]:
\tvar names: Array[StringName] = []
\tnames.assign(__metadata.keys())
\treturn names",
    methods: &[
        ("has_signal(name: StringName) -> bool", |e, a| boolean(has_signal(e, a)?)),
        ("emit_signal(name: StringName, ...arguments: Array) -> int", |e, a| {
            ensure(has_signal(e, a)?, "the resource has no signal with this name")?;
            int(ERR_UNAVAILABLE)
        }),
        ("is_built_in() -> bool", |e, a| boolean(is_built_in(e, a.this)?)),
        ("duplicate(deep: bool = false) -> Resource", |e, a| {
            let depth = if a.flag(0, false) { Depth::BuiltInResources } else { Depth::Shallow };
            Duplicator::new(depth).resource(e, a.this, 0)
        }),
        ("duplicate_deep(deep_subresources_mode: DeepDuplicateMode = 1) -> Resource", duplicate_deep),
    ],
};

/// Godot's types of resources, other than scripts. An engine class that has an implementation replaces its entry.
pub(super) fn opaque_classes() -> impl Iterator<Item = EngineClass> {
    let is_opaque = |name| catalogue::inherits(name, RESOURCE) && !catalogue::inherits(name, "Script");
    let classes = catalogue::subclasses().filter(move |(name, _)| is_opaque(name));
    classes.map(|(name, base)| EngineClass { name, base, is_singleton: false, declarations: "", methods: &[] })
}

fn has_signal(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<bool> {
    let Value::Object(class, _) = a.this else { return mismatch(RESOURCE, a.this.kind()) };
    let name = e.text(a.get(0))?;
    if matches!(&*name, "script_changed" | "property_list_changed") {
        return Ok(true);
    }
    let tree = &e.program.tree;
    Ok(e.program.symbol(&name).is_some_and(|name| tree.lineage(class).any(|it| tree[it].signals.contains(&name))))
}

/// Whether a resource has no file of its own.
fn is_built_in(e: &mut Evaluator<'_>, resource: Value) -> Outcome<bool> {
    let path = e.field(resource, PATH_FIELD)?;
    let path = e.text(path)?;
    Ok(path.is_empty() || path.contains("::") || path.starts_with("local://"))
}

fn duplicate_deep(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let depth = Depth::of_mode(a.int(0)).ok_or(Error::Invalid("the mode is not a `Resource.DeepDuplicateMode`"))?;
    Duplicator::new(depth).resource(e, a.this, 0)
}

/// `duplicate_deep` of an array or a dictionary. Any mode but the first copies the resources in the container itself.
pub(crate) fn duplicate_container(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let depth = if a.values.is_empty() { Some(Depth::BuiltInResources) } else { Depth::of_mode(a.int(0)) };
    let copies_any = depth != Some(Depth::Containers);
    Duplicator { copies_any, ..Duplicator::new(depth.unwrap_or(Depth::Containers)) }.value(e, a.this, 0)
}

/// What is copied along with a resource. Each level includes the previous one.
#[derive(Clone, Copy, PartialEq)]
enum Depth {
    Shallow,
    Containers,
    BuiltInResources,
    AllResources,
}

impl Depth {
    fn of_mode(mode: i64) -> Option<Self> {
        [Self::Containers, Self::BuiltInResources, Self::AllResources].get(usize::try_from(mode).ok()?).copied()
    }
}

struct Duplicator {
    depth: Depth,
    /// It holds only outside of resources, and overrides `depth` there.
    copies_any: bool,
    /// By the handle of the original. A resource that occurs twice is copied once, which also ends cycles.
    copies: FxHashMap<Handle, Value>,
}

impl Duplicator {
    /// The stack of one level, in levels of a tree.
    const HEIGHT: u32 = 6;

    fn new(depth: Depth) -> Self {
        Self { depth, copies_any: false, copies: FxHashMap::default() }
    }

    /// As in Godot, the copy is a new instance that is given the exported values, so `_init` and accessors run.
    fn resource(&mut self, e: &mut Evaluator<'_>, original: Value, nesting: u32) -> Outcome {
        let Value::Object(class, handle) = original else { return mismatch(RESOURCE, original.kind()) };
        if let Some(copy) = self.copies.get(&handle) {
            return Ok(*copy);
        }
        let program = e.program;
        ensure(!program.is_opaque(class), "only a client can copy one of Godot's own resources; pass its path")?;
        let copy = e.instantiate(class, &[])?;
        self.copies.insert(handle, copy);
        e.copy_state(original, copy)?;
        let outer = std::mem::take(&mut self.copies_any);
        self.own_fields(e, [original, copy], nesting)?;
        // Godot lists the variables of a class before those of its base.
        for field in program.tree.lineage(class).flat_map(|owner| &program.tree[owner].fields) {
            e.spend(1)?;
            if field.is_exported {
                let value = e.member(original, field.name)?;
                let value = self.value(e, value, nesting)?;
                e.set_member(copy, field.name, value)?;
            }
        }
        self.copies_any = outer;
        Ok(copy)
    }

    /// The fields that `Resource` declares. A copy has no path, and its own set of metadata.
    fn own_fields(&mut self, e: &mut Evaluator<'_>, [original, copy]: [Value; 2], nesting: u32) -> Outcome<()> {
        for at in (0..METADATA_FIELD).filter(|at| *at != PATH_FIELD) {
            e.set_field(copy, at, e.field(original, at)?)?;
        }
        let metadata = e.field(copy, METADATA_FIELD)?;
        for [name, value] in e.entries(e.field(original, METADATA_FIELD)?)? {
            let value = self.value(e, value, nesting)?;
            e.insert(metadata, name, value)?;
        }
        Ok(())
    }

    fn copies_object(&self, e: &mut Evaluator<'_>, class: ClassId, object: Value) -> Outcome<bool> {
        if !e.program.is_resource(class) || e.program.is_opaque(class) {
            return Ok(false);
        }
        match self.depth {
            _ if self.copies_any => Ok(true),
            Depth::Shallow | Depth::Containers => Ok(false),
            Depth::BuiltInResources => is_built_in(e, object),
            Depth::AllResources => Ok(true),
        }
    }

    fn value(&mut self, e: &mut Evaluator<'_>, value: Value, nesting: u32) -> Outcome {
        if self.depth == Depth::Shallow {
            return Ok(value);
        }
        e.descend(Self::HEIGHT, |e| match value {
            Value::Object(class, _) if self.copies_object(e, class, value)? => {
                self.resource(e, value, deeper(nesting)?)
            }
            Value::Array(_) | Value::Packed(..) => {
                let mut items = e.items(value)?;
                for item in &mut items {
                    *item = self.value(e, *item, deeper(nesting)?)?;
                }
                e.list(e.type_of(value), items)
            }
            Value::Dictionary(_) => {
                let mut entries = e.entries(value)?;
                for part in entries.as_flattened_mut() {
                    *part = self.value(e, *part, deeper(nesting)?)?;
                }
                e.map(e.type_of(value), &entries)
            }
            _ => Ok(value),
        })
    }
}
