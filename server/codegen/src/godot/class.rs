//! One protobuf message as a GDScript class with `encode`, `decode` and `merge_from`.

use std::fmt::Write;

use super::{COLUMNS, comment};

/// A message, with names that are already valid and distinct in GDScript.
pub(super) struct Class {
    pub(super) name: String,
    pub(super) doc: String,
    pub(super) fields: Vec<Field>,
    pub(super) base: Option<Base>,
}

/// The generated class that another one extends.
pub(super) struct Base {
    pub(super) name: String,
    /// How many of the first fields it declares.
    pub(super) fields: usize,
}

pub(super) struct Field {
    pub(super) name: String,
    pub(super) number: u32,
    pub(super) doc: String,
    pub(super) value: Value,
    pub(super) label: Label,
}

/// The type of a field, or of its elements.
pub(super) enum Value {
    /// `method` is the ending of the methods of `MarchlandReader` and `MarchlandWriter`.
    Integer {
        wire: u32,
        method: &'static str,
    },
    Float,
    Double,
    Bool,
    String,
    Bytes,
    /// One of Godot's own types, such as `Vector2`. `initial` is an expression.
    BuiltIn {
        name: &'static str,
        method: String,
        initial: String,
    },
    /// `zero` is the constant with the number 0, if it has one.
    Enum {
        name: String,
        zero: Option<String>,
    },
    Message(String),
}

/// How many values a field has, and when it is written.
#[derive(PartialEq, Eq)]
pub(super) enum Label {
    /// One value, left out if it is zero. A message is never `null`.
    Plain,
    /// A message is `null` when absent, and any other value has a `has_` marker. Members of a oneof exclude each other.
    Optional {
        oneof: Option<String>,
    },
    /// One of the messages of which the class always holds exactly one. `constant` is its name in the enum `Which`.
    Variant {
        constant: String,
    },
    List {
        packed: bool,
    },
    /// `key` is the type of the keys, and `entry` is a class with the fields `key` and `value`.
    Map {
        key: String,
        entry: String,
    },
}

impl Value {
    /// The wire type, the ending of the reader's and writer's methods, the GDScript type and its zero value.
    fn parts(&self) -> (u32, &str, &str, &str) {
        match self {
            Self::Integer { wire, method } => (*wire, method, "int", "0"),
            Self::Float => (5, "float", "float", "0.0"),
            Self::Double => (1, "double", "float", "0.0"),
            Self::Bool => (0, "bool", "bool", "false"),
            Self::String => (2, "string", "String", "\"\""),
            Self::Bytes => (2, "bytes", "PackedByteArray", "PackedByteArray()"),
            Self::BuiltIn { name, method, initial } => (2, method, name, initial),
            Self::Enum { name, zero } => (0, "int64", name, zero.as_deref().unwrap_or("0")),
            Self::Message(name) => (2, "bytes", name, "null"),
        }
    }

    pub(super) fn ty(&self) -> &str {
        self.parts().2
    }

    fn is_message(&self) -> bool {
        matches!(self, Self::Message(_))
    }

    fn is_packable(&self) -> bool {
        self.parts().0 != 2
    }

    /// An expression that reads it. Messages have none.
    fn read(&self, reader: &str) -> String {
        let cast = if let Self::Enum { name, .. } = self { format!(" as {name}") } else { String::new() };
        format!("{reader}.read_{}(){cast}", self.parts().1)
    }
}

impl Field {
    pub(super) fn ty(&self) -> String {
        let value = self.value.ty();
        match &self.label {
            Label::List { .. } => format!("Array[{value}]"),
            Label::Map { key, .. } => format!("Dictionary[{key}, {value}]"),
            Label::Plain | Label::Optional { .. } | Label::Variant { .. } => value.to_owned(),
        }
    }

    /// The variable that says whether the field is set, if it has one.
    pub(super) fn marker(&self) -> Option<String> {
        let is_marked = matches!(self.label, Label::Optional { .. }) && !self.value.is_message();
        is_marked.then(|| format!("has_{}", self.name))
    }

