//! Selects from this workspace, so that a new package or included file cannot be forgotten.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::*;
use crate::{Addon, FOLDER, Update, update_lock_file};

fn read_folder(root: &Path, prefix: &str, files: &mut Files) {
    for entry in root.join(prefix).read_dir().unwrap().map(Result::unwrap) {
        let name = entry.file_name().to_string_lossy().into_owned();
        let kind = entry.file_type().unwrap();
        let is_output =
            name.starts_with("target") || [".git", ".godot", "marchland-data", "node_modules"].contains(&&*name);
        if kind.is_file() && !name.ends_with(".zst") {
            files.insert(format!("{prefix}{name}"), fs::read(entry.path()).unwrap());
        } else if kind.is_dir() && !is_output {
            read_folder(root, &format!("{prefix}{name}/"), files);
        }
    }
}

fn workspace() -> Files {
    let mut files = Files::new();
    read_folder(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), "", &mut files);
    files
}

fn select_from(files: &Files) -> Files {
    select(&Vec::from_iter(files.iter().map(|(path, content)| (path.as_str(), content.as_slice())))).unwrap()
}

fn cargo(folder: &Path, arguments: &str) {
    let output = Command::new(env!("CARGO")).args(arguments.split(' ')).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "cargo {arguments}: {}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn tests_tools_the_demo_and_the_scenarios_are_left_out() {
    let all = workspace();
    let copy = select_from(&all);
    for place in [
        ".ci",
        "clients/godot/demo",
        "games",
        "jepsen-style-tests",
        "rules/tests",
        "server/bench",
        "server/codegen",
        "server/src/demo.rs",
        "server/src/main.rs",
        "simulation/fuzz",
        "simulation/src/scenario/stack/demo.rs",
    ] {
        assert!(all.keys().any(|path| is_in(path, &[place])), "the workspace lacks {place}");
        assert_eq!(copy.keys().find(|path| is_in(path, &[place])), None);
    }
    for path in ["simulation/src/lib.rs", "rules/script/src/lib.rs", "base/os/linux-only.rs", "clients/web/play.html"] {
        assert!(copy.contains_key(path), "{path}");
    }
}

#[test]
fn only_modules_for_tests_and_for_features_that_are_off_are_unused() {
    let source = [
        "#[cfg(test)]\nmod tests;",
        "#[cfg(feature = \"demo\")]\npub(crate) mod demo;",
        "#[cfg(feature = \"app\")]\npub mod app;",
        "#[cfg(not(feature = \"demo\"))]\nmod plain;",
        "#[cfg(test)]\nmod inline {}",
        "mod always;",
    ];
    let unused = |path| modules::unused(path, source.join("\r\n").as_bytes(), &BTreeSet::from(["app".to_owned()]));
    assert_eq!(unused("src/lib.rs"), ["src/tests.rs", "src/tests", "src/demo.rs", "src/demo"]);
    assert_eq!(unused("src/a/mod.rs"), unused("src/a.rs"));
}

#[test]
fn every_file_that_the_code_or_a_games_readme_names_is_copied() {
    let all = workspace();
    let copy = select_from(&all);
    let mut named = Vec::new();
    for (path, content) in &copy {
        let text = String::from_utf8_lossy(content);
        // A game compiles no unit tests.
        let text = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap();
        let after = |start: &'static str, end: char| text.split(start).skip(1).flat_map(move |it| it.split(end).next());
        if let Some((folder, _)) = path.rsplit_once('/')
            && path.ends_with(".rs")
        {
            let starts = ["include!(\"", "include_str!(\"", "include_bytes!(\"", "#[path = \""];
            named.extend(starts.into_iter().flat_map(|start| after(start, '"')).map(|it| join(folder, it)));
        }
    }
    for (_, readme) in all.iter().filter(|(path, _)| path.ends_with("-readme.txt")) {
        let text = String::from_utf8_lossy(readme);
        let links = text.split("(MARCHLAND/").skip(1).flat_map(|link| link.split([')', '#']).next());
        named.extend(links.map(str::to_owned));
    }
    // Examples in comments name files that do not exist.
    named.retain(|path| all.contains_key(path));
    assert!(named.len() > 30, "{named:?}");
    named.retain(|path| !copy.contains_key(path));
    assert_eq!(named, [""; 0]);
}

#[test]
fn the_template_resolves_with_the_tested_versions_and_can_be_formatted() {
    let all = workspace();
    let game = tempfile::tempdir().unwrap();
    let (game, sources) = (game.path(), game.path().join(FOLDER));
    Update::plan(game, select_from(&all), "0.2.0", Addon::Skip).unwrap().apply().unwrap();
    for target in ["src/main.rs", "tests/simulated.rs"].map(|path| game.join(path)) {
        fs::create_dir(target.parent().unwrap()).and_then(|()| fs::write(target, "fn main() {}\n")).unwrap();
    }
    let tested = String::from_utf8_lossy(&all["Cargo.lock"]);
    let manifest = String::from_utf8_lossy(&all["games/meadow/project.toml"]);
    fs::write(game.join(MANIFEST), manifest.replace("MARCHLAND", FOLDER)).unwrap();
    update_lock_file(game, &sources).unwrap();
    cargo(game, "tree --locked --offline --all-features");
    let lock = fs::read_to_string(game.join("Cargo.lock")).unwrap();
    assert_eq!(lock.lines().find(|line| line.starts_with("checksum") && !tested.contains(line)), None);
    cargo(game, "fmt --all --check");
    // An editor loads the copy as a workspace.
    cargo(&sources, "metadata --no-deps --offline --format-version 1");
}
