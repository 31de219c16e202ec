//! Players dig and build around the middle of a world while machines fail and operators publish patches. Regions split
//! and merge, or their borders move, or an operator verifies the world all the time.
//!
//! The patches add the first layer in some seeds, then a second one, and then migrate the class of the first.
//! Each dig deepens its cells by one, so a history of edits is easy to check:
//!
//! - No acknowledged edit is undone: no two replies name the same depth of a cell, and in the end it has the greatest.
//! - No chunk exists twice: one region at a time holds it, its version never falls, and one version has one content.
//! - Goods balance, and holders, copies and occupants agree, by `verify`. The ledger has minted one stone for each
//!   metre of depth, and every hut was paid for once.
//! - In the end, every client shows the cells that their holders have.

use std::cell::Cell;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use marchland_admin::verify::{AssetReport, Total};
use marchland_proto::chunks::{ChunkKey, ChunkStore};
use marchland_region_core::{CellValue, Chunk as StoredChunk, Grid, OCCUPANCY, Plot, RegionId, Tick, hash, mix};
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
const STONE: &str = "stone";
const HUT_PRICE: u64 = 3;
const HUT_REFUND: u64 = 2;
const COMPARED: &str = "chunks compared with clients";
const MIGRATED: &str = "worlds whose cells were migrated";
/// Four plots meet here, and at first also four regions.
const CORNER: i32 = 96;
/// How the stored form of a class's second version begins.
const VERSION_2: [u8; 2] = [0, 2];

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
    /// The edition that has the game's first layer.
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
    let play = [DIG, BUILD, DEMOLISH, COMPARED, MIGRATED, "borders crossed", "goods counted"];
    operations.into_iter().chain(play).map(|name| expected(name, 40)).collect()
}

/// A version of the class of the layer [`GROUND`].
trait Soil: Message + Default {
    fn generated(edition: u64) -> Self;

    /// Returns the new depth in metres.
    fn deepen(&mut self) -> u64;
}

#[derive(Message, Default)]
#[message(name = "Ground")]
struct GroundV1 {
    depth_m: u64,
    /// The edition that has generated it.
    stratum: u64,
}

#[derive(Message, Default)]
#[message(name = "Ground", from = GroundV1)]
struct GroundV2 {
    #[field(number = 3)]
    depth_cm: u64,
    #[field(number = 4)]
    origin: u64,
}

/// Reads a stored cell of either version, whichever rules its holder has.
#[derive(Message)]
struct AnyGround {
    depth_m: u64,
    stratum: u64,
    depth_cm: u64,
    origin: u64,
}

impl From<GroundV1> for GroundV2 {
    fn from(old: GroundV1) -> Self {
        Self { depth_cm: 100 * old.depth_m, origin: old.stratum }
    }
}

impl Soil for GroundV1 {
    fn generated(edition: u64) -> Self {
        Self { depth_m: 0, stratum: edition }
    }

    fn deepen(&mut self) -> u64 {
        self.depth_m += 1;
        self.depth_m
    }
}

impl Soil for GroundV2 {
    fn generated(edition: u64) -> Self {
        GroundV1::generated(edition).into()
    }

    fn deepen(&mut self) -> u64 {
        self.depth_cm += 100;
        self.depth_cm / 100
    }
}

impl AnyGround {
    fn of(value: &CellValue) -> Self {
        let fields = value.stored.strip_prefix(&VERSION_2).unwrap_or(&value.stored);
        Self::decode(fields).expect("a cell of the ground has one of the two versions")
    }

