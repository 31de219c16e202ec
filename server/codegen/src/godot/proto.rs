//! GDScript from `.proto` files, and the script with the refusal codes. Maps, groups and proto2 are refused.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use anyhow::{Context, Result, ensure};
use prost_reflect::{EnumDescriptor, Kind, MessageDescriptor, Syntax};

use super::class::{Class, Field, Label, Value};
use super::names::{constant, free_field, free_type, free_value, inner, public, snake};
use super::{COLUMNS, IGNORED_WARNINGS, aliases, calls, comment};
use crate::schema::{Comments, Namespace};
use crate::tables::CodeLine;

/// The addon's scripts, relative to the root of the workspace.
pub const MESSAGES: &str = "clients/godot/addons/marchland/protocol/messages.gd";
/// See [`codes`].
pub const CODES: &str = "clients/godot/addons/marchland/codes.gd";
/// The messages of the demo world.
pub const DEMO: &str = "clients/godot/demo/frontier.gd";

/// The enum whose values become constants of the script itself, so that a game says `Frontier.GATHER`.
const ACTIONS: &str = "Action";

/// What a script is called, and its messages.
#[derive(Clone, Copy, Debug)]
pub struct Script<'a> {
    /// `class_name` of the script.
    pub class: &'a str,
    /// Whether every message gets the ending `Message`.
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
        types.insert(message.full_name().to_owned(), inner(&format!("{joined}{ending}")));
    }
    let enums: Vec<_> = namespace
        .enums
        .iter()
        .map(|values| (free_type(&joined(values.full_name(), values.package_name())), values))
        .collect();
    let mut seen = BTreeSet::from([script.class]);
    for name in types.values().map(|class| public(class)).chain(enums.iter().map(|(name, _)| name.as_str())) {
        ensure!(seen.insert(name), "{}: two things would be called {name}", namespace.path);
    }

    let mut out = format!(
        "# Generated from {}: change that instead of this file.\n# `{}` rewrites it.\n\
         # gdlint: disable=max-file-lines,max-public-methods,function-arguments-number,constant-name\n\
         {IGNORED_WARNINGS}class_name {}\nextends RefCounted\n",
        namespace.path, script.command, script.class
    );
    let about = format!(
        "The messages of {}.\n\nEvery message has [code]encode()[/code], and a static [code]decode(bytes)[/code] \
         that returns [code]null[/code] for bytes that are no such message. Of the members of a oneof, the one that \
         is not [code]null[/code] is set.",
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
    let classes = namespace.messages.iter().map(|message| class(message, &types, &namespace.comments));
    let classes: Vec<_> = classes.collect::<Result<_>>()?;
    let mut functions = String::new();
    let mut answers = Vec::new();
    for call in &namespace.calls {
        let find = |message: &MessageDescriptor| {
            let found = namespace.messages.iter().position(|known| known == message).map(|at| &classes[at]);
            found.with_context(|| format!("{}: {} is in another file", call.full_name(), message.full_name()))
        };
        let ends = [find(&call.input())?, find(&call.output())?];
        let doc = namespace.comments.of(call.path());
        answers.extend(calls::write(&mut functions, call, doc, actions.as_ref(), ends, &classes)?);
    }
    aliases(&mut out, classes.iter().map(|class| &class.name).chain(&answers).map(String::as_str));
    out.push_str(&functions);
    for class in &classes {
        class.emit(&mut out);
    }
    Ok(out)
}

/// The script with the refusal codes and what they mean.
#[must_use]
pub fn codes(codes: &[CodeLine], command: &str) -> String {
    let mut out = format!(
        "# Generated from base/proto/src/codes.rs: change that instead of this file.\n# `{command}` rewrites it.\n\
         # gdlint: disable=max-line-length\n{IGNORED_WARNINGS}class_name MarchlandCode\nextends RefCounted\n"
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
        let blank = if columns > COLUMNS { "\n\t" } else { " " };
        let _ = writeln!(out, "\t{name}:{blank}\"{meaning}\",");
    }
    out.push_str(
        "}\n\n\n## What a code means, in a sentence for logs and for developers.\n\
         static func meaning(code: int) -> String:\n\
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

fn class(message: &MessageDescriptor, types: &BTreeMap<String, String>, comments: &Comments) -> Result<Class> {
    let mut fields = Vec::new();
    let mut seen = BTreeSet::new();
    for field in message.fields() {
        ensure!(!field.is_map() && !field.is_group(), "{}: maps and groups are not supported", field.full_name());
        ensure!(field.number() < 1 << 28, "{}: the number is too large", field.full_name());
        let label = if field.is_list() {
            Label::List { packed: field.is_packed() }
        } else if field.supports_presence() {
            Label::Optional { oneof: field.containing_oneof().map(|oneof| oneof.name().to_owned()) }
        } else {
            Label::Plain
        };
        let (name, doc) = (free_field(&snake(field.name())), comments.of(field.path()).to_owned());
        let converted = Field { name, number: field.number(), doc, value: value(&field.kind(), types)?, label };
        for name in [Some(converted.name.clone()), converted.marker()].into_iter().flatten() {
            ensure!(seen.insert(name.clone()), "{}: two fields would be called {name}", field.full_name());
        }
        fields.push(converted);
    }
    fields.sort_by_key(|field| field.number);
    Ok(Class {
        name: types[message.full_name()].clone(),
        doc: comments.of(message.path()).to_owned(),
        fields,
        base: None,
    })
}

fn value(kind: &Kind, types: &BTreeMap<String, String>) -> Result<Value> {
    let integer = |wire, method| Value::Integer { wire, method };
    Ok(match kind {
        Kind::Double => Value::Double,
        Kind::Float => Value::Float,
        Kind::Int32 | Kind::Enum(_) => integer(0, "int32"),
        Kind::Int64 => integer(0, "int64"),
        Kind::Uint32 => integer(0, "uint32"),
        Kind::Uint64 => integer(0, "uint64"),
        Kind::Sint32 => integer(0, "sint32"),
        Kind::Sint64 => integer(0, "sint64"),
        Kind::Fixed32 => integer(5, "fixed32"),
        Kind::Fixed64 => integer(1, "fixed64"),
        Kind::Sfixed32 => integer(5, "sfixed32"),
        Kind::Sfixed64 => integer(1, "sfixed64"),
        Kind::Bool => Value::Bool,
        Kind::String => Value::String,
        Kind::Bytes => Value::Bytes,
        Kind::Message(message) => {
            let name = message.full_name();
            Value::Message(types.get(name).with_context(|| format!("{name} is in another file"))?.clone())
        }
    })
}
