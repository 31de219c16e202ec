//! Reads and writes of one transition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{
    DirectoryAccount, DirectoryChannel, DirectoryChannelList, DirectoryCharacter, DirectoryCounters, DirectoryFolder,
    DirectoryGenesis, DirectoryNode, DirectoryOperations, DirectoryRequest, DirectoryUpkeep, GroupPlan, RealmGenesis,
    RealmWorld, VaultCharacter, VaultStub,
};
use marchland_types::{CharacterId, CutNumber, GroupId, LogIndex, MapEpoch, NodeId, WorldId};
use prost::Message;

use crate::group::{Abort, ApplyFault, Writes};
use crate::keys::{Key, RequestDigest};
use crate::map::{MapCache, RegionMap};
use crate::records::{encode, record_hash};

/// What is known of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lookup {
    /// Its value, or that there is none.
    Known(Option<Bytes>),
    /// Not fetched yet.
    Missing,
}

/// Where a transition reads. Must answer the same for as long as the transition runs.
pub trait Read {
    /// The value of a key, if it is at hand.
    fn get(&self, key: &[u8]) -> Lookup;

    /// Where the parsed map is kept between transitions.
    fn maps(&self) -> Option<&MapCache> {
        None
    }
}

/// A whole state in memory: nothing is ever missing.
impl Read for BTreeMap<Bytes, Bytes> {
    fn get(&self, key: &[u8]) -> Lookup {
        Lookup::Known(BTreeMap::get(self, key).cloned())
    }
}

/// Writes over a view. Nothing of it is seen outside before [`Txn::finish`].
pub(crate) struct Txn<'a> {
    view: &'a dyn Read,
    pub(crate) index: LogIndex,
    pub(crate) counters: DirectoryCounters,
    pub(crate) changes: Changes,
    /// As what messages are posted; nothing may be posted without.
    pub(crate) sender: Option<Sender>,
}

/// How a group stands in what it posts.
#[derive(Clone, Copy)]
pub(crate) struct Sender {
    pub(crate) group: GroupId,
    /// The map that it goes by; 0 where no map matters.
    pub(crate) map_epoch: MapEpoch,
}

/// What a transition has done so far.
#[derive(Default)]
pub(crate) struct Changes {
    writes: Writes,
    /// For each write in turn, its key and the earlier write that it replaced.
    undo: Vec<(Bytes, Option<Option<Bytes>>)>,
    cuts: Vec<(CutNumber, Writes)>,
    pub(crate) posted: Vec<GroupId>,
}

impl<'a> Txn<'a> {
    /// `wanted` is what every transition of the group reads.
    pub(crate) fn begin(view: &'a dyn Read, index: LogIndex, wanted: &[Key]) -> Result<Self, Abort> {
        let mut txn =
            Self { view, index, counters: DirectoryCounters::default(), changes: Changes::default(), sender: None };
        txn.want(wanted.iter().cloned().chain([Key::Counters]))?;
        txn.counters = txn.message(&Key::Counters)?.unwrap_or_default();
        Ok(txn)
    }

    /// Asks for records that will be read, all at once: saves the caller a round for each.
    pub(crate) fn want(&self, keys: impl IntoIterator<Item = Key>) -> Result<(), Abort> {
        let missing: BTreeSet<_> = keys
            .into_iter()
            .map(|key| key.encode())
            .filter(|key| !self.changes.writes.contains_key(key) && self.view.get(key) == Lookup::Missing)
            .collect();
        if missing.is_empty() { Ok(()) } else { Err(Abort::Missing(missing.into_iter().collect())) }
    }

    pub(crate) fn get(&self, key: &Key) -> Result<Option<Bytes>, Abort> {
        let bytes = key.encode();
        if let Some(written) = self.changes.writes.get(&bytes) {
            return Ok(written.clone());
        }
        match self.view.get(&bytes) {
            Lookup::Known(value) => Ok(value),
            Lookup::Missing => Err(Abort::Missing(vec![bytes])),
        }
    }

    pub(crate) fn message<M: Message + Default>(&self, key: &Key) -> Result<Option<M>, Abort> {
        match self.get(key)? {
            None => Ok(None),
            Some(bytes) => {
                M::decode(bytes).map(Some).map_err(|_| Abort::Fault(ApplyFault::Damaged { key: key.clone() }))
            }
        }
    }

    pub(crate) fn put(&mut self, key: &Key, value: &impl Message) {
        self.put_bytes(key, encode(value));
    }

    pub(crate) fn put_bytes(&mut self, key: &Key, value: Bytes) {
        self.write(key.encode(), Some(value));
    }

    pub(crate) fn remove(&mut self, key: &Key) {
        self.write(key.encode(), None);
    }

    fn write(&mut self, key: Bytes, value: Option<Bytes>) {
        let replaced = self.changes.writes.insert(key.clone(), value);
        self.changes.undo.push((key, replaced));
    }

