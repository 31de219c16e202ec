//! Tells all the time what a node answers to `/readyz`, from the first moment of its process.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::AdminBackend;
use marchland_admin::health::{Finding, Level, is_served};
use marchland_node::NodeAdmin;
use marchland_types::NodeId;
use marchland_types::seam::Clock;
use tokio::time::sleep;

use super::node::Stage;
use crate::fact::{Fact, tell};
use crate::hardware::Sockets;

/// How often it is asked.
const ASK_EVERY: Duration = Duration::from_millis(250);

/// Runs until the machine goes down. Counts how often a node that was ready says that it is so no more.
pub(super) async fn tell_health<C: Clock>(node: NodeId, admin: Arc<NodeAdmin<C>>, sockets: Sockets, stage: Rc<Stage>) {
    let mut was_ready = false;
    loop {
        sleep(ASK_EVERY).await;
        // A health check needs a connection, as players do.
        if sockets.are_short() {
            continue;
        }
        let findings = admin.findings();
        // It is not meant to serve anybody.
        if findings.contains(&Finding::Outside) {
            continue;
        }
        let reasons = findings.iter().filter(|finding| finding.level() == Level::NotServed).map(Finding::summary);
        let because = reasons.collect::<Vec<_>>().join("; ");
        let ready = is_served(&findings);
        if std::mem::replace(&mut was_ready, ready) && !ready {
            stage.not_ready.set(stage.not_ready.get() + 1);
        }
        // In a placed world, a node is ready even while a region with some of its players is down.
        if !ready || !stage.is_placed.get() {
            tell(&Fact::Ready { node, ready, because });
        }
    }
}
