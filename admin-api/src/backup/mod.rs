//! A backup of a running world: every group's state at one cut.
//!
//! ```text
//! ask for directory and vaults ─▶ take the cut ─▶ ask every replica for its hash ─▶ ask for the regions ─▶ manifest
//! ```
//!
//! States come from followers, which serve no edge. The hash of what was sent must be the majority's.

mod shelf;

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use marchland_proto::cluster::CutPiece;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_types::{CutNumber, GroupId, GroupKind};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};
use tonic::Streaming;

pub use self::shelf::{GroupState, Manifest, Shelf, ShelfError};
use crate::client::{AdminCluster, CallError};
use crate::verify::{
    Survey, VerifyError, highest_cut, judge, look_at_all, majority, no_new_region, survey, take_everywhere,
};

/// Owners change and nodes restart. No attempt begins after this time.
const TRY_FOR: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(250);
/// Longer than a node waits for the cut.
const PIECE_WITHIN: Duration = Duration::from_secs(40);

/// Why there is no new backup. Earlier ones are as they were.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The folder cannot be used.
    #[error(transparent)]
    Shelf(#[from] ShelfError),
    /// The world takes no cut.
    #[error("{0}: see `health`")]
    Cut(#[from] VerifyError),
    /// A group's state did not come whole.
    #[error("{0}: {1}")]
    Group(GroupId, String),
}

/// A backup that was written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Made {
    /// Its number in the folder.
    pub backup: u32,
    /// The cut that it holds.
    pub cut: u64,
    /// Regions, vaults and the directory.
    pub groups: usize,
    /// In the world, logged in or not.
    pub characters: u64,
    /// Of all states together.
    pub bytes: u64,
    /// Of those, what the folder did not have.
    pub new_bytes: u64,
    /// The verdict of `verify` at the cut.
    pub sound: bool,
}

/// Adds a backup to a folder. If the world is sound, only the `keep` newest ones stay.
pub async fn back_up(cluster: &AdminCluster, folder: &Path, keep: Option<NonZeroUsize>) -> Result<Made, BackupError> {
    let (shelf, began) = (Shelf::create(folder)?, Instant::now());
    let mut turn = 0;
    let manifest = loop {
        match attempt(cluster, &shelf, turn).await {
            Err(error @ (BackupError::Shelf(_) | BackupError::Cut(VerifyError::Call(CallError::Refused { .. })))) => {
                return Err(error);
            }
            Err(error) if began.elapsed() < TRY_FOR => tracing::debug!(%error, "backup: retrying"),
            ended => break ended?,
        }
        turn += 1;
        sleep(PAUSE).await;
    };
    let (bytes, new_bytes) = (shelf.check(&manifest)?, shelf.new_bytes(&manifest));
    let backup = shelf.add(&manifest)?;
    let Manifest { cut, characters, sound, groups, .. } = manifest;
    if let Some(keep) = keep.filter(|_| sound) {
        shelf.keep(keep)?;
    }
    Ok(Made { backup, cut, groups: groups.len(), characters, bytes, new_bytes, sound })
}

async fn attempt(cluster: &AdminCluster, shelf: &Shelf, turn: usize) -> Result<Manifest, BackupError> {
    // A backup is most wanted when a node has failed. If all have, the survey says why.
    let (mut there, said) = (cluster.clone(), join_all(cluster.nodes.iter().map(|node| node.status())).await);
    let taken_ms = said.iter().flatten().map(|status| status.wall_ms).next();
    let mut answers = said.iter().map(|status| status.is_ok() || taken_ms.is_none());
    there.nodes.retain(|_| answers.next() == Some(true));
    let mut found = survey(&there).await?;
    found.groups.remove(&GroupId::realm());
    for group in found.groups.values_mut() {
        group.replicas.retain(|replica| found.nodes.contains_key(&replica.node()));
    }
    let cut = highest_cut(&found).await?.next();
    let (regions, keyed): (Vec<GroupId>, _) =
        found.groups.keys().partition(|group| group.kind() == Some(GroupKind::Region));
    let streams = try_join_all(keyed.iter().map(|group| ask(&found, *group, cut, turn))).await?;
    let of_keyed = try_join_all(keyed.iter().zip(streams).map(|(group, stream)| receive(shelf, *group, stream)));
    let of_regions = async {
        take_everywhere(&found, cut).await?;
        let (answers, mut states) = (look_at_all(&found, cut, Instant::now() + TRY_FOR).await?, Vec::new());
        for group in regions {
            states.push(receive(shelf, group, ask(&found, group, cut, turn).await?).await?);
        }
        no_new_region(&there, &found).await?;
        Ok((answers, states))
    };
    let (of_keyed, (answers, of_regions)) = tokio::try_join!(of_keyed, of_regions)?;
    let (mut groups, world): (Vec<_>, String) = of_keyed.into_iter().chain(of_regions).unzip();
    let agreed: BTreeMap<_, _> =
        answers.iter().filter_map(|answer| Some((answer.group, majority(&answer.replicas)?))).collect();
    for state in &mut groups {
        let right = agreed.get(&state.id()).filter(|right| state.has_hash(right.state_hash));
        state.index =
            right.ok_or_else(|| BackupError::Group(state.id(), "its hash differs from the majority's".into()))?.index;
    }
    let report = judge(&answers);
    let (characters, sound) = (report.characters, report.sound());
    Ok(Manifest {
        format: shelf::FORMAT,
        taken_ms: taken_ms.unwrap_or(0),
        cut: cut.0,
        characters,
        sound,
        world,
        groups,
    })
}

/// Each attempt asks another follower.
async fn ask(
    found: &Survey<'_>,
    group: GroupId,
    cut: CutNumber,
    turn: usize,
) -> Result<Streaming<CutPiece>, VerifyError> {
    let described = &found.groups[&group];
    let followers = described.replicas.iter().map(|replica| replica.node()).filter(|node| *node != described.owner);
    Ok(found.nodes[&followers.cycle().nth(turn).unwrap_or(described.owner)].read_cut(group, cut).await?)
}

/// Returns the state, and of a directory the world's configuration.
async fn receive(
    shelf: &Shelf,
    group: GroupId,
    mut pieces: Streaming<CutPiece>,
) -> Result<(GroupState, String), BackupError> {
    let failed = |why: &str| BackupError::Group(group, why.to_owned());
    let (mut chunks, mut world) = (Vec::new(), String::new());
    loop {
        let piece = timeout(PIECE_WITHIN, pieces.message())
            .await
            .map_err(|_| failed("timed out waiting for data from its node"))?;
        match piece.map_err(|status| failed(status.message()))?.and_then(|piece| piece.piece) {
            Some(Piece::Chunk(chunk)) => chunks.push(shelf.put(&chunk)?),
            Some(Piece::WorldSection(section)) => world = section,
            Some(Piece::StateHash(hash)) => return Ok((GroupState::new(group, hash, chunks), world)),
            None => return Err(failed("its state stream ended early")),
        }
    }
}
