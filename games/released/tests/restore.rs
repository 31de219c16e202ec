//! The test that every game must pass: a replica that restarts goes on exactly as one that never stopped.
//!
//! `restore_midway` gives the same log of what players did to two replicas, and restarts one of them again and again. When they differ, it
//! says in what. Let `Event::Act` do whatever your players can do.

use marchland_proto::storage::{StoredMove, stored_input};
use marchland_region_core::Writer;
use marchland_region_core::testing::{Script, restore_midway};
use meadow::{Rules, action};
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Event {
    Tick,
    Pause(u64),
    Enter(u64),
    Leave(u64),
    Lose(u64),
    Walk(u64, u8),
    Act(u64, u32),
}

fn event() -> impl Strategy<Value = Event> {
    let who = 1u64..6;
    prop_oneof![
        20 => Just(Event::Tick),
        1 => (100u64..20_000).prop_map(Event::Pause),
        3 => who.clone().prop_map(Event::Enter),
        1 => who.clone().prop_map(Event::Leave),
        1 => who.clone().prop_map(Event::Lose),
        20 => (who.clone(), any::<u8>()).prop_map(|(who, yaw)| Event::Walk(who, yaw)),
        20 => (who, 0u32..6).prop_map(|(who, code)| Event::Act(who, code)),
    ]
}

fn body(code: u32) -> Vec<u8> {
    let mut out = Writer::new();
    if code == action::SAY {
        out.bytes(b"hello");
    }
    out.into_vec()
}

fn log(events: &[Event]) -> Vec<Vec<u8>> {
    let mut script = Script::new(&Rules::new().unwrap(), Vec::new());
    for who in 1..4 {
        script.enter(who, "walker");
    }
    for event in events {
        match *event {
            Event::Tick => script.tick(),
            Event::Pause(ms) => script.tick_after(ms),
            Event::Enter(who) => script.enter(who, "walker"),
            Event::Leave(who) => script.detach(who, true),
            Event::Lose(who) => script.detach(who, false),
            Event::Walk(who, yaw) => {
                let angle = f32::from(yaw) * std::f32::consts::TAU / 256.0;
                let wanted = StoredMove { x: angle.cos(), z: angle.sin(), yaw: u32::from(yaw) };
                script.input(who, 250, Some(stored_input::What::Move(wanted)));
            }
            Event::Act(who, code) => {
                script.act(who, code, body(code));
            }
        }
    }
    script.tick();
    script.log().to_vec()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_restart_changes_nothing(
        events in prop::collection::vec(event(), 1..200),
        restarts in prop::collection::btree_set(0usize..120, 0..6),
    ) {
        let same = restore_midway(|| Rules::new().unwrap(), &log(&events), &restarts);
        same.map_err(|difference| TestCaseError::fail(difference.to_string()))?;
    }
}
