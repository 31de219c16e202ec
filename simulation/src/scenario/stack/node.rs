//! A node of the cluster as it is released, on a simulated machine, and who watches it.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::verify::AssetReport;
use marchland_admin::{AdminBackend, AdminToken};
use marchland_edge::{EdgeLimits, InterestConfig, Proxies};
use marchland_node::config::GridConfig;
use marchland_node::seams::Seams;
use marchland_node::{Member, Node, NodeAdmin, NodeError, NodeSettings};
use marchland_proto::cluster::{GroupStatus, InspectCode, InspectReply, StatusReply};
use marchland_proto::codes::Code;
use marchland_proto::net::{ClusterSecurity, PeerIdentity, Role as PeerRole};
use marchland_proto::storage::Placement;
use marchland_raft::{Limits, Role, Timings};
use marchland_region::StepBudget;
use marchland_router_core::TokenSigner;
use marchland_storage::checkpoint::CheckpointOptions;
use marchland_storage::folder::DataFolder;
use marchland_storage::keyed::KeyedOptions;
use marchland_storage::log::LogOptions;
use marchland_types::{CutNumber, GroupId, GroupKind, Incarnation, LogIndex, NodeId, ReplicaId, WorldId};

use super::doors::Doors;
use super::health::tell_health;
use super::rollout::{Build, Edition, installed_edition};
use super::seams::SimSeams;
use super::world_health::{Statuses, tell_world_health};
use super::{Fleet, NEWCOMER, leaders, placing, registers};
use super::{SHARDS, Weather};
use crate::fact::{Fact, tell};
use crate::studio::{Studio, Watched, odd};
use crate::world::Boot;
use crate::{machine, orders};

const CLUSTER: &str = "sim";
/// The first nodes host the realm.
const REALM_HOSTS: u32 = 3;
pub(super) const WORLD: WorldId = WorldId(1);
pub(super) const WORLD_NAME: &str = "aurora";
/// The operator's certificate names a node that does not exist.
pub(super) const OPERATOR: NodeId = NodeId(99);
/// Where a node keeps everything.
pub(super) const DATA: &str = "/data";
/// Lets operators in.
pub(super) const ADMIN_TOKEN: &str = "simulated operator";
/// The last cut, through all regions: higher than any that an operator takes meanwhile.
pub(super) const LAST_CUT: CutNumber = CutNumber(1_000_000);
/// So many looks apart the records of folders are read.
const LOOKS_AT_FOLDERS: u32 = 20;
/// How often watchers look.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(10);
/// What a node says at its end whose data folder was replaced by another one meanwhile: see the page on operations.
const TAKEN_OVER: &str = "another data folder took this node over";

