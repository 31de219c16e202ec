//! A game's own bots and invariants.

use marchland::engine::{Game, Sighted, Turn};
use marchland::prelude::*;
use marchland::{Pcg, code_of};

use crate::Purse;

fn game(app: &mut App) {
    app.open_ground(256.0).every_character::<Purse>().route("wave", |_, _, _: ()| Ok(()));
    app.invariant("five gold", |world| {
        let gold: u32 = world.all::<Purse>().map(|(_, purse)| purse.gold).sum();
        (gold == 5).or_refuse(format!("there are {gold}"))
    });
}

#[test]
fn an_invariant_sees_a_character_exactly_once_while_it_crosses_borders() {
    let mut world = TestWorld::with_grid(game, 2, 2);
    let ada = world.join("Ada");
    assert_eq!(world.check_invariants().unwrap_err(), "five gold: there are 0");
    world.insert(ada, Purse { gold: 5 });
    world.place(ada, Vec2::splat(10.0));
    let first = world.region_of(ada);
    world.run(ada, move |ctx| ctx.teleport(ada, Vec2::splat(250.0))).unwrap();
    let mut regions = BTreeSet::new();
    for _ in 0..40 {
        regions.insert(world.region_of(ada));
        world.check_invariants().unwrap();
        world.tick();
    }
    assert!(regions.contains(&None) && world.region_of(ada) != first, "{regions:?}");
}

#[test]
fn bots_are_divided_among_the_kinds_and_keep_their_own_state() {
    let mut waves = 0;
    let waver = move |bot: &mut Bot<'_>| {
        waves += 1;
        (0..waves).for_each(|_| bot.call("wave", ()));
    };
    let rules = App::new("test").plugin(game).bot(waver).build().unwrap();
    let play = |number, turns| {
        let (mut bot, mut turn) = (rules.bot(number), Turn::new(Pcg::new(1, 1)));
        turn.others.push(Sighted { entity: Entity(7), position: [1.0, 1.0], look: "not protobuf".into() });
        (0..turns).for_each(|_| bot(&mut turn));
        assert!(turn.actions.iter().all(|(code, _)| *code == code_of("wave")));
        (turn.actions.len(), turn.heading != [0.0; 2])
    };
    assert_eq!([play(0, 3), play(2, 3)], [(6, false), (6, false)]);
    assert!(matches!(play(1, 300), (70..130, true)), "the built-in bot wanders, and calls in one turn of three");
}

#[test]
fn a_bot_at_a_wall_takes_a_detour() {
    let rules = App::new("test").plugin(game).bot(|bot| bot.walk_to(Vec2::new(9.0, 0.0))).build().unwrap();
    let (mut bot, mut turn) = (rules.bot(0), Turn::new(Pcg::new(1, 1)));
    let mut heading = || (bot(&mut turn), turn.heading).1;
    assert_eq!(heading(), [1.0, 0.0]);
    assert!((0..10).any(|_| heading() != [1.0, 0.0]));
}

#[test]
#[should_panic(expected = "a bot calls \"wove\", which is not a route")]
fn a_misspelled_route_is_named() {
    let rules = App::new("test").plugin(game).bot(|bot| bot.call("wove", ())).build().unwrap();
    rules.bot(0)(&mut Turn::new(Pcg::new(1, 1)));
}
