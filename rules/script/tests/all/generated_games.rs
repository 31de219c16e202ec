//! Games with random mistakes: their work is done or listed, and after a fix all of it has been done once.

use marchland::prelude::*;
use marchland::{KeptState, code_of};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::pack;

const SECOND: Duration = Duration::from_secs(1);
/// Each kind of work counts its runs at this place of the tally.
const KINDS: [&str; 6] = ["chest", "world", "created", "entered", "timer", "message"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Flaw {
    None,
    /// Three runs fill a tick.
    Expensive,
    Error,
    OutOfSteps,
}

#[derive(Clone, Debug)]
struct Game {
    flaws: [Flaw; KINDS.len()],
    chests: i64,
    /// The timers, and the messages, that each player causes.
    notes: i64,
    players: i64,
    has_services: bool,
    restarts: bool,
}

#[derive(Message)]
struct Tally {
    value: Vec<i64>,
}

fn games() -> impl Strategy<Value = Game> {
    let flaw = prop::sample::select(&[Flaw::None, Flaw::Expensive, Flaw::Error, Flaw::OutOfSteps]);
    // The first two kinds run while the world is created, when a test cannot allow failures yet.
    let early = prop::sample::select(&[Flaw::None, Flaw::Expensive]);
    let flaws = [early.clone(), early, flaw.clone(), flaw.clone(), flaw.clone(), flaw];
    (flaws, 1..8_i64, 1..5_i64, 1..3_i64, any::<[bool; 2]>()).prop_map(
        |(flaws, chests, notes, players, [has_services, restarts])| Game {
            flaws,
            chests,
            notes,
            players,
            has_services,
            restarts,
        },
    )
}

impl Game {
    fn scripts(&self, is_fixed: bool) -> marchland_script::Pack {
        let mut handlers = String::new();
        for (at, (kind, flaw)) in KINDS.iter().zip(self.flaws).enumerate() {
            let parameters =
                ["_it: Entity", "", "_it: Entity", "_it: Entity", "_it: Entity, _a: Alarm", "_it: Entity, _n: Note"];
            let statement = match flaw {
                Flaw::Error if !is_fixed => "[].pop_back().size()",
                Flaw::OutOfSteps if !is_fixed => "toil(6)",
                Flaw::Expensive | Flaw::OutOfSteps => "toil(4)",
                Flaw::None | Flaw::Error => "pass",
            };
            let count = format!("ctx.resource(Runs).counts[{at}] += 1");
            handlers += &format!("func {kind}(ctx: Ctx, {}) -> void:\n\t{count}\n\t{statement}\n", parameters[at]);
        }
        let Self { chests, notes, .. } = self;
        let services = if self.has_services { ".services()" } else { "" };
        pack(&format!(
            "class Chest extends Component: pass
class Alarm extends Message: pass
class Note extends Message: pass
class Runs extends RegionResource:
	var counts: Array[int] = [0, 0, 0, 0, 0, 0]
func plugin(app: App) -> void:
	app.open_ground(200.0){services}.map_object('chests', Chest).on_add(Chest, chest).on_world_created(world)
	app.on_character_created(created).on_entered(entered).on(timer).on(message).route('start', start)
	app.route('tally', func(ctx: Ctx, _who: Entity) -> Array[int]: return ctx.resource(Runs).counts)
	for i in {chests}: app.add_map_object(i + 1, 'chests', Vector2(5 + i, 5), Vector2.ONE)
func start(ctx: Ctx, who: Entity) -> void:
	for i in {notes}:
		ctx.after(0.1, who, Alarm.new())
		ctx.send(who, Note.new())
func toil(millions: int) -> void:
	for i in millions:
		var text := 'x'.repeat(4_000_000)
{handlers}"
        ))
    }

    fn all_work(&self) -> [i64; KINDS.len()] {
        [self.chests, 1, self.players, self.players, self.players * self.notes, self.players * self.notes]
    }
}

fn tally(world: &mut TestWorld, who: Entity) -> Vec<i64> {
    world.advance(2 * SECOND);
    Tally::decode(&world.call_code(who, code_of("tally"), Vec::new()).unwrap()).unwrap().value
}

/// The pieces of work that an operator is shown.
fn listed(world: &mut TestWorld) -> i64 {
    let more = |text: &String| text.rsplit("; ").next()?.strip_suffix(" more have failed")?.parse::<i64>().ok();
    let tasks = world.failed_work().iter().map(|text| 1 + more(text).unwrap_or(0)).sum::<i64>();
    tasks + world.kept().iter().filter(|it| it.state == KeptState::Failed).count() as i64
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn all_work_is_done_once_or_listed(game in games()) {
        let mut world = TestWorld::new(game.scripts(false));
        world.allow_failures();
        world.restart_after_each_tick(game.restarts);
        let players = Vec::from_iter((0..game.players).map(|number| world.join(&format!("Player{number}"))));
        players.iter().for_each(|who| world.act(*who, "start", ()).unwrap());

        let fails = |at: usize| matches!(game.flaws[at], Flaw::Error | Flaw::OutOfSteps);
        let done = Vec::from_iter((0..KINDS.len()).map(|at| if fails(at) { 0 } else { game.all_work()[at] }));
        prop_assert_eq!(&tally(&mut world, players[0]), &done);
        prop_assert_eq!(listed(&mut world) + done.iter().sum::<i64>(), game.all_work().iter().sum::<i64>());

        world.restart(SECOND);
        world.upgrade(game.scripts(true)).unwrap();
        world.restart(SECOND);
        prop_assert_eq!((tally(&mut world, players[0]), listed(&mut world)), (game.all_work().to_vec(), 0));
    }
}
