//! Backups of a running world. `docs/design/backups.md` explains the design.
//!
//! `draft.rs` identifies the world, and `capture.rs` reads it. The crate `marchland-backups` stores the result, and is
//! re-exported here.

mod capture;
mod draft;
mod notes;

use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Duration;

use futures::future::{BoxFuture, LocalBoxFuture, join_all};
pub use marchland_backups::*;
use marchland_proto::cluster::BackupNote;
use marchland_types::GroupId;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

pub use self::draft::draft;
pub use self::notes::add_note;
use crate::client::{AdminCluster, CallError};
use crate::health::Lineages;
use crate::verify::VerifyError;

/// Owners change and nodes restart. No attempt begins after this time.
const TRY_FOR: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(250);

/// Why there is no new backup. Earlier ones are as they were.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The folder cannot be used.
    #[error(transparent)]
    Shelf(#[from] ShelfError),
    /// A node refuses this caller, or has stopped responding.
    #[error(transparent)]
    Refused(CallError),
    /// The world takes no cut.
    #[error("{0}: see `health`")]
    Cut(VerifyError),
    /// There is no one world to back up.
    #[error("{0}: see `health`")]
    MixedLineages(Lineages),
    /// A region has no running host with its rules.
    #[error("an upgrade is under way, and a region has no reachable node with its rules: finish `world upgrade`")]
    MixedRules,
    /// No leader of the directory has answered.
    #[error("the world's directory has no leader that responds: see `health`")]
    NoDirectory,
    /// A group's state did not come whole.
    #[error("{0}: {1}")]
    Group(GroupId, String),
    /// A key to encrypt to is malformed.
    #[error("--encrypt-to: {0}")]
    Key(#[from] NotPublicKey),
    /// A backup by hand would expose what the schedule encrypts.
    #[error(
        "this world's backups are encrypted, and there is no backup.pub with its current keys next to the profile: \
         add --encrypt-to KEY, or --unencrypted"
    )]
    NoKeys,
    /// The world does not back itself up.
    #[error("no reachable node has a [backup] section that it may use: name a folder or a bucket with --out")]
    NoSchedule,
    /// The node that was asked for a backup reports this.
    #[error("node {0}: {1}")]
    Node(u32, String),
}

impl From<VerifyError> for BackupError {
    fn from(error: VerifyError) -> Self {
        match error {
            VerifyError::Call(refused @ CallError::Refused { .. }) => Self::Refused(refused),
            VerifyError::MixedLineages(lineages) => Self::MixedLineages(lineages),
            error => Self::Cut(error),
        }
    }
}

/// A backup that was written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Made {
    /// Its number in the folder.
    pub backup: u32,
    /// The cut that it holds.
    pub cut: u64,
    /// Regions, vaults and the directory.
    pub groups: usize,
    /// In the world, logged in or not.
    pub characters: u64,
    /// Built-in accounts, of all worlds.
    pub accounts: u64,
    /// Of all states together.
    pub bytes: u64,
    /// Of those, what the folder did not have.
    pub new_bytes: u64,
    /// The verdict of `verify` at the cut.
    pub sound: bool,
    /// Backups that `keep` left alone, because they are not known to be of this world.
    pub other_backups: usize,
    /// Why older backups or unused chunks remain. The new backup is complete all the same.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_removed: Option<String>,
    /// Why the backup has no accounts, although the world uses them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lacks_accounts: Option<String>,
}

impl Made {
    /// Why a restore from this backup might not bring the whole world back.
    #[must_use]
    pub fn flaw(&self) -> Option<String> {
        let lacks = self.lacks_accounts.as_ref().map(|why| format!("backup {} lacks the accounts: {why}", self.backup));
        lacks.or((!self.sound).then(|| format!("the world was not sound at backup {}: see `verify`", self.backup)))
    }
}

/// Where and how backups are written.
pub struct Destination {
    /// The folder or bucket.
    pub shelf: Shelf,
    /// Empty for no encryption.
    pub keys: PublicKeys,
    /// Applies only after a backup without a [flaw](Made::flaw).
    pub retention: Retention,
}

/// Adds a backup to a folder. If the world is sound, only its `keep` newest ones stay.
pub async fn back_up(cluster: &AdminCluster, folder: &Path, keep: Option<NonZeroUsize>) -> Result<Made, BackupError> {
    let (keys, retention) = (PublicKeys::default(), keep.map_or(Retention::All, Retention::Newest));
    Destination { shelf: Shelf::at(folder), keys, retention }.back_up(cluster, Origin::Command).await
}

