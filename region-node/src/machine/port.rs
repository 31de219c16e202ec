//! What a node's services ask of a region's replica. Each call is a job on the region's worker.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{
    CallAnswer, CellPicture, CompareReply, CompareRequest, EdgePlayers, EdgeToRegion, GoodsCount, InspectCode,
    InspectReply, NodeToEdge,
};
use marchland_proto::patch::PatchItem;
use marchland_proto::storage::{AdminOrder, Area, ChannelAck, ChannelMessage, GhostBatch};
use marchland_raft::{BoxFuture, MachineFault, Role, Snapshot};
use marchland_region_core::{AnyView, Census, Game, Region, RulesId};
use marchland_storage::disk::Disk;
use marchland_types::{CharacterId, CutNumber, GroupId, LogIndex, NodeId, RegionId, ReplicaId, Tick};
use tokio::sync::{mpsc, oneshot, watch};

use super::{RegionMachine, lock};
use crate::arrivals::Arrival;
use crate::backlog::BacklogGauge;
use crate::divergence::Mismatch;
use crate::executor::Executor;
use crate::ghosts::ReceivedGhosts;
use crate::port::{DeliverOutcome, EdgeId, RegionFacts, RegionPort, RulesFacts};
use crate::replica::Replica;

/// How long a delivery or a call waits for its commit before the sender is told to try again.
const DELIVER_WITHIN: Duration = Duration::from_secs(2);
/// A repair usually takes milliseconds. Reporting each would take the node out of its load balancer again and again.
const REPAIR_WITHIN: Duration = Duration::from_secs(2);

impl<G: Game, D: Disk, X: Executor> RegionPort for RegionMachine<G, D, X> {
    fn group(&self) -> GroupId {
        self.group
    }

    fn region(&self) -> RegionId {
        self.region
    }

    fn backlog(&self) -> BacklogGauge {
        self.outlets.gauge.clone()
    }

    fn edge_joined(self: Arc<Self>, edge: EdgeId, node: NodeId, out: mpsc::Sender<NodeToEdge>) {
        lock(&self.edges).insert(edge, (node, out.clone()));
        self.outlets.arrivals.push(edge, Arrival::Joined(node, out));
        self.post(Replica::look_at_arrivals);
    }

    fn edge_left(self: Arc<Self>, edge: EdgeId) {
        lock(&self.edges).remove(&edge);
        self.outlets.arrivals.push(edge, Arrival::Left);
        self.post(Replica::look_at_arrivals);
    }

    fn edge_message(self: Arc<Self>, edge: EdgeId, message: EdgeToRegion) {
        self.outlets.arrivals.push(edge, Arrival::Message(message));
        self.outlets.demand.notify_one();
        // An owner looks when it ticks. One that stops owning looks once more after it said so.
        if !self.outlets.ownership.borrow().owner {
            self.post(Replica::look_at_arrivals);
        }
    }

