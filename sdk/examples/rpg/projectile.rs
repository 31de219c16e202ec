//! A fireball. It is an entity, so it crosses borders like any other.

use marchland::prelude::*;

use crate::{Health, Hit};

const SPEED: f32 = 15.0;

#[derive(Component)]
#[component(colour = "#e2572b")]
struct Fireball {
    caster: Entity,
    direction: Vec2,
}

#[derive(Message)]
pub struct Cast {
    pub direction: Vec2,
}

#[derive(Message)]
struct BurnOut;

pub fn plugin(app: &mut App) {
    app.route("spell.fireball", cast).plugin(cooldown("spell.*", Duration::from_secs(2)));
    app.each::<Fireball>(fly).on(|ctx, fireball, BurnOut| ctx.despawn(fireball));
}

fn cast(ctx: &mut Ctx, caster: Entity, cast: Cast) -> Result {
    let direction = cast.direction.try_normalize().or_refuse("choose a direction")?;
    let fireball = ctx.spawn(ctx.position(caster)?, Fireball { caster, direction })?;
    ctx.after(Duration::from_secs(5), fireball, BurnOut)
}

fn fly(ctx: &mut Ctx, fireball: Entity) -> Result {
    let &Fireball { caster, direction } = ctx.get(fireball)?;
    let (from, step) = (ctx.position(fireball)?, direction * SPEED * ctx.delta().as_secs_f32());
    let in_the_way = ctx.raycast(from, from + step, 0.5);
    if let Some(target) = in_the_way.into_iter().find(|&near| near != caster && ctx.has::<Health>(near)) {
        ctx.send(target, Hit { damage: 30 }.or_drop())?;
        return ctx.despawn(fireball);
    }
    if ctx.is_free(from + step) { ctx.walk(fireball, step) } else { ctx.despawn(fireball) }
}

#[test]
fn a_fireball_hits_once_just_beyond_a_border_and_far_beyond_it() {
    for target_x in [61.0, 95.0] {
        let mut world = TestWorld::with_grid(crate::game, 2, 1);
        let (ada, bob) = (world.join("Ada"), world.join("Bob"));
        world.place(ada, Vec2::new(50.0, 31.0));
        world.place(bob, Vec2::new(95.0, 31.0));
        world.place(bob, Vec2::new(target_x, 31.0));
        assert_eq!([world.region_of(ada), world.region_of(bob)], [Some(1), Some(2)]);
        world.act(ada, "spell.fireball", Cast { direction: Vec2::X }).unwrap();
        assert_eq!(world.act(ada, "spell.fireball", Cast { direction: Vec2::X }).unwrap_err(), "wait 2.0 s");
        world.advance(Duration::from_secs(6));
        assert_eq!((world.get::<Health>(bob).left, world.all::<Fireball>().len()), (70, 0));
    }
}
