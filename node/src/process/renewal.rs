//! Certificates and secrets that are replaced while the node runs: when their files have changed, or at SIGHUP.
//!
//! Related files are reloaded together. If they are unusable, the node reports that and keeps the current ones.
//! Operators replace files one at a time, so a certificate without its key is checked again before it is reported.

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use anyhow::Context;
use marchland_admin::{AdminBackend, AdminToken};
use marchland_proto::net::{
    ClusterSecurity, Denied, Fault, Flaw, PlayersTls, TlsFiles, flaws_for_players, flaws_of_node, is_valid_for,
};
use marchland_router::Accounts;
use marchland_storage::disk::{RealDisk, replace_file};
use marchland_types::seam::Clock;
use marchland_types::text;

use super::certificates::certificates;
use super::site_keys;
use crate::admin::{NodeAdmin, Renewals};
use crate::config::website::read_secrets;
use crate::config::{ApiKeyConfig, NodeConfig};
use crate::settings::NodeSettings;

/// How often the files are looked at.
const EVERY: Duration = Duration::from_secs(2);

/// What each file holds; `None` if it cannot be read.
type Contents = Vec<Option<Vec<u8>>>;

/// Files that are taken into use together.
pub(crate) struct Watched {
    what: &'static str,
    files: Vec<PathBuf>,
    in_use: Contents,
    refused: Option<Refused>,
    take: Box<dyn Fn() -> anyhow::Result<()> + Send>,
}

struct Refused {
    contents: Contents,
    told: bool,
}

impl Watched {
    /// `take` reads the files and uses what they hold, or changes nothing.
    pub(super) fn new(
        what: &'static str,
        files: Vec<PathBuf>,
        take: impl Fn() -> anyhow::Result<()> + Send + 'static,
    ) -> Self {
        let in_use = read(&files);
        // They may have changed since the node read them. What is wrong with them was told at its start.
        let _ = take();
        Self { what, files, in_use, refused: None, take: Box::new(take) }
    }

    /// `asked`: SIGHUP requests a reload, also of unchanged files.
    fn look(&mut self, asked: bool) {
        let found = read(&self.files);
        if found == self.in_use && !asked {
            self.refused = None;
            return;
        }
        match (self.take)() {
            Ok(()) => {
                tracing::info!("reloaded {}", self.what);
                (self.in_use, self.refused) = (found, None);
            }
            Err(error) => self.refuse(found, asked, &error),
        }
    }

    fn refuse(&mut self, contents: Contents, asked: bool, error: &anyhow::Error) {
        let before = self.refused.take().filter(|refused| refused.contents == contents);
        let told = before.as_ref().is_some_and(|refused| refused.told);
        let tells = asked || (before.is_some() && !told);
        if tells {
            let error = format!("{error:#}");
            tracing::error!(error, "cannot reload {}; keeping the previous version", self.what);
        }
        self.refused = Some(Refused { contents, told: told || tells });
    }
}

fn read(files: &[PathBuf]) -> Contents {
    files.iter().map(|file| text::read_at_most(file, text::FILE_MAX_MIB).ok()).collect()
}

/// Brings back the console's tickets, except those whose certificates were denied while the node was down.
pub(crate) fn restore_tickets<C: Clock>(config: &NodeConfig, data: &Path, admin: &NodeAdmin<C>) -> anyhow::Result<()> {
    admin.tickets().keep_in(data).context("cannot start a thread")?;
    deny_tickets(config, admin)
}

fn deny_tickets<C: Clock>(config: &NodeConfig, admin: &NodeAdmin<C>) -> anyhow::Result<()> {
    if let Some(list) = &config.tls_files().denied {
        admin.tickets().deny(&Denied::load(list)?);
    }
    Ok(())
}

