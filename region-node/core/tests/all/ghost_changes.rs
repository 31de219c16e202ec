//! A region sees the same ghosts whether its log has their changes or whole batches.

use std::sync::Arc;

use marchland_proto::storage::TickEntry;
use marchland_region_core::testing::Country;
use marchland_region_core::{LoggedGhosts, Pcg};
use marchland_types::behaviour::{BARE, OLDEST};
use prost::Message;

use crate::marches::*;

const PLAYERS: u32 = 12;

/// What the eastern region sees in each tick, and the bytes that it logs. One of its ticks is always in flight.
fn watch(behaviour: u32, seed: u64, loses_tick: Option<u32>) -> (Vec<String>, usize) {
    let mut country = Country::with_behaviour(Arc::new(Marches), &[], [2, 1], [[0.0; 2], [SIDE_M; 2]], behaviour);
    for number in 1..=PLAYERS {
        country.enter(1, number.into(), &format!("p{number} {} {}", 56 + 3 * number, 8 * number));
    }
    let mut random = Pcg::new(seed, 0);
    let mut logged = LoggedGhosts::default();
    let mut in_flight = TickEntry::default();
    let mut silent_until = 0;
    let mut views = Vec::new();
    let mut size_bytes = 0;
    for number in 0..200 {
        country.walk((1 + random.below(PLAYERS)).into(), [1.0, 0.0]);
        match random.below(if loses_tick.is_some() { 1 } else { 60 }) {
            1..10 => silent_until = silent_until.max(number + 1),
            // About as long as ghosts last.
            10 => silent_until = number + 27 + random.below(6),
            11 => {
                country.restore(2);
                logged = LoggedGhosts::default();
                in_flight = TickEntry::default();
            }
            _ => {}
        }
        if number == 120 {
            country.redraw([2, 1], [0.0; 2], [SIDE_M - 20.0, SIDE_M]);
        }
        let batch = if number >= silent_until { country.region(1).ghosts_for(&country.map()[1]) } else { None };
        let now_ms = country.now_ms() + 100;
        let ghosts = logged.shrink(country.region(2).world(), now_ms, Vec::from_iter(batch));
        let next = TickEntry { now_ms, ghosts, ..TickEntry::default() };
        size_bytes += next.encoded_len();
        let applied = std::mem::replace(&mut in_flight, next).ghosts;
        country.pending(2).ghosts = if loses_tick == Some(number) { Vec::new() } else { applied };
        country.tick();

        let world = country.region(2).world();
        let mut view = String::new();
        world.each_near([SIDE_M, 0.0, 50.0], SIDE_M, |it| view += &format!("{:?}", world.position(it.entity)));
        views.push(view);
    }
    (views, size_bytes)
}

#[test]
fn lost_batches_failovers_and_a_moved_border_make_no_difference() {
    for seed in 0..20 {
        let [(whole, whole_bytes), (changed, changed_bytes)] =
            [BARE, OLDEST].map(|behaviour| watch(behaviour, seed, None));
        assert_eq!(whole, changed, "seed {seed}");
        assert!(3 * changed_bytes < whole_bytes, "seed {seed}: {changed_bytes} of {whole_bytes} bytes");
    }
}

#[test]
fn a_lost_proposal_costs_one_more_batch() {
    let [whole, changed] = [BARE, OLDEST].map(|behaviour| watch(behaviour, 1, Some(50)).0);
    assert_eq!(Vec::from_iter((0..200).filter(|tick| whole[*tick] != changed[*tick])), [51]);
}
