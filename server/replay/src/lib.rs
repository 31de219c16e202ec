//! `marchland replay`: re-runs a part of a region's log, exactly as it ran, out of a node's data folder.
//!
//! It begins with a checkpoint, applies the committed entries behind it by the very code that the cluster runs, and
//! compares every state hash that the cluster recorded. Nothing in the folder is changed, and its node may run
//! meanwhile. What it refuses: rules or content that this build does not have, gaps, damage where it would have to
//! read, and to call anything exact that is not.
//!
//! With `--failure`, the checkpoint and the entries come from a running cluster instead: see [`FailureReplay`].

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod args;
mod engine;
mod failure;
mod filter;
mod messages;
mod output;
mod report;
mod source;
mod tell;

use std::io::{BufWriter, ErrorKind, IsTerminal};
use std::process::ExitCode;
use std::sync::Arc;

use indicatif::{ProgressBar, ProgressStyle};
use marchland_node::config::{Reader, WorldConfig};
use marchland_node::seams::SystemClock;
use marchland_node::served::Served;
use marchland_region_core::{Game, Region};
use marchland_storage::disk::ReadOnlyDisk;
use marchland_types::output::eprintln;
use marchland_types::{GroupId, ItemId};

pub use self::args::ReplayArgs;
use self::engine::{Engine, Wanted};
pub use self::failure::FailureReplay;
pub use self::filter::EntityChoice;
use self::filter::Filter;
use self::output::{Header, Json, Output, Text};
use self::report::{Hash, Summary};
use self::source::Start;

type Serve<'a, G> = &'a dyn Fn(&WorldConfig) -> anyhow::Result<Served<G>>;

/// Runs `marchland replay --data` with a game's rules.
///
/// # Errors
/// Whatever keeps the replay from being exact, for a person to read.
pub fn replay_log<G: Game>(
    args: &ReplayArgs,
    serve: impl Fn(&WorldConfig) -> anyhow::Result<Served<G>>,
) -> anyhow::Result<ExitCode> {
    if let (Some(from), Some(to)) = (args.from, args.to)
        && from > to
    {
        eprintln!("marchland: --from {from} comes after --to {to}");
        return Ok(ExitCode::from(2));
    }
    let out = BufWriter::new(std::io::stdout().lock());
    let run = if args.json { run(args, &serve, &mut Json::new(out)) } else { run(args, &serve, &mut Text(out)) };
    match run {
        Ok(summary) => match failure(&summary) {
            None => Ok(ExitCode::SUCCESS),
            Some(reason) => Err(anyhow::anyhow!(reason)),
        },
        // The reader of the pipe has seen enough.
        Err(error) if is_broken_pipe(&error) => Ok(ExitCode::SUCCESS),
        Err(error) => Err(error),
    }
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<std::io::Error>())
        .any(|io| io.kind() == ErrorKind::BrokenPipe)
}

fn failure(summary: &Summary) -> Option<String> {
    if let Some(mismatch) = &summary.mismatch {
        let (tick, recorded, replayed) = (mismatch.tick, mismatch.recorded, mismatch.replayed);
        let component = mismatch.component.as_deref().unwrap_or("unknown");
        return Some(format!(
            "replay differs after tick {tick}: recorded {recorded}, replayed {replayed}; first differing component: \
             {component}"
        ));
    }
    summary.error.clone().or_else(|| summary.damage.first().map(|damage| format!("the folder is damaged: {damage}")))
}

/// Whether the region was recorded with the content of this game. False if that cannot be read.
pub fn is_recorded_with<G: Game>(args: &ReplayArgs, serve: impl Fn(&WorldConfig) -> anyhow::Result<Served<G>>) -> bool {
    let recorded = match &args.tick {
        Some(tick) => tick.failure.as_ref().map(|failure| (GroupId(failure.group), Some(failure.content_hash))),
        None => args.source().ok().map(|mut source| (source.group, source.content_hash(args.from))),
    };
    recorded.is_some_and(|(group, hash)| game_of(args, group, hash, &serve).is_ok_and(|game| has_content(&*game, hash)))
}

