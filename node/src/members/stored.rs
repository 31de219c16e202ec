//! The file `members` of a data folder. It holds what the node must know of its peers before raft starts.
//!
//! An edge has no other data. It keeps the same in the file `peers`, to find nodes that its configuration lacks.

use std::io;
use std::path::Path;
use std::time::Duration;

use marchland_proto::storage::{KnownNode, NodeCard, StoredMembers};
use marchland_region::Executor;
use marchland_router_core::roster::ROSTER_MAX;
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_storage::folder::FolderId;
use marchland_types::{GroupId, NodeId};
use prost::Message;
use tokio::sync::oneshot;

use super::greeting::CARD_MAX_BYTES;
use super::{Members, Peer};

const FILE: &str = "members";
const EDGE_FILE: &str = "peers";
/// Stands in for the data folder that an edge does not have.
pub(crate) const NO_FOLDER: FolderId = FolderId([0; 16]);
const FORMAT: u32 = 1;
const FILE_MAX_BYTES: usize = 5 * ROSTER_MAX * CARD_MAX_BYTES;
const AGAIN: Duration = Duration::from_secs(5);

fn file_of(folder: u64) -> &'static str {
    if folder == NO_FOLDER.salt() { EDGE_FILE } else { FILE }
}

pub(crate) fn write(disk: &impl Disk, data: &Path, stored: &StoredMembers) -> io::Result<()> {
    let bytes = stored.encode_to_vec();
    if stored.folder == NO_FOLDER.salt() {
        disk.create_dir_all(data)?;
    }
    replace_file(
        disk,
        &data.join(file_of(stored.folder)),
        &[&crc32fast::hash(&bytes).to_le_bytes(), &bytes[..]].concat(),
    )
}

fn decode(bytes: &[u8]) -> Option<StoredMembers> {
    let (_, body) =
        bytes.split_first_chunk().filter(|(crc, body)| u32::from_le_bytes(**crc) == crc32fast::hash(body))?;
    StoredMembers::decode(body).ok().filter(|stored| stored.format == FORMAT)
}

impl Members {
    pub(crate) fn load(&self, disk: &impl Disk, folder: FolderId) -> io::Result<()> {
        let path = self.settings.data.join(file_of(folder.salt()));
        if !disk.exists(&path)? {
            return Ok(());
        }
        let stored = match read_small_file(disk, &path, FILE_MAX_BYTES as u64) {
            Ok(bytes) => decode(&bytes),
            // It is too large.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => None,
            Err(error) => return Err(io::Error::new(error.kind(), format!("{}: {error}", path.display()))),
        };
        let Some(stored) = stored else {
            tracing::error!(path = %path.display(), "the file is damaged; the node will rediscover its peers");
            return Ok(());
        };
        // After `--rejoin`, only the addresses still hold. The same goes for an edge, whose world may be a new one.
        let is_own = stored.folder == folder.salt() && self.settings.shard;
        if let Some(roster) = stored.roster.filter(|_| is_own) {
            self.registry.adopt(&roster);
        }
        self.learnt.send_modify(|learnt| {
            learnt.realm = stored.realm;
            if is_own {
                learnt.runs = stored.runs.unwrap_or_default();
                learnt.met = stored.met.into_iter().map(|met| (NodeId(met.node), met)).collect();
            }
            for (card, settled) in stored.nodes.into_iter().filter_map(|known| Some((known.card?, known.settled))) {
                learnt.peers.entry(NodeId(card.node)).or_insert(Peer { card, ..Peer::default() }).settled = settled;
            }
        });
        Ok(())
    }

    /// Records the address of a node that the configuration lacks.
    pub(crate) fn remember_address(&self, node: NodeId, grpc: String) {
        let card = NodeCard { node: node.0, grpc, ..NodeCard::default() };
        self.learnt.send_modify(|learnt| drop(learnt.peers.insert(node, Peer { card, ..Peer::default() })));
    }

    pub(crate) fn stored(&self, folder: FolderId) -> StoredMembers {
        let roster = self.have_changed().then(|| self.registry.roster().clone());
        let learnt = self.learnt.borrow();
        let is_news =
            |(node, peer): &(&NodeId, &Peer)| self.settings.members.get(node).is_none_or(|m| m.grpc != peer.card.grpc);
        let known = |(_, peer): (_, &Peer)| KnownNode { card: Some(peer.card.clone()), settled: peer.settled.clone() };
        StoredMembers {
            format: FORMAT,
            folder: folder.salt(),
            roster,
            nodes: learnt.peers.iter().filter(is_news).map(known).collect(),
            runs: Some(learnt.runs.clone()),
            met: learnt.met.values().cloned().collect(),
            realm: learnt.realm.clone(),
        }
    }

    /// Keeps the file up to date. Runs until it is dropped.
    pub(crate) async fn keep(self, disk: impl Disk, executor: impl Executor, folder: FolderId) {
        let mut news = self.news();
        let mut written = StoredMembers::default();
        loop {
            let stored = self.stored(folder);
            // An edge whose configuration names every node needs no disk.
            if stored == written || !self.settings.shard && stored.nodes == written.nodes {
                news.changed().await;
                continue;
            }
            let (disk, data, (done, result)) = (disk.clone(), self.settings.data.clone(), oneshot::channel());
            let job = Box::new(move || drop(done.send(write(&disk, &data, &stored).map(|()| stored))));
            // A job that is not taken drops its sender.
            let _ = executor.submit_background(GroupId::directory(self.settings.world), job);
            match result.await.map_err(io::Error::other).flatten() {
                Ok(stored) => written = stored,
                Err(error) => {
                    tracing::warn!(%error, "cannot save the world's node list in the data folder; retrying");
                    // An edge may have no writable folder at all.
                    if self.settings.shard { tokio::time::sleep(AGAIN).await } else { news.changed().await }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_file_counts_as_damaged() {
        let folder = tempfile::tempdir().unwrap();
        let config = crate::config::NodeConfig { data: folder.path().into(), ..crate::config::sample() };
        let members = Members::new(&crate::settings::NodeSettings::from_config(&config).unwrap());
        std::fs::write(folder.path().join(FILE), vec![0; FILE_MAX_BYTES + 1]).unwrap();
        assert!(members.load(&marchland_storage::disk::RealDisk, FolderId([1; 16])).is_ok());
    }

    #[test]
    fn a_file_of_format_1_is_read_and_a_damaged_one_is_not() {
        let bytes = include_bytes!("../../fixtures/members-v1");
        let stored = decode(bytes).unwrap();
        assert_eq!(stored.roster.unwrap().nodes.iter().map(|entry| entry.node).collect::<Vec<_>>(), [1, 2, 4, 3]);
        assert_eq!(stored.nodes[0].card.as_ref().unwrap().grpc, "127.0.0.1:7104");
        assert!((0..bytes.len()).all(|length| decode(&bytes[..length]).is_none()));
    }
}
