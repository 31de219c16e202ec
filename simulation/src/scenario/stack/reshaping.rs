//! An operator who orders splits, merges and moves without waiting for them, cancels some, and gives each order twice.
//! With a fourth machine, nodes are added, drained, removed and replaced in between.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use futures::future::join_all;
use marchland_admin::client::AdminCluster;
use marchland_admin::operations::drill::{any_change, any_node_change, covers_exactly};
use marchland_admin::operations::{
    self, Kind, MemberView, Membership, Mode, OperateError, OperationView, PAGE_MAX, State, WorldView,
};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{BalancerChange, OperationOrder};
use marchland_types::ReplicaId;
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use tokio::time::{Instant, sleep};

use super::LOAD_MS;
use super::node::Stage;
use super::operator::connect;
use crate::oracle::{self, Violation};
use crate::trace_line;
use crate::world::Boot;

const REGIONS_MAX: usize = 4;
pub(super) const AGAIN: Duration = Duration::from_millis(200);

pub(super) struct Operator {
    pub(super) cluster: AdminCluster,
    stage: Rc<Stage>,
    orders: u32,
    /// Operations that were acknowledged.
    begun: BTreeSet<u64>,
}

pub(super) async fn reshape(boot: Boot, stage: Rc<Stage>, mut random: Pcg64Mcg, grows: bool) -> anyhow::Result<()> {
    let mut operator = Operator::new(&boot, &stage)?;
    stage.reshapes.set(true);
    while !stage.is_loaded.get() {
        sleep(AGAIN).await;
    }
    let end = Instant::now() + Duration::from_millis(LOAD_MS);
    let first = operator.world().await;
    let balancer = |mode: Mode| {
        Change::Balancer(BalancerChange { mode: Some(mode.into()), players_max: Some(2), ..BalancerChange::default() })
    };
    if random.random_bool(0.2) {
        operator.order(balancer(Mode::Automatic)).await;
        sleep(Duration::from_secs(5)).await;
    }
    while Instant::now() < end {
        if grows && random.random_bool(0.6) {
            operator.change_nodes(&mut random).await;
            continue;
        }
        let world = operator.world().await;
        if !covers_exactly(&world, &first) {
            oracle::report(Violation::new("map-covers", format!("{world:?}")));
        }
        let begun = operator.order(any_change(&world, REGIONS_MAX, |below| random.random_range(0..below))).await;
        if let Some(id) = begun
            && random.random_bool(0.1)
        {
            operator.order(Change::Cancel(id)).await;
        }
        sleep(Duration::from_millis(random.random_range(0..1_200))).await;
    }
    operator.order(balancer(Mode::Off)).await;
    loop {
        match operations::list(&operator.cluster, None, PAGE_MAX).await {
            Ok(all) if all.iter().all(OperationView::has_ended) => break operator.judge(&all),
            running => trace_line!("operations: {running:?}"),
        }
        sleep(AGAIN).await;
    }
    stage.voters.set(Some(operator.nodes().await.iter().filter(|node| node.state == Membership::Active).count()));
    stage.reshapes.set(false);
    std::future::pending().await
}

impl Operator {
    pub(super) fn new(boot: &Boot, stage: &Rc<Stage>) -> anyhow::Result<Self> {
        Ok(Self { cluster: connect(boot)?, stage: stage.clone(), orders: 0, begun: BTreeSet::new() })
    }

    pub(super) fn count(&self, what: &'static str) {
        *self.stage.happened.borrow_mut().entry(what).or_default() += 1;
    }

    pub(super) async fn world(&self) -> WorldView {
        loop {
            match operations::world(&self.cluster).await {
                Ok(world) => return world,
                Err(_) => sleep(AGAIN).await,
            }
        }
    }

    pub(super) async fn nodes(&self) -> Vec<MemberView> {
        loop {
            match operations::nodes(&self.cluster).await {
                Ok(nodes) => return nodes,
                Err(_) => sleep(AGAIN).await,
            }
        }
    }

    async fn change_nodes(&mut self, random: &mut Pcg64Mcg) {
        let change = any_node_change(&self.nodes().await, |below| random.random_range(0..below));
        let (Some(id), Change::Nodes(nodes)) = (self.order(change).await, change) else { return sleep(AGAIN).await };
        let patience =
            Duration::from_millis(if random.random_bool(0.2) { random.random_range(0..3_500) } else { LOAD_MS });
        match operations::watch(&self.cluster, id, patience, |_| ()).await {
            Ok(OperationView { state: State::Done, .. }) => self.check_left(nodes.remove).await,
            _ if random.random_bool(0.7) => drop(self.order(Change::Cancel(id)).await),
            _ => {}
        }
        self.cluster = self.cluster.current().await;
    }

    /// A node that is safe to stop has no vote. It does not know that itself, and one other replica may be behind.
    async fn check_left(&self, node: u32) {
        let mut believers = BTreeMap::<u64, usize>::new();
        let said = join_all(self.cluster.nodes.iter().map(|asked| asked.status())).await;
        for group in said.iter().flatten().filter(|status| status.node != node).flat_map(|status| &status.groups) {
            *believers.entry(group.group).or_default() +=
                usize::from(group.voters.iter().any(|id| ReplicaId(*id).node().0 == node));
        }
        if believers.values().any(|count| *count > 1) {
            oracle::report(Violation::new(
                "drained-is-out",
                format!("node {node} is safe to stop, and votes: {believers:?}"),
            ));
        }
    }

    /// Gives an order until it was answered twice. Returns the operation, unless it was refused.
    pub(super) async fn order(&mut self, change: Change) -> Option<u64> {
        self.orders += 1;
        let order = OperationOrder { key: self.orders.to_string(), change: Some(change), ..OperationOrder::default() };
        let mut answers = Vec::new();
        while answers.len() < 2 {
            let answer = operations::order(&self.cluster, order.clone(), false).await.map(|operation| operation.id);
            trace_line!("{}: {answer:?}", operations::describe(order.change));
            match answer {
                Ok(id) => answers.push(Some(id)),
                Err(OperateError::Refused(_)) => answers.push(None),
                Err(_) => sleep(AGAIN).await,
            }
        }
        match answers[0] {
            None => self.count("orders refused"),
            first if first == answers[1] => {}
            Some(_) => oracle::report(Violation::new("ordered-once", format!("{order:?} was answered {answers:?}"))),
        }
        self.begun.extend(answers[1]);
        answers[1]
    }

    fn judge(&self, all: &[OperationView]) {
        if let Some(lost) = self.begun.iter().find(|id| all.iter().all(|operation| operation.id != **id)) {
            oracle::report(Violation::new("ordered-once", format!("operation {lost} was acknowledged, and is gone")));
        }
        for operation in all {
            if operation.actor == "balancer" {
                self.count("operations of the balancer");
            }
            match (operation.state, operation.kind) {
                (State::Done, Kind::Split) => self.count("regions split"),
                (State::Done, Kind::Merge) => self.count("regions merged"),
                (State::Done, Kind::Move) => self.count("regions moved"),
                (State::Done, Kind::Nodes) if operation.note.ends_with("safe to stop") => self.count("nodes taken out"),
                (State::Done, Kind::Nodes) => self.count("nodes added"),
                (State::Done, _) => {}
                (State::Cancelled, _) => self.count("operations cancelled"),
                _ => oracle::report(Violation::new("operations-end", format!("{operation:?}"))),
            }
        }
    }
}