/// Whether the data folder or the failed tick has rules that were published. False if it cannot be read.
#[must_use]
pub fn has_published_rules(args: &ReplayArgs) -> bool {
    match &args.tick {
        Some(tick) => !tick.rules.is_empty(),
        None => args.source().is_ok_and(|source| marchland_node::has_published(ReadOnlyDisk, &source.folder)),
    }
}

fn has_content(game: &impl Game, recorded: Option<u64>) -> bool {
    recorded.is_some_and(|hash| [game.content_hash(), game.former_content_hash()].contains(&hash))
}

/// The build's own game. `recorded` is the content hash that it should have.
fn game_of<G: Game>(
    args: &ReplayArgs,
    group: GroupId,
    recorded: Option<u64>,
    serve: Serve<'_, G>,
) -> anyhow::Result<Arc<G>> {
    // Only the rules are needed: each region's genesis has the parameters that it was created with.
    let config = WorldConfig { map: args.map.clone(), exists: true, ..WorldConfig::new(group.world().0, "replay") };
    let game = serve(&config)?.game;
    // Without a version, the map is read by the first reader that accepts it. A newer world needs a later one.
    if args.map.is_none() || has_content(&*game, recorded) {
        return Ok(game);
    }
    let read = |version| serve(&WorldConfig { map_reader: Some(version), ..config.clone() }).ok();
    let mut newer = (2..=Reader::LATEST.version().unwrap_or_default()).filter_map(read).map(|served| served.game);
    Ok(newer.find(|newer| has_content(&**newer, recorded)).unwrap_or(game))
}

fn run<G: Game>(args: &ReplayArgs, serve: Serve<'_, G>, output: &mut dyn Output) -> anyhow::Result<Summary> {
    let clock = SystemClock::start();
    let mut source = args.source()?;
    let group = source.group;
    let game = game_of(args, group, source.content_hash(args.from), serve)?;
    let filter = Filter { entity: args.entity.clone(), item: args.item };
    let wanted = Wanted { from: args.from, to: args.to, summary: args.summary, filter };
    let (folder, node) = (source.folder.display().to_string(), source.owner.node.0);
    let (engine, start) = Engine::new(&mut source, game, wanted)?;
    let stored = match &start {
        Start::Checkpoint(stored) => Some(stored),
        Start::Nothing => None,
    };
    let game = engine.region().game();
    output.begin(&Header {
        region: group.serial(),
        world: group.world().0,
        node,
        folder,
        rules_version: game.rules_version(),
        content_hash: Hash(game.content_hash()),
        checkpoint: stored.map(|stored| stored.info.path.display().to_string()),
        start_tick: start.tick(),
        build: stored.map(|stored| stored.header.build.clone()),
        item: args.item.map(|item| whereabouts(engine.region(), ItemId(item))),
    })?;
    let summary = engine.run(&start, output, &bar(args), &clock)?;
    output.end(&summary)?;
    Ok(summary)
}

fn bar(args: &ReplayArgs) -> ProgressBar {
    // Lines and a bar on one terminal would write over each other.
    if args.json || !args.summary && std::io::stdout().is_terminal() {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new(0);
    if let Ok(style) = ProgressStyle::with_template("replaying {wide_bar} {pos} of {len} entries, {eta} left") {
        bar.set_style(style);
    }
    bar
}

/// Who holds an item.
fn whereabouts<G: Game>(region: &Region<G>, item: ItemId) -> String {
    let world = region.world();
    let holder = world.entities().find(|view| world.item(view.identity.entity, item).is_some());
    if let Some(view) = holder {
        let (entity, name, [x, y, z]) = (view.identity.entity, &view.identity.name, view.body.position);
        let name = if name.is_empty() { format!("kind {}", view.identity.kind) } else { name.to_string() };
        return format!("item {item} is held by entity {entity} ({name}) at {x:.3} {y:.3} {z:.3}");
    }
    let held = region.view().inspect();
    match held.sessions.iter().find(|session| session.items.contains(&item.0)) {
        Some(session) => {
            let (character, name) = (session.character, &session.name);
            format!("item {item} is held by character {character} ({name}), who is not in the world")
        }
        None => format!("item {item} is not in this region"),
    }
}
