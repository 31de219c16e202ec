//! The rules that a backup has, if they were published to its world.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use marchland_admin::backup::{Manifest, Shelf};
use marchland_admin::files::{by_digest, digest, read_list};
use marchland_proto::storage::{FileChunk, GameVersion, Publications, RulesIndex};
use marchland_region_core::{BACK_FILE, Files, PAST_FILE, RulesId};
use marchland_router::chunk_records;
use marchland_router_core::Key;
use marchland_types::GroupKind;
use prost::Message;

use super::Stopped;
use crate::game::folder::{Folder, RulesFolder};
use crate::game::served::AnyServed;
use crate::seams::{Production, Seams};

fn each_record(
    (shelf, backup): (&Shelf, &Manifest),
    mut read: impl FnMut(Key, &[u8]) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let directory = backup.groups.iter().find(|state| state.id().kind() == Some(GroupKind::Directory));
    for chunk in shelf.pages(directory.context("the backup has no directory")?) {
        let (page, _) = chunk_records(chunk?)?;
        for (key, value) in page.keys.iter().zip(&page.values) {
            Key::decode(key).map_or(Ok(()), |key| read(key, value))?;
        }
    }
    Ok(())
}

fn read_files(backup: (&Shelf, &Manifest), wanted: &BTreeSet<u64>) -> anyhow::Result<BTreeMap<u64, Bytes>> {
    let mut chunks = BTreeMap::new();
    each_record(backup, |key, value| {
        if let Key::File(file, index) = key
            && wanted.contains(&file)
        {
            chunks.insert((file, index), FileChunk::decode(value)?.bytes);
        }
        Ok(())
    })?;
    let whole = |file: &u64| {
        let parts = Vec::from_iter(chunks.range((*file, 0)..=(*file, u32::MAX)).map(|(_, bytes)| &bytes[..]));
        let bytes = Bytes::from(parts.concat());
        ensure!(digest(&bytes) == *file, "the backup lacks the published file {file:016x}");
        Ok((*file, bytes))
    };
    wanted.iter().map(whole).collect()
}

/// The game to check and restore a backup with: the rules that were published last, or else those of the build.
pub fn game_of_backup(
    served: AnyServed<Production>,
    backup: (&Shelf, &Manifest),
) -> anyhow::Result<AnyServed<Production>> {
    if served.game.publishable().is_none() {
        return Ok(served);
    }
    let last = versions(backup)?.pop().unwrap_or_default();
    if last.files == 0 {
        ensure!(!served.game.is_blank(), "the backup has no published rules: restore it with the game's own server");
        return Ok(served);
    }
    build(&served, backup, last)
}

/// The game that `restore --upgrade` gives a backup: the build's, as if its files were published to that world.
pub fn successor_of_backup(
    served: AnyServed<Production>,
    backup: (&Shelf, &Manifest),
) -> anyhow::Result<AnyServed<Production>> {
    let mut files = served.game.files();
    if files.is_empty() {
        return Ok(served);
    }
    let Some(running) = last_published(&served, backup)? else { return Ok(served) };
    let mut published = running.game.files();
    published.retain(|path, _| ![PAST_FILE, BACK_FILE].contains(&path.as_str()));
    if published == files {
        return Ok(running);
    }
    let past = running.game.with_services().and_then(|game| Some(game.succession()?.past()));
    files.insert(PAST_FILE.to_owned(), past.unwrap_or_default());
    served.with_files(files).map_err(|why| anyhow!("this build's rules cannot follow the backup's: {why}"))
}

/// `None` if no files were published, or if they need another server.
pub(super) fn last_published(
    served: &AnyServed<Production>,
    backup: (&Shelf, &Manifest),
) -> anyhow::Result<Option<AnyServed<Production>>> {
    let Some(last) = versions(backup)?.pop().filter(|last| last.files != 0) else { return Ok(None) };
    let game = served.with_files(files_of(backup, last)?).ok();
    Ok(game.filter(|game| game.rules().fit(last.rules_version, last.content_hash)))
}

/// The game of an earlier publication. `None` if none had these rules, or if they need another server.
pub(super) fn earlier_game(
    served: &AnyServed<Production>,
    backup: (&Shelf, &Manifest),
    rules: RulesId,
) -> anyhow::Result<Option<AnyServed<Production>>> {
    let version = versions(backup)?.into_iter().rfind(|it| RulesId::from((it.rules_version, it.content_hash)) == rules);
    let game = version.map(|version| build(served, backup, version)).transpose()?;
    Ok(game.filter(|game| game.rules().fit(rules.rules_version, rules.content_hash)))
}

/// Oldest first.
fn versions(backup: (&Shelf, &Manifest)) -> anyhow::Result<Vec<GameVersion>> {
    let mut versions = Vec::new();
    each_record(backup, |key, value| {
        if key == Key::Publications {
            versions.extend(Publications::decode(value)?.kept.into_iter().filter_map(|it| it.version));
        }
        Ok(())
    })?;
    Ok(versions)
}

fn build(
    served: &AnyServed<Production>,
    backup: (&Shelf, &Manifest),
    version: GameVersion,
) -> anyhow::Result<AnyServed<Production>> {
    let files = files_of(backup, version)?;
    served.with_files(files).map_err(|why| anyhow!("this server cannot build the backup's rules: {why}"))
}

fn files_of(backup: (&Shelf, &Manifest), version: GameVersion) -> anyhow::Result<Files> {
    let list = match version.files {
        0 => Vec::new(),
        list => read_list(&read_files(backup, &[list].into())?[&list])?,
    };
    let files = read_files(backup, &list.iter().map(|file| file.digest).collect())?;
    Ok(list.into_iter().map(|file| (file.path, files[&file.digest].clone())).collect())
}

impl Stopped {
    /// Writes the published files into the data folder, because the node needs them before it opens its directory.
    pub(super) async fn install_rules(&self, served: &AnyServed<Production>) -> anyhow::Result<()> {
        let Some(version) = self.directory().publications().await?.pop().and_then(|last| last.version) else {
            return Ok(());
        };
        let (list, files) = by_digest(&served.game.files());
        if list == version.files {
            let folder = RulesFolder::new(self.seams.disk(), &self.settings.data);
            files.iter().try_for_each(|(file, bytes)| folder.write(*file, bytes))?;
            folder.set_index(&RulesIndex { kept: vec![version], current: Some(version) })?;
        }
        Ok(())
    }
}
