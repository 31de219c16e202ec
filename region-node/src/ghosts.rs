//! Ghosts on their way between regions. For each pair of regions only the newest batch waits.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_proto::cluster::{EdgePlayers, GhostPost};
use marchland_proto::storage::GhostBatch;
use marchland_region_core::WholeBatch;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use marchland_types::{GroupId, level};
use tokio::sync::Notify;

/// Neighbours whose ghosts wait for the next tick. More than any region borders on; a peer cannot make it larger.
pub(crate) const SHOWING_MAX: usize = 64;
/// The ghosts in one message to another node.
const SENT_MAX_BYTES: usize = CLUSTER_MESSAGE_MAX_BYTES * 3 / 4;

/// A batch as it reaches its region.
pub enum ReceivedGhosts {
    /// From a region on the same node.
    Local(WholeBatch),
    /// From another node, as [`SentGhosts::shrink`] has encoded it.
    Remote(GhostBatch),
}

/// A [`GhostPost`] that has not been encoded.
#[derive(Clone, Default)]
pub struct WholePost {
    /// The receiver.
    pub to_group: u64,
    /// What the sender shows it.
    pub ghosts: WholeBatch,
    /// The sender's players, by edge.
    pub players: Vec<EdgePlayers>,
}

/// Clones share it.
#[derive(Clone, Default)]
pub(crate) struct GhostsShown(Arc<Mutex<Told>>);

/// By sender.
#[derive(Default)]
struct Told {
    ghosts: BTreeMap<u64, WholeBatch>,
    /// Who plays there, as was said with the newest ghosts.
    players: BTreeMap<u64, Vec<EdgePlayers>>,
    /// The ghosts that arrived last, as the base of the next changes.
    bases: BTreeMap<u64, WholeBatch>,
    /// The region waits for its neighbours before it wakes.
    are_awaited: bool,
}

impl GhostsShown {
    /// Undoes [`SentGhosts::shrink`]. `None` if this replica lacks the base.
    pub(crate) fn restore(&self, batch: &GhostBatch) -> Option<WholeBatch> {
        let bases = &mut self.told().bases;
        let whole = WholeBatch::decode(batch, &bases.remove(&batch.from_group).unwrap_or_default())?;
        if bases.len() == SHOWING_MAX {
            // Most of them are from former neighbours.
            bases.clear();
        }
        bases.insert(batch.from_group, whole.clone());
        Some(whole)
    }

    /// Keeps a batch, and who plays at its sender's, unless a newer one of the same sender waits.
    pub(crate) fn put(&self, whole: WholeBatch, players: Vec<EdgePlayers>) {
        let told = &mut *self.told();
        let from_group = whole.batch.from_group;
        let is_new = match told.ghosts.get(&from_group) {
            Some(waiting) => waiting.batch.tick < whole.batch.tick,
            None => told.ghosts.len() < SHOWING_MAX,
        };
        if is_new {
            if told.players.len() < SHOWING_MAX || told.players.contains_key(&from_group) {
                told.players.insert(from_group, players);
            }
            told.ghosts.insert(from_group, whole);
        }
        level!("region.ghosts_waiting", told.ghosts.len(), SHOWING_MAX);
    }

    fn told(&self) -> MutexGuard<'_, Told> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether something lively is shown that the region has not taken.
    pub(crate) fn are_lively(&self) -> bool {
        self.told().ghosts.values().any(|whole| whole.batch.lively)
    }

    /// Forgets the batches that came while the region slept. Lively ones are recent, because they wake it.
    pub(crate) fn await_answers(&self) {
        let told = &mut *self.told();
        told.ghosts.retain(|_, whole| whole.batch.lively);
        told.are_awaited = true;
    }

    pub(crate) fn are_awaited(&self) -> bool {
        self.told().are_awaited
    }

    pub(crate) fn has(&self, from_group: u64) -> bool {
        self.told().ghosts.contains_key(&from_group)
    }

    /// Takes all of them, by sender.
    pub(crate) fn take(&self) -> Vec<WholeBatch> {
        let told = &mut *self.told();
        told.are_awaited = false;
        std::mem::take(&mut told.ghosts).into_values().collect()
    }

    /// Takes who plays next door, by group.
    pub(crate) fn take_players(&self) -> BTreeMap<u64, Vec<EdgePlayers>> {
        std::mem::take(&mut self.told().players)
    }
}

/// Posts of a node's owners that wait to be sent, all regions together. One that is not sent in time is stood in for by
/// the next.
#[derive(Clone, Default)]
pub struct GhostPosts(Arc<Waiting>);

#[derive(Default)]
struct Waiting {
    posts: Mutex<BTreeMap<(GroupId, u64), WholePost>>,
    soon: Notify,
}

