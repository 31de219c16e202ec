//! What stored land costs a replica: idle ticks, memory, edits and checkpoints.
//!
//! `cargo run --release -p marchland-region-core --example layer_cost [CHUNKS..]` compares regions of 100,000 and of
//! 1,000,000 chunks with one of 100. Each plot has a generated layer with seven values, and the layer of occupants.
//! It also prints the memory for other numbers of values.

#![allow(clippy::disallowed_methods, reason = "measures with the machine's clock")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use bytes::Bytes;
use marchland_region_core::testing::{Quarry, Script};
use marchland_region_core::{
    Action, BadParameters, CharacterId, Context, Draft, Effects, EntityId, Game, Layer, LogIndex, OpenGround, Plot,
    Refusal, Region, Registry, Spawn, mix,
};

/// The regions take turns for this many rounds, so that a busy machine slows all of them alike.
const ROUNDS: usize = 41;
const TICKS_PER_ROUND: usize = 500;
const PLAYERS: u64 = 10;
const VALUES: u64 = 7;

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

fn compare_ticks(name: &str, small: &mut Replica, large: &mut Replica, edits: bool) {
    let rounds = Vec::from_iter((0..ROUNDS).map(|_| (small.time_round(edits), large.time_round(edits))));
    let ratio = median(rounds.iter().map(|(small, large)| large / small).collect());
    let baseline = median(rounds.iter().map(|(small, _)| *small).collect());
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