    fn depth(&self) -> u64 {
        self.depth_m + self.depth_cm / 100
    }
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

fn dig<G: Soil>(ctx: &mut Ctx, who: Entity, site: Site) -> Result<Pit> {
    check_layers(ctx)?;
    let mut pit = Pit { cells: site.cells().iter().collect(), depths: Vec::new() };
    for cell in &pit.cells {
        let mut ground: G = ctx.cell(GROUND, *cell)?;
        pit.depths.push(ground.deepen());
        ctx.set_cell(GROUND, *cell, ground)?;
    }
    ctx.mint(who, (STONE, pit.cells.len() as u64), DIG)?;
    Ok(pit)
}

fn build(ctx: &mut Ctx, who: Entity, site: Site) -> Result {
    check_layers(ctx)?;
    ctx.burn(who, (STONE, HUT_PRICE), BUILD)?;
    let hut = ctx.spawn(ctx.cell_center(site.first)?, Hut)?;
    ctx.occupy(hut, site.cells(), true)
}

fn demolish(ctx: &mut Ctx, who: Entity, site: Site) -> Result {
    check_layers(ctx)?;
    let occupants = site.cells().iter().map(|cell| ctx.occupant(cell)).collect::<Result<Vec<_>>>()?;
    ctx.despawn(occupants.into_iter().flatten().next().or_refuse("there is no hut")?)?;
    ctx.mint(who, (STONE, HUT_REFUND), DEMOLISH)
}

fn add_ground<G: Soil>(app: &mut App, edition: u64) {
    app.route(DIG, dig::<G>).layer::<G>(GROUND).generate(move |chunk| chunk.fill(G::generated(edition)));
}

fn set_up(first_with_layers: u64, Patch { edition, price }: Patch) -> App {
    let mut app = App::new("diggings");
    app.open_ground(rebalance::SIDE_M).service_groups(2).version(edition).track_setting("price", price);
    app.assets(Content { path: "assets.csv", bytes: b"id,form\nstone,currency\n" }).component::<Hut>();
    // `verify` has goods to count even if no patch brings the first layer.
    app.on_character_created(|ctx, who| ctx.mint(who, (STONE, HUT_PRICE), "starter kit"));
    app.route(BUILD, build).route(DEMOLISH, demolish);
    if edition < first_with_layers {
        app.route(DIG, dig::<GroundV1>);
    } else if edition < first_with_layers + 2 {
        add_ground::<GroundV1>(&mut app, edition);
    } else {
        add_ground::<GroundV2>(&mut app, edition);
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
    /// The last tick of each region that any replica has applied.
    ticks: BTreeMap<RegionId, Tick>,
    /// Whether the rules of the newest tick have any.
    has_layers: bool,
    chunks: BTreeMap<ChunkKey, Tracked>,
    /// The position and the chunks of each player.
    views: BTreeMap<u64, ([f32; 2], ChunkStore)>,
    counts: BTreeMap<&'static str, u64>,
}

/// A chunk as its last holder had it.
struct Tracked {
    holder: RegionId,
    is_in_channel: bool,
    chunk: StoredChunk,
}

/// A hash of each cell that a migration does not change.
fn content_of(chunk: &StoredChunk) -> Vec<u64> {
    let (values, cells) = chunk.palette();
    let hash_of = |value: &CellValue| {
        if chunk.layer() != code_of(GROUND) {
            return hash(0, &value.stored);
        }
        let ground = AnyGround::of(value);
        mix(ground.depth(), ground.stratum + ground.origin)
    };
    let hashes = Vec::from_iter(values.into_iter().map(hash_of));
    cells.into_iter().map(|at| hashes[usize::from(at)]).collect()
}

fn total(by_cause: &BTreeMap<String, Total>, cause: &str) -> u64 {
    match by_cause.get(cause) {
        None => 0,
        Some(Total::Number(sum)) => *sum,
        Some(Total::Digits(_)) => u64::MAX,
    }
}

/// Each seed runs in its own process.
fn history() -> MutexGuard<'static, History> {
    static HISTORY: LazyLock<Mutex<History>> = LazyLock::new(Mutex::default);
    HISTORY.lock().unwrap_or_else(PoisonError::into_inner)
}

impl History {
    /// Notes that a region holds a chunk, after a tick that no replica has applied before.
    fn note_held(&mut self, region: RegionId, plot: Plot, chunk: &StoredChunk) -> Result<(), String> {
        let now = Tracked { holder: region, is_in_channel: false, chunk: chunk.clone() };
        let Some(before) = self.chunks.insert((plot, chunk.layer()), now) else { return Ok(()) };
        let (old, new) = (before.chunk.version(), chunk.version());
        let problem = if !before.is_in_channel {
            format!("is held by regions {} and {region}", before.holder)
        } else if new < old {
            format!("has gone back from version {old} to {new}")
        } else if new == old && before.holder != region && content_of(&before.chunk) != content_of(chunk) {
            format!("has had version {new} twice")
        } else {
            return Ok(());
        };
        Err(format!("chunk {plot} of layer {} {problem}", chunk.layer()))
    }

    fn ground_at(&self, cell: [i32; 2]) -> Option<AnyGround> {
        let grid = Grid::new(1.0);
        let tracked = self.chunks.get(&(grid.plot_of(cell), code_of(GROUND)))?;
        Some(AnyGround::of(tracked.chunk.get(grid.index_of(cell))))
    }

    fn check_edits(&self) -> Result<(), String> {
        for (cell, depth) in &self.acknowledged {
            let found = self.ground_at(*cell).map(|ground| ground.depth());
            if found < Some(*depth) {
                return Err(format!("cell {cell:?} was acknowledged at depth {depth}, and its holder has {found:?}"));
            }
        }
        Ok(())
    }

