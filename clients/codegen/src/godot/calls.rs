//! A game's actions as functions: `rpc Drop(Drop) returns (Nothing)` becomes `await MyGame.drop(client, item)`.
//!
//! Protobuf's calls have no numbers, and actions do: the enum `Action` gives the call `PickUp` the number `ACTION_PICK_UP`.

use std::fmt::Write;

use anyhow::{Context, Result, ensure};
use prost_reflect::{EnumDescriptor, MethodDescriptor};

use super::names::{constant, free_function, snake};
use super::{Emitter, comment};

/// Longest line that GDScript's style allows.
pub(super) const COLUMNS: usize = 100;

/// Writes the function for `call`, and a class for its answer unless that is an empty message.
pub(super) fn write(
    out: &mut String,
    call: &MethodDescriptor,
    actions: Option<&EnumDescriptor>,
    input: &Emitter<'_>,
    output: &Emitter<'_>,
) -> Result<()> {
    let name = snake(call.name());
    let number = name.to_uppercase();
    let known = actions.is_some_and(|actions| actions.values().any(|value| constant("Action", value.name()) == number));
    known.then_some(()).with_context(|| format!("{}: the enum Action has no ACTION_{number}", call.full_name()))?;

    let mut arguments = vec![format!("{}: MarchlandClient", input.local("client"))];
    for (field, argument) in &input.fields {
        let kind = input.type_of(&field.kind())?;
        arguments.push(if field.is_list() {
            format!("{argument}: Array[{kind}]")
        } else {
            format!("{argument}: {kind}")
        });
    }
    let function = free_function(&name);
    let has_body = !output.fields.is_empty();
    let answer = if has_body { format!("{}Answer", call.name()) } else { "MarchlandReply".to_owned() };
    let is_free = !input.types.values().any(|taken| *taken == answer);
    ensure!(is_free, "{}: {answer} is what its answer is called here, and also a message", call.full_name());
    if has_body {
        let member = snake(output.class());
        let _ = write!(
            out,
            "\n\n## The answer to [method {function}].\nclass {answer}:\n\textends MarchlandReply\n\
             \t## What the game answers; [code]null[/code] if the action was not done.\n\
             \tvar {member}: {class}:\n\t\tget:\n\t\t\treturn {class}.decode(body) if is_ok() else null\n",
            class = output.class()
        );
    }

    out.push_str("\n\n");
    comment(out, "", input.comments.of(call.path()));
    signature(out, &function, &arguments, &answer);
    let [client, message, reply] = ["client", "message", "reply"].map(|name| input.local(name));
    let mut body = format!("{}.new()", input.class());
    if !input.fields.is_empty() {
        let _ = writeln!(out, "\tvar {message} := {body}");
        for (_, field) in &input.fields {
            let _ = writeln!(out, "\t{message}.{field} = {field}");
        }
        body = message;
    }
    if has_body {
        let _ = writeln!(
            out,
            "\tvar {reply} := {answer}.new()\n\tawait {client}.act({number}, {body}.encode(), {reply})\n\treturn {reply}"
        );
    } else {
        let _ = writeln!(out, "\treturn await {client}.act({number}, {body}.encode())");
    }
    Ok(())
}

/// The first lines of a function, broken as `gdformat` breaks them.
fn signature(out: &mut String, name: &str, arguments: &[String], answer: &str) {
    let all = arguments.join(", ");
    let line = format!("static func {name}({all}) -> {answer}:");
    let _ = if line.len() <= COLUMNS {
        writeln!(out, "{line}")
    } else if all.len() + 4 <= COLUMNS {
        writeln!(out, "static func {name}(\n\t{all}\n) -> {answer}:")
    } else {
        writeln!(out, "static func {name}(\n\t{}\n) -> {answer}:", arguments.join(",\n\t"))
    };
}
