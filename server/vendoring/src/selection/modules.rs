//! Finds the modules that a game never compiles.
//!
//! It knows only a plain `cfg` on the line above `mod name;`, at the top level of a file. Any other module is copied.

use std::collections::BTreeSet;

/// The file and the folder of each module that this file declares only for tests, or for a feature that is off.
pub(super) fn unused(path: &str, content: &[u8], features: &BTreeSet<String>) -> Vec<String> {
    let Some(stem) = path.strip_suffix(".rs") else { return Vec::new() };
    let folder = stem.strip_suffix("/lib").or(stem.strip_suffix("/mod")).unwrap_or(stem);
    let text = String::from_utf8_lossy(content);
    let mut paths = Vec::new();
    for (attribute, item) in text.lines().zip(text.lines().skip(1)) {
        if is_off(attribute, features)
            && let Some(name) = declared_module(item)
        {
            paths.push(format!("{folder}/{name}.rs"));
            paths.push(format!("{folder}/{name}"));
        }
    }
    paths
}

fn is_off(attribute: &str, features: &BTreeSet<String>) -> bool {
    match attribute.strip_prefix("#[cfg(feature = \"").and_then(|rest| rest.strip_suffix("\")]")) {
        Some(feature) => !features.contains(feature),
        None => attribute == "#[cfg(test)]" || attribute.starts_with("#[cfg(all(test,"),
    }
}

fn declared_module(item: &str) -> Option<&str> {
    let (visibility, name) = item.strip_suffix(';')?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
}
