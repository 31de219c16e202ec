//! Compares the cost of a tick of one game, written against the `Game` trait and as an `App`:
//!
//! ```sh
//! cargo run --release -p marchland-rules --example tick_cost
//! ```
//!
//! Players walk, and draw gold twice a second. Wells show their gold and refill by timers. Wolves chase the nearest
//! player who has gold. Both games get the same inputs, and must end with the same gold.

#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

extern crate marchland_rules as marchland;

use std::sync::Arc;
use std::time::Instant;

use marchland::engine::testing::Script;
use marchland::engine::{Effects, Game, LogIndex, Region};
use marchland::prelude::*;

const SIDE: f32 = 200.0;
const WELLS: u32 = 900;
const TICKS: u64 = 200;
const ROUNDS: usize = 9;

fn place(number: u32, of: u32) -> Vec2 {
    let columns = of.isqrt().max(1);
    (Vec2::new((number % columns) as f32, (number / columns % columns) as f32) + 0.5) * (SIDE / columns as f32)
}

mod typed {
    use super::*;

    #[derive(Component, Default)]
    #[component(seen_by = owner)]
    struct Purse {
        gold: u32,
    }

    #[derive(Component)]
    #[component(seen_by = everyone)]
    struct Well {
        gold: u32,
    }

    #[derive(Component)]
    struct Wolf;

    #[derive(Message)]
    struct Refill;

    pub fn game(players: u32, wolves: u32) -> marchland::Rules {
        let mut app = App::new("bench");
        app.open_ground(SIDE).every_character::<Purse>().component::<Well>().route("draw", draw).each::<Wolf>(hunt);
        app.on(|ctx, well, Refill| ctx.get_mut::<Well>(well).map(|well| well.gold += 1));
        app.on_character_created(move |ctx, who| {
            ctx.teleport(who, place(ctx.character_id(who).unwrap_or_default().0 as u32, players))
        });
        app.on_world_created(move |ctx| {
            (0..WELLS).try_for_each(|well| ctx.spawn(place(well, WELLS), Well { gold: 5 }).map(drop))?;
            (0..wolves).try_for_each(|wolf| ctx.spawn(place(wolf, wolves), Wolf).map(drop))
        });
        app.build().expect("a valid game")
    }

    fn draw(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Purse> {
        let well = ctx.nearest_where(who, 4.0, |well: &Well| well.gold > 0).or_refuse("no gold")?;
        ctx.get_mut::<Well>(well)?.gold -= 1;
        ctx.after(Duration::from_secs(2), well, Refill)?;
        let purse = ctx.get_mut::<Purse>(who)?;
        purse.gold += 1;
        Ok(Purse { gold: purse.gold })
    }

    fn hunt(ctx: &mut Ctx, wolf: Entity) -> Result {
        let Some(prey) = ctx.nearest_where(wolf, 8.0, |purse: &Purse| purse.gold > 0) else { return Ok(()) };
        ctx.walk(wolf, (ctx.position(prey)? - ctx.position(wolf)?).clamp_length_max(0.15))
    }
}

mod plain {
    use marchland::Bytes;
    use marchland::engine::*;

    use super::{SIDE, Vec2, WELLS, place};

    /// Tag 1 is a purse, and tag 2 a well.
    #[derive(Clone)]
    struct Gold<const TAG: u32>(u32);

    impl<const TAG: u32> Component for Gold<TAG> {
        const TAG: u32 = TAG;
        const NAME: &'static str = "gold";

        fn put(&self, out: &mut Writer) {
            out.u32(self.0);
        }

        fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
            input.u32().map(Self)
        }
    }

    const WOLF: u32 = 3;

    pub struct Plain {
        pub players: u32,
        pub wolves: u32,
    }

    fn spawn(kind: u32, at: Vec2) -> Spawn {
        Spawn::new(kind).at([at.x, 0.0, at.y])
    }

    fn add<const TAG: u32>(ctx: &mut Context<'_, Plain>, to: EntityId, more: i32) -> Bytes {
        let gold = ctx.change(to, |gold: &mut Gold<TAG>| {
            gold.0 = gold.0.wrapping_add_signed(more);
            gold.0
        });
        gold.unwrap_or_default().to_le_bytes().to_vec().into()
    }

    fn fill(ctx: &mut Context<'_, Plain>, well: EntityId, more: i32) {
        let look = add::<2>(ctx, well, more);
        ctx.set_look(well, look);
    }

    impl Game for Plain {
        type Ground = OpenGround;

        fn rules_version(&self) -> u64 {
            1
        }

        fn content_hash(&self) -> u64 {
            0
        }

        fn components(&self, registry: &mut Registry) {
            registry.add::<Gold<1>>();
            registry.add::<Gold<2>>();
        }

        fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
            Ok(OpenGround::new(SIDE))
        }

