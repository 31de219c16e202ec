//! An edge-only process reports its status to the world's nodes. It has no admin token, so `health` cannot ask it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{EdgeReport, StatusReply};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_router::Peers;
use marchland_types::seam::Clock;
use tokio::sync::watch;
use tokio::time::timeout;

use super::NodeAdmin;

const REPORT_EVERY: Duration = Duration::from_secs(2);
/// Twice this fits the time that a stopping process gives its tasks.
const ANSWER_WITHIN: Duration = Duration::from_millis(450);
/// `health` asks every node, so a few are enough.
const RECEIVERS: usize = 3;

impl<C: Clock> NodeAdmin<C> {
    /// Runs until the process stops, and then says so. `run` is a random id of the process.
    pub(crate) async fn report_edge<T: Transport>(
        self: Arc<Self>,
        peers: Peers<T>,
        run: u64,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut is_last = false;
        while !is_last {
            is_last = timeout(REPORT_EVERY, stop.wait_for(|stops| *stops)).await.is_ok();
            let status = StatusReply { roster: None, cards: Vec::new(), ..self.status_reply() };
            let report = EdgeReport { run, status: Some(status), is_last, ms_ago: 0 };
            let receivers = self.members.addresses(&self.members.active() & &self.members.heard());
            let sent = receivers.iter().take(RECEIVERS).map(|(node, address)| {
                let (mut client, report) = (OperationsClient::over(peers.channel(*node, address)), report.clone());
                async move { timeout(ANSWER_WITHIN, client.report_edge(report)).await }
            });
            // A report that is lost shows as silence.
            join_all(sent).await;
        }
    }
}
