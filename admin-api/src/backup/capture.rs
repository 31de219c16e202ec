//! Reads every group's state at one cut.
//!
//! ```text
//! ask for directory and vaults ─▶ take the cut ─▶ ask every replica for its hash ─▶ read the regions ─▶ the rest
//! ```
//!
//! Built-in accounts are read last, so that every character in the backup has its account. If the realm is down, the
//! backup is made without them.
//!
//! The hash of what was read must be the majority's. Groups are read one after the other, because writing blocks this
//! thread.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::try_join_all;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::cluster::{Changes, GroupStatus, InspectRequest, StatusReply};
use marchland_proto::role::ReplicaRole;
use marchland_types::{GroupId, GroupKind, NodeId};
use tokio::time::{Instant, timeout};

use super::draft::{draft_from, statuses};
use super::{BackupError, Chain, FORMAT, GroupState, Manifest, Member, Origin, TRY_FOR, Writer};
use crate::Pieces;
use crate::client::{AdminCluster, AdminNode};
use crate::verify::{
    Counting, GroupAnswers, Survey, VerifyError, judge_with_goods, look_at_all, majority, next_cut, no_new_region,
    survey, take_everywhere,
};

/// Each try uses another node, which waits for an election in the realm.
const ACCOUNT_TRIES: usize = 3;
/// Longer than a node waits for the cut.
const PIECE_WITHIN: Duration = Duration::from_secs(40);

/// Whether a node's replica of a group can take part. One that cannot is treated as if its node were down.
fn has_state(node: &StatusReply, group: GroupId) -> bool {
    // A diverged replica stays, so that the verdict reports it.
    let applies = |own: &GroupStatus| own.diverged || (own.fault.is_empty() && !own.has_role(ReplicaRole::Rebuilding));
    node.groups.iter().any(|own| own.group == group.0 && !own.awaits_rules && applies(own))
}

/// Leaves out the replicas that have no state, or whose node could not restore it.
fn keep_readable(found: &mut Survey<'_>, statuses: &[StatusReply]) -> Result<(), BackupError> {
    let replicas = || statuses.iter().flat_map(|node| &node.groups);
    let is_region = |it: &&GroupStatus| GroupId(it.group).kind() == Some(GroupKind::Region);
    let in_use = Vec::from_iter(replicas().filter(is_region).filter(|it| it.owner).filter_map(|it| it.rules));
    let outgrown = statuses.iter().filter(|node| node.groups.iter().any(|replica| replica.outgrown));
    let outgrown = Vec::from_iter(outgrown.filter_map(|node| node.rules));
    // After a publish, a region may still run rules that are no longer those of any node.
    let is_of_a_node =
        |rules: &&_| statuses.iter().any(|node| [node.rules, node.former_rules].contains(&Some(**rules)));
    let newest = in_use.iter().filter(is_of_a_node).max_by_key(|rules| !outgrown.contains(rules));
    // The directory comes with its node's `[world]` section, which must be that of the build that can restore it.
    let has_rules = |node: &StatusReply| {
        node.rules.zip(newest).is_none_or(|(own, newest)| own == *newest || node.former_rules == Some(*newest))
    };
    for (id, group) in &mut found.groups {
        let is_readable = |node| has_state(node, *id) && (id.kind() != Some(GroupKind::Directory) || has_rules(node));
        group.replicas.retain(|replica| statuses.iter().any(|node| node.node == replica.node().0 && is_readable(node)));
        if group.replicas.is_empty() {
            let is_upgrading = replicas().any(|replica| replica.awaits_rules);
            return Err(if is_upgrading {
                BackupError::MixedRules
            } else {
                VerifyError::NoOwner { group: *id }.into()
            });
        }
    }
    Ok(())
}

/// The nodes that have replicas, whether they respond or not.
fn members(found: &Survey<'_>, said: &[StatusReply]) -> Vec<Member> {
    let nodes: BTreeSet<_> = found.groups.values().flat_map(|group| &group.replicas).map(|id| id.node()).collect();
    let member = |node: NodeId| {
        let advertised = |status: &StatusReply| {
            status.cards.iter().find(|card| card.node == node.0).map(|card| (status.node == node.0, card.grpc.clone()))
        };
        let grpc = said.iter().filter_map(advertised).max().map(|(_, grpc)| grpc);
        let grpc = grpc.or_else(|| Some(found.nodes.get(&node)?.address().to_owned()));
        Member { node: node.0, grpc: grpc.unwrap_or_default() }
    };
    nodes.into_iter().map(member).collect()
}