/// What driver and watchers tell each other.
#[derive(Default)]
pub(super) struct Stage {
    /// The run is over: the owner takes a cut, and every replica tells what it held there.
    pub(super) cut_wanted: Cell<bool>,
    /// How many groups the world has that hold characters: regions and vaults.
    pub(super) holders: Cell<usize>,
    /// What each node held at the cut, by region and vault.
    pub(super) finals: RefCell<BTreeMap<u32, BTreeMap<GroupId, InspectReply>>>,
    /// How often an owner's region fell asleep.
    pub(super) slept: Cell<u64>,
    /// How often one woke.
    pub(super) woke: Cell<u64>,
    /// Nodes that have owned a region.
    pub(super) owners: RefCell<BTreeSet<u32>>,
    /// Nodes that have led the realm.
    pub(super) realm_leaders: RefCell<BTreeSet<u32>>,
    /// Nodes on which some group has not applied its first entry yet.
    pub(super) unfounded: RefCell<BTreeSet<u32>>,
    /// How often a node came back with a new data folder.
    pub(super) replaced: Cell<u64>,
    /// Nodes that have been part of the world: each leaves a note of that beside its configuration.
    members: RefCell<BTreeSet<u32>>,
    /// Nodes that an operator has rejoin at their next start.
    to_rejoin: RefCell<BTreeSet<u32>>,
    /// How often a node did not find its world, and ended.
    pub(super) world_missed: Cell<u64>,
    /// How often an operator had a node rejoin.
    pub(super) rejoined: Cell<u64>,
    /// How often a node said that it is ready no more.
    pub(super) not_ready: Cell<u64>,
    /// What `health` judges.
    pub(super) statuses: RefCell<Statuses>,
    /// Nodes that went for good.
    pub(super) gone: Cell<u64>,
    /// The state of a replica is to go wrong: the owner's, or a follower's.
    pub(super) goes_wrong: Cell<Option<bool>>,
    /// What became of that, and of operations, with how often.
    pub(super) happened: RefCell<BTreeMap<&'static str, u64>>,
    /// The operator begins no more.
    pub(super) operator_rests: Cell<bool>,
    /// The operator waits for an answer.
    pub(super) operating: Cell<bool>,
    /// Players can move items into services.
    pub(super) has_trade: Cell<bool>,
    /// The totals of the last `verify`, in the quiet world.
    pub(super) assets: RefCell<Vec<AssetReport>>,
    /// Patrons have not made their last checks yet.
    pub(super) has_patrons: Cell<bool>,
    /// The game master's last call has not ended yet.
    pub(super) is_policing: Cell<bool>,
    /// Answers that the operator got.
    pub(super) verified: Cell<u64>,
    /// Attempts without an answer.
    pub(super) unverified: Cell<u64>,
    /// How often the operator moved borders.
    pub(super) moved: Cell<u64>,
    /// Attempts that came to nothing, or to nobody knows what.
    pub(super) unmoved: Cell<u64>,
    /// A copy of the cluster can reach it.
    pub(super) has_twin: Cell<bool>,
    /// Everyone has joined, and the plan has begun.
    pub(super) is_loaded: Cell<bool>,
    /// An upgrade or a publish is to come, or under way.
    pub(super) rolls_out: Cell<bool>,
    /// Operations are to come, or under way.
    pub(super) reshapes: Cell<bool>,
    /// Service groups or vaults are still to be added.
    pub(super) is_growing: Cell<bool>,
    /// The world is placed, or will be.
    pub(super) is_placed: Cell<bool>,
    /// Its table, once the moves have ended.
    pub(super) table: RefCell<Option<Placement>>,
    /// All faults have ended.
    pub(super) is_quiet: Cell<bool>,
    /// How many nodes have replicas at the end, if an operator has changed that.
    pub(super) voters: Cell<Option<usize>>,
    /// By node.
    pub(super) builds: RefCell<BTreeMap<u32, Build>>,
    /// Upgrades that came to their end.
    pub(super) upgrades: Cell<u64>,
    /// Orders after which some region still had its old rules, or nobody knew.
    pub(super) ordered_again: Cell<u64>,
}

/// Signs the players' tokens.
pub(super) fn signer() -> TokenSigner {
    TokenSigner::from_seed(&[7; 32])
}

pub(super) fn security(node: NodeId, roles: &[PeerRole]) -> ClusterSecurity {
    ClusterSecurity::simulated(PeerIdentity {
        cluster: CLUSTER.to_owned(),
        node,
        roles: roles.iter().copied().collect(),
        worlds: Some([WORLD].into()),
    })
}

/// What a node is put up with.
#[derive(Clone, Copy)]
pub(super) struct Plot {
    /// Among those of its kind, from 1.
    pub(super) number: u32,
    /// Of the world's randomness.
    pub(super) seed: u64,
    pub(super) weather: Weather,
    pub(super) grid: GridConfig,
    pub(super) doors: Doors,
    /// An operator looks after it: what ends as it should may do so.
    pub(super) is_operated: bool,
    /// As `--await-rules`.
    pub(super) awaits_rules: bool,
    /// As `world.published`.
    pub(super) is_published: bool,
    pub(super) fleet: Option<Fleet>,
    pub(super) is_placed: bool,
    pub(super) has_accounts: bool,
}

