//! Godot's built-in functions and methods. Each has a signature, by which the checker types a call and the evaluator
//! converts its arguments. In one, `?` marks an optional parameter, `Self` is the receiver's type, and `Item` that of
//! its elements.

mod arrays;
mod case;
mod comparisons;
pub(crate) mod compounds;
mod curves;
mod dictionaries;
pub(crate) mod encoding;
pub(crate) mod engine;
mod file_paths;
mod format;
mod general;
mod math;
pub(crate) mod numerals;
mod objects;
mod random;
mod strings;
mod texts;
mod vectors;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use self::compounds::{Ints, Vec2, Vec3};
use crate::run::{Evaluator, Outcome, Value};
use crate::types::{KINDS, Kind, Packed, Plain, Type};

pub(crate) type Body = fn(&mut Evaluator<'_>, Arguments<'_>) -> Outcome;
type Table = &'static [(&'static str, Body)];

pub(crate) struct Builtin {
    /// A static method has no receiver, and a name such as `Vector2.from_angle`.
    pub(crate) name: &'static str,
    pub(crate) receiver: Option<Kind>,
    pub(crate) parameters: Vec<Type>,
    pub(crate) arity: RangeInclusive<usize>,
    pub(crate) returns: Type,
    pub(crate) run: Body,
    signature: &'static str,
}

/// They have the types of the signature. The accessors give zero for a missing optional argument.
#[derive(Clone, Copy)]
pub(crate) struct Arguments<'a> {
    pub(crate) this: Value,
    pub(crate) values: &'a [Value],
}

impl Arguments<'_> {
    fn get(self, at: usize) -> Value {
        self.values.get(at).copied().unwrap_or_default()
    }

    fn int(self, at: usize) -> i64 {
        self.int_or(at, 0)
    }

    fn int_or(self, at: usize, default: i64) -> i64 {
        self.get(at).int().unwrap_or(default)
    }

    fn float(self, at: usize) -> f64 {
        self.get(at).number().unwrap_or_default()
    }

    fn flag(self, at: usize, default: bool) -> bool {
        if let Value::Bool(it) = self.get(at) { it } else { default }
    }
}

fn boolean(it: bool) -> Outcome {
    Ok(Value::Bool(it))
}

fn int(it: i64) -> Outcome {
    Ok(Value::Int(it))
}

fn float(it: impl Into<f64>) -> Outcome {
    Ok(Value::Float(it.into()))
}

fn index(found: Option<usize>) -> Outcome {
    int(found.map_or(-1, |at| at as i64))
}

