//! A game's generated GDScript and TypeScript, and the npm package's codec, against the derived Rust codecs.
//!
//! `clients/godot/test/run` sets `MARCHLAND_GODOT` and `MARCHLAND_GDTOOLKIT`, and the `browser` step of `.ci/run` sets
//! `MARCHLAND_TSC`.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use marchland::engine::Game;
use marchland::schema::Schema;
use marchland::{App, Message, Pcg};
use marchland_codegen::bindings::Bindings;
use marchland_codegen::workspace_root;

use crate::codec::{node, odd_script};
use crate::sample_game::{self, Containers, Scalars, Script, State};

const SEED: u64 = 33;
const SAMPLES_PER_TYPE: usize = 300;

/// A message as the derived codec writes it.
struct Case {
    name: &'static str,
    bytes: Vec<u8>,
    /// Decodes a message with the derived codec, and encodes it again.
    normalise: fn(&[u8]) -> Vec<u8>,
}

fn cases(schema: &Schema) -> Vec<Case> {
    fn of<M: Message>(schema: &Schema, random: &mut Pcg) -> Vec<Case> {
        let normalise: fn(&[u8]) -> Vec<u8> = |bytes| M::decode(bytes).unwrap().encode();
        let samples = (0..SAMPLES_PER_TYPE).map(|_| normalise(&schema.sample(M::NAME, random)));
        samples.chain([normalise(&[])]).map(|bytes| Case { name: M::NAME, bytes, normalise }).collect()
    }
    let mut random = Pcg::new(SEED, 0);
    let types = [of::<Scalars>, of::<Containers>, of::<State>, of::<Script>, of::<sample_game::Node>];
    types.into_iter().flat_map(|of| of(schema, &mut random)).collect()
}

fn lines(cases: &[Case]) -> String {
    cases.iter().map(|case| format!("{} {}\n", case.name, hex::encode(&case.bytes))).collect()
}

/// Each answer is the message encoded again, and its decoded values as JSON. Without the values, a codec that misreads
/// and miswrites a field in the same way would pass.
fn compare(schema: &Schema, cases: &[Case], answers: &str) {
    assert_eq!(answers.lines().count(), cases.len());
    for (Case { name, bytes, normalise }, answer) in cases.iter().zip(answers.lines()) {
        let (written, values) = answer.split_once(' ').unwrap();
        let read = schema.types.encode_json(name, &serde_json::from_str(values).unwrap());
        let json = |bytes: &[u8]| schema.to_json(name, &normalise(bytes)).unwrap();
        assert_eq!(json(&read.unwrap()), json(bytes), "{name} {} was misread", hex::encode(bytes));
        assert_eq!(json(&hex::decode(written).unwrap()), json(bytes), "{name} {} was miswritten", hex::encode(bytes));
    }
}

/// The value of a variable that names a tool.
pub fn tool(variable: &str) -> String {
    std::env::var(variable).unwrap_or_else(|_| panic!("{variable} must name the program that this test needs"))
}

pub fn run(folder: &Path, command: &mut Command) {
    let output = command.current_dir(folder).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && !text.contains("SCRIPT ERROR"), "{command:?} failed:\n{text}");
}

/// A folder with the given files of the workspace.
pub fn folder_with(files: &[&str]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    run(&workspace_root(), Command::new("cp").arg("-r").args(files).arg(folder.path()));
    folder
}

/// Gives the project in `folder` a class or an autoload for each public type that the scripts declare. Returns the
/// autoloads as a section of `project.godot`.
fn take_every_name(folder: &Path) -> String {
    let pattern = "^\\s*((class|enum) [A-Z]\\w*|const [A-Z]\\w* := _)";
    let found = Command::new("grep").args(["-rhoE", pattern, "addons", "demo"]).current_dir(folder).output().unwrap();
    let found = String::from_utf8(found.stdout).unwrap();
    let names: BTreeSet<_> = found.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    assert!(["Item", "Kind", "State", "Which", "ServerMessage"].iter().all(|name| names.contains(name)), "{names:?}");
    let mut autoloads = "[autoload]\n".to_owned();
    fs::write(folder.join("autoload.gd"), "extends Node\n").unwrap();
    for name in names {
        if ["Inventory", "Event", "Purse"].contains(&name) {
            autoloads.extend([name, "=\"*res://autoload.gd\"\n"]);
        } else {
            fs::write(folder.join(format!("own_{name}.gd")), format!("class_name {name}\nextends Node\n")).unwrap();
        }
    }
    autoloads
}