/// Returns the manifest, and the size of its chunks. `turn` counts the attempts on which a group could not be read.
pub(super) async fn attempt(
    cluster: &AdminCluster,
    writer: &mut Writer<'_>,
    turn: usize,
    elapsed: Duration,
) -> Result<(Manifest, u64), BackupError> {
    // A backup is most wanted when a node has failed. If all have, the survey says why.
    let responding = statuses(cluster).await;
    let asked = Instant::now();
    let mut there = cluster.clone();
    if !responding.is_empty() {
        there.nodes = responding.iter().map(|(node, _)| (*node).clone()).collect();
    }
    let mut found = survey(&there).await?;
    let mut draft = draft_from(cluster, &responding).await?;
    let said = Vec::from_iter(responding.into_iter().map(|(_, status)| status));
    draft.members = members(&found, &said);
    keep_readable(&mut found, &said)?;
    writer.prepare(&draft, elapsed)?;
    // Checking the previous backup can take minutes.
    let taken_ms = draft.taken_ms + asked.elapsed().as_millis() as u64;
    // A census of all characters and goods would cost as much as reading the whole world.
    let is_by_node = writer.origin != Origin::Command;
    found.hash_only = is_by_node;
    // One failure is usually a node that has stopped, or another tool's cut. After two, the deltas may be the cause.
    let parent = if turn < 2 { writer.base().cloned().unwrap_or_default() } else { Manifest::default() };
    let before = |group| parent.groups.iter().find(|state| state.id() == group);

    let cut = next_cut(&found).await?;
    let ask = async |group: GroupId| {
        let since = is_by_node.then(|| before(group).map_or(0, |_| parent.cut));
        let request = InspectRequest { group: group.0, cut: cut.0, since, hash_only: false };
        reader(&found, group, turn).read_cut(request).await.map_err(VerifyError::from)
    };
    let (regions, keyed): (Vec<GroupId>, _) =
        found.groups.keys().partition(|group| group.kind() == Some(GroupKind::Region));
    let streams = try_join_all(keyed.iter().map(|group| ask(*group))).await?;
    let counting = if is_by_node { Counting::default() } else { Counting::begin(&found, cut).await? };
    take_everywhere(&found, cut).await?;
    let (answers, goods) = counting.finish(&found, cut, look_at_all(&found, cut, Instant::now() + TRY_FOR)).await?;
    no_new_region(&there, &found).await?;
    let (mut groups, mut world) = (Vec::new(), String::new());
    // Regions first, because they keep only their last few cuts.
    for group in regions {
        groups.push(receive(writer, group, ask(group).await?, None).await?.state);
    }
    for (at, (group, pieces)) in keyed.into_iter().zip(streams).enumerate() {
        let received = receive(writer, group, pieces, before(group)).await?;
        groups.insert(at, received.state);
        world += &received.world;
    }
    let agreed: BTreeMap<_, _> =
        answers.iter().filter_map(|answer| Some((answer.group, majority(&answer.replicas)?))).collect();
    for state in &mut groups {
        let right = agreed.get(&state.id()).filter(|right| state.has_hash(right.state_hash));
        state.index =
            right.ok_or_else(|| BackupError::Group(state.id(), "its hash differs from the majority's".into()))?.index;
    }
    let report = judge_with_goods(&answers, &goods);
    let characters = report.characters + agreed.values().map(|state| state.held).sum::<u64>();
    let sound = if is_by_node { answers.iter().all(has_one_hash) } else { report.sound() };
    let (accounts, lacks_accounts) = match accounts(writer, &found, &said, &parent).await {
        Err(BackupError::Group(_, why)) => (None, said.iter().any(StatusReply::built_in_accounts).then_some(why)),
        read => (read?, None),
    };
    let (account_baseline, account_bytes) =
        accounts.as_ref().map_or((0, 0), |it| (it.changes.baseline, it.state.bytes));
    let (accounts, account_chunks) = accounts
        .map(|Received { state, .. }| (state.hash(), [state.chunks, state.deltas].concat()))
        .unwrap_or_default();
    let Chain { length, began_ms, .. } = parent.chain.unwrap_or(Chain { began_ms: taken_ms, ..Chain::default() });
    let bytes = account_bytes + groups.iter().map(|state| state.bytes).sum::<u64>();
    let manifest = Manifest {
        format: FORMAT,
        accounts: if account_chunks.is_empty() { None } else { accounts },
        account_chunks,
        lacks_accounts,
        other_worlds: said.iter().flat_map(|node| node.other_worlds.clone()).collect(),
        taken_ms,
        cut: cut.0,
        characters,
        sound,
        world,
        groups,
        origin: writer.origin,
        chain: is_by_node.then_some(Chain { length: length + 1, began_ms, account_baseline, account_bytes }),
        ..draft
    };
    Ok((manifest, bytes))
}

