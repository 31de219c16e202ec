//! Watches the realm. A world that hosts it learns which others share it. The others follow its hosts, and count them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use marchland_admin::health::MAJORITY_WITHIN;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{RealmReply, RealmStatus, StatusRequest};
use marchland_proto::net::ClusterClient;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, NodeId};
use tokio::time::{sleep, timeout};

use super::NodeAdmin;

const ASK_EVERY: Duration = Duration::from_secs(2);
/// While a host is missing.
const ASK_AGAIN: Duration = Duration::from_millis(500);
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// Other nodes that are asked in one round while a host is missing. They take turns.
const INFORMANTS_AT_ONCE: usize = 8;

impl<C: Clock> NodeAdmin<C> {
    pub(super) fn realm_reply(&self) -> RealmReply {
        let mut reply = RealmReply { nodes: self.members.realm_nodes(), ..RealmReply::default() };
        if let (Some(groups), Some((group, _))) = (self.groups.get(), self.hosted(GroupId::realm())) {
            let status = group.status();
            reply.voters = status.voters.len() as u32;
            reply.is_running = status.voters.contains(&groups.raft.replica())
                && (status.fault.is_none() && status.halted.is_none() && !group.is_short_of_room())
                && group.majority_ago().is_some_and(|ago| ago <= MAJORITY_WITHIN);
        }
        reply
    }

    /// Runs until it is dropped.
    pub(crate) async fn watch_realm(self: Arc<Self>) {
        let mut is_whole = true;
        for round in 0..usize::MAX {
            let mut seen = None;
            if !self.members.own_the_realm() {
                let informants = if is_whole { Vec::new() } else { self.members.realm_informants() };
                let turn = informants.chunks(INFORMANTS_AT_ONCE);
                let turn = turn.clone().nth(round % turn.len().max(1)).unwrap_or_default();
                seen = Some(self.find_realm(turn).await);
            } else if let Some(api) = self.players()
                && let Ok(others) = api.other_worlds(self.world.0).await
            {
                self.members.callers.note_worlds(others);
            }
            is_whole = seen.map_or(self.members.callers.other_worlds().is_some(), |seen| seen.running >= seen.voters);
            self.realm.send_replace(seen);
            sleep(if is_whole { ASK_EVERY } else { ASK_AGAIN }).await;
        }
    }

    async fn find_realm(&self, informants: &[(NodeId, String)]) -> RealmStatus {
        let asked = BTreeSet::from_iter(self.members.realm_hosts().into_iter().chain(informants.iter().cloned()));
        let replies = join_all(asked.iter().map(|(node, address)| self.ask_for_realm(*node, address))).await;
        let (mut lists, mut answered, mut running) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for ((node, address), reply) in asked.into_iter().zip(replies) {
            let Some(RealmReply { nodes, voters, is_running }) = reply else { continue };
            lists.extend(nodes);
            answered.insert(node, address);
            running.extend(is_running.then_some((node, voters)));
        }
        self.members.follow_realm(lists, &answered);
        let hosts = BTreeMap::from_iter(self.members.realm_hosts());
        running.retain(|node, _| hosts.get(node) == answered.get(node));
        let voters = running.values().copied().filter(|voters| *voters > 0).max();
        RealmStatus { voters: voters.unwrap_or(hosts.len().max(1) as u32), running: running.len() as u32 }
    }

    async fn ask_for_realm(&self, node: NodeId, address: &str) -> Option<RealmReply> {
        if node == self.node {
            return Some(self.realm_reply());
        }
        let mut client = OperationsClient::over(self.dial.get()?(node, address).0);
        Some(timeout(ANSWER_WITHIN, client.find_realm(StatusRequest {})).await.ok()?.ok()?.into_inner())
    }
}
