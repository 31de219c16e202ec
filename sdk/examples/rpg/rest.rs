//! A cooldown whose length depends on health, made of two filters. For a fixed length, use `cooldown`.

use marchland::prelude::*;

use crate::Health;

/// After a spell, a wounded caster must rest.
#[derive(Component, Default)]
#[component(seen_by = owner)]
struct Rest {
    until: Time,
}

pub fn plugin(app: &mut App) {
    app.requires(crate::projectile::plugin).every_character::<Rest>();
    app.before("spell.*", refuse_while_resting).after("spell.*", start_rest);
}

fn refuse_while_resting(ctx: &mut Ctx, who: Entity, call: &Call) -> Result {
    (ctx.now() >= ctx.get::<Rest>(who)?.until).or_refuse(format!("you are too tired for {}", call.route()))
}

fn start_rest(ctx: &mut Ctx, who: Entity, _: &Call) -> Result {
    let wounds = 100 - ctx.get::<Health>(who)?.left;
    ctx.insert(who, Rest { until: ctx.now() + Duration::from_millis(100) * wounds })
}

#[test]
fn a_wounded_caster_waits_longer() {
    let mut world = TestWorld::new(crate::game);
    let ada = world.join("Ada");
    let cast = |world: &mut TestWorld| world.act(ada, "spell.fireball", crate::projectile::Cast { direction: Vec2::X });
    world.insert(ada, Health { left: 50 });
    cast(&mut world).unwrap();
    world.advance(Duration::from_secs(4));
    assert_eq!(cast(&mut world).unwrap_err(), "you are too tired for spell.fireball");
    world.advance(Duration::from_secs(1));
    cast(&mut world).unwrap();
}
