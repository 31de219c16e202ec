//! Embeds Marchland's sources in the `marchland` binary, so that `marchland new` works wherever the binary ends up.
//!
//! This is a macro and not a build script, because a build script would run for every game and recompile the server's
//! library whenever a file changes. The macro runs only when the binary's own `main.rs` is compiled.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use proc_macro::{Literal, TokenStream};

/// Expands to a `&[(&str, &[u8])]` with the path and content of each file of the workspace, sorted by path. The calling
/// package must be directly below the workspace's root.
///
/// A release build is repeated when one of the files changes. A debug build is not, so its copy dates from the last
/// time that the server's code changed.
///
/// # Panics
/// If the workspace cannot be read.
#[proc_macro]
pub fn sources(_: TokenStream) -> TokenStream {
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let root = package.parent().expect("the package is in a workspace");
    let (mut files, mut tracked) = (String::new(), String::new());
    for name in list(root).unwrap_or_else(|error| panic!("cannot list {}: {error}", root.display())) {
        let path = root.join(&name);
        let content = std::fs::read(&path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()));
        files += &format!("({name:?}, {}),", Literal::byte_string(&content));
        tracked += &format!("include_bytes!({:?}),", path.to_string_lossy());
    }
    let code = format!(
        "{{ #[cfg(not(debug_assertions))] const _: &[&[u8]] = &[{tracked}];
            const FILES: &[(&str, &[u8])] = &[{files}];
            FILES }}"
    );
    code.parse().expect("the generated code is valid")
}

/// Paths relative to `root`. Untracked files are left out, because a checkout may hold keys and tokens.
fn list(root: &Path) -> io::Result<Vec<String>> {
    let git = Command::new("git").args(["ls-files", "-z"]).current_dir(root).output();
    let listed = git.map(|git| String::from_utf8_lossy(&git.stdout).into_owned()).unwrap_or_default();
    let mut names: Vec<_> = listed.split_terminator('\0').map(str::to_owned).collect();
    if !names.iter().any(|name| name == "Cargo.toml") {
        names.clear();
        walk(root, "", &mut names)?;
    }
    // The archives are stored clusters for tests.
    names.retain(|name| !name.ends_with(".zst") && root.join(name).is_file());
    names.sort();
    names.dedup();
    Ok(names)
}

/// Without git, this skips what building and running Marchland leave behind.
fn walk(root: &Path, prefix: &str, names: &mut Vec<String>) -> io::Result<()> {
    for entry in root.join(prefix).read_dir()? {
        let entry = entry?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        let path = entry.path();
        if name.starts_with('.') && name != ".cargo" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            let is_output = ["CACHEDIR.TAG", "cluster.toml", "node.toml"].iter().any(|mark| path.join(mark).exists());
            if !is_output && name != "target" && name != "node_modules" {
                walk(root, &format!("{prefix}{name}/"), names)?;
            }
        } else if is_source(prefix, &name) {
            names.push(format!("{prefix}{name}"));
        }
    }
    Ok(())
}

fn is_source(prefix: &str, name: &str) -> bool {
    const EXTENSIONS: &str =
        "bin cfg css csv gd godot html import js level lock md mjs png proto rs svg tmx toml tres ts tscn tsx txt uid";
    match name.rsplit_once('.') {
        // A ready file is JSON too.
        Some((stem, "json")) => prefix.contains("/src/") || ["package", "tsconfig"].contains(&stem),
        Some((_, extension)) => EXTENSIONS.split(' ').any(|known| known == extension),
        None => ["Containerfile", "LICENSE"].contains(&name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_tokens_and_build_output_are_not_embedded() {
        let root = tempfile::tempdir().unwrap();
        let sources = [".cargo/config.toml", "Cargo.toml", "LICENSE", "a/src/api.json", "a/src/lib.rs"];
        let others = [".env", "r.json", "a/ca.key", "data/cluster.toml", "data/log.bin", "target/out.rs", "a/old.zst"];
        for name in sources.iter().chain(&others) {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }
        assert_eq!(list(root.path()).unwrap(), sources);
    }
}
