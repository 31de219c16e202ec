//! A region's record of the types that its world has stored, against which a new build is checked.
//!
//! The record is part of the state hash, so the bytes that each behaviour version writes cannot change.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::World;
use marchland_types::RegionId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::data::Stored;
use crate::schema::{Notes, QueuedType, StoredType};
use crate::{Bytes, Ctx, Message, Vec2};

/// What a region remembers about the rules that it has had.
#[derive(Message, Default)]
#[message(name = "MarchlandRecord")]
pub(crate) struct Record {
    /// The JSON of every [`StoredType`], including retired ones.
    pub(crate) schema: String,
    /// The map objects of the whole world that have been spawned. Regions record the same ones, so that an object is
    /// not spawned again when its place passes to another region.
    pub(crate) map_objects: BTreeSet<u64>,
    /// The JSON of [`Detail`]. It is empty in a state of behaviour 1.
    pub(crate) detail: String,
    /// The signature of every asset, including retired ones.
    pub(crate) assets: BTreeMap<String, String>,
    /// Its area changed in its first tick, so it has already filled the area that it began with.
    pub(crate) is_redrawn_at_once: bool,
    /// The corners of the 3D level that the world began with.
    pub(crate) level_bounds: Vec<Vec2>,
    /// The current id of each asset that was renamed or merged.
    pub(crate) renamed_assets: BTreeMap<String, String>,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Detail {
    /// For each version of a stored type, by [`key`]. A type that was retired in behaviour 1 has none.
    pub(crate) notes: BTreeMap<String, Vec<Notes>>,
    /// Including retired ones.
    pub(crate) queued: Vec<QueuedType>,
    /// The type of each layer's cells, by the layer's stored name, including retired ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) layers: BTreeMap<String, String>,
}

pub(crate) fn key(ty: &StoredType) -> String {
    format!("{} {}", ty.role, ty.name)
}

impl Record {
    pub(crate) fn of(world: &World) -> Option<&Self> {
        world.resource::<Stored<Self>>().map(|record| &record.0)
    }

    pub(crate) fn types(&self) -> Vec<StoredType> {
        serde_json::from_str(&self.schema).unwrap_or_default()
    }

    pub(crate) fn parse(&self) -> serde_json::Result<(Vec<StoredType>, Detail)> {
        fn parse<T: Default + DeserializeOwned>(json: &str) -> serde_json::Result<T> {
            if json.is_empty() { Ok(T::default()) } else { serde_json::from_str(json) }
        }
        Ok((parse(&self.schema)?, parse(&self.detail)?))
    }
}

pub(crate) fn record<'a>(ctx: &'a mut Ctx<'_>) -> &'a mut Record {
    &mut ctx.raw.resource_mut(|| Stored(Record::default())).expect("the framework registers it").0
}

/// The region that stores the manifest. Every world has it for good.
pub(crate) const KEEPER: RegionId = RegionId(1);

/// The world's content, as `patch/manifest.rs` describes it. It stays encoded, because checkpoints copy it far more
/// often than upgrades read it.
#[derive(Message)]
#[message(name = "MarchlandManifest")]
pub(crate) struct StoredManifest {
    pub(crate) encoded: Bytes,
}
