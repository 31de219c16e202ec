//! Which operations may begin, and what they do to the map. A dry run and the directory's log use the same functions.

use std::mem::take;

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    DirectoryGenesis, DirectoryOperations, GroupCounts, Neighbour, Operation, OperationOrder, OperationState,
    Publication, Publications, Publish, RegionMerge, ReplicaMove, Upgrade,
};
use marchland_types::exact::Exact;
use marchland_types::limits::SIDE_MIN_M;
use marchland_types::limits::{
    GROUNDS_RECORDED_MAX, ORDER_TEXT_MAX_BYTES, SERVICE_GROUPS_MAX, SESSIONS_PER_REGION_MAX,
};
use marchland_types::{GroupId, RegionId, WorldId};

use crate::VAULTS_MAX;
use crate::map::{MapRegion, RegionMap};
use crate::placement::{self, MOVES_MAX, Misplaced};
use crate::roster::{self, Unwise};

/// Raised when orders get a kind or a field. A replica that does not know it would store something else than the
/// others, so a world uses it only once all nodes know it and its [`Key::Upkeep`](crate::Key::Upkeep) says so.
pub const ORDERS_VERSION: u32 = 11;
/// The version of release 0.2.0. Every admitted node knows it, so a directory is raised to it without asking them.
pub const OLDEST_ORDERS_VERSION: u32 = 10;
/// The publications whose files the directory keeps, so that a world can go back to them.
pub const PUBLICATIONS_KEPT: usize = 20;
/// Splits, merges and changes of owner that run at a time.
pub const RUNNING_MAX: usize = 16;
/// How long the directory keeps an operation that a person has ordered: three years.
pub const AUDIT_KEPT_MS: u64 = 1096 * 24 * 3_600_000;
/// The newest operations, which the directory keeps whatever their age or kind.
pub const OPERATIONS_KEPT: u64 = 10_000;
/// Replaces a text of a record that may have players' names, until a later report of its call has the checked text.
pub const UNCHECKED: &str = "<not checked for names>";
/// Regions of a world, including spare ones and those for instances.
pub const REGIONS_MAX: u32 = 4096;
/// Sets of rules that one upgrade replaces. There are several only after unfinished upgrades, or with published rules.
const REPLACED_MAX: usize = 16;
/// Longest pause of the balancer: a week.
pub const PAUSE_MAX_S: u32 = 7 * 24 * 3600;

