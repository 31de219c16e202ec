//! `marchland new` from a binary with no sources near it, as `cargo install` leaves it.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// Copies the binary in another process. A file that this one had open for writing could be inherited by another test's
/// child, and would then be too busy to run.
fn install(home: &Path) {
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_marchland")).arg(home).status().unwrap().success());
}

fn new(home: &Path, name: &str) -> Output {
    let mut command = Command::new(home.join("marchland"));
    command.args(["new", name]).current_dir(home).env("HOME", home).env_remove("XDG_DATA_HOME").output().unwrap()
}

#[test]
fn a_lone_binary_unpacks_its_sources_once_and_repairs_them() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    install(home);
    let created = new(home, "first");
    assert!(created.status.success(), "{created:?}");
    let unpacked = || -> Vec<PathBuf> {
        home.join(".local/share/marchland").read_dir().unwrap().map(|entry| entry.unwrap().path()).collect()
    };
    let [sources] = &unpacked()[..] else { panic!("{:?}", unpacked()) };

    let mut cargo = Command::new(env!("CARGO"));
    let tree = cargo.args(["tree", "--offline", "--all-features"]).current_dir(home.join("first")).output().unwrap();
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let tree = String::from_utf8(tree.stdout).unwrap();
    assert!(tree.contains(&format!("({})", sources.join("server").display())), "{tree}");
    assert!(!tree.contains("marchland-embed"), "a game compiles the macro:\n{tree}");

    let (kept, lost) = (sources.join("Cargo.toml"), sources.join("types/src/lib.rs"));
    let (modified, content) = (kept.metadata().unwrap().modified().unwrap(), std::fs::read(&lost).unwrap());
    std::fs::remove_file(&lost).unwrap();
    assert!(new(home, "second").status.success());
    assert_eq!((unpacked().len(), kept.metadata().unwrap().modified().unwrap()), (1, modified));
    assert_eq!(std::fs::read(&lost).unwrap(), content);
}

#[test]
fn an_unusable_data_folder_is_named_and_no_game_is_created() {
    let home = tempfile::tempdir().unwrap();
    install(home.path());
    std::fs::write(home.path().join(".local"), "not a folder").unwrap();
    let error = String::from_utf8(new(home.path(), "game").stderr).unwrap();
    assert!(error.contains(".local/share/marchland") && error.contains("XDG_DATA_HOME"), "{error}");
    assert!(!home.path().join("game").exists());
}