impl GhostPosts {
    /// Shows a neighbour what is near it, in place of what waits for it from the same region.
    pub(crate) fn put(&self, post: WholePost) {
        let key = (GroupId(post.to_group), post.ghosts.batch.from_group);
        self.0.posts.lock().unwrap_or_else(PoisonError::into_inner).insert(key, post);
        self.0.soon.notify_one();
    }

    /// Resolves when something waits.
    pub async fn some(&self) {
        self.0.soon.notified().await;
    }

    /// Takes everything, by receiver.
    #[must_use]
    pub fn take(&self) -> Vec<WholePost> {
        std::mem::take(&mut *self.0.posts.lock().unwrap_or_else(PoisonError::into_inner)).into_values().collect()
    }
}

/// The last ghosts that were sent to another node, by receiver and sender.
#[derive(Default)]
pub struct SentGhosts {
    in_this_call: BTreeMap<(u64, u64), WholeBatch>,
    /// `None` unless the node has confirmed that it takes changes.
    in_last_call: Option<BTreeMap<(u64, u64), WholeBatch>>,
}

impl SentGhosts {
    /// Encodes ghosts as their changes, and drops the posts that do not fit into one message. They fit into a later
    /// one, when the others have shrunk. The result must then be sent, in order.
    pub fn shrink(&mut self, posts: Vec<WholePost>) -> Vec<GhostPost> {
        let mut encoded = Vec::new();
        let mut size_bytes = 0;
        for WholePost { to_group, ghosts, players } in posts {
            let pair = (to_group, ghosts.batch.from_group);
            let base = self.in_last_call.as_ref().and_then(|last| self.in_this_call.get(&pair).or(last.get(&pair)));
            let batch = ghosts.encode(base.unwrap_or(&WholeBatch::default()));
            let batch_bytes = batch.ghosts.len() + batch.changes.len();
            if size_bytes + batch_bytes <= SENT_MAX_BYTES {
                size_bytes += batch_bytes;
                self.in_this_call.insert(pair, ghosts);
                encoded.push(GhostPost { to_group, batch: Some(batch), players });
            }
        }
        encoded
    }

    /// Unless the node has kept all batches of a call, the next call has whole ones.
    pub fn end_call(&mut self, takes_changes: bool) {
        let sent = std::mem::take(&mut self.in_this_call);
        self.in_last_call = takes_changes.then_some(sent);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_sent_only_while_the_receiver_confirms_its_bases() {
        let whole = GhostBatch { ghosts: vec![1; 590].into(), ..GhostBatch::default() };
        let send = |sent: &mut SentGhosts| {
            let mut posts = sent.shrink(vec![WholePost { ghosts: whole.clone().into(), ..WholePost::default() }]);
            posts[0].batch.take().unwrap()
        };
        let mut sent = SentGhosts::default();
        let receiver = GhostsShown::default();
        for (has_changes, confirms) in [(false, false), (false, true), (true, true), (true, false), (false, true)] {
            for batch in [send(&mut sent), send(&mut sent)] {
                assert_eq!(GhostsShown::default().restore(&batch).is_none(), has_changes);
                assert_eq!(receiver.restore(&batch).unwrap().batch, whole);
            }
            sent.end_call(confirms);
        }
    }

    #[test]
    fn of_each_sender_the_newest_waits() {
        let shown = GhostsShown::default();
        for (from_group, tick) in [(2, 5), (1, 9), (2, 7), (2, 6)] {
            shown.put(
                GhostBatch { from_group, tick, ..GhostBatch::default() }.into(),
                vec![EdgePlayers { node: tick as u32, characters: vec![] }],
            );
        }
        assert_eq!(
            shown.take().iter().map(|whole| (whole.batch.from_group, whole.batch.tick)).collect::<Vec<_>>(),
            [(1, 9), (2, 7)]
        );
        assert_eq!(
            shown.take_players().into_values().flatten().map(|players| players.node).collect::<Vec<_>>(),
            [9, 7]
        );
        assert!(shown.take().is_empty());
        for from_group in 0..1000 {
            shown.put(GhostBatch { from_group, ..GhostBatch::default() }.into(), vec![]);
        }
        assert_eq!(shown.take().len(), SHOWING_MAX);
    }

    #[tokio::test]
    async fn of_each_pair_the_newest_goes_out() {
        let posts = GhostPosts::default();
        for (to_group, from_group, tick) in [(2, 1, 4), (3, 1, 4), (2, 1, 6), (2, 5, 1)] {
            let batch = GhostBatch { from_group, tick, ..GhostBatch::default() };
            posts.put(WholePost { to_group, ghosts: batch.into(), players: vec![] });
        }
        posts.some().await;
        let ticks: Vec<(u64, u64)> =
            posts.take().into_iter().map(|post| (post.to_group, post.ghosts.batch.tick)).collect();
        assert_eq!(ticks, [(2, 6), (2, 1), (3, 4)]);
        assert!(posts.take().is_empty());
    }
}
