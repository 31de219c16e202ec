//! What `marchland drill` plays and checks while it kills and pauses nodes. It checks gold by itself.

use marchland::prelude::*;

use crate::REACH;
use crate::well::{FULL, Well};

pub fn plugin(app: &mut App) {
    app.bot(miner).invariant("wells never overflow", wells_fit);
}

fn miner(bot: &mut Bot) {
    match bot.nearest_where(|well: &Well| well.gold > 0) {
        Some((_, at)) if at.distance(bot.position()) < REACH => {
            bot.stop();
            bot.call("well.draw", ());
            bot.call_randomly();
        }
        Some((_, at)) => bot.walk_to(at),
        None => bot.wander(),
    }
}

fn wells_fit(world: &Snapshot) -> Result {
    world.all::<Well>().try_for_each(|(_, well)| (well.gold <= FULL).or_refuse(format!("a well holds {}", well.gold)))
}
