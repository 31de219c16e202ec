//! Writes GDScript: for every schema a script with a class for each message, and one with the refusal codes.
//!
//! What always holds for the generated code, and is proved against prost in `tests/`:
//!
//! - Whatever it writes, prost reads alike, and the other way round.
//! - Input that prost refuses gives `null`. No input stops a script.
//! - It passes `gdlint` and `gdformat`, and Godot has nothing to warn of. Names that Godot or its language has taken are
//!   changed: a message `Input` becomes `InputMessage`, a field `self` becomes `self_value`.
//!
//! Like [`crate::javascript`] it refuses maps, groups and proto2.

mod calls;
mod names;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use anyhow::{Context, Result, bail, ensure};
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, Syntax};

use self::names::{constant, free_field, free_type, free_value, snake};
use crate::schema::{Comments, Namespace};
use crate::tables::CodeLine;

/// The addon's scripts, relative to the root of the workspace.
pub const MESSAGES: &str = "clients/godot/addons/marchland/protocol/messages.gd";
/// See [`codes`].
pub const CODES: &str = "clients/godot/addons/marchland/codes.gd";
/// The messages of the demo world.
pub const DEMO: &str = "clients/godot/demo/frontier.gd";

/// Columns of a comment's text: with its indentation a line stays below the 100 that GDScript's style allows.
const COMMENT_COLUMNS: usize = 95;
/// The enum whose values become constants of the script itself, so that a game says `Frontier.GATHER`.
const ACTIONS: &str = "Action";

/// What a script is called, and its messages.
#[derive(Clone, Copy, Debug)]
pub struct Script<'a> {
    /// `class_name` of the script.
    pub class: &'a str,
    /// Whether every message gets the ending `Message`. Inner classes must not be called like a class of the game that they are
    /// part of: an addon, which is part of many, cannot know those.
    pub message_endings: bool,
    /// The command that writes the script, for its first line.
    pub command: &'a str,
}

/// A script with the messages and enums of a schema.
pub fn messages(namespace: &Namespace, script: Script<'_>) -> Result<String> {
    let mut types = BTreeMap::new();
    for message in &namespace.messages {
        ensure!(message.parent_file().syntax() == Syntax::Proto3, "{} is not proto3", namespace.path);
        let joined = free_type(&joined(message.full_name(), message.package_name()));
        let ending = if script.message_endings && !joined.ends_with("Message") { "Message" } else { "" };
        types.insert(message.full_name().to_owned(), format!("{joined}{ending}"));
    }
    let enums: Vec<_> = namespace
        .enums
        .iter()
        .map(|values| (free_type(&joined(values.full_name(), values.package_name())), values))
        .collect();
    let mut seen = BTreeSet::from([script.class]);
    for name in types.values().chain(enums.iter().map(|(name, _)| name)) {
        ensure!(seen.insert(name), "{}: two things would be called {name}", namespace.path);
    }

    let mut out = format!(
        "# Generated from {}: change that instead of this file.\n# `{}` writes it anew.\n\
         # gdlint: disable=max-file-lines,max-public-methods,function-arguments-number\n\
         class_name {}\nextends RefCounted\n",
        namespace.path, script.command, script.class
    );
    let about = format!(
        "The messages of {}.\n\nEvery message has [code]encode()[/code], and a static [code]decode(bytes)[/code] that returns \
         [code]null[/code] for bytes that are no such message. Of the members of a oneof, the one that is not \
         [code]null[/code] is set.",
        namespace.path.rsplit('/').next().unwrap_or(&namespace.path)
    );
    comment(&mut out, "", &about);
    let (constants, enums): (Vec<_>, Vec<_>) = enums.into_iter().partition(|(name, _)| name == ACTIONS);
    let actions = constants.first().map(|(_, values)| (*values).clone());
    for (name, values) in &enums {
        out.push('\n');
        write_enum(&mut out, name, values, &namespace.comments);
    }
    for (name, values) in &constants {
        out.push('\n');
        for value in values.values().filter(|value| value.number() != 0) {
            comment(&mut out, "", namespace.comments.of(value.path()));
            let _ = writeln!(out, "const {} := {}", free_value(&constant(name, value.name())), value.number());
        }
    }
    let emitters: Vec<_> = namespace
        .messages
        .iter()
        .map(|message| Emitter::new(message, &types, &namespace.comments))
        .collect::<Result<_>>()?;
    for call in &namespace.calls {
        let find = |message: &MessageDescriptor| {
            let found = emitters.iter().find(|emitter| emitter.message == message);
            found.with_context(|| format!("{}: {} is in another file", call.full_name(), message.full_name()))
        };
        calls::write(&mut out, call, actions.as_ref(), find(&call.input())?, find(&call.output())?)?;
    }
    for emitter in &emitters {
        out.push_str("\n\n");
        emitter.emit(&mut out)?;
    }
    Ok(out)
}

