//! Land is generated around characters, a ration in each tick.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use marchland_region_core::testing::Quarry;
use marchland_region_core::{BLOCKS_WALKER, CellRect, CellValue, Draft, Plot, TileGround, WALKER};

use super::{COUNT_STEPS, Mine, Play, WANT};

fn square(first: i32, last: i32) -> BTreeSet<Plot> {
    Plot::between(Plot { x: first, z: first }, Plot { x: last, z: last }).collect()
}

fn explored(play: &Play) -> BTreeSet<Plot> {
    play.world().plots().map(|(plot, _)| plot).collect()
}

fn with_generator(generate: impl Fn(&mut Draft<'_>) -> Result<(), String> + Send + Sync + 'static) -> Mine {
    let mut game = Mine::new();
    game.layers[0].generate = Some(Arc::new(generate));
    game
}

#[test]
fn a_view_of_expensive_land_is_complete_after_four_ticks_with_the_nearest_plots_first() {
    let layers = Quarry { generator_steps: 800_000, ..Quarry::default() }.layers().into();
    let mut play = Play::new(Mine { layers, ..Mine::new() });
    let nearest = [(2, 2), (2, 3), (2, 4), (3, 2), (3, 3), (3, 4), (4, 3)].map(|(x, z)| Plot { x, z });
    assert_eq!(explored(&play), BTreeSet::from(nearest));
    (0..3).for_each(|_| play.tick());
    assert_eq!(explored(&play), square(1, 5));
    play.tick();
    assert_eq!(play.effects.chunks, []);
}

#[test]
fn a_teleport_finds_land_in_the_same_tick_and_none_beyond_the_map() {
    let mut play = Play::new(Mine::new());
    play.act(Quarry::JUMP, Quarry::edit(0, [255, 255], [1, 1], b"")).unwrap();
    assert_eq!(explored(&play), &square(1, 5) | &square(29, 31));
}

#[test]
fn a_character_that_lands_in_a_new_rock_is_moved_out_of_it() {
    let mut play = Play::new(with_generator(|draft| {
        let _ = draft.set([200, 200], &[Quarry::ROCK, 0]);
        Ok(())
    }));
    play.act(Quarry::JUMP, Quarry::edit(0, [200, 200], [1, 1], b"")).unwrap();
    let cell = play.own_cell();
    assert_eq!((cell[0] - 200).abs().max((cell[1] - 200).abs()), 1, "{cell:?}");
}

#[test]
fn a_character_without_a_free_cell_crosses_cells_like_its_own_and_leaves_once_there_is_one() {
    let mut play = Play::new(with_generator(|draft| draft.fill(&[Quarry::ROCK, 0]).map_err(|error| error.to_string())));
    let walk_east = |play: &mut Play| {
        for _ in 0..20 {
            play.script.walk(1, [1.0, 0.0]);
            play.tick();
        }
    };
    walk_east(&mut play);
    assert_eq!(play.own_cell(), [26, 27]);
    play.set(Quarry::GROUND, [26, 27], &[Quarry::WATER, 0]);
    walk_east(&mut play);
    assert_eq!(play.own_cell(), [26, 27], "rock blocks more than water");
    play.set(Quarry::GROUND, [26, 40], &[Quarry::GRASS, 0]);
    assert_eq!(play.own_cell(), [26, 27], "that cell is a closed room");
    play.act(Quarry::SET, Quarry::edit(Quarry::GROUND, [24, 40], [64, 64], &[Quarry::GRASS, 0])).unwrap();
    assert_eq!(play.own_cell(), [26, 40]);
}

#[test]
fn a_wider_view_explores_farther() {
    let mut play = Play::new(Mine::new());
    play.script.pending().view_radius_m = 100;
    play.tick();
    assert_eq!(explored(&play), square(0, 7));
}

#[test]
fn a_wanted_plot_is_explored_unless_it_is_beyond_the_map() {
    let mut play = Play::new(Mine::new());
    play.act(WANT, "").unwrap();
    assert_eq!(explored(&play), &square(1, 5) | &square(20, 20));
}

#[test]
fn a_query_between_entries_explores_nothing() {
    let mut play = Play::new(Mine::new());
    let ground = TileGround::new(256, 4.0, vec![false; 256 * 256]).unwrap();
    assert!(play.world().is_free_for(&ground, WALKER, [800.0; 2]));
    play.tick();
    assert_eq!(explored(&play), square(1, 5));
}

#[test]
fn a_handler_pays_once_for_each_plot_that_it_generates_or_foresees() {
    let layers = Quarry { generator_steps: 500, ..Quarry::default() }.layers().into();
    let mut play = Play::new(Mine { layers, ..Mine::new() });
    // Three chunks, the 64 cells of the one with a generator, and the generator's own steps.
    let plot = 3 * 1000 + 64 * 64 + 500;
    assert_eq!(play.act(COUNT_STEPS, ""), Ok(format!("[{plot}, 0, {plot}, 0]").into()));
    assert_eq!(play.act(COUNT_STEPS, ""), Ok(format!("[{plot}, 0, 0, 0]").into()));
}

#[test]
fn a_generator_pays_for_each_value_of_its_chunk_even_if_the_region_has_loaded_it() {
    let mut game = with_generator(|draft| {
        let CellRect { first, last } = draft.cells();
        [first, last].into_iter().try_for_each(|cell| draft.set(cell, &[Quarry::WATER, 0])).map_err(|it| it.to_string())
    });
    let load = game.layers[0].load.clone();
    game.layers[0].load = Arc::new(move |stored: &[u8]| Ok(CellValue { steps: 700, ..load(stored)? }));
    let plot = 3 * 1000 + 64 * 64 + 2 * 700;
    assert_eq!(Play::new(game).act(COUNT_STEPS, ""), Ok(format!("[{plot}, 0, {plot}, 0]").into()));
}

#[test]
fn a_failing_generator_stores_nothing_is_reported_and_is_retried_rarely() {
    let attempts = Arc::new(AtomicUsize::new(0));
    let counter = attempts.clone();
    let game = with_generator(move |draft| {
        if draft.plot() != (Plot { x: 1, z: 1 }) {
            return Ok(());
        }
        counter.fetch_add(1, Ordering::Relaxed);
        draft.set([0, 0], &[Quarry::ROCK, 0]).map_err(|error| error.to_string())
    });
    let mut play = Play::new(game.clone());
    let cause = "layer \"ground\" cannot generate chunk (1, 1): cell [0, 0] is outside chunk (1, 1), which is being \
                 generated";
    assert_eq!(explored(&play), &square(1, 5) - &square(1, 1));
    assert_eq!(play.world().failed_generation().as_deref(), Some(cause));
    for _ in 0..19 {
        play.script.tick_after(1000);
    }
    play.apply();
    assert_eq!(attempts.load(Ordering::Relaxed), 2);
    assert_eq!(play.act(Quarry::READ, Quarry::edit(Quarry::SIGNS, [8, 8], [1, 1], b"")), Err(cause.into()));

    play.upgrade(game.patched(|game| game.layers = Mine::new().layers));
    play.tick();
    assert_eq!((explored(&play), play.world().failed_generation()), (square(1, 5), None));
}

#[test]
fn a_generator_that_panics_does_not_stop_the_region() {
    let play = Play::new(with_generator(|_| std::panic::resume_unwind(Box::new("no noise"))));
    assert_eq!(play.world().chunk_count(), 0);
    assert!(play.world().failed_generation().unwrap().ends_with("it panicked: no noise; 24 more have failed"));
}

#[test]
fn a_query_foresees_a_limited_amount_of_unexplored_land_without_storing_it() {
    let mut play = Play::new(with_generator(|draft| {
        draft.set(draft.cells().first, &[Quarry::WATER, 0]).map_err(|error| error.to_string())
    }));
    let foreseen = |play: &Play, cell| play.world().foreseen_blocks_at(cell);
    assert_eq!(
        [[200, 200], [201, 200], [256, 0]].map(|cell| foreseen(&play, cell)),
        [Some(BLOCKS_WALKER), Some(0), None]
    );
    play.tick();
    let far_cells = Plot::between(Plot { x: 10, z: 10 }, Plot { x: 19, z: 19 }).map(|plot| [plot.x * 8, plot.z * 8]);
    assert_eq!(far_cells.filter_map(|cell| foreseen(&play, cell)).count(), 64);
    assert_eq!(explored(&play), square(1, 5));
}
