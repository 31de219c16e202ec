//! Records a region's steps among tiles, cells and placed walls in `cell-steps.json`. The tests of the TypeScript and
//! Godot clients repeat each of them to the bit. `MARCHLAND_WRITE_VECTORS=1` writes the file again.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{StoredMove, stored_input};
use marchland_region_core::testing::Script;
use marchland_region_core::{
    Action, BLOCKS_ALL, BLOCKS_WALKER, BadParameters, CellValue, CharacterId, Context, Draft, EntityId, Entrance, Game,
    Ground, Layer, LogIndex, OpenGround, Refusal, Region, Registry, Spawn, TileGround, WALKER, WALKER_RADIUS_M,
};

const VECTORS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cell-steps.json");
const STEPS: usize = 96;
const SPEED: f32 = 37.3;
const BOAT: u32 = 77;
const BLOCKS_BOAT: u16 = 4;

/// It repeats over the whole map: `.` is land, `~` water, `=` a ford, `#` rock, and `T` a solid tile.
type Pattern = [&'static str; 8];

const LAND: Pattern = ["...#....", ".~~...#.", ".~=..T..", "......#.", "#T..#...", "....~..=", ".#....#.", "...T...."];
const LAKE: Pattern = ["~~~#~~~~", "~..~~~#~", "~.=~~.~~", "~~~~~~#~", "#~~~#~~~", "~~~~.~~=", "~#~~~~#~", "~~~~~~~~"];
const SEA: Pattern = ["~~~#~~~~", "~~~~~~#~", "~~~~~~~~", "~~#~~~#~", "#~~~#~~~", "~~~~~~~~", "~#~~~~#~", "~~~~~~~~"];

fn letter(pattern: Pattern, [x, z]: [i32; 2]) -> u8 {
    pattern[z.rem_euclid(8) as usize].as_bytes()[x.rem_euclid(8) as usize]
}

fn mask(letter: u8) -> u16 {
    match letter {
        b'#' => BLOCKS_ALL,
        b'~' => BLOCKS_WALKER,
        b'=' => 0,
        _ => BLOCKS_BOAT,
    }
}

/// A game whose only action is a dash of one tick.
#[derive(Clone)]
struct Course<G> {
    ground: G,
    pattern: Pattern,
    mover: u32,
    start: [f32; 2],
    /// The centres and sizes of placed walls, in multiples of 1/32 m.
    walls: Vec<[[f32; 2]; 2]>,
}

impl<G: Ground + Clone + 'static> Game for Course<G> {
    type Ground = G;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn max_speed(&self) -> f32 {
        SPEED
    }

    fn components(&self, registry: &mut Registry) {
        let pattern = self.pattern;
        let load = |stored: &[u8]| {
            Ok(CellValue { stored: Bytes::copy_from_slice(stored), blocks: mask(stored[0]), ..CellValue::default() })
        };
        let generate = move |draft: &mut Draft<'_>| {
            for cell in draft.cells().cells() {
                draft.set(cell, &[letter(pattern, cell)]).map_err(|error| error.to_string())?;
            }
            Ok(())
        };
        registry.add_mover(BOAT, BLOCKS_BOAT);
        registry.add_layer(Layer {
            code: 1,
            name: "ground",
            initial: Bytes::from_static(b"."),
            load: Arc::new(load),
            generate: Some(Arc::new(generate)),
        });
    }

    fn ground(&self, _parameters: &[u8]) -> Result<G, BadParameters> {
        Ok(self.ground.clone())
    }

    fn enter(&self, _ctx: &mut Context<'_, Self>, _character: CharacterId, _name: &str) -> Spawn {
        Spawn::new(1).at([self.start[0], 0.0, self.start[1]])
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, _entrance: Entrance) {
        assert!(ctx.set_mover(who, self.mover));
        for [[x, z], size] in &self.walls {
            let wall = ctx.spawn(Spawn::new(2).at([*x, 0.0, *z])).unwrap();
            assert!(ctx.set_wall(wall, Some(*size)));
        }
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        let (velocity, _) = action.body.as_chunks::<4>();
        assert!(ctx.dash(who, [velocity[0], velocity[1]].map(f32::from_le_bytes), 1));
        Ok(Bytes::new())
    }
}