pub(super) fn settings(node: NodeId, plot: Plot) -> NodeSettings {
    let Plot { seed, weather, grid, doors, fleet, .. } = plot;
    let founders = fleet.map_or(SHARDS, |fleet| fleet.founders);
    let joins = fleet.map_or(node.0 == NEWCOMER, |fleet| (founders + 1..=founders + fleet.joiners).contains(&node.0));
    let shard = node.0 <= founders || joins;
    let serves = !shard || doors == Doors::Nodes;
    let member = |n: u32| {
        (NodeId(n), Member { grpc: format!("n{n}:7100"), ws: format!("n{n}:7300"), http: format!("n{n}:7200") })
    };
    let (built_in, characters) = if plot.has_accounts { super::patrons::settings() } else { Default::default() };
    NodeSettings {
        is_invited: false,
        cluster: CLUSTER.to_owned(),
        node,
        world: WORLD,
        world_name: WORLD_NAME.to_owned(),
        data: DATA.into(),
        reserve_bytes: 0,
        listen_grpc: "0.0.0.0:7100".to_owned(),
        listen_ws: serves.then(|| "0.0.0.0:7300".to_owned()),
        shard,
        members: (1..=founders).chain(joins.then_some(node.0)).map(member).collect(),
        joins,
        zone: String::new(),
        world_section: String::new(),
        realm: (1..=REALM_HOSTS).map(|n| (NodeId(n), format!("n{n}:7100"))).collect(),
        // Small segments and frequent checkpoints, so that everything that happens once an hour happens in seconds.
        log: LogOptions {
            segment_bytes: weather.segment_bytes,
            retain_bytes: 256 * 1024,
            // Between what full disks leave: with some of them work is refused, with others writes fail.
            reserve_bytes: 64 * 1024,
            ..LogOptions::default()
        },
        checkpoints: CheckpointOptions::default(),
        erase_within: weather.erase_within_ms.map(std::time::Duration::from_millis),
        keyed: KeyedOptions::default(),
        timings: Timings { persist_check_ms: 250, persist_age_ms: weather.persist_age_ms, ..Timings::default() },
        limits: Limits {
            kept_entries: weather.kept_entries,
            kept_bytes: 64 * 1024,
            persist_bytes: 256 * 1024,
            // Small enough that some snapshots pass through the disk.
            snapshot_bytes: 2 * 1024,
            ..Limits::default()
        },
        budget: StepBudget::default(),
        edge_workers: 1,
        edge_limits: EdgeLimits::default(),
        steer_after: None,
        io_uring: false,
        proxies: Proxies::default(),
        interest: InterestConfig::default(),
        edge_tls: None,
        seed,
        grid,
        vaults: marchland_node::config::DEFAULT_VAULTS,
        replicas: plot.is_placed.then_some(3),
        world_exists: false,
        awaits_rules: plot.awaits_rules,
        is_published: plot.is_published,
        checks_determinism: false,
        replaces: false,
        build: odd::executable(node),
        token_key: signer().public_key(),
        accounts: None,
        built_in,
        refuses_token_key: false,
        characters,
        admin_token: AdminToken::new(ADMIN_TOKEN),
    }
}

/// Runs an edge-only node.
pub(super) async fn run_edge<S: Studio>(boot: Boot, plot: Plot, stage: Rc<Stage>) -> anyhow::Result<()> {
    let node = start::<S>(&boot, settings(plot.doors.node(plot.number), plot), &[PeerRole::Edge], &stage).await?;
    anyhow::bail!("{}", node.fatal().await)
}

/// Starts a node, and has it tell from now on whether it is ready.
async fn start<S: Studio>(
    boot: &Boot,
    settings: NodeSettings,
    roles: &[PeerRole],
    stage: &Rc<Stage>,
) -> Result<Node<SimSeams>, NodeError> {
    let (seams, security) = (SimSeams::new(boot), security(settings.node, roles));
    let admin = Arc::new(NodeAdmin::new(&settings, seams.clock()));
    tokio::task::spawn_local(tell_health(settings.node, admin.clone(), boot.hardware.sockets.clone(), stage.clone()));
    if settings.shard {
        tokio::task::spawn_local(tell_world_health(admin.clone(), boot.hardware.sockets.clone(), stage.clone()));
    }
    let served = Watched::serve::<S>().map_err(|error| NodeError::Game(error.to_string()))?;
    let node = Node::start_as(admin, seams, settings, served.into(), security).await?;
    machine::has_started();
    Ok(node)
}

