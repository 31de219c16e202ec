//! The description of one version of a game.
//!
//! Released launchers ignore unknown fields but refuse another format, so a new field must be optional.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use serde::{Deserialize, Serialize};

pub use crate::publish::{ManifestArgs, publish};
use crate::signature::PublicKey;

pub(super) const FORMAT: u32 = 1;

/// One version of a game.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) format: u32,
    /// Grows with each published version. It is 0 in manifests from before this field.
    #[serde(default)]
    pub(super) serial: u64,
    pub(super) start: String,
    pub(super) arguments: Vec<String>,
    pub(super) files: Vec<Entry>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) path: String,
    pub(super) size: u64,
    pub(super) sha256: String,
    pub(super) executable: bool,
}

impl Manifest {
    pub(super) fn parse(text: &[u8], key: Option<&PublicKey>) -> anyhow::Result<Self> {
        key.map(|key| key.verify(text)).transpose()?;
        let manifest: Self =
            serde_json::from_slice(text).context("it is not a manifest: expected the address of manifest.json")?;
        manifest.check()?;
        Ok(manifest)
    }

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_leaves_the_folder() {
        let check = |path: &str| {
            let entry = |path: &str| Entry { path: path.into(), size: 0, sha256: "0".repeat(64), executable: false };
            Manifest {
                format: 1,
                serial: 0,
                start: "game".into(),
                arguments: vec![],
                files: vec![entry("game"), entry(path)],
            }
            .check()
        };
        for bad in ["../x", "a/../../x", "/etc/x", "", "a//b", ".", ".. /x", "a\\..\\x", "C:x", "a\0b", "GAME"] {
            assert!(check(bad).is_err(), "{bad}");
        }
        assert!(check("daten/.höhle 2.pck").is_ok());
    }
}
