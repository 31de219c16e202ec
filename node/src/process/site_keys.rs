//! The public keys of the studio's site: read from a file, or fetched from the address where the site publishes them.
//!
//! The last fetched keys are cached beside the node's configuration (`node.jwks` for `node.toml`) and stay valid until
//! newer ones arrive. Valid tokens therefore work while the site is down, even after a restart. A response that is not
//! a key set is ignored. A key set without a usable key is not: it withdraws every earlier key.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_router::{Accounts, SiteKeys};
use marchland_router_core::{BadKeys, KeySet};
use marchland_storage::disk::{RealDisk, replace_file};
use marchland_types::text;
use serde::{Deserialize, Serialize};
use ureq::Agent;

use crate::config::NodeConfig;
use crate::config::keys::read_site_keys;
use marchland_admin::outgoing::agent;

/// How often the address is asked: a key that the site withdraws counts for so long.
const EVERY: Duration = Duration::from_secs(300);
/// Pause while the node has no usable key. It is not ready, so no sign-in may come to prompt a request.
const WITHOUT_KEYS: Duration = Duration::from_secs(3);
/// Pause after a request failed.
const AGAIN: Duration = Duration::from_secs(15);
/// Largest answer: room for more keys than are looked at.
const ANSWER_MAX_BYTES: u64 = 64 * 1024;
/// Cached in place of a key set that was refused, which may hold a private key.
const NO_KEYS: &str = r#"{"keys":[]}"#;

/// The site that the configuration names, with the keys that are at hand. `file` is the configuration. An edge checks
/// no tokens.
///
/// # Errors
/// There is no file of keys, or no keys in it.
pub(crate) fn accounts(file: &Path, config: &NodeConfig) -> anyhow::Result<Option<Accounts>> {
    if !config.is_shard() {
        return Ok(None);
    }
    let Some(accounts) = config.accounts.as_ref() else { return Ok(None) };
    let site = accounts.site().map_err(anyhow::Error::msg)?;
    let keys = SiteKeys::default();
    let fetcher = match (&accounts.keys_file, &accounts.keys_url) {
        (Some(path), _) => {
            keys.publish(read_site_keys(path)?);
            None
        }
        (None, Some(url)) => {
            let (fetcher, wanted) = sync_channel(1);
            let source = Source { url: url.clone(), kept: file.with_extension("jwks"), keys: keys.clone(), told: None };
            source.begin(wanted).context("cannot start the thread that fetches the site's keys")?;
            Some(fetcher)
        }
        (None, None) => None,
    };
    // While the section is there, the node hands out tokens of the world's own key, which are of use then.
    Ok(Some(Accounts::new(site, keys, config.development.is_some(), fetcher)))
}

/// Uses what the file of keys holds now.
///
/// # Errors
/// It is unreadable or damaged. The keys in use stay valid.
pub(crate) fn reload(path: &Path, keys: &SiteKeys) -> anyhow::Result<()> {
    let text = text::read_unmarked(path).with_context(|| format!("cannot read {}", path.display()))?;
    // A PEM file from which the last key was removed.
    let text = if text.trim_ascii().is_empty() { NO_KEYS.as_bytes() } else { &text };
    apply(text, &path.display().to_string(), keys).with_context(|| path.display().to_string())
}

/// Replaces the keys in use by those of a key set from `origin`, even by none.
///
/// # Errors
/// The text is not a key set. Nothing was changed.
fn apply(text: &[u8], origin: &str, keys: &SiteKeys) -> Result<(), BadKeys> {
    match KeySet::parse(text) {
        Ok(set) => {
            set.skipped().iter().for_each(|skipped| tracing::info!(origin, "{skipped}"));
            keys.publish(set);
        }
        Err(error @ BadKeys::Malformed(_)) => return Err(error),
        Err(error @ (BadKeys::None(_) | BadKeys::Private | BadKeys::TooMany { .. })) => {
            tracing::error!(origin, %error, "the site's keys are withdrawn; no player can sign in with its tokens");
            keys.withdraw(format!("{origin}: {error}"));
        }
    }
    Ok(())
}