/// Everything of a node that can be replaced.
pub(crate) fn replaceable<C: Clock>(
    config: &NodeConfig,
    settings: &NodeSettings,
    security: &ClusterSecurity,
    admin: &Arc<NodeAdmin<C>>,
) -> Vec<Watched> {
    let mut all = vec![of_cluster(config, security.clone(), admin.clone())];
    all.extend(settings.edge_tls.clone().and_then(|tls| of_players(config, tls, admin.clone())));
    all.extend(settings.accounts.clone().and_then(|accounts| of_site(config, accounts)));
    all.extend(settings.admin_token.clone().and_then(|token| of_operators(config, token)));
    for (key, ApiKeyConfig { secret_file, .. }) in admin.api_keys().iter().zip(config.website.keys.clone()) {
        let secret = key.secret.clone();
        all.push(Watched::new("an API key", vec![secret_file.clone()], move || {
            secret.replace(&read_secrets(&secret_file)?.join("\n")).then_some(()).context("it has no secret")
        }));
    }
    all
}

fn of_cluster<C: Clock>(config: &NodeConfig, security: ClusterSecurity, admin: Arc<NodeAdmin<C>>) -> Watched {
    let (config, files) = (config.clone(), config.tls_files());
    let all = [&files.authority, &files.certificate, &files.key].into_iter().chain(&files.denied).cloned().collect();
    Watched::new("the node's certificates", all, move || {
        // One that is denied was good until the list was changed, and the list counts.
        let flaws = flaws_of_node(&files, super::now());
        worth_it(flaws.into_iter().filter(|flaw| !matches!(flaw.what, Fault::Denied { .. })), &admin)?;
        security.reload(&files)?;
        deny_tickets(&config, &admin)?;
        admin.set_certificates(certificates(&config)?);
        Ok(())
    })
}

fn of_players<C: Clock>(config: &NodeConfig, players: PlayersTls, admin: Arc<NodeAdmin<C>>) -> Option<Watched> {
    let (config, files) = (config.clone(), config.edge.tls.clone()?);
    let all = vec![files.certificate.clone(), files.key.clone()];
    let (host, in_use) = (public_host(&config), RefCell::new(Vec::new()));
    Some(Watched::new("the player-facing certificate", all, move || {
        worth_it(flaws_for_players(&files.certificate, &files.key, super::now()), &admin)?;
        let read = |path: &PathBuf| text::read_unmarked(path).with_context(|| path.display().to_string());
        let chain = read(&files.certificate)?;
        check_name(&host, &in_use.borrow(), &chain).with_context(|| files.certificate.display().to_string())?;
        players.replace(&chain, &read(&files.key)?)?;
        in_use.replace(chain);
        admin.set_certificates(certificates(&config)?);
        Ok(())
    }))
}

/// The name by which players reach this node.
fn public_host(config: &NodeConfig) -> String {
    let own = config.members.iter().find(|member| member.node == config.node);
    let url = own.and_then(|own| own.ws.parse::<http::Uri>().ok());
    url.as_ref().and_then(http::Uri::host).unwrap_or_default().to_owned()
}

/// Behind a proxy, a certificate need not have the public name. A replacement must not lose that name, though.
fn check_name(host: &str, in_use: &[u8], replacement: &[u8]) -> anyhow::Result<()> {
    let loses_name = is_valid_for(in_use, host) && !is_valid_for(replacement, host);
    anyhow::ensure!(!loses_name, "it is not valid for {host}, so players would refuse it");
    Ok(())
}

fn of_site(config: &NodeConfig, accounts: Accounts) -> Option<Watched> {
    let file = config.accounts.as_ref()?.keys_file.clone()?;
    Some(Watched::new("the site's keys", vec![file.clone()], move || site_keys::reload(&file, accounts.keys())))
}

fn of_operators(config: &NodeConfig, token: AdminToken) -> Option<Watched> {
    let file = config.admin.as_ref()?.token_file.clone();
    Some(Watched::new("the admin token", vec![file.clone()], move || {
        let text = text::read(&file).with_context(|| file.display().to_string())?;
        anyhow::ensure!(token.replace(&text), "{}: the admin token is empty", file.display());
        Ok(())
    }))
}

/// Files with a flaw are no replacement for good ones. When one of those in use has ended, nothing is lost by taking
/// others.
fn worth_it<C: Clock>(flaws: impl IntoIterator<Item = Flaw>, admin: &NodeAdmin<C>) -> anyhow::Result<()> {
    let now_ms = super::now().as_millis() as u64;
    let has_ended = admin.certificates().iter().any(|certificate| certificate.ends_ms <= now_ms);
    match flaws.into_iter().next() {
        Some(flaw) if !has_ended => Err(flaw.into()),
        _ => Ok(()),
    }
}