    /// Runs one part of an entry, and undoes its changes if it is refused.
    pub(crate) fn attempt<T>(&mut self, part: impl FnOnce(&mut Self) -> Result<T, Abort>) -> Result<T, Abort> {
        let Changes { undo, cuts, posted, .. } = &self.changes;
        let (writes, cuts, posted, counters) = (undo.len(), cuts.len(), posted.len(), self.counters);
        let result = part(self);
        if let Err(Abort::Refused(..)) = result {
            for (key, replaced) in self.changes.undo.drain(writes..).rev() {
                match replaced {
                    Some(value) => self.changes.writes.insert(key, value),
                    None => self.changes.writes.remove(&key),
                };
            }
            self.changes.cuts.truncate(cuts);
            self.changes.posted.truncate(posted);
            self.counters = counters;
        }
        result
    }

    pub(crate) fn world(&self) -> Result<Option<DirectoryGenesis>, Abort> {
        self.message(&Key::World)
    }

    /// The map, once the world has begun. Unlike [`Txn::world`], its cost does not grow with the number of regions.
    pub(crate) fn map(&self) -> Result<Option<Arc<RegionMap>>, Abort> {
        let Some(record) = self.get(&Key::World)? else { return Ok(None) };
        let map = self.view.maps().unwrap_or(&MapCache::default()).parse(record);
        map.map(Some).ok_or(Abort::Fault(ApplyFault::Damaged { key: Key::World }))
    }

    pub(crate) fn operations(&self) -> Result<DirectoryOperations, Abort> {
        Ok(self.message(&Key::Operations)?.unwrap_or_default())
    }

    /// Whether the directory has been raised. Entries from before that must apply as they did, without the index of
    /// lookalike names, former names and logins.
    pub(crate) fn has_upkeep(&self) -> Result<bool, Abort> {
        Ok(self.get(&Key::Upkeep)?.is_some())
    }

    /// Whether no replica runs release 0.2.0 any more.
    pub(crate) fn reserves_names(&self) -> Result<bool, Abort> {
        Ok(self.message::<DirectoryUpkeep>(&Key::Upkeep)?.is_some_and(|upkeep| upkeep.reserves_names))
    }

    pub(crate) fn plan(&self, group: GroupId) -> Result<Option<GroupPlan>, Abort> {
        self.message(&Key::Plan(group))
    }

    pub(crate) fn node(&self, node: NodeId) -> Result<Option<DirectoryNode>, Abort> {
        self.message(&Key::Node(node))
    }

    pub(crate) fn folder(&self, node: NodeId, folder: [u8; 16]) -> Result<Option<DirectoryFolder>, Abort> {
        self.message(&Key::Folder(node, folder))
    }

    pub(crate) fn character(&self, character: CharacterId) -> Result<Option<DirectoryCharacter>, Abort> {
        self.message(&Key::Character(character))
    }

    pub(crate) fn name_holder(&self, folded: &str) -> Result<Option<CharacterId>, Abort> {
        let key = Key::Name(folded.to_owned());
        let Some(bytes) = self.get(&key)? else { return Ok(None) };
        let number = <[u8; 8]>::try_from(&bytes[..]).map_err(|_| Abort::Fault(ApplyFault::Damaged { key }))?;
        Ok(Some(CharacterId(u64::from_be_bytes(number))))
    }

    pub(crate) fn account(&self, account: &str) -> Result<DirectoryAccount, Abort> {
        Ok(self.message(&Key::Account(account.to_owned()))?.unwrap_or_default())
    }

    pub(crate) fn request(&self, digest: RequestDigest) -> Result<Option<DirectoryRequest>, Abort> {
        self.message(&Key::Request(digest))
    }

    pub(crate) fn kept(&self, character: CharacterId) -> Result<Option<VaultCharacter>, Abort> {
        self.message(&Key::Kept(character))
    }

    pub(crate) fn stub(&self, character: CharacterId) -> Result<Option<VaultStub>, Abort> {
        self.message(&Key::Stub(character))
    }

    pub(crate) fn realm(&self) -> Result<Option<RealmGenesis>, Abort> {
        self.message(&Key::Realm)
    }

    pub(crate) fn realm_world(&self, world: WorldId) -> Result<Option<RealmWorld>, Abort> {
        self.message(&Key::RealmWorld(world))
    }

    pub(crate) fn world_named(&self, name: &str) -> Result<Option<WorldId>, Abort> {
        self.world_number(&Key::WorldName(name.to_owned()))
    }

    pub(crate) fn world_of(&self, node: NodeId) -> Result<Option<WorldId>, Abort> {
        self.world_number(&Key::WorldOf(node))
    }

