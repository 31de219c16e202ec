//! A game that implements the `Game` trait gains plugins, and keeps its world.

use std::sync::Arc;

use marchland::engine::testing::Country;
use marchland::engine::{Game, Reader};
use marchland::prelude::*;

use crate::{Diary, SECOND};

fn wrapped(app: &mut App) {
    app.wrap(released::Rules::new().unwrap(), Vec::new()).every_character::<Diary>();
    app.route("diary.count", |ctx, who, ()| {
        let gold = ctx.engine().get::<released::Purse>(who).map_or(0, |purse| purse.gold);
        Ok(Diary { text: format!("{gold} gold") })
    });
}

#[test]
fn its_actions_timers_and_components_work_next_to_routes() {
    let mut world = TestWorld::new(wrapped);
    let ada = world.join("Ada");
    world.place(ada, released::Rules::new().unwrap().map().wells[0].into());
    let draw = |world: &mut TestWorld| world.call_code(ada, released::action::DRAW, vec![]);
    for gold in 1..=released::WELL_FULL {
        assert_eq!(Reader::new(&draw(&mut world).unwrap()).u32(), Ok(gold));
    }
    assert_eq!(draw(&mut world).unwrap_err(), "there is no gold within reach");
    world.advance(5 * SECOND);
    draw(&mut world).unwrap();
    assert_eq!(world.call(ada, "diary.count", ()), Ok(Diary { text: "6 gold".into() }));
}

#[test]
fn it_takes_over_the_world_of_the_plain_game() {
    let mut country = Country::new(released::Rules::new().unwrap(), &[], 1, 1, 80.0);
    country.enter(1, 1, "Ada");
    country.ticks(3);
    let rules = Arc::new(App::new("game").plugin(wrapped).build().unwrap());
    marchland::engine::try_rules(&rules, &country.region(1).view().encode()).unwrap();
    assert_eq!(rules.guide(), released::Rules::new().unwrap().guide());
}
