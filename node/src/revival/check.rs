//! Whether a backup can be restored. `restore --check` and a real restore both begin here, so they refuse the same
//! backups. Nothing is written, and only one region or one chunk is in memory at a time.

use std::collections::BTreeSet;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use marchland_admin::backup::{GroupState, Manifest, Shelf};
use marchland_proto::storage::{DirectoryGenesis, DirectoryOperations, Publications};
use marchland_region_core::{RulesId, StateFacts, state_facts};
use marchland_router::chunk_records;
use marchland_router_core::{Key, MapRegion};
use marchland_types::{GroupId, GroupKind, WorldId};
use prost::Message;

use super::published::earlier_game;
use crate::config::WorldConfig;
use crate::game::served::AnyServed;
use crate::members::incarnation::check_shape;
use crate::seams::Production;

/// The barrier and the activation. A migration has only the latter.
const UPGRADE_ENTRIES: u64 = 2;

/// What the backup's directory says of its world.
#[derive(Default)]
struct Described {
    world: Option<DirectoryGenesis>,
    operations: DirectoryOperations,
    groups: Vec<GroupId>,
    /// An upgrade or a publish changes these before any region's.
    newest_rules: Option<RulesId>,
}

/// Whether a backup is whole, and fits a configuration and this build. If the restore `upgrades`, the build's rules
/// need only be able to take it over.
pub fn check(
    world: &WorldConfig,
    served: &AnyServed<Production>,
    (shelf, backup): (&Shelf, &Manifest),
    upgrades: bool,
) -> anyhow::Result<()> {
    let was = WorldConfig::of_backup(backup)?;
    ensure!(was.id == world.id, "the backup is of {}: choose another one, or correct world.id", backup.source());
    ensure!(
        (was.id, was.grid, was.ground) == (world.id, world.grid, world.ground),
        "world.id, world.grid and world.ground must match the backup:\n{}",
        backup.world
    );
    let (id, mut present, mut described) = (WorldId(world.id), BTreeSet::new(), Described::default());
    let build = rules_of(served);
    let mut has_own_rules = false;
    let mut to_change = Vec::new();
    let mut state_with_old_rules = None;
    for state in &backup.groups {
        let group = state.id();
        ensure!(state.index < u64::MAX / 2 && group.world() == id, "the manifest is damaged at {group}");
        ensure!(present.insert(group), "the manifest is damaged: it lists {group} twice");
        ensure!(!state.chunks.is_empty(), "the backup lacks the chunks of {group}");
        let hash = match group.kind() {
            Some(GroupKind::Region) => whole(shelf, state).and_then(|bytes| {
                let facts = state_facts(&bytes)?;
                if needed(served, &facts, upgrades) != Needed::Nothing {
                    to_change.push((state, facts.rules));
                }
                if !fits(served, facts.rules) {
                    state_with_old_rules.get_or_insert(bytes);
                    return Ok(facts.state_hash);
                }
                has_own_rules = true;
                Ok(served.game.state_hash(&bytes)?)
            }),
            Some(GroupKind::Directory) => records_hash(shelf, state, |key, value| described.read(key, value)),
            Some(GroupKind::Vault | GroupKind::Service) => records_hash(shelf, state, |_, _| Ok(())),
            Some(GroupKind::Realm | GroupKind::Bench) | None => {
                bail!("the manifest is damaged at {group}")
            }
        };
        hash.and_then(|hash| same_hash(state, hash)).with_context(|| format!("cannot restore {group}"))?;
    }
    let is_upgrade_to_build = described.newest_rules.map_or(has_own_rules, |rules| fits(served, rules));
    if upgrades {
        super::upgrade::check(served, &described.operations)?;
    }
    for (state, rules) in to_change {
        ensure!(
            upgrades || is_upgrade_to_build || fits(served, rules),
            "cannot restore {}: it has {rules}, but this build has {build}: restore with the build and map that were \
             in use when the backup was taken, or add --upgrade to give the world this build's",
            state.id()
        );
        region_to_install(served, (shelf, backup), state, upgrades)
            .with_context(|| format!("cannot restore {}", state.id()))?;
    }
    if upgrades && let Some(state) = state_with_old_rules {
        super::upgrade::try_stored(served, (shelf, backup), &state)?;
    }
    super::accounts::pages(shelf, backup).try_for_each(|page| page.map(drop))?;
    let genesis = described.world.context("the backup has no directory")?;
    if let Some(group) = described.groups.iter().find(|group| !present.contains(group)) {
        bail!("the backup lacks {group}");
    }
    let founded = match described.operations.founded {
        // The world has had no operation yet.
        0 => genesis.map.len(),
        founded => founded as usize,
    };
    let first_map = served.first_map(id, world.grid).map_err(anyhow::Error::msg)?;
    let configured: Vec<_> = first_map.regions().iter().map(MapRegion::record).collect();
    check_shape(&(founded, genesis), &configured, world.vault_count(), served.can_resize())
        .context("the backup's map differs from the one this node is configured for, or its vaults do")
}

