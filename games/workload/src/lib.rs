//! The standard workload: a small role-playing game and its bots, which `marchland bench sizing` measures.
//!
//! It uses only the public API, in the most obvious way. It is frozen, so that the figures of different builds can be
//! compared: make the server faster, not this game. `bot.rs` has what a player does.

extern crate marchland_rules as marchland;

mod bot;
mod map;
mod monsters;

use marchland::goods::Goods;
use marchland::prelude::*;
use marchland_economy::Inventory;
use marchland_social::{Chat, friends, guilds};

const REGION_TILES: u32 = 100;
const DUNGEON_TILES: u32 = 20;
/// A shrub is always this near, so the rate of loot does not depend on the density of players.
const LOOT_REACH_M: f32 = 15.0;
const CHARMS_SOLD_AT: u64 = 10;

/// An object of the map that never changes.
#[derive(Component)]
#[component(seen_by = everyone, colour = "#3f6e3c")]
struct Shrub;

#[derive(Message)]
struct Dungeon;

/// The game, on a map with 200 m by 200 m for each region of a grid.
pub fn game(columns: u32, rows: u32) -> impl Fn(&mut App) {
    move |app| {
        app.map(map::generate("world.tmx", columns * REGION_TILES, rows * REGION_TILES));
        app.map_object("shrubs", |_| Ok(Shrub));
        app.assets(content!("content/assets.csv")).plugin(Inventory::default()).route("loot", loot);
        app.plugin(friends).plugin(guilds).plugin(Chat::default());
        app.plugin(monsters::plugin).plugin(dungeon).plugin(bot::plugin);
    }
}

fn loot(ctx: &mut Ctx<'_>, who: Entity, (): ()) -> Result {
    ctx.nearest_with::<Shrub>(who, LOOT_REACH_M).or_refuse("there is nothing to loot")?;
    if ctx.balance(who, "charm")? >= CHARMS_SOLD_AT {
        ctx.burn(who, Goods::of("charm", CHARMS_SOLD_AT), "sold")?;
        ctx.mint(who, Goods::of("coin", CHARMS_SOLD_AT), "sold")?;
    }
    ctx.mint(who, Goods::of("charm", 1), "loot")
}

fn dungeon(app: &mut App) {
    let template = Template::<Dungeon>::new("dungeon")
        .map(map::generate("dungeon.tmx", DUNGEON_TILES, DUNGEON_TILES))
        .map_object("shrubs", |_| Ok(Shrub))
        .closes_when_empty(Duration::from_secs(5))
        .on_entered(monsters::surround);
    app.template(template);
    app.route("dungeon.enter", |ctx, who, (): ()| Ok(instances::lead([ctx.character(who)?.id], "", Dungeon)));
    app.route("dungeon.leave", |ctx, who, (): ()| ctx.lead_out(who));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::monsters::{Hero, Monster};

    #[test]
    fn a_player_fights_loots_and_visits_a_dungeon() {
        let mut world = TestWorld::new(game(1, 1));
        let ada = world.join("Ada");
        world.advance(Duration::from_secs(15));
        assert_eq!((world.all::<Shrub>().len(), world.all::<Monster>().len()), (625, 5));
        assert!(world.get::<Hero>(ada).wounds > 0);

        (0..3).for_each(|_| world.act(ada, "shoot", ()).unwrap());
        assert_eq!(world.all::<Monster>().len(), 4);
        world.advance(Duration::from_secs(4));
        assert_eq!(world.all::<Monster>().len(), 5);

        world.act(ada, "dungeon.enter", ()).unwrap();
        assert_eq!(world.all::<Monster>().len(), 10);
        (0..12).for_each(|_| world.act(ada, "loot", ()).unwrap());
        world.act(ada, "dungeon.leave", ()).unwrap();
        assert_eq!((world.balance(ada, "charm"), world.balance(ada, "coin")), (2, 10));
    }
}
