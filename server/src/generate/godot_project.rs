//! Finds the global names of a Godot project. Godot refuses an inner class with such a name, and a scene script called
//! `Well` next to a component `Well` is only natural.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// The `class_name`s and autoloads of the project that contains `script`. Empty if there is no such project.
pub(super) fn global_names(script: &Path) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let script = std::path::absolute(script).unwrap_or_default();
    let settings = |folder: &Path| fs::read_to_string(folder.join("project.godot")).ok();
    if let Some((root, settings)) = script.ancestors().find_map(|folder| Some((folder, settings(folder)?))) {
        let section = settings.lines().skip_while(|line| *line != "[autoload]").skip(1);
        let autoloads = section.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once('='));
        names.extend(autoloads.map(|(name, _)| name.trim().to_owned()));
        add_classes(root, &mut names);
    }
    names
}

fn add_classes(folder: &Path, names: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            // `.godot` and `.git` are large, and have no scripts.
            if !entry.file_name().as_encoded_bytes().starts_with(b".") {
                add_classes(&path, names);
            }
        } else if path.extension().is_some_and(|extension| extension == "gd") {
            let text = fs::read_to_string(&path).unwrap_or_default();
            let words = text.lines().flat_map(|line| line.split('#').next().unwrap_or_default().split_whitespace());
            names.extend(words.skip_while(|word| *word != "class_name").nth(1).map(str::to_owned));
        }
    }
}
