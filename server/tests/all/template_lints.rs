//! A new game's lints reject code that is not deterministic, and say what to use instead.

use std::fs;
use std::process::Command;

use crate::replay::marchland;

const RULES: &str = "pub fn rule(x: f32) -> String {
    let seen = std::collections::HashSet::<u32>::new();
    format!(\"{seen:?} {:?} {:?} {}\", std::time::SystemTime::now(), std::time::Instant::now(), x.sin().max(x))
}";

#[test]
#[ignore = "needs Clippy"]
fn with_clippy_hash_order_clocks_and_platform_math_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let game = folder.path().join("game");
    assert!(marchland(&["new", game.to_str().unwrap()]).output().unwrap().status.success());
    // Only the lints are kept, so that no dependency is compiled.
    let mut manifest: toml::Table = fs::read_to_string(game.join("Cargo.toml")).unwrap().parse().unwrap();
    manifest.retain(|section, _| ["package", "workspace", "lints"].contains(&section));
    fs::write(game.join("Cargo.toml"), manifest.to_string()).unwrap();
    fs::write(game.join("src/lib.rs"), RULES).unwrap();

    let mut clippy = Command::new(env!("CARGO"));
    clippy.args(["clippy", "--offline", "--lib"]).current_dir(&game).env_remove("CARGO_TARGET_DIR");
    let printed = String::from_utf8(clippy.output().unwrap().stderr).unwrap();
    for (name, remedy) in [
        ("HashSet", "BTreeSet"),
        ("SystemTime", "ctx.now()"),
        ("Instant", "ctx.now()"),
        ("f32::sin", "libm::sinf"),
        ("f32::max", "exact_max"),
    ] {
        let mut errors = printed.split("\nerror: use of a disallowed").skip(1);
        let is_rejected = |error: &str| error.lines().next().unwrap().contains(name) && error.contains(remedy);
        assert!(errors.any(is_rejected), "{name}:\n{printed}");
    }
    assert!(!printed.contains("--> clippy.toml") && !printed.contains("/clippy.toml:"), "{printed}");
}