/// The script with the refusal codes and what they mean.
#[must_use]
pub fn codes(codes: &[CodeLine], command: &str) -> String {
    let mut out = format!(
        "# Generated from proto/src/codes.rs: change that instead of this file.\n# `{command}` writes it anew.\n\
         # gdlint: disable=max-line-length\nclass_name MarchlandCode\nextends RefCounted\n"
    );
    comment(&mut out, "", "Why the server refused something. [method meaning] says it in English.");
    out.push('\n');
    for code in codes {
        comment(&mut out, "", &code.meaning);
        let _ = writeln!(out, "const {} := {}", code_name(&code.name), code.number);
    }
    out.push_str("\nconst _MEANINGS: Dictionary[int, String] = {\n");
    for code in codes {
        let (name, meaning) = (code_name(&code.name), code.meaning.replace('\\', "\\\\").replace('"', "\\\""));
        // As gdformat has it: a tab counts for four columns.
        let columns = "    : \"\",".len() + name.len() + meaning.len();
        let blank = if columns > calls::COLUMNS { "\n\t" } else { " " };
        let _ = writeln!(out, "\t{name}:{blank}\"{meaning}\",");
    }
    out.push_str(
        "}\n\n\n## What a code means, in a sentence for logs and for developers.\nstatic func meaning(code: int) -> String:\n\
         \treturn _MEANINGS.get(code, \"The server refused with code %d.\" % code)\n",
    );
    out
}

/// `WrongState` is `WRONG_STATE`.
fn code_name(name: &str) -> String {
    free_value(&snake(name).to_uppercase())
}

/// `marchland.client.v1.Outer.Inner` is `OuterInner`.
fn joined(full_name: &str, package: &str) -> String {
    full_name.strip_prefix(package).unwrap_or(full_name).replace('.', "")
}

fn write_enum(out: &mut String, name: &str, values: &EnumDescriptor, comments: &Comments) {
    comment(out, "", comments.of(values.path()));
    let _ = writeln!(out, "enum {name} {{");
    for value in values.values() {
        comment(out, "\t", comments.of(value.path()));
        let _ = writeln!(out, "\t{} = {},", constant(values.name(), value.name()), value.number());
    }
    out.push_str("}\n");
}

/// A documentation comment: paragraphs are parted by empty lines. Nothing for an empty text.
fn comment(out: &mut String, indent: &str, text: &str) {
    if text.is_empty() {
        return;
    }
    for (i, paragraph) in text.split("\n\n").enumerate() {
        if i > 0 {
            let _ = writeln!(out, "{indent}##");
        }
        let mut line = String::new();
        for word in paragraph.split_whitespace() {
            if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > COMMENT_COLUMNS {
                let _ = writeln!(out, "{indent}## {line}");
                line.clear();
            }
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
        let _ = writeln!(out, "{indent}## {line}");
    }
}

/// One message becomes one class.
struct Emitter<'a> {
    message: &'a MessageDescriptor,
    types: &'a BTreeMap<String, String>,
    comments: &'a Comments,
    /// In order of their numbers, each with its name in GDScript.
    fields: Vec<(FieldDescriptor, String)>,
}

impl<'a> Emitter<'a> {
    fn new(
        message: &'a MessageDescriptor,
        types: &'a BTreeMap<String, String>,
        comments: &'a Comments,
    ) -> Result<Self> {
        let mut fields = Vec::new();
        let mut seen = BTreeSet::new();
        for field in message.fields() {
            ensure!(!field.is_map() && !field.is_group(), "{}: maps and groups are not supported", field.full_name());
            ensure!(field.number() < 1 << 28, "{}: the number is too large", field.full_name());
            let name = free_field(&snake(field.name()));
            ensure!(seen.insert(name.clone()), "{}: two fields would be called {name}", field.full_name());
            if is_marked(&field) {
                ensure!(
                    seen.insert(format!("has_{name}")),
                    "{}: two fields would be called has_{name}",
                    field.full_name()
                );
            }
            fields.push((field, name));
        }
        fields.sort_by_key(|(field, _)| field.number());
        Ok(Self { message, types, comments, fields })
    }

