//! A quest with a time limit. Its component and its timer go with the character across borders and sign-ins.

use marchland::prelude::*;

#[derive(Component, Default, Debug, PartialEq)]
#[component(seen_by = owner)]
struct Pilgrimage {
    stage: Stage,
}

#[derive(Message, Default, Debug, PartialEq)]
enum Stage {
    #[default]
    NotStarted,
    Travelling,
    Done,
}

#[derive(Component)]
struct Shrine;

#[derive(Message)]
struct TooLate;

pub fn plugin(app: &mut App) {
    app.every_character::<Pilgrimage>().map_object("shrine", |_| Ok(Shrine));
    app.route("quest.accept", accept).route("quest.pray", pray).on(too_late).event::<TooLate>();
}

fn accept(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    (ctx.get::<Pilgrimage>(who)?.stage == Stage::NotStarted).or_refuse("you have already started")?;
    ctx.insert(who, Pilgrimage { stage: Stage::Travelling })?;
    ctx.after(Duration::from_secs(60), who, TooLate)
}

fn pray(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    (ctx.get::<Pilgrimage>(who)?.stage == Stage::Travelling).or_refuse("you are not on a pilgrimage")?;
    ctx.nearest_with::<Shrine>(who, 3.0).or_refuse("the shrine is far to the east")?;
    ctx.cancel::<TooLate>(who)?;
    // Unlike `mint`, this lets the reward wait if it does not fit.
    ctx.grant(who, ("gold", 50), "pilgrimage")?;
    ctx.insert(who, Pilgrimage { stage: Stage::Done })
}

fn too_late(ctx: &mut Ctx, who: Entity, event: TooLate) -> Result {
    // The quest fails even if the client is too far behind to be told.
    ctx.tell(who, event).ok();
    ctx.insert(who, Pilgrimage::default())
}

#[test]
fn the_quest_survives_a_border_and_a_night_offline() {
    let mut world = TestWorld::with_grid(crate::game, 2, 1);
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    for who in [ada, bob] {
        world.act(who, "quest.accept", ()).unwrap();
        world.walk_to(who, Vec2::new(100.0, 41.0));
        assert_eq!(world.region_of(who), Some(2));
        world.leave(who);
    }
    world.advance(Duration::from_secs(12 * 3600));
    assert_eq!(["Ada", "Bob"].map(|name| world.join(name)), [ada, bob]);
    world.act(ada, "quest.pray", ()).unwrap();
    world.advance(Duration::from_secs(60));
    assert_eq!((world.seen_by(ada, ada), world.balance(ada, "gold")), (Some(Pilgrimage { stage: Stage::Done }), 50));
    assert_eq!((world.seen_by(bob, bob), world.events::<TooLate>(bob).len()), (Some(Pilgrimage::default()), 1));
}
