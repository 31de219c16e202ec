//! Obtains and renews the certificate for players by ACME (RFC 8555).
//!
//! All nodes of a world have the same two keys. Any of them can therefore answer a challenge without knowing of the
//! order, and only the public certificate has to travel. Once it is due, each node asks the others for a newer one, and
//! the first node that answers orders it. They also share their last attempt, and store it, so that neither a restart
//! nor a change of that node shortens the pause after a failure.
//!
//! A node whose key differs from the first node's orders nothing, because its folder may be older than the replacement
//! of a leaked key.
//!
//! This only writes the certificate's file. [`super::renewal`] loads it, as it loads any other.

mod challenges;
mod order;
mod schedule;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures::future::join_all;
use marchland_os::{Access, replace_file};
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{AcmeState, StatusRequest};
use marchland_proto::net::ClusterClient;
use marchland_types::seam::Clock;
use marchland_types::{NodeId, text};
use prost::Message;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};

use self::challenges::Challenges;
use self::order::Applicant;
use crate::admin::NodeAdmin;
use crate::config::NodeConfig;
use crate::seams::SystemClock;

const CHECK_EVERY: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// Between the questions of a node whose certificate is due, but still valid.
const ASK_EVERY: Duration = Duration::from_secs(5);
/// Between the questions of any other node, which only compares its key.
const COMPARE_EVERY: Duration = Duration::from_secs(60);

struct Renewal {
    admin: Arc<NodeAdmin<SystemClock>>,
    applicant: Applicant,
    challenges: Challenges,
    is_shard: bool,
    certificate: PathBuf,
    state: AcmeState,
    /// The state that is on disk, and whose chain is in the certificate's file.
    stored: Option<AcmeState>,
    next_comparison: Instant,
}

fn state_file(certificate: &Path) -> PathBuf {
    certificate.with_added_extension("acme")
}

/// Checks the keys. Without a usable certificate, it writes one that nobody trusts, so that the node can start.
///
/// A file is replaced only if the node `is_starting`, because a running node would load the new one.
pub(super) fn prepare(config: &NodeConfig, is_starting: bool) -> anyhow::Result<()> {
    let Some((acme, tls)) = config.edge.acme.as_ref().zip(config.edge.tls.as_ref()) else { return Ok(()) };
    let applicant = Applicant::new(acme, &tls.key)?;
    let is_usable = text::read_unmarked(&tls.certificate).is_ok_and(|chain| applicant.check(&chain).is_ok());
    if is_usable || (!is_starting && tls.certificate.exists()) {
        return Ok(());
    }
    replace_file(&tls.certificate, applicant.placeholder()?.as_bytes(), Access::Public)
        .with_context(|| format!("edge.acme must be able to write {}", tls.certificate.display()))
}

/// The task never ends, unless it panics.
pub(super) fn start(
    config: &NodeConfig,
    admin: &Arc<NodeAdmin<SystemClock>>,
) -> anyhow::Result<Option<JoinHandle<()>>> {
    let Some((acme, tls)) = config.edge.acme.as_ref().zip(config.edge.tls.as_ref()) else { return Ok(None) };
    let (applicant, file) = (Applicant::new(acme, &tls.key)?, state_file(&tls.certificate));
    let mut state = AcmeState { subject: applicant.subject(), ..AcmeState::default() };
    match text::read_at_most(&file, text::FILE_MAX_MIB) {
        // A damaged file costs at most one order.
        Ok(bytes) => schedule::merge(&mut state, AcmeState::decode(&bytes[..]).unwrap_or_default(), now_ms(admin)),
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error).with_context(|| format!("cannot read {}", file.display())),
    }
    if !state.chain.is_empty() && applicant.check(state.chain.as_bytes()).is_err() {
        state = AcmeState { subject: state.subject, ..AcmeState::default() };
    }
    admin.safeguards.acme.send_replace(state.clone());
    let renewal = Renewal {
        admin: admin.clone(),
        challenges: Challenges::new(&config.listen.ws, acme.port, applicant.thumbprint()),
        applicant,
        is_shard: config.is_shard(),
        certificate: tls.certificate.clone(),
        state,
        stored: None,
        next_comparison: Instant::now(),
    };
    Ok(Some(tokio::spawn(renewal.run())))
}

fn now_ms(admin: &NodeAdmin<SystemClock>) -> u64 {
    admin.clock.wall_ms()
}

/// The first of the `others`, if it comes before this node and wants another certificate.
fn first_that_differs(node: NodeId, state: &AcmeState, others: &[(NodeId, AcmeState)]) -> Option<NodeId> {
    let (first, other) = others.iter().min_by_key(|(node, _)| *node)?;
    (*first < node && other.subject != state.subject).then_some(*first)
}

impl Renewal {
    async fn run(mut self) {
        loop {
            self.challenges.listen();
            let failure = self.step().await.err().map(|error| format!("{error:#}"));
            self.admin.safeguards.acme_failure.send_replace(failure);
            sleep(if self.state.chain.is_empty() { CHECK_EVERY } else { ASK_EVERY }).await;
        }
    }

