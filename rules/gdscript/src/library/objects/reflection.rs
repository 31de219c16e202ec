//! What a script can find out about objects and their scripts.

use crate::library::engine::{RESOURCE, catalogue};
use crate::library::{Arguments, boolean};
use crate::run::{Evaluator, Outcome, Value, ensure, mismatch};
use crate::tree::{ClassId, Field, Property};
use crate::types::{Kind, Plain, Type};

/// The methods that a script has, but its instances do not.
pub(super) const OF_SCRIPTS: [&str; 5] =
    ["can_instantiate", "get_base_script", "get_global_name", "get_instance_base_type", "get_script_property_list"];

/// For a search among the classes of the program or of Godot.
const LOOKUP_STEPS: usize = 10;
const USAGE_SCRIPT_VARIABLE: i64 = 1 << 12;
const USAGE_CLASS_IS_ENUM: i64 = 1 << 16;
const USAGE_NIL_IS_VARIANT: i64 = 1 << 17;

/// The name, the type and the `PROPERTY_USAGE_` flags of a property.
type Listed<'a> = (&'a str, Kind, i64);

const OF_RESOURCES: [Listed<'static>; 3] = [
    ("resource_local_to_scene", Kind::Bool, 6),
    ("resource_path", Kind::String, 4),
    ("resource_name", Kind::String, 6),
];

/// An engine class has no script.
pub(super) fn script(e: &Evaluator<'_>, class: ClassId) -> Value {
    if e.program.is_engine(class) { Value::Null } else { Value::Class(class) }
}

/// The script of a typed container's keys or elements.
pub(crate) fn typed_script(e: &Evaluator<'_>, ty: Plain) -> Outcome {
    Ok(if let Plain::Class(class) = ty { script(e, class) } else { Value::Null })
}

pub(super) fn this_script(a: Arguments<'_>) -> Outcome<ClassId> {
    if let Value::Class(class) = a.this { Ok(class) } else { mismatch("a script", "an instance") }
}

/// The nearest of Godot's classes that a class is or extends.
fn engine_base<'a>(e: &mut Evaluator<'a>, class: ClassId) -> Outcome<&'a str> {
    e.spend(LOOKUP_STEPS)?;
    let program = e.program;
    for class in program.lineage(class) {
        if program.is_engine(class) {
            return Ok(program.class(class).name);
        }
        if program.tree[class].extends_object {
            return Ok("Object");
        }
    }
    Ok("RefCounted")
}

pub(super) fn class_of<'a>(e: &mut Evaluator<'a>, object: Value) -> Outcome<&'a str> {
    match object {
        Value::Class(class) if e.program.is_engine(class) => engine_base(e, class),
        Value::Object(class, _) => {
            ensure(!is_reference(e, class, object)?, "only a client knows the class of one of Godot's own resources")?;
            engine_base(e, class)
        }
        _ => Ok("GDScript"),
    }
}

/// A reference to a file has only the nearest class that the program names, which can be `Resource` itself.
fn is_reference(e: &mut Evaluator<'_>, class: ClassId, object: Value) -> Outcome<bool> {
    if e.program.is_engine(class) && e.program.class(class).name == RESOURCE {
        let path = e.field(object, e.resource_field(object, "resource_path")?)?;
        return Ok(e.size(path)? > 0);
    }
    Ok(e.program.is_opaque(class))
}

pub(super) fn is_class(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let own = class_of(e, a.this)?;
    boolean(catalogue::inherits(own, &e.text(a.get(0))?))
}

fn string_name(e: &mut Evaluator<'_>, text: &str) -> Outcome {
    e.string(text).and_then(|text| e.coerce(Kind::StringName, text))
}

pub(super) fn instance_base_type(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let name = engine_base(e, this_script(a)?)?;
    string_name(e, name)
}

pub(super) fn global_name(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let class = this_script(a)?;
    e.spend(LOOKUP_STEPS)?;
    let program = e.program;
    let info = program.class(class);
    string_name(e, if info.name != info.path && program.is_file(class) { info.name } else { "" })
}

pub(super) fn base_script(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    Ok(e.program.tree[this_script(a)?].base.map_or(Value::Null, |base| script(e, base)))
}

pub(super) fn property_list(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let base = class_of(e, a.this)?;
    ensure(matches!(base, "Object" | "RefCounted" | RESOURCE), "the properties of Godot's own classes are not listed")?;
    let Value::Object(class, _) = a.this else { return mismatch("an instance", "a class") };
    list(e, if base == RESOURCE { &OF_RESOURCES } else { &[] }, class)
}

pub(super) fn script_property_list(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    list(e, &[], this_script(a)?)
}

/// Godot lists its own properties first, and the variables of a class before those of its base.
fn list(e: &mut Evaluator<'_>, of_engine: &[Listed<'_>], class: ClassId) -> Outcome {
    let program = e.program;
    let scripts = program.lineage(class).take_while(|class| !program.is_engine(*class));
    let fields = scripts.flat_map(|class| &program.tree[class].fields);
    let variables = fields.map(|field| listed(&program.tree[field.name], field));
    let [name_key, type_key, usage_key] = [e.string("name")?, e.string("type")?, e.string("usage")?];
    let mut properties = Vec::new();
    for (name, kind, usage) in of_engine.iter().copied().chain(variables) {
        let entries =
            [[name_key, e.string(name)?], [type_key, Value::Int(kind.number())], [usage_key, Value::Int(usage)]];
        properties.push(e.map(Kind::Dictionary.into(), &entries)?);
    }
    e.list(Type::array_of(Plain::Of(Kind::Dictionary)), properties)
}

fn listed<'a>(name: &'a str, field: &Field) -> Listed<'a> {
    let Property { usage, inferred } = field.property.unwrap_or_default();
    let ty = inferred.unwrap_or(field.ty.base);
    let of_type = match ty {
        Plain::Any => USAGE_NIL_IS_VARIANT,
        Plain::Enum(_) => USAGE_CLASS_IS_ENUM,
        Plain::Of(_) | Plain::Class(_) | Plain::Script => 0,
    };
    (name, ty.kind().unwrap_or(Kind::Nil), usage | USAGE_SCRIPT_VARIABLE | of_type)
}
