//! Names as GDScript writes them, and away from those that Godot has taken.

use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Everything that a script may not call its own: Godot 4.6's classes, global functions and values, the members of
/// `Object` and `RefCounted`, and the language's words. From `godot --headless --dump-extension-api` and the language's
/// reference.
static TAKEN: LazyLock<BTreeSet<&str>> = LazyLock::new(|| include_str!("names.txt").split_whitespace().collect());

/// What generated classes have themselves.
const OWN: [&str; 3] = ["decode", "encode", "merge_from"];

/// `characterName` and `CharacterName` are `character_name`.
pub(super) fn snake(name: &str) -> String {
    let mut out = String::new();
    let mut before = '_';
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && before != '_' && !before.is_ascii_uppercase() {
            out.push('_');
        }
        out.push(letter.to_ascii_lowercase());
        before = letter;
    }
    // GDScript's style has single underscores between words, and none around them.
    out.split('_').filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_")
}

/// The value `ACTION_GATHER` of the enum `Action` is `GATHER`.
#[cfg(feature = "proto")]
pub(super) fn constant(enumeration: &str, value: &str) -> String {
    let value = snake(value).to_uppercase();
    let prefix = format!("{}_", snake(enumeration).to_uppercase());
    match value.strip_prefix(&prefix) {
        Some(rest) if !rest.starts_with(|first: char| first.is_ascii_digit()) => rest.to_owned(),
        _ => value,
    }
}

pub(super) fn free_type(name: &str) -> String {
    let is_taken = TAKEN.contains(name) || name.starts_with("Marchland");
    if is_taken { format!("{name}Message") } else { name.to_owned() }
}

/// The name of the inner class behind the public constant `name`.
///
/// Godot refuses an inner class that is named like a global class or an autoload, and in a type annotation it prefers
/// the global name to a script's own. Generated code therefore refers to its classes by these names, and to its enums
/// as `Script.Enum`.
pub(super) fn inner(name: &str) -> String {
    format!("_{name}")
}

/// The reverse of [`inner`].
pub(super) fn public(class: &str) -> &str {
    class.strip_prefix('_').unwrap_or(class)
}

pub(super) fn free_field(name: &str) -> String {
    if TAKEN.contains(name) || OWN.contains(&name) { format!("{name}_value") } else { name.to_owned() }
}

pub(super) fn free_function(name: &str) -> String {
    if TAKEN.contains(name) { format!("{name}_action") } else { name.to_owned() }
}

/// Constants may hide Godot's values, save those that are words of the language.
pub(super) fn free_value(name: &str) -> String {
    if ["PI", "TAU", "INF", "NAN"].contains(&name) { format!("{name}_VALUE") } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_style_of_gdscript() {
        for (name, expected) in [
            ("tick", "tick"),
            ("characterName", "character_name"),
            ("HTTPStatus", "httpstatus"),
            ("_a__b_", "a_b"),
            ("x1", "x1"),
        ] {
            assert_eq!(snake(name), expected);
        }
        assert_eq!(constant("Action", "ACTION_PICK_UP"), "PICK_UP");
        assert_eq!(constant("Action", "OTHER"), "OTHER");
        assert_eq!(constant("Size", "SIZE_2"), "SIZE_2", "a name cannot begin with a digit");
    }

    #[test]
    fn names_that_godot_has_taken_are_changed() {
        assert_eq!([free_type("Input"), free_type("Gather")], ["InputMessage", "Gather"]);
        assert_eq!(
            ["self", "range", "get", "encode", "tick"].map(free_field).join(" "),
            "self_value range_value get_value encode_value tick"
        );
        assert_eq!([free_value("OK"), free_value("NAN")], ["OK", "NAN_VALUE"]);
    }
}
