//! The game that `bench land` measures: 64 km of generated land, on which each player starts far from all others.

use marchland_rules::prelude::*;

/// The highest speed that the rules allow, in metres per second. A player's moves choose a share of it.
pub(super) const SPEED_MAX: f32 = 50.0;
/// Players that have a lane of their own.
pub(super) const LANES: u32 = 300;
/// Wider than the land that a player explores.
const LANE_M: f32 = 200.0;
const MARGIN_M: f32 = 2_000.0;

#[derive(Message, Default)]
struct Ground {
    kind: u32,
}

#[derive(Message, Default)]
struct Plant {
    height: u32,
}

/// Two layers, whose random cells are the worst case for a palette. Nothing blocks a runner.
pub fn plugin(app: &mut App) {
    app.open_ground(64_000.0).max_speed(SPEED_MAX);
    app.layer::<Ground>("ground").generate(|chunk| scatter(chunk, 6, |kind| Ground { kind }));
    app.layer::<Plant>("plants")
        .generate(|chunk| scatter(chunk, 3, |height| Plant { height }))
        .blocks_sight(|plant| plant.height == 2);
    app.on_character_created(|ctx, who| {
        let lane = ctx.character(who)?.id.0 % u64::from(LANES);
        ctx.teleport(who, Vec2::new(MARGIN_M, MARGIN_M + lane as f32 * LANE_M))
    });
}

fn scatter<V: Message>(chunk: &mut Chunk<V>, kinds: u32, value: impl Fn(u32) -> V) -> Result {
    let mut random = chunk.random();
    chunk.cells().iter().try_for_each(|cell| chunk.set_cell(cell, value(random.below(kinds))))
}
