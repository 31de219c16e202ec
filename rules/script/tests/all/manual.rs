//! Runs the manual's examples of rules in GDScript. Those in Rust are doctests of the crate `marchland`.
//!
//! Each example is a game of its own. A tutorial's blocks, which follow a file's name, build on each other instead, and
//! `clients/godot/test` follows them.

use std::fs;
use std::path::Path;

use marchland_script::{Pack, Tests};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The files that an example can load, each with the folder that has it. The Rust examples load the same ones.
const CONTENT: [(&str, &str); 4] = [
    ("content/assets.csv", "sdk"),
    ("content/blades.csv", "sdk"),
    ("content/deals.csv", "sdk"),
    ("content/map.level", "games/hills"),
];

/// A block with any of these runs on the server. All others are a client's code.
const SERVER_ONLY: [&str; 7] =
    ["MarchlandRules", "app.", "ctx.", "cx.", "TestWorld", "extends Component", "extends Message"];

/// A page's examples of rules, each with the line of its opening fence.
fn examples(page: &str) -> Vec<(usize, &str)> {
    let mut examples = Vec::new();
    for (start, fence) in page.match_indices("```gdscript\n") {
        let before = &page[..start];
        let (script, _) = page[start + fence.len()..].split_once("```").expect("the block ends");
        let is_tutorial = before.ends_with(".gd`:\n\n");
        if !is_tutorial && SERVER_ONLY.iter().any(|word| script.contains(word)) {
            examples.push((before.lines().count() + 1, script));
        }
    }
    examples
}

/// Installs a script as a game, and runs its tests. Returns their number, or the first mistake.
fn run(script: &str) -> Result<usize, String> {
    let mut files = vec![("rules/example.gd", script.as_bytes().to_vec())];
    for (path, folder) in CONTENT {
        if script.contains(path) {
            files.push((path, fs::read(Path::new(ROOT).join(folder).join(path)).unwrap()));
        }
    }
    let files = files.iter().map(|(path, bytes)| (*path, bytes.as_slice()));
    let pack = Pack::compile("example", files).map_err(|mistakes| mistakes.to_string())?;
    pack.rules().map_err(|mistakes| mistakes.to_string())?;

    let mut tests = Tests::new(&pack).map_err(|mistakes| mistakes.to_string())?;
    let all = tests.list();
    for test in &all {
        if let Some(failure) = tests.run(test).failure {
            return Err(failure);
        }
    }
    Ok(all.len())
}

#[test]
fn every_example_is_a_game_that_passes_its_tests() {
    let mut passed = 0;
    let mut failures = Vec::new();
    for entry in fs::read_dir(Path::new(ROOT).join("docs")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "md") {
            continue;
        }
        let page = fs::read_to_string(&path).unwrap();
        for (line, script) in examples(&page) {
            match run(script) {
                Ok(tests) => passed += tests,
                Err(failure) => failures.push(format!("{}:{line}: {failure}", path.display())),
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
    assert!(passed >= 15, "only {passed} tests were found in the manual");
}

#[test]
fn rules_are_told_from_clients_and_tutorials() {
    let page = "```gdscript\nclient.jump()\n```\n\n\
                ```gdscript\napp.chat()\n```\n\n\
                `rules/chat.gd`:\n\n```gdscript\napp.chat()\n```\n";
    assert_eq!(examples(page), [(5, "app.chat()\n")]);
}

#[test]
fn a_wrong_example_fails() {
    let run_with = |setup: &str, test: &str| {
        run(&format!("{}func plugin(app: App) -> void: {setup}\nfunc test_it() -> void: {test}", crate::START))
    };
    assert_eq!(run_with("app.friends()", "expect_equal(1, 1)"), Ok(1));
    assert!(run_with("app.friends()", "expect_equal(1, 2)").is_err());
    assert!(run_with("app.no_such_method()", "pass").is_err());
    assert!(run_with("app.assets('content/missing.csv')", "pass").is_err());
}
