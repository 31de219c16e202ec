//! The options of a new character, and its summary.

use marchland::json;
use marchland::prelude::*;

use crate::{Gold, Purse, assert_contains, base};

fn game(app: &mut App) {
    app.plugin(base).character_options(
        |name, Gold { gold }| (*gold <= 10 && name != "Admin").or_refuse("not allowed"),
        |ctx, who, Gold { gold }| ctx.get_mut::<Purse>(who).map(|purse| purse.gold = gold),
    );
    app.character_summary(|character| Ok(Gold { gold: character.get::<Purse>()?.gold }));
}

#[test]
fn options_are_checked_and_applied_once_and_the_summary_follows_the_character() {
    let mut world = TestWorld::new(game);
    assert_eq!(world.create("Ada", json!({ "gold": 11 })).unwrap_err(), "not allowed");
    assert_eq!(world.create("Admin", json!({})).unwrap_err(), "not allowed");
    assert_contains(world.create("Ada", json!({ "silver": 1 })).unwrap_err().0, "invalid options");
    let (ada, bo) = (world.create("Ada", json!({ "gold": 7 })).unwrap(), world.join("Bo"));
    assert_eq!([ada, bo].map(|who| world.summary(who).unwrap()["gold"].take()), [7, 0]);
    world.run(ada, move |ctx| ctx.get_mut::<Purse>(ada).map(|purse| purse.gold = 2)).unwrap();
    world.leave(ada);
    assert_eq!(world.summary(ada), Some(json!({ "gold": 2 })));
    let ada = world.join("Ada");
    assert_eq!(world.summary(ada), Some(json!({ "gold": 2 })));
}
