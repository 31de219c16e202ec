//! The one check that keeps nodes and edges of releases before 0.2.0 out of a world.
//!
//! The oldest of them send no introduction. The others send the same one as 0.2.0 does, so a node is asked for a call
//! that 0.2.0 has added. An edge cannot be called, and is recognised by its status report.

use std::time::Duration;

use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{RulesRequest, Stage};
use marchland_proto::net::{ClusterClient, ClusterSecurity, Meeting, Transport, node_channel};
use tokio::time::{sleep, timeout};

use super::callers::Callers;

/// A quarter of the time that the peer allows for the whole handshake.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
const LATE_ANSWER_WITHIN: Duration = Duration::from_secs(10);
const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// `security` must have no gate. A node that does not answer is admitted, so that a slow one of 0.2.0 stays in.
/// [`until_too_old`] keeps asking it.
pub(super) async fn is_too_old<T: Transport>(
    meeting: &Meeting,
    callers: &Callers,
    transport: &T,
    security: &ClusterSecurity,
) -> bool {
    let theirs = &meeting.theirs;
    if theirs.orders_version != 0 {
        return false;
    }
    match theirs.stage() {
        Stage::Unspecified => true,
        Stage::Tool => false,
        Stage::Edge => is_old_edge(callers, theirs.run),
        Stage::Opening | Stage::Empty | Stage::Settled => {
            ask_node(meeting, callers, transport, security, ANSWER_WITHIN).await.unwrap_or(false)
        }
    }
}

/// Whether a node is too old. `None` if it has not answered yet.
async fn ask_node<T: Transport>(
    Meeting { peer, theirs, dialled, .. }: &Meeting,
    callers: &Callers,
    transport: &T,
    security: &ClusterSecurity,
    within: Duration,
) -> Option<bool> {
    if let Some(is_old) = callers.is_old_node(theirs.run) {
        return Some(is_old);
    }
    let address = dialled.as_deref().unwrap_or(&theirs.address);
    let mut client = OperationsClient::over(node_channel(transport, security, peer.node, address));
    let is_old = match timeout(within, client.rules(RulesRequest::default())).await.ok()? {
        Ok(_) => false,
        Err(status) if status.code() == tonic::Code::PermissionDenied => false,
        Err(status) if status.code() == tonic::Code::Unimplemented => true,
        Err(_) => return None,
    };
    callers.note_release(theirs.run, is_old);
    Some(is_old)
}

/// Resolves if an admitted edge, or a node that was slow to answer, turns out to be too old.
pub(super) async fn until_too_old<T: Transport>(
    meeting: Meeting,
    callers: Callers,
    transport: T,
    security: ClusterSecurity,
) {
    loop {
        let is_old = match meeting.theirs.stage() {
            _ if meeting.theirs.orders_version != 0 => Some(false),
            Stage::Unspecified | Stage::Tool => Some(false),
            Stage::Edge => is_old_edge(&callers, meeting.theirs.run).then_some(true),
            Stage::Opening | Stage::Empty | Stage::Settled => {
                ask_node(&meeting, &callers, &transport, &security, LATE_ANSWER_WITHIN).await
            }
        };
        match is_old {
            Some(true) => return,
            Some(false) => break,
            None => sleep(LOOK_AGAIN).await,
        }
    }
    std::future::pending().await
}

/// Every release since 0.2.0 reports a checksum of its executable.
fn is_old_edge(callers: &Callers, run: u64) -> bool {
    callers.executable_of_edge(run) == Some(0)
}

#[cfg(test)]
mod tests {
    use marchland_proto::cluster::{EdgeReport, Introduction, StatusReply};
    use marchland_proto::net::{PeerIdentity, Role, TokioTransport, serve_cluster};
    use marchland_types::NodeId;
    use tokio::net::TcpListener;
    use tonic::service::Routes;

    use super::*;

    fn identity(node: u32) -> PeerIdentity {
        PeerIdentity { cluster: "test".into(), node: NodeId(node), roles: [Role::Shard].into(), worlds: None }
    }

    fn meeting(stage: Stage, orders_version: u32, address: &str) -> Meeting {
        let address = address.to_owned();
        let theirs = Introduction { stage: stage.into(), run: 7, orders_version, address, ..Introduction::default() };
        Meeting { own: Introduction::default(), peer: identity(2), theirs, dialled: None, from: None }
    }

    async fn is_refused(meeting: &Meeting, callers: &Callers) -> bool {
        is_too_old(meeting, callers, &TokioTransport, &ClusterSecurity::simulated(identity(1))).await
    }

    async fn until_closed(meeting: &Meeting, callers: &Callers) {
        until_too_old(meeting.clone(), callers.clone(), TokioTransport, ClusterSecurity::simulated(identity(1))).await;
    }

    #[tokio::test]
    async fn a_node_without_an_introduction_or_without_the_call_is_refused() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let security = ClusterSecurity::simulated(identity(2));
        tokio::spawn(serve_cluster(listener, security, Routes::default(), std::future::pending()));
        let callers = Callers::default();
        assert!(is_refused(&meeting(Stage::Unspecified, 0, ""), &callers).await);
        assert!(!is_refused(&meeting(Stage::Settled, 0, ""), &callers).await, "it cannot be asked");
        assert!(is_refused(&meeting(Stage::Settled, 0, &address), &callers).await);
        assert!(!is_refused(&meeting(Stage::Settled, 11, &address), &callers).await, "it is not asked");
    }

    #[tokio::test]
    async fn a_slow_node_is_refused_once_it_has_answered() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (slow, callers) =
            (meeting(Stage::Settled, 0, &listener.local_addr().unwrap().to_string()), Callers::default());
        assert!(!is_refused(&slow, &callers).await);
        let security = ClusterSecurity::simulated(identity(2));
        tokio::spawn(serve_cluster(listener, security, Routes::default(), std::future::pending()));
        until_closed(&slow, &callers).await;
        assert!(is_refused(&meeting(Stage::Settled, 0, ""), &callers).await, "its answer is remembered");
    }

    #[tokio::test(start_paused = true)]
    async fn an_edge_is_refused_once_it_has_reported_like_an_old_one() {
        let edge = meeting(Stage::Edge, 0, "");
        for (executable, is_old) in [(0, true), (0xabcd, false)] {
            let callers = Callers::default();
            assert!(!is_refused(&edge, &callers).await);
            let closed = until_closed(&edge, &callers);
            let status = Some(StatusReply { executable, ..StatusReply::default() });
            callers.note_edge(EdgeReport { run: 7, status, ..EdgeReport::default() });
            assert_eq!(timeout(Duration::from_secs(5), closed).await.is_ok(), is_old);
            assert_eq!(is_refused(&edge, &callers).await, is_old);
        }
    }
}