        fn genesis(&self, ctx: &mut Context<'_, Self>) {
            for number in 0..WELLS {
                let well = ctx.spawn(spawn(2, place(number, WELLS))).expect("room");
                ctx.set(well, Gold::<2>(0));
                fill(ctx, well, 5);
            }
            (0..self.wolves).for_each(|wolf| _ = ctx.spawn(spawn(WOLF, place(wolf, self.wolves))));
        }

        fn enter(&self, _: &mut Context<'_, Self>, character: CharacterId, _: &str) -> Spawn {
            spawn(1, place(character.0 as u32, self.players))
        }

        fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, _: Entrance) {
            ctx.set(who, Gold::<1>(0));
        }

        fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
            let has_gold = |near| ctx.get::<Gold<2>>(near).is_some_and(|gold| gold.0 > 0);
            let well = ctx.position(who).and_then(|at| ctx.nearest(at, 4.0, has_gold));
            let well = well.ok_or(Refusal::because("no gold"))?;
            fill(ctx, well, -1);
            ctx.after(2_000, Timer { entity: Some(well), code: 1, argument: 0 });
            let purse = add::<1>(ctx, who, 1);
            let _ = ctx.tell(ctx.character_of(who).unwrap_or_default(), 1, purse.clone());
            Ok(purse)
        }

        fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
            fill(ctx, timer.entity.unwrap_or_default(), 1);
        }

        fn tick(&self, ctx: &mut Context<'_, Self>) {
            for wolf in ctx.of_kind(WOLF) {
                let Some(at) = ctx.position(wolf) else { continue };
                let prey = ctx.nearest(at, 8.0, |near| ctx.get::<Gold<1>>(near).is_some_and(|gold| gold.0 > 0));
                let Some(to) = prey.and_then(|prey| ctx.position(prey)) else { continue };
                ctx.amble(wolf, Vec2::new(to[0] - at[0], to[2] - at[2]).clamp_length_max(0.15).into());
            }
        }
    }
}

/// A region with its log.
struct Run<G: Game> {
    region: Region<G>,
    log: Vec<Vec<u8>>,
    effects: Effects<G>,
    spent: Duration,
    draws: usize,
}

impl<G: Game> Run<G> {
    fn new(game: G, players: u32, draw: u32) -> Self {
        let mut script = Script::new(&game, Vec::new());
        script.tick();
        (1..=players).for_each(|who| script.enter(who.into(), "player"));
        for tick in 0..TICKS {
            script.tick();
            for who in 1..=u64::from(players) {
                script.walk(who, Vec2::from_angle((who + tick / 20) as f32).into());
                if (who + tick).is_multiple_of(10) {
                    script.acknowledge(who, u64::MAX);
                    script.act(who, draw, Vec::new());
                }
            }
        }
        let (region, log) = (Region::new(Arc::new(game)), script.log().to_vec());
        Self { region, log, effects: Effects::default(), spent: Duration::ZERO, draws: 0 }
    }

    /// The first entries create the world, and are not timed.
    fn apply(&mut self, entries: std::ops::Range<usize>) {
        for at in entries.start..entries.end.min(self.log.len()) {
            let began = Instant::now();
            self.region.apply_into(LogIndex(at as u64 + 1), &self.log[at], &mut self.effects).expect("a valid entry");
            self.spent += if at > 2 { began.elapsed() } else { Duration::ZERO };
            self.draws +=
                self.effects.replies.iter().filter(|it| it.reply.command_seq > 0 && it.reply.code == 0).count();
        }
    }
}

fn main() {
    println!("players  wolves   draws  Game trait     App  ratio (median of {ROUNDS} rounds; least and greatest)");
    for (players, wolves) in [(1000, 0), (1000, 1000), (100, 5000)] {
        let round = |_| {
            let game = typed::game(players, wolves);
            let draw = game.client_schema().routes[0].code;
            let mut typed = Run::new(game, players, draw);
            let mut plain = Run::new(plain::Plain { players, wolves }, players, 1);
            // In turns, so that a busy machine slows both.
            for first in (0..plain.log.len()).step_by(10) {
                plain.apply(first..first + 10);
                typed.apply(first..first + 10);
            }
            assert_eq!(plain.draws, typed.draws, "the two games differ");
            (typed.spent.div_duration_f64(plain.spent), plain.spent, typed.spent, plain.draws)
        };
        let mut rounds: Vec<_> = (0..ROUNDS).map(round).collect();
        rounds.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (ratio, plain, typed, draws) = rounds[ROUNDS / 2];
        let [plain, typed] = [plain, typed].map(|spent| spent.as_micros() / u128::from(TICKS));
        let (least, greatest) = (rounds[0].0, rounds[ROUNDS - 1].0);
        println!(
            "{players:7} {wolves:7} {draws:7} {plain:8} µs {typed:4} µs  {ratio:.2} ({least:.2} to {greatest:.2})"
        );
    }
}
