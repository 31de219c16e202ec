//! Reads the key files that a configuration names.

use std::path::{Path, PathBuf};

use anyhow::Context;
use marchland_proto::net::SecurityError;
use marchland_router_core::{KeySet, TokenSigner};
use marchland_types::text;

/// Why a valid configuration, or a file that it names, cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// A file cannot be read.
    #[error("cannot read {0}: {1}")]
    Unreadable(PathBuf, std::io::Error),
    /// The file of `development.token_key` or `built_in_accounts.key_file` has other content.
    #[error("{0} is not 32 bytes in hex")]
    NotASeed(PathBuf),
    /// The file of `admin.token_file` is empty.
    #[error("{0}: the admin token is empty")]
    EmptyAdminToken(PathBuf),
    /// The file of `built_in_accounts.steam.key_file` has other content.
    #[error("{0} must hold only the publisher's key for Steam's Web API")]
    NotASteamKey(PathBuf),
    /// A file of `[website]` has no secret, or a short one.
    #[error("{0} must hold a secret of at least {1} characters: make one with `openssl rand -hex 32`")]
    ShortSecret(PathBuf, usize),
    /// The certificate or key for players is unusable.
    #[error("edge.tls: {0}")]
    EdgeTls(SecurityError),
    /// An entry of `edge.trusted_proxies` is malformed. The text names it.
    #[error("{0}")]
    Proxies(String),
    /// The `[world]` section cannot be written into backups.
    #[error("world: {0}")]
    World(toml::ser::Error),
}

/// Reads the key that signs development tokens.
pub(crate) fn read_seed(path: &Path) -> Result<TokenSigner, SettingsError> {
    read_secret(path).map(|seed| TokenSigner::from_seed(&seed))
}

/// Reads 32 bytes in hex.
pub(super) fn read_secret(path: &Path) -> Result<[u8; 32], SettingsError> {
    let text = text::read(path).map_err(|error| SettingsError::Unreadable(path.to_owned(), error))?;
    let mut seed = [0; 32];
    hex::decode_to_slice(text.trim(), &mut seed).map_err(|_| SettingsError::NotASeed(path.to_owned()))?;
    Ok(seed)
}

/// Reads a file with the public keys of the studio's site.
///
/// # Errors
/// It is unreadable, or has no keys.
pub(crate) fn read_site_keys(path: &Path) -> anyhow::Result<KeySet> {
    let text = text::read_unmarked(path).with_context(|| format!("cannot read {}", path.display()))?;
    KeySet::parse(&text).with_context(|| path.display().to_string())
}
