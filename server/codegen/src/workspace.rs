//! The generated files of this workspace.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use marchland_rules::engine::Game;
use marchland_rules::schema::Schema;

use crate::{godot, javascript, rust, schema, tables, typescript};

/// What writes the files of this workspace.
pub(crate) const COMMAND: &str = "cargo run -p marchland-codegen";

/// A generated file and what it should contain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// Relative to the root of the workspace.
    pub path: PathBuf,
    /// The whole file.
    pub content: Vec<u8>,
}

/// The root of the workspace that this crate was built in.
#[must_use]
pub fn workspace_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Everything that is generated, from the sources below `root`.
pub fn generate(root: &Path) -> Result<Vec<Output>> {
    let schema = schema::load(root)?;
    let codes = tables::codes(&read(root, tables::CODES)?)?;
    let readme = tables::fill(&read(root, tables::README)?, &codes)?;
    let [protocol, game] = &schema[..] else { unreachable!("schema::FILES has two") };
    let addon = godot::Script { class: "MarchlandMessages", message_endings: true, command: COMMAND };
    let demo = godot::Script { class: "Frontier", message_endings: false, command: COMMAND };
    let social = demo_schema()?;
    let [web_types, web_schema] = typescript::types_and_schema(&social, COMMAND)?;
    let godot_calls = godot::game::script(&social, "FrontierGame")?.replacen("marchland generate", COMMAND, 1);
    let texts = [
        ("clients/web/demo-types.ts", web_types),
        ("clients/web/demo-schema.js", web_schema),
        ("clients/godot/demo/frontier_game.gd", godot_calls),
        (javascript::PATH, javascript::module(&schema, &codes)?),
        (godot::MESSAGES, godot::messages(protocol, addon)?),
        (godot::CODES, godot::codes(&codes, COMMAND)),
        (godot::DEMO, godot::messages(game, demo)?),
        (tables::README, readme),
    ];
    let mut outputs = rust::all(root)?;
    outputs.extend(texts.map(|(path, text)| Output { path: path.into(), content: text.into() }));
    Ok(outputs)
}

/// The routes and events that the demo has besides those in its `.proto` file.
fn demo_schema() -> Result<Schema> {
    let rules = frontier::Features::default().app(frontier::Frontier::new()?, frontier::map_parameters()).build()?;
    Ok(serde_json::from_str(&rules.schema().context("the demo has no schema")?)?)
}

/// Of `outputs`, those that the files below `root` differ from.
#[must_use]
pub fn stale<'a>(root: &Path, outputs: &'a [Output]) -> Vec<&'a Output> {
    let differs = |output: &&Output| fs::read(root.join(&output.path)).ok().as_ref() != Some(&output.content);
    outputs.iter().filter(differs).collect()
}

fn read(root: &Path, path: &str) -> Result<String> {
    fs::read_to_string(root.join(path)).with_context(|| format!("cannot read {path}"))
}
