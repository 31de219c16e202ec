//! The operator of a placed world, and the checks of what each node hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use futures::future::join_all;
use marchland_admin::AdminBackend;
use marchland_admin::operations::drill::any_change;
use marchland_admin::operations::{self, Kind, Membership, OperationView, PAGE_MAX, State, replica_move};
use marchland_admin::verify::verify;
use marchland_node::Node;
use marchland_node::seams::Seams;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NodeChange, Placement, ReplicaCount};
use marchland_raft::Role;
use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::folder::checkpoints_dir;
use marchland_storage::keyed::KeyedNode;
use marchland_types::{GroupId, GroupKind, NodeId, Term};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_pcg::Pcg64Mcg;
use tokio::time::{Instant, sleep};

use super::node::{DATA, Stage};
use super::reshaping::{AGAIN, Operator};
use super::seams::SimSeams;
use super::{Fleet, LOAD_MS};
use crate::fact::{Fact, tell};
use crate::oracle::{self, Violation};
use crate::trace_line;
use crate::world::Boot;

/// Longer than the planner's pause between two rounds.
const STILL_FOR: Duration = Duration::from_millis(2_500);
const REGIONS_MAX: usize = 5;

pub(super) async fn place(boot: Boot, stage: Rc<Stage>, mut random: Pcg64Mcg, fleet: Fleet) -> anyhow::Result<()> {
    let mut operator = Operator::new(&boot, &stage)?;
    stage.reshapes.set(true);
    while !stage.is_loaded.get() {
        sleep(AGAIN).await;
    }
    let end = Instant::now() + Duration::from_millis(LOAD_MS);
    let count = |replicas| Change::Replicas(ReplicaCount { replicas, repair_after_s: Some(10) });
    while operator.order(count(3)).await.is_none() {
        sleep(AGAIN).await;
    }
    (!fleet.is_placed).then(|| operator.count("worlds converted"));
    (fleet.founders + fleet.joiners == 50).then(|| operator.count("worlds of 50 nodes"));
    while Instant::now() < end {
        match random.random_range(0..20) {
            0..=7 => move_there_and_back(&mut operator, &mut random).await,
            8..=13 => change_nodes(&mut operator, &mut random).await,
            14..=16 => {
                let change = any_change(&operator.world().await, REGIONS_MAX, |below| random.random_range(0..below));
                operator.order(change).await;
            }
            17 => drop(operator.order(count([3, 5][random.random_range(0..2)])).await),
            _ => verify_once(&operator).await,
        }
        sleep(Duration::from_millis(random.random_range(0..600))).await;
    }
    while !stage.is_quiet.get() || stage.is_growing.get() || stage.rolls_out.get() {
        sleep(AGAIN).await;
    }
    let (mut table, ended) = until_still(&mut operator).await;
    ended.iter().for_each(|operation| count_outcome(&operator, operation));
    stage.reshapes.set(false);
    // Until they rest, traders may open their first instance, which adds a region to the table.
    if stage.has_trade.get() {
        stage.operating.set(true);
        while !stage.operator_rests.get() {
            sleep(AGAIN).await;
        }
        (table, _) = until_still(&mut operator).await;
        stage.operating.set(false);
    }
    stage.table.replace(Some(table));
    std::future::pending().await
}

async fn move_there_and_back(operator: &mut Operator, random: &mut Pcg64Mcg) {
    let (world, nodes) = (operator.world().await, operator.nodes().await);
    let Some(region) = world.regions.choose(random) else { return };
    let free = nodes.iter().filter(|node| node.state == Membership::Active && !region.hosts.contains(&node.node));
    let free: Vec<_> = free.map(|node| node.node).collect();
    let (Some(&from), Some(&to)) = (region.hosts.choose(random), free.choose(random)) else { return };
    let Some(id) = operator.order(replica_move(region.ground.region, from, to)).await else { return };
    let patience = Duration::from_millis(if random.random_bool(0.3) { random.random_range(0..500) } else { 2_000 });
    match operations::watch(&operator.cluster, id, patience, |_| ()).await {
        Ok(OperationView { state: State::Done, .. }) => {
            sleep(Duration::from_millis(random.random_range(0..500))).await;
            operator.order(replica_move(region.ground.region, to, from)).await;
        }
        _ => drop(operator.order(Change::Cancel(id)).await),
    }
}

async fn change_nodes(operator: &mut Operator, random: &mut Pcg64Mcg) {
    let nodes = operator.nodes().await;
    let mut any = |states: &[Membership]| {
        let found: Vec<_> = nodes.iter().filter(|node| states.contains(&node.state)).collect();
        found.choose(random).map_or(0, |node| node.node)
    };
    let (add, remove) = (any(&[Membership::Outside, Membership::Drained]), any(&[Membership::Active]));
    let (add, remove) = [(add, 0), (add, 0), (0, remove), (add, remove)][random.random_range(0..4)];
    let change = Change::Nodes(NodeChange { add, remove, forget: random.random(), ignore_zones: false });
    if let Some(id) = operator.order(change).await
        && random.random_bool(0.15)
    {
        sleep(Duration::from_millis(random.random_range(0..3_000))).await;
        operator.order(Change::Cancel(id)).await;
    }
    operator.cluster = operator.cluster.current().await;
}

async fn verify_once(operator: &Operator) {
    match verify(&operator.cluster.current().await, Duration::from_secs(2)).await {
        Ok(report) if report.sound() => operator.count("verified"),
        Ok(report) => oracle::report(Violation::new("verify-sound", format!("{report:?}"))),
        Err(error) => trace_line!("not verified: {error}"),
    }
}