impl<G: Ground + Clone + 'static> Course<G> {
    fn new(ground: G, pattern: Pattern, mover: u32, start: [f32; 2]) -> Self {
        let wall = |[x, z]: [f32; 2], size| [[start[0].round() + x, start[1].round() + z], size];
        let walls = vec![wall([-2.25, 0.5], [0.25, 3.0]), wall([1.0, -2.531_25], [2.5, 0.062_5])];
        Self { ground, pattern, mover, start, walls }
    }

    /// Checks a position without the engine's code, in 64 bits.
    fn assert_clear(&self, at: [f32; 2], cell_m: f32) {
        // The walker of the course without any land swims.
        let blocks = match self.mover {
            BOAT => BLOCKS_BOAT,
            _ if self.pattern == SEA => 1,
            _ => BLOCKS_WALKER,
        };
        let radius = f64::from(WALKER_RADIUS_M);
        for corner in [[-radius, -radius], [-radius, radius], [radius, -radius], [radius, radius]] {
            // At the edge of open ground, rounding can put a corner outside the map.
            let [low, high] = self.ground.bounds();
            let place =
                [0, 1].map(|it| (f64::from(at[it]) + corner[it]).clamp(low[it].into(), f64::from(high[it]) - 1e-6));
            let letter = letter(self.pattern, place.map(|metres| (metres / f64::from(cell_m)).floor() as i32));
            let is_solid_tile = letter == b'T' && self.ground.tiles().is_some();
            assert!(mask(letter) & blocks == 0 && !is_solid_tile, "{at:?} is in a {}", char::from(letter));
        }
    }

    /// A JSON object. A step is a direction and its milliseconds, or a dash's velocity and 0, and then its end.
    fn record(self, name: &str) -> String {
        let mut script = Script::new(&self, Vec::new());
        let mut region = Region::new(Arc::new(self.clone()));
        let mut tick = |script: &mut Script| {
            script.tick();
            for (at, entry) in script.log().iter().enumerate().skip(region.applied().0 as usize) {
                region.apply(LogIndex(at as u64 + 1), entry).unwrap();
            }
            let own = region.own_state(CharacterId(1)).unwrap();
            ([own.position[0], own.position[2]], own.gait.map_or(0, |gait| gait.mover))
        };
        script.enter(1, "Ada");
        tick(&mut script);
        let (start, mover) = tick(&mut script);
        let cell_m = self.ground.tiles().map_or(1.0, TileGround::tile_m);
        // A library's generator could change its numbers in an update.
        let mut state = 5_u32;
        let mut below = |limit: u32| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 8) % limit
        };
        let mut steps = Vec::new();
        let mut at = start;
        for step in 0..STEPS {
            // It keeps returning to the placed walls and the edge of the map.
            let homeward = [0, 1].map(|axis| ((self.start[axis] - at[axis]) / (8.0 * cell_m)).clamp(-0.4, 0.4));
            let [x, z] = homeward.map(|pull| pull + (below(2001) as f32 / 1000.0 - 1.0));
            let ([x, z], ms) = if step % 8 == 7 {
                let velocity = [x * 35.0, z * 35.0];
                script.act(1, 1, velocity.map(f32::to_le_bytes).concat());
                (velocity, 0)
            } else {
                let ms = 10 + below(41);
                script.input(1, ms, Some(stored_input::What::Move(StoredMove { x, z, yaw: 0 })));
                ([x, z], ms)
            };
            at = tick(&mut script).0;
            self.assert_clear(at, cell_m);
            steps.push(format!("[{x}, {z}, {ms}, {}, {}]", at[0], at[1]));
        }
        let tiles = self.ground.tiles().map_or_else(String::new, |tiles| {
            format!("\"first\": {:?}, \"tiles\": {}, ", tiles.first(), tiles.size()[0])
        });
        format!(
            "{{\"name\": {name:?}, {tiles}\"bounds\": {:?}, \"cell_m\": {cell_m},\n\"pattern\": {:?},\n\
             \"walls\": {:?},\n\"mover\": {mover}, \"speed\": {SPEED}, \"start\": {start:?}, \"steps\": [\n{}\n]}}",
            self.ground.bounds(),
            self.pattern,
            self.walls,
            steps.join(",\n"),
        )
    }
}

/// A square of 16 by 16 tiles.
fn tiles(tile_m: f32, first: [i32; 2]) -> TileGround {
    let solid = (0..256).map(|at| letter(LAND, [first[0] + at % 16, first[1] + at / 16]) == b'T').collect();
    TileGround::new(16, tile_m, solid).unwrap().starting_at(first)
}

#[test]
fn steps_end_outside_walls_and_are_those_that_the_clients_repeat() {
    let open = OpenGround::new;
    let courses = [
        Course::new(open(9.5), LAND, WALKER, [4.5, 3.5]).record("a small square"),
        Course::new(open(64_000.0), LAND, WALKER, [63_996.5, 63_995.5]).record("64 km from the origin"),
        Course::new(open(100_000.0), LAKE, BOAT, [99_996.5, 99_995.5]).record("a boat at 100 km"),
        Course::new(open(10.0), SEA, WALKER, [4.5, 3.5]).record("a walker without land"),
        Course::new(tiles(0.7, [-8, -8]), LAND, WALKER, [-2.45, -3.15]).record("small tiles around the origin"),
        Course::new(tiles(1.3, [12_000, 4_000]), LAND, WALKER, [15_605.85, 5_204.55]).record("far tiles"),
        Course::new(open(64_000.0), LAND, WALKER, [0.5; 2]).record("the first corner"),
        Course::new(open(64_000.0), LAND, WALKER, [63_999.5; 2]).record("the last corner"),
    ];
    let recorded = format!("[\n{}\n]\n", courses.join(",\n"));
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        std::fs::write(VECTORS, &recorded).unwrap();
    }
    let stored = std::fs::read_to_string(VECTORS).unwrap().replace('\r', "");
    let changed = stored.lines().zip(recorded.lines()).find(|(stored, recorded)| stored != recorded);
    assert!(stored == recorded, "a step has changed, which breaks stored logs and clients' prediction: {changed:?}");
}
