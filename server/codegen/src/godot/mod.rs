//! Writes GDScript: a class for each message of a `.proto` file or of a game's derived schema.
//!
//! The tests in `tests/` check that the generated code has these properties:
//!
//! - It reads and writes the same bytes as the Rust codecs.
//! - Input that prost refuses gives `null`. No input stops a script.
//! - It passes `gdlint` and `gdformat`, and Godot has nothing to warn of. Names that Godot or its language has taken
//!   are changed: a message `Input` becomes `InputMessage`, a field `self` becomes `self_value`.
//! - It compiles next to any `class_name` or autoload of the game. See `names.rs`.

#[cfg(feature = "proto")]
mod calls;
mod class;
pub(crate) mod game;
mod layers;
mod names;
#[cfg(feature = "proto")]
mod proto;

use std::fmt::Write;

#[cfg(feature = "proto")]
pub use self::proto::{CODES, DEMO, MESSAGES, Script, codes, messages};

/// Longest line that GDScript's style allows.
const COLUMNS: usize = 100;
/// Columns of a comment's text: with its indentation a line stays below the 100 that GDScript's style allows.
const COMMENT_COLUMNS: usize = 95;

/// Warnings about style that a project may have turned into errors. Godot 4.4 must know each name.
const IGNORED_WARNINGS: &str = "@warning_ignore_start(\"inferred_declaration\", \"return_value_discarded\")\n\
    @warning_ignore_start(\"shadowed_global_identifier\")\n";

/// Gives each [inner](names::inner) class its public name.
fn aliases<'a>(out: &mut String, classes: impl IntoIterator<Item = &'a str>) {
    for (at, class) in classes.into_iter().enumerate() {
        if at == 0 {
            out.push_str("\n# Unlike an inner class, a constant may have the name of one of the project's classes.\n");
        }
        let _ = writeln!(out, "const {} := {class}", names::public(class));
    }
}

/// A documentation comment, with empty lines between paragraphs. Writes nothing for an empty text.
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

/// A line with a list in parentheses, broken as `gdformat` breaks it.
fn signature(out: &mut String, head: &str, arguments: &[String], tail: &str) {
    let all = arguments.join(", ");
    let line = format!("{head}({all}){tail}");
    let _ = if line.chars().count() <= COLUMNS {
        writeln!(out, "{line}")
    } else if all.chars().count() + 4 <= COLUMNS {
        writeln!(out, "{head}(\n\t{all}\n){tail}")
    } else {
        writeln!(out, "{head}(\n\t{}\n){tail}", arguments.join(",\n\t"))
    };
}
