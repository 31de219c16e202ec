//! What stored land costs a replica: idle ticks, memory, edits and checkpoints.
//!
//! `cargo run --release -p marchland-region-core --example layer_cost [CHUNKS..]` compares regions of 100,000 and of
//! 1,000,000 chunks with one of 100. Each plot has a generated layer with seven values, and the layer of occupants.
//! It also prints the memory for other numbers of values, and compares still entities at a border with as many
//! elsewhere.

#![allow(clippy::disallowed_methods, reason = "measures with the machine's clock")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use bytes::Bytes;
use marchland_proto::storage::{RegionEntry, TickEntry, region_entry};
use marchland_region_core::testing::{Country, Farm, Quarry, Script};
use marchland_region_core::{
    Action, BadParameters, CharacterId, Context, Draft, ENTRY_FORMAT, Effects, EntityId, Game, Layer, LogIndex,
    LoggedGhosts, OpenGround, Plot, Refusal, Region, Registry, Spawn, mix,
};
use marchland_types::behaviour::LATEST;
use marchland_types::limits::TICK_MS;
use prost::Message as _;

/// The regions take turns for this many rounds, so that a busy machine slows all of them alike.
const ROUNDS: usize = 41;
const TICKS_PER_ROUND: usize = 500;
const PLAYERS: u64 = 10;
const VALUES: u64 = 7;
/// The character that plants crops.
const FARMER: u64 = 100;

static ALLOCATED_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Counts each allocation with the header and the rounding of glibc's allocator.
struct Counting;

fn footprint(layout: Layout) -> usize {
    (layout.size() + 8).next_multiple_of(16).max(32)
}

// SAFETY: it passes every call on to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED_BYTES.fetch_add(footprint(layout), Ordering::Relaxed);
        // SAFETY: the caller's promises are the same.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        ALLOCATED_BYTES.fetch_sub(footprint(layout), Ordering::Relaxed);
        // SAFETY: the caller's promises are the same.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// A world of 64 km whose north-west corner is explored from the start.
struct Explored {
    plots: usize,
    /// The distinct values in each chunk.
    values: u64,
}

impl Game for Explored {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        let values = self.values;
        let generate = move |draft: &mut Draft<'_>| {
            for cell @ [x, z] in draft.cells().cells() {
                let ore = mix(x as u64, z as u64) % values;
                draft.set(cell, &[Quarry::GRASS, ore as u8]).map_err(|error| error.to_string())?;
            }
            Ok(())
        };
        let [ground, _] = Quarry::default().layers();
        registry.add_layer(Layer { generate: Some(Arc::new(generate)), ..ground });
    }

    fn ground(&self, _parameters: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(64_000.0))
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        let side = self.plots.isqrt() as i32;
        for plot in Plot::between(Plot::default(), Plot { x: side - 1, z: i32::MAX }).take(self.plots) {
            ctx.renew_cell_limits();
            ctx.explore(plot).expect("room for the plot");
        }
    }

    fn enter(&self, _ctx: &mut Context<'_, Self>, character: CharacterId, _name: &str) -> Spawn {
        Spawn::new(1).at([70.0 + 8.0 * character.0 as f32, 0.0, 100.0])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        Quarry::perform(ctx, who, action).expect("a cell of this region")
    }
}

struct Replica {
    region: Region<Explored>,
    script: Script,
    effects: Effects<Explored>,
    bytes_per_cell: f64,
}

impl Replica {
    fn new(chunks: usize, values: u64) -> Self {
        let game = Arc::new(Explored { plots: chunks / 2, values });
        let mut script = Script::new(&*game, Vec::new());
        (1..=PLAYERS).for_each(|character| script.enter(character, "digger"));
        script.tick();
        let mut replica = Self { region: Region::new(game), script, effects: Effects::default(), bytes_per_cell: 0.0 };
        let before = ALLOCATED_BYTES.load(Ordering::Relaxed);
        replica.catch_up();
        let world = replica.region.world();
        let cells = world.plots().count() * world.grid().expect("a game with layers").cells_per_plot();
        replica.bytes_per_cell = (ALLOCATED_BYTES.load(Ordering::Relaxed) - before) as f64 / cells as f64;
        replica
    }

    fn catch_up(&mut self) {
        for (at, entry) in self.script.log().iter().enumerate().skip(self.region.applied().0 as usize) {
            self.region.apply_into(LogIndex(at as u64 + 1), entry, &mut self.effects).expect("an entry that applies");
        }
    }

    /// The mean time of a tick in one round, in microseconds.
    fn time_round(&mut self, edits: bool) -> f64 {
        for tick in 0..TICKS_PER_ROUND {
            if edits {
                let value = [Quarry::GRASS, tick as u8 % 3];
                let seq = self.script.act(1, Quarry::SET, Quarry::edit(Quarry::GROUND, [5, 5], [1, 1], &value));
                self.script.acknowledge(1, seq - 1);
            }
            self.script.tick();
        }
        timed(|| self.catch_up()).1 * 1000.0 / TICKS_PER_ROUND as f64
    }
}

