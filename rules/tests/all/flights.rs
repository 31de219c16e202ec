//! What a client can and cannot do to a flight by the moves that it sends or withholds.

use std::sync::Arc;

use marchland::engine::testing::Script;
use marchland::engine::{LogIndex, Region};
use marchland::{Content, Rules, Vec3};
use marchland_proto::records::OwnState;
use marchland_proto::storage::{StoredMove, stored_input::What};
use marchland_types::limits::{JUMP, RELEASE_JUMP};
use proptest::prelude::*;

use super::*;

struct Play {
    script: Script,
    region: Region<Rules>,
}

impl Play {
    fn new() -> Self {
        Self::on(content!("../region-node/maps/tests/levels/yard.level"))
    }

    fn on(level: Content) -> Self {
        let rules = App::new("yard").map(level).build().unwrap();
        let mut play = Self { script: Script::new(&rules, Vec::new()), region: Region::new(Arc::new(rules)) };
        play.script.enter(1, "Ada");
        play.wait(6);
        play
    }

    fn send(&mut self, ms: u32, x: f32, jumps: bool) {
        self.script.input(1, ms, Some(What::Move(StoredMove { x, z: 0.0, yaw: if jumps { JUMP } else { 0 } })));
    }

    fn wait(&mut self, ticks: u32) -> OwnState {
        (0..ticks).for_each(|_| self.script.tick());
        for (index, entry) in (1..).zip(self.script.log()).skip(self.region.applied().0 as usize) {
            self.region.apply(LogIndex(index), entry).unwrap();
        }
        self.region.own_state(CharacterId(1)).unwrap()
    }
}

#[test]
fn a_stall_in_a_jump_changes_neither_its_end_nor_the_walk_after_it() {
    for stall_ticks in [0, 3, 8, 40] {
        let mut play = Play::new();
        for number in 0..20 {
            play.send(50, 1.0, number == 0);
            let own = play.wait(if number == 4 { 1 + stall_ticks } else { 1 });
            assert!((number, stall_ticks) != (4, 40) || own.position == [-2.5, 0.0, -6.0], "{own:?}");
        }
        let own = play.wait(5);
        assert_eq!((own.position, own.gait), ([-1.0, 0.0, -6.0], None), "{stall_ticks}");
    }
}

#[test]
fn moves_that_never_come_are_forgiven() {
    let mut play = Play::new();
    play.send(50, 1.0, true);
    assert_eq!([25, 40].map(|ticks| play.wait(ticks).gait.map(|gait| gait.ahead_ms)), [Some(650), None]);
    play.send(50, 0.0, true);
    play.wait(25);
    play.send(50, 1.0, false);
    assert_eq!(play.wait(1).position, [-2.25, 0.0, -6.0]);
}

#[test]
fn a_checkpoint_keeps_a_queued_release_and_the_used_air_jump() {
    let level = || content!("../region-node/maps/tests/levels/capsule.level");
    let rules = Arc::new(App::new("yard").map(level()).build().unwrap());
    let mut play = Play::on(level());
    for yaw in [JUMP, RELEASE_JUMP, JUMP, JUMP] {
        play.script.input(1, 50, Some(What::Move(StoredMove { x: 0.0, z: 0.0, yaw })));
        play.send(50, 0.0, false);
    }
    let mut gait = None;
    while play.region.own_state(CharacterId(1)).unwrap().move_seq < 8 {
        gait = play.wait(1).gait;
        let restored = Region::decode(rules.clone(), &play.region.view().encode()).unwrap();
        assert_eq!(restored.state_hash(), play.region.state_hash());
        play.region = restored;
    }
    assert_eq!(gait.map(|it| (it.rise, it.jump_state)), Some((Some(2.0), 3072)));
    let height = play.region.own_state(CharacterId(1)).unwrap().position[1];
    assert!((height - 1.593).abs() < 0.001, "{height}");
}

proptest! {
    #![proptest_config(seeded(48))]

    #[test]
    fn no_input_makes_a_character_fly_hover_or_hurry(
        longest_ms in prop::sample::select(vec![1_u32, 2, 30, 400]),
        ticks in prop::collection::vec(prop::collection::vec((0..400_u32, 0.0..3.0_f32, any::<bool>()), 0..3), 60),
    ) {
        let (mut play, mut aloft, mut last_rise) = (Play::new(), 0, None);
        play.send(25, 1.0, true);
        for (tick, moves) in (1..).zip(ticks) {
            moves.into_iter().for_each(|(ms, x, jumps)| play.send(ms % longest_ms, x, jumps));
            let own = play.wait(1);
            let (at, rise) = (Vec3::from(own.position), own.gait.and_then(|gait| gait.rise));
            (aloft, last_rise) = (if rise.is_some() && rise <= last_rise { aloft + 1 } else { 0 }, rise);
            // A jump takes 14 ticks. Both a flight and a walk have 5 ticks of leeway.
            prop_assert!(aloft <= 14 + 5 && (0.0..1.201).contains(&at.y), "{aloft}: {own:?}");
            prop_assert!(at.x + 6.0 <= 0.25 * (tick + 5) as f32, "{own:?}");
        }
    }
}
