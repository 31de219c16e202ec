//! The JSON documents of operations, the same for `--json` and for HTTP.
#![allow(missing_docs, reason = "the remaining names explain themselves")]

use marchland_proto::cluster::{NodeLook, OperateReply, RegionLook, WorldLook};
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    BalancerMode, CallStage, DirectChange, DirectoryCharacter, EntrySkipped, GroupCounts, NodeChange, NodeState,
    Operation, OperationState, RegionMerge, RegionMove, RegionSplit, ReplicaCount, ReplicaMove, RulesChanged,
};
use marchland_types::GroupId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::audit::calls::stage_of;
use crate::audit::subjects::{LOOKUP, TASK, is_lookup, mentioned_characters, target_account, with_names};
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
        Change::Groups(wanted) => {
            let counts = [(wanted.service_groups, "service groups"), (wanted.vaults, "vaults")];
            let parts = counts.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}"));
            format!("grow to {}", Vec::from_iter(parts).join(" and "))
        }
        Change::Publish(wanted) => format!("publish rules {}", Rules::from(wanted.version.unwrap_or_default())),
        Change::Upgrade(wanted) => {
            format!("upgrade to rules {} and behaviour {}", Rules::from(wanted), wanted.behaviour)
        }
        Change::Cancel(id) => format!("cancel operation {id}"),
        Change::Balancer(wanted) => {
            let parts = [
                wanted.mode.map(|_| format!("{:?}", wanted.mode()).to_lowercase()),
                wanted.players_max.map(|most| format!("players_max {most}")),
                wanted.merges_grid.map(|merges| format!("merge_grid {merges}")),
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

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[schemars(rename = "OperationKind")]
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
    Groups,
    Backup,
    Verify,
    /// Of a later version.
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "OperationState")]
#[serde(rename_all = "snake_case")]
pub enum State {
    DryRun,
    Preparing,
    HandingOff,
    Done,
    Cancelled,
    Failed,
    /// A call, a backup or `verify` has no result yet.
    Running,
    /// A call waits for its character to sign in.
    Queued,
    /// The result of a call is lost. It may have taken effect.
    Unconfirmed,
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Operation")]
pub struct OperationView {
    /// 0 for a dry run.
    pub id: u64,
    pub kind: Kind,
    /// A description of the change, with ids for players.
    pub what: String,
    /// The same with their present names.
    pub text: String,
    /// It has only read something.
    pub lookup: bool,
    /// The characters that it names, unless they are erased.
    pub characters: Vec<CharacterView>,
    pub state: State,
    /// What the operation is waiting for, or its outcome.
    pub note: String,
    /// An operator, `balancer` or `planner`.
    pub actor: String,
    /// As given in the request.
    pub reason: String,
    /// The same with players' present names.
    pub reason_text: String,
    /// As given in the request.
    pub key: String,
    /// Unix time of the request.
    pub ordered_ms: u64,
    /// Unix time of the last step.
    pub changed_ms: u64,
    /// The regions before the change.
    pub before: Vec<RegionGround>,
    /// The regions after the change.
    pub after: Vec<RegionGround>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "NamedCharacter")]
pub struct CharacterView {
    pub id: u64,
    pub name: String,
}

impl OperationView {
    /// The operations of a reply, with the names that it has.
    #[must_use]
    pub fn all(reply: OperateReply) -> Vec<Self> {
        reply.operations.into_iter().map(|operation| Self::new(operation, &reply.characters)).collect()
    }

    #[must_use]
    pub fn has_ended(&self) -> bool {
        !matches!(self.state, State::Preparing | State::HandingOff | State::Running)
    }