fn has_one_hash(group: &GroupAnswers) -> bool {
    let mut hashes =
        Vec::from_iter(group.replicas.iter().map(|replica| replica.state.as_ref().map(|it| it.state_hash)));
    hashes.dedup();
    matches!(hashes[..], [Some(_)])
}

/// The built-in accounts, with their number in place of a hash. Any node reads them from the realm.
async fn accounts(
    writer: &mut Writer<'_>,
    found: &Survey<'_>,
    said: &[StatusReply],
    parent: &Manifest,
) -> Result<Option<Received>, BackupError> {
    let able = said.iter().filter(|node| node.built_in_accounts.is_some() && !node.groups.is_empty() && !node.outside);
    let mut able = Vec::from_iter(able.filter_map(|node| found.nodes.get(&NodeId(node.node))));
    let own = able.iter().position(|node| node.is_own());
    able.rotate_left(own.unwrap_or(0));
    // A world that does not use them must not wait for the realm.
    let tries = if said.iter().any(StatusReply::built_in_accounts) { ACCOUNT_TRIES } else { 1 };
    let (realm, chain) = (GroupId::realm(), parent.chain.unwrap_or_default());
    let mut before = GroupState::new(realm, parent.accounts.unwrap_or(0), parent.account_chunks.clone());
    before.bytes = chain.account_bytes;
    let since = (writer.origin != Origin::Command).then_some(chain.account_baseline);
    let mut read = Ok(None);
    for node in able.into_iter().cycle().take(tries) {
        let pieces = node.read_cut(InspectRequest { group: realm.0, since, ..InspectRequest::default() }).await;
        read = receive(writer, realm, pieces.map_err(VerifyError::from)?, Some(&before)).await.map(Some);
        if !matches!(read, Err(BackupError::Group(..))) {
            break;
        }
    }
    read
}

/// The replica to read. It changes with the turn, in case one has diverged.
fn reader<'a>(found: &Survey<'a>, group: GroupId, turn: usize) -> &'a AdminNode {
    let described = &found.groups[&group];
    let hosts = described.replicas.iter().map(|replica| replica.node());
    let node = match found.hash_only {
        // Only the replica that was read last knows what has changed since, so an election must not change the choice.
        true => hosts.clone().filter(|node| found.nodes[node].is_own()).chain(hosts).cycle().nth(turn / 2),
        // Followers serve no edge.
        false => hosts.filter(|node| *node != described.owner).cycle().nth(turn),
    };
    found.nodes[&node.unwrap_or(described.owner)]
}

struct Received {
    state: GroupState,
    /// A directory's node sends its `[world]` section.
    world: String,
    changes: Changes,
}

/// `before` is the state to which a delta would be added.
async fn receive(
    writer: &mut Writer<'_>,
    group: GroupId,
    mut pieces: Pieces,
    before: Option<&GroupState>,
) -> Result<Received, BackupError> {
    let failed = |why: &str| BackupError::Group(group, why.to_owned());
    let (mut chunks, mut bytes, mut world, mut changes) = (Vec::new(), 0, String::new(), Changes::default());
    let hash = loop {
        let piece = timeout(PIECE_WITHIN, pieces.try_next())
            .await
            .map_err(|_| failed("timed out waiting for data from its node"))?;
        match piece.map_err(|status| failed(status.message()))? {
            Some(Piece::Chunk(chunk)) => {
                bytes += chunk.len() as u64;
                chunks.push(writer.put(chunk)?);
            }
            Some(Piece::WorldSection(section)) => world = section,
            Some(Piece::Changes(said)) => changes = said,
            Some(Piece::StateHash(hash)) => break hash,
            None => return Err(failed("its state stream ended early")),
        }
    };
    let base = if changes.is_delta { before } else { None };
    let mut state = match base {
        Some(before) => {
            let mut state =
                GroupState::new(group, hash.wrapping_add(before.hash().unwrap_or(0)), before.chunks.clone());
            (state.deltas, state.bytes) = ([&before.deltas[..], &chunks].concat(), before.bytes);
            state
        }
        None => GroupState::new(group, hash, chunks),
    };
    state.bytes += bytes;
    Ok(Received { state, world, changes })
}
