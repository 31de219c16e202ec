//! A monster chases the nearest player, also up stairs, and throws those that it catches.

use marchland::Vec3;
use marchland::prelude::*;

use crate::gem::Score;

/// In metres.
const SENSES: f32 = 14.0;
/// In metres per second, which is a little slower than a player.
const SPEED: f32 = 3.5;

#[derive(Component)]
#[component(seen_by = everyone, colour = "#c0392b")]
pub struct Monster {
    pub is_chasing: bool,
}

#[derive(Component)]
struct Den {
    at: Vec3,
    rests_until: Time,
}

/// The player may be in a neighbouring region, so it gets a message.
#[derive(Message)]
struct Thrown {
    by: Vec2,
}

pub fn plugin(app: &mut App) {
    app.map_object("monsters", |marker| {
        Ok((Monster { is_chasing: false }, Den { at: marker.position_3d(), rests_until: Time::default() }))
    });
    app.each::<Monster>(chase).on(thrown);
}

fn chase(ctx: &mut Ctx, monster: Entity) -> Result {
    let &Den { at: den, rests_until } = ctx.get(monster)?;
    let prey = if ctx.now() >= rests_until { ctx.nearest_with::<Score>(monster, SENSES) } else { None };
    if ctx.get::<Monster>(monster)?.is_chasing != prey.is_some() {
        ctx.get_mut::<Monster>(monster)?.is_chasing = prey.is_some();
    }
    match prey {
        Some(prey) if ctx.distance(monster, prey)? < 1.2 && ctx.has_sight_of(monster, prey)? => {
            ctx.get_mut::<Den>(monster)?.rests_until = ctx.now() + Duration::from_secs(3);
            ctx.send(prey, Thrown { by: ctx.facing(monster)? * 4.0 })
        }
        Some(prey) => ctx.walk_towards_3d(monster, ctx.position_3d(prey)?, SPEED).map(drop),
        None => ctx.walk_towards_3d(monster, den, SPEED / 2.0).map(drop),
    }
}

fn thrown(ctx: &mut Ctx, who: Entity, Thrown { by }: Thrown) -> Result {
    ctx.launch(who, 6.0)?;
    ctx.dash(who, by, Duration::from_millis(400))
}
