//! A dragon that appears every day at 20:00 UTC, whether or not anyone is online.

use marchland::prelude::*;

use crate::Health;

#[derive(Component)]
struct Lair;

#[derive(Component)]
#[component(colour = "#8b1e3f")]
struct Dragon;

#[derive(Message)]
struct Evening;

pub fn plugin(app: &mut App) {
    app.map_object("lair", |_| Ok(Lair)).on_add::<Lair>(wait_for_evening).on(evening).component::<Dragon>();
}

fn wait_for_evening(ctx: &mut Ctx, lair: Entity) -> Result {
    let daily = Schedule::at(ctx.now().next_utc(20, 0)).then_every(Duration::from_hours(24));
    ctx.start_timer(lair, "dragon", daily, Evening)
}

fn evening(ctx: &mut Ctx, lair: Entity, _: Evening) -> Result {
    if ctx.nearest_with::<Dragon>(lair, 10.0).is_none() {
        let dragon = ctx.spawn(ctx.position(lair)?, (Dragon, Health::default()))?;
        info!("dragon {dragon} has woken");
    }
    Ok(())
}

#[test]
fn one_dragon_appears_at_eight_even_after_downtime() {
    let mut world = TestWorld::with_grid(crate::game, 2, 2);
    world.restart(Duration::from_secs(5 * 3600));
    for _day in 0..2 {
        world.advance(world.now().next_utc(19, 59) - world.now());
        assert_eq!(world.all::<Dragon>(), []);
        world.advance(Duration::from_secs(61));
        let [dragon] = world.all::<Dragon>()[..] else { panic!("expected one dragon at {}", world.now()) };
        world.run(dragon, move |ctx| ctx.send(dragon, crate::Hit { damage: 100 })).unwrap();
    }
}
