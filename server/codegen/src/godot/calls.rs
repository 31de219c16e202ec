//! A game's actions as functions: `rpc Drop(Drop) returns (Nothing)` becomes `await MyGame.drop(client, item)`.
//!
//! Protobuf's calls have no numbers, and actions do: the enum `Action` gives the call `PickUp` the number
//! `ACTION_PICK_UP`.

use std::fmt::Write;

use anyhow::{Context, Result, ensure};
use prost_reflect::{EnumDescriptor, MethodDescriptor};

use super::class::Class;
use super::names::{constant, free_function, inner, snake};
use super::{comment, signature};

/// Writes the function for `call`, and a class for its answer unless that is an empty message. Returns the
/// name of that class.
pub(super) fn write(
    out: &mut String,
    call: &MethodDescriptor,
    doc: &str,
    actions: Option<&EnumDescriptor>,
    [input, output]: [&Class; 2],
    classes: &[Class],
) -> Result<Option<String>> {
    let name = snake(call.name());
    let number = name.to_uppercase();
    let known = actions.is_some_and(|actions| actions.values().any(|value| constant("Action", value.name()) == number));
    known.then_some(()).with_context(|| format!("{}: the enum Action has no ACTION_{number}", call.full_name()))?;

    let mut arguments = vec![format!("{}: MarchlandClient", input.local("client"))];
    arguments.extend(input.fields.iter().map(|field| format!("{}: {}", field.name, field.ty())));
    let function = free_function(&name);
    let has_body = !output.fields.is_empty();
    let answer = if has_body { inner(&format!("{}Answer", call.name())) } else { "MarchlandReply".to_owned() };
    let is_free = classes.iter().all(|class| class.name != answer);
    ensure!(is_free, "{}: {}Answer names both its answer and a message", call.full_name(), call.name());
    if has_body {
        let member = snake(&output.name);
        let _ = write!(
            out,
            "\n\n## The answer to [method {function}].\nclass {answer}:\n\textends MarchlandReply\n\
             \t## What the game answers; [code]null[/code] if the action was not done.\n\
             \tvar {member}: {class}:\n\t\tget:\n\t\t\treturn {class}.decode(body) if is_ok() else null\n",
            class = output.name
        );
    }

    out.push_str("\n\n");
    comment(out, "", doc);
    signature(out, &format!("static func {function}"), &arguments, &format!(" -> {answer}:"));
    let [client, message, reply] = ["client", "message", "reply"].map(|name| input.local(name));
    let mut body = format!("{}.new()", input.name);
    if !input.fields.is_empty() {
        let _ = writeln!(out, "\tvar {message} := {body}");
        for field in input.fields.iter().map(|field| &field.name) {
            let _ = writeln!(out, "\t{message}.{field} = {field}");
        }
        body = message;
    }
    if has_body {
        let _ = writeln!(
            out,
            "\tvar {reply} := {answer}.new()\n\tawait {client}.act({number}, {body}.encode(), {reply})\n\
             \treturn {reply}"
        );
    } else {
        let _ = writeln!(out, "\treturn await {client}.act({number}, {body}.encode())");
    }
    Ok(has_body.then_some(answer))
}