impl Builtin {
    fn new(receiver: Option<Kind>, (signature, run): (&'static str, Body)) -> Self {
        let ty = |name: &str| match name.trim_end_matches('?') {
            "" => Kind::Nil.into(),
            "Variant" => Type::ANY,
            "GDScript" => Plain::Script.into(),
            "Self" => receiver.map_or(Type::ANY, Type::from),
            "Item" => receiver.and_then(Kind::element).map_or(Type::ANY, Type::from),
            name => Kind::named(name).expect("a signature has only known types").into(),
        };
        let [name, list, result] = Vec::from_iter(signature.split(['(', ')']))[..] else {
            panic!("invalid signature {signature}")
        };
        let parameters = Vec::from_iter(list.split(", ").filter(|it| !matches!(*it, "" | "...")).map(ty));
        let most = if list.ends_with("...") { usize::MAX } else { parameters.len() };
        let arity = parameters.len() - list.matches('?').count()..=most;
        Self { name, receiver, parameters, arity, returns: ty(result.trim_start_matches(" -> ")), run, signature }
    }

    /// Whether a call with constant arguments is a constant.
    pub(crate) fn is_constant(&self) -> bool {
        let mut impure = random::FUNCTIONS.iter().chain(encoding::FUNCTIONS);
        let is_impure = impure.any(|(signature, _)| *signature == self.signature);
        self.receiver.is_none() && !self.returns.is(Kind::Nil) && !self.returns.is(Kind::Array) && !is_impure
    }
}

fn tables(receiver: Option<Kind>) -> &'static [Table] {
    match receiver {
        None => &[
            general::FUNCTIONS,
            texts::FUNCTIONS,
            math::FUNCTIONS,
            curves::FUNCTIONS,
            compounds::COLOR_FUNCTIONS,
            compounds::ROTATION_FUNCTIONS,
            compounds::VECTOR_FUNCTIONS,
            random::FUNCTIONS,
            encoding::FUNCTIONS,
        ],
        Some(Kind::Nil | Kind::Bool | Kind::Int | Kind::Float) => &[],
        Some(Kind::String | Kind::StringName) => {
            &[strings::METHODS, texts::METHODS, comparisons::METHODS, file_paths::METHODS, encoding::text::OF_STRINGS]
        }
        Some(Kind::Vector2) => &[
            vectors::OF_ALL,
            vectors::OF_FLOATS,
            vectors::OF_2D,
            Vec2::METHODS,
            Vec2::BEZIER_METHODS,
            compounds::OF_VECTOR2,
        ],
        Some(Kind::Vector3) => &[
            vectors::OF_ALL,
            vectors::OF_FLOATS,
            vectors::OF_3D,
            Vec3::METHODS,
            Vec3::BEZIER_METHODS,
            compounds::OF_VECTOR3,
        ],
        Some(Kind::Vector2i) => &[vectors::OF_ALL, Ints::<2>::METHODS, compounds::OF_VECTOR2I],
        Some(Kind::Vector3i) => &[vectors::OF_ALL, Ints::<3>::METHODS],
        Some(Kind::Compound(compound)) => compounds::methods(compound),
        Some(Kind::Object) => &[objects::OF_OBJECTS],
        Some(Kind::Callable) => &[objects::OF_CALLABLES],
        Some(Kind::Dictionary) => &[dictionaries::METHODS, encoding::hash::OF_CONTAINERS],
        Some(Kind::Array) => &[arrays::OF_ALL, arrays::OF_PLAIN, random::OF_ARRAYS, encoding::hash::OF_CONTAINERS],
        Some(Kind::Packed(Packed::Byte)) => {
            &[arrays::OF_ALL, arrays::OF_PACKED, encoding::bytes::OF_BYTES, encoding::text::OF_BYTES]
        }
        Some(Kind::Packed(_)) => &[arrays::OF_ALL, arrays::OF_PACKED, encoding::bytes::OF_OTHER_PACKED],
    }
}

/// Sorted by name.
pub(crate) static ALL: LazyLock<Vec<Builtin>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for receiver in KINDS.iter().map(|row| Some(row.0)).chain([None]) {
        all.extend(tables(receiver).concat().into_iter().map(|row| Builtin::new(receiver, row)));
    }
    all.sort_by_key(|builtin| builtin.name);
    all
});

pub(crate) fn named(name: &str) -> &'static [Builtin] {
    &ALL[ALL.partition_point(|it| it.name < name)..ALL.partition_point(|it| it.name <= name)]
}

pub(crate) fn find(receiver: Option<Kind>, name: &str) -> Option<&'static Builtin> {
    named(name).iter().find(|builtin| builtin.receiver == receiver)
}

/// Each supported function or method with its receiver, as in `substr(int, int?) -> String`.
pub fn signatures() -> impl Iterator<Item = (Option<Kind>, String)> {
    let name = |kind: Option<Kind>| kind.map_or("Variant".to_owned(), |kind| kind.to_string());
    ALL.iter().map(move |Builtin { receiver, signature, .. }| {
        (
            *receiver,
            signature.replace("Self", &name(*receiver)).replace("Item", &name(receiver.and_then(Kind::element))),
        )
    })
}

/// Godot would call its own function even if the script has one of this name.
pub(crate) fn is_missing_function(name: &str) -> bool {
    const NAMES: &str = "bytes_to_var_with_objects convert dict_to_inst error_string get_stack inst_to_dict \
        instance_from_id is_instance_id_valid load print_debug print_rich print_stack print_verbose \
        printraw rid_allocate_id rid_from_int64 type_exists var_to_bytes_with_objects weakref";
    NAMES.split(' ').any(|it| it == name)
}
