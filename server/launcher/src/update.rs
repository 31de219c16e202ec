//! Installs the version of a game that a manifest describes. The Godot addon's updater uses the same layout.
//!
//! ```text
//! DIR/versions/ID/    a version; ID is the start of its manifest's hash
//! DIR/current         the ID of the complete version. Replacing this file is the update
//! ```

use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use marchland_storage::disk::{RealDisk, replace_file};
use marchland_types::output::println;
use ureq::Agent;

use super::manifest::{Entry, Manifest, copy_hashed};

const MANIFEST_MAX_BYTES: u64 = 64 << 20;
const ID_CHARS: usize = 16;
/// A download that is slower has stalled.
const SLOWEST_BYTES_PER_S: u64 = 20_000;

/// Returns the manifest, and the folder that now has exactly these files' contents.
pub(super) fn update(agent: &Agent, url: &str, dir: &Path) -> anyhow::Result<(Manifest, PathBuf)> {
    let mut text = Vec::new();
    let (size, hash) = copy_hashed(download(agent, url, 0)?.take(MANIFEST_MAX_BYTES), &mut text)?;
    ensure!(size < MANIFEST_MAX_BYTES, "{url} exceeds {MANIFEST_MAX_BYTES} bytes");
    let manifest: Manifest = serde_json::from_slice(&text).with_context(|| format!("{url} is not a manifest"))?;
    manifest.check()?;
    let (id, versions, site) = (&hash[..ID_CHARS], dir.join("versions"), url.rsplit_once('/').unwrap_or_default().0);
    fs::create_dir_all(versions.join(id)).with_context(|| format!("cannot create {}", versions.display()))?;
    let lock = File::create(dir.join("lock"))?;
    lock.try_lock().map_err(|_| anyhow!("another launcher is updating {}", dir.display()))?;
    let is_id = |name: &str| name.len() == ID_CHARS && name.bytes().all(|c| c.is_ascii_hexdigit());
    let others =
        fs::read_dir(&versions)?.flatten().filter(|it| it.file_name().to_str().is_some_and(|it| is_id(it) && it != id));
    let (others, folder): (Vec<_>, _) = (others.map(|other| other.path()).collect(), versions.join(id).canonicalize()?);

    let bar = ProgressBar::new(manifest.files.iter().fold(0, |sum, file| file.size.saturating_add(sum)));
    bar.set_style(ProgressStyle::with_template("{wide_bar} {bytes}/{total_bytes} {eta}")?);
    let (part, mut fetched) = (dir.join("part"), (0, 0));
    for file in &manifest.files {
        let (target, done) = (folder.join(&file.path), bar.position());
        let is_linked = target.ancestors().any(Path::is_symlink);
        ensure!(!is_linked, "{} is behind a symbolic link, which could lead out of the game's folder", file.path);
        if !has(&target, file) {
            let mut copy = File::create(&part)?;
            let source: Box<dyn Read> = match others.iter().map(|old| old.join(&file.path)).find(|old| has(old, file)) {
                Some(unchanged) => Box::new(File::open(unchanged)?),
                None => {
                    fetched = (fetched.0 + 1, fetched.1 + file.size);
                    Box::new(download(agent, &format!("{site}/files/{}", file.sha256), file.size)?)
                }
            };
            let found = copy_hashed(bar.wrap_read(source.take(file.size.saturating_add(1))), &mut copy);
            let (size, hash) = found.with_context(|| format!("cannot fetch {}; nothing was changed", file.path))?;
            ensure!(
                (size, &hash) == (file.size, &file.sha256),
                "the server's copy of {} does not match the manifest; nothing was changed",
                file.path
            );
            copy.set_permissions(Permissions::from_mode(if file.executable { 0o755 } else { 0o644 }))?;
            copy.sync_all()?;
            target.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::rename(&part, &target).with_context(|| format!("cannot write {}", target.display()))?;
        }
        bar.set_position(done + file.size);
    }
    bar.finish_and_clear();
    replace_file(&RealDisk, &dir.join("current"), id.as_bytes())?;
    others.iter().try_for_each(fs::remove_dir_all).context("cannot remove an earlier version")?;
    println!(
        "version {id} is installed; downloaded {} of {} files, {} bytes",
        fetched.0,
        manifest.files.len(),
        fetched.1
    );
    Ok((manifest, folder))
}

fn has(path: &Path, file: &Entry) -> bool {
    let hashed = || copy_hashed(File::open(path)?, &mut io::sink());
    path.metadata().is_ok_and(|found| found.len() == file.size) && hashed().is_ok_and(|(_, hash)| hash == file.sha256)
}

fn download(agent: &Agent, url: &str, size: u64) -> anyhow::Result<impl Read + use<>> {
    let within = Duration::from_secs(120 + (size / SLOWEST_BYTES_PER_S).min(1 << 30));
    let response = agent.get(url).config().timeout_global(Some(within)).build().call();
    let response = response.with_context(|| format!("cannot fetch {url}"))?;
    ensure!(response.status().is_success(), "cannot fetch {url}: {}", response.status());
    Ok(response.into_body().into_reader())
}
