//! Removes earlier versions. Only files that a manifest lists are deleted: all others belong to the player.

use std::path::{Path, PathBuf};
use std::{fs, io};

use marchland_os as os;
use marchland_types::output::println;

use crate::files;
use crate::manifest::Manifest;

/// Removes the version in `old`, unless it is running, and moves the player's files to the version in `new`.
pub fn retire(dir: &Path, old: &Path, new: &Path, manifest: &Manifest) -> io::Result<()> {
    if os::is_in_use(old)? {
        println!("{} is in use; a later start will remove it", old.display());
        return Ok(());
    }
    let record = dir.join("manifests").join(old.file_name().unwrap_or_default());
    let installed = fs::read(&record).ok().and_then(|text| Manifest::parse(&text, None).ok());
    // Earlier launchers saved no manifest. In their folders, only duplicates of the new files are safe to delete.
    for file in &installed.as_ref().unwrap_or(manifest).files {
        let path = old.join(&file.path);
        let is_plain = obstacle(old, &file.path).is_none() && path.exists();
        if is_plain && (installed.is_some() || files::matches(&path, file)) {
            os::remove_file(path)?;
        }
    }
    drain(old, Path::new(""), installed.is_some().then_some(new))?;
    if old.exists() {
        set_aside(dir, old)?;
    }
    if record.exists() { os::remove_file(record) } else { Ok(()) }
}

/// Moves files to `new` if their path is free there, and removes empty folders.
fn drain(old: &Path, below: &Path, new: Option<&Path>) -> io::Result<()> {
    let folder = old.join(below);
    for entry in fs::read_dir(&folder)? {
        let entry = entry?;
        let path = below.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            drain(old, &path, new)?;
        } else if let Some(new) = new.filter(|new| obstacle(new, &path).is_none() && !new.join(&path).exists()) {
            fs::create_dir_all(new.join(below))?;
            os::rename(entry.path(), new.join(path))?;
        }
    }
    let is_empty = fs::read_dir(&folder)?.next().is_none();
    if is_empty { os::remove_dir(folder) } else { Ok(()) }
}

/// The first part of a file's path that has the wrong type. A link always counts, since it could leave the folder.
pub fn obstacle(folder: &Path, file: impl AsRef<Path>) -> Option<PathBuf> {
    let target = folder.join(file);
    let is_wrong = |path: &&Path| {
        path.symlink_metadata().is_ok_and(|found| if *path == target { !found.is_file() } else { !found.is_dir() })
    };
    target.ancestors().take_while(|path| *path != folder).filter(is_wrong).last().map(Path::to_owned)
}

/// Moves a file or folder to `DIR/kept`, which launchers never clear.
pub fn set_aside(dir: &Path, path: &Path) -> io::Result<()> {
    let free = (1_u64..).map(|number| dir.join("kept").join(number.to_string())).find(|folder| !folder.exists());
    let folder = free.expect("the numbers do not run out");
    fs::create_dir_all(&folder)?;
    os::rename(path, folder.join(path.file_name().unwrap_or_default()))?;
    println!("files that are not part of this version were moved to {}", folder.display());
    Ok(())
}
