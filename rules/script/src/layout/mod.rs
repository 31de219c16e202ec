//! How a class is stored and sent. It has the encoding and the schema of the Rust type with the same fields.

mod classes;
mod enums;
mod naming;
mod options;
mod resources;
mod size;

use std::sync::{Arc, LazyLock, OnceLock};

use marchland::Bytes;
use marchland::schema::values::{Part, VALUE_TYPES, ValueType};
use marchland::schema::{self, Definition, Kind, Names, Scalar, Shape, Types};
use marchland_gdscript::{self as gd, ClassId};

pub(crate) use self::classes::Layouts;
pub(crate) use self::enums::Enum;
pub(crate) use self::options::component_options;

pub(crate) struct Layout {
    pub(crate) name: &'static str,
    pub(crate) names: Names,
    /// The stored names of the game's classes that it extends, the nearest first.
    pub(crate) bases: Vec<&'static str>,
    /// Where it is declared.
    pub(crate) path: &'static str,
    pub(crate) doc: String,
    pub(crate) kind: Kind,
    /// `None` if its values are not objects, like the parameters of a route.
    pub(crate) class: Option<ClassId>,
    /// `Resource`, if the class extends that.
    pub(crate) resource_base: Option<ClassId>,
    /// The index in an object of the first of `fields`. Those before it are the properties of `Resource`.
    pub(crate) first_index: u32,
    /// In the order of their indexes in an object.
    pub(crate) fields: Vec<Field>,
    /// Their positions, in the order of the fields' numbers.
    pub(crate) order: Vec<usize>,
    pub(crate) migration: Option<Migration>,
    pub(crate) version: u8,
    /// Whether it has no strings, lists or maps.
    pub(crate) is_fixed_size: bool,
    /// A built-in type can have hashes, which use all 64 bits.
    pub(crate) wraps_integers: bool,
}

/// How a class converts its previous version.
pub(crate) struct Migration {
    pub(crate) previous: Arc<Layout>,
    /// The class whose `migrate` does it.
    pub(crate) class: ClassId,
    pub(crate) code_hash: u64,
}

pub(crate) struct Field {
    /// As the schema has it.
    pub(crate) name: String,
    pub(crate) doc: String,
    pub(crate) number: u32,
    pub(crate) bar: Option<f64>,
    pub(crate) form: Form,
    pub(crate) ty: gd::Type,
    /// The encoded value that it has while it is absent. With one, it is always written.
    pub(crate) default: Option<Vec<u8>>,
    /// The same for a stored value, if earlier rules had another initial value.
    pub(crate) blank: OnceLock<Bytes>,
    /// Set for a container that writes [`EMPTY_MARK`](marchland::wire::EMPTY_MARK).
    pub(crate) marks_empty: OnceLock<()>,
    /// For a container, an object or an optional value: its initial value with its keys, if that is not empty.
    pub(crate) initial: Vec<u8>,
    pub(crate) has_setter: bool,
}

#[derive(Clone)]
pub(crate) enum Form {
    One(Item),
    Optional(Item),
    List(Item),
    /// The keys and the values.
    Map(Item, Item),
}

#[derive(Clone)]
pub(crate) enum Item {
    Scalar(Scalar),
    Enum(Arc<Enum>),
    /// A vector, or another [value type](ValueType) such as `Color`.
    Vector(gd::Kind),
    Message(Arc<Layout>),
}

impl Field {
    pub(crate) fn new(name: &str, number: u32, form: Form, ty: gd::Type) -> Self {
        Self {
            name: name.to_owned(),
            doc: String::new(),
            number,
            bar: None,
            form,
            ty,
            default: None,
            blank: OnceLock::new(),
            marks_empty: OnceLock::new(),
            initial: Vec::new(),
            has_setter: false,
        }
    }

    /// Optional values count too.
    pub(crate) fn is_container(&self) -> bool {
        !matches!(self.form, Form::One(_))
    }

    /// Whether a client that leaves a zero out would be misunderstood.
    fn has_other_default(&self) -> bool {
        let can_be_zero = match &self.form {
            Form::One(Item::Scalar(_)) => true,
            Form::One(Item::Enum(it)) => it.has(0),
            Form::One(Item::Vector(_) | Item::Message(_)) | Form::Optional(_) | Form::List(_) | Form::Map(..) => false,
        };
        can_be_zero && self.default.as_ref().is_some_and(|bytes| bytes.iter().any(|byte| *byte != 0))
    }
}

impl Layout {
    /// A struct without a class, a migration or a doc comment.
    pub(crate) fn new(name: &'static str, path: &'static str, fields: Vec<Field>) -> Self {
        let mut order = Vec::from_iter(0..fields.len());
        order.sort_by_key(|at| fields[*at].number);
        let is_fixed_size = fields.iter().all(|field| match &field.form {
            Form::One(item) | Form::Optional(item) => item.is_fixed_size(),
            Form::List(_) | Form::Map(..) => false,
        });
        Self {
            name,
            names: Names::plain(name),
            bases: Vec::new(),
            path,
            doc: String::new(),
            kind: Kind::Struct,
            class: None,
            resource_base: None,
            first_index: 0,
            fields,
            order,
            migration: None,
            version: 1,
            is_fixed_size,
            wraps_integers: false,
        }
    }

    /// The index of each field in an object.
    pub(crate) fn indexes(&self) -> std::ops::Range<u32> {
        self.first_index..self.first_index + self.fields.len() as u32
    }

