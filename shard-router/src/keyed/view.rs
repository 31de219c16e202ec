//! Reading the records of a directory or of the realm, with the guarantees of [`Records`].

use std::sync::Arc;

use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    DirectoryCharacter, DirectoryFolder, DirectoryGenesis, DirectoryNode, DirectoryOperations, FileChunk, GroupPlan,
    Operation, Publication, Publications, RealmGenesis, RealmWorld,
};
use marchland_router_core::{Key, MapCache, RegionMap};
use marchland_storage::keyed::KeyedStore;
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{CharacterId, GroupId, NodeId, ReplicaId, WorldId};

use crate::keyed::records::{ReadError, Records};

/// The records of a directory.
#[derive(Clone)]
pub struct DirectoryView<K> {
    records: Records<K>,
    maps: Arc<MapCache>,
}

impl<K: KeyedStore> DirectoryView<K> {
    /// Of this store.
    pub fn new(store: K) -> Self {
        Self { records: Records::new(store), maps: Arc::default() }
    }

    /// The records that every keyed group has.
    pub fn records(&self) -> &Records<K> {
        &self.records
    }

    /// What the world began with, and its map; `None` before genesis.
    pub async fn world(&self) -> Result<Option<DirectoryGenesis>, ReadError> {
        self.records.read(Key::World).await
    }

    /// The region map; `None` before genesis.
    pub async fn map(&self) -> Result<Option<RegionMap>, ReadError> {
        Ok(self.shared_map().await?.map(Arc::unwrap_or_clone))
    }

    /// The same without a copy.
    pub(crate) async fn shared_map(&self) -> Result<Option<Arc<RegionMap>>, ReadError> {
        let record = self.records.bytes(&Key::World).await?;
        record.map(|record| self.maps.parse(record).ok_or(ReadError::Damaged(Key::World))).transpose()
    }

    /// How many regions have not taken the map in force yet: the message that tells them of it waits.
    pub async fn regions_behind(&self, world: &DirectoryGenesis) -> Result<u32, ReadError> {
        let mut behind = 0;
        for region in &world.map {
            let waiting = self.records.posted(GroupId(region.group), CHANNEL_MESSAGES_MAX).await?;
            let tells = |body: &Body| matches!(body, Body::MapChange(change) if change.map_epoch == world.map_epoch);
            behind += u32::from(waiting.iter().filter_map(|message| message.body.as_ref()).any(tells));
        }
        Ok(behind)
    }

    /// Running operations, spare regions and the balancer's settings. Empty before the first operation.
    pub async fn operations(&self) -> Result<DirectoryOperations, ReadError> {
        Ok(self.records.read(Key::Operations).await?.unwrap_or_default())
    }

