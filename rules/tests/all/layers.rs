//! A module of this crate imports only from those that `lib.rs` declares above it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const LIB: &str = include_str!("../../src/lib.rs");

/// Any module may name these types, and add methods to them.
const HUBS: [&str; 3] = ["App", "Ctx", "Rules"];

/// The source files below a path, without unit tests.
fn files(path: &Path) -> Vec<PathBuf> {
    if path.file_stem().is_some_and(|name| name == "tests") {
        return Vec::new();
    }
    let Ok(folder) = path.read_dir() else { return vec![path.to_owned()] };
    folder.flat_map(|entry| files(&entry.unwrap().path())).collect()
}

/// Without comments and unit tests.
fn code(text: &str) -> String {
    let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    text.lines().filter(|line| !line.trim_start().starts_with("//")).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

/// The names that follow `crate::`. Each is a module, or an item that `lib.rs` exports.
fn names_at_root(code: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for path in code.split("crate::").skip(1) {
        match path.strip_prefix('{') {
            Some(list) => names.extend(words(list.split('}').next().unwrap())),
            None => names.extend(words(path).next()),
        }
    }
    names
}

/// The module of each item that `lib.rs` exports.
fn exports(lib: &str) -> BTreeMap<&str, &str> {
    let mut modules = BTreeMap::new();
    for export in lib.split("pub use crate::").skip(1) {
        let (module, path) = export.split(';').next().unwrap().split_once("::").unwrap_or_default();
        // The lists of the prelude repeat the exports above them.
        if !module.starts_with('{') {
            modules.extend(words(path.rsplit("::").next().unwrap()).map(|item| (item, module)));
        }
    }
    modules
}

#[test]
fn a_module_imports_only_from_those_above_it() {
    let declared = LIB.lines().filter_map(|line| line.trim_start_matches("pub ").strip_prefix("mod "));
    let modules: Vec<_> = declared.filter_map(|name| name.strip_suffix(';')).collect();
    let lib = code(LIB);
    let exports = exports(&lib);
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");

    let mut upwards = Vec::new();
    for file in files(&source) {
        let inside = file.strip_prefix(&source).unwrap().with_extension("");
        let Some(own) = modules.iter().position(|module| inside.starts_with(module)) else { continue };
        let code = code(&std::fs::read_to_string(&file).unwrap());
        for name in names_at_root(&code).into_iter().filter(|name| !HUBS.contains(name)) {
            let module = if modules.contains(&name) { name } else { exports.get(name).copied().unwrap_or_default() };
            if modules[own + 1..].contains(&module) {
                upwards.push(format!("{} imports `{name}` from `{module}`", inside.display()));
            }
        }
    }
    assert!(upwards.is_empty(), "{}", upwards.join("\n"));
}