    /// Indents the declaration of a variable that has its type and no initial value. Godot warns of one whose enum has
    /// no zero.
    pub(super) fn annotated(&self, declaration: &str) -> String {
        const IGNORED: &str = "@warning_ignore(\"enum_variable_without_default\")";
        let is_single = matches!(self.label, Label::Plain | Label::Optional { .. });
        if !is_single || !matches!(self.value, Value::Enum { zero: None, .. }) {
            return format!("\t{declaration}");
        }
        // As `gdformat` writes it.
        let fits = format!("    {IGNORED} {declaration}").len() <= COLUMNS;
        format!("\t{IGNORED}{}{declaration}", if fits { " " } else { "\n\t" })
    }

    fn tag(&self, wire: u32) -> u32 {
        self.number << 3 | wire
    }

    /// Whether setting this field unsets `other`.
    fn excludes(&self, other: &Self) -> bool {
        let is_member = matches!(self.label, Label::Optional { oneof: Some(_) });
        is_member && self.number != other.number && self.label == other.label
    }

    fn declare(&self, out: &mut String, is_first: bool) {
        let (name, ty, zero) = (&self.name, self.ty(), self.value.parts().3);
        comment(out, "\t", &self.doc);
        let _ = match &self.label {
            Label::List { .. } => writeln!(out, "\tvar {name}: {ty} = []"),
            Label::Map { .. } => writeln!(out, "\tvar {name}: {ty} = {{}}"),
            Label::Variant { constant } => writeln!(
                out,
                "\tvar {name}{}:\n\t\tget:\n\t\t\tif which != Which.{constant}:\n\t\t\t\treturn null\n\
                 \t\t\treturn {name}\n\t\tset(chosen):\n\t\t\t{name} = chosen\n\t\t\twhich = Which.{constant}",
                if is_first { format!(" := {ty}.new()") } else { format!(": {ty}") }
            ),
            Label::Optional { .. } if self.value.is_message() => writeln!(out, "\tvar {name}: {ty}"),
            Label::Plain | Label::Optional { .. } => match &self.value {
                Value::Message(_) => writeln!(out, "\tvar {name} := {ty}.new()"),
                Value::Enum { zero: None, .. } => writeln!(out, "{}", self.annotated(&format!("var {name}: {ty}"))),
                Value::Enum { .. } => writeln!(out, "\tvar {name} := {ty}.{zero}"),
                _ => writeln!(out, "\tvar {name} := {zero}"),
            },
        };
        if let Some(marker) = self.marker() {
            let _ = writeln!(out, "\t## Whether [member {name}] is set.\n\tvar {marker} := false");
        }
    }

    /// The condition under which a single value is written. `None`: always.
    fn given(&self) -> Option<String> {
        let name = &self.name;
        self.marker().or_else(|| match &self.value {
            Value::Message(_) => Some(format!("{name} != null")),
            Value::Bool => Some(name.clone()),
            Value::String | Value::Bytes => Some(format!("not {name}.is_empty()")),
            Value::Float | Value::Double => Some(format!("{name} != 0.0")),
            Value::Integer { .. } | Value::Enum { .. } => Some(format!("{name} != 0")),
            Value::BuiltIn { .. } => None,
        })
    }
}

impl Class {
    pub(super) fn emit(&self, out: &mut String) {
        let class = &self.name;
        out.push_str("\n\n");
        comment(out, "", &self.doc);
        let (base, inherited) = self.base.as_ref().map_or(("RefCounted", 0), |base| (&base.name, base.fields));
        let _ = writeln!(out, "class {class}:\n\textends {base}");
        if let Some(first) = self.variants().next() {
            out.push_str("\tenum Which {\n");
            for constant in self.variants() {
                let _ = writeln!(out, "\t\t{constant},");
            }
            let _ = writeln!(
                out,
                "\t}}\n\t## The variant that is not [code]null[/code]. Assigning to a variant changes it.\n\
                 \tvar which := Which.{first}"
            );
        }
        for (at, field) in self.fields.iter().enumerate().skip(inherited) {
            field.declare(out, at == 0);
        }
        let [bytes, reader, read] = ["bytes", "reader", "read"].map(|name| self.local(name));
        let _ = writeln!(
            out,
            "\n\t## Reads a message; [code]null[/code] if the bytes are none.\n\
             \tstatic func decode({bytes}: PackedByteArray) -> {class}:\n\
             \t\tvar {reader} := MarchlandReader.new({bytes})\n\
             \t\tvar {read} := {class}.new()\n\
             \t\t{read}.merge_from({reader})\n\
             \t\treturn null if {reader}.failed else {read}\n"
        );
        self.emit_write(out);
        out.push('\n');
        self.emit_read(out);
    }