/// Checks the files until the channel is closed. It has a thread of its own, because a disk may hang.
pub(crate) fn watch(mut all: Vec<Watched>, asked: Receiver<()>) -> io::Result<()> {
    std::thread::Builder::new().name("renewal".into()).spawn(move || {
        loop {
            let asked = match asked.recv_timeout(EVERY) {
                Ok(()) => true,
                Err(RecvTimeoutError::Timeout) => false,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            all.iter_mut().for_each(|watched| watched.look(asked));
        }
    })?;
    Ok(())
}

/// Stores the certificates that `admin certs renew` sends. [`watch`] then loads them.
pub(super) fn serve(files: TlsFiles) -> io::Result<Renewals> {
    let (renewals, sent): (Renewals, _) = sync_channel(1);
    std::thread::Builder::new().name("certificates".into()).spawn(move || {
        sent.iter().for_each(|(pem, done)| drop(done.send(store(&files, &pem).map_err(|it| format!("{it:#}")))));
    })?;
    Ok(renewals)
}

fn store(files: &TlsFiles, pem: &str) -> anyhow::Result<()> {
    let write =
        |path| replace_file(&RealDisk, path, pem.as_bytes()).context("its certificate's folder is not writable");
    let trial = TlsFiles { certificate: files.certificate.with_extension("renewed"), ..files.clone() };
    write(&trial.certificate)?;
    let (flaw, new) = (flaws_of_node(&trial, super::now()).into_iter().next(), ClusterSecurity::load(&trial));
    std::fs::remove_file(&trial.certificate)?;
    flaw.map_or(Ok(()), Err)?;
    anyhow::ensure!(new?.identity() == ClusterSecurity::load(files)?.identity(), "it is for another identity");
    write(&files.certificate)
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use marchland_proto::net::{make_authority, make_server_certificate};

    use super::*;

    /// Two files that must hold the same to be taken.
    fn pair(folder: &std::path::Path) -> (Watched, Arc<Mutex<Vec<String>>>) {
        let (taken, files) = (Arc::new(Mutex::new(Vec::new())), ["a", "b"].map(|name| folder.join(name)).to_vec());
        let (log, own) = (taken.clone(), files.clone());
        let take = move || {
            let [a, b] = [&own[0], &own[1]].map(|file| text::read(file).unwrap_or_default());
            anyhow::ensure!(a == b, "{a} is not {b}");
            log.lock().unwrap().push(a);
            Ok(())
        };
        (Watched::new("a pair", files, take), taken)
    }

    #[test]
    fn a_replacement_must_keep_the_name_that_players_use() {
        let authority = make_authority("live").unwrap();
        let [play, any, other] = ["play.example.com", "*.example.com", "www.example.com"]
            .map(|name| make_server_certificate(&authority, "live", &[name]).unwrap().0.into_bytes());
        let check = |in_use: &[u8], new: &[u8]| check_name("play.example.com", in_use, new).is_ok();
        assert!(check(&play, &any) && check(&[], &other) && check(&other, &other));
        assert!(!check(&play, &other) && !check(&any, &other));
    }

    #[test]
    fn files_are_taken_together_and_once() {
        let folder = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        put("a", "1");
        put("b", "1");
        let (mut watched, taken) = pair(folder.path());
        watched.look(false);
        put("a", "2");
        watched.look(false);
        assert!(
            watched.refused.as_ref().is_some_and(|refused| !refused.told),
            "the operator may be about to replace the other one"
        );
        watched.look(false);
        assert!(watched.refused.as_ref().is_some_and(|refused| refused.told), "the other one was not replaced");
        put("b", "2");
        watched.look(false);
        watched.look(false);
        assert_eq!(*taken.lock().unwrap(), ["1", "2"]);
        watched.look(true);
        assert_eq!(*taken.lock().unwrap(), ["1", "2", "2"], "read again on request");
    }
}
