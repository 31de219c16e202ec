//! Schedules in local time. `time_zones.csv` is as `marchland time-zones` wrote it, and must keep loading.

use marchland::Content;
use marchland::prelude::*;

const ZONES: Content = content!("tests/all/time_zones.csv");
const BERLIN: &str = "Europe/Berlin";
const HOUR: Duration = Duration::from_hours(1);
const DAY: Duration = Duration::from_hours(24);
/// Midnight UTC before Europe's clocks were set forward in 2024, and before they were set back. Both are Sundays.
const SPRING: Time = Time::from_unix_ms(1_711_843_200_000);
const AUTUMN: Time = Time::from_unix_ms(1_729_987_200_000);

#[derive(Component, Default)]
struct Rings {
    times: Vec<Time>,
}

#[derive(Message)]
struct Ring;

#[derive(Message)]
struct Set;

fn ring(cx: &mut ServiceCtx, rings: &mut Rings, _: Ring) -> Result {
    rings.times.push(cx.now());
    Ok(())
}

fn set(cx: &mut ServiceCtx, _: &mut Rings, _: Set) -> Result {
    cx.start_timer(ring, "", *cx.setting::<Schedule>()?, Ring)
}

fn game(zones: Content, schedule: Schedule) -> impl Plugin {
    move |app: &mut App| {
        app.time_zones(zones).component::<Rings>().serve(ring).serve(set).untracked_setting(schedule);
        app.on(|ctx, bell, Ring| {
            let now = ctx.now();
            ctx.get_mut::<Rings>(bell).map(|rings| rings.times.push(now))
        });
    }
}

/// Starts the same timer on an entity and on a service's key, two days before `sunday`.
fn start(sunday: Time, schedule: Schedule) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(game(ZONES, schedule));
    world.restart(sunday - world.now() - 2 * DAY);
    let bell = world.spawn(Vec2::ONE, Rings::default());
    let start = move |ctx: &mut Ctx| {
        ctx.start_timer(bell, "", schedule, Ring)?;
        ctx.send(To::key(set, ""), Set)
    };
    world.run(bell, start).unwrap();
    (world, bell)
}

/// When both timers have run, in minutes after midnight UTC of `sunday`.
#[track_caller]
fn minutes(world: &TestWorld, bell: Entity, sunday: Time) -> Vec<i64> {
    let since = |time: &Time| (time.unix_ms() as i64 - sunday.unix_ms() as i64).div_euclid(60_000);
    let on_entity = Vec::from_iter(world.get::<Rings>(bell).times.iter().map(since));
    assert_eq!(on_entity, Vec::from_iter(world.state::<Rings>("").times.iter().map(since)));
    on_entity
}

#[test]
fn a_skipped_or_repeated_time_has_one_run() {
    for (sunday, expected) in [(SPRING, [-2790, -1350, 90, 1470]), (AUTUMN, [-2850, -1410, 30, 1530])] {
        let (mut world, bell) = start(sunday, Schedule::daily(2, 30, BERLIN));
        world.advance(4 * DAY);
        assert_eq!(minutes(&world, bell, sunday), expected);
    }
}

#[test]
fn a_weekly_timer_runs_once_for_an_outage_and_keeps_its_day() {
    let (mut world, bell) = start(SPRING, Schedule::weekly(Weekday::Saturday, 4, 0, BERLIN));
    world.advance(2 * DAY);
    world.restart(15 * DAY);
    world.advance(6 * DAY);
    assert_eq!(minutes(&world, bell, SPRING), [-1440 + 180, 15 * 1440, 20 * 1440 + 120]);
}

