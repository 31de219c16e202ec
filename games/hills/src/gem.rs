//! Gems grow back after they are taken.

use marchland::prelude::*;

/// In metres. Distances include height, and nothing is within reach through a floor.
const REACH: f32 = 2.0;

#[derive(Component)]
#[component(seen_by = everyone, colour = "#3fd0e0")]
pub struct Gem {
    pub is_there: bool,
}

#[derive(Component, Default)]
#[component(seen_by = owner)]
pub struct Score {
    pub gems: u32,
}

#[derive(Message)]
struct Regrow;

pub fn plugin(app: &mut App) {
    app.map_object("gems", |_| Ok(Gem { is_there: true })).every_character::<Score>();
    app.route("gem.take", take).on(regrow).bot(collector);
}

fn take(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    let gem = ctx.nearest_where(who, REACH, |gem: &Gem| gem.is_there).or_refuse("there is no gem within reach")?;
    ctx.get_mut::<Gem>(gem)?.is_there = false;
    ctx.after(Duration::from_secs(20), gem, Regrow)?;
    ctx.get_mut::<Score>(who).map(|score| score.gems += 1)
}

fn regrow(ctx: &mut Ctx, gem: Entity, _: Regrow) -> Result {
    ctx.get_mut::<Gem>(gem).map(|gem| gem.is_there = true)
}

/// What `marchland drill` and `up --bots` play.
fn collector(bot: &mut Bot) {
    match bot.nearest_where(|gem: &Gem| gem.is_there) {
        Some((_, at)) if at.distance(bot.position()) < REACH => {
            bot.call("gem.take", ());
            bot.jump();
        }
        Some((_, at)) => bot.walk_to(at),
        None => bot.wander(),
    }
}
