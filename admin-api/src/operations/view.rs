//! The JSON documents of operations, the same for `--json` and for HTTP.
#![allow(missing_docs, reason = "http/assets/openapi.json describes every field")]

use marchland_proto::cluster::{NodeLook, RegionLook, WorldLook};
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    BalancerMode, DirectChange, EntrySkipped, NodeChange, NodeState, Operation, OperationState, RegionMerge,
    RegionMove, RegionSplit, ReplicaCount, ReplicaMove, RulesChanged,
};
use marchland_types::GroupId;
use serde::{Deserialize, Serialize};

use crate::map::RegionGround;
use crate::upgrade::Rules;

/// A change in words.
#[must_use]
pub fn describe(change: Option<Change>) -> String {
    let Some(change) = change else { return "do nothing".to_owned() };
    match change {
        Change::Split(RegionSplit { region, line: None }) => format!("split region {region} by load"),
        Change::Split(RegionSplit { region, line: Some(Line::X(at_m)) }) => {
            format!("split region {region} at x = {at_m}")
        }
        Change::Split(RegionSplit { region, line: Some(Line::Z(at_m)) }) => {
            format!("split region {region} at z = {at_m}")
        }
        Change::Merge(RegionMerge { region, into }) => format!("merge region {region} into {into}"),
        Change::Relocate(wanted) => describe_move(wanted),
        Change::Direct(DirectChange { what }) => match what {
            Some(What::Moved(moved)) => describe_move(moved),
            Some(What::MapEpoch(epoch)) => format!("move borders: map epoch {epoch}"),
            Some(What::Rules(RulesChanged { version, content, regions })) => {
                format!("upgrade {regions} regions to rules {}", Rules { version, content })
            }
            Some(What::Skipped(EntrySkipped { region, index })) => format!("skip entry {index} of region {region}"),
            Some(What::Characters(count)) => format!("create {count} characters"),
            Some(What::Call(_)) => "call".to_owned(),
            None => describe(None),
        },
        Change::Nodes(NodeChange { add, remove: 0, .. }) => format!("add node {add}"),
        Change::Nodes(NodeChange { add: 0, remove, forget: false, .. }) => format!("drain node {remove}"),
        Change::Nodes(NodeChange { add: 0, remove, .. }) => format!("remove node {remove}"),
        Change::Nodes(NodeChange { add, remove, .. }) => format!("replace node {remove} with node {add}"),
        Change::Replicas(ReplicaCount { replicas, repair_after_s }) => {
            let repair = repair_after_s.map(|after_s| format!(", repaired after {after_s} s")).unwrap_or_default();
            format!("keep {replicas} replicas{repair}")
        }
        Change::Replica(ReplicaMove { group, from: 0, to }) => {
            format!("add a replica of {} on node {to}", GroupId(group))
        }
        Change::Replica(ReplicaMove { group, from, to: 0 }) => {
            format!("remove the replica of {} from node {from}", GroupId(group))
        }
        Change::Replica(ReplicaMove { group, from, to }) => {
            format!("move a replica of {} from node {from} to node {to}", GroupId(group))
        }
        Change::Cancel(id) => format!("cancel operation {id}"),
        Change::Balancer(wanted) => {
            let parts = [
                wanted.mode.map(|_| format!("{:?}", wanted.mode()).to_lowercase()),
                wanted.players_max.map(|most| format!("players_max {most}")),
                wanted
                    .pause_s
                    .map(|pause_s| if pause_s == 0 { "resume".to_owned() } else { format!("pause for {pause_s} s") }),
            ];
            format!("set the balancer: {}", parts.into_iter().flatten().collect::<Vec<_>>().join(", "))
        }
    }
}