    /// Whether its first variables are those of another class.
    pub(super) fn starts_with(&self, other: &Self) -> bool {
        let declared = |field: &Field| (field.name.clone(), field.ty(), field.marker());
        self.fields.iter().take(other.fields.len()).map(declared).eq(other.fields.iter().map(declared))
    }

    /// The constants of the enum `Which`.
    pub(super) fn variants(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().filter_map(|field| match &field.label {
            Label::Variant { constant } => Some(constant.as_str()),
            _ => None,
        })
    }

    fn emit_write(&self, out: &mut String) {
        out.push_str("\t## The message as bytes.\n\tfunc encode() -> PackedByteArray:\n");
        if self.fields.is_empty() {
            out.push_str("\t\treturn PackedByteArray()\n");
            return;
        }
        let [writer, element, packed, pair] = ["writer", "element", "packed", "pair"].map(|name| self.local(name));
        let _ = writeln!(out, "\t\tvar {writer} := MarchlandWriter.new()");
        for field in &self.fields {
            let (name, (wire, method, ..)) = (&field.name, field.value.parts());
            let put = |indent: &str, wire: u32, method: &str, value: &str| {
                let tag = field.tag(wire);
                format!("{indent}{writer}.write_uint64({tag})\n{indent}{writer}.write_{method}({value})\n")
            };
            let encode = if field.value.is_message() { ".encode()" } else { "" };
            let one = |indent: &str, value: &str| put(indent, wire, method, &format!("{value}{encode}"));
            let _ = match (&field.label, field.given()) {
                (Label::List { packed: true }, _) if field.value.is_packable() => write!(
                    out,
                    "\t\tif not {name}.is_empty():\n\t\t\tvar {packed} := MarchlandWriter.new()\n\
                     \t\t\tfor {element} in {name}:\n\t\t\t\t{packed}.write_{method}({element})\n{}",
                    put("\t\t\t", 2, "bytes", &format!("{packed}.bytes"))
                ),
                (Label::List { .. }, _) => write!(out, "\t\tfor {element} in {name}:\n{}", one("\t\t\t", &element)),
                (Label::Map { entry, .. }, _) => write!(
                    out,
                    "\t\tfor {element} in {name}:\n\t\t\tvar {pair} := {entry}.new()\n\t\t\t{pair}.key = {element}\n\
                     \t\t\t{pair}.value = {name}[{element}]\n{}",
                    put("\t\t\t", 2, "bytes", &format!("{pair}.encode()"))
                ),
                (_, Some(given)) => write!(out, "\t\tif {given}:\n{}", one("\t\t\t", name)),
                (_, None) => write!(out, "{}", one("\t\t", name)),
            };
        }
        let _ = writeln!(out, "\t\treturn {writer}.bytes");
    }

