//! Asks a running world who it is, so that its backups can be told from those of other worlds and branches.

use futures::future::{LocalBoxFuture, join_all};
use marchland_proto::cluster::StatusReply;
use marchland_proto::codes::Code;
use marchland_proto::role::ReplicaRole;
use marchland_types::{CutNumber, GroupId, GroupKind};

use super::{BackupError, Fork, Manifest, Member, lineage_name};
use crate::client::{AdminCluster, AdminNode};
use crate::verify::VerifyError;

/// The manifest of a backup that would be taken now, without the world's state.
pub fn draft(cluster: &AdminCluster) -> LocalBoxFuture<'_, Result<Manifest, BackupError>> {
    Box::pin(async move { draft_from(cluster, &statuses(cluster).await).await })
}

/// The nodes that respond.
pub(super) async fn statuses(cluster: &AdminCluster) -> Vec<(&AdminNode, StatusReply)> {
    let replies = join_all(cluster.nodes.iter().map(AdminNode::status)).await;
    cluster.nodes.iter().zip(replies).filter_map(|(node, reply)| Some((node, reply.ok()?))).collect()
}

pub(super) async fn draft_from(
    cluster: &AdminCluster,
    statuses: &[(&AdminNode, StatusReply)],
) -> Result<Manifest, BackupError> {
    let replicas = statuses.iter().flat_map(|(node, status)| status.groups.iter().map(move |it| (node, status, it)));
    let leaders = replicas
        .filter(|(.., it)| GroupId(it.group).kind() == Some(GroupKind::Directory) && it.has_role(ReplicaRole::Leader));
    let (leader, status, directory) = leaders.max_by_key(|(.., it)| it.term).ok_or(BackupError::NoDirectory)?;
    let directory = GroupId(directory.group);
    // A group that has taken this cut only reports its highest.
    let reply = leader.take_cut(directory, CutNumber(1)).await.map_err(VerifyError::from)?;
    if reply.code != Code::Ok as u32 {
        return Err(BackupError::NoDirectory);
    }
    let ancestry = reply.ancestry.unwrap_or_default();
    // The median, because one wrong clock must not mislead `restore --at`.
    let mut clocks = Vec::from_iter(statuses.iter().map(|(_, status)| status.wall_ms));
    clocks.sort_unstable();
    let name = statuses.iter().map(|(_, status)| status.world_name.as_str()).max().unwrap_or_default();
    let rosters = || statuses.iter().flat_map(|(_, status)| &status.roster);
    Ok(Manifest {
        taken_ms: clocks[clocks.len() / 2],
        cut: reply.number.saturating_add(1),
        world: format!("id = {}\nname = {}\n", directory.world().0, toml::Value::from(name)),
        cluster: Some(cluster.name().to_owned()),
        lineage: statuses.iter().find_map(|(_, status)| status.lineage).map(lineage_name),
        members: status.cards.iter().map(|card| Member { node: card.node, grpc: card.grpc.clone() }).collect(),
        era: rosters().map(|roster| roster.era).find(|era| *era != 0),
        is_copy: rosters().any(|roster| roster.is_copy),
        identity: (ancestry.identity != 0).then(|| format!("{:016x}", ancestry.identity)),
        forks: ancestry.forks.into_iter().map(Fork::from).collect(),
        ..Manifest::default()
    })
}
