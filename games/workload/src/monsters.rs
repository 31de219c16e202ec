//! Every new character brings five monsters into the world. They chase and bite players, die and respawn.

use marchland::prelude::*;

use crate::Shrub;

const PER_PLAYER: usize = 5;
const HEALTH: u32 = 3;
const SIGHT_M: f32 = 20.0;
const BITE_M: f32 = 1.5;
const SPEED_M_S: f32 = 3.0;
const BITE_EVERY: Duration = Duration::from_secs(1);
const RESPAWN_AFTER: Duration = Duration::from_secs(3);
/// A new character has reached the region of its spawn point by then.
const SURROUND_AFTER: Duration = Duration::from_secs(3);
pub(crate) const RANGE_M: f32 = 15.0;

#[derive(Component, Default)]
#[component(seen_by = everyone)]
pub(crate) struct Hero {
    pub(crate) wounds: u32,
}

#[derive(Component)]
#[component(seen_by = everyone, colour = "#a33a2c")]
pub(crate) struct Monster {
    health: u32,
}

#[derive(Component, Default)]
struct Cooldown {
    until: Time,
}

#[derive(Component)]
#[component(seen_by = everyone, colour = "#80868a")]
struct Corpse;

#[derive(Message)]
struct Surround;

#[derive(Message)]
struct Respawn;

#[derive(Message)]
struct Bite;

#[derive(Message)]
struct Arrow;

pub(crate) fn plugin(app: &mut App) {
    app.every_character::<Hero>().component::<Cooldown>().component::<Corpse>().each::<Monster>(hunt);
    app.on_character_created(|ctx, who| ctx.after(SURROUND_AFTER, who, Surround));
    app.on(|ctx, who, Surround| surround(ctx, who)).on(bite).on(hit).on(respawn).route("shoot", shoot);
}

fn spawn(ctx: &mut Ctx<'_>, at: Vec2) -> Result {
    ctx.spawn(at, (Monster { health: HEALTH }, Cooldown::default())).map(drop)
}

pub(crate) fn surround(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    let mut shrubs = ctx.near(ctx.position(who)?, SIGHT_M);
    shrubs.retain(|it| ctx.has::<Shrub>(*it));
    shrubs.into_iter().rev().cycle().take(PER_PLAYER).try_for_each(|shrub| spawn(ctx, ctx.position(shrub)?))
}

fn hunt(ctx: &mut Ctx<'_>, monster: Entity) -> Result {
    let Some(prey) = ctx.nearest_with::<Hero>(monster, SIGHT_M) else { return Ok(()) };
    if ctx.distance(monster, prey)? > BITE_M {
        ctx.walk_towards(monster, ctx.position(prey)?, SPEED_M_S)?;
    } else if ctx.get::<Cooldown>(monster)?.until <= ctx.now() {
        ctx.insert(monster, Cooldown { until: ctx.now() + BITE_EVERY })?;
        ctx.send(prey, Bite.or_drop())?;
    }
    Ok(())
}

fn bite(ctx: &mut Ctx<'_>, who: Entity, _: Bite) -> Result {
    ctx.get_mut::<Hero>(who)?.wounds += 1;
    Ok(())
}

fn shoot(ctx: &mut Ctx<'_>, who: Entity, (): ()) -> Result {
    let monster = ctx.nearest_with::<Monster>(who, RANGE_M).or_refuse("no monster is in range")?;
    ctx.send(monster, Arrow.or_drop())
}

fn hit(ctx: &mut Ctx<'_>, monster: Entity, _: Arrow) -> Result {
    ctx.get_mut::<Monster>(monster)?.health -= 1;
    if ctx.get::<Monster>(monster)?.health > 0 {
        return Ok(());
    }
    let corpse = ctx.spawn(ctx.position(monster)?, Corpse)?;
    ctx.after(RESPAWN_AFTER, corpse, Respawn)?;
    ctx.despawn(monster)
}

fn respawn(ctx: &mut Ctx<'_>, corpse: Entity, _: Respawn) -> Result {
    spawn(ctx, ctx.position(corpse)?)?;
    ctx.despawn(corpse)
}
