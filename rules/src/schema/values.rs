//! Godot's value types, such as vectors and colors. Each is a struct in a schema, and is recognised by its name and its
//! fields, so a client that does not know it reads it like any other struct.

use serde_json::Value as Json;

use super::{Kind, Scalar, Type, Types};

/// One of [`VALUE_TYPES`].
#[derive(Debug)]
pub struct ValueType {
    /// In a schema.
    pub name: &'static str,
    /// In GDScript.
    pub godot: &'static str,
    /// For its definition.
    pub doc: &'static str,
    /// The names, numbers and types of its fields.
    pub fields: &'static [(&'static str, u32, Part)],
}

/// The type of a field of a [`ValueType`].
#[derive(Clone, Copy, Debug)]
pub enum Part {
    /// An `f32`.
    Float,
    /// An `i32`.
    Int,
    /// A smaller value type.
    Of(&'static ValueType),
}

use Part::{Float, Int, Of};

const fn undocumented(name: &'static str, fields: &'static [(&'static str, u32, Part)]) -> ValueType {
    ValueType { name, godot: name, doc: "", fields }
}

const VEC2: ValueType = ValueType {
    name: "Vec2",
    godot: "Vector2",
    doc: "Metres east and south.",
    fields: &[("x", 1, Float), ("y", 2, Float)],
};
/// As for `Vec3` in Rust, the height has the last number.
const VEC3: ValueType = ValueType {
    name: "Vec3",
    godot: "Vector3",
    doc: "Metres east, up and south.",
    fields: &[("x", 1, Float), ("y", 3, Float), ("z", 2, Float)],
};
const VEC2I: ValueType = ValueType { godot: "Vector2i", ..undocumented("Vec2i", &[("x", 1, Int), ("y", 2, Int)]) };
const VEC3I: ValueType =
    ValueType { godot: "Vector3i", ..undocumented("Vec3i", &[("x", 1, Int), ("y", 3, Int), ("z", 2, Int)]) };
const FOUR_FLOATS: &[(&str, u32, Part)] = &[("x", 1, Float), ("y", 2, Float), ("z", 3, Float), ("w", 4, Float)];
const COLOR: ValueType = undocumented("Color", &[("r", 1, Float), ("g", 2, Float), ("b", 3, Float), ("a", 4, Float)]);
const BASIS: ValueType = undocumented("Basis", &[("x", 1, Of(&VEC3)), ("y", 2, Of(&VEC3)), ("z", 3, Of(&VEC3))]);
const TRANSFORM_3D: ValueType = undocumented("Transform3D", &[("basis", 1, Of(&BASIS)), ("origin", 2, Of(&VEC3))]);

/// Stored worlds contain these definitions, so they cannot change. A type comes after its parts.
pub static VALUE_TYPES: [ValueType; 15] = [
    VEC2,
    VEC3,
    VEC2I,
    VEC3I,
    COLOR,
    undocumented("Rect2", &[("position", 1, Of(&VEC2)), ("size", 2, Of(&VEC2))]),
    undocumented("Rect2i", &[("position", 1, Of(&VEC2I)), ("size", 2, Of(&VEC2I))]),
    undocumented("AABB", &[("position", 1, Of(&VEC3)), ("size", 2, Of(&VEC3))]),
    undocumented("Quaternion", FOUR_FLOATS),
    undocumented("Vector4", FOUR_FLOATS),
    undocumented("Vector4i", &[("x", 1, Int), ("y", 2, Int), ("z", 3, Int), ("w", 4, Int)]),
    undocumented("Plane", &[("normal", 1, Of(&VEC3)), ("d", 2, Float)]),
    undocumented("Transform2D", &[("x", 1, Of(&VEC2)), ("y", 2, Of(&VEC2)), ("origin", 3, Of(&VEC2))]),
    BASIS,
    TRANSFORM_3D,
];

impl Types {
    /// The value type that has this name, unless the game has defined the name otherwise.
    #[must_use]
    pub fn value_type(&self, name: &str) -> Option<&'static ValueType> {
        let known = VALUE_TYPES.iter().find(|it| it.name == name)?;
        let definition = self.definitions.get(name)?;
        let is_same = definition.kind == Kind::Struct
            && definition.fields.len() == known.fields.len()
            && definition.fields.iter().zip(known.fields).all(|(field, (name, number, part))| {
                field.name == *name && field.number == i64::from(*number) && self.is_part(&field.ty, *part)
            });
        is_same.then_some(known)
    }

    fn is_part(&self, ty: &Type, part: Part) -> bool {
        match part {
            Float => *ty == Type::Scalar(Scalar::F32),
            Int => *ty == Type::Scalar(Scalar::I32),
            Of(it) => matches!(ty, Type::Named(name) if name == it.name && self.value_type(name).is_some()),
        }
    }
}

impl Part {
    /// How many numbers it has.
    #[must_use]
    pub fn components(self) -> usize {
        match self {
            Float | Int => 1,
            Of(it) => it.components(),
        }
    }
}

impl ValueType {
    /// How many numbers it has, with those of its parts.
    #[must_use]
    pub fn components(&self) -> usize {
        self.fields.iter().map(|(_, _, part)| part.components()).sum()
    }

    /// Whether all its fields are numbers. Only such a type can be the key of a map.
    #[must_use]
    pub fn is_flat(&self) -> bool {
        self.components() == self.fields.len()
    }

    /// Converts between the order of its fields and that of Godot's files. The fields of a basis are its columns, but
    /// files have its rows.
    pub fn transpose<T>(&self, components: &mut [T]) {
        if [BASIS.name, TRANSFORM_3D.name].contains(&self.name) {
            for (row, column) in [(0, 1), (0, 2), (1, 2)] {
                components.swap(3 * row + column, 3 * column + row);
            }
        }
    }

    /// The object that a shorter form stands for: `[1, 2]`, `"1, 2"`, `"(1, 2)"`, `"Vector2(1, 2)"` or `"#ff8000"`.
    pub(super) fn expand(&self, json: &Json) -> Option<Json> {
        let mut components = match json {
            Json::Object(_) => return Some(json.clone()),
            Json::Array(components) => components.clone(),
            Json::String(text) if text.starts_with(['[', '{']) => {
                return self.expand(&serde_json::from_str(text).ok()?);
            }
            Json::String(text) => self.split(text.trim())?,
            Json::Null | Json::Bool(_) | Json::Number(_) => return None,
        };
        if self.name == COLOR.name && components.len() == 3 {
            components.push(1.into());
        }
        if components.len() != self.components() {
            return None;
        }
        self.transpose(&mut components);
        Some(self.object(&mut components.into_iter()))
    }

    fn split(&self, text: &str) -> Option<Vec<Json>> {
        if self.name == COLOR.name && !text.contains(',') {
            return html_color(text);
        }
        let text = text.strip_prefix(self.godot).unwrap_or(text);
        let numbers = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(text);
        Some(numbers.split(',').map(|number| number.trim().into()).collect())
    }

    fn object(&self, components: &mut impl Iterator<Item = Json>) -> Json {
        let field = |(name, _, part): &(&'static str, u32, Part)| match part {
            Float | Int => (*name, components.next().unwrap_or_default()),
            Of(it) => (*name, it.object(components)),
        };
        self.fields.iter().map(field).collect()
    }

    /// A flat value as Godot prints it, such as `(3, 4)`.
    pub(super) fn text(&self, object: &Json) -> String {
        let numbers = Vec::from_iter(self.fields.iter().map(|(name, ..)| object[name].to_string()));
        format!("({})", numbers.join(", "))
    }

    /// For an error.
    pub(super) fn forms(&self) -> String {
        let code = if self.name == COLOR.name { "a code such as #ff8000, " } else { "" };
        let names = Vec::from_iter(self.fields.iter().map(|(name, ..)| *name)).join(", ");
        format!("{code}{} numbers with commas between them, or an object with {names}", self.components())
    }
}

/// The channels of `#rgb`, `#rgba`, `#rrggbb` or `#rrggbbaa`.
fn html_color(text: &str) -> Option<Vec<Json>> {
    const RADIX: u32 = 16;
    let digits = text.strip_prefix('#')?.chars().map(|digit| digit.to_digit(RADIX)).collect::<Option<Vec<_>>>()?;
    let (width, full) = match digits.len() {
        3 | 4 => (1, 15.0),
        6 | 8 => (2, 255.0),
        _ => return None,
    };
    let channel = |digits: &[u32]| digits.iter().fold(0, |sum, digit| sum * RADIX + digit) as f32 / full;
    Some(digits.chunks(width).map(|digits| channel(digits).into()).collect())
}