/// Two regions whose border is at 200 m. Both have players near it, and the western one has crops.
struct Border {
    regions: [Region<Farm>; 2],
    logged: [LoggedGhosts; 2],
}

impl Border {
    fn new(crops: u32, crops_east_m: u32) -> Self {
        let mut country = Country::with_behaviour(Arc::new(Farm), &[], [2, 1], [[0.0; 2], [200.0; 2]], LATEST);
        country.enter(1, FARMER, &format!("{crops_east_m} 100"));
        for player in 1..=PLAYERS {
            country.enter(1, player, "190 100");
            country.enter(2, PLAYERS + player, "210 100");
        }
        country.tick();
        country.act(FARMER, Farm::PLANT, crops.to_le_bytes().to_vec());
        country.ticks(20);
        let copy = |number| Region::decode(Arc::new(Farm), &country.region(number).view().encode()).expect("a state");
        Self { regions: [1, 2].map(copy), logged: Default::default() }
    }

    /// Both regions show their ghosts, log those of the other, and apply the tick.
    fn tick(&mut self) {
        let shown = self.regions.each_ref().map(|region| region.neighbours().find_map(|to| region.ghosts_for(to)));
        for ((region, logged), batch) in self.regions.iter_mut().zip(&mut self.logged).zip(shown.into_iter().rev()) {
            let now_ms = region.now_ms() + TICK_MS;
            let ghosts = logged.shrink(region.world(), now_ms, Vec::from_iter(batch));
            let body = region_entry::Body::Tick(TickEntry { now_ms, ghosts, ..TickEntry::default() });
            let entry = RegionEntry { format: ENTRY_FORMAT, body: Some(body) }.encode_to_vec();
            region.apply(LogIndex(region.applied().0 + 1), &entry).expect("an entry that applies");
        }
    }

    /// The mean time of a tick in one round, in microseconds.
    fn time_round(&mut self) -> f64 {
        timed(|| (0..TICKS_PER_ROUND).for_each(|_| self.tick())).1 * 1000.0 / TICKS_PER_ROUND as f64
    }
}

fn compare_borders(crops: u32) {
    let mut far = Border::new(crops, 100);
    let mut near = Border::new(crops, 180);
    let rounds = Vec::from_iter((0..ROUNDS).map(|_| (far.time_round(), near.time_round())));
    let (ratio, baseline) = ratio_and_baseline(&rounds);
    println!("{crops} still entities at a border: a tick takes {ratio:.2} times the {baseline:.2} µs with them inland");
}

/// The result, and the time in milliseconds.
fn timed<T>(run: impl FnOnce() -> T) -> (T, f64) {
    let start = Instant::now();
    let result = run();
    (result, start.elapsed().as_secs_f64() * 1000.0)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// The medians of rounds that each have a baseline and a time to compare with it.
fn ratio_and_baseline(rounds: &[(f64, f64)]) -> (f64, f64) {
    let ratio = median(rounds.iter().map(|(baseline, other)| other / baseline).collect());
    (ratio, median(rounds.iter().map(|(baseline, _)| *baseline).collect()))
}

fn compare_ticks(name: &str, small: &mut Replica, large: &mut Replica, edits: bool) {
    let rounds = Vec::from_iter((0..ROUNDS).map(|_| (small.time_round(edits), large.time_round(edits))));
    let (ratio, baseline) = ratio_and_baseline(&rounds);
    println!("  {name:<20} {ratio:.2} times the {baseline:.2} µs with 100 chunks");
}

fn main() {
    let mut sizes = Vec::from_iter(std::env::args().skip(1).map(|it| it.parse::<usize>().expect("a number")));
    if sizes.is_empty() {
        sizes = vec![100_000, 1_000_000];
    }
    for values in [1, 4, 16, 32, 256] {
        let bytes = Replica::new(4000, values).bytes_per_cell;
        println!("{values:>3} values in each chunk: {bytes:.2} bytes for each explored cell");
    }
    for crops in [4_000, 40_000] {
        compare_borders(crops);
    }
    for chunks in sizes {
        let mut small = Replica::new(100, VALUES);
        let mut large = Replica::new(chunks.max(100), VALUES);
        println!("{} chunks, {PLAYERS} players", large.region.world().chunk_count());
        compare_ticks("idle tick", &mut small, &mut large, false);
        compare_ticks("tick with an edit", &mut small, &mut large, true);
        println!("  {:<20} {:.2} bytes for each explored cell", "memory", large.bytes_per_cell);

        let (view, view_ms) = timed(|| large.region.view());
        let (_, hash_ms) = timed(|| view.state_hash_full());
        let (bytes, encode_ms) = timed(|| view.encode());
        let (_, decode_ms) = timed(|| Region::decode(view.game().clone(), &bytes).expect("what was encoded"));
        println!(
            "  {:<20} {:.1} MB: view {view_ms:.2} ms, hash {hash_ms:.0} ms, encode {encode_ms:.0} ms, decode \
             {decode_ms:.0} ms",
            "checkpoint",
            bytes.len() as f64 / 1e6
        );
    }
}