    fn emit_read(&self, out: &mut String) {
        let [reader, key] = ["reader", "key"].map(|name| self.local(name));
        let _ = write!(
            out,
            "\t## Takes over the fields that follow, as protobuf merges them.\n\
             \tfunc merge_from({reader}: MarchlandReader) -> void:\n\
             \t\twhile {reader}.position < {reader}.limit:\n\
             \t\t\tvar {key} := {reader}.read_key()\n"
        );
        for (at, field) in self.fields.iter().enumerate() {
            let wire = if matches!(field.label, Label::Map { .. }) { 2 } else { field.value.parts().0 };
            let _ = writeln!(out, "\t\t\t{} {key} == {}:", if at == 0 { "if" } else { "elif" }, field.tag(wire));
            self.emit_read_field(out, field);
        }
        let numbers: Vec<_> = self.fields.iter().map(|field| field.number).collect();
        let listed = || numbers.iter().map(u32::to_string).collect::<Vec<_>>();
        let known = match (numbers.iter().min().copied(), numbers.iter().max().copied()) {
            (Some(low), Some(high)) if (high - low) as usize + 1 == numbers.len() => match low {
                _ if low == high => format!("{key} >> 3 == {low}"),
                1 => format!("{key} >> 3 <= {high}"),
                _ => format!("{key} >> 3 >= {low} and {key} >> 3 <= {high}"),
            },
            (Some(_), Some(_)) => format!("{key} >> 3 in [{}]", listed().join(", ")),
            _ => {
                let _ = writeln!(out, "\t\t\t{reader}.skip({key}, false)");
                return;
            }
        };
        let skip = format!("{reader}.skip({key}, {known})");
        let _ = if 4 * 4 + skip.len() <= COLUMNS {
            writeln!(out, "\t\t\telse:\n\t\t\t\t{skip}")
        } else {
            let list = self.local("known");
            writeln!(
                out,
                "\t\t\telse:\n\t\t\t\tvar {list}: Array[int] = [\n\t\t\t\t\t{},\n\t\t\t\t]\n\
                 \t\t\t\t{reader}.skip({key}, {key} >> 3 in {list})",
                listed().join(",\n\t\t\t\t\t")
            )
        };
    }

    fn emit_read_field(&self, out: &mut String, field: &Field) {
        let [reader, key, outer, element] = ["reader", "key", "outer", "element"].map(|name| self.local(name));
        let (name, read) = (&field.name, field.value.read(&reader));
        let within =
            |lines: &str| format!("\t\t\t\tvar {outer} := {reader}.enter()\n{lines}\t\t\t\t{reader}.leave({outer})\n");
        let element_of = |class: &str, keep: &str| {
            within(&format!(
                "\t\t\t\tvar {element} := {class}.new()\n\t\t\t\t{element}.merge_from({reader})\n\t\t\t\t{keep}\n"
            ))
        };
        out.push_str(&match (&field.label, &field.value) {
            (Label::Map { entry, .. }, _) => element_of(entry, &format!("{name}[{element}.key] = {element}.value")),
            (Label::List { .. }, Value::Message(class)) => element_of(class, &format!("{name}.append({element})")),
            (Label::List { .. }, value) if value.is_packable() => format!(
                "\t\t\t\t{name}.append({read})\n\t\t\telif {key} == {}:\n{}",
                field.tag(2),
                within(&format!(
                    "\t\t\t\twhile {reader}.position < {reader}.limit:\n\t\t\t\t\t{name}.append({read})\n"
                ))
            ),
            (Label::List { .. }, _) => format!("\t\t\t\t{name}.append({read})\n"),
            (_, Value::Message(class)) => within(&format!(
                "\t\t\t\tif {name} == null:\n\t\t\t\t\t{name} = {class}.new()\n\t\t\t\t{name}.merge_from({reader})\n"
            )),
            _ => format!("\t\t\t\t{name} = {read}\n"),
        });
        if let Some(marker) = field.marker() {
            let _ = writeln!(out, "\t\t\t\t{marker} = true");
        }
        for other in self.fields.iter().filter(|other| field.excludes(other)) {
            let _ = match other.marker() {
                Some(marker) => writeln!(out, "\t\t\t\t{marker} = false"),
                None => writeln!(out, "\t\t\t\t{} = null", other.name),
            };
        }
    }

    /// A name for a local variable that hides no field, because Godot warns of that.
    pub(super) fn local(&self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        while self.fields.iter().any(|field| field.name == name) {
            name.push_str("_here");
        }
        name
    }
}