/// What is kept of an answer.
#[derive(Serialize, Deserialize)]
struct Kept {
    /// Keys of another address are not those of this site.
    url: String,
    jwks: String,
}

/// The address, and where its keys go.
struct Source {
    url: String,
    kept: PathBuf,
    keys: SiteKeys,
    /// What is wrong with it, as the log says.
    told: Option<String>,
}

impl Source {
    /// On a thread of its own, because an answer may take long. It ends when its last sender is dropped.
    fn begin(mut self, wanted: Receiver<()>) -> io::Result<()> {
        let agent = agent(&self.url);
        let mut last = self.recall();
        std::thread::Builder::new().name("site-keys".into()).spawn(move || {
            loop {
                let fetched = self.fetch(&agent, &mut last);
                let pause = match (self.keys.are_known(), &fetched) {
                    (false, _) => WITHOUT_KEYS,
                    (true, Err(_)) => AGAIN,
                    (true, Ok(())) => EVERY,
                };
                self.tell(fetched);
                self.keys.asked();
                // This also answers the requests that came meanwhile.
                while wanted.try_recv().is_ok() {}
                if wanted.recv_timeout(pause) == Err(RecvTimeoutError::Disconnected) {
                    return;
                }
            }
        })?;
        Ok(())
    }

    /// Takes the keys that were kept by an earlier run.
    fn recall(&self) -> Option<String> {
        let kept: Kept = serde_json::from_str(&text::read(&self.kept).ok()?).ok()?;
        (kept.url == self.url && apply(kept.jwks.as_bytes(), &self.url, &self.keys).is_ok()).then_some(kept.jwks)
    }

    fn fetch(&self, agent: &Agent, last: &mut Option<String>) -> anyhow::Result<()> {
        let mut answer = agent.get(&self.url).call()?;
        ensure!(answer.status() == 200, "the site returned {}", answer.status());
        let jwks = answer.body_mut().with_config().limit(ANSWER_MAX_BYTES).read_to_string()?;
        if last.as_ref() != Some(&jwks) {
            apply(jwks.as_bytes(), &self.url, &self.keys)?;
            tracing::info!(url = self.url, "the site published new keys; using them from now on");
            self.keep(if self.keys.are_known() { &jwks } else { NO_KEYS });
            *last = Some(jwks);
        }
        Ok(())
    }

    fn keep(&self, jwks: &str) {
        let kept = Kept { url: self.url.clone(), jwks: jwks.to_owned() };
        let written = serde_json::to_vec(&kept).map_err(io::Error::other);
        if let Err(error) = written.and_then(|bytes| replace_file(&RealDisk, &self.kept, &bytes)) {
            // A restart must not bring withdrawn keys back. If this fails too, the warning names the file.
            let _ = marchland_os::remove_file(&self.kept);
            let path = self.kept.display();
            tracing::warn!(
                %path, %error,
                "the site's keys cannot be kept on disk: if this node starts while the site is down, nobody can sign in"
            );
        }
    }

    /// Says in the log that the site gives no keys, and that it does again: once each.
    fn tell(&mut self, fetched: anyhow::Result<()>) {
        let wrong = fetched.err().map(|error| format!("{error:#}"));
        if let Some(error) = &wrong {
            self.keys.failed(format!("cannot fetch {}: {error}", self.url));
        }
        match (&self.told, &wrong) {
            (before, Some(error)) if before.as_ref() != Some(error) => {
                tracing::error!(
                    url = self.url,
                    error,
                    "cannot fetch the site's keys; previously fetched keys remain valid"
                );
            }
            (Some(_), None) => tracing::info!(url = self.url, "the site's keys are available again"),
            _ => {}
        }
        self.told = wrong;
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::sync::{Arc, Mutex};

    use super::*;

    const KEYS: &str =
        r#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;

    /// A site on loopback that answers as it is told, once for each connection.
    fn site() -> (String, Arc<Mutex<String>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (url, says) =
            (format!("http://{}/jwks", listener.local_addr().unwrap()), Arc::new(Mutex::new(String::new())));
        let answer = says.clone();
        std::thread::Builder::new()
            .spawn(move || {
                for stream in listener.incoming() {
                    let mut stream = stream.unwrap();
                    let _head = stream.read(&mut [0; 4096]).unwrap_or(0);
                    let _ = stream.write_all(answer.lock().unwrap().as_bytes());
                }
            })
            .unwrap();
        (url, says)
    }

    fn http(status: &str, body: &str) -> String {
        format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())
    }

