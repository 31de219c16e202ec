//! The demo's instances: a cave with a boss for a party, an arena for duels by matchmaking, and a house that stays.

mod arena;
mod cave;
mod fight;

use marchland::prelude::*;

pub use self::arena::Duel;
pub use self::cave::{Cave, CaveEnter};
pub use self::fight::{FightNews, FightState, FighterState};

/// The parameters of a player's house. What is dropped in it is still there on the next visit.
#[derive(Message)]
pub struct House;

/// Adds all of it to the [social](crate::social) demo.
pub fn plugin(app: &mut App) {
    // A new world on a laptop should start with only the regions of its map.
    app.standbys(0).plugin(fight::plugin).plugin(cave::plugin).plugin(arena::plugin);
    app.template(Template::<House>::new("house").open_ground(12.0).persistent());
    app.route("house.enter", |ctx, who, (): ()| {
        let id = ctx.character(who)?.id;
        Ok(instances::lead([id], format!("character {id}"), House))
    });
    app.route("instance.leave", |ctx, who, (): ()| {
        // The next visit gets a new boss. After a sign-out, the cave waits for a while instead.
        if ctx.parameters::<Cave>().is_ok() && ctx.visitors() == [who] {
            ctx.close_instance()?;
        }
        if ctx.map_name() == "inn" { ctx.travel(who, "world", None) } else { ctx.lead_out(who) }
    });
}
