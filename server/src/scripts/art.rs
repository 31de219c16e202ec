//! Finds the textures, scenes and sounds that resources name, if clients lack them. Godot cannot load such a file.
//!
//! The rules need only the paths, and a server's checkout may have no art, so this never stops a build.

use std::path::Path;

use marchland_script::{ArtReference, RULES_FOLDER};

use super::shared::{ADDONS_FOLDER, CLIENT_FOLDER, is_shared};

fn exists(game: &Path, project: &str, target: &str) -> bool {
    // A checkout without art can still have the files in which Godot keeps the settings of its import.
    ["", ".import"].iter().any(|suffix| game.join(project).join(format!("{target}{suffix}")).exists())
}

fn is_missing(game: &Path, ArtReference { file, target, .. }: &ArtReference) -> bool {
    let is_for_client = is_shared(file) && game.join(CLIENT_FOLDER).is_dir();
    let is_copied = is_shared(&format!("{RULES_FOLDER}/{target}")) || Path::new(target).starts_with(ADDONS_FOLDER);
    let counts_in_rules = !is_for_client || is_copied;
    !(exists(game, CLIENT_FOLDER, target) || counts_in_rules && exists(game, RULES_FOLDER, target))
}

/// One line, however many are missing.
pub(super) fn warning(game: &Path, art: &[ArtReference]) -> Option<String> {
    let mut missing = art.iter().filter(|it| is_missing(game, it));
    let ArtReference { file, line, target } = missing.next()?;
    let others = match missing.count() {
        0 => String::new(),
        count => format!(" (and {count} more)"),
    };
    Some(format!("{file}:{line}: Godot cannot load this file, because clients have no `res://{target}`{others}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn art_is_missing_unless_a_client_gets_it_or_it_has_been_imported() {
        let game = tempfile::tempdir().unwrap();
        for path in
            ["rules/shared/a.png", "rules/shared/b.png.import", "godot/c.png", "rules/d.png", "rules/addons/f.png"]
        {
            let path = game.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }
        let warn = |file, targets: &[&str]| {
            let art = targets.iter().map(|it| ArtReference { file, line: 3, target: (*it).to_owned() });
            warning(game.path(), &Vec::from_iter(art))
        };
        assert_eq!(warn("rules/axe.tres", &["shared/a.png", "shared/b.png", "c.png", "d.png"]), None);
        assert_eq!(
            warn("rules/shared/a.tres", &["shared/a.png", "c.png", "d.png", "shared/e.tscn"]).unwrap(),
            "rules/shared/a.tres:3: Godot cannot load this file, because clients have no `res://d.png` (and 1 more)"
        );
        assert_eq!(warn("rules/shared/a.tres", &["addons/f.png"]), None);
    }
}
