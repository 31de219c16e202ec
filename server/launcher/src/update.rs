//! Installs the version of a game that a manifest describes. The Godot addon's updater uses the same layout.
//!
//! ```text
//! DIR/versions/ID/                   a version; ID is the start of its manifest's hash
//! DIR/manifests/ID                   its manifest, saved before its first file
//! DIR/current                        the ID of the complete version. Replacing this file is the update
//! DIR/site.marchland                 the address that it came from
//! DIR/downloads/SHA-256.marchland    an incomplete file
//! ```
//!
//! DIR may be a folder in which the player has other files, and even a `Downloads` of their own.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use marchland_os::{self as os, Access};
use marchland_types::output::{eprintln, println};
use ureq::Agent;

use crate::files::{copy_hashed, matches, replace};
use crate::manifest::{Entry, Manifest};
use crate::signature::PublicKey;
use crate::{cleanup, http};

const ID_CHARS: usize = 16;
const SITE: &str = "site.marchland";
const PART_EXTENSION: &str = "marchland";

struct Version {
    id: String,
    text: Vec<u8>,
    manifest: Manifest,
}

impl Version {
    fn parse(text: Vec<u8>, key: Option<&PublicKey>) -> anyhow::Result<Self> {
        let id = copy_hashed(&text[..], &mut io::sink())?.1[..ID_CHARS].to_owned();
        Ok(Self { id, manifest: Manifest::parse(&text, key)?, text })
    }

    /// Ignores a version from another address, so that a player can return from a beta to an older release.
    fn installed(dir: &Path, address: &str, key: Option<&PublicKey>) -> Option<Self> {
        fs::read_to_string(dir.join(SITE)).ok().filter(|site| site == address)?;
        let id = fs::read_to_string(dir.join("current")).ok()?;
        Self::parse(fs::read(dir.join("manifests").join(&id)).ok()?, key).ok().filter(|version| version.id == id)
    }
}

/// Returns the manifest, and the folder that now has exactly these files' contents.
pub fn update(agent: &Agent, url: &str, dir: &Path, key: Option<&PublicKey>) -> anyhow::Result<(Manifest, PathBuf)> {
    let offered = http::manifest(agent, url, key.is_some())?;
    let offered = Version::parse(offered, key).with_context(|| format!("cannot use {url}"))?;
    for folder in ["versions", "manifests", "downloads"].map(|name| dir.join(name)) {
        fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    }
    let lock = File::options().write(true).create(true).truncate(false).open(dir.join("lock"))?;
    lock.try_lock().map_err(|_| anyhow!("another launcher is updating {}", dir.display()))?;

    let address = url.split('?').next().unwrap_or(url);
    let newer = Version::installed(dir, address, key).filter(|it| it.manifest.serial > offered.manifest.serial);
    if newer.is_some() {
        println!("the server offers an older version, which is ignored");
    }
    let Version { id, text, manifest } = newer.unwrap_or(offered);
    let versions = os::canonicalize(dir.join("versions"))?;
    let (folder, others) = (versions.join(&id), other_versions(&versions, &id)?);
    replace(&dir.join("manifests").join(&id), &text)?;
    let fetched = fill(agent, address.rsplit_once('/').unwrap_or_default().0, dir, &folder, &others, &manifest)?;
    let current = dir.join("current");
    if current.exists() && !fs::read_to_string(&current).is_ok_and(|text| is_id(&text)) {
        cleanup::set_aside(dir, &current)?;
    }
    replace(&current, id.as_bytes())?;
    replace(&dir.join(SITE), address.as_bytes())?;

    // The game can start without the cleanup, and the next start tries it again.
    let retired = others.iter().map(|old| cleanup::retire(dir, old, &folder, &manifest));
    for error in retired.chain([remove_parts(dir)]).filter_map(Result::err) {
        eprintln!("cannot remove old files from {}: {error}", dir.display());
    }
    let (count, bytes) = (fetched.len(), fetched.iter().sum::<u64>());
    println!("version {id} is installed; downloaded {count} of {} files, {bytes} bytes", manifest.files.len());
    Ok((manifest, folder))
}

fn remove_parts(dir: &Path) -> io::Result<()> {
    let paths = fs::read_dir(dir.join("downloads"))?.flatten().map(|entry| entry.path());
    paths.filter(|path| path.extension().is_some_and(|it| it == PART_EXTENSION)).try_for_each(os::remove_file)
}

fn is_id(name: &str) -> bool {
    name.len() == ID_CHARS && name.bytes().all(|c| c.is_ascii_hexdigit())
}

fn other_versions(versions: &Path, id: &str) -> io::Result<Vec<PathBuf>> {
    let is_other = |name: &str| name != id && is_id(name);
    let folders = fs::read_dir(versions)?.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    Ok(folders.filter(|entry| entry.file_name().to_str().is_some_and(is_other)).map(|entry| entry.path()).collect())
}

/// Replaces the missing and damaged files in `folder`, and returns the sizes of those that had to be downloaded.
fn fill(
    agent: &Agent,
    site: &str,
    dir: &Path,
    folder: &Path,
    others: &[PathBuf],
    manifest: &Manifest,
) -> anyhow::Result<Vec<u64>> {
    let bar = ProgressBar::new(manifest.files.iter().fold(0, |sum, file| file.size.saturating_add(sum)));
    bar.set_style(ProgressStyle::with_template("{wide_bar} {bytes}/{total_bytes} {eta}")?);
    let (mut fetched, mut by_hash) = (Vec::new(), BTreeMap::new());
    for file in &manifest.files {
        let (target, done) = (folder.join(&file.path), bar.position());
        if let Some(obstacle) = cleanup::obstacle(folder, &file.path) {
            cleanup::set_aside(dir, &obstacle).with_context(|| format!("cannot move {}", obstacle.display()))?;
        }
        if !matches(&target, file) {
            let part = dir.join("downloads").join(&file.sha256).with_extension(PART_EXTENSION);
            let mut local = others.iter().map(|old| old.join(&file.path)).chain(by_hash.remove(&file.sha256));
            if let Some(same) = local.find(|path| matches(path, file)) {
                let copied = io::copy(&mut File::open(same)?, &mut File::create(&part)?);
                copied.with_context(|| format!("cannot copy {}; nothing was changed", file.path))?;
            } else {
                let downloaded = download(agent, site, file, &part, &bar);
                downloaded.with_context(|| format!("cannot install {}; nothing was changed", file.path))?;
                fetched.push(file.size);
            }
            File::options().write(true).open(&part)?.sync_all()?;
            os::set_access(&part, Access::Public)?;
            target.parent().map_or(Ok(()), fs::create_dir_all)?;
            os::rename(&part, &target).with_context(|| format!("cannot write {}", target.display()))?;
        }
        // Other files keep their mode, because a player may have had to make one executable.
        if file.executable {
            os::set_access(&target, Access::Executable)?;
        }
        by_hash.insert(&file.sha256, target);
        bar.set_position(done + file.size);
    }
    bar.finish_and_clear();
    Ok(fetched)
}

fn download(agent: &Agent, site: &str, file: &Entry, part: &Path, bar: &ProgressBar) -> anyhow::Result<()> {
    let done = bar.position();
    loop {
        // A crash may have damaged the bytes of an earlier start, so they get one more attempt, from scratch.
        let is_resumed = part.exists();
        http::resume(agent, &format!("{site}/files/{}", file.sha256), part, file.size, bar)?;
        if matches(part, file) {
            return Ok(());
        }
        os::remove_file(part)?;
        ensure!(is_resumed, "the server's copy of {} does not match the manifest", file.path);
        bar.set_position(done);
    }
}