    fn world_number(&self, key: &Key) -> Result<Option<WorldId>, Abort> {
        let Some(bytes) = self.get(key)? else { return Ok(None) };
        let number =
            <[u8; 4]>::try_from(&bytes[..]).map_err(|_| Abort::Fault(ApplyFault::Damaged { key: key.clone() }))?;
        Ok(Some(WorldId(u32::from_be_bytes(number))))
    }

    pub(crate) fn channels(&self) -> Result<DirectoryChannelList, Abort> {
        Ok(self.message(&Key::Channels)?.unwrap_or_default())
    }

    pub(crate) fn channel(&self, group: GroupId) -> Result<DirectoryChannel, Abort> {
        let new = || DirectoryChannel { group: group.0, ..DirectoryChannel::default() };
        Ok(self.message(&Key::Channel(group))?.unwrap_or_else(new))
    }

    /// Stores a channel's counters, and lists the channel if it is new.
    pub(crate) fn put_channel(&mut self, channel: &DirectoryChannel) -> Result<(), Abort> {
        let key = Key::Channel(GroupId(channel.group));
        // The list grows with the number of regions, so it is decoded only for a new channel.
        if self.get(&key)?.is_none() {
            let mut list = self.channels()?;
            list.groups.insert(list.groups.partition_point(|group| *group < channel.group), channel.group);
            self.put(&Key::Channels, &list);
        }
        self.put(&key, channel);
        Ok(())
    }

    /// The state hash with what was written so far. Needs the old value of everything written.
    pub(crate) fn state_hash(&self) -> Result<u64, Abort> {
        let mut hash = self.counters.state_hash;
        let mut missing = Vec::new();
        for (key, new) in &self.changes.writes {
            // A message is written once, under a new number, so there is nothing to fetch.
            let is_new = new.is_some() && key.first() == Some(&Key::Posted(GroupId(0), 0).ordinal());
            let old = if is_new { Lookup::Known(None) } else { self.view.get(key) };
            match old {
                Lookup::Missing => missing.push(key.clone()),
                Lookup::Known(old) => {
                    hash = hash.wrapping_sub(old.map_or(0, |old| record_hash(key, &old)));
                    hash = hash.wrapping_add(new.as_ref().map_or(0, |new| record_hash(key, new)));
                }
            }
        }
        if missing.is_empty() { Ok(hash) } else { Err(Abort::Missing(missing)) }
    }

    /// Notes what was written up to a cut, which has this hash.
    pub(crate) fn mark_cut(&mut self, number: CutNumber, state_hash: u64) {
        let mut writes = self.changes.writes.clone();
        writes.insert(Key::Counters.encode(), Some(encode(&DirectoryCounters { state_hash, ..self.counters })));
        self.changes.cuts.push((number, writes));
    }

    /// The writes of the transition, counters included, in the order of keys.
    pub(crate) fn finish(mut self) -> Result<Written, Abort> {
        self.counters.state_hash = self.state_hash()?;
        let counters = encode(&self.counters);
        self.put_bytes(&Key::Counters, counters);
        Ok(Written {
            writes: self.changes.writes.into_iter().collect(),
            posted: self.changes.posted.into_iter().collect(),
            cuts: self.changes.cuts,
        })
    }
}

/// What a finished transition leaves.
pub(crate) struct Written {
    pub(crate) cuts: Vec<(CutNumber, Writes)>,
    pub(crate) writes: Vec<(Bytes, Option<Bytes>)>,
    pub(crate) posted: BTreeSet<GroupId>,
}

#[cfg(test)]
mod tests {
    use marchland_proto::codes::Code;
    use marchland_proto::storage::channel_message::Body;

    use super::*;
    use crate::group::post::post;
    use crate::group::{cut, refuse};

    #[test]
    fn a_refused_attempt_leaves_no_trace() {
        let (view, fin) = (BTreeMap::<Bytes, Bytes>::new(), || Body::Fin(Default::default()));
        let [without, with] = [false, true].map(|is_attempted| {
            let mut txn = Txn::begin(&view, LogIndex(1), &[]).unwrap();
            txn.sender = Some(Sender { group: GroupId(1), map_epoch: MapEpoch(1) });
            txn.attempt(|txn| post(txn, GroupId(2), 9, fin())).unwrap();
            txn.remove(&Key::Upkeep);
            let refused = |txn: &mut Txn<'_>| {
                [2, 2, 3].into_iter().try_for_each(|to| post(txn, GroupId(to), 9, fin()))?;
                txn.put(&Key::Upkeep, &1_u64);
                cut::take(txn, CutNumber(1))?;
                refuse::<()>(Code::Full, "too late")
            };
            assert!(!is_attempted || txn.attempt(refused).is_err());
            let Written { cuts, writes, posted } = txn.finish().unwrap();
            (cuts, writes, posted)
        });
        assert_eq!(with, without);
    }
}
