//! Finds the maps and tables that scripts name by their paths.

use std::collections::BTreeSet;

use marchland::Content;
use marchland::dynamic::TableSource;
use marchland::references::suggest;

use crate::names::keep;
use crate::project::{RULES_FOLDER, has_extension, inner_path, is_game_file};
use crate::run::{Env, Outcome, misuse};

const FORMATS: &str = "a table is a .csv, .tsv, .toml, .json or .tres file, or a folder of .json or .tres files, and a \
    map is a .tmx, .tmj or .level file";

/// The paths from the game's folder that a script can mean.
fn game_paths(typed: &str) -> [String; 2] {
    let inner = inner_path(typed);
    let in_rules = if typed.starts_with(inner) { inner.to_owned() } else { format!("{RULES_FOLDER}/{inner}") };
    [in_rules, inner.to_owned()]
}

/// `files` are in the order of their paths.
fn starting_with<'a>(files: &'a [Content], prefix: &str) -> &'a [Content] {
    let rest = &files[files.partition_point(|file| file.path < prefix)..];
    &rest[..rest.partition_point(|file| file.path.starts_with(prefix))]
}

impl Env<'_, '_, '_> {
    pub(super) fn file(&mut self, typed: &str) -> Outcome<Content> {
        let files = &self.host.game.content;
        let find = |path: &String| starting_with(files, path).first().copied().filter(|file| file.path == path);
        if let Some(file) = game_paths(typed).iter().find_map(find) {
            return self.charge_file(&file).map(|()| file);
        }
        let name = typed.rsplit('/').next().unwrap_or(typed);
        if name.contains('.') && !is_game_file(&format!("content/{name}")) {
            return misuse(format!("`{typed}` does not have a supported format; {FORMATS}"));
        }
        let folders = files.iter().filter(|file| has_extension(file.path, &["json", "tres"]));
        let folders = BTreeSet::from_iter(folders.filter_map(|file| Some(file.path.rsplit_once('/')?.0)));
        let hint = suggest(&game_paths(typed)[0], files.iter().map(|file| file.path).chain(folders));
        misuse(format!("there is no file `{typed}`; a path starts with `content/` or `res://`{hint}"))
    }

    /// One file, or the JSON files of a folder and its subfolders.
    pub(super) fn table_source(&mut self, typed: &str) -> Outcome<TableSource> {
        let game = self.host.game;
        for folder in game_paths(typed) {
            let files = starting_with(&game.content, &format!("{folder}/")).iter().copied();
            let files = Vec::from_iter(files.filter(|file| has_extension(file.path, &["json"])));
            if !files.is_empty() {
                files.iter().try_for_each(|file| self.charge_file(file))?;
                return Ok(TableSource::Folder(keep(&folder), files));
            }
        }
        self.file(typed).map(TableSource::File)
    }
}
