//! Unpacks the sources that are built into the binary, for games to depend on.
//!
//! Each set of sources gets its own folder, so installing another Marchland never changes an existing game.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use marchland_region_core::hash;
use marchland_types::output::println;

/// The path and content of each source file.
pub type Embedded<'a> = &'a [(&'a str, &'a [u8])];

/// Returns the folder with the sources.
pub(super) fn unpack(files: Embedded<'_>) -> anyhow::Result<PathBuf> {
    ensure!(!files.is_empty(), "cannot find the Marchland sources; specify their folder with --sources");
    let data = std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
    let data = data.or_else(|| Some(std::env::home_dir()?.join(".local/share")).filter(|folder| folder.is_absolute()));
    let data = data.context("there is no home folder for the Marchland sources; set XDG_DATA_HOME or use --sources")?;
    let id = files.iter().fold(0, |id, (name, content)| hash(hash(id, name.as_bytes()), content));
    let folder = data.join(format!("marchland/{}-{id:016x}", env!("CARGO_PKG_VERSION")));
    for (name, content) in files {
        let path = folder.join(name);
        // Rewriting a file would make cargo rebuild every game that uses it.
        if !path.exists() {
            write(&path, content).with_context(|| {
                format!("cannot unpack the Marchland sources to {}; set XDG_DATA_HOME or use --sources", path.display())
            })?;
        }
    }
    println!("The game uses the Marchland sources in {}. Keep that folder.", folder.display());
    Ok(folder)
}

/// An interrupted or concurrent `new` never leaves a partial file under the real name.
fn write(path: &Path, content: &[u8]) -> std::io::Result<()> {
    std::fs::create_dir_all(path.parent().unwrap_or(path))?;
    let partial = path.with_file_name(format!(".partial-{}", std::process::id()));
    std::fs::write(&partial, content)?;
    std::fs::rename(partial, path)
}