/// Runs a node that hosts replicas.
pub(super) async fn run_shard<S: Studio>(boot: Boot, plot: Plot, stage: Rc<Stage>) -> anyhow::Result<()> {
    let id = NodeId(plot.number);
    if stage.to_rejoin.borrow_mut().remove(&plot.number) {
        // As `marchland node --rejoin` does.
        DataFolder::open(boot.hardware.disk.clone(), Path::new(DATA), id, 0, &boot.entropy)?
            .start_anew("rejoin", &boot.entropy)?;
        stage.rejoined.set(stage.rejoined.get() + 1);
    }
    let world_exists = stage.members.borrow().contains(&plot.number);
    let settings = NodeSettings { world_exists, ..settings(id, plot) };
    let roles: &[PeerRole] =
        if plot.doors == Doors::Nodes { &[PeerRole::Shard, PeerRole::Edge] } else { &[PeerRole::Shard] };
    let edition = installed_edition();
    let started = start::<S>(&boot, settings, roles, &stage).await.inspect_err(|error| {
        if matches!(error, NodeError::LostWorld { .. }) && plot.is_operated {
            stage.world_missed.set(stage.world_missed.get() + 1);
            machine::may_exit();
        }
    });
    let node = started?;
    stage.members.borrow_mut().insert(plot.number);
    tokio::select! {
        reason = node.fatal() => {
            if reason.contains(TAKEN_OVER) && plot.is_operated {
                stage.to_rejoin.borrow_mut().insert(plot.number);
                machine::may_exit();
            }
            anyhow::bail!("{reason}")
        }
        replaced = watch(plot.number, edition, &node, &stage) => replaced?,
    }
    // As on SIGTERM.
    node.hand_over().await;
    Ok(node.stop().await?)
}

/// Tells what the node does, until one of its groups has failed, or another build is installed.
async fn watch(number: u32, edition: Edition, node: &Node<SimSeams>, stage: &Stage) -> anyhow::Result<()> {
    let admin = node.admin();
    let mut seen: BTreeMap<GroupId, Known> = BTreeMap::new();
    if registers::tell_own(node).await? > Incarnation(1) {
        stage.replaced.set(stage.replaced.get() + 1);
    }
    let mut is_checked = false;
    let (mut progress, mut hosting) = (Vec::new(), placing::Hosting::default());
    for look in 0_u32.. {
        if installed_edition() != edition {
            break;
        }
        tokio::time::sleep(LOOK_EVERY).await;
        if look.is_multiple_of(LOOKS_AT_FOLDERS) {
            leaders::tell_missing();
            registers::tell_recorded(node).await?;
            if stage.has_twin.get() {
                super::twin::tell_members(node, stage).await;
            }
        }
        if stage.cut_wanted.get() && !is_checked {
            registers::check_records(node).await?;
            let table = stage.table.borrow().clone();
            if let Some(table) = table {
                placing::check_fit(node, &table).await?;
            }
            is_checked = true;
        }
        if stage.is_placed.get() {
            hosting.look(node, stage);
        }
        orders::carry_out(|| node.groups());
        let before = std::mem::take(&mut progress);
        for group in node.groups() {
            let status = group.status();
            progress.push((status.role, status.applied));
            if let Some(fault) = status.fault {
                anyhow::bail!("{} stopped: {fault}", group.id());
            }
            if let (Role::Leader(term), Some(replica)) = (status.role, status.leader) {
                leaders::seen(group.id(), term, replica);
                if group.id() == GroupId::realm() {
                    stage.realm_leaders.borrow_mut().insert(number);
                }
            }
        }
        match progress.iter().any(|(_, applied)| applied.is_none_or(|index| index.0 == 0)) {
            true => stage.unfounded.borrow_mut().insert(number),
            false => stage.unfounded.borrow_mut().remove(&number),
        };
        // A node's whole status is expensive, and seldom changes unless a group has.
        if progress == before && !look.is_multiple_of(LOOKS_AT_FOLDERS) && !stage.cut_wanted.get() {
            continue;
        }
        let status = admin.status().await;
        // Another build encodes the same state otherwise, so only these have hashes that can be compared.
        let is_run = |region: &GroupStatus| !region.awaits_rules && region.rules == status.rules;
        let runs_all =
            status.groups.iter().filter(|group| GroupId(group.group).kind() == Some(GroupKind::Region)).all(is_run);
        stage.builds.borrow_mut().insert(number, Build { edition, runs_all });
        check_divergences(&status, stage)?;
        let holders = status.groups.iter().filter(|g| is_compared(GroupId(g.group)));
        stage.holders.set(holders.clone().count().max(stage.holders.get()));
        for region in holders {
            let group = GroupId(region.group);
            if stage.cut_wanted.get() {
                let known = seen.entry(group).or_default();
                known.is_cut = known.is_cut || last_cut(number, group, node, stage).await;
            }
            if group.kind() != Some(GroupKind::Region) {
                continue;
            }
            let replica = ReplicaId(region.replica);
            let known = seen.entry(group).or_default();
            if region.owner != known.owned {
                known.owned = region.owner;
                tell(&Fact::Owns { group, replica, owns: region.owner });
            }
            if region.owner {
                stage.owners.borrow_mut().insert(number);
                if region.asleep != known.asleep {
                    known.asleep = region.asleep;
                    let times = if region.asleep { &stage.slept } else { &stage.woke };
                    times.set(times.get() + 1);
                }
            }
            goes_wrong(stage, region);
            if region.checked_index > known.checked && is_run(region) {
                known.checked = region.checked_index;
                tell(&Fact::StateHash {
                    group,
                    replica,
                    at: known.checked,
                    hash: region.checked_hash,
                    parts: Vec::new(),
                });
            }
            // After a mistake, states differ until they are checked. Players see only those that the fact above has.
            if region.tick > known.tick && is_run(region) && odd::mistake().is_none() {
                let now = admin.inspect(group, CutNumber(0)).await;
                known.tick = now.tick;
                let parts = now.components.into_iter().map(|c| (c.name, c.hash)).collect();
                tell(&Fact::StateHash { group, replica, at: now.index, hash: now.state_hash, parts });
            }
        }
    }
    Ok(())
}