#[test]
#[ignore = "needs Node.js"]
fn with_node_javascript_agrees_with_the_derived_codecs() {
    let json = sample_game::schema();
    let schema: Schema = serde_json::from_str(&json).unwrap();
    let cases = cases(&schema);
    let input = format!("{}\n{}", serde_json::json!(schema), lines(&cases));
    compare(&schema, &cases, &node(&["../../server/codegen/tests/derived.mjs"], &input));
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_gdscript_agrees_with_the_derived_codecs_and_is_clean() {
    let godot = tool("MARCHLAND_GODOT");
    let json = sample_game::schema();
    let schema: Schema = serde_json::from_str(&json).unwrap();
    let cases = cases(&schema);
    let folder = folder_with(&[
        "clients/godot/addons",
        "clients/godot/test/scripted_edge.gd",
        "clients/godot/test/scripts.gd",
        "server/codegen/tests/derived.gd",
    ]);
    let folder = folder.path();
    // `scripts.gd` loads the folders `addons` and `demo`.
    fs::create_dir(folder.join("demo")).unwrap();
    fs::copy(workspace_root().join("clients/godot/demo/frontier.gd"), folder.join("demo/frontier.gd")).unwrap();
    let odd = odd_script();
    let script = Bindings::parse(&json).unwrap().gdscript("SampleGame").unwrap();
    let strict = fs::read_to_string(workspace_root().join("clients/godot/test/strict.cfg")).unwrap();
    for (name, text) in
        [("demo/sample.gd", script), ("demo/odd.gd", odd), ("schema.json", json), ("cases.txt", lines(&cases))]
    {
        fs::write(folder.join(name), text).unwrap();
    }
    let autoloads = take_every_name(folder);
    fs::write(folder.join("project.godot"), format!("config_version=5\n{autoloads}{strict}")).unwrap();
    let gdtoolkit = tool("MARCHLAND_GDTOOLKIT");
    for check in [&["gdtoolkit.formatter", "--diff"][..], &["gdtoolkit.linter"]] {
        let arguments = ["-m"].iter().chain(check).chain(&["demo/sample.gd"]);
        run(folder, Command::new("python3").env("PYTHONPATH", &gdtoolkit).args(arguments));
    }
    // After a script error, Godot would run forever.
    let godot = |arguments: &[&str]| {
        run(folder, Command::new("timeout").args(["120", &godot, "--headless", "--path", "."]).args(arguments));
    };
    godot(&["--import"]);
    godot(&["-s", "derived.gd"]);
    let rest = ["inferred_declaration", "return_value_discarded", "missing_await"];
    let rest = rest.map(|warning| format!("gdscript/warnings/{warning}=2\n")).concat();
    fs::write(folder.join("override.cfg"), format!("[debug]\n{rest}")).unwrap();
    godot(&["-s", "scripts.gd"]);
    compare(&schema, &cases, &fs::read_to_string(folder.join("answers.txt")).unwrap());
}

#[test]
#[ignore = "needs TypeScript"]
fn with_tsc_typescript_compiles_and_runs_with_the_packed_client() {
    let tsc = tool("MARCHLAND_TSC");
    let folder = folder_with(&["server/codegen/tests/usage.ts"]);
    let folder = folder.path();
    let module = Bindings::parse(&sample_game::schema()).unwrap().typescript("SampleGame").unwrap();
    fs::write(folder.join("sample.ts"), module).unwrap();
    fs::write(folder.join("package.json"), r#"{"type": "module"}"#).unwrap();
    run(folder, Command::new("npm").arg("pack").arg(workspace_root().join("clients/web")));
    let tarball = concat!("./marchland-", env!("CARGO_PKG_VERSION"), ".tgz");
    run(folder, Command::new("npm").args(["install", "--offline", "--no-audit", tarball]));
    let options = "--strict --exactOptionalPropertyTypes --noImplicitOverride --noUnusedLocals --erasableSyntaxOnly \
        --verbatimModuleSyntax --target es2022 --module nodenext usage.ts";
    run(folder, Command::new(tsc).args(options.split_whitespace()));
    run(folder, Command::new("node").arg("usage.js"));
}

#[test]
fn the_templates_script_is_up_to_date() {
    check_script("meadow", "MeadowGame", meadow::game);
    check_script("hills", "HillsGame", hills::game);
}

fn check_script(name: &str, class: &str, game: fn(&mut App)) {
    let schema = App::new(name).plugin(game).build().unwrap().schema().unwrap();
    let script = Bindings::parse(&schema).unwrap().gdscript(class).unwrap();
    let path = workspace_root().join(format!("games/{name}/godot/{name}.gd"));
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        fs::write(&path, &script).unwrap();
    }
    assert!(
        fs::read_to_string(&path).unwrap() == script,
        "{} is out of date: run this test with MARCHLAND_WRITE_VECTORS=1",
        path.display()
    );
}
