//! `restore --upgrade`: the services and the published rules follow the regions to the rules of this build.

use std::panic::{AssertUnwindSafe, catch_unwind};

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use marchland_admin::backup::{Manifest, Shelf};
use marchland_admin::files::by_digest;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    DirectoryOperations, FileChunk, GameVersion, GroupPlan, Publication, Publications, RulesIndex, ServiceOrder,
    ServiceSetup, VaultCharacter,
};
use marchland_region_core::StoredState;
use marchland_router::chunk_records;
use marchland_router_core::Key;
use marchland_router_core::operation::{add_publication, check_service_groups, running_publish};
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_types::seam::Clock;
use marchland_types::{GroupId, GroupKind, ReplicaId};
use prost::Message;

use super::Stopped;
use super::published::last_published;
use super::records::replace;
use crate::game::folder::{Folder, RulesFolder};
use crate::game::served::{AnyServed, WithServices};
use crate::operations::FILE_CHUNK_BYTES;
use crate::seams::{Production, Seams};

fn service_groups(served: &AnyServed<Production>) -> u32 {
    served.game.with_services().and_then(|game| Some(game.services()?.groups())).unwrap_or(0)
}

/// Refuses what the backup's directory would refuse once the world runs.
pub(super) fn check(served: &AnyServed<Production>, operations: &DirectoryOperations) -> anyhow::Result<()> {
    ensure!(!served.game.is_blank(), "this server has no rules of its own: use --upgrade in the game's folder");
    ensure!(running_publish(operations).is_none(), "the backup was taken during a publish: upgrade another backup");
    check_service_groups(operations, service_groups(served)).map_err(|objection| anyhow!("{objection}"))
}

/// Tries the rules on what no region has, as a publish does: offline characters, parked instances and services.
/// `region` is the state of one that has the old rules.
pub(super) fn try_stored(
    served: &AnyServed<Production>,
    (shelf, backup): (&Shelf, &Manifest),
    region: &[u8],
) -> anyhow::Result<()> {
    let game = served.game.with_services();
    let Some(rules) = game.as_deref().and_then(WithServices::succession) else { return Ok(()) };
    let published = last_published(served, (shelf, backup))?.and_then(|published| published.game.with_services());
    // Without the backup's rules, there are no earlier results of an edited migration to compare with.
    let running = published.as_deref().and_then(WithServices::succession).unwrap_or(rules);
    let trial = rules.trial(running, &rules.changed_types(StoredState::new(region)));
    let changed = trial.changed_records();
    let try_record = |key: &Bytes, value: &Bytes| {
        let tried = match Key::decode(key) {
            Ok(Key::Kept(_)) => trial.try_character(&VaultCharacter::decode(value.clone())?.record),
            Ok(Key::Service(key)) if changed.iter().any(|range| range.contains(&key)) => trial.try_record(&key, value),
            Ok(_) | Err(_) => Ok(()),
        };
        tried.map_err(anyhow::Error::msg).context("this build's rules cannot take the backup over")
    };
    let needs_trial = |kind| {
        kind == GroupKind::Vault && trial.changes_characters() || kind == GroupKind::Service && !changed.is_empty()
    };
    for state in backup.groups.iter().filter(|state| state.id().kind().is_some_and(needs_trial)) {
        for chunk in shelf.pages(state) {
            let (page, _) = chunk_records(chunk?)?;
            let try_page = || page.keys.iter().zip(&page.values).try_for_each(|(key, value)| try_record(key, value));
            catch_unwind(AssertUnwindSafe(try_page)).map_err(|_| anyhow!("a migration panicked"))??;
        }
    }
    Ok(())
}

impl Stopped {
    /// Returns the entries for the directory's log. The replica `own` bootstraps the service groups if they are new.
    pub(super) async fn upgrade(&self, served: &AnyServed<Production>, own: ReplicaId) -> anyhow::Result<Vec<Body>> {
        let mut entries = Vec::new();
        if !self.directory().publications().await?.is_empty() {
            self.record_publication(self.store_own_rules(served).await?).await?;
        }
        let (rules, groups) = (served.rules().current, service_groups(served));
        let has_services = self.directory().operations().await?.services.is_some();
        if has_services || groups > 0 {
            let (rules_version, content_hash) = (rules.rules_version, rules.content_hash);
            let setup = ServiceSetup { groups, rules_version, content_hash, ..ServiceSetup::default() };
            let plan =
                |number| GroupPlan { group: GroupId::service(self.settings.world, number).0, replicas: vec![own.0] };
            let plans = if has_services { Vec::new() } else { (1..=groups).map(plan).collect() };
            entries.push(Body::Services(ServiceOrder { setup: Some(setup), plans }));
        }
        Ok(entries)
    }

    /// Makes a version the last publication, so that the nodes do not return to the backup's.
    async fn record_publication(&self, version: GameVersion) -> anyhow::Result<()> {
        let mut publications = Publications { kept: self.directory().publications().await? };
        if publications.kept.last().is_some_and(|last| last.version == Some(version)) {
            return Ok(());
        }
        let publication = Publication {
            version: Some(version),
            at_ms: self.seams.clock().wall_ms(),
            // The command needs no certificate, so it knows only where it runs.
            actor: format!("node {}", self.settings.node),
            reason: "restore --upgrade".into(),
            ..Publication::default()
        };
        let mut operations = self.directory().operations().await?;
        add_publication(&mut operations, &mut publications, publication);
        let directory = self.keyed.namespace(GroupId::directory(self.settings.world));
        replace(&directory, &Key::Publications, publications.encode_to_vec()).await?;
        replace(&directory, &Key::Operations, operations.encode_to_vec()).await?;
        directory.persist().await?;
        Ok(())
    }

    /// Stores this build's files as a publish does, so that later backups have them.
    async fn store_own_rules(&self, served: &AnyServed<Production>) -> anyhow::Result<GameVersion> {
        let (rules, own) = (served.rules().current, served.game.files());
        let (list, files) = if own.is_empty() { Default::default() } else { by_digest(&own) };
        let version = GameVersion { rules_version: rules.rules_version, content_hash: rules.content_hash, files: list };
        let folder = RulesFolder::new(self.seams.disk(), &self.settings.data);
        let directory = self.keyed.namespace(GroupId::directory(self.settings.world));
        for (digest, bytes) in files {
            folder.write(digest, &bytes)?;
            for (index, chunk) in (0..).zip(bytes.chunks(FILE_CHUNK_BYTES as usize)) {
                let chunk = FileChunk { digest, index, bytes: bytes.slice_ref(chunk) };
                replace(&directory, &Key::File(digest, index), chunk.encode_to_vec()).await?;
            }
        }
        directory.persist().await?;
        folder.set_index(&RulesIndex { kept: vec![version], current: Some(version) })?;
        Ok(version)
    }
}