    /// Fails if the files cannot be written. Nothing is ordered then, because it would be lost at the next start.
    /// Also fails if the first node wants another certificate.
    async fn step(&mut self) -> anyhow::Result<()> {
        self.store().await?;
        if !schedule::is_due(&self.state, now_ms(&self.admin)) && Instant::now() < self.next_comparison {
            return Ok(());
        }
        let Some(others) = self.ask_others().await else { return Ok(()) };
        let is_first = self.is_shard && others.iter().all(|(node, _)| *node > self.admin.node);
        let differing = first_that_differs(self.admin.node, &self.state, &others);
        for (_, other) in others {
            schedule::merge(&mut self.state, other, now_ms(&self.admin));
        }
        if is_first && schedule::begin(&mut self.state, now_ms(&self.admin)) {
            self.store().await?;
            self.order().await;
        }
        self.store().await?;
        if let Some(first) = differing {
            bail!(
                "its edge.tls.key, edge.acme.domain or edge.acme.url differs from that of node {}. Give all nodes the \
                 current ones, and restart those that you change",
                first.0
            );
        }
        self.next_comparison = Instant::now() + COMPARE_EVERY;
        Ok(())
    }

    async fn order(&mut self) {
        let domain = self.applicant.domain();
        match self.applicant.order().await {
            Ok(chain) => {
                tracing::info!(domain, "obtained a certificate for players");
                schedule::succeed(&mut self.state, chain, now_ms(&self.admin));
            }
            Err(failure) => {
                let reason = failure.reason + &self.challenges.hint();
                tracing::warn!(domain, reason, "cannot obtain a certificate for players");
                schedule::fail(&mut self.state, reason, failure.retry_after_ms, now_ms(&self.admin));
            }
        }
    }

    /// The states of the other nodes that use ACME. `None` until this node can call them.
    async fn ask_others(&self) -> Option<Vec<(NodeId, AcmeState)>> {
        let (dial, members) = (self.admin.dial.get()?, &self.admin.members);
        let others = (&members.inside() | &members.heard()).into_iter().filter(|node| *node != self.admin.node);
        let answers = others.map(async |node| {
            let mut client = OperationsClient::over(dial(node, &members.reached_at(node)?).0);
            let state = timeout(ANSWER_WITHIN, client.read_acme_state(StatusRequest {})).await.ok()?.ok()?;
            Some((node, state.into_inner()))
        });
        let answers = join_all(answers).await.into_iter().flatten();
        Some(answers.filter(|(_, state)| !state.subject.is_empty()).collect())
    }

    #[expect(clippy::disallowed_methods, reason = "syncing blocks, and the simulation orders no certificates")]
    async fn store(&mut self) -> anyhow::Result<()> {
        if self.stored.as_ref() == Some(&self.state) {
            return Ok(());
        }
        self.admin.safeguards.acme.send_replace(self.state.clone());
        let (state, certificate) = (self.state.clone(), self.certificate.clone());
        let write = move || {
            replace_file(&state_file(&certificate), &state.encode_to_vec(), Access::Public)?;
            if state.chain.is_empty() {
                Ok(())
            } else {
                replace_file(&certificate, state.chain.as_bytes(), Access::Public)
            }
        };
        spawn_blocking(write).await?.with_context(|| format!("cannot write {}", self.certificate.display()))?;
        self.stored = Some(self.state.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use marchland_proto::net::{PlayersTls, make_key};

    use super::*;
    use crate::config::{AcmeConfig, EdgeTlsConfig, sample};

    #[test]
    fn a_start_replaces_a_damaged_certificate_or_that_of_a_former_key() {
        let (folder, mut config) = (tempfile::tempdir().unwrap(), sample());
        let [certificate, key, account_key] =
            ["players.pem", "players.key", "acme.key"].map(|it| folder.path().join(it));
        fs::write(&account_key, make_key().unwrap()).unwrap();
        fs::write(&key, make_key().unwrap()).unwrap();
        config.edge.tls = Some(EdgeTlsConfig { certificate: certificate.clone(), key: key.clone() });
        config.edge.acme = Some(AcmeConfig { domain: "play.test".into(), account_key, url: String::new(), port: 80 });
        let prepared = |is_starting| {
            prepare(&config, is_starting).unwrap();
            fs::read(&certificate).unwrap()
        };
        assert_eq!(prepared(true), prepared(true), "a usable one stays");
        for (file, text) in [(&certificate, String::new()), (&key, make_key().unwrap())] {
            fs::write(file, text).unwrap();
            assert_eq!(fs::read(&certificate).unwrap(), prepared(false));
            PlayersTls::from_pem(&prepared(true), &fs::read(&key).unwrap()).unwrap();
        }
    }

    #[test]
    fn the_first_node_decides_which_key_is_right() {
        let state = |subject: &'static str| AcmeState { subject: subject.into(), ..AcmeState::default() };
        let others = [(NodeId(3), state("leaked")), (NodeId(2), state("new"))];
        assert_eq!(first_that_differs(NodeId(4), &state("leaked"), &others), Some(NodeId(2)));
        assert_eq!(first_that_differs(NodeId(4), &state("new"), &others), None);
        assert_eq!(first_that_differs(NodeId(1), &state("newest"), &others), None);
    }
}
