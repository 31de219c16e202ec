//! Time zones in scripts. The tests of the rules cover the changes of the clocks.

use marchland_script::Pack;

use crate::START;
use crate::games::failures;

fn game(script: &str) -> Pack {
    let script = format!("{START}{script}");
    let zones = include_bytes!("../../../tests/all/time_zones.csv");
    Pack::compile("test", [("rules/main.gd", script.as_bytes()), ("content/time_zones.csv", zones)]).unwrap()
}

#[test]
fn schedules_and_days_follow_a_zone() {
    let script = "const ZONE := 'Europe/Berlin'
const SPRING := 1711843200.0
class Bell extends Component:
	var hours: Array[int]
class Ring extends Message: pass
func plugin(app: App) -> void:
	app.time_zones('content/time_zones.csv').on(ring)
	app.leaderboard('day', Marchland.Keep.BEST, Marchland.Season.DAILY).season_starts('day', 4, 0, ZONE)
func ring(ctx: Ctx, bell: Entity, _ring: Ring) -> void:
	ctx.component(bell, Bell).hours.append(roundi((ctx.now() - SPRING) / 3600))
func test_timers(world: TestWorld) -> void:
	world.restart(SPRING - 86400 - world.now())
	var bell := world.spawn(Vector2.ONE, Bell.new())
	world.run(bell, func(ctx: Ctx) -> void:
		ctx.start_timer(bell, 1, Schedule.daily(4, 0, ZONE), Ring.new())
		ctx.start_timer(bell, 2, Schedule.weekly(Time.WEEKDAY_SUNDAY, 9, 0), Ring.new()))
	world.advance(2 * 86400)
	expect_equal(world.component(bell, Bell).hours, [-21, 2, 9])
func test_days(world: TestWorld) -> void:
	world.restart(SPRING - world.now())
	expect_equal([world.local_day(0, 0, ZONE), world.local_day(4, 0, ZONE)], [19813, 19812])
	expect_equal([world.utc_offset(ZONE), world.utc_offset(ZONE, SPRING + 3600)], [3600, 7200])
	var ada := world.join('Ada')
	expect_equal(world.run(ada, func(ctx: Ctx) -> float: return ctx.next_local(4, 0, ZONE)), SPRING + 7200)
	expect_equal(world.act(ada, 'leaderboard.top', {board = 'day'}).ends, SPRING + 7200)";
    assert_eq!(failures(&game(script)), [""; 0]);
}

#[test]
fn mistakes_are_named() {
    let plugin = "func plugin(app: App) -> void:\n\tapp.time_zones('content/time_zones.csv')";
    for (call, expected) in [
        ("Schedule.daily(4, 0, 'europe/berlin')", "no time zone `europe/berlin`; the nearest is `Europe/Berlin`"),
        ("Schedule.daily(24, 0)", "24:00 is not a time of day"),
        ("Schedule.weekly(7, 4, 0)", "a weekday is from 0 for Sunday to 6 for Saturday, not 7"),
    ] {
        let found = failures(&game(&format!("{plugin}\nfunc test_it() -> void:\n\t{call}"))).concat();
        assert!(found.contains(expected), "{found}");
    }
    let system = game(&format!("{plugin}.every_day(4, 0, 'Asia/Tokyo', func(_ctx: Ctx) -> void: pass)"));
    assert!(system.rules().err().unwrap().to_string().contains("the game has no time zone `Asia/Tokyo`"));
}