    /// [`DirectoryOperations::version`], without decoding the rest, which grows with the number of regions.
    pub async fn orders_version(&self) -> Result<u32, ReadError> {
        #[derive(prost::Message)]
        struct Version(#[prost(uint32, tag = "12")] u32);
        Ok(self.records.read::<Version>(Key::Operations).await?.map_or(0, |version| version.0))
    }

    /// The kept publications, oldest first. The last one is in force.
    pub async fn publications(&self) -> Result<Vec<Publication>, ReadError> {
        Ok(self.records.read::<Publications>(Key::Publications).await?.unwrap_or_default().kept)
    }

    /// As much of a published file as is stored, from its start.
    pub async fn file(&self, digest: u64) -> Result<Vec<u8>, ReadError> {
        let mut bytes = Vec::new();
        for index in 0.. {
            let Some(chunk) = self.records.read::<FileChunk>(Key::File(digest, index)).await? else { break };
            bytes.extend_from_slice(&chunk.bytes);
        }
        Ok(bytes)
    }

    /// The digest and index of each stored part of a published file, in that order.
    pub async fn file_chunks(&self) -> Result<Vec<(u64, u32)>, ReadError> {
        let keys = self.records.find_keys(&Key::File(0, 0), |_| true).await?.into_iter();
        Ok(keys
            .filter_map(|key| if let Key::File(digest, index) = key { Some((digest, index)) } else { None })
            .collect())
    }

    /// An operation, as long as it is remembered.
    pub async fn operation(&self, id: u64) -> Result<Option<Operation>, ReadError> {
        self.records.read(Key::Operation(id)).await
    }

    /// The ids of the last `count` operations up to one, newest first. Older ones have gaps between them.
    pub async fn operation_ids(&self, mut up_to: u64, count: usize) -> Result<Vec<u64>, ReadError> {
        const WINDOW_MAX: usize = 4096;
        let mut ids = Vec::new();
        let mut window = count;
        while ids.len() < count && up_to > 0 {
            let before = up_to.saturating_sub(window as u64);
            let keys = self.records.keys(&Key::Operation(before + 1), &Key::Operation(up_to + 1), window).await?;
            ids.extend(
                keys.into_iter().rev().filter_map(|key| if let Key::Operation(id) = key { Some(id) } else { None }),
            );
            up_to = before;
            window = WINDOW_MAX.min(window * 2);
        }
        ids.truncate(count);
        Ok(ids)
    }

    /// The first operations from an id on, oldest first.
    pub async fn operations_from(&self, id: u64, count: usize) -> Result<Vec<Operation>, ReadError> {
        let page = self.records.decoded_page::<Operation>(&Key::Operation(id), count).await?;
        Ok(page.into_iter().map(|(_, operation)| operation).collect())
    }

    /// The ids of the calls that are running, and if wanted of the queued ones.
    pub async fn unsettled(&self, with_queued: bool) -> Result<Vec<u64>, ReadError> {
        let mut ids = Vec::new();
        let take = |key: Key, is_queued: bool| {
            if let Key::Unsettled(id) = key
                && (with_queued || !is_queued)
            {
                ids.push(id);
            }
        };
        self.records.each(&Key::Unsettled(0), take).await?;
        Ok(ids)
    }

    /// Whether an operation was ordered with this key.
    pub async fn knows_key(&self, key: &str) -> Result<bool, ReadError> {
        Ok(self.records.bytes(&Key::OperationKey(key.to_owned())).await?.is_some())
    }

    /// The members of a group.
    pub async fn plan(&self, group: GroupId) -> Result<Option<GroupPlan>, ReadError> {
        self.records.read(Key::Plan(group)).await
    }

    /// Every plan, in the order of groups.
    pub async fn plans(&self) -> Result<Vec<GroupPlan>, ReadError> {
        let mut plans = Vec::new();
        self.records.each(&Key::Plan(GroupId(0)), |_, plan| plans.push(plan)).await?;
        Ok(plans)
    }

    /// A node as it registered last.
    pub async fn node(&self, node: NodeId) -> Result<Option<DirectoryNode>, ReadError> {
        self.records.read(Key::Node(node)).await
    }

    /// Every node, in the order of ids.
    pub async fn nodes(&self) -> Result<Vec<DirectoryNode>, ReadError> {
        let mut nodes = Vec::new();
        self.records.each(&Key::Node(NodeId(0)), |_, node| nodes.push(node)).await?;
        Ok(nodes)
    }

    /// Whether this pair of node and incarnation was ever given out. Peers refuse all others.
    pub async fn issued(&self, replica: ReplicaId) -> Result<bool, ReadError> {
        let newest = self.node(replica.node()).await?.map_or(0, |node| node.incarnation);
        Ok((1..=newest).contains(&replica.incarnation().0))
    }

    /// The incarnation that this folder of a node was given.
    pub async fn folder(&self, node: NodeId, folder: [u8; 16]) -> Result<Option<DirectoryFolder>, ReadError> {
        self.records.read(Key::Folder(node, folder)).await
    }

    /// A character.
    pub async fn character(&self, character: CharacterId) -> Result<Option<DirectoryCharacter>, ReadError> {
        self.records.read(Key::Character(character)).await
    }

    /// Whether a character has this folded name.
    pub async fn has_name(&self, folded: &str) -> Result<bool, ReadError> {
        Ok(self.records.bytes(&Key::Name(folded.to_owned())).await?.is_some())
    }

    /// The character with this folded name.
    pub async fn character_named(&self, folded: &str) -> Result<Option<DirectoryCharacter>, ReadError> {
        let key = Key::Name(folded.to_owned());
        let Some(bytes) = self.records.bytes(&key).await? else { return Ok(None) };
        let number = <[u8; 8]>::try_from(&bytes[..]).map_err(|_| ReadError::Damaged(key))?;
        self.character(CharacterId(u64::from_be_bytes(number))).await
    }
}

/// The records of the realm.
#[derive(Clone)]
pub struct RealmView<K> {
    records: Records<K>,
}

impl<K: KeyedStore> RealmView<K> {
    /// Of this store.
    pub fn new(store: K) -> Self {
        Self { records: Records::new(store) }
    }

    /// The records that every keyed group has.
    pub fn records(&self) -> &Records<K> {
        &self.records
    }

    /// What the realm began with, its own plan with it; `None` before genesis.
    pub async fn genesis(&self) -> Result<Option<RealmGenesis>, ReadError> {
        let Some(genesis) = self.records.read::<RealmGenesis>(Key::Realm).await? else { return Ok(None) };
        Ok(Some(RealmGenesis { plan: self.records.read(Key::Plan(GroupId::realm())).await?, ..genesis }))
    }

    /// A world, the plan of its directory with it.
    pub async fn world(&self, world: WorldId) -> Result<Option<RealmWorld>, ReadError> {
        let Some(record) = self.records.read::<RealmWorld>(Key::RealmWorld(world)).await? else { return Ok(None) };
        Ok(Some(RealmWorld { plan: self.records.read(Key::Plan(GroupId::directory(world))).await?, ..record }))
    }

    /// Every node, in the order of ids.
    pub async fn nodes(&self) -> Result<Vec<DirectoryNode>, ReadError> {
        let mut nodes = Vec::new();
        self.records.each(&Key::Node(NodeId(0)), |_, node| nodes.push(node)).await?;
        Ok(nodes)
    }
}
