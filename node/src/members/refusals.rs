//! The recent refusals between this node and its peers, for the log, the metrics and `health`.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_admin::health::Refusal;
use marchland_proto::cluster::Verdict;
use marchland_proto::net::Meeting;
use marchland_router_core::roster::ROSTER_MAX;
use marchland_types::NodeId;
use tokio::time::Instant;

/// This node dials its members every two seconds, so an older refusal no longer holds.
const DIALLED_FOR: Duration = Duration::from_secs(10);
/// Long enough for an operator to see a stranger that has exited since.
const ACCEPTED_FOR: Duration = Duration::from_secs(300);

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct Refusals(Arc<Mutex<Vec<Noted>>>);

struct Noted {
    refusal: Refusal,
    /// The peer was restored or recovered from this node's world, under the same name.
    is_successor: bool,
    at: Instant,
}

impl Refusals {
    fn recent(&self) -> MutexGuard<'_, Vec<Noted>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|noted| noted.at.elapsed() < if noted.refusal.dialled { DIALLED_FOR } else { ACCEPTED_FOR });
        all
    }

    pub(super) fn note(&self, meeting: &Meeting, own: Verdict, theirs: Verdict) {
        let Meeting { own: said, peer, theirs: heard, dialled, from } = meeting;
        let address = dialled.as_ref().unwrap_or(&heard.address).clone();
        let mut recent = self.recent();
        let is_refusal = |verdict| !matches!(verdict, Verdict::Admitted | Verdict::Later);
        let Some(verdict) = [own, theirs].into_iter().find(|verdict| is_refusal(*verdict)) else {
            // The remedy of a refusal that no longer holds could harm a healthy node.
            if [own, theirs] == [Verdict::Admitted; 2] {
                recent.retain(|Noted { refusal, .. }| {
                    refusal.peer != peer.node.0 || !(refusal.dialled && dialled.is_some() || refusal.address == address)
                });
            }
            return;
        };
        metrics::counter!("marchland_peers_refused_total").increment(1);
        let (peer, world_name) = (peer.node.0, heard.world_name.clone());
        let from = from.map(|from| from.to_canonical().to_string()).unwrap_or_default();
        // A copy applies this rule to itself too.
        let by_peer = !is_refusal(own) || verdict == Verdict::OtherRealm && dialled.is_some();
        let refusal = Refusal { peer, address, from, dialled: dialled.is_some(), by_peer, verdict, world_name };
        if let Some(known) = recent.iter_mut().find(|noted| noted.refusal == refusal) {
            known.at = Instant::now();
        } else if recent.len() < 2 * ROSTER_MAX {
            tracing::error!("{}. {}", refusal.cause(), refusal.remedy());
            let is_successor = heard.floor > said.floor && heard.world_name == said.world_name;
            recent.push(Noted { refusal, is_successor, at: Instant::now() });
        }
    }

    pub(crate) fn all(&self) -> Vec<Refusal> {
        self.recent().iter().map(|noted| noted.refusal.clone()).collect()
    }

    /// Why this node cannot connect to a peer.
    pub(crate) fn of(&self, node: NodeId) -> Option<Refusal> {
        self.all().into_iter().rfind(|refusal| refusal.dialled && refusal.peer == node.0)
    }

    /// Whether a member's address is answered by a world that was restored or recovered from this node's.
    pub(crate) fn has_successor(&self) -> bool {
        self.recent().iter().any(|noted| noted.refusal.dialled && noted.is_successor)
    }
}
