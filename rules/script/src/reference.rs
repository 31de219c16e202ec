//! The API as a page of the manual.

use crate::api::CLASSES;
use crate::built_in::{BUILT_IN, GLOBAL, NAMESPACE, declaration, short_name};
use crate::stubs::{enums, records, wrap};

const INTRODUCTION: &str = "# GDScript reference

This page is generated from the same table as the help in Godot's editor. [Rules in GDScript](gdscript.md) explains how
the parts fit together. Lengths are in metres, and times are in seconds. A parameter of type `Script` takes the name of
a class, and `YourClass` stands for one that extends `Message`.
";

fn item(text: &str) -> String {
    wrap(text, ["- ", "  "])
}

fn variables(definition: &marchland::schema::Definition) -> Vec<String> {
    let written = definition.fields.iter().map(|field| declaration(definition, field));
    written
        .map(|it| format!("`{}`", it.trim_start_matches("var ").trim_end_matches(".new()").replace(" :=", ":")))
        .collect()
}

/// The text of `docs/gdscript-api.md`.
#[must_use]
pub fn reference() -> String {
    let mut out = INTRODUCTION.to_owned();
    for class in CLASSES {
        let mut items = String::new();
        if GLOBAL.contains(&class.name) {
            items.extend(variables(&BUILT_IN.types.definitions[class.name]).iter().map(|it| item(it)));
        }
        let members = Vec::from_iter(class.members.lines());
        let documented = members.array_windows().filter_map(|[doc, member]| Some((member, doc.strip_prefix("## ")?)));
        items.extend(documented.map(|(member, doc)| item(&format!("`{member}`. {doc}"))));
        items.extend(class.functions().map(|(function, is_static)| {
            let kind = if is_static { "static " } else { "" };
            item(&format!("`{kind}{}`. {}", function.signature(class, is_static), function.description()))
        }));
        out += &format!(
            "\n## {}\n\n{}{}{items}",
            class.name,
            wrap(class.doc, ["", ""]),
            if items.is_empty() { "" } else { "\n" }
        );
    }
    out += &format!(
        "\n## {NAMESPACE}\n\nThe enums and classes of Marchland and of its plugins, as in `Marchland.Walk.ARRIVED`.\n\n"
    );
    for (name, values) in enums() {
        let names = values.iter().map(|value| format!("`{}`", value.split(' ').next().unwrap_or_default()));
        out += &item(&format!("enum `{name}`: {}", Vec::from_iter(names).join(", ")));
    }
    for (name, definition) in records() {
        let fields = variables(definition).join(", ");
        out += &item(&format!("`{}`{}{fields}", short_name(name), if fields.is_empty() { "" } else { ": " }));
    }
    out
}
