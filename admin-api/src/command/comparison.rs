//! `marchland admin player compare` and `player restore`, which help one player from a backup.

use std::collections::BTreeMap;
use std::io::Write;

use clap::Args;
use marchland_accounts::comparison::{ComparedAsset, ComparedComponent, Comparison, RESTORE_COMMAND, Search};
use marchland_accounts::{Action, Target};
use marchland_proto::storage::RecordPage;
use marchland_types::text::printable;
use marchland_types::{CharacterId, GroupId, GroupKind};
use prost::Message;
use serde::Serialize;
use serde_json::json;

use super::CommandError;
use super::operations::{Ended, Terminal};
use super::services::ServiceCommand;
use crate::backup::{BackupChoice, BackupError, GroupState, Manifest, Shelf, ShelfError, Source, Wanted, draft};
use crate::operations::OperateError;
use crate::service_call::SHARED_KEY;
use crate::status::timestamp;

#[derive(Args, Clone, Debug)]
pub(super) struct CompareArgs {
    /// The character's current name.
    #[arg(required_unless_present = "id")]
    character: Option<String>,
    /// The character's id, instead of its name.
    #[arg(long, conflicts_with = "character")]
    id: Option<u64>,
    #[command(flatten)]
    source: BackupChoice,
}

#[derive(Args, Clone, Debug)]
pub(super) struct RestoreArgs {
    #[command(flatten)]
    compare: CompareArgs,
    /// A component, as `compare` names it. Repeat the option to restore several together.
    // The newest backup may no longer be the one that was compared.
    #[arg(long, value_name = "NAME", required = true, requires = "backup")]
    component: Vec<String>,
    /// Reason to record in the audit log.
    #[arg(long, value_parser = super::direct::reason)]
    reason: String,
    /// Repeating the command with this idempotency key shows its result, and runs nothing. [default: a random one]
    #[arg(long, value_name = "KEY")]
    once: Option<String>,
}

/// Why a backup gives no state of a character.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    #[error(transparent)]
    Shelf(#[from] ShelfError),
    #[error(transparent)]
    World(BackupError),
    #[error("this version cannot read its state of {0}: {1}")]
    State(GroupId, String),
    #[error("backup {0} was taken from a copy of the world")]
    OfCopy(u32),
    #[error("the character is not in backup {0}: it had not played yet, or that is a backup of another world")]
    Absent(u32),
}

#[derive(Serialize)]
struct Report {
    backup: u32,
    taken_ms: u64,
    source: Source,
    #[serde(flatten)]
    character: Comparison,
    /// The arguments of `marchland admin` that replace each missing asset.
    grants: Vec<String>,
}

fn unreadable<E: ToString>(group: &GroupState) -> impl Fn(E) -> SearchError {
    move |error| SearchError::State(group.id(), error.to_string())
}

fn search_group(shelf: &Shelf, group: &GroupState, search: &mut Search) -> Result<(), SearchError> {
    if group.id().kind() == Some(GroupKind::Region) {
        let chunks = group.chunks.iter().map(|name| shelf.chunk(name)).collect::<Result<Vec<_>, _>>()?;
        return search.record.region(&chunks.concat()).map_err(unreadable(group));
    }
    shelf.pages(group).try_for_each(|chunk| {
        search.page(RecordPage::decode(chunk?).map_err(unreadable(group))?).map_err(unreadable(group))
    })
}

/// Reads the directory and the group that it names. The others are read only if the character was on its way.
fn search(shelf: &Shelf, manifest: &Manifest, id: CharacterId) -> Result<Search, SearchError> {
    let of_kind = |kind| manifest.groups.iter().filter(move |group| group.id().kind() == Some(kind));
    let mut search = Search::new(id);
    of_kind(GroupKind::Directory).try_for_each(|group| search_group(shelf, group, &mut search))?;
    let Some(entry) = &search.entry else { return Ok(search) };
    let mut groups = Vec::from_iter(of_kind(GroupKind::Region).chain(of_kind(GroupKind::Vault)));
    groups.sort_by_key(|group| group.id().0 != entry.group);
    for group in groups {
        if search.record.held.is_none() {
            search_group(shelf, group, &mut search)?;
        }
    }
    Ok(search)
}

