//! Characters in blocking cells, with no free cell near.

use marchland_region_core::testing::Quarry;

use super::{Mine, Play};

const MIDDLE: [i32; 2] = [128, 128];

/// Where a character is after it has jumped into one cell of water, in a square of other ground.
fn cell_after_jump(kind: u8, radius: i32) -> [i32; 2] {
    let mut play = Play::new(Mine::new());
    let around = Quarry::edit(Quarry::GROUND, MIDDLE.map(|at| at - radius), [2 * radius + 1; 2], &[kind, 0]);
    play.act(Quarry::SET, around).unwrap();
    play.set(Quarry::GROUND, MIDDLE, &[Quarry::WATER, 0]);
    play.act(Quarry::JUMP, Quarry::edit(0, MIDDLE, [1, 1], b"")).unwrap();
    play.tick();
    play.own_cell()
}

#[test]
fn a_character_goes_to_the_entrance_only_if_it_cannot_move_and_no_cell_within_64_m_is_free() {
    assert_eq!(cell_after_jump(Quarry::ROCK, 16), [25, 27]);
    assert_eq!(cell_after_jump(Quarry::ROCK, 15), [128, 112]);
    assert_eq!(cell_after_jump(Quarry::WATER, 16), MIDDLE, "it can swim");
}
