//! A node that was invited orders its own `node add`.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::OperateRequest;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::codes::Code;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NodeChange, OperationOrder};
use marchland_types::Era;
use tokio::time::sleep;

use super::Operations;
use crate::seams::Seams;

const ASK_EVERY: Duration = Duration::from_secs(1);

impl<S: Seams> Operations<S> {
    /// Asks until the directory has taken the order. The order's key and the roster both remember that, so a node that
    /// was drained or removed does not add itself again.
    pub(crate) async fn accept_invitation(self: Arc<Self>) {
        let (own, mut logged) = (self.members.own(), String::new());
        // A world that was restored on new machines remembers the invitations of the old ones.
        let key = match self.members.era() {
            Era(0) => format!("invitation of node {own}"),
            Era(era) => format!("invitation of node {own} in era {era}"),
        };
        let order = OperationOrder {
            key,
            actor: format!("node {own}"),
            reason: "it was invited".into(),
            change: Some(Change::Nodes(NodeChange { add: own.0, ..NodeChange::default() })),
            ..OperationOrder::default()
        };
        loop {
            // Its peers must have heard of it first.
            sleep(ASK_EVERY).await;
            if self.members.entries().iter().any(|entry| entry.node == own.0) {
                return;
            }
            for node in &self.members.heard() - &[own].into() {
                let request = OperateRequest { what: Some(What::Order(order.clone())) };
                let reply = self.ask(node, request).await.unwrap_or_else(Into::into);
                if reply.code == Code::Ok as u32 {
                    return;
                } else if reply.code == Code::Refused as u32 && reply.reason != logged {
                    logged = reply.reason;
                    tracing::warn!(reason = logged, "the world cannot add this node yet; asking again");
                }
            }
        }
    }
}
