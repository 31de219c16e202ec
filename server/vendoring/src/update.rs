//! Writes a copy into a game, over any earlier one.
//!
//! Planning changes nothing, and reports each file whose content would be lost. The checksums are written last, so an
//! interrupted update can simply be run again.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use marchland_os::{self as os, Access};

use crate::checksums::{self, Checksums, checksum};
use crate::commit::VERSION_FILE;
use crate::{ADDON, FOLDER, Files, below};

/// Tools create these folders in a copy, and they can be huge.
const OUTPUT_FOLDERS: [&str; 4] = [".godot", "marchland-data", "node_modules", "target"];
/// Cargo prunes this file whenever it runs inside the copy, as it does for an editor. The game does not use it.
const INNER_LOCK_FILE: &str = "marchland/Cargo.lock";

/// Whether the game gets the Godot addon too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addon {
    /// Write it to [`ADDON`].
    Install,
    /// The game has no Godot project there, so the addon stays in the copy.
    Skip,
}

/// The files whose content an update would discard, relative to the game's folder.
#[derive(Debug, PartialEq, Eq)]
pub enum Conflicts {
    /// Nothing would be lost.
    None,
    /// These files were changed or added after the copy was made.
    Edited(Vec<String>),
    /// These files differ from the new version. There are no checksums to tell whether any was edited, for example
    /// because the copy was deleted and the addon remains.
    Unknown(Vec<String>),
}

/// Why a copy cannot be written.
#[derive(Debug, thiserror::Error)]
pub enum UpdateError {
    /// The folder is not a copy, and its files may belong to another project.
    #[error("{0} is a link or a git checkout, not a copy: update it with git, or move it away")]
    NotACopy(PathBuf),
    /// Nothing was changed.
    #[error("cannot read {0}")]
    Read(PathBuf, #[source] io::Error),
    /// Some files may have been updated.
    #[error("cannot write {0}")]
    Write(PathBuf, #[source] io::Error),
}

/// The changes that bring a game's copy to a new version.
pub struct Update {
    game: PathBuf,
    /// Unchanged files are not written, so that cargo does not recompile them.
    to_write: Files,
    to_remove: Vec<String>,
    checksums: String,
    conflicts: Conflicts,
}

impl Update {
    /// Compares `game` with `copy`, the result of [`select`](crate::select) for the sources of `version`.
    ///
    /// # Errors
    /// The game's files cannot be read, or its folder `marchland` is not a copy.
    pub fn plan(game: &Path, copy: Files, version: &str, addon: Addon) -> Result<Self, UpdateError> {
        let folder = game.join(FOLDER);
        if folder.is_symlink() || folder.join(".git").exists() {
            return Err(UpdateError::NotACopy(folder));
        }
        let mut new = lay_out(copy, version, addon);
        // Writing below a link would change files outside the copy.
        let folders =
            new.keys().filter(|path| below(path, FOLDER).is_some()).flat_map(|it| Path::new(it).ancestors().skip(1));
        if let Some(link) = BTreeSet::from_iter(folders).iter().map(|it| game.join(it)).find(|it| it.is_symlink()) {
            return Err(UpdateError::NotACopy(link));
        }
        let checksums = Checksums::text_for(&new);
        let recorded = read(game, checksums::FILE)?.map(|text| Checksums::parse(&String::from_utf8_lossy(&text)));

        let mut paths = Vec::from_iter(new.keys().cloned());
        list(game, FOLDER, &mut paths)?;
        list(game, ADDON, &mut paths)?;
        paths.sort();
        paths.dedup();
        let mut to_remove = Vec::new();
        let mut lost = Vec::new();
        for path in paths {
            let original = recorded.as_ref().and_then(|recorded| recorded.get(&path));
            // Without checksums, everything in the copy is taken for Marchland's. Godot adds files to the addon.
            let is_ours = original.is_some() || recorded.is_none() && below(&path, FOLDER).is_some();
            if !is_ours && !new.contains_key(&path) {
                continue;
            }
            let Some(content) = read(game, &path)? else { continue };
            if new.get(&path) == Some(&content) {
                new.remove(&path);
                continue;
            }
            let found = checksum(&content);
            let is_known = original == Some(&found) || new.get(&path).is_some_and(|new| checksum(new) == found);
            if !new.contains_key(&path) {
                to_remove.push(path.clone());
            }
            if !is_known && path != INNER_LOCK_FILE {
                lost.push(path);
            }
        }
        let conflicts = match recorded {
            _ if lost.is_empty() => Conflicts::None,
            Some(_) => Conflicts::Edited(lost),
            None => Conflicts::Unknown(lost),
        };
        Ok(Self { game: game.to_owned(), to_write: new, to_remove, checksums, conflicts })
    }

    /// What [`apply`](Self::apply) would discard.
    #[must_use]
    pub fn conflicts(&self) -> &Conflicts {
        &self.conflicts
    }

    /// Makes the changes, whatever the conflicts are.
    ///
    /// # Errors
    /// A file cannot be written or removed.
    pub fn apply(self) -> Result<(), UpdateError> {
        for path in &self.to_remove {
            let path = self.game.join(path);
            os::remove_file(&path).map_err(|error| UpdateError::Write(path.clone(), error))?;
            for folder in path.ancestors().skip(1).take_while(|folder| *folder != self.game) {
                // It fails at the first folder that is not empty.
                if os::remove_dir(folder).is_err() {
                    break;
                }
            }
        }
        for (path, content) in &self.to_write {
            let path = self.game.join(path);
            write(&path, content).map_err(|error| UpdateError::Write(path, error))?;
        }
        let path = self.game.join(checksums::FILE);
        os::replace_file(&path, self.checksums.as_bytes(), Access::Public)
            .map_err(|error| UpdateError::Write(path, error))
    }
}

/// All files but the checksums, by their path in the game.
fn lay_out(mut copy: Files, version: &str, addon: Addon) -> Files {
    copy.insert(VERSION_FILE.into(), format!("{version}\n").into());
    let mut files = Files::new();
    for (path, content) in copy {
        let in_game = match below(&path, "clients") {
            Some(path) if addon == Addon::Install && below(path, ADDON).is_some() => path.to_owned(),
            Some(_) | None => format!("{FOLDER}/{path}"),
        };
        files.insert(in_game, content);
    }
    files
}

fn read(game: &Path, path: &str) -> Result<Option<Vec<u8>>, UpdateError> {
    let path = game.join(path);
    match fs::read(&path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(UpdateError::Read(path, error)),
    }
}

/// Adds the files below `folder`, without following links.
fn list(game: &Path, folder: &str, paths: &mut Vec<String>) -> Result<(), UpdateError> {
    let unreadable = |error| UpdateError::Read(game.join(folder), error);
    if !game.join(folder).is_dir() {
        return Ok(());
    }
    for entry in game.join(folder).read_dir().map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        let kind = entry.file_type().map_err(unreadable)?;
        if kind.is_file() {
            paths.push(format!("{folder}/{name}"));
        } else if kind.is_dir() && !OUTPUT_FOLDERS.contains(&&*name) {
            list(game, &format!("{folder}/{name}"), paths)?;
        }
    }
    Ok(())
}

/// Not atomic, because syncing so many files would be slow. The next update reports a truncated file as edited.
fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    // Writing through a link would change a file outside the copy.
    if path.is_symlink() {
        os::remove_file(path)?;
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, content)
}

#[cfg(test)]
mod tests;
