//! The `[website]` section: who may call the game over HTTP, and where its events are sent.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use http::Uri;
use marchland_admin::{AdminToken, ApiKey, EVENTS_SCOPE};
use marchland_types::text;
use serde::{Deserialize, Serialize};

use super::keys::SettingsError;

const NAME_MAX_BYTES: usize = 64;
/// Anybody who reaches the HTTP port can try secrets, so they must not be guessable.
const SECRET_MIN_BYTES: usize = 16;
/// Each webhook has a thread.
const ENTRIES_MAX: usize = 32;

/// The studio's website. It should be the same on every node that hosts replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WebsiteConfig {
    /// API keys for calls into the game.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<ApiKeyConfig>,
    /// Receivers of the event log.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<WebhookConfig>,
}

/// One API key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApiKeyConfig {
    /// Idempotency keys are remembered under it.
    pub name: String,
    /// File with the secret, or with two lines while one replaces the other.
    pub secret_file: PathBuf,
    /// Names of calls, prefixes such as `shop.*`, or `events:read`.
    pub scopes: Vec<String>,
}

/// One receiver of events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WebhookConfig {
    /// Its position in the event log is stored under it.
    pub name: String,
    /// Each event is posted there.
    pub url: String,
    /// File with the signing secret, or with two lines while one replaces the other.
    pub secret_file: PathBuf,
    /// The types of events that it gets. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub types: Vec<String>,
}

impl WebsiteConfig {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn paths(&mut self) -> impl Iterator<Item = (&'static str, Option<&mut PathBuf>)> {
        let keys = self.keys.iter_mut().map(|key| ("website.keys.secret_file", Some(&mut key.secret_file)));
        keys.chain(self.webhooks.iter_mut().map(|hook| ("website.webhooks.secret_file", Some(&mut hook.secret_file))))
    }

    /// The error names the key.
    pub(super) fn validate(&self) -> Result<(), String> {
        check_names("website.keys", self.keys.iter().map(|key| &key.name))?;
        check_names("website.webhooks", self.webhooks.iter().map(|hook| &hook.name))?;
        let is_scope = |scope: &String| {
            let is_letter = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'.');
            scope == EVENTS_SCOPE
                || !scope.is_empty() && scope.strip_suffix('*').unwrap_or(scope).bytes().all(is_letter)
        };
        if let Some(key) = self.keys.iter().find(|key| key.scopes.is_empty() || !key.scopes.iter().all(is_scope)) {
            let wanted = format!("names of calls, prefixes such as \"shop.*\", or \"{EVENTS_SCOPE}\"");
            return Err(format!("website.keys.scopes of {} must list {wanted}", key.name));
        }
        let is_url = |url: &str| {
            url.parse()
                .is_ok_and(|uri: Uri| matches!(uri.scheme_str(), Some("http" | "https")) && uri.host() != Some(""))
        };
        match self.webhooks.iter().find(|hook| !is_url(&hook.url)) {
            Some(hook) => Err(format!("website.webhooks.url of {} must be an http:// or https:// URL", hook.name)),
            None => Ok(()),
        }
    }

    /// Reads the API keys, and checks that the webhooks' secrets can be read.
    pub(crate) fn api_keys(&self) -> Result<Vec<ApiKey>, SettingsError> {
        self.webhooks.iter().try_for_each(|hook| read_secrets(&hook.secret_file).map(drop))?;
        let key = |ApiKeyConfig { name, secret_file, scopes }: &ApiKeyConfig| {
            let secret = AdminToken::new(&read_secrets(secret_file)?.join("\n"));
            let secret = secret.ok_or_else(|| SettingsError::ShortSecret(secret_file.clone(), SECRET_MIN_BYTES))?;
            Ok(ApiKey { name: name.clone(), secret, scopes: scopes.clone() })
        };
        self.keys.iter().map(key).collect()
    }
}

fn check_names<'a>(key: &str, mut names: impl ExactSizeIterator<Item = &'a String>) -> Result<(), String> {
    let (count, mut seen) = (names.len(), BTreeSet::new());
    let is_plain = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if count > ENTRIES_MAX {
        Err(format!("{key} must have at most {ENTRIES_MAX} entries"))
    } else if !names.all(|name| (1..=NAME_MAX_BYTES).contains(&name.len()) && is_plain(name) && seen.insert(name)) {
        Err(format!(
            "{key}.name must be unique, and 1 to {NAME_MAX_BYTES} letters, digits, dots, dashes or underscores"
        ))
    } else {
        Ok(())
    }
}

/// The secrets of a file, one for each line. Blank lines and `#` comments are skipped.
pub(crate) fn read_secrets(path: &Path) -> Result<Vec<String>, SettingsError> {
    let text = text::read(path).map_err(|error| SettingsError::Unreadable(path.to_owned(), error))?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let secrets: Vec<_> = lines.map(str::to_owned).collect();
    match secrets.iter().map(String::len).min() {
        Some(SECRET_MIN_BYTES..) => Ok(secrets),
        _ => Err(SettingsError::ShortSecret(path.to_owned(), SECRET_MIN_BYTES)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mistakes_are_refused_by_key() {
        let check = |text: &str| toml::from_str::<WebsiteConfig>(text).unwrap().validate().err().unwrap_or_default();
        let key = |name, scopes| format!("[[keys]]\nname = '{name}'\nsecret_file = 'k'\nscopes = {scopes}\n");
        let hook = |url| format!("[[webhooks]]\nname = 'sql'\nsecret_file = 'k'\nurl = '{url}'\n");
        assert_eq!(check(&(key("shop", "['shop.*', 'events:read']") + &hook("http://web:3000/in"))), "");
        assert!(check(&(key("shop", "['a']") + &key("shop", "['b']"))).starts_with("website.keys.name"));
        assert!(check(&key("shop", "[]")).starts_with("website.keys.scopes of shop"));
        assert!(check(&key("shop", "['*.grant']")).starts_with("website.keys.scopes of shop"));
        assert!(check(&hook("web:3000")).starts_with("website.webhooks.url of sql"));
    }
}
