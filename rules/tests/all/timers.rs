//! Keyed timers. Each case runs on an entity and on a service's key, and expects the same.

use marchland::prelude::*;

use crate::{SECOND, base};

#[derive(Component, Default, Clone)]
struct Rings {
    keys: String,
}

#[derive(Message, Clone)]
struct Ring {
    key: String,
    /// It is refused before this.
    from: Time,
}

#[derive(Message)]
struct Set {
    ring: Ring,
    /// `None` stops the timer.
    delay: Option<Duration>,
    repeats: bool,
}

impl Set {
    fn schedule(&self) -> Option<Schedule> {
        self.delay.map(if self.repeats { Schedule::every } else { Schedule::after })
    }
}

impl Rings {
    fn note(&mut self, now: Time, ring: Ring) -> Result {
        (now >= ring.from).or_refuse("not yet").map(|()| self.keys += &ring.key)
    }
}

fn ring(cx: &mut ServiceCtx, rings: &mut Rings, ring: Ring) -> Result {
    rings.note(cx.now(), ring)
}

fn set(cx: &mut ServiceCtx, _: &mut Rings, set: Set) -> Result {
    match set.schedule() {
        Some(schedule) => cx.start_timer(ring, set.ring.key.clone(), schedule, set.ring),
        None => cx.stop_timer::<Ring>(set.ring.key),
    }
}

fn start() -> (TestWorld, Entity) {
    let game = |app: &mut App| {
        app.plugin(base).every_character::<Rings>().serve(ring).serve(set).on(|ctx, who, ring: Ring| {
            let now = ctx.now();
            ctx.get_mut::<Rings>(who)?.note(now, ring)
        });
        app.route("set", |ctx, who, request: Set| {
            match request.schedule() {
                Some(schedule) => ctx.start_timer(who, &request.ring.key, schedule, request.ring.clone())?,
                None => ctx.stop_timer::<Ring>(who, &request.ring.key)?,
            }
            ctx.send(To::key(set, ""), request)
        });
    };
    let mut world = TestWorld::with_grid(game, 2, 1);
    let ada = world.join("Ada");
    (world, ada)
}

fn once(key: &str, delay_ms: Option<u64>) -> Set {
    Set {
        ring: Ring { key: key.into(), from: Time::default() },
        delay: delay_ms.map(Duration::from_millis),
        repeats: false,
    }
}

#[track_caller]
fn rung(world: &TestWorld, who: Entity) -> String {
    assert_eq!(world.get::<Rings>(who).keys, world.state::<Rings>("").keys);
    world.state::<Rings>("").keys
}

#[test]
fn a_key_replaces_and_stops_only_its_own_timer() {
    let (mut world, ada) = start();
    for (key, delay_ms) in [("a", Some(500)), ("b", Some(900)), ("c", Some(900)), ("a", Some(1500)), ("c", None)] {
        world.act(ada, "set", once(key, delay_ms)).unwrap();
    }
    world.advance(3 * SECOND);
    assert_eq!(rung(&world, ada), "ba");
}

#[test]
fn a_period_that_is_no_multiple_of_a_tick_does_not_drift_across_a_border() {
    let (mut world, ada) = start();
    world.act(ada, "set", Set { repeats: true, ..once("a", Some(130)) }).unwrap();
    let end = world.now() + 13 * SECOND;
    [10.0, 300.0].into_iter().for_each(|x| world.place(ada, Vec2::new(x, 10.0)));
    world.advance(end - world.now());
    assert_eq!(rung(&world, ada).len(), 100);
}

#[test]
fn a_repeating_timer_outlives_failures_and_runs_once_for_an_outage() {
    let (mut world, ada) = start();
    let ring = Ring { key: "a".into(), from: world.now() + 5 * SECOND };
    world.act(ada, "set", Set { ring, delay: Some(2 * SECOND), repeats: true }).unwrap();
    let next = world.now() + 108 * SECOND;
    world.advance(7 * SECOND);
    assert_eq!((rung(&world, ada), world.kept().len()), ("a".into(), 0));
    world.restart(100 * SECOND);
    world.advance(next - world.now() - SECOND / 20);
    assert_eq!(rung(&world, ada), "aa");
    world.tick();
    assert_eq!(rung(&world, ada), "aaa");
}