#[test]
fn other_rules_of_a_zone_apply_after_the_pending_run_and_repeat_no_day() {
    let schedule = Schedule::daily(4, 0, BERLIN);
    let (mut world, bell) = start(AUTUMN + 7 * DAY, schedule);
    let renamed = |from, to| {
        let text = str::from_utf8(ZONES.bytes).unwrap().replace(BERLIN, "Gone").replace(from, to);
        Content { bytes: text.leak().as_bytes(), ..ZONES }
    };
    world.advance(HOUR);
    let as_london = game(renamed("Europe/London", BERLIN), schedule);
    world.publish(move |app: &mut App| _ = app.retire("Europe/London").plugin(as_london)).unwrap();
    world.advance(DAY + 12 * HOUR);
    let without = || game(renamed("Gone", "Gone"), schedule);
    for refusal in [world.publish(without()), world.upgrade(without())] {
        crate::assert_contains(refusal.unwrap_err(), "the time zone Europe/Berlin is gone");
    }
    // A retired zone's timers keep their last offset.
    let without = without();
    world.publish(move |app: &mut App| _ = app.retire(BERLIN).plugin(without)).unwrap();
    world.advance(2 * DAY);
    world.publish(|app: &mut App| _ = app.retire("Gone").plugin(game(ZONES, schedule))).unwrap();
    world.advance(2 * DAY);
    let hours = Vec::from_iter(minutes(&world, bell, AUTUMN + 5 * DAY).iter().map(|minutes| minutes / 60));
    assert_eq!(hours, [3, 24 + 4, 48 + 4, 72 + 4, 96 + 4, 120 + 3]);
}

#[test]
fn timers_follow_their_zone_while_the_world_is_back_before_it() {
    let schedule = Schedule::daily(2, 30, BERLIN);
    let (mut world, bell) = start(AUTUMN, schedule);
    let without = || game(Content { bytes: b"id,tzif", ..ZONES }, schedule);
    world.go_back(without()).unwrap();
    world.advance(DAY);
    world.publish(|app: &mut App| _ = app.setting(1_u32).plugin(without())).unwrap();
    world.advance(3 * DAY);
    assert_eq!(minutes(&world, bell, AUTUMN), [-2850, -1410, 30, 1530]);
}

#[test]
fn a_daily_system_runs_when_its_time_has_passed() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.time_zones(ZONES).every_character::<Rings>().every_day(23, 15, BERLIN, |ctx| {
            let now = ctx.now();
            ctx.all::<Rings>().into_iter().try_for_each(|who| ctx.get_mut::<Rings>(who).map(|it| it.times.push(now)))
        });
    });
    let ada = world.join("Ada");
    let due = world.now().next_utc(22, 15);
    world.restart(due - world.now() - Duration::from_secs(1));
    world.advance(Duration::from_secs(3));
    assert_eq!(world.get::<Rings>(ada).times, [due]);
    world.restart(3 * DAY);
    world.advance(Duration::from_secs(1));
    assert_eq!(world.get::<Rings>(ada).times.len(), 2);
}

#[test]
fn days_begin_at_the_given_time_whatever_the_clocks_do() {
    let rules = App::new("test").time_zones(ZONES).build().unwrap();
    let berlin = rules.time_zone(BERLIN).unwrap();
    assert_eq!([AUTUMN, AUTUMN + HOUR].map(|time| berlin.offset_s(time)), [7200, 3600]);
    // The clocks show 2:00 for the second time.
    assert_eq!(berlin.day(AUTUMN + HOUR, 2, 30), AUTUMN.day());
    assert_eq!(berlin.day(AUTUMN, 2, 30), AUTUMN.day() - 1);
    // Samoa had no 30 December 2011.
    let noon_of_the_29th = Time::from_unix_ms(1_325_196_000_000);
    assert_eq!(rules.time_zone("Pacific/Apia").unwrap().next(noon_of_the_29th, 12, 0), noon_of_the_29th + DAY);
    let never = Time::from_unix_ms(u64::MAX);
    assert_eq!(berlin.next(never, 0, 0), never);
}

#[test]
fn an_unknown_or_damaged_zone_stops_the_start() {
    let error = |app: &mut App| app.build().err().expect("it was accepted").to_string();
    let misspelt = error(App::new("test").time_zones(ZONES).every_day(4, 0, "Europe/Berln", |_| Ok(())));
    assert!(misspelt.contains("no time zone `Europe/Berln`; the nearest is `Europe/Berlin`; to add one"), "{misspelt}");
    let damaged = error(App::new("test").time_zones(Content { path: "zones.csv", bytes: b"id,tzif\nMars,545a6966" }));
    assert!(damaged.starts_with("zones.csv: row 2: the zone's rules are damaged"), "{damaged}");
}