pub(super) fn same_hash(state: &GroupState, hash: u64) -> anyhow::Result<()> {
    ensure!(state.has_hash(hash), "its hash is {hash:016x}, which differs from the hash at the cut");
    Ok(())
}

fn whole(shelf: &Shelf, state: &GroupState) -> anyhow::Result<Bytes> {
    Ok(shelf.chunks(state.chunks.iter().collect()).collect::<Result<Vec<_>, _>>()?.concat().into())
}

fn fits(served: &AnyServed<Production>, rules: RulesId) -> bool {
    served.rules().fit(rules.rules_version, rules.content_hash)
}

fn rules_of(served: &AnyServed<Production>) -> RulesId {
    RulesId::from((served.game.rules_version(), served.game.content_hash()))
}

/// A region as it will be restored.
pub(super) struct RegionToInstall {
    pub(super) state: GroupState,
    pub(super) bytes: Bytes,
    /// Set if it keeps the rules of an earlier publication, as it did in the running world.
    pub(super) game: Option<AnyServed<Production>>,
}

/// What a region of the backup needs before this build can run it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Needed {
    Nothing,
    /// The oldest behaviour that this build runs.
    Migration,
    /// The rules and the newest behaviour of this build.
    Upgrade,
}

fn needed(served: &AnyServed<Production>, facts: &StateFacts, upgrades: bool) -> Needed {
    let is_current = facts.rules == rules_of(served) && facts.behaviour >= served.game.behaviour();
    if !fits(served, facts.rules) || upgrades && !is_current {
        Needed::Upgrade
    } else if facts.behaviour < served.game.oldest_behaviour() {
        Needed::Migration
    } else {
        Needed::Nothing
    }
}

/// A region with other rules gets this build's, if they can take it over. Unless the restore `upgrades`, it is one that
/// an upgrade or a publish had not reached yet.
pub(super) fn region_to_install(
    served: &AnyServed<Production>,
    (shelf, backup): (&Shelf, &Manifest),
    state: &GroupState,
    upgrades: bool,
) -> anyhow::Result<RegionToInstall> {
    let bytes = whole(shelf, state)?;
    let facts = state_facts(&bytes)?;
    // As in a running world, the land of a first layer follows from the world's identity.
    let identity = backup.identity.as_deref().map(|identity| u64::from_str_radix(identity, 16));
    let seed = identity.transpose().context("the backup's identity is damaged")?.unwrap_or(0);
    let changed = match needed(served, &facts, upgrades) {
        Needed::Nothing => return Ok(RegionToInstall { state: state.clone(), bytes, game: None }),
        Needed::Migration => served.game.migrate_state(&bytes).context("cannot migrate it from an earlier release")?,
        Needed::Upgrade if upgrades => {
            served.game.upgrade_state(&bytes, seed).context("this build's rules cannot take it over")?
        }
        Needed::Upgrade => match served.game.upgrade_state(&bytes, seed) {
            Ok(upgraded) => upgraded,
            Err(untaken) => {
                let game = earlier_game(served, (shelf, backup), facts.rules)?.ok_or(untaken).context(
                    "the backup was taken during an upgrade, and the new rules fail on this region; \
                     use the backup before it",
                )?;
                return Ok(RegionToInstall { state: state.clone(), bytes, game: Some(game) });
            }
        },
    };
    let mut changed_state = GroupState::new(state.id(), served.game.state_hash(&changed)?, Vec::new());
    changed_state.index = state.index + UPGRADE_ENTRIES;
    Ok(RegionToInstall { state: changed_state, bytes: changed.into(), game: None })
}

fn records_hash(
    shelf: &Shelf,
    state: &GroupState,
    mut read: impl FnMut(&[u8], &[u8]) -> anyhow::Result<()>,
) -> anyhow::Result<u64> {
    shelf.pages(state).try_fold(0_u64, |sum, chunk| {
        let (page, hash) = chunk_records(chunk?)?;
        page.keys.iter().zip(&page.values).try_for_each(|(key, value)| read(key, value))?;
        Ok(sum.wrapping_add(hash))
    })
}

impl Described {
    fn read(&mut self, key: &[u8], value: &[u8]) -> anyhow::Result<()> {
        match Key::decode(key) {
            Ok(Key::World) => self.world = Some(DirectoryGenesis::decode(value)?),
            Ok(Key::Operations) => {
                self.operations = DirectoryOperations::decode(value)?;
                let services = self.operations.services.map(|it| RulesId::from((it.rules_version, it.content_hash)));
                self.newest_rules = services.or(self.newest_rules);
            }
            Ok(Key::Publications) => {
                let last = Publications::decode(value)?.kept.pop().and_then(|last| last.version);
                self.newest_rules = self.newest_rules.or(last.map(|it| (it.rules_version, it.content_hash).into()));
            }
            Ok(Key::Plan(group)) => self.groups.push(group),
            Ok(_) | Err(_) => {}
        }
        Ok(())
    }
}