/// Whether the last cut compares the group's replicas.
fn is_compared(group: GroupId) -> bool {
    matches!(group.kind(), Some(GroupKind::Region | GroupKind::Vault | GroupKind::Service))
}

/// What a watcher remembers of a region.
#[derive(Default)]
struct Known {
    tick: u64,
    checked: u64,
    owned: bool,
    asleep: bool,
    /// What it held at the last cut is told.
    is_cut: bool,
}

/// Takes the last cut, if the region is owned here, and tells what was held at it, once it is there.
async fn last_cut(number: u32, group: GroupId, node: &Node<SimSeams>, stage: &Stage) -> bool {
    let admin = node.admin();
    // A replica that is not the owner refuses. One that has already taken the cut, from a message that carried it,
    // reports that.
    let taken = admin.take_cut(group, LAST_CUT).await;
    if taken.code == Code::Ok as u32 && taken.index != 0 {
        tell(&Fact::CutTaken { group, cut: LAST_CUT, at: LogIndex(taken.index) });
    }
    let held = admin.inspect(group, LAST_CUT).await;
    let told = held.code == InspectCode::Ok as i32;
    if told {
        stage.finals.borrow_mut().entry(number).or_default().insert(group, held);
    }
    told
}

/// The state of the first replica that qualifies goes wrong.
fn goes_wrong(stage: &Stage, region: &GroupStatus) {
    let count = |what| *stage.happened.borrow_mut().entry(what).or_default() += 1;
    if stage.goes_wrong.get() == Some(region.owner) {
        stage.goes_wrong.set(None);
        odd::go_wrong(machine::current_name());
        count(if region.owner { "owner's state went wrong" } else { "follower's state went wrong" });
    }
    if region.owner && odd::executable(ReplicaId(region.replica).node()) != 1 {
        count("odd executable owned");
    }
}

/// Replicas may diverge only after a mistake, and never so that something may be undone.
fn check_divergences(status: &StatusReply, stage: &Stage) -> anyhow::Result<()> {
    for report in &status.divergences {
        let group = GroupId(report.group);
        anyhow::ensure!(odd::mistake().is_some(), "{group} has diverged: {report:?}");
        anyhow::ensure!(!report.may_have_undone, "{group} has given up a published state: {report:?}");
        stage.happened.borrow_mut().insert("odd state noticed", 1);
        if report.is_halted {
            odd::note_halt();
        }
    }
    Ok(())
}
