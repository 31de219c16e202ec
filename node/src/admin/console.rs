//! What the console needs of a node: its journal, and the way to the world's other nodes.

use marchland_admin::{KnownNode, Reconnect};
use marchland_proto::cluster::{Journal, NodeEvent, NodeEventKind};
use marchland_proto::storage::{NodeCard, NodeState};
use marchland_types::NodeId;
use marchland_types::seam::Clock;
use tonic::transport::Channel;

use super::NodeAdmin;

/// Returns the shared channel to a node at an address, and a way to make others.
pub(crate) type Dial = Box<dyn Fn(NodeId, &str) -> (Channel, Reconnect) + Send + Sync>;

impl<C: Clock> NodeAdmin<C> {
    pub(crate) fn note_start(&self, kind: NodeEventKind) {
        self.clock.events.hear(NodeEvent { at_ms: self.clock.wall_ms(), node: self.node.0, kind: kind.into() });
    }

    pub(crate) fn sample_load(&self) {
        let Some(groups) = self.groups.get() else { return };
        let regions = self
            .replicas
            .all()
            .into_iter()
            .filter_map(|(id, hosted)| Some((id, hosted.region()?.facts(), groups.raft.group(id)?.commit_us())));
        self.clock.history.record(self.clock.wall_ms(), &regions.collect::<Vec<_>>());
        let loads = &self.services.handler_loads;
        let times =
            self.replicas.all().into_iter().filter_map(|(_, hosted)| Some(hosted.region()?.take_handler_times()));
        times.flatten().for_each(|(handler, took)| loads.add(handler, took));
        loads.end_sample();
        self.clock.events.watch(self.clock.wall_ms(), &self.clock.peers());
    }

    pub(super) fn own_journal(&self) -> Journal {
        let (history, node_events) = (self.clock.history.world(), self.clock.events.all());
        let tickets = self.tickets.hashes();
        Journal { history, node_events, tickets, failures: self.failures.all(), ..self.last_backup.notes() }
    }

    /// The world's nodes, and those that run and could be added.
    pub(super) fn known_nodes(&self) -> Vec<KnownNode> {
        let (Some(dial), true) = (self.dial.get(), self.is_shard) else { return Vec::new() };
        let (members, mut nodes) = (&self.members, self.members.heard());
        nodes.extend(members.entries().iter().filter(|it| it.state() != NodeState::Removed).map(|it| NodeId(it.node)));
        let known = |node: NodeId| {
            let grpc = members.reached_at(node).unwrap_or_default();
            let (channel, reconnect) = dial(node, &grpc);
            let card = NodeCard { node: node.0, grpc, ..members.card(node).unwrap_or_default() };
            KnownNode { card, state: members.state(node), is_own: node == self.node, channel, reconnect }
        };
        nodes.into_iter().map(known).collect()
    }
}
