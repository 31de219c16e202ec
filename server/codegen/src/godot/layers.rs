//! The part of a game's script that gives the cells of its layers their types. The addon checks their shapes.

use std::fmt::Write;

use marchland_rules::schema::LayerSchema;

use super::class::{Class, Value};
use super::{comment, signature};

/// The variables in the generated functions, which must not hide a member.
pub(super) const VARIABLES: [&str; 2] = ["layer", "cell"];

/// A layer, with its names in the script.
pub(super) struct Layer<'a> {
    pub(super) schema: &'a LayerSchema,
    pub(super) class: String,
    /// Each variable of the class that is an enum, with that enum. The inspector shows their members.
    pub(super) enums: Vec<(String, String)>,
    pub(super) getter: String,
    pub(super) signal: String,
}

/// See [`Layer::enums`].
pub(super) fn enums_of(class: &Class) -> Vec<(String, String)> {
    if class.variants().next().is_some() {
        return vec![("which".to_owned(), format!("{}.Which", class.name))];
    }
    let mut enums = Vec::new();
    for field in &class.fields {
        if let Value::Enum { name, .. } = &field.value {
            enums.push((field.name.clone(), name.clone()));
        }
    }
    enums
}

impl Layer<'_> {
    pub(super) fn declare_signal(&self, out: &mut String) {
        comment(out, "", &format!("A cell of the layer [code]{}[/code] has changed.", self.schema.name));
        let arguments = ["cell: Vector2i".to_owned(), format!("value: {}", self.class)];
        signature(out, &format!("signal {}", self.signal), &arguments, "");
    }

    /// A branch of the handler of `cell_changed`.
    pub(super) fn emit_signal(&self, out: &mut String) {
        let Self { schema: LayerSchema { name, .. }, getter, signal, .. } = self;
        let _ = writeln!(
            out,
            "\tif layer == \"{name}\":\n\t\tvar message := {getter}(_client, cell)\n\
             \t\tif message != null:\n\t\t\t{signal}.emit(cell, message)"
        );
    }

    pub(super) fn getter(&self, out: &mut String) {
        let name = &self.schema.name;
        out.push_str("\n\n");
        comment(
            out,
            "",
            &format!("A copy of a cell of [code]{name}[/code], or [code]null[/code] if it is not loaded."),
        );
        let arguments = ["client: MarchlandClient", "cell: Vector2i"].map(str::to_owned);
        signature(out, &format!("static func {}", self.getter), &arguments, &format!(" -> {}:", self.class));
        let _ = writeln!(out, "\treturn client.world.layers.read(\"{name}\", cell, LAYERS)");
    }
}

/// Writes nothing for a game without layers.
pub(super) fn table(out: &mut String, layers: &[Layer<'_>]) {
    if layers.is_empty() {
        return;
    }
    out.push_str("\n## The class and the shape of each layer's cells, for [MarchlandTileLayer].\n");
    out.push_str("const LAYERS: Dictionary[String, Dictionary] = {\n");
    // With trailing commas, `gdformat` keeps each entry on its line.
    for Layer { schema: LayerSchema { name, shape, .. }, class, enums, .. } in layers {
        let _ = writeln!(out, "\t\"{name}\":\n\t{{\n\t\t\"type\": {class},\n\t\t\"shape\": {shape},");
        if !enums.is_empty() {
            let entries = enums.iter().map(|(variable, name)| format!("\t\t\t\"{variable}\": {name},\n"));
            let _ = writeln!(out, "\t\t\"enums\":\n\t\t{{\n{}\t\t}},", String::from_iter(entries));
        }
        out.push_str("\t},\n");
    }
    out.push_str("}\n");
}
