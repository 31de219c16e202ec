//! `marchland restore` and `marchland recover`: both work on the data folder of a node that does not run.

mod loss;
mod plan;

use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail, ensure};
use clap::{ArgGroup, Args};
use marchland_admin::backup::{BackupChoice, Manifest, Member, Shelf, ShelfError, Source};
use marchland_types::output::{eprintln, println};
use serde_json::json;

use self::loss::Undo;
pub(crate) use self::plan::copy_warnings;
use self::plan::{Choices, owns_realm};
use crate::command::block_on;
use crate::config::{NodeConfig, Reader, WorldConfig};
use crate::node::revival::AccountSource;
use crate::node::{ServeAny, keep_files_private, migrate, note, revival};
use crate::seams::SystemEntropy;
use crate::up::layout::{Asked, Layout, LayoutError, OwnMap};

/// Arguments of `marchland restore`.
#[derive(Args, Clone, Debug)]
#[command(group = ArgGroup::new("target").args(["config", "data", "check"]).required(true).multiple(true))]
#[command(after_help = "Examples:\n  marchland restore --from backups --config node.toml\n  \
    marchland restore --from backups --data yesterday --name yesterday\n  \
    marchland up --data yesterday")]
pub struct RestoreArgs {
    #[command(flatten)]
    source: BackupChoice,
    /// Restore into the empty data folder of the node with this configuration. Restore only one node: the others start
    /// empty and copy from it. Within a folder from `init`, --identity defaults to its backup.key.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Create a new cluster for `marchland up` in this folder.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["config", "check"])]
    data: Option<PathBuf>,
    /// Only check that the backup is intact and compatible with this build, and with --config if that is given.
    #[arg(long, visible_alias = "dry-run")]
    check: bool,
    /// The world's name in the new cluster. With --config, `world.name` is used instead. [default: the original name]
    #[arg(long, conflicts_with = "config")]
    name: Option<String>,
    /// Path to the world's map, if the file has moved.
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    map: Option<PathBuf>,
    /// Give the world the rules and content of this build, if the backup has others or published ones. Nothing is
    /// restored if they cannot load its state.
    #[arg(long)]
    upgrade: bool,
    #[command(flatten)]
    choices: Choices,
    #[command(flatten)]
    undo: Undo,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

/// Arguments of `marchland recover`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland recover --config node.toml --accept-loss")]
pub struct RecoverArgs {
    /// Configuration file of the surviving node.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Data folder of another surviving node, or a copy of it. Repeat for each. Every group is taken from the folder
    /// that has the most of it. A placed world needs at least one host of every group.
    #[arg(long, value_name = "DIR")]
    survivor: Vec<PathBuf>,
    /// Perform the recovery. Without this flag, the command only reports what would be lost.
    #[arg(long)]
    accept_loss: bool,
    /// Proceed even if no given folder has the accounts, and other worlds share them.
    #[arg(long, requires = "accept_loss")]
    without_accounts: bool,
}

pub(crate) fn restore(args: &RestoreArgs, serve: ServeAny<'_>) -> anyhow::Result<()> {
    if args.data.is_some() {
        args.choices.check_for_up()?;
    }
    keep_files_private();
    let config = args.config.as_deref().map(NodeConfig::load_with_environment).transpose()?;
    let identity = args.source.identity.clone().or_else(|| key_from_init(args.config.as_deref()?));
    let source = BackupChoice { identity, ..args.source.clone() };
    let (shelf, number, backup) = source.open(config.as_ref().map(configured).as_ref(), !args.json)?;
    restore_backup(args, serve, config, &shelf, number, backup).map_err(|error| with_alternative(error, &shelf, number))
}

/// The secret key that `init` has left beside the folder of this configuration, if it is still there.
fn key_from_init(config: &Path) -> Option<PathBuf> {
    let key = std::path::absolute(config).ok()?.parent()?.with_file_name("backup.key");
    key.is_file().then_some(key)
}

/// Explains how to find another backup if this one has turned out to be damaged.
fn with_alternative(error: anyhow::Error, shelf: &Shelf, number: u32) -> anyhow::Error {
    if !error.downcast_ref().is_some_and(ShelfError::is_damage) {
        return error;
    }
    let location = shelf.location().display();
    anyhow!("{error:#}. Backup {number} is damaged: `marchland admin backup check --from {location}` lists intact ones")
}

fn restore_backup(
    args: &RestoreArgs,
    serve: ServeAny<'_>,
    config: Option<NodeConfig>,
    shelf: &Shelf,
    number: u32,
    backup: Manifest,
) -> anyhow::Result<()> {
    let (mut warnings, mut nodes) = (Vec::new(), Vec::new());
    let is_published = WorldConfig::of_backup(&backup).is_ok_and(|world| world.published);
    if args.data.is_some() && is_published {
        let own = serve(&WorldConfig::new(1, "restored"))?;
        ensure!(
            own.game.publishable().is_some(),
            "`up` would run the demo: use --data in the game's folder, or --config"
        );
    }
    if let Some(config) = config.as_ref()
        && is_published
    {
        ensure!(
            serve(&config.world)?.game.publishable().is_some(),
            "the backup's world runs published rules, but this configuration would run the demo: create the deployment \
             with `init --published`, or set `published = true` in [world] on every node"
        );
    }
    if let Some(config) = &config
        && !args.check
    {
        args.choices.check_intent(config, &backup)?;
    }
    let serve = |world: &WorldConfig| {
        let own = serve(world)?;
        let choose = if args.upgrade { revival::successor_of_backup } else { revival::game_of_backup };
        choose(own, (shelf, &backup))
    };
    let mut plan = match args.config.as_deref().zip(config.as_ref()) {
        Some(node) => args.choices.plan(node, shelf, (number, &backup))?,
        None => args.choices.plan_for_up(args.name.as_deref(), &backup),
    };
    plan.upgrades = args.upgrade;
    match args.choices.accounts(config.as_ref(), &plan, shelf, (number, &backup)) {
        Err(objection) if args.check && !args.choices.names_accounts() => warnings.push(format!("{objection:#}")),
        accounts => plan.accounts = accounts?,
    }
    let has_accounts = config.as_ref().is_none_or(owns_realm);
    let loss = args.undo.look_ahead(shelf, (number, &backup), has_accounts, &mut plan, &mut warnings)?;
    if args.source.at.is_some() || !args.json {
        eprintln!("{loss}");
    }
    let mut restore = |file: &Path, config: &NodeConfig| {
        nodes = block_on(revival::restore_with(config, &serve(&config.world)?, (shelf, &backup), &plan))?;
        announce(config, file);
        anyhow::Ok(())
    };
    let (name, next) = if let Some((file, config)) = args.config.as_deref().zip(config) {
        if args.check {
            revival::check(&config.world, &serve(&config.world)?, (shelf, &backup), args.upgrade)?;
        } else {
            restore(file, &config)?;
        }
        warnings.extend(differences(&backup, &config, &nodes));
        warnings.extend(plan::warnings(&config, &plan, &backup));
        (config.world.name, "Start this node, then start the other members with empty data folders.".to_owned())
    } else {
        let mut world = WorldConfig::of_backup(&backup)?;
        world.name = args.name.clone().unwrap_or(world.name);
        world.map = args.map.clone().or(world.map).map(std::path::absolute).transpose()?;
        if args.upgrade && world.map.is_some() {
            world.map_reader = Reader::LATEST.version();
        }
        let served = serve(&world)?;
        revival::check(&world, &served, (shelf, &backup), args.upgrade)?;
        if let Some(data) = &args.data {
            let before = revival::FolderBefore::note(data)?;
            let layout = new_cluster(data.clone(), &world, served.game.former_content_hash());
            match layout.and_then(|layout| restore(data, &layout.nodes[0].1)) {
                Ok(()) => {}
                // Whatever is new in the folder is the other process's.
                Err(error) if matches!(error.downcast_ref(), Some(LayoutError::InUse { .. })) => return Err(error),
                Err(error) => return Err(before.undo(error)),
            }
        }
        (
            world.name,
            args.data.as_ref().map(|data| format!("Run: marchland up --data {}", data.display())).unwrap_or_default(),
        )
    };
    let (cut, groups, characters, sound) = (backup.cut, backup.groups.len(), backup.characters, backup.sound);
    let source = backup.source();
    if args.json {
        let said = json!({
            "backup": number, "world": name, "cut": cut, "groups": groups, "characters": characters, "sound": sound,
            "restored": !args.check, "source": source, "taken_ms": backup.taken_ms, "members": backup.members,
            "warnings": warnings, "accounts": backup.accounts.unwrap_or(0), "nodes": nodes, "copy": plan.is_copy,
            "lost": loss,
        });
        println!("{said}");
        return Ok(());
    }
    match args.check {
        true => println!(
            "backup {number} of {:?} is whole and compatible with this build: {groups} groups, {characters} characters",
            source.name
        ),
        false => println!("restored backup {number} as {name:?}: {groups} groups match their hashes at cut {cut}"),
    }
    println!("  source   {source}\n  taken    {}\n  members  {}", backup.taken(), Member::list(&backup.members));
    if args.upgrade {
        println!("  rules    those of this build, with its newest behaviour");
    }
    match &plan.accounts {
        AccountSource::Same => backup.accounts.iter().for_each(|accounts| println!("  accounts {accounts}")),
        AccountSource::Backup(other) => println!("  accounts {}, as of {}", other.accounts.unwrap_or(0), other.taken()),
        AccountSource::Folders { .. } => println!("  accounts kept as they are in the old data folders"),
    }
    for warning in &warnings {
        eprintln!("warning: {warning}");
    }
    if !sound {
        println!("The world was NOT SOUND when this backup was taken.");
    }
    if !args.check {
        println!("The {} has {}.", if plan.is_copy { "copy" } else { "world" }, Member::list(&nodes));
        println!("{next}");
    }
    Ok(())
}

/// Names the cluster that a command changes, as `admin` does.
pub(crate) fn announce(config: &NodeConfig, source: &Path) {
    eprintln!("using cluster {} ({})", config.cluster, source.display());
}

fn configured(config: &NodeConfig) -> Source {
    let mut members: Vec<_> = config.members.iter().map(|m| Member { node: m.node, grpc: m.grpc.clone() }).collect();
    members.sort();
    let (cluster, name) = (Some(config.cluster.clone()), config.world.name.clone());
    Source { cluster, id: config.world.id, name, lineage: None, members }
}

/// Where a configuration differs from what the backup records. That is intended for a copy or for new machines.
fn differences(backup: &Manifest, config: &NodeConfig, restored: &[Member]) -> Vec<String> {
    let (source, target, mut found) = (backup.source(), configured(config), Vec::new());
    if source.is_named_otherwise(&target) {
        found.push(format!("the backup is of {source}, but the configuration is for {target}"));
    }
    let is_as_configured = restored.is_empty()
        || restored.iter().all(|it| target.members.contains(it)) && restored.len() == target.members.len();
    if !backup.members.is_empty() && backup.members != target.members && is_as_configured {
        found.push(format!("the configuration has other members than the backup: {}", Member::list(&target.members)));
    }
    if backup.accounts.is_some() && !owns_realm(config) {
        found.push("the backup's accounts are not restored, because other worlds' nodes host the realm".to_owned());
    }
    found
}

fn new_cluster(data: PathBuf, world: &WorldConfig, content_hash: u64) -> anyhow::Result<Layout> {
    ensure!(!data.join("cluster.toml").exists(), "{} already contains a cluster: choose a new folder", data.display());
    let asked = Asked {
        data,
        worlds: Some(vec![world.name.clone()]),
        first_world: Some(world.id).filter(|id| *id != 1),
        ground: Some(world.ground),
        map: world.map.clone().map(|file| OwnMap {
            file,
            content: format!("{content_hash:#018x}"),
            reader: world.map_reader,
        }),
        grid: Some(world.grid),
        vaults: world.vaults,
        nodes: world.replicas,
        replicas: world.replicas,
        animals: Some(world.animals),
        edition: Some(world.edition),
        social: Some(world.social),
        instances: Some(world.instances),
        economy: Some(world.economy),
        movement: Some(world.movement),
        ..Asked::default()
    };
    Ok(Layout::open(asked, &SystemEntropy)?)
}

pub(crate) fn recover(args: &RecoverArgs, serve: ServeAny<'_>) -> anyhow::Result<()> {
    keep_files_private();
    let config = NodeConfig::load_with_environment(&args.config)?;
    // `up` keeps each node's data folder inside the node's own.
    let survivors = args.survivor.iter().flat_map(|path| [path.clone(), path.join("data")]);
    for data in std::iter::once(config.data.clone()).chain(survivors) {
        migrate::check_log(&data, || serve(&config.world))?;
    }
    let others = note::last_known(&args.config, &config).unwrap_or_default().other_worlds;
    if args.accept_loss && !args.without_accounts && !others.is_empty() {
        ensure!(
            !block_on(revival::recover_with(&config, &args.survivor, false))?.1.loses_accounts,
            "nothing was changed, because no given folder has the realm, so {others:?} would lose all accounts too. \
             Add the folder of one of its hosts with --survivor, or restore a backup. Otherwise add --without-accounts."
        );
    }
    let (lost, sources) = block_on(revival::recover_with(&config, &args.survivor, args.accept_loss))?;
    let lost: Vec<_> = lost.iter().map(ToString::to_string).collect();
    if !args.survivor.is_empty() {
        sources.copied.iter().for_each(|(group, node)| println!("{group}: from node {node}"));
        let doubtful: Vec<_> = sources.doubtful.iter().map(ToString::to_string).collect();
        match doubtful.is_empty() {
            true => println!("A majority of every group survives, so nothing is lost."),
            false => println!(
                "No majority survives of: {}. Only these can lose changes. Name every folder that survives.",
                doubtful.join(", ")
            ),
        }
    }
    for group in &sources.empty {
        eprintln!(
            "warning: {group} starts empty. It was being created, and no given folder has any of its log. If another \
             node's folder survives, add it with --survivor."
        );
    }
    if sources.loses_accounts {
        eprintln!(
            "warning: no given folder has the realm, so all built-in accounts are lost. Add the folder of one of its \
             hosts with --survivor, or restore a backup."
        );
    }
    let (node, lost) = (config.node, if lost.is_empty() { "none".to_owned() } else { lost.join(", ") });
    ensure!(
        args.accept_loss || args.survivor.is_empty(),
        "nothing was changed. Recovery would copy these groups to node {node}, and permanently remove all other nodes, \
         including the survivors: {lost}.\n\
         If a majority of every group can be started, do that instead. Otherwise, rerun with --accept-loss."
    );
    if !args.accept_loss {
        bail!(
            "nothing was changed. Recovery would keep only node {node} and permanently remove these nodes: {lost}.\n\
             Changes stored only on those nodes would be lost, even if they were confirmed to players: the last\n\
             moments if node {node} was running until the failure, otherwise everything since it stopped.\n\
             Characters that were moving between regions may be lost or duplicated.\n\
             If one of those nodes still has its data, start it instead. Otherwise, rerun with --accept-loss."
        );
    }
    announce(&config, &args.config);
    println!(
        "The world now has only node {node}, so its data is on a single disk. Removed nodes: {lost}.\n\
         1. Start node {node}, and run `marchland verify`. If the world is not sound, restore a backup.\n\
         2. Add two nodes with `marchland admin node invite`. Or start them with empty data folders, and run\n   \
            `marchland admin node add` for each.\n\
         Never start nodes from the old data folders again: together they would form a second copy of the world.\n\
         Move the `data` folders of all removed nodes away now, especially before `marchland up`, which starts them \
         all."
    );
    Ok(())
}
