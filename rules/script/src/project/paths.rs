//! What a file is to a game, by its path.
//!
//! A *game path* starts at the game's folder, as in `rules/shared/sword.tres`. An *inner path* is the part after
//! `res://`, as in `shared/sword.tres`. A file in `content/` has the same path in both forms.

use crate::stubs::STUBS_FOLDER;

/// The Godot project with a game's scripts.
pub const RULES_FOLDER: &str = "rules";
/// The folder within [`RULES_FOLDER`] that clients get a copy of.
pub const SHARED_FOLDER: &str = "shared";
/// Godot's editor skips a folder that has this file.
pub const IGNORE_FILE: &str = ".gdignore";

const CONTENT: &str = "content/";
pub(super) const ADDONS: &str = "addons/";
const TEMPLATES: &str = "script_templates/";

const MAP_EXTENSIONS: [&str; 3] = ["level", "tmx", "tmj"];
const TILESET_EXTENSIONS: [&str; 5] = ["tsx", "tsj", "tx", "tj", "json"];
const TABLE_EXTENSIONS: [&str; 5] = ["csv", "tsv", "txt", "toml", "json"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Script,
    Resource,
    /// A map or a table in `content/`. All of these are packed.
    Content,
    /// A table in `rules/`. It is packed if a script names it.
    Table,
    /// It has the uid of the file whose name it extends.
    Sidecar,
    /// Only its uid is read.
    Scene,
    /// A `.res` file. Only its path counts.
    Binary,
    /// See [`IGNORE_FILE`].
    Ignore,
}

pub(crate) fn has_extension(path: &str, extensions: &[&str]) -> bool {
    path.rsplit_once('.').is_some_and(|(_, own)| extensions.iter().any(|it| own.eq_ignore_ascii_case(it)))
}

pub(crate) fn is_map_file(path: &str) -> bool {
    is_tileset_file(path) || path.starts_with(CONTENT) && has_extension(path, &MAP_EXTENSIONS)
}

/// Whether a file may be one that a map names.
pub(crate) fn is_tileset_file(path: &str) -> bool {
    path.starts_with(CONTENT) && has_extension(path, &TILESET_EXTENSIONS)
}

pub(super) fn is_addon(inner: &str) -> bool {
    inner.starts_with(ADDONS)
}

pub(super) fn is_shared(inner: &str) -> bool {
    within(SHARED_FOLDER, inner).is_some()
}

/// The rest of a path that starts with a folder.
fn within<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(folder)?.strip_prefix('/')
}

/// Of a game path, or of a file or a folder as a script names it.
pub(crate) fn inner_path(path: &str) -> &str {
    path.strip_prefix("res://").or_else(|| within(RULES_FOLDER, path)).unwrap_or(path).trim_end_matches('/')
}

/// Whether a text starts as the path of a game's file does.
pub(super) fn is_path(text: &str) -> bool {
    text.starts_with("res://") || text.starts_with(CONTENT) || within(RULES_FOLDER, text).is_some()
}

impl Kind {
    pub(crate) fn of(path: &str) -> Option<Self> {
        let (folders, name) = path.rsplit_once('/')?;
        if folders.split('/').any(|folder| folder.starts_with('.') || folder == "drafts") {
            return None;
        }
        let is = |extensions: &[&str]| !name.starts_with('.') && has_extension(name, extensions);
        if path.starts_with(CONTENT) {
            let is_content = is(&MAP_EXTENSIONS) || is(&TILESET_EXTENSIONS) || is(&TABLE_EXTENSIONS);
            return if is(&["tres"]) { Some(Self::Resource) } else { is_content.then_some(Self::Content) };
        }
        let inner = within(RULES_FOLDER, path)?;
        if within(STUBS_FOLDER, inner).is_some() || inner.starts_with(TEMPLATES) {
            return None;
        }
        let kinds = [
            (is(&["gd"]), Self::Script),
            (is(&["tres"]), Self::Resource),
            (is(&TABLE_EXTENSIONS), Self::Table),
            (is(&["uid", "import"]), Self::Sidecar),
            (is(&["tscn"]), Self::Scene),
            (is(&["res"]), Self::Binary),
            // At the top, it hides the rules from a Godot project around them.
            (name == IGNORE_FILE && inner != IGNORE_FILE, Self::Ignore),
        ];
        kinds.into_iter().find(|(is_it, _)| *is_it).map(|(_, kind)| kind)
    }
}

/// Whether a build reads a file. The path starts at the game's folder, and has `/` as its separator.
#[must_use]
pub fn is_game_file(path: &str) -> bool {
    Kind::of(path).is_some()
}
