//! `marchland manifest`: publishes a game's files for a static web server.
//!
//! ```text
//! OUT/files/SHA-256    each file under its hash, so that a new version replaces nothing that a launcher is fetching
//! OUT/manifest.json    written last
//! ```

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_storage::disk::{RealDisk, replace_file};
use marchland_types::output::println;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

const FORMAT: u32 = 1;

/// Arguments of `marchland manifest`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland manifest export --out site --start game.x86_64 -- --fullscreen")]
pub struct ManifestArgs {
    /// Folder with the exported game.
    game: PathBuf,
    /// Folder to serve with a web server. Files of earlier versions stay in it.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The program that starts the game, relative to the game's folder.
    #[arg(long, value_name = "FILE")]
    start: String,
    /// Arguments for that program.
    #[arg(last = true)]
    arguments: Vec<String>,
}

/// One version of a game.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Manifest {
    format: u32,
    pub(super) start: String,
    pub(super) arguments: Vec<String>,
    pub(super) files: Vec<Entry>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) path: String,
    pub(super) size: u64,
    pub(super) sha256: String,
    pub(super) executable: bool,
}

impl Manifest {
    /// Refuses whatever could name a file outside the game's folder, on any operating system.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        ensure!(self.format == FORMAT, "the manifest has format {}: update the launcher", self.format);
        let mut seen = BTreeSet::new();
        for Entry { path, sha256, .. } in &self.files {
            let is_odd = |c: char| c.is_control() || "\\:".contains(c);
            let is_plain = |part: &str| !part.trim_matches(['.', ' ']).is_empty() && !part.contains(is_odd);
            ensure!(path.split('/').all(is_plain), "{path:?} is not a plain path inside the game's folder");
            ensure!(seen.insert(path.to_lowercase()), "{path:?} is listed twice, or differs from another only in case");
            ensure!(sha256.len() == 64 && sha256.bytes().all(|c| c.is_ascii_hexdigit()), "{path:?} has no valid hash");
        }
        ensure!(
            self.files.iter().any(|file| file.path == self.start),
            "the game has no file {:?} to start",
            self.start
        );
        Ok(())
    }
}

/// Copies bytes, and returns their number and their SHA-256 in hex.
pub(super) fn copy_hashed(mut from: impl Read, to: &mut impl Write) -> io::Result<(u64, String)> {
    let (mut hash, mut size, mut buffer) = (Sha256::new(), 0, vec![0; 64 * 1024]);
    loop {
        let read = from.read(&mut buffer)?;
        if read == 0 {
            return Ok((size, hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()));
        }
        hash.update(&buffer[..read]);
        to.write_all(&buffer[..read])?;
        size += read as u64;
    }
}

fn list(folder: &Path, prefix: &str, found: &mut Vec<String>) -> anyhow::Result<()> {
    for entry in fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name());
        let name = name.to_str().with_context(|| format!("the name of {} is not UTF-8", path.display()))?;
        match (entry.file_type()?.is_dir(), path.is_file()) {
            (true, _) => list(&path, &format!("{prefix}{name}/"), found)?,
            (false, true) => found.push(format!("{prefix}{name}")),
            (false, false) => bail!("{} is neither a file, a link to a file, nor a folder", path.display()),
        }
    }
    Ok(())
}

/// Runs `marchland manifest`.
pub fn publish(ManifestArgs { game, out, start, arguments }: ManifestArgs) -> anyhow::Result<()> {
    let (mut paths, store, start) = (Vec::new(), out.join("files"), start.trim_start_matches("./").to_owned());
    list(&game, "", &mut paths)?;
    paths.sort();
    let is_inside = out.ancestors().map(|up| Path::new(".").join(up).canonicalize()).find_map(Result::ok);
    ensure!(
        !is_inside.unwrap_or_default().starts_with(game.canonicalize()?),
        "--out must be outside the game's folder"
    );
    fs::create_dir_all(&store).with_context(|| format!("cannot create {}", store.display()))?;
    let (part, mut files, mut new_bytes) = (store.join("part"), Vec::new(), 0);
    for path in paths {
        let (source, mut copy) =
            (File::open(game.join(&path)).with_context(|| format!("cannot read {path}"))?, File::create(&part)?);
        let executable = path == start || source.metadata()?.permissions().mode() & 0o100 != 0;
        let (size, sha256) = copy_hashed(source, &mut copy).with_context(|| format!("cannot copy {path}"))?;
        copy.sync_all()?;
        new_bytes += if store.join(&sha256).exists() { 0 } else { size };
        fs::rename(&part, store.join(&sha256))?;
        files.push(Entry { path, size, sha256, executable });
    }
    let (manifest, path) = (Manifest { format: FORMAT, start, arguments, files }, out.join("manifest.json"));
    manifest.check()?;
    replace_file(&RealDisk, &path, &serde_json::to_vec_pretty(&manifest)?)?;
    // A web server often runs as another user.
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644))?;
    println!("{}: {} files, {new_bytes} new bytes", path.display(), manifest.files.len());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_leaves_the_folder() {
        let check = |path: &str| {
            let entry = |path: &str| Entry { path: path.into(), size: 0, sha256: "0".repeat(64), executable: false };
            Manifest { format: 1, start: "game".into(), arguments: vec![], files: vec![entry("game"), entry(path)] }
                .check()
        };
        for bad in ["../x", "a/../../x", "/etc/x", "", "a//b", ".", ".. /x", "a\\..\\x", "C:x", "a\0b", "GAME"] {
            assert!(check(bad).is_err(), "{bad}");
        }
        assert!(check("daten/.höhle 2.pck").is_ok());
    }
}
