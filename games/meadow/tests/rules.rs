//! Tests of the rules. A `TestWorld` has the server's regions and borders, but no network, and its own clock.

use marchland::prelude::*;
use marchland::social::chat::{ChatChannel, ChatLine, ChatSay};
use meadow::game;
use meadow::well::{self, Drawn, Well};

#[test]
fn a_well_gives_gold_and_refills() {
    let mut world = TestWorld::new(game);
    let (ada, well) = (world.join("Ada"), world.all::<Well>()[0]);
    assert_eq!(world.act(ada, "well.draw", ()).unwrap_err(), "there is no gold within reach");

    world.place(ada, world.position(well));
    let drawn: Drawn = world.call(ada, "well.draw", ()).unwrap();
    assert_eq!(world.balance(ada, "gold"), u64::from(drawn.gold));
    assert_eq!(world.get::<Well>(well).gold, well::FULL - 1);

    world.advance(Duration::from_secs(5));
    assert_eq!(world.get::<Well>(well).gold, well::FULL);
}

#[test]
fn nearby_players_hear_each_other() {
    let mut world = TestWorld::new(game);
    let (ada, bob) = (world.join("Ada"), world.join("Bob"));
    let hello = ChatSay { channel: ChatChannel::Local, to: String::new(), text: "Hello".into() };
    world.act(ada, "chat.say", hello).unwrap();
    assert_eq!(world.events::<ChatLine>(bob)[0].text, "Hello");
}

/// This also fails if a rule panics, or gives different results on two replicas.
#[test]
fn wells_never_overflow_whatever_players_do() {
    for seed in 0..4 {
        let mut world = TestWorld::with_grid(game, 2, 2);
        world.play_randomly(seed, Duration::from_secs(60), |world| {
            assert!(world.all::<Well>().iter().all(|well| world.get::<Well>(*well).gold <= well::FULL));
        });
        world.check_invariants().unwrap();
    }
}
