//! Tells once a second what `admin health` would say. It reads the statuses directly, so it adds no traffic to a run.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::AdminBackend;
use marchland_admin::health::facts::NodeFacts;
use marchland_admin::health::{NodeWord, WorldHealth, judge_world};
use marchland_node::NodeAdmin;
use marchland_types::NodeId;
use marchland_types::seam::Clock;
use tokio::time::sleep;

use super::node::Stage;
use crate::fact::{Fact, tell};
use crate::hardware::Sockets;
use crate::{interpose, machine};

const ASK_EVERY: Duration = Duration::from_secs(1);
/// A node whose last status is older is down or paused.
const SILENT_AFTER: Duration = Duration::from_secs(2);

/// The last status of each member of the world, with its time.
#[derive(Default)]
pub(super) struct Statuses {
    nodes: BTreeMap<NodeId, (Duration, NodeFacts)>,
    judged_at: Duration,
}

impl Statuses {
    /// Returns a verdict if one is due.
    fn handle_status(&mut self, now: Duration, facts: NodeFacts) -> Option<WorldHealth> {
        if facts.is_outside {
            self.nodes.remove(&facts.node);
            return None;
        }
        self.nodes.insert(facts.node, (now, facts));
        if now < self.judged_at + ASK_EVERY {
            return None;
        }
        self.judged_at = now;
        let word = |(node, (at, facts)): (&NodeId, &(Duration, NodeFacts))| NodeWord {
            address: format!("n{node}"),
            said: if now <= *at + SILENT_AFTER { Ok(facts.clone()) } else { Err("no answer".to_owned()) },
            rejection: None,
            ahead_ms: None,
        };
        Some(judge_world(&Vec::from_iter(self.nodes.iter().map(word))))
    }
}

/// Runs on a node with replicas, until the machine goes down. The reports of edges are part of its status.
pub(super) async fn tell_world_health<C: Clock>(admin: Arc<NodeAdmin<C>>, sockets: Sockets, stage: Rc<Stage>) {
    loop {
        sleep(ASK_EVERY).await;
        // An operator needs a connection, and does not ask a copy of the world.
        if sockets.are_short() || machine::is_ghost() || machine::current_name().is_twin() {
            continue;
        }
        let facts = NodeFacts::from(&admin.status().await);
        let verdict = stage.statuses.borrow_mut().handle_status(interpose::driver_time(), facts);
        if let Some(WorldHealth { well, line, .. }) = verdict {
            tell(&Fact::Health { well, line });
        }
    }
}
