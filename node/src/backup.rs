//! A node's part of a backup: it sends the state that a replica had at a cut.

use futures::stream::{self, StreamExt, TryStreamExt};
use marchland_admin::Pieces;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_raft::MachineFault;
use marchland_types::seam::Clock;
use marchland_types::{CutNumber, GroupId, GroupKind};
use tonic::Status;

use super::admin::NodeAdmin;

/// A region that has slept since the last backup differs in its first chunk alone.
const CHUNK_BYTES: usize = 64 * 1024;

impl<C: Clock> NodeAdmin<C> {
    pub(super) fn pieces(&self, group: GroupId, cut: CutNumber) -> Pieces {
        let unavailable = |fault: MachineFault| Status::unavailable(fault.reason);
        if let Some(groups) = self.groups.get()
            && let Some(machine) = groups.stores.get(&group)
        {
            let section =
                (group.kind() == Some(GroupKind::Directory)).then(|| Piece::WorldSection(groups.world_section.clone()));
            return stream::iter(section).map(Ok).chain(machine.clone().read_cut(cut)).map_err(unavailable).boxed();
        }
        let Some((_, region)) = self.region(group) else {
            return stream::iter([Err(Status::not_found(format!("node {} has no replica of {group}", self.node)))])
                .boxed();
        };
        let pieces = stream::once(region.state_at(cut)).map_ok(|(state, hash)| {
            let chunks: Vec<_> = state.chunks(CHUNK_BYTES).map(|chunk| Piece::Chunk(state.slice_ref(chunk))).collect();
            stream::iter(chunks.into_iter().chain([Piece::StateHash(hash)])).map(Ok)
        });
        pieces.try_flatten().map_err(unavailable).boxed()
    }
}
