//! Sleep and outages do not change what rules compute.

use marchland::prelude::*;

use crate::{Diary, Gold, Purse, SECOND, base};

const HOUR: Duration = Duration::from_secs(3600);

#[derive(Resource, Default)]
struct Turns {
    count: u32,
}

fn game(app: &mut App) {
    app.plugin(base).resource::<Turns>();
    app.on(|ctx, it, Gold { gold }| ctx.insert(it, Purse { gold }));
    app.every(HOUR, |ctx| ctx.resource_mut::<Turns>().map(|turns| turns.count += 1));
}

#[test]
fn a_delay_pauses_during_an_outage_in_empty_and_in_busy_places() {
    for is_busy in [false, true] {
        let mut world = TestWorld::new(game);
        if is_busy {
            world.join("Ada");
        }
        let seed = world.spawn(Vec2::ONE, Diary::default());
        world.run(seed, move |ctx| ctx.after(60 * SECOND, seed, Gold { gold: 1 })).unwrap();
        world.advance(30 * SECOND);
        if !is_busy {
            world.fall_asleep();
        }
        world.restart(HOUR);
        world.advance(28 * SECOND);
        assert!(!world.has::<Purse>(seed), "busy: {is_busy}");
        world.advance(4 * SECOND);
        assert!(world.has::<Purse>(seed), "busy: {is_busy}");
    }
}

#[test]
fn a_periodic_system_that_has_missed_turns_runs_once() {
    let mut world = TestWorld::new(game);
    let post = world.spawn(Vec2::ONE, Diary::default());
    let turns = |world: &mut TestWorld| world.run(post, |ctx| Ok(ctx.resource::<Turns>()?.count)).unwrap();
    world.advance(10 * SECOND);
    let before = turns(&mut world);
    world.advance(5 * HOUR);
    assert_eq!(turns(&mut world), before + 1, "after a sleep");
    world.restart(5 * HOUR);
    assert_eq!(turns(&mut world), before + 2, "after an outage");
}
