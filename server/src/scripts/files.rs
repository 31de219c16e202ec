//! Lists and reads the files of a game's folder.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, ensure};
use marchland_script::limits::PACK_MAX_BYTES;
use marchland_script::{IGNORE_FILE, RULES_FOLDER, is_game_file};
use marchland_types::text;

const CONTENT_FOLDER: &str = "content";
/// Links to folders can form a cycle.
const FOLDER_DEPTH_MAX: usize = 24;
/// A build needs only the uid of a scene, which is in its first line, and nothing of a binary resource.
const HEADER_BYTES: u64 = 1024;
pub(super) const FILE_MAX_MIB: u64 = PACK_MAX_BYTES as u64 >> 20;

/// The folders and the files of a game that a build reads, by their paths within `game`.
pub(super) fn list(game: &Path) -> anyhow::Result<Vec<String>> {
    // The sidecars of art count without their files, so that a checkout without art gives the same rules.
    list_in(game, &[RULES_FOLDER, CONTENT_FOLDER], &is_game_file)
}

/// For a file in which Godot keeps the uid of another one, the path of that other one.
pub(super) fn owner_of(path: &str) -> Option<&str> {
    path.strip_suffix(".uid").or_else(|| path.strip_suffix(".import"))
}

/// The path of a folder ends with `/`.
pub(super) fn list_in(game: &Path, folders: &[&str], is_wanted: &dyn Fn(&str) -> bool) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    let mut left = Vec::from_iter(folders.iter().map(ToString::to_string));
    left.retain(|folder| game.join(folder).is_dir());
    while let Some(folder) = left.pop() {
        ensure!(folder.split('/').count() < FOLDER_DEPTH_MAX, "{folder} is nested too deeply; is it a link to itself?");
        found.push(format!("{folder}/"));
        let ignore_file = format!("{folder}/{IGNORE_FILE}");
        if is_game_file(&ignore_file) && game.join(ignore_file).exists() {
            continue;
        }
        for entry in game.join(&folder).read_dir().with_context(|| format!("cannot list {folder}"))? {
            let entry = entry.with_context(|| format!("cannot list {folder}"))?;
            let name = entry.file_name();
            let path = format!("{folder}/{}", name.display());
            if name.as_encoded_bytes().starts_with(b".") || name == "drafts" {
                continue;
            }
            if !entry.file_type().is_ok_and(|it| it.is_file()) && game.join(&path).is_dir() {
                left.push(path);
            } else if is_wanted(&path) {
                ensure!(name.to_str().is_some(), "the name of {path} is not UTF-8; rename the file");
                found.push(path);
            }
        }
    }
    found.sort();
    Ok(found)
}

/// The files that a build reads, with their paths.
pub(super) fn read(game: &Path) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
    read_with(game, &[".tscn", ".res"])
}

/// The same with the whole text of scenes.
pub(super) fn read_with_scenes(game: &Path) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
    read_with(game, &[".res"])
}

/// Reads only the start of the files whose paths have one of the endings `cut`.
fn read_with(game: &Path, cut: &[&str]) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
    let mut files = Vec::new();
    let mut content_bytes = 0;
    for path in list(game)?.into_iter().filter(|path| !path.ends_with('/')) {
        let bytes = if cut.iter().any(|end| path.ends_with(end)) {
            let mut start = Vec::new();
            let file = File::open(game.join(&path));
            file.and_then(|file| file.take(HEADER_BYTES).read_to_end(&mut start)).map(|_| start)
        } else {
            text::read_at_most(&game.join(&path), FILE_MAX_MIB)
        };
        let bytes = bytes.with_context(|| match game.join(&path).read_link() {
            Ok(target) => format!("cannot read {path}, which is a link to {}", target.display()),
            Err(_) => format!("cannot read {path}"),
        })?;
        // The others may be art or unused, so the compiler counts them.
        if path.starts_with(CONTENT_FOLDER) && !path.ends_with(".tres") {
            content_bytes += bytes.len();
        }
        ensure!(content_bytes < PACK_MAX_BYTES / 2, "the maps and tables are larger than {} MiB", FILE_MAX_MIB / 2);
        files.push((path, bytes));
    }
    Ok(files)
}