    fn emit(&self, out: &mut String) -> Result<()> {
        let class = self.class();
        comment(out, "", self.comments.of(self.message.path()));
        let _ = writeln!(out, "class {class}:\n\textends RefCounted");
        for (field, name) in &self.fields {
            comment(out, "\t", self.comments.of(field.path()));
            let _ = match field.kind() {
                _ if field.is_list() => writeln!(out, "\tvar {name}: Array[{}] = []", self.type_of(&field.kind())?),
                Kind::Message(_) => writeln!(out, "\tvar {name}: {}", self.type_of(&field.kind())?),
                kind => writeln!(out, "\tvar {name} := {}", default(&kind)),
            };
            if is_marked(field) {
                let _ = writeln!(out, "\t## Whether [member {name}] is set.\n\tvar has_{name} := false");
            }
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
        self.emit_write(out)?;
        out.push('\n');
        self.emit_read(out)
    }

    fn emit_write(&self, out: &mut String) -> Result<()> {
        out.push_str("\t## The message as bytes.\n\tfunc encode() -> PackedByteArray:\n");
        if self.fields.is_empty() {
            out.push_str("\t\treturn PackedByteArray()\n");
            return Ok(());
        }
        let [writer, element, packed] = ["writer", "element", "packed"].map(|name| self.local(name));
        let _ = writeln!(out, "\t\tvar {writer} := MarchlandWriter.new()");
        for (field, name) in &self.fields {
            let (wire, method) = wire(&field.kind());
            let tag = tag(field, wire);
            let write = |indent: &str, value: &str| match field.kind() {
                Kind::Message(_) => {
                    format!("{indent}{writer}.write_uint64({tag})\n{indent}{writer}.write_bytes({value}.encode())\n")
                }
                _ => format!("{indent}{writer}.write_uint64({tag})\n{indent}{writer}.write_{method}({value})\n"),
            };
            if field.is_list() && is_packable(&field.kind()) && field.is_packed() {
                let _ = write!(
                    out,
                    "\t\tif not {name}.is_empty():\n\t\t\tvar {packed} := MarchlandWriter.new()\n\
                     \t\t\tfor {element} in {name}:\n\t\t\t\t{packed}.write_{method}({element})\n\
                     \t\t\t{writer}.write_uint64({})\n\t\t\t{writer}.write_bytes({packed}.bytes)\n",
                    self::tag(field, 2)
                );
            } else if field.is_list() {
                let _ = write!(out, "\t\tfor {element} in {name}:\n{}", write("\t\t\t", &element));
            } else {
                let _ = write!(out, "\t\tif {}:\n{}", given(field, name), write("\t\t\t", name));
            }
        }
        let _ = writeln!(out, "\t\treturn {writer}.bytes");
        Ok(())
    }

    fn emit_read(&self, out: &mut String) -> Result<()> {
        let [reader, key, outer, element] = ["reader", "key", "outer", "element"].map(|name| self.local(name));
        let _ = write!(
            out,
            "\t## Takes over the fields that follow, as protobuf merges them.\n\
             \tfunc merge_from({reader}: MarchlandReader) -> void:\n\
             \t\twhile {reader}.position < {reader}.limit:\n\
             \t\t\tvar {key} := {reader}.read_key()\n"
        );
        let mut branch = "if";
        for (field, name) in &self.fields {
            let (wire, method) = wire(&field.kind());
            let _ = writeln!(out, "\t\t\t{branch} {key} == {}:", tag(field, wire));
            branch = "elif";
            match field.kind() {
                Kind::Message(_) => {
                    let inner = self.type_of(&field.kind())?;
                    let _ = writeln!(out, "\t\t\t\tvar {outer} := {reader}.enter()");
                    if field.is_list() {
                        let _ = write!(
                            out,
                            "\t\t\t\tvar {element} := {inner}.new()\n\t\t\t\t{element}.merge_from({reader})\n\
                             \t\t\t\t{name}.append({element})\n"
                        );
                    } else {
                        let _ = write!(
                            out,
                            "\t\t\t\tif {name} == null:\n\t\t\t\t\t{name} = {inner}.new()\n\
                             \t\t\t\t{name}.merge_from({reader})\n"
                        );
                    }
                    let _ = writeln!(out, "\t\t\t\t{reader}.leave({outer})");
                }
                _ if field.is_list() => {
                    let _ = writeln!(out, "\t\t\t\t{name}.append({reader}.read_{method}())");
                    if is_packable(&field.kind()) {
                        let _ = write!(
                            out,
                            "\t\t\telif {key} == {}:\n\t\t\t\tvar {outer} := {reader}.enter()\n\
                             \t\t\t\twhile {reader}.position < {reader}.limit:\n\
                             \t\t\t\t\t{name}.append({reader}.read_{method}())\n\
                             \t\t\t\t{reader}.leave({outer})\n",
                            self::tag(field, 2)
                        );
                    }
                }
                _ => {
                    let _ = writeln!(out, "\t\t\t\t{name} = {reader}.read_{method}()");
                }
            }
            if is_marked(field) {
                let _ = writeln!(out, "\t\t\t\thas_{name} = true");
            }
            for (other, other_name) in self.fields.iter().filter(|(other, _)| excludes(field, other)) {
                let _ = match other.kind() {
                    Kind::Message(_) => writeln!(out, "\t\t\t\t{other_name} = null"),
                    _ => writeln!(out, "\t\t\t\thas_{other_name} = false"),
                };
            }
        }
        let known = match (self.fields.first(), self.fields.last()) {
            (Some((first, _)), Some((last, _)))
                if (last.number() - first.number()) as usize + 1 == self.fields.len() =>
            {
                match first.number() {
                    low if low == last.number() => format!("{key} >> 3 == {low}"),
                    1 => format!("{key} >> 3 <= {}", last.number()),
                    low => format!("{key} >> 3 >= {low} and {key} >> 3 <= {}", last.number()),
                }
            }
            (Some(_), Some(_)) => {
                let numbers: Vec<_> = self.fields.iter().map(|(field, _)| field.number().to_string()).collect();
                format!("{key} >> 3 in [{}]", numbers.join(", "))
            }
            _ => "false".to_owned(),
        };
        if self.fields.is_empty() {
            let _ = writeln!(out, "\t\t\t{reader}.skip({key}, {known})");
        } else {
            let _ = writeln!(out, "\t\t\telse:\n\t\t\t\t{reader}.skip({key}, {known})");
        }
        Ok(())
    }

    /// A name for something inside a function that hides no field: Godot warns of that.
    fn local(&self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        while self.fields.iter().any(|(_, field)| *field == name) {
            name.push_str("_here");
        }
        name
    }

    /// What the class is called.
    fn class(&self) -> &str {
        &self.types[self.message.full_name()]
    }

    fn type_of(&self, kind: &Kind) -> Result<String> {
        Ok(match kind {
            Kind::Message(message) => match self.types.get(message.full_name()) {
                Some(name) => name.clone(),
                None => bail!("{} is in another file", message.full_name()),
            },
            Kind::Double | Kind::Float => "float".to_owned(),
            Kind::Bool => "bool".to_owned(),
            Kind::String => "String".to_owned(),
            Kind::Bytes => "PackedByteArray".to_owned(),
            _ => "int".to_owned(),
        })
    }
}

/// Whether a variable beside the field says that it is set. Messages need none: they are `null`.
fn is_marked(field: &FieldDescriptor) -> bool {
    field.supports_presence() && !field.is_list() && !matches!(field.kind(), Kind::Message(_))
}

/// Whether setting `field` unsets `other`: both are members of one oneof.
fn excludes(field: &FieldDescriptor, other: &FieldDescriptor) -> bool {
    field != other && field.containing_oneof().is_some_and(|oneof| oneof.fields().any(|member| member == *other))
}

fn is_packable(kind: &Kind) -> bool {
    !matches!(kind, Kind::String | Kind::Bytes | Kind::Message(_))
}

fn tag(field: &FieldDescriptor, wire: u32) -> u32 {
    field.number() << 3 | wire
}

/// Wire type, and how the methods of `MarchlandReader` and `MarchlandWriter` end.
fn wire(kind: &Kind) -> (u32, &'static str) {
    match kind {
        Kind::Double => (1, "double"),
        Kind::Float => (5, "float"),
        Kind::Int32 | Kind::Enum(_) => (0, "int32"),
        Kind::Int64 => (0, "int64"),
        Kind::Uint32 => (0, "uint32"),
        Kind::Uint64 => (0, "uint64"),
        Kind::Sint32 => (0, "sint32"),
        Kind::Sint64 => (0, "sint64"),
        Kind::Fixed32 => (5, "fixed32"),
        Kind::Fixed64 => (1, "fixed64"),
        Kind::Sfixed32 => (5, "sfixed32"),
        Kind::Sfixed64 => (1, "sfixed64"),
        Kind::Bool => (0, "bool"),
        Kind::String => (2, "string"),
        Kind::Bytes | Kind::Message(_) => (2, "bytes"),
    }
}

fn default(kind: &Kind) -> &'static str {
    match kind {
        Kind::Double | Kind::Float => "0.0",
        Kind::Bool => "false",
        Kind::String => "\"\"",
        Kind::Bytes => "PackedByteArray()",
        Kind::Message(_) => "null",
        _ => "0",
    }
}

/// An expression that is true when a field must be written.
fn given(field: &FieldDescriptor, name: &str) -> String {
    match field.kind() {
        _ if is_marked(field) => format!("has_{name}"),
        Kind::Message(_) => format!("{name} != null"),
        Kind::Bool => name.to_owned(),
        Kind::Double | Kind::Float => format!("{name} != 0.0"),
        Kind::String | Kind::Bytes => format!("not {name}.is_empty()"),
        _ => format!("{name} != 0"),
    }
}
