//! Players dig and build around the middle of a world while machines fail and operators publish patches. Regions split
//! and merge, or their borders move, or an operator verifies the world all the time.
//!
//! Each dig deepens its cells by one, so a history of edits is easy to check:
//!
//! - No acknowledged edit is undone: no two replies name the same depth of a cell, and in the end it has the greatest.
//! - No chunk exists twice: whichever regions hold it, one version has one content.
//! - Goods balance, and holders, copies and occupants agree, by `verify`.
//! - In the end, every client shows the cells that their holders have.

use std::cell::Cell;
use std::collections::btree_map::Entry;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use marchland_proto::chunks::ChunkStore;
use marchland_region_core::{Chunk as StoredChunk, Grid, Plot, Writer, hash};
use marchland_rules::prelude::*;
use marchland_rules::{Content, Publishable, Rules, code_of};
use rand::RngExt;

use super::borders::{self, Wayfarer};
use super::instances::call;
use super::stack::publishing::Patch;
use super::stack::{Variation, run_game};
use super::{Expected, Outcome, Scenario, expected, rebalance};
use crate::oracle::{self, Violation};
use crate::plan::Plan;
use crate::seed::Seed;
use crate::studio::{Code, Deeds, Moment, Player, PlayerView, RegionInvariant, Reply, Seen, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "layers",
    purpose: "full stack: players dig and build while borders change and patches are published; standard faults",
    draw: |seed, faults| match Setting::of(seed) {
        Setting::Splits => (rebalance::SCENARIO.draw)(seed, faults),
        Setting::MovingBorders | Setting::Verified => (borders::SCENARIO.draw)(seed, faults),
    },
    run,
    expects,
};

const GROUND: &str = "ground";
const DIG: &str = "dig";
const BUILD: &str = "build";
const DEMOLISH: &str = "demolish";
const COMPARED: &str = "chunks compared with clients";
/// Four plots meet here, and at first also four regions.
const CORNER: i32 = 96;

#[derive(Clone, Copy)]
enum Setting {
    Splits,
    MovingBorders,
    Verified,
}

impl Setting {
    fn of(seed: Seed) -> Self {
        match seed.stream("setting").random_range(0..5) {
            0 | 1 => Self::Splits,
            2 | 3 => Self::MovingBorders,
            _ => Self::Verified,
        }
    }
}

thread_local! {
    /// The edition that has the game's first layer. The one after it adds a second.
    static FIRST_WITH_LAYERS: Cell<u64> = const { Cell::new(0) };
}

fn run(seed: Seed, plan: Plan, outcome: &mut Outcome) -> Result<(), Violation> {
    FIRST_WITH_LAYERS.set(Patch::FIRST.edition + u64::from(seed.stream("first layer").random_bool(0.25)));
    let variation = match Setting::of(seed) {
        Setting::Splits => rebalance::VARIATION,
        Setting::MovingBorders => Variation { borders_move: 1.0, ..borders::VARIATION },
        Setting::Verified => Variation { borders_move: 0.0, verified: true, ..borders::VARIATION },
    };
    run_game::<Diggings>(seed, plan, outcome, &Variation { players: 4, is_published: true, ..variation })
}

fn expects() -> Vec<Expected> {
    let operations = ["regions split", "regions merged", "borders moved", "patches published", "verified"];
    let play = [DIG, BUILD, DEMOLISH, COMPARED, "borders crossed", "goods counted"];
    operations.into_iter().chain(play).map(|name| expected(name, 40)).collect()
}

#[derive(Message, Default)]
struct Ground {
    depth: u64,
    /// The edition that has generated it.
    stratum: u64,
}

#[derive(Message, Default)]
struct Paint {
    colour: u64,
}

#[derive(Component)]
struct Hut;

#[derive(Message)]
struct Site {
    first: IVec2,
    size: IVec2,
}

impl Site {
    fn cells(&self) -> IRect {
        IRect::new(self.first, self.size)
    }
}

/// The reply to a dig.
#[derive(Message)]
struct Pit {
    cells: Vec<IVec2>,
    depths: Vec<u64>,
}

fn check_layers(ctx: &Ctx<'_>) -> Result {
    ctx.cell_bounds().is_ok().or_refuse("this edition has no layers")
}

