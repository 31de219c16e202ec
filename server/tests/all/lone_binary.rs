//! `marchland new` from a binary with no sources near it, as `cargo install` leaves it.

use std::path::Path;
use std::process::{Command, Output};

/// Copies the binary in another process. A file that this one had open for writing could be inherited by another test's
/// child, and would then be too busy to run.
fn install(home: &Path) {
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_marchland")).arg(home).status().unwrap().success());
}

fn run(home: &Path, folder: &str, arguments: &[&str]) -> Output {
    Command::new(home.join("marchland")).args(arguments).current_dir(home.join(folder)).output().unwrap()
}

#[test]
fn a_game_has_its_own_sources_wherever_it_moves_and_can_replace_them() {
    let home = tempfile::tempdir().unwrap();
    let (home, moved) = (home.path(), "моя игра");
    install(home);
    let created = run(home, ".", &["new", "first"]);
    assert!(created.status.success(), "{created:?}");
    std::fs::rename(home.join("first"), home.join(moved)).unwrap();
    let sources = home.join(moved).join("marchland");

    let mut cargo = Command::new(env!("CARGO"));
    let tree =
        cargo.args(["tree", "--locked", "--offline", "--all-features"]).current_dir(home.join(moved)).output().unwrap();
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let tree = String::from_utf8(tree.stdout).unwrap();
    assert!(tree.contains(&format!("({})", sources.join("server").display())), "{tree}");
    assert!(!tree.contains("marchland-embed"), "a game compiles the macro:\n{tree}");

    let version = format!("{}\n", marchland_server::VERSION);
    assert_eq!(std::fs::read_to_string(sources.join("VERSION")).unwrap(), version);
    assert_eq!(String::from_utf8(run(home, ".", &["--version"]).stdout).unwrap(), format!("marchland {version}"));
    assert!(!sources.join("jepsen-style-tests").exists());

    let files = [sources.join("base/types/src/lib.rs"), home.join(moved).join("godot/addons/marchland/plugin.cfg")];
    let read = || files.each_ref().map(|file| std::fs::read_to_string(file).unwrap());
    let original = read();
    files.iter().for_each(|file| std::fs::write(file, "mine").unwrap());
    let refused = run(home, moved, &["vendor"]);
    let refusal = String::from_utf8_lossy(&refused.stderr);
    for expected in ["marchland/base/types/src/lib.rs", "godot/addons/marchland/plugin.cfg", "--force"] {
        assert!(!refused.status.success() && refusal.contains(expected), "{refusal}");
    }
    assert_eq!(read(), ["mine"; 2]);
    assert!(run(home, moved, &["vendor", "--force"]).status.success());
    assert_eq!(read(), original);
    std::fs::write(sources.join("VERSION"), "\u{feff}0.10.0 (abc1234)\r\n").unwrap();
    let refusal = String::from_utf8(run(home, moved, &["vendor"]).stderr).unwrap();
    assert!(refusal.contains("0.10.0 (abc1234), which is newer"), "{refusal}");
    assert!(run(home, moved, &["vendor", "--force"]).status.success());
    assert_eq!(std::fs::read_to_string(sources.join("VERSION")).unwrap(), version);
    std::fs::remove_dir_all(&sources).unwrap();
    let vendor = || {
        let output = run(home, moved, &["vendor"]);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(!vendor().contains("change Cargo.toml"));
    assert_eq!(read(), original);

    for inner in ["marchland", "marchland/sdk"] {
        let refusal = run(home, &format!("{moved}/{inner}"), &["vendor"]).stderr;
        assert!(String::from_utf8_lossy(&refusal).contains("not the top folder"), "{inner}");
    }
    let manifest = home.join(moved).join("Cargo.toml");
    std::fs::write(&manifest, std::fs::read_to_string(&manifest).unwrap().replace("marchland/sdk", "/old/sdk"))
        .unwrap();
    std::fs::remove_dir_all(&sources).unwrap();
    assert!(vendor().contains("change Cargo.toml"));
}

#[test]
fn unusable_sources_are_named_and_no_game_is_created() {
    let home = tempfile::tempdir().unwrap();
    install(home.path());
    let error = String::from_utf8(run(home.path(), ".", &["new", "game", "--sources", "."]).stderr).unwrap();
    assert!(error.contains("does not contain the Marchland sources"), "{error}");
    assert!(!home.path().join("game").exists());
}
