//! Writes a region's state as a checkpoint, and reads it back. Every call blocks.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::CheckpointHeader;
use marchland_raft::{Applied, MachineFault, PersistError};
use marchland_region_core::{Game, Region, RegionView, RulesId};
use marchland_storage::checkpoint::{CheckpointError, CheckpointHeader as StoredHeader, CheckpointInfo, Checkpoints};
use marchland_storage::disk::Disk;
use marchland_types::behaviour::is_bare;
use marchland_types::limits::SNAPSHOT_CHUNK_BYTES;
use marchland_types::{GroupId, Tick, point};
use prost::Message;

use crate::misfit::Misfit;

/// Format of a region's checkpoint header.
pub(super) const CHECKPOINT_FORMAT: u32 = 1;
/// The same header, for every game but a bare one.
const VERSIONED_CHECKPOINT_FORMAT: u32 = 2;

pub(super) fn encode_and_write<G: Game, D: Disk>(
    checkpoints: &Checkpoints<D>,
    group: GroupId,
    build: String,
    view: &RegionView<G>,
    applied: &Applied,
) -> Result<(), PersistError> {
    let format = if is_bare(view.behaviour()) { CHECKPOINT_FORMAT } else { VERSIONED_CHECKPOINT_FORMAT };
    let about =
        About { format, tick: view.tick(), state_hash: view.state_hash_full(), rules: view.rules().into(), build };
    write(checkpoints, group, about, Bytes::from(view.encode()), applied)
}

/// What a checkpoint's header says of its body.
pub(super) struct About {
    pub(super) format: u32,
    pub(super) tick: Tick,
    pub(super) state_hash: u64,
    pub(super) rules: RulesId,
    pub(super) build: String,
}

/// Makes an encoded state durable.
pub(super) fn write<D: Disk>(
    checkpoints: &Checkpoints<D>,
    group: GroupId,
    about: About,
    mut body: Bytes,
    applied: &Applied,
) -> Result<(), PersistError> {
    let fault = |reason: String| PersistError::Fault(MachineFault { group, reason });
    let Some(position) = applied.position else { return Err(fault("nothing was applied yet".into())) };
    let header = CheckpointHeader {
        format: about.format,
        group: group.0,
        index: position.index.0,
        term: position.term.0,
        membership: applied.membership.clone(),
        tick: about.tick.0,
        state_hash: about.state_hash,
        rules_version: about.rules.rules_version,
        content_hash: about.rules.content_hash,
        build: about.build,
    };
    let stored = StoredHeader {
        group,
        position,
        membership: applied.membership.clone(),
        meta: Bytes::from(header.encode_to_vec()),
    };
    let chunks = std::iter::from_fn(|| (!body.is_empty()).then(|| body.split_to(SNAPSHOT_CHUNK_BYTES.min(body.len()))));
    point!("region.checkpoint_encoded");
    checkpoints.write(&stored, chunks).map(drop).map_err(|error| {
        let reason = format!("checkpoint at {position}: {error}");
        if error.is_refusal() { PersistError::Refused(reason) } else { fault(reason) }
    })
}

/// Why there is no region in a checkpoint.
pub(super) enum Unloaded {
    /// The system refuses to open it for now: that says nothing about it.
    Refused(String),
    /// The file is of no use to any build.
    Damaged(String),
    /// Another build reads it.
    Misfit(Misfit),
    /// It has these rules, and not this build's.
    Rules(RulesId, StoredHeader),
}

impl From<CheckpointError> for Unloaded {
    fn from(error: CheckpointError) -> Self {
        if error.is_refusal() { Self::Refused(error.to_string()) } else { Self::Damaged(error.to_string()) }
    }
}

/// `None` if the header cannot be read, which [`load`] then reports.
pub(super) fn rules_in<D: Disk>(checkpoints: &Checkpoints<D>, info: &CheckpointInfo) -> Option<RulesId> {
    let header = CheckpointHeader::decode(checkpoints.read(info).ok()?.header().meta.clone()).ok()?;
    Some(RulesId::from((header.rules_version, header.content_hash)))
}

/// Reads a checkpoint and makes a region of it.
pub(super) fn load<G: Game, D: Disk>(
    checkpoints: &Checkpoints<D>,
    info: &CheckpointInfo,
    game: Arc<G>,
) -> Result<(StoredHeader, Region<G>), Unloaded> {
    let damaged = |error: &dyn std::fmt::Display| Unloaded::Damaged(format!("{}: {error}", info.path.display()));
    let reader = checkpoints.read(info)?;
    let stored = reader.header().clone();
    let header = CheckpointHeader::decode(stored.meta.clone()).map_err(|e| damaged(&format!("header: {e}")))?;
    if !matches!(header.format, CHECKPOINT_FORMAT | VERSIONED_CHECKPOINT_FORMAT) {
        return Err(Unloaded::Misfit(Misfit::Format { found: header.format, supported: VERSIONED_CHECKPOINT_FORMAT }));
    }
    let body = reader.body()?.concat();
    let wanted = RulesId::from((header.rules_version, header.content_hash));
    let fits = wanted.fits(&*game);
    if fits {
        let state = marchland_region_core::StoredState::new(&body);
        game.resumes(state).map_err(|reason| Unloaded::Misfit(Misfit::Parts(reason)))?;
    }
    match Region::decode(game, &body) {
        Ok(region) => Ok((stored, region)),
        // Other rules may have other components, whose bytes look damaged to this build.
        Err(_) if !fits => Err(Unloaded::Rules(wanted, stored)),
        Err(error) => Err(Misfit::of(&error).map_or_else(|| damaged(&error), Unloaded::Misfit)),
    }
}