    /// Every cell of a layer, as its last holder had it.
    fn cells(&self, layer: u32) -> impl Iterator<Item = &CellValue> {
        let chunks = self.chunks.values().map(|tracked| &tracked.chunk).filter(move |chunk| chunk.layer() == layer);
        chunks.flat_map(|chunk| (0..chunk.len()).map(move |index| chunk.get(index)))
    }

    /// Finds an edit without its payment, or a payment without its edit, even if no player got the reply.
    fn check_goods(&self, stone: &AssetReport) -> Result<(), String> {
        let dug = total(&stone.minted_by_cause, DIG);
        let depth: u64 = self.cells(code_of(GROUND)).map(|value| AnyGround::of(value).depth()).sum();
        if depth != dug {
            return Err(format!("digging has minted {dug} stones, and the depths of all cells add up to {depth}"));
        }
        let built = total(&stone.burned_by_cause, BUILD) / HUT_PRICE;
        let demolished = total(&stone.minted_by_cause, DEMOLISH) / HUT_REFUND;
        let occupants = self.cells(OCCUPANCY).map(|value| &value.stored).filter(|stored| !stored.is_empty());
        let standing = BTreeSet::from_iter(occupants).len() as u64;
        if built != demolished + standing {
            return Err(format!("{built} huts were paid for and {demolished} refunded, but {standing} occupy cells"));
        }
        for (route, paid) in [(BUILD, built), (DEMOLISH, demolished)] {
            let acknowledged = self.counts.get(route).copied().unwrap_or(0);
            if paid < acknowledged {
                return Err(format!("{acknowledged} calls of {route} were acknowledged, and the ledger has {paid}"));
            }
        }
        Ok(())
    }

    /// Returns the number of chunks that it has compared.
    fn check_views(&self) -> Result<u64, String> {
        let mut compared = 0;
        for (player, (position, store)) in &self.views {
            if self.has_layers && !store.has_all_around(*position, 40.0) {
                return Err(format!("player {player} lacks chunks around {position:?}"));
            }
            for shown in store.chunks() {
                let (plot, layer) = shown.key();
                let is_equal = |held: &StoredChunk| {
                    (0..held.len()).all(|index| {
                        let (theirs, ours) = (shown.value(index), held.get(index));
                        theirs.shown == ours.shown && theirs.blocks == u32::from(ours.blocks)
                    })
                };
                if !self.chunks.get(&(plot, layer)).is_some_and(|tracked| is_equal(&tracked.chunk)) {
                    return Err(format!("player {player} and the holder differ in chunk {plot} of layer {layer}"));
                }
                compared += 1;
            }
        }
        Ok(compared)
    }
}

struct ChunksOnce;

impl RegionInvariant<Rules> for ChunksOnce {
    fn name(&self) -> &'static str {
        "chunks-once"
    }

    /// Only the first replica to apply a tick counts, so that the history has causes before their effects.
    fn look(&mut self, seen: &Seen<'_, Rules>) -> Result<(), String> {
        let (mut history, region) = (history(), seen.world.region());
        if history.ticks.get(&region) >= Some(&seen.tick) {
            return Ok(());
        }
        history.ticks.insert(region, seen.tick);
        history.has_layers = !seen.world.layers().is_empty();
        for tracked in history.chunks.values_mut().filter(|tracked| tracked.holder == region) {
            tracked.is_in_channel = true;
        }
        for (plot, stored) in seen.world.plots().filter(|(plot, _)| seen.world.holds(*plot)) {
            stored.chunks().iter().try_for_each(|chunk| history.note_held(region, plot, chunk))?;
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
        vec![Box::new(ChunksOnce)]
    }

    fn player(number: u64) -> Digger {
        let walker =
            Wayfarer::going(Duration::from_secs(3), |_, random| [0, 1].map(|_| random.random_range(80.0..120.0)));
        Digger { number, walker }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        let history = history();
        history.check_edits()?;
        let is_migrated = history.ground_at([CORNER; 2]).is_some_and(|ground| ground.origin > 0);
        let found = [(COMPARED, history.check_views()?), (MIGRATED, is_migrated.into())];
        Ok(history.counts.clone().into_iter().chain(found).collect())
    }

    fn audit(assets: &[AssetReport]) -> Result<(), String> {
        history().check_goods(assets.iter().find(|it| it.asset == STONE).ok_or("the ledger has no stone")?)
    }
}

struct Digger {
    number: u64,
    walker: Wayfarer,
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
        history().views.insert(self.number, ([view.own().x, view.own().z], view.chunks().clone()));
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
