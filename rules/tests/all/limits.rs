//! The write that exceeds a limit is refused, with the limit.

use marchland::limits::{ENTITY_MAX_BYTES, ENTITY_TIMERS_MAX};
use marchland::prelude::*;

use crate::{Diary, Gold, Purse, SECOND, Sign, assert_contains, base, panic_of};

#[derive(Component, Default)]
#[component(seen_by = owner)]
struct Letter {
    text: String,
}

#[derive(Resource, Default)]
struct Archive {
    text: String,
}

fn game(app: &mut App) {
    app.plugin(base).every_character::<Diary>().every_character::<Letter>().resource::<Archive>().event::<Sign>();
    app.on(|_, _, _: Sign| Ok(())).on(|ctx, who, gold: Gold| ctx.send(who, gold));
}

fn text(bytes: usize) -> String {
    "x".repeat(bytes)
}

#[test]
fn each_limit_refuses_the_handler_and_names_itself() {
    type Write = fn(&mut Ctx, Entity) -> Result;
    let cases: [(Write, &str); 12] = [
        (|ctx, who| ctx.insert(who, Diary { text: text(300_000) }), "after writing Diary, the bytes of all components"),
        (|ctx, who| ctx.get_mut::<Diary>(who).map(|diary| diary.text = text(33_000)), "but the limit is 32768"),
        (|ctx, who| ctx.get_mut::<Letter>(who).map(|letter| letter.text = text(8_100)), "but the limit is 8000"),
        (|ctx, who| ctx.insert(who, Sign { text: text(1_100) }), "everyone sees on entity"),
        (|ctx, _| ctx.resource_mut::<Archive>().map(|archive| archive.text = text(1 << 20)), "resource Archive"),
        (|ctx, who| ctx.send(who, Sign { text: text(9_000) }), "message Sign would be 9003, but the limit is 8192"),
        (|ctx, who| ctx.tell(who, Sign { text: text(9_000) }), "but the limit is 8192"),
        (|ctx, who| ctx.tell(To::near(who), Sign { text: text(1_100) }), "but the limit is 1024"),
        (|ctx, who| (0..300).try_for_each(|_| ctx.tell(To::near(who), Sign::default())), "but the limit is 256"),
        (|ctx, who| (0..300).try_for_each(|_| ctx.after(SECOND, who, Sign::default())), "the timers of entity"),
        (|ctx, who| (0..9).try_for_each(|_| ctx.after(SECOND, who, Sign { text: text(4_000) })), "limit is 32768"),
        (|ctx, who| ctx.tell(who, Gold { gold: 1 }), "Gold is not registered; call `app.event` for it"),
    ];
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    for (write, expected) in cases {
        let refused = world.run(ada, move |ctx| ctx.insert(ada, Purse { gold: 1 }).and(write(ctx, ada)));
        assert_contains(refused.unwrap_err(), expected);
        assert_eq!((world.get::<Purse>(ada).gold, world.get::<Diary>(ada).text.len()), (0, 0));
    }
}

#[test]
fn a_character_at_every_limit_still_crosses_a_border() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(10.0, 10.0));
    let fill = move |ctx: &mut Ctx| {
        ctx.insert(ada, (Sign { text: text(1_000) }, Letter { text: text(7_990) }))?;
        ctx.insert(ada, Diary { text: text(ENTITY_MAX_BYTES - 9_100) })?;
        (0..256).try_for_each(|_| ctx.create_item(ada, 1, text(64)).map(drop))?;
        (0..ENTITY_TIMERS_MAX).try_for_each(|_| ctx.after(3600 * SECOND, ada, Sign::default()))
    };
    world.run(ada, fill).unwrap();
    world.place(ada, Vec2::new(300.0, 10.0));
    world.join("Ada");
    assert_eq!(world.region_of(ada), Some(2));
    let seen =
        (world.seen_by::<Letter>(ada, ada).unwrap().text.len(), world.seen_by::<Sign>(ada, ada).unwrap().text.len());
    assert_eq!(seen, (7_990, 1_000));
}

#[test]
fn handlers_that_answer_each_other_forever_are_stopped() {
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    let failure = panic_of(|| drop(world.run(ada, move |ctx| ctx.send(ada, Gold { gold: 1 }))));
    assert_contains(failure, "but the limit is 65536");
}
