//! Polls DNS or Consul, and finds out who answers at each address. It has its own thread, because Consul's client
//! blocks.

use std::collections::BTreeSet;
use std::net::ToSocketAddrs;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures::{StreamExt, stream};
use marchland_discovery::{Registration, Source};
use marchland_proto::cluster::TroubleKind;
use marchland_proto::net::{CONNECT_TIMEOUT, Callee, ClusterSecurity, SecurityError, TokioTransport, Transport};
use marchland_types::text::printable;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::admin::NodeAdmin;
use crate::config::NodeConfig;
use crate::members::discovered::Answer;
use crate::seams::SystemClock;

/// Between lookups while a peer is missing, and otherwise.
const HURRIED: Duration = Duration::from_millis(500);
const CALM: Duration = Duration::from_secs(3);
/// A probe costs a TLS handshake, so an unchanged list of working addresses is probed only this often.
const PROBE_EVERY: Duration = Duration::from_secs(30);
/// A node reserves at least 96 descriptors for everything but players.
const PROBES_AT_ONCE: usize = 32;
/// Restarts and cached records cause shorter problems.
const REPORT_AFTER: Duration = Duration::from_secs(5);
const PROBLEMS_SHOWN: usize = 8;
const LEAVE_WITHIN: Duration = Duration::from_secs(1);

/// The thread, which holds the receiver.
pub(super) struct Discovery(watch::Sender<()>);

impl Discovery {
    pub(super) fn start(
        config: &NodeConfig,
        security: &ClusterSecurity,
        admin: &Arc<NodeAdmin<SystemClock>>,
    ) -> anyhow::Result<Option<Self>> {
        let Some(settings) = &config.discovery else { return Ok(None) };
        let bound = |listen: &str| listen.to_socket_addrs()?.next().context("a listen address has no IP address");
        let (grpc, http) = (bound(&config.listen.grpc)?, bound(&config.listen.http)?);
        let own = Registration { node: config.node, world: config.world.name.clone(), grpc, http };
        let mut source = Source::new(settings, &config.cluster, config.is_shard().then_some(own))?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let ((stop, mut stopped), security, admin) = (watch::channel(()), security.clone(), admin.clone());
        std::thread::Builder::new().name("discovery".into()).spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    _ = stopped.changed() => {}
                    () = follow(&mut source, &security, &admin) => {}
                }
            });
            source.leave().unwrap_or_else(|error| tracing::warn!(%error, "cannot deregister this node"));
        })?;
        Ok(Some(Self(stop)))
    }

    /// Resolves if the thread has panicked.
    pub(super) async fn failed(&self) {
        self.0.closed().await;
    }

    pub(super) async fn stop(&self) {
        self.0.send_replace(());
        // Otherwise Consul removes the registration when its check has failed for a while.
        let _ = timeout(LEAVE_WITHIN, self.0.closed()).await;
    }
}

async fn follow(source: &mut Source, security: &ClusterSecurity, admin: &NodeAdmin<SystemClock>) {
    let members = &admin.members;
    let (mut probed, mut probed_at, mut pause) = ((Vec::new(), BTreeSet::new()), Instant::now(), HURRIED);
    let (mut flaws, mut well_at, mut reported) = (Vec::new(), Instant::now(), None);
    loop {
        let (listed, failure) = source.addresses().await.map_or_else(|it| (Vec::new(), Some(it)), |it| (it, None));
        let lacks_peer = !members.inside().is_subset(&members.heard())
            || admin.clock.peers().iter().any(|peer| peer.answered_ago > CALM);
        let (now, pause_max) =
            ((listed, members.hints()), if lacks_peer || !flaws.is_empty() { CALM } else { PROBE_EVERY });
        if now != probed || probed_at.elapsed() >= pause.min(pause_max) {
            pause = if now == probed { pause_max.min(2 * pause) } else { HURRIED };
            let all = BTreeSet::from_iter(now.0.iter().chain(&now.1));
            let answers = stream::iter(all).map(async |address| (address.clone(), probe(security, address).await));
            flaws = members.discover(&now.0, &answers.buffer_unordered(PROBES_AT_ONCE).collect().await);
            (probed, probed_at) = (now, Instant::now());
        }
        let problems = failure.iter().map(ToString::to_string).chain(flaws.iter().map(ToString::to_string));
        let problems = printable(&Vec::from_iter(problems.take(PROBLEMS_SHOWN)).join("; "));
        if problems.is_empty() {
            well_at = Instant::now();
        }
        let report = (well_at.elapsed() >= REPORT_AFTER).then_some(problems);
        if report != reported {
            match &report {
                Some(problems) => tracing::warn!(problems, "discovery has a problem; keeping the known addresses"),
                None => tracing::info!("discovery works again"),
            }
            admin.services.set_trouble(TroubleKind::Discovery, "", report.clone());
            reported = report;
        }
        sleep(if lacks_peer { HURRIED } else { CALM }).await;
    }
}

async fn probe(security: &ClusterSecurity, address: &str) -> Answer {
    let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, TokioTransport.connect(address)).await else { return Answer::Silent };
    match security.identify(stream, Callee::AnyNode).await {
        Ok((peer, said)) => Answer::Node(peer.node, said),
        Err(SecurityError::Gone | SecurityError::Timeout) => Answer::Silent,
        Err(_) => Answer::Foreign,
    }
}
