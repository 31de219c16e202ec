//! `marchland manifest`: publishes a game's files for a static web server.
//!
//! ```text
//! OUT/files/SHA-256    each file under its hash, so that a new version replaces nothing that a launcher is fetching
//! OUT/manifest.json    written last
//! ```

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::{Context, ensure};
use clap::Args;
use marchland_os as os;
use marchland_types::output::println;

use crate::files::{copy_hashed, replace};
use crate::manifest::{Entry, FORMAT, Manifest};
use crate::signature::{PrivateKey, is_signed};

const PROGRAM_STARTS: [&[u8]; 6] = [
    b"#!",
    b"\x7fELF",
    // Mach-O with 32 and 64 bits.
    b"\xce\xfa\xed\xfe",
    b"\xcf\xfa\xed\xfe",
    // Universal Mach-O with 32-bit and 64-bit offsets.
    b"\xca\xfe\xba\xbe",
    b"\xca\xfe\xba\xbf",
];
/// The text before a private key in PEM, and before a secret key for backups.
const KEY_MARKERS: [&str; 2] = ["PRIVATE KEY-----", "AGE-SECRET-KEY-"];
/// Fewer than the shortest key has, and more than a word in a program that only mentions a marker.
const KEY_MIN_CHARS: usize = 40;
/// Larger files are not searched for keys.
const KEY_FILE_MAX_BYTES: u64 = 1024 * 1024;
/// The start of a file from `marchland publish --export`.
const BUNDLE_START: &[u8; 16] = b"marchland bundle";
/// The end of a server from `marchland build`.
const SERVER_END: &[u8; 16] = b"\nmarchland game\n";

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
    /// Sign the manifest with this private RSA key, as PEM.
    #[arg(long, value_name = "FILE")]
    private_key: Option<PathBuf>,
    /// Arguments for that program.
    #[arg(last = true)]
    arguments: Vec<String>,
}

/// Follows links, because every launcher can install copies on every system. `parents` starts with the game's folder.
fn list(folder: &Path, prefix: &str, parents: &[&Path], found: &mut Vec<String>) -> anyhow::Result<()> {
    let unreadable = || format!("cannot read {}", folder.display());
    let real = folder.canonicalize().with_context(unreadable)?;
    ensure!(!parents.contains(&&*real), "{prefix} is a link to a folder that contains it");
    let parents = [parents, &[&real]].concat();
    ensure!(real.starts_with(parents[0]), "{prefix} is a link to a folder outside the game");
    for entry in fs::read_dir(folder).with_context(unreadable)? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name());
        let name = name.to_str().with_context(|| format!("the name of {} is not UTF-8", path.display()))?;
        // Launchers skip this check, to accept older manifests.
        ensure!(os::is_valid_on_windows(name), "Windows does not allow the name of {}: rename it", path.display());
        if path.is_dir() {
            list(&path, &format!("{prefix}{name}/"), &parents, found)?;
        } else {
            ensure!(path.is_file(), "{} is neither a file, a folder, nor a link to one", path.display());
            found.push(format!("{prefix}{name}"));
        }
    }
    Ok(())
}

/// Also looks at the content, because Godot exports for every system from Windows, where files have no Unix mode.
fn is_program(mut file: &File) -> io::Result<bool> {
    let mut start = Vec::new();
    file.take(4).read_to_end(&mut start)?;
    file.rewind()?;
    Ok(os::is_executable(&file.metadata()?) || PROGRAM_STARTS.iter().any(|magic| start.starts_with(magic)))
}

/// Looks only at text, because cryptographic libraries contain keys for their self-tests.
fn has_private_key(path: &Path) -> io::Result<bool> {
    if path.metadata()?.len() > KEY_FILE_MAX_BYTES {
        return Ok(false);
    }
    let Ok(text) = String::from_utf8(fs::read(path)?) else { return Ok(false) };
    let starts_with_key = |rest: &str| {
        let is_base64 = |c: &char| c.is_ascii_alphanumeric() || "+/".contains(*c);
        // JSON escapes its line breaks.
        let rest = rest.trim_start().trim_start_matches("\\r").trim_start_matches("\\n");
        rest.chars().take_while(is_base64).count() >= KEY_MIN_CHARS
    };
    Ok(KEY_MARKERS.iter().any(|marker| text.split(*marker).skip(1).any(starts_with_key)))
}

/// Whether a file has the rules of a game's server, which include the text of its scripts.
fn has_server_rules(path: &Path) -> io::Result<bool> {
    let mut file = File::open(path)?;
    let Some(last_at) = file.metadata()?.len().checked_sub(SERVER_END.len() as u64) else { return Ok(false) };
    let [mut first, mut last] = [[0; SERVER_END.len()]; 2];
    file.read_exact(&mut first)?;
    file.seek(SeekFrom::Start(last_at))?;
    file.read_exact(&mut last)?;
    Ok(first == *BUNDLE_START || last == *SERVER_END)
}

/// Runs `marchland manifest`.
pub fn publish(ManifestArgs { game, out, start, private_key, arguments }: ManifestArgs) -> anyhow::Result<()> {
    let start = start.replace('\\', "/").trim_start_matches("./").to_owned();
    let (mut paths, store) = (Vec::new(), out.join("files"));
    list(&game, "", &[], &mut paths)?;
    let key = private_key.as_deref().map(PrivateKey::read).transpose()?;
    for path in &paths {
        let is_secret = has_private_key(&game.join(path)).with_context(|| format!("cannot read {path}"))?;
        ensure!(!is_secret, "{path} has a private key, which must be outside the game's folder");
        let has_rules = has_server_rules(&game.join(path)).with_context(|| format!("cannot read {path}"))?;
        ensure!(!has_rules, "{path} has the server's rules, which players must not get: move it out of the export");
    }
    let path = out.join("manifest.json");
    let previous = fs::read(&path).unwrap_or_default();
    ensure!(
        key.is_some() || !is_signed(&previous),
        "{} is signed, and launchers with its key would refuse an unsigned one: add --private-key, or delete it",
        path.display()
    );
    // Windows and macOS ignore case, but manifests do not.
    let start = paths.iter().find(|path| path.to_lowercase() == start.to_lowercase()).cloned().unwrap_or(start);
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
        let executable = path == start || is_program(&source).with_context(|| format!("cannot read {path}"))?;
        let (size, sha256) = copy_hashed(source, &mut copy).with_context(|| format!("cannot copy {path}"))?;
        copy.sync_all()?;
        drop(copy);
        new_bytes += if store.join(&sha256).exists() { 0 } else { size };
        os::rename(&part, store.join(&sha256))?;
        files.push(Entry { path, size, sha256, executable });
    }
    let previous = Manifest::parse(&previous, None).ok();
    let serial = previous.as_ref().map_or(0, |previous| previous.serial);
    let mut manifest = Manifest { format: FORMAT, serial, start, arguments, files };
    manifest.check()?;
    if previous.as_ref() != Some(&manifest) {
        // The clock covers a build that starts with an empty folder, and the increment covers a clock that is behind.
        manifest.serial = UNIX_EPOCH.elapsed()?.as_secs().max(serial.saturating_add(1));
    }
    let mut text = serde_json::to_string_pretty(&manifest)?;
    if let Some(key) = key {
        text = key.sign(&text)?;
    }
    replace(&path, text.as_bytes())?;
    println!("{}: {} files, {new_bytes} new bytes", path.display(), manifest.files.len());
    Ok(())
}