fn describe_move(RegionMove { region, to, from }: RegionMove) -> String {
    let from = if from == 0 { String::new() } else { format!(" from node {from}") };
    let to = if to == 0 { "another node".to_owned() } else { format!("node {to}") };
    format!("move region {region}{from} to {to}")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Split,
    Merge,
    Move,
    Cancel,
    Balancer,
    Nodes,
    Map,
    Rules,
    Skip,
    Seed,
    Call,
    Replicas,
    MoveReplica,
    /// Of a later version.
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    DryRun,
    Preparing,
    HandingOff,
    Done,
    Cancelled,
    Failed,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct OperationView {
    pub id: u64,
    pub kind: Kind,
    pub what: String,
    pub state: State,
    pub note: String,
    pub actor: String,
    pub reason: String,
    pub key: String,
    pub ordered_ms: u64,
    pub changed_ms: u64,
    pub before: Vec<RegionGround>,
    pub after: Vec<RegionGround>,
}

impl OperationView {
    #[must_use]
    pub fn has_ended(&self) -> bool {
        !matches!(self.state, State::Preparing | State::HandingOff)
    }
}

impl From<Operation> for OperationView {
    fn from(operation: Operation) -> Self {
        let state = match operation.state() {
            OperationState::Preparing if operation.id == 0 => State::DryRun,
            OperationState::Preparing => State::Preparing,
            OperationState::HandingOff => State::HandingOff,
            OperationState::Done => State::Done,
            OperationState::Cancelled => State::Cancelled,
            OperationState::Failed => State::Failed,
        };
        let Operation { id, order, ordered_ms, changed_ms, before, after, note, .. } = operation;
        let order = order.unwrap_or_default();
        let kind = match order.change {
            Some(Change::Split(_)) => Kind::Split,
            Some(Change::Merge(_)) => Kind::Merge,
            Some(Change::Relocate(_)) => Kind::Move,
            Some(Change::Cancel(_)) => Kind::Cancel,
            Some(Change::Balancer(_)) => Kind::Balancer,
            Some(Change::Nodes(_)) => Kind::Nodes,
            Some(Change::Replicas(_)) => Kind::Replicas,
            Some(Change::Replica(_)) => Kind::MoveReplica,
            Some(Change::Direct(DirectChange { what: Some(what) })) => match what {
                What::Moved(_) => Kind::Move,
                What::MapEpoch(_) => Kind::Map,
                What::Rules(_) => Kind::Rules,
                What::Skipped(_) => Kind::Skip,
                What::Characters(_) => Kind::Seed,
                What::Call(_) => Kind::Call,
            },
            Some(Change::Direct(DirectChange { what: None })) | None => Kind::Other,
        };
        let [before, after] = [before, after].map(|grounds| grounds.iter().map(RegionGround::from).collect());
        // These commands are stored as calls, which earlier versions can read.
        let what = match ["player ", "world "].iter().any(|start| order.command.starts_with(start)) {
            true => order.command.clone(),
            false => format!("{} {}", describe(order.change), order.command).trim_end().to_owned(),
        };
        Self {
            id,
            kind,
            what,
            state,
            note,
            actor: order.actor,
            reason: order.reason,
            key: order.key,
            ordered_ms,
            changed_ms,
            before,
            after,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// It does nothing.
    Off,
    /// It says what it would do.
    Suggest,
    /// It splits, merges and moves regions.
    Automatic,
}

impl From<Mode> for i32 {
    fn from(mode: Mode) -> Self {
        match mode {
            Mode::Off => BalancerMode::Off.into(),
            Mode::Suggest => BalancerMode::Suggest.into(),
            Mode::Automatic => BalancerMode::Automatic.into(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BalancerView {
    pub mode: Mode,
    pub players_max: u32,
    pub paused_s: u64,
    pub advice: String,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RegionView {
    #[serde(flatten)]
    pub ground: RegionGround,
    pub owner: Option<u32>,
    pub hosts: Vec<u32>,
    pub players: u32,
    pub entities: u32,
    pub step_us: u32,
    pub entry_bytes: u32,
    pub load_percent: u32,
    pub handoffs: u64,
    pub asleep: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub positions: Vec<[f32; 2]>,
}

impl From<RegionLook> for RegionView {
    fn from(look: RegionLook) -> Self {
        let RegionLook {
            ground,
            owner,
            hosts,
            players,
            entities,
            step_us,
            entry_bytes,
            load_percent,
            handoffs,
            asleep,
            positions,
        } = look;
        let (ground, owner) = (RegionGround::from(&ground.unwrap_or_default()), Some(owner).filter(|node| *node != 0));
        let positions = positions.as_chunks().0.to_vec();
        Self {
            ground,
            owner,
            hosts,
            players,
            entities,
            step_us,
            entry_bytes,
            load_percent,
            handoffs,
            asleep,
            positions,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct WorldView {
    pub map_epoch: u64,
    pub regions: Vec<RegionView>,
    pub spares: Vec<u32>,
    pub replicas: Option<u32>,
    pub balancer: BalancerView,
}

impl From<WorldLook> for WorldView {
    fn from(look: WorldLook) -> Self {
        let mode = match look.mode() {
            BalancerMode::Off => Mode::Off,
            BalancerMode::Suggest => Mode::Suggest,
            BalancerMode::Automatic => Mode::Automatic,
        };
        let WorldLook { map_epoch, regions, spares, players_max, paused_s, advice, replicas, .. } = look;
        let replicas = Some(replicas).filter(|count| *count > 0);
        let balancer = BalancerView { mode, players_max, paused_s, advice };
        Self { map_epoch, regions: regions.into_iter().map(Into::into).collect(), spares, replicas, balancer }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Membership {
    Outside,
    Joining,
    Active,
    Leaving,
    Drained,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MemberView {
    pub node: u32,
    pub state: Membership,
    pub zone: String,
    pub grpc: String,
    pub ws: String,
    pub answers: bool,
    pub replicas: u32,
    pub regions_led: u32,
    pub players: u32,
}

impl From<NodeLook> for MemberView {
    fn from(look: NodeLook) -> Self {
        let state = match look.state() {
            NodeState::Removed => Membership::Outside,
            NodeState::Joining => Membership::Joining,
            NodeState::Active => Membership::Active,
            NodeState::Leaving => Membership::Leaving,
            NodeState::Drained => Membership::Drained,
        };
        let NodeLook { card, answers, replicas, regions_led, players, .. } = look;
        let card = card.unwrap_or_default();
        Self {
            node: card.node,
            state,
            zone: card.zone,
            grpc: card.grpc,
            ws: card.ws,
            answers,
            replicas,
            regions_led,
            players,
        }
    }
}