    fn new(operation: Operation, names: &[DirectoryCharacter]) -> Self {
        let state = match operation.state() {
            OperationState::Preparing if operation.id == 0 => State::DryRun,
            OperationState::Preparing => State::Preparing,
            OperationState::HandingOff => State::HandingOff,
            OperationState::Done => match operation.order.as_ref().map_or(CallStage::Done, stage_of) {
                CallStage::Done => State::Done,
                CallStage::Running => State::Running,
                CallStage::Queued => State::Queued,
                CallStage::Cancelled => State::Cancelled,
                CallStage::Failed | CallStage::Refused => State::Failed,
                CallStage::Unknown => State::Unconfirmed,
            },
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
            Some(Change::Groups(_)) => Kind::Groups,
            Some(Change::Publish(_) | Change::Upgrade(_)) => Kind::Rules,
            Some(Change::Replicas(_)) => Kind::Replicas,
            Some(Change::Replica(_)) => Kind::MoveReplica,
            Some(Change::Direct(DirectChange { what: Some(what) })) => match what {
                What::Moved(_) => Kind::Move,
                What::MapEpoch(_) => Kind::Map,
                What::Rules(_) => Kind::Rules,
                What::Skipped(_) => Kind::Skip,
                What::Characters(_) => Kind::Seed,
                What::Call(_) => match order.command.strip_prefix(TASK) {
                    Some("backup") => Kind::Backup,
                    Some("verify") => Kind::Verify,
                    Some(_) | None => Kind::Call,
                },
            },
            Some(Change::Direct(DirectChange { what: None })) | None => Kind::Other,
        };
        let [before, after] = [before, after].map(|grounds| grounds.iter().map(RegionGround::from).collect());
        // These commands are stored as calls.
        let what = if let Some(own) = [LOOKUP, TASK].iter().find_map(|start| order.command.strip_prefix(start)) {
            own.to_owned()
        } else if ["player ", "world "].iter().any(|start| order.command.starts_with(start)) {
            order.command.clone()
        } else {
            format!("{} {}", describe(order.change), order.command).trim_end().to_owned()
        };
        let notes = [order.progress.as_ref().map_or("", |progress| progress.note.as_str()), note.as_str()];
        let note = Vec::from_iter(notes.into_iter().filter(|note| !note.is_empty())).join("; ");
        let (ids, account) = (Vec::from_iter(mentioned_characters(&order)), target_account(&order));
        let named = names.iter().filter(|it| ids.contains(&it.character) || account.as_ref() == Some(&it.account));
        Self {
            id,
            kind,
            text: with_names(&what, names),
            what,
            lookup: is_lookup(&order),
            characters: named.map(|it| CharacterView { id: it.character, name: it.name.clone() }).collect(),
            state,
            note: with_names(&note, names),
            reason_text: with_names(&order.reason, names),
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

impl From<Operation> for OperationView {
    fn from(operation: Operation) -> Self {
        Self::new(operation, &[])
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum, JsonSchema)]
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

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Balancer")]
pub struct BalancerView {
    pub mode: Mode,
    /// Player count at 100% load.
    pub players_max: u32,
    /// Seconds until the pause ends.
    pub paused_s: u64,
    /// The balancer's next action, or why it is idle.
    pub advice: String,
    /// It also merges quiet regions that it has not split.
    pub merge_grid: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Region")]
pub struct RegionView {
    #[serde(flatten)]
    pub ground: RegionGround,
    /// The node that owns the region.
    pub owner: Option<u32>,
    /// Nodes with a replica.
    pub hosts: Vec<u32>,
    /// Connected players.
    pub players: u32,
    /// Includes players.
    pub entities: u32,
    /// Average time to apply a tick.
    pub step_us: u32,
    /// Average size of a tick's log entry.
    pub entry_bytes: u32,
    /// The balancer splits above 100.
    pub load_percent: u32,
    /// Since this node started.
    pub handoffs: u64,
    /// True if the region is not ticking.
    pub asleep: bool,
    /// Positions (east, south) of up to 1,024 players.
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

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "World")]
pub struct WorldView {
    /// Incremented by every map change.
    pub map_epoch: u64,
    /// Regions that have an area.
    pub regions: Vec<RegionView>,
    /// Regions with no area.
    pub spares: Vec<u32>,
    /// Null if every node hosts every group.
    pub replicas: Option<u32>,
    pub balancer: BalancerView,
    /// Those that have their keys.
    pub service_groups: u32,
    /// The groups that store offline characters.
    pub vaults: u32,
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
        let balancer = BalancerView { mode, players_max, paused_s, advice, merge_grid: look.merges_grid };
        let GroupCounts { service_groups, vaults } = look.groups.unwrap_or_default();
        Self {
            map_epoch,
            regions: regions.into_iter().map(Into::into).collect(),
            spares,
            replicas,
            balancer,
            service_groups,
            vaults,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Membership {
    Outside,
    Joining,
    Active,
    Leaving,
    Drained,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Node")]
pub struct MemberView {
    /// The node number.
    pub node: u32,
    pub state: Membership,
    /// Empty if the node has no zone.
    pub zone: String,
    /// Its cluster address.
    pub grpc: String,
    /// Its address for players.
    pub ws: String,
    /// Whether the node responded. If not, the counts are 0.
    pub answers: bool,
    /// Of regions and vaults.
    pub replicas: u32,
    /// Includes spare regions.
    pub regions_led: u32,
    /// Players connected to its edge.
    pub players: u32,
}

impl From<NodeState> for Membership {
    fn from(state: NodeState) -> Self {
        match state {
            NodeState::Removed => Self::Outside,
            NodeState::Joining => Self::Joining,
            NodeState::Active => Self::Active,
            NodeState::Leaving => Self::Leaving,
            NodeState::Drained => Self::Drained,
        }
    }
}

impl From<NodeLook> for MemberView {
    fn from(look: NodeLook) -> Self {
        let state = look.state().into();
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
