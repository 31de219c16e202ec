//! What `marchland drill` plays and checks while it kills and pauses nodes.

use marchland::prelude::*;

use crate::REACH;
use crate::purse::Purse;
use crate::well::{FULL, Well};

/// The gold that a region's wells have given out. Count any other source of gold here too.
#[derive(Resource, Default)]
pub struct Minted {
    pub gold: u64,
}

pub fn plugin(app: &mut App) {
    app.resource::<Minted>().bot(miner);
    app.invariant("gold is never duplicated", gold_is_accounted_for).invariant("wells never overflow", wells_fit);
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

fn gold_is_accounted_for(world: &Snapshot) -> Result {
    let held: u64 = world.all::<Purse>().map(|(_, purse)| u64::from(purse.gold)).sum();
    let minted: u64 = world.resources::<Minted>().map(|minted| minted.gold).sum();
    (held <= minted).or_refuse(format!("players hold {held} gold, but wells gave out {minted}"))
}

fn wells_fit(world: &Snapshot) -> Result {
    world.all::<Well>().try_for_each(|(_, well)| (well.gold <= FULL).or_refuse(format!("a well holds {}", well.gold)))
}