/// Has the world write a backup to its own destination now, and waits for it.
pub fn request(cluster: &AdminCluster) -> BoxFuture<'_, Result<Made, BackupError>> {
    request_as(cluster, None)
}

/// The same, as an operation if there is an `actor`. A tool's name is replaced with that of its certificate.
pub(crate) fn request_as(cluster: &AdminCluster, actor: Option<String>) -> BoxFuture<'_, Result<Made, BackupError>> {
    Box::pin(async move {
        let said = join_all(cluster.nodes.iter().map(|node| node.status())).await;
        let able = cluster.nodes.iter().zip(&said).filter_map(|(node, said)| {
            let status = said.as_ref().ok()?;
            Some((status.backup.as_ref()?.is_in_charge, status.node, node))
        });
        let (_, number, node) = able.max_by_key(|(is_in_charge, ..)| *is_in_charge).ok_or(BackupError::NoSchedule)?;
        let reply = node.back_up(actor).await.map_err(BackupError::Refused)?;
        serde_json::from_str(&reply.made).map_err(|_| BackupError::Node(number, reply.error))
    })
}

impl Destination {
    /// Adds a backup, and deletes expired ones. The calls of the store block the thread that polls this.
    pub fn back_up<'a>(
        &'a self,
        cluster: &'a AdminCluster,
        origin: Origin,
    ) -> LocalBoxFuture<'a, Result<Made, BackupError>> {
        self.back_up_after(cluster, origin, Duration::ZERO)
    }

    /// The same for a schedule, whose earlier backups age by at most `elapsed`.
    pub fn back_up_after<'a>(
        &'a self,
        cluster: &'a AdminCluster,
        origin: Origin,
        elapsed: Duration,
    ) -> LocalBoxFuture<'a, Result<Made, BackupError>> {
        Box::pin(async move {
            let mut writer = Writer::begin(&self.shelf, &self.keys, origin, now_ms())?;
            let written = write(cluster, &mut writer, elapsed).await;
            let manifest = written.as_ref().ok().map(|(_, manifest)| manifest);
            let others = writer.retain(self.retention, manifest);
            if let Ok((made, manifest)) = &written
                && made.sound
            {
                self.report(cluster, made, manifest, made.flaw().is_none() && others.is_ok()).await;
            }
            let finished = writer.finish(self.retention, manifest);
            Ok(Made {
                other_backups: if origin == Origin::Command { others.as_ref().copied().unwrap_or(0) } else { 0 },
                not_removed: others.and(finished).err().map(|error| error.to_string()),
                ..written?.0
            })
        })
    }

    /// A node that misses this reports an older backup, and `health` takes the newest.
    async fn report(&self, cluster: &AdminCluster, made: &Made, manifest: &Manifest, has_deleted: bool) {
        let location = self.shelf.location();
        let note = BackupNote {
            taken_ms: manifest.taken_ms,
            number: made.backup,
            folder: marchland_os::canonicalize(location).as_deref().unwrap_or(location).display().to_string(),
            bytes: made.bytes,
            new_bytes: made.new_bytes,
            characters: made.characters,
            keep: match self.retention {
                Retention::Newest(count) if has_deleted => count.get().try_into().unwrap_or(0),
                Retention::Newest(_) | Retention::All | Retention::Days(_) => 0,
            },
            is_by_node: manifest.origin != Origin::Command,
            verified: None,
        };
        join_all(cluster.nodes.iter().map(|node| node.note(note.clone()))).await;
    }
}

async fn write(
    cluster: &AdminCluster,
    writer: &mut Writer<'_>,
    elapsed: Duration,
) -> Result<(Made, Manifest), BackupError> {
    let began = Instant::now();
    let mut turn = 0;
    let (mut manifest, bytes) = loop {
        match capture::attempt(cluster, writer, turn, elapsed).await {
            Err(error @ (BackupError::Shelf(_) | BackupError::Refused(_) | BackupError::MixedLineages(_))) => {
                return Err(error);
            }
            Err(error) if began.elapsed() < TRY_FOR => {
                tracing::debug!(%error, "backup: retrying");
                turn += usize::from(matches!(error, BackupError::Group(..)));
            }
            ended => break ended?,
        }
        sleep(PAUSE).await;
    };
    let (backup, new_bytes) = writer.commit(&mut manifest)?;
    let made = Made {
        backup,
        cut: manifest.cut,
        groups: manifest.groups.len(),
        characters: manifest.characters,
        accounts: manifest.accounts.unwrap_or(0),
        bytes,
        new_bytes,
        sound: manifest.sound,
        lacks_accounts: manifest.lacks_accounts.clone(),
        ..Made::default()
    };
    Ok((made, manifest))
}
