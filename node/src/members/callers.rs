//! What a node has last seen of edges, older nodes, operators and other worlds. It is kept in memory only.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_admin::health::REACHED_WITHIN;
use marchland_proto::cluster::{EdgeReport, SeenCertificate, WorldStatus};
use marchland_proto::net::PeerCertificate;
use tokio::time::Instant;

/// Of each kind. They travel in every status reply.
const KEPT_MAX: usize = 128;
const EDGE_KEPT_FOR: Duration = Duration::from_hours(24);

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct Callers(Arc<Mutex<Seen>>);

/// The most recent first.
#[derive(Default)]
struct Seen {
    edges: VecDeque<(Instant, EdgeReport)>,
    operators: VecDeque<SeenCertificate>,
    /// The runs of nodes of earlier releases, each with whether it is too old.
    releases: VecDeque<(u64, bool)>,
    /// Those that use the realm on this world's nodes, once it has answered.
    other_worlds: Option<Vec<WorldStatus>>,
}

impl Callers {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn note_worlds(&self, others: Vec<WorldStatus>) {
        self.seen().other_worlds = Some(others);
    }

    pub(crate) fn other_worlds(&self) -> Option<Vec<String>> {
        Some(self.seen().other_worlds.as_ref()?.iter().map(|world| world.name.clone()).collect())
    }

    pub(crate) fn note_edge(&self, report: EdgeReport) {
        let (edges, number) = (&mut self.seen().edges, |it: &EdgeReport| it.status.as_ref().map(|it| it.node));
        edges.retain(|(at, old)| {
            old.run != report.run && (number(old) != number(&report) || at.elapsed() <= REACHED_WITHIN)
        });
        edges.push_front((Instant::now(), report));
        edges.truncate(KEPT_MAX);
    }

    pub(super) fn executable_of_edge(&self, run: u64) -> Option<u32> {
        let seen = self.seen();
        let (_, report) = seen.edges.iter().find(|(_, report)| report.run == run)?;
        Some(report.status.as_ref()?.executable)
    }

    pub(super) fn note_release(&self, run: u64, is_old: bool) {
        let releases = &mut self.seen().releases;
        releases.push_front((run, is_old));
        releases.truncate(KEPT_MAX);
    }

    pub(super) fn is_old_node(&self, run: u64) -> Option<bool> {
        self.seen().releases.iter().find(|(known, _)| *known == run).map(|(_, is_old)| *is_old)
    }

    pub(crate) fn edges(&self) -> Vec<EdgeReport> {
        let dated =
            |(at, it): &(Instant, EdgeReport)| EdgeReport { ms_ago: at.elapsed().as_millis() as u64, ..it.clone() };
        self.seen().edges.iter().filter(|(at, _)| at.elapsed() < EDGE_KEPT_FOR).map(dated).collect()
    }

    /// Nodes and edges report their own certificates, because their connections outlast a renewal.
    pub(super) fn note_certificate(&self, PeerCertificate { identity, name, ends, .. }: PeerCertificate) {
        let Some(ends) = ends.filter(|_| !identity.is_node()) else { return };
        let (operators, holder) = (&mut self.seen().operators, name.unwrap_or_else(|| identity.to_string()));
        operators.retain(|seen| seen.holder != holder);
        operators.push_front(SeenCertificate { holder, ends_ms: ends.as_millis() as u64 });
        operators.truncate(KEPT_MAX);
    }

    pub(crate) fn operators(&self) -> Vec<SeenCertificate> {
        self.seen().operators.iter().cloned().collect()
    }
}
