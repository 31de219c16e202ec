//! Wells hold gold, and refill over time.

use marchland::prelude::*;

use crate::REACH;
use crate::purse::Purse;

pub const FULL: u32 = 5;
const YIELD: u64 = 1;

#[derive(Component)]
#[component(seen_by = everyone, colour = "#c9a227")]
pub struct Well {
    pub gold: u32,
}

/// The gold that the caller now has.
#[derive(Message)]
pub struct Drawn {
    pub gold: u32,
}

#[derive(Message)]
struct Refill;

pub fn plugin(app: &mut App) {
    app.map_object("wells", |_| Ok(Well { gold: FULL })).route("well.draw", draw).on(refill);
}

fn draw(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Drawn> {
    let well = ctx.nearest_where(who, REACH, |well: &Well| well.gold > 0).or_refuse("there is no gold within reach")?;
    ctx.get_mut::<Well>(well)?.gold -= 1;
    ctx.after(Duration::from_secs(5), well, Refill)?;
    ctx.mint(who, ("gold", YIELD), "well")?;
    Ok(Drawn { gold: ctx.get::<Purse>(who)?.gold() })
}

fn refill(ctx: &mut Ctx, well: Entity, _: Refill) -> Result {
    ctx.get_mut::<Well>(well)?.gold += 1;
    Ok(())
}
