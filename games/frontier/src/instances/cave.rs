//! A cave for a party, with a boss that leaves ore for all who defeat it.

use marchland::engine::Spawn;
use marchland::prelude::*;
use marchland::{Bytes, Change};
use marchland_social::groups::{PARTY_MAX, lead_party, party_instances};
use prost::Message as _;

use super::fight::{self, Fighter, PLAYER_HEALTH};
use crate::{Look, kind};

const LEVEL_MAX: u32 = 10;
const HEALTH_PER_LEVEL: u32 = 200;
const SIGHT_M: f32 = 10.0;
const REACH_M: f32 = 1.8;
const SPEED_M_S: f32 = 2.5;
const REST: Duration = Duration::from_millis(1500);
/// The ore that the boss leaves, and its kind of item.
const REWARD: (&str, u64) = ("crystal", 1);
const REWARD_KIND: u32 = 3;
const PLAYERS_SIDE: u64 = 0;
const BOSS_SIDE: u64 = 1;

/// The parameters of a cave.
#[derive(Message)]
pub struct Cave {
    /// From 1 to 10. It multiplies the boss's health.
    #[field(default = 1)]
    pub level: u32,
}

/// The request of `cave.enter`.
#[derive(Message)]
pub struct CaveEnter {
    /// See [`Cave::level`].
    pub level: u32,
}

#[derive(Component)]
struct Boss {
    rests_until: Time,
}

pub(super) fn plugin(app: &mut App) {
    let cave = Template::new("cave").map(content!("content/cave.tmx")).players_max(PARTY_MAX as u32);
    let cave =
        cave.check(|Cave { level }| (1..=LEVEL_MAX).contains(level).or_refuse("`level` must be between 1 and 10"));
    let cave = cave.on_opened(open).on_entered(|ctx, who| fight::join(ctx, who, PLAYERS_SIDE, PLAYER_HEALTH));
    app.template(cave.on_left(fight::leave)).each::<Boss>(hunt).plugin(party_instances::<Cave>);
    app.route("cave.enter", |ctx, who, CaveEnter { level }| lead_party(ctx, who, Cave { level }));
}

fn open(ctx: &mut Ctx<'_>, Cave { level }: Cave) -> Result {
    let at = ctx.map_objects("boss").next().or_refuse("the map has no boss")?.position;
    // As one of the demo's animals, which every client can draw.
    let mut spawn = Spawn::new(kind::ANIMAL).at([at.x, 0.0, at.y]).look(Look::default().encode_to_vec());
    spawn.name = "Cave beast".into();
    let boss = ctx.engine().spawn(spawn).or_refuse("there is no room for the boss")?;
    ctx.insert(boss, Boss { rests_until: ctx.now() })?;
    fight::join(ctx, boss, BOSS_SIDE, level * HEALTH_PER_LEVEL)?;
    ctx.set_property("boss", "alive")
}

fn hunt(ctx: &mut Ctx<'_>, boss: Entity) -> Result {
    let health = ctx.get::<Fighter>(boss)?.health;
    ctx.set_property("boss_health", health)?;
    if health == 0 {
        return fall(ctx, boss);
    }
    // Players whose client is still loading the map are left alone.
    let Some(prey) = fight::foe_within(ctx, boss, SIGHT_M).filter(|prey| ctx.is_ready(*prey)) else { return Ok(()) };
    if ctx.distance(boss, prey)? > REACH_M {
        return ctx.walk_towards(boss, ctx.position(prey)?, SPEED_M_S).map(drop);
    }
    if ctx.get::<Boss>(boss)?.rests_until <= ctx.now() {
        ctx.get_mut::<Boss>(boss)?.rests_until = ctx.now() + REST;
        fight::strike(ctx, boss, prey)?;
    }
    if ctx.get::<Fighter>(prey)?.health == 0 {
        fight::inform(ctx, prey, "The beast has defeated you. You wake up outside the cave.")?;
        ctx.lead_out(prey)?;
    }
    Ok(())
}

fn fall(ctx: &mut Ctx<'_>, boss: Entity) -> Result {
    ctx.visitors().into_iter().try_for_each(|who| reward(ctx, who))?;
    ctx.despawn(boss)?;
    ctx.set_property("boss", "defeated")?;
    fight::end(ctx, "The beast is defeated. Everyone gets a piece of ore.".into())
}

fn reward(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    // A world without the economy has no place in which goods can wait.
    if ctx.assets().is_err() || !ctx.in_force(Change::DemoLosses) {
        let created = ctx.create_item(who, REWARD_KIND, Bytes::new());
        return created.map(drop).or_else(|_| fight::inform(ctx, who, "You cannot carry your piece of ore."));
    }
    if ctx.check_room(who, REWARD).is_err() {
        fight::inform(ctx, who, "Your bag is full. Your piece of ore waits until you make room.")?;
    }
    ctx.grant(who, REWARD, "cave")
}