fn dig(ctx: &mut Ctx, who: Entity, site: Site) -> Result<Pit> {
    check_layers(ctx)?;
    let mut pit = Pit { cells: site.cells().iter().collect(), depths: Vec::new() };
    for cell in &pit.cells {
        let mut ground: Ground = ctx.cell(GROUND, *cell)?;
        ground.depth += 1;
        pit.depths.push(ground.depth);
        ctx.set_cell(GROUND, *cell, ground)?;
    }
    ctx.mint(who, ("stone", pit.cells.len() as u64), "digging")?;
    Ok(pit)
}

fn build(ctx: &mut Ctx, who: Entity, site: Site) -> Result {
    check_layers(ctx)?;
    ctx.burn(who, ("stone", 3), "building")?;
    let hut = ctx.spawn(ctx.cell_center(site.first)?, Hut)?;
    ctx.occupy(hut, site.cells(), true)
}

fn demolish(ctx: &mut Ctx, who: Entity, site: Site) -> Result {
    check_layers(ctx)?;
    let occupants = site.cells().iter().map(|cell| ctx.occupant(cell)).collect::<Result<Vec<_>>>()?;
    ctx.despawn(occupants.into_iter().flatten().next().or_refuse("there is no hut")?)?;
    ctx.mint(who, ("stone", 2), "demolishing")
}

fn set_up(first_with_layers: u64, Patch { edition, price }: Patch) -> App {
    let mut app = App::new("diggings");
    app.open_ground(rebalance::SIDE_M).service_groups(2).version(edition).track_setting("price", price);
    app.assets(Content { path: "assets.csv", bytes: b"id,form\nstone,currency\n" }).component::<Hut>();
    app.route(DIG, dig).route(BUILD, build).route(DEMOLISH, demolish);
    if edition >= first_with_layers {
        app.layer::<Ground>(GROUND).generate(move |chunk| chunk.fill(Ground { depth: 0, stratum: edition }));
    }
    if edition > first_with_layers {
        app.layer::<Paint>("paint").generate(move |chunk| chunk.fill(Paint { colour: edition }));
    }
    app
}

/// What the players and the holders have shown so far.
#[derive(Default)]
struct History {
    /// The cells and depths in replies.
    acknowledged: BTreeSet<([i32; 2], u64)>,
    /// The hash of each version of each chunk, by plot and layer.
    contents: BTreeMap<((Plot, u32), u64), u64>,
    newest: BTreeMap<(Plot, u32), StoredChunk>,
    /// The position and the chunks of each player.
    views: BTreeMap<u64, ([f32; 2], ChunkStore)>,
    counts: BTreeMap<&'static str, u64>,
}

/// Each seed runs in its own process.
fn history() -> MutexGuard<'static, History> {
    static HISTORY: LazyLock<Mutex<History>> = LazyLock::new(Mutex::default);
    HISTORY.lock().unwrap_or_else(PoisonError::into_inner)
}

impl History {
    fn check_edits(&self) -> Result<(), String> {
        let grid = Grid::new(1.0);
        for (cell, depth) in &self.acknowledged {
            let chunk = self.newest.get(&(grid.plot_of(*cell), code_of(GROUND)));
            let ground = chunk.and_then(|chunk| Ground::decode(&chunk.get(grid.index_of(*cell)).shown).ok());
            let found = ground.map(|ground| ground.depth);
            if found < Some(*depth) {
                return Err(format!("cell {cell:?} was acknowledged at depth {depth}, and its holder has {found:?}"));
            }
        }
        Ok(())
    }

    /// Returns the number of chunks that it has compared.
    fn check_views(&self) -> Result<u64, String> {
        let mut compared = 0;
        for (player, (position, store)) in &self.views {
            let Some(grid) = store.grid() else { continue };
            if !store.has_all_around(*position, 40.0) {
                return Err(format!("player {player} lacks chunks around {position:?}"));
            }
            for shown in store.chunks() {
                let (plot, layer) = shown.key();
                let is_equal = |held: &StoredChunk| {
                    (0..grid.cells_per_plot()).all(|index| {
                        let (theirs, ours) = (shown.value(index), held.get(index));
                        theirs.shown == ours.shown && theirs.blocks == u32::from(ours.blocks)
                    })
                };
                if !self.newest.get(&(plot, layer)).is_some_and(is_equal) {
                    return Err(format!("player {player} and the holder differ in chunk {plot} of layer {layer}"));
                }
                compared += 1;
            }
        }
        Ok(compared)
    }
}

/// The version of each chunk when this replica last held it.
#[derive(Default)]
struct ChunksOnce(BTreeMap<(Plot, u32), u64>);