/// Waits until every operation has ended and the table has stopped changing. Returns both.
async fn until_still(operator: &mut Operator) -> (Placement, Vec<OperationView>) {
    let (mut known, mut since) = (Placement::default(), Instant::now());
    loop {
        sleep(AGAIN).await;
        operator.cluster = operator.cluster.current().await;
        let said = join_all(operator.cluster.nodes.iter().map(|node| node.status())).await;
        let newest = said.into_iter().flatten().filter_map(|status| status.placement).max_by_key(|table| table.epoch);
        let Ok(all) = operations::list(&operator.cluster, None, PAGE_MAX).await else { continue };
        if let Some(table) = newest.filter(|table| table.epoch > known.epoch) {
            (known, since) = (table, Instant::now());
        }
        if !all.iter().all(OperationView::has_ended) || known.groups.iter().any(|entry| entry.moving) {
            trace_line!("waiting for {:?} in {known:?}", all.iter().filter(|one| !one.has_ended()).collect::<Vec<_>>());
            since = Instant::now();
        } else if since.elapsed() >= STILL_FOR {
            return (known, all);
        }
    }
}

fn count_outcome(operator: &Operator, operation: &OperationView) {
    operator.count(match (operation.kind, operation.state) {
        (Kind::MoveReplica, State::Done) if operation.reason.contains("silent") => "replicas repaired",
        (Kind::MoveReplica, State::Done) => "replicas moved",
        (Kind::MoveReplica, State::Cancelled) => "replica moves cancelled",
        (Kind::MoveReplica, _) => "replica moves failed",
        (Kind::Nodes, State::Done) if operation.note.ends_with("safe to stop") => "nodes taken out",
        (Kind::Nodes, State::Done) => "nodes added",
        (Kind::Split, State::Done) => "regions split",
        (Kind::Merge, State::Done) => "regions merged",
        _ => return,
    });
}

/// What one process has been seen to host.
#[derive(Default)]
pub(super) struct Hosting {
    open: BTreeSet<GroupId>,
    closed: BTreeSet<GroupId>,
    votes: BTreeMap<GroupId, Term>,
    led: BTreeMap<GroupId, Fact>,
}

impl Hosting {
    pub(super) fn look(&mut self, node: &Node<SimSeams>, stage: &Stage) {
        let (own, groups) = (node.settings().node, node.groups());
        for group in &groups {
            let status = group.status();
            let Role::Leader(term) = status.role else { continue };
            let fact =
                Fact::Voters { group: group.id(), term, nodes: status.voters.iter().map(|id| id.node()).collect() };
            if self.led.get(&group.id()) != Some(&fact) {
                tell(&fact);
                self.led.insert(group.id(), fact);
            }
        }
        let open: BTreeSet<_> = groups.iter().map(|group| group.id()).collect();
        for &group in self.open.difference(&open) {
            tell(&Fact::Closed { group, node: own });
            self.closed.insert(group);
        }
        for _ in self.closed.extract_if(.., |group| open.contains(group)) {
            *stage.happened.borrow_mut().entry("replicas that returned").or_default() += 1;
        }
        self.open = open;
        // Only within one process: a crash may take back a vote that was not synced, and so was never cast.
        let votes = node.votes();
        if let Some((group, term)) = self.votes.iter().find(|(group, term)| votes.get(group) < Some(term)) {
            let what = format!("node {own} voted in term {term} of {group}, and now has {:?}", votes.get(group));
            oracle::report(Violation::new("vote-kept", what));
        }
        self.votes = votes;
    }
}

/// After the moves have ended, a node's open replicas, its files and its groups' voters are those of the table.
pub(super) async fn check_fit(node: &Node<SimSeams>, table: &Placement) -> anyhow::Result<()> {
    let own = node.settings().node;
    if node.admin().status().await.outside {
        return Ok(());
    }
    let is_placed = |group: &GroupId| {
        matches!(group.kind(), Some(GroupKind::Region | GroupKind::Vault | GroupKind::Service))
            || *group == GroupId::realm() && table.get(*group).is_some()
    };
    let wanted: BTreeSet<_> = table.on(own).filter(is_placed).collect();
    let open: BTreeSet<_> = node.groups().iter().map(|group| group.id()).filter(is_placed).collect();
    let checkpoints = Checkpoints::looked_at(node.seams().disk(), &checkpoints_dir(Path::new(DATA))).list()?;
    let mut stored: BTreeSet<_> = checkpoints.iter().map(|info| info.group).collect();
    if let Some(keyed) = node.seams().keyed() {
        stored.extend(keyed.groups().await?.into_iter().filter(is_placed));
    }
    let misfit = |what: String| oracle::report(Violation::new("fits-the-table", format!("node {own} {what}")));
    if open != wanted || !stored.is_subset(&wanted) {
        misfit(format!("should host {wanted:?}, but has opened {open:?} and stores {stored:?}"));
    }
    for (group, entry) in node.groups().iter().filter_map(|group| Some((group, table.get(group.id())?))) {
        let voters: BTreeSet<NodeId> = group.status().voters.iter().map(|voter| voter.node()).collect();
        if voters != entry.nodes().collect() {
            misfit(format!("has the voters {voters:?} in {}, instead of {:?}", group.id(), entry.hosts));
        }
    }
    Ok(())
}