    fn deliver(self: Arc<Self>, messages: Vec<ChannelMessage>) -> BoxFuture<'static, DeliverOutcome> {
        Box::pin(async move {
            let Ok(waiting) = self.run(move |replica| replica.deliver(messages)).await else {
                return DeliverOutcome::Busy;
            };
            self.outlets.demand.notify_one();
            if waiting.is_ok() {
                self.outlets.delivered.notify_one();
            }
            match waiting {
                Ok(taken) => tokio::time::timeout(DELIVER_WITHIN, taken).await.map_or(DeliverOutcome::Busy, |taken| {
                    taken.map_or(DeliverOutcome::Busy, |(taken, cut)| DeliverOutcome::Taken(taken, cut))
                }),
                Err(outcome) => outcome,
            }
        })
    }

    fn receivers(self: Arc<Self>) -> BoxFuture<'static, Vec<GroupId>> {
        let receivers = self.run(|replica| replica.receivers());
        Box::pin(async move { receivers.await.unwrap_or_default() })
    }

    fn pending(self: Arc<Self>, to: GroupId, limit: usize) -> BoxFuture<'static, Vec<ChannelMessage>> {
        let messages = self.run(move |replica| replica.pending(to, limit));
        Box::pin(async move { messages.await.unwrap_or_default() })
    }

    fn last_posted(self: Arc<Self>, to: GroupId) -> BoxFuture<'static, Option<u64>> {
        let seq = self.run(move |replica| replica.last_posted(to));
        Box::pin(async move { seq.await.ok().flatten() })
    }

    fn acked(self: Arc<Self>, ack: ChannelAck) {
        self.post(move |replica| replica.acked(ack));
        self.outlets.demand.notify_one();
    }

    fn shown(&self, ghosts: ReceivedGhosts, players: Vec<EdgePlayers>) -> Result<(), Option<ReplicaId>> {
        if self.outlets.ownership.borrow().owner {
            let ghosts = match ghosts {
                ReceivedGhosts::Local(whole) => whole,
                // The refusal ends the call, so the sender starts again with a whole batch.
                ReceivedGhosts::Remote(batch) => self.outlets.ghosts.restore(&batch).ok_or(None)?,
            };
            let GhostBatch { from_group, lively, asks, .. } = ghosts.batch;
            self.outlets.ghosts.put(ghosts, players);
            if asks {
                self.post(move |replica| replica.answer_neighbour(from_group));
            }
            if lively || self.outlets.ghosts.are_awaited() {
                self.outlets.demand.notify_one();
            }
            return Ok(());
        }
        Err(match *self.outlets.roles.borrow() {
            Role::Follower { leader, .. } | Role::Learner { leader } => leader,
            Role::Leader(_) | Role::Stopped => None,
        })
    }

    fn call(self: Arc<Self>, order: AdminOrder, since: Option<Tick>) -> BoxFuture<'static, Option<CallAnswer>> {
        let (caller, answer) = oneshot::channel();
        self.post(move |replica| replica.call(order, since, caller));
        self.outlets.demand.notify_one();
        self.outlets.delivered.notify_one();
        Box::pin(async move { tokio::time::timeout(DELIVER_WITHIN, answer).await.ok()?.ok() })
    }

    fn inspect(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, InspectReply> {
        let reply = self.run(move |replica| replica.inspect(cut));
        Box::pin(async move {
            reply.await.unwrap_or_else(|e| InspectReply {
                code: InspectCode::NoReplica.into(),
                reason: e.to_string(),
                ..InspectReply::default()
            })
        })
    }

    fn state_at(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, Result<(Bytes, u64), MachineFault>> {
        Box::pin(self.read_at(cut, |region, bytes| (bytes, region.state_hash())))
    }

    fn goods_at(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, Result<GoodsCount, MachineFault>> {
        Box::pin(self.read_at(cut, |region, _| region.count_goods().unwrap_or_default()))
    }

    fn compare(&self, request: &CompareRequest) -> CompareReply {
        if let Some(finding) = &request.finding {
            self.divergences.record(finding.clone());
        }
        self.outlets.agreement.answer(request, self.options.provenance.build)
    }

    fn census(self: Arc<Self>) -> BoxFuture<'static, Option<Census>> {
        let census = self.run(|replica| replica.census());
        Box::pin(async move { census.await.ok().flatten() })
    }

    fn picture(&self, layer: String, area: Area, within: Area) -> BoxFuture<'static, Option<CellPicture>> {
        let picture = self.run(move |replica| replica.world().picture(&layer, area, within));
        Box::pin(async move { picture.await.ok() })
    }

    fn view(&self) -> BoxFuture<'static, Option<Box<dyn AnyView>>> {
        let view = self.run(|replica| replica.view_at(CutNumber(0)));
        Box::pin(async move { Some(Box::new(view.await.ok()??) as Box<dyn AnyView>) })
    }

    fn record_of(self: Arc<Self>, character: CharacterId) -> BoxFuture<'static, Option<Bytes>> {
        let record = self.run(move |replica| replica.record_of(character));
        Box::pin(async move { record.await.ok().flatten() })
    }

    fn take_handler_times(&self) -> marchland_region_core::HandlerTimes {
        std::mem::take(&mut self.outlets.handler_times())
    }

    fn facts(&self) -> RegionFacts {
        let is_overdue = |mismatch: Mismatch| (self.options.now)().0 >= mismatch.since + REPAIR_WITHIN;
        let diverged = self.outlets.agreement.mismatch().is_some_and(is_overdue);
        RegionFacts { diverged, ..self.outlets.facts.borrow().clone() }
    }

    fn rules(&self) -> watch::Receiver<RulesFacts> {
        self.outlets.rules.subscribe()
    }

    fn try_rules(self: Arc<Self>, state: Option<Snapshot>) -> BoxFuture<'static, Result<Vec<PatchItem>, String>> {
        Box::pin(async move {
            let bytes = self.read_state(state).await?;
            self.tries(bytes).await
        })
    }

    fn read_state(&self, state: Option<Snapshot>) -> BoxFuture<'_, Result<Bytes, String>> {
        Box::pin(async move {
            let state = state.map_or_else(|| self.as_it_came(), Ok).map_err(|fault| fault.reason)?;
            self.collect(state.body).await.map_err(|fault| fault.reason)
        })
    }

    fn try_published(&self, rules: RulesId) -> BoxFuture<'_, Option<Result<Vec<PatchItem>, String>>> {
        Box::pin(self.try_loaded(rules))
    }

    fn refresh_rules(&self) {
        self.refresh_game();
    }

    fn failed_entry(&self) -> Option<LogIndex> {
        lock(&self.halted).as_ref().filter(|halted| halted.returned.is_none()).map(|halted| halted.halt.index)
    }
}

impl<G: Game, D: Disk, X: Executor> RegionMachine<G, D, X> {
    /// Reads a copy of the state at a cut, and its encoding, off the region's worker.
    async fn read_at<T: Send + 'static>(
        self: Arc<Self>,
        cut: CutNumber,
        read: fn(&Region<G>, Bytes) -> T,
    ) -> Result<T, MachineFault> {
        let view = self.run(move |replica| replica.view_at(cut)).await?;
        let view = view.ok_or_else(|| self.fault(format!("cut {cut} is not kept on this node")))?;
        let result = self.in_background(move || {
            let bytes = Bytes::from(view.encode());
            Region::decode(view.game().clone(), &bytes).map(|region| read(&region, bytes))
        });
        result.await?.map_err(|error| self.fault(error))
    }
}