impl<W: Write> Terminal<'_, W> {
    async fn comparison(&self, args: &CompareArgs) -> Result<Report, CommandError> {
        let target = Target { character: args.character.clone(), id: args.id, ..Target::default() };
        let id: u64 = self.moderate(Action::Identify { target }).await?;
        let world = draft(self.cluster).await.map_err(SearchError::World)?;
        let (shelf, backup, manifest) =
            args.source.open_for(Wanted::Running(&world), !self.json).map_err(SearchError::from)?;
        // A staging copy has the same characters, with whatever testers gave them.
        if manifest.is_copy && !world.is_copy {
            return Err(SearchError::OfCopy(backup).into());
        }
        let saved = search(&shelf, &manifest, CharacterId(id))?.finish(backup).ok_or(SearchError::Absent(backup))?;
        let (target, taken_ms) = (Target { id: Some(id), ..Target::default() }, manifest.taken_ms);
        let character: Comparison = self.moderate(Action::Compare { target, saved }).await?;
        // Items of a kind that is not in the table of assets have a name like `#7`, and cannot be granted.
        let is_asset = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        let missing = character.goods.iter().filter(|(asset, it)| it.then > it.now && is_asset(asset));
        let grants = Vec::from_iter(missing.map(|(asset, it)| {
            let (count, key) = (it.then - it.now, format!("{SHARED_KEY}{taken_ms}-{id}-{asset}"));
            format!("ledger grant id:{id} {asset} {count} --reason backup-{backup} --once {key}")
        }));
        Ok(Report { backup, taken_ms, source: manifest.source(), character, grants })
    }

    pub(super) async fn compare(&mut self, args: &CompareArgs) -> Ended {
        let mut report = self.comparison(args).await?;
        report.character.components.retain(|_, it| it.then != it.now);
        report.character.components.values_mut().for_each(|it| it.stored.clear());
        self.print(&report, describe)
    }

    pub(super) async fn restore_components(&mut self, args: &RestoreArgs) -> Ended {
        let RestoreArgs { compare, component, reason, once } = args.clone();
        let refuse = |why: String| Err(OperateError::Refused(printable(&why)).into());
        let Report { backup, character, .. } = self.comparison(&compare).await?;
        if character.deleted {
            return refuse("the character is deleted: use `player undelete` first".into());
        }
        let mut components = BTreeMap::new();
        for name in component {
            match character.components.get(&name) {
                Some(ComparedComponent { refusal: None, stored, .. }) => components.insert(name, stored),
                Some(ComparedComponent { refusal: Some(why), .. }) => {
                    return refuse(format!("{name} cannot be restored: {why}"));
                }
                None => {
                    let known = Vec::from_iter(character.components.keys().map(String::as_str)).join(", ");
                    return refuse(format!("{name} is not among the game's own components of this character: {known}"));
                }
            };
        }
        let arguments = Some(json!({ "backup": backup, "components": components }).to_string());
        let (name, character) = (RESTORE_COMMAND.to_owned(), Some(format!("id:{}", character.id)));
        self.service(&ServiceCommand::Call { name, arguments, on: None, character, once, reason }).await
    }
}

fn describe(Report { backup, taken_ms, source, character, grants }: &Report) -> String {
    let Comparison { id, name, deleted, components, goods, missing_items } = character;
    let (state, taken) = (if *deleted { ", deleted" } else { "" }, timestamp(*taken_ms));
    let mut lines = vec![format!("{name} (id {id}{state}) in backup {backup} of {taken}, from {source}")];
    for (name, ComparedComponent { then, now, refusal, .. }) in components {
        lines.extend([format!("component {name}"), format!("  then: {then}"), format!("  now:  {now}")]);
        lines.extend(refusal.iter().map(|why| format!("  cannot be restored: {why}")));
    }
    lines.extend(
        goods.iter().map(|(asset, ComparedAsset { then, now })| format!("asset {asset}: {then} then, {now} now")),
    );
    lines.extend(missing_items.iter().map(|item| format!("item {item} is no longer carried")));
    if lines.len() == 1 {
        lines.push("no differences".into());
    }
    if !grants.is_empty() {
        lines.push("Missing goods may have been spent, stored or traded away. Check that first:".into());
        lines.push(format!("  marchland admin ledger statement id:{id}"));
        lines.push("If they were lost, grant new ones:".into());
        lines.extend(grants.iter().map(|grant| format!("  marchland admin {grant}")));
    }
    lines.iter().map(|line| printable(line) + "\n").collect()
}