    pub(crate) fn describe(&self, types: &mut Types) -> schema::Type {
        self.describe_as(self.name, types)
    }

    fn describe_as(&self, name: &str, types: &mut Types) -> schema::Type {
        types.define_described(name, self.path, self.version, |types| {
            if self.is_scripted() {
                self.note_scripted(name, types);
            }
            let fields = self.fields.iter().map(|field| schema::Field {
                name: field.name.clone(),
                spelling: (!self.wraps_integers && field.name.contains(char::is_uppercase)).then(|| field.name.clone()),
                number: field.number.into(),
                doc: field.doc.clone(),
                ty: field.form.describe(types),
                // An object needs an initial value only so as not to be optional, which in Rust needs no `default`.
                default: field.default.is_some() && !matches!(field.form, Form::One(Item::Message(_))),
                bar: field.bar,
            });
            Definition { doc: self.doc.clone(), kind: self.kind, fields: fields.collect() }
        })
    }

    /// Whether it is that of a game's own class.
    pub(crate) fn is_scripted(&self) -> bool {
        self.class.is_some() && !self.wraps_integers
    }

    /// What a publish must know about a script's class, besides its fields.
    fn note_scripted(&self, name: &str, types: &mut Types) {
        types.note_names(name, self.names);
        types.note_bases(name, &self.bases);
        for field in &self.fields {
            let initial =
                if field.is_container() { &field.initial } else { field.default.as_deref().unwrap_or_default() };
            types.note_blank(name, &field.name, initial);
            if field.marks_empty.get().is_some() {
                types.note_marked(name, &field.name);
            }
            if !field.initial.is_empty() {
                types.note_initial(name, &field.name, &field.initial);
            }
        }
        if let Some(migration) = &self.migration {
            types.note_migration(name, migration.code_hash);
        }
    }

    /// Oldest first.
    pub(crate) fn earlier_versions(&self) -> Vec<Shape> {
        let Some(Migration { previous, .. }) = &self.migration else { return Vec::new() };
        let types = Types::describing(|types| _ = previous.describe(types));
        let mut versions = previous.earlier_versions();
        versions.push(Shape { root: previous.name.to_owned(), types: types.without_hints() });
        versions
    }

    /// The name of a field, here or in a part, that cannot be in a request.
    pub(crate) fn field_with_other_default(&self) -> Option<String> {
        let mut seen = Vec::new();
        let mut left = vec![self];
        while let Some(layout) = left.pop() {
            if let Some(field) = layout.fields.iter().find(|field| field.has_other_default()) {
                return Some(format!("{}.{}", layout.name, field.name));
            }
            for field in &layout.fields {
                if let Item::Message(part) = field.form.item()
                    && !seen.contains(&part.path)
                {
                    seen.push(part.path);
                    left.push(part);
                }
            }
        }
        None
    }
}

impl Form {
    pub(crate) fn item(&self) -> &Item {
        let (Self::One(item) | Self::Optional(item) | Self::List(item) | Self::Map(_, item)) = self;
        item
    }

    fn describe(&self, types: &mut Types) -> schema::Type {
        let item = self.item().describe(types);
        match self {
            Self::One(_) => item,
            Self::Optional(_) => schema::Type::Optional(item.into()),
            Self::List(_) => schema::Type::List(item.into()),
            Self::Map(key, _) => schema::Type::Map(key.describe(types).into(), item.into()),
        }
    }
}

impl Item {
    fn is_fixed_size(&self) -> bool {
        match self {
            Self::Scalar(scalar) => !matches!(scalar, Scalar::String | Scalar::Bytes),
            Self::Enum(_) | Self::Vector(_) => true,
            Self::Message(layout) => layout.is_fixed_size,
        }
    }

    fn describe(&self, types: &mut Types) -> schema::Type {
        match self {
            Self::Scalar(scalar) => schema::Type::Scalar(*scalar),
            Self::Enum(it) => it.describe(types),
            Self::Vector(kind) => value_type(*kind).layout.describe(types),
            Self::Message(layout) => layout.describe_as(types.name_of_part(layout.name, layout.names), types),
        }
    }
}

/// A vector or a similar type, as the language and as a schema know it.
pub(crate) struct ValueLayout {
    kind: gd::Kind,
    pub(crate) described: &'static ValueType,
    pub(crate) layout: Layout,
}

/// `kind` must have components.
pub(crate) fn value_type(kind: gd::Kind) -> &'static ValueLayout {
    static ALL: LazyLock<Vec<ValueLayout>> = LazyLock::new(|| VALUE_TYPES.iter().map(ValueLayout::new).collect());
    ALL.iter().find(|it| it.kind == kind).expect("each kind with components has a value type")
}

impl ValueLayout {
    fn new(described: &'static ValueType) -> Self {
        let kind_of = |it: &ValueType| gd::Kind::named(it.godot).expect("the language has each value type");
        let fields = described.fields.iter().map(|&(name, number, part)| {
            let (item, kind) = match part {
                Part::Float => (Item::Scalar(Scalar::F32), gd::Kind::Float),
                Part::Int => (Item::Scalar(Scalar::I32), gd::Kind::Int),
                Part::Of(it) => (Item::Vector(kind_of(it)), kind_of(it)),
            };
            Field::new(name, number, Form::One(item), kind.into())
        });
        let layout = Layout::new(described.name, described.name, fields.collect());
        Self { kind: kind_of(described), described, layout: Layout { doc: described.doc.to_owned(), ..layout } }
    }
}