    #[test]
    fn keys_are_kept_for_the_time_when_the_site_gives_none() {
        let folder = tempfile::tempdir().unwrap();
        let (url, says) = site();
        let source = |url: &str| Source {
            url: url.to_owned(),
            kept: folder.path().join("node.jwks"),
            keys: SiteKeys::default(),
            told: None,
        };
        let (agent, first, mut last) = (agent(&url), source(&url), None);
        assert_eq!(first.recall(), None);
        *says.lock().unwrap() = http("200 OK", KEYS);
        first.fetch(&agent, &mut last).unwrap();
        assert!(first.keys.are_known());

        for (answer, why) in [
            (http("500 Internal Server Error", "sorry"), "500"),
            (http("302 Found\r\nLocation: http://127.0.0.1:1/", ""), "302"),
            (http("200 OK", "<html>"), "neither a JWKS"),
            (http("200 OK", &" ".repeat(ANSWER_MAX_BYTES as usize + 1)), "limit"),
            (String::new(), ""),
        ] {
            *says.lock().unwrap() = answer;
            let error = format!("{:#}", first.fetch(&agent, &mut last).unwrap_err());
            assert!(error.contains(why), "{why}: {error}");
        }
        let again = source(&url);
        assert_eq!(again.recall().as_deref(), Some(KEYS));
        assert!(again.keys.are_known());
        assert_eq!(source("http://127.0.0.1:1/other").recall(), None, "another site's");
    }

    #[test]
    fn a_withdrawn_key_stays_withdrawn_without_a_replacement_and_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let ((url, says), kept) = (site(), folder.path().join("node.jwks"));
        let source = || Source { url: url.clone(), kept: kept.clone(), keys: SiteKeys::default(), told: None };
        let (agent, mut running, mut last) = (agent(&url), source(), None);
        let mut lack_after = |status: &str, body: &str| {
            *says.lock().unwrap() = http(status, body);
            running.tell(running.fetch(&agent, &mut last));
            running.keys.lack()
        };
        assert!(lack_after("503 Service Unavailable", "").unwrap().contains("503"));
        for (withdrawal, why) in [
            (NO_KEYS.to_owned(), "no usable key"),
            (KEYS.replace("Ed25519", "Ed448"), "Ed448"),
            (KEYS.replace("\"x\"", "\"d\":\"5ec2e7\",\"x\""), "private"),
        ] {
            assert_eq!(lack_after("200 OK", KEYS), None);
            assert_eq!(lack_after("503 Service Unavailable", ""), None);
            assert!(lack_after("200 OK", &withdrawal).unwrap().contains(why), "{why}");
            let restarted = source();
            assert_eq!((restarted.recall().as_deref(), restarted.keys.are_known()), (Some(NO_KEYS), false));
        }
    }

    #[test]
    fn a_file_withdraws_its_keys_unless_it_is_damaged() {
        let folder = tempfile::tempdir().unwrap();
        let (file, keys) = (folder.path().join("keys"), SiteKeys::default());
        let known_after = |text: &str| {
            std::fs::write(&file, text).unwrap();
            (reload(&file, &keys).is_ok(), keys.are_known())
        };
        for withdrawal in [NO_KEYS, "\n"] {
            assert_eq!(known_after(KEYS), (true, true));
            assert_eq!(known_after(&KEYS[..20]), (false, true));
            assert_eq!(known_after(withdrawal), (true, false));
        }
    }
}