/// Why an operation does not begin. Each message says what is wrong and what to do.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Objection {
    #[error("the order names no change that this version knows")]
    NoChange,
    #[error("the {0} must be printable text of at most {ORDER_TEXT_MAX_BYTES} bytes")]
    Text(&'static str),
    #[error("a record shows at most {GROUNDS_RECORDED_MAX} regions, and only that of a direct change shows any")]
    Grounds,
    #[error("the map has no region {0}: `region list` shows those that there are")]
    NoRegion(u32),
    #[error("operation {id} is changing region {region}: wait for it with `operation watch {id}`, or cancel it")]
    Busy { region: u32, id: u64 },
    #[error("{RUNNING_MAX} operations are running: wait until one has ended")]
    TooMany,
    #[error("region {0} is too small for this split: both parts must be at least {SIDE_MIN_M} m wide")]
    Small(u32),
    #[error(
        "the line must lie between {from_m} and {to_m}: both parts of region {region} must be at least \
         {SIDE_MIN_M} m wide"
    )]
    Line { region: u32, from_m: f32, to_m: f32 },
    #[error("regions {0} and {1} do not share a whole edge, so together they are no rectangle")]
    NoEdge(u32, u32),
    #[error("operation {0} is not running: `operation show {0}` says how it ended")]
    NotRunning(u64),
    #[error("operation {0} has changed the map and cannot be cancelled: let it end, then order the opposite")]
    TooLate(u64),
    #[error("players_max must be between 2 and {SESSIONS_PER_REGION_MAX}")]
    PlayersMax,
    #[error("a pause lasts at most 7 days: set the mode to off instead")]
    Pause,
    #[error("nodes change only while nothing else does: wait with `operation watch {0}`, or cancel that operation")]
    Exclusive(u64),
    #[error(transparent)]
    Nodes(#[from] Unwise),
    #[error("operation {0} has changed the number of replicas and cannot be cancelled: set the previous number again")]
    CountSet(u64),
    #[error(transparent)]
    Placement(#[from] Misplaced),
    #[error("operation {0} is adding groups, and cannot be cancelled: wait for it with `operation watch {0}`")]
    Growing(u64),
    #[error("the world has {now} {what}: choose {now} to {most}, because groups are never removed and at most double")]
    GroupCount { what: &'static str, now: u32, most: u32 },
    #[error("the world has no {0}, so it cannot get more")]
    NoGroups(&'static str),
    #[error("operation {0} is publishing other rules: wait for it with `operation watch {0}`, and publish again")]
    Publishing(u64),
    #[error("publication {0} was made in the meantime: see `publish --list`, and publish again")]
    Published(u64),
    #[error("operation {0} has published its rules and cannot be cancelled: let it end, then use `publish --back`")]
    InForce(u64),
    #[error("the new rules have {wanted} service groups, but the world must keep its {now}: `world grow` adds groups")]
    ServiceGroups { wanted: u32, now: u32 },
    #[error("operation {0} is upgrading the world: wait for it with `operation watch {0}`, or cancel it")]
    Upgrading(u64),
    #[error("an upgrade names 1 to {REGIONS_MAX} regions, and no other order names any")]
    Regions,
    #[error("an upgrade replaces at most {REPLACED_MAX} sets of rules, and no other order replaces any")]
    Replaced,
    #[error(
        "every node must run this release and respond before the world's first upgrade with it: finish updating the \
         nodes, as `cluster status` shows them"
    )]
    MixedReleases,
}

/// What an operation was ordered to do.
#[must_use]
pub fn change_of(operation: &Operation) -> Option<Change> {
    operation.order.as_ref()?.change
}

/// The replica moves that are under way, by operation.
pub fn running_moves(operations: &DirectoryOperations) -> impl Iterator<Item = (u64, ReplicaMove)> {
    operations.running.iter().filter_map(|running| match change_of(running) {
        Some(Change::Replica(moved)) => Some((running.id, moved)),
        _ => None,
    })
}

/// The running operations other than those that place or add groups or change the rules, which exclude nothing.
pub fn running_reshapes(operations: &DirectoryOperations) -> impl Iterator<Item = &Operation> {
    operations.running.iter().filter(|other| {
        !matches!(
            change_of(other),
            Some(
                Change::Replicas(_) | Change::Replica(_) | Change::Groups(_) | Change::Publish(_) | Change::Upgrade(_)
            )
        )
    })
}

/// The id of the operation that is adding groups.
#[must_use]
pub fn running_growth(operations: &DirectoryOperations) -> Option<u64> {
    operations.running.iter().find(|it| matches!(change_of(it), Some(Change::Groups(_)))).map(|it| it.id)
}

/// The operation that is publishing rules, by its id.
#[must_use]
pub fn running_publish(operations: &DirectoryOperations) -> Option<(u64, Publish)> {
    operations.running.iter().find_map(|running| match change_of(running) {
        Some(Change::Publish(wanted)) => Some((running.id, wanted)),
        _ => None,
    })
}

/// The operation that is upgrading the world.
#[must_use]
pub fn running_upgrade(operations: &DirectoryOperations) -> Option<(&Operation, Upgrade)> {
    operations.running.iter().find_map(|running| match change_of(running) {
        Some(Change::Upgrade(wanted)) => Some((running, wanted)),
        _ => None,
    })
}

/// Appends a publication with the next number, and forgets the oldest beyond [`PUBLICATIONS_KEPT`].
pub fn add_publication(operations: &mut DirectoryOperations, all: &mut Publications, publication: Publication) {
    operations.published += 1;
    all.kept.push(Publication { number: operations.published, ..publication });
    all.kept.drain(..all.kept.len().saturating_sub(PUBLICATIONS_KEPT));
}

fn check_no_upgrade(operations: &DirectoryOperations) -> Result<(), Objection> {
    match running_upgrade(operations) {
        Some((running, _)) => Err(Objection::Upgrading(running.id)),
        None => Ok(()),
    }
}

fn check_publish(operations: &DirectoryOperations, wanted: Publish) -> Result<(), Objection> {
    check_no_upgrade(operations)?;
    if let Some((id, _)) = running_publish(operations) {
        return Err(Objection::Publishing(id));
    }
    if wanted.after != operations.published {
        return Err(Objection::Published(operations.published));
    }
    check_service_groups(operations, wanted.service_groups)
}

/// Rules without services have no groups. The stored keys wait for later rules.
pub fn check_service_groups(operations: &DirectoryOperations, wanted: u32) -> Result<(), Objection> {
    match operations.services.map(|setup| setup.first_groups()) {
        Some(now) if wanted != 0 && wanted != now => Err(Objection::ServiceGroups { wanted, now }),
        Some(_) | None => Ok(()),
    }
}

/// The vaults, and the service groups that have their keys.
#[must_use]
pub fn group_counts(world: &DirectoryGenesis, operations: &DirectoryOperations) -> GroupCounts {
    GroupCounts {
        service_groups: operations.services.unwrap_or_default().layout().count(),
        vaults: world.vaults.max(operations.vaults),
    }
}

/// Groups cannot be removed, so one mistyped number must not create dozens.
pub fn check_groups(now: GroupCounts, wanted: GroupCounts) -> Result<(), Objection> {
    let check = |what, now: u32, wanted: u32, limit: u32| match limit.min(2 * now) {
        most if wanted == 0 || (now..=most).contains(&wanted) => Ok(()),
        0 => Err(Objection::NoGroups(what)),
        most => Err(Objection::GroupCount { what, now, most }),
    };
    check("service groups", now.service_groups, wanted.service_groups, SERVICE_GROUPS_MAX)?;
    check("vaults", now.vaults, wanted.vaults, VAULTS_MAX)
}

/// The group to add now. `None` while a service group waits for its keys, and when the world has enough.
#[must_use]
pub fn next_group(world: &DirectoryGenesis, all: &DirectoryOperations, wanted: GroupCounts) -> Option<GroupId> {
    let GroupCounts { service_groups, vaults } = group_counts(world, all);
    let world = WorldId(world.world);
    let can_split = all.services.is_some_and(|setup| !setup.is_splitting) && service_groups < wanted.service_groups;
    let vault = (vaults < wanted.vaults).then(|| GroupId::vault(world, vaults + 1));
    vault.or(can_split.then(|| GroupId::service(world, service_groups + 1)))
}

fn check_replica_move(operations: &DirectoryOperations, wanted: ReplicaMove) -> Result<(), Misplaced> {
    let (table, nodes) = operations.placement.as_ref().zip(operations.roster.as_ref()).ok_or(Misplaced::NotPlaced)?;
    if let Some((id, _)) = running_moves(operations).find(|(_, other)| other.group == wanted.group) {
        return Err(Misplaced::Moving(GroupId(wanted.group), id));
    }
    if running_moves(operations).count() >= MOVES_MAX {
        return Err(Misplaced::TooMany);
    }
    placement::check_move(table, nodes, wanted)
}

/// Whether an operation changes a region. No other one may meanwhile.
#[must_use]
pub fn holds(operation: &Operation, region: u32) -> bool {
    operation.spare == region || operation.before.iter().any(|ground| ground.region == region)
}

/// Checks what an order says apart from the world, so that nothing large enters the log.
pub fn check_size(order: &OperationOrder) -> Result<(), Objection> {
    let grounds_max = if matches!(order.change, Some(Change::Direct(_))) { GROUNDS_RECORDED_MAX } else { 0 };
    if order.before.len().max(order.after.len()) > grounds_max {
        return Err(Objection::Grounds);
    }
    let is_upgrade = matches!(order.change, Some(Change::Upgrade(_)));
    let regions = if is_upgrade { 1..=REGIONS_MAX as usize } else { 0..=0 };
    if !regions.contains(&order.regions.len()) {
        return Err(Objection::Regions);
    }
    let replaced_max = if is_upgrade { REPLACED_MAX } else { 0 };
    if order.replaced.len() > replaced_max {
        return Err(Objection::Replaced);
    }
    let is_bad = |text: &str| text.len() > ORDER_TEXT_MAX_BYTES || text.contains(char::is_control);
    if order.progress.as_ref().is_some_and(|progress| is_bad(&progress.note)) {
        return Err(Objection::Text("note"));
    }
    let texts = [
        ("key", &order.key),
        ("operator's name", &order.actor),
        ("reason", &order.reason),
        ("command", &order.command),
    ];
    texts.into_iter().find(|(_, text)| is_bad(text)).map_or(Ok(()), |(name, _)| Err(Objection::Text(name)))
}

/// The operation that an order would begin, without id and times.
pub fn preview(
    map: &RegionMap,
    operations: &DirectoryOperations,
    mut order: OperationOrder,
) -> Result<Operation, Objection> {
    check_size(&order)?;
    let change = order.change.ok_or(Objection::NoChange)?;
    let is_of_nodes = |change| matches!(change, Some(Change::Nodes(_)));
    // A region that a split makes meanwhile could begin with a node that has left all others.
    if !matches!(
        change,
        Change::Cancel(_)
            | Change::Balancer(_)
            | Change::Direct(_)
            | Change::Replica(_)
            | Change::Publish(_)
            | Change::Upgrade(_)
    ) && let Some(other) =
        running_reshapes(operations).find(|other| is_of_nodes(Some(change)) || is_of_nodes(change_of(other)))
    {
        return Err(Objection::Exclusive(other.id));
    }
    let regions = match change {
        Change::Direct(_) => {
            let (before, after) = (take(&mut order.before), take(&mut order.after));
            return Ok(Operation { order: Some(order), before, after, ..Operation::default() });
        }
        Change::Nodes(wanted) => roster::begin(operations.roster.as_ref(), &order.known, wanted).map(|_| Vec::new())?,
        Change::Replicas(wanted) => {
            let nodes = operations.roster.as_ref().map_or(&order.known, |roster| &roster.nodes);
            placement::check_count(wanted, roster::active(nodes).len()).map(|()| Vec::new())?
        }
        Change::Replica(wanted) => check_replica_move(operations, wanted).map(|()| Vec::new())?,
        Change::Groups(_) => running_growth(operations).map_or(Ok(Vec::new()), |id| Err(Objection::Growing(id)))?,
        Change::Publish(wanted) => check_publish(operations, wanted).map(|()| Vec::new())?,
        // No other operation excludes it, because that one may be waiting for a region that needs the new rules.
        Change::Upgrade(_) => check_no_upgrade(operations).map(|()| Vec::new())?,
        Change::Cancel(id) if running_growth(operations) == Some(id) => return Err(Objection::Growing(id)),
        Change::Split(split) => vec![split.region],
        Change::Merge(merge) => vec![merge.region, merge.into],
        Change::Relocate(relocate) => vec![relocate.region],
        Change::Cancel(id) => match operations.running.iter().find(|running| running.id == id) {
            None => return Err(Objection::NotRunning(id)),
            Some(other) if other.state() == OperationState::Preparing || is_of_nodes(change_of(other)) => Vec::new(),
            Some(other) if matches!(change_of(other), Some(Change::Upgrade(_))) => Vec::new(),
            Some(other) if matches!(change_of(other), Some(Change::Replicas(_))) => {
                return Err(Objection::CountSet(id));
            }
            Some(other) if matches!(change_of(other), Some(Change::Publish(_))) => return Err(Objection::InForce(id)),
            Some(_) => return Err(Objection::TooLate(id)),
        },
        Change::Balancer(wanted) => {
            if wanted.players_max.is_some_and(|most| !(2..=SESSIONS_PER_REGION_MAX).contains(&(most as usize))) {
                return Err(Objection::PlayersMax);
            }
            if wanted.pause_s() > PAUSE_MAX_S {
                return Err(Objection::Pause);
            }
            Vec::new()
        }
    };
    for region in regions.into_iter().filter(|region| *region != 0) {
        if let Some(other) = operations.running.iter().find(|running| holds(running, region)) {
            return Err(Objection::Busy { region, id: other.id });
        }
        if running_reshapes(operations).count() >= RUNNING_MAX {
            return Err(Objection::TooMany);
        }
    }
    let [before, after] = grounds(map, change, 0)?;
    Ok(Operation { order: Some(order), before, after, ..Operation::default() })
}

/// The regions that a change is about, before and after it. A split gives ground to `spare`.
pub fn grounds(map: &RegionMap, change: Change, spare: u32) -> Result<[Vec<Neighbour>; 2], Objection> {
    let find = |region| map.region(RegionId(region)).copied().ok_or(Objection::NoRegion(region));
    let (before, after) = match change {
        Change::Split(split) => {
            let whole = find(split.region)?;
            (vec![whole], halves(whole, split.line.ok_or(Objection::Small(split.region))?, RegionId(spare))?.to_vec())
        }
        Change::Merge(RegionMerge { region, into }) => {
            let (gone, kept) = (find(region)?, find(into)?);
            (vec![gone, kept], vec![joined(&kept, &gone).ok_or(Objection::NoEdge(region, into))?])
        }
        Change::Relocate(relocate) => (vec![find(relocate.region)?], vec![find(relocate.region)?]),
        Change::Cancel(_)
        | Change::Balancer(_)
        | Change::Nodes(_)
        | Change::Direct(_)
        | Change::Groups(_)
        | Change::Publish(_)
        | Change::Upgrade(_)
        | Change::Replicas(_)
        | Change::Replica(_) => (Vec::new(), Vec::new()),
    };
    Ok([before, after].map(|regions| regions.iter().map(MapRegion::record).collect()))
}

/// The first and the last place along an axis at which a region may be split.
pub(crate) fn room(region: &MapRegion, axis: usize) -> Option<[f32; 2]> {
    Some([region.min_m[axis] + SIDE_MIN_M, region.max_m[axis] - SIDE_MIN_M]).filter(|[from_m, to_m]| from_m <= to_m)
}

fn halves(whole: MapRegion, line: Line, spare: RegionId) -> Result<[MapRegion; 2], Objection> {
    let (axis, at_m) = match line {
        Line::X(at_m) => (0, at_m),
        Line::Z(at_m) => (1, at_m),
    };
    let [from_m, to_m] = room(&whole, axis).ok_or(Objection::Small(whole.region.0))?;
    if !(from_m..=to_m).contains(&at_m) {
        return Err(Objection::Line { region: whole.region.0, from_m, to_m });
    }
    let (mut kept, mut given) =
        (whole, MapRegion { region: spare, group: GroupId::region(whole.group.world(), spare), ..whole });
    (kept.max_m[axis], given.min_m[axis]) = (at_m, at_m);
    Ok([kept, given])
}

/// `kept` with the ground of both, if they share a whole edge.
#[must_use]
pub fn joined(kept: &MapRegion, gone: &MapRegion) -> Option<MapRegion> {
    let touch = |axis: usize| kept.max_m[axis] == gone.min_m[axis] || gone.max_m[axis] == kept.min_m[axis];
    let align = |axis: usize| (kept.min_m[axis], kept.max_m[axis]) == (gone.min_m[axis], gone.max_m[axis]);
    (0..2).any(|axis| touch(axis) && align(1 - axis)).then(|| MapRegion {
        min_m: [0, 1].map(|axis| kept.min_m[axis].exact_min(gone.min_m[axis])),
        max_m: [0, 1].map(|axis| kept.max_m[axis].exact_max(gone.max_m[axis])),
        ..*kept
    })
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::DirectChange;
    use marchland_proto::storage::direct_change::What;
    use prost::Message as _;

    use super::*;

    #[test]
    fn a_stored_order_of_version_2_is_read_whole() {
        let stored = b"\x12\x03ada\x62\x09\x31\x07\0\0\0\0\0\0\0\x78\x02\x82\x01\x0bpurse.grant";
        let order = OperationOrder::decode(&stored[..]).unwrap();
        assert_eq!(order.change, Some(Change::Direct(DirectChange { what: Some(What::Call(7)) })));
        assert_eq!(order.command, "purse.grant");
        assert_eq!(order.encode_to_vec(), stored);
    }
}
