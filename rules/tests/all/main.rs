//! Tests of the rules API, in one binary because linking takes longer than running them.

extern crate marchland_rules as marchland;

mod borders;
mod cell_walls;
mod cells;
mod chance;
mod characters;
mod codec;
mod conservation;
mod delivery;
mod downtime;
mod drill;
mod flights;
mod handlers;
mod inspection;
mod instances;
mod layers;
mod levels;
mod limits;
mod lost_tick;
mod maps;
mod movement;
mod patches;
mod paths;
mod private;
mod redrawing;
mod replies;
mod restore;
mod schema_changes;
mod searches;
mod services;
mod setup;
mod stored;
mod tables;
mod time_zones;
mod timers;
mod visibility;
mod walls;
mod wrapped;

use marchland::prelude::*;

#[derive(Component, Default, Debug, PartialEq)]
#[component(seen_by = owner)]
struct Purse {
    gold: u32,
}

#[derive(Component, Default, Debug, PartialEq)]
#[component(seen_by = everyone)]
struct Sign {
    text: String,
}

#[derive(Component, Default, Debug, PartialEq)]
struct Diary {
    text: String,
}

#[derive(Message, Default, Debug, PartialEq)]
struct Gold {
    gold: u32,
}

/// An open square of 320 m, on which characters appear at (160, 160).
fn base(app: &mut App) {
    app.open_ground(320.0).every_character::<Purse>().component::<Sign>().component::<Diary>();
}

#[track_caller]
fn assert_near(found: Vec2, [x, y]: [f32; 2]) {
    assert!(found.distance(Vec2::new(x, y)) < 0.02, "{found} is not near {x}, {y}");
}

const SECOND: Duration = Duration::from_secs(1);

fn seeded(cases: u32) -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { cases, rng_seed, failure_persistence: None, ..Default::default() }
}

/// The message with which `work` panics.
fn panic_of(work: impl FnOnce()) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).expect_err("it did not panic");
    panic.downcast_ref::<String>().cloned().unwrap_or_default()
}

#[track_caller]
fn assert_contains(text: impl ToString, part: &str) {
    assert!(text.to_string().contains(part), "{part:?} is not in {:?}", text.to_string());
}