impl RegionInvariant<Rules> for ChunksOnce {
    fn name(&self) -> &'static str {
        "chunks-once"
    }

    fn look(&mut self, seen: &Seen<'_, Rules>) -> Result<(), String> {
        let held = seen.world.plots().filter(|(plot, _)| seen.world.holds(*plot));
        for (plot, chunk) in held.flat_map(|(plot, stored)| stored.chunks().iter().map(move |chunk| (plot, chunk))) {
            let (key, version) = ((plot, chunk.layer()), chunk.version());
            let before = self.0.insert(key, version);
            if before == Some(version) {
                continue;
            }
            let mut content = Writer::new();
            chunk.put(&mut content);
            let content = hash(0, content.as_slice());
            let mut history = history();
            if before > Some(version) || *history.contents.entry((key, version)).or_insert(content) != content {
                return Err(format!("chunk {plot} of layer {} has had version {version} twice", chunk.layer()));
            }
            match history.newest.entry(key) {
                Entry::Occupied(newest) if newest.get().version() >= version => {}
                entry => _ = entry.insert_entry(chunk.clone()),
            }
        }
        Ok(())
    }
}

struct Diggings;

impl Studio for Diggings {
    const NAME: &'static str = "diggings";
    const PURPOSE: &'static str = "pits and huts on open ground";
    type Game = Rules;
    type Player = Digger;

    fn served() -> anyhow::Result<Served<Rules>> {
        let first_with_layers = FIRST_WITH_LAYERS.get();
        let game =
            Publishable::of_files(Patch::FIRST.files(), move |files| set_up(first_with_layers, Patch::of(files)));
        Ok(Served::new(game.app().build()?, Vec::new()))
    }

    fn invariants() -> Vec<Box<dyn RegionInvariant<Rules>>> {
        vec![Box::<ChunksOnce>::default()]
    }

    fn player(number: u64) -> Digger {
        let walker =
            Wayfarer::going(Duration::from_secs(3), |_, random| [0, 1].map(|_| random.random_range(80.0..120.0)));
        Digger { number, walker, versions: Vec::new() }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        let history = history();
        history.check_edits()?;
        Ok(history.counts.clone().into_iter().chain([(COMPARED, history.check_views()?)]).collect())
    }
}

struct Digger {
    number: u64,
    walker: Wayfarer,
    /// Those of the chunks in the history's copy of its view.
    versions: Vec<((Plot, u32), u64)>,
}

impl Player for Digger {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        let mut deeds = Deeds { actions: Vec::new(), ..self.walker.act(moment) };
        let random = &mut *moment.random;
        // Most sites are on the corner, so that players compete for cells and regions for plots.
        let reach = if random.random_bool(0.6) { 3 } else { 40 };
        let first = IVec2::from([0, 1].map(|_| CORNER + random.random_range(-reach..reach)));
        let site = Site { first, size: IVec2::from([0, 1].map(|_| random.random_range(1..=3))) };
        match random.random_range(0..12) {
            0..4 => deeds.actions.push(call(DIG, &site)),
            4 => deeds.actions.push(call(BUILD, &site)),
            5 | 6 => deeds.actions.push(call(DEMOLISH, &site)),
            _ => {}
        }
        deeds
    }

    fn saw(&mut self, view: &PlayerView) {
        let mut history = history();
        let (position, store) = history.views.entry(self.number).or_default();
        *position = [view.own().x, view.own().z];
        let versions = Vec::from_iter(view.chunks().chunks().map(|chunk| (chunk.key(), chunk.version)));
        if versions != self.versions || store.layers() != view.chunks().layers() {
            self.versions = versions;
            store.clone_from(view.chunks());
        }
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        let Some(route) = [DIG, BUILD, DEMOLISH].into_iter().find(|route| Some(code_of(route)) == code) else {
            return Ok(Vec::new());
        };
        if reply.code == Code::Internal as u32 {
            return Err(format!("{route} failed: {}", String::from_utf8_lossy(&reply.body)));
        }
        if reply.code != Code::Ok as u32 {
            return Ok(Vec::new());
        }
        let mut history = history();
        *history.counts.entry(route).or_default() += 1;
        if route == DIG {
            let pit = Pit::decode(&reply.body).map_err(|error| error.to_string())?;
            for (cell, depth) in pit.cells.into_iter().zip(pit.depths) {
                if !history.acknowledged.insert((cell.into(), depth)) {
                    oracle::report(Violation::new("edits-kept", format!("cell {cell} was dug to depth {depth} twice")));
                }
            }
        }
        Ok(Vec::new())
    }
}
