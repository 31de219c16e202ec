//! A small RPG with one feature per file, each with its test. Play it with `cargo run -p marchland --example rpg`.
//!
//! The folder `rules` has the same game in GDScript.

mod admin;
mod boss;
mod gear;
mod guard;
mod loot;
mod pouch;
mod projectile;
mod quest;
mod rest;
#[cfg(test)]
mod scripts;
#[cfg(test)]
mod twin;
mod vendor;

use marchland::economy::{GuildBank, Mail, Market, Trade};
use marchland::prelude::*;

/// Marks the characters of players.
#[derive(Component, Default)]
struct Hero;

#[derive(Component)]
#[component(seen_by = everyone)]
struct Health {
    #[field(bar = 100)]
    left: u32,
}

impl Default for Health {
    fn default() -> Self {
        Self { left: 100 }
    }
}

/// Systems send this instead of changing `Health`, because the target may be across a border.
#[derive(Message)]
struct Hit {
    damage: u32,
}

fn hit(ctx: &mut Ctx, target: Entity, Hit { damage }: Hit) -> Result {
    let damage = damage.saturating_sub(gear::absorb(ctx, target)?);
    let health = ctx.get_mut::<Health>(target)?;
    health.left = health.left.saturating_sub(damage);
    match (health.left, ctx.character_id(target)) {
        (0, Some(_)) => {
            let home = ctx.spawn_point();
            ctx.insert(target, Health::default())?;
            ctx.teleport(target, home)
        }
        (0, None) => loot::share(ctx, target).and_then(|()| ctx.despawn(target)),
        _ => Ok(()),
    }
}

fn game(app: &mut App) {
    app.plugin(admin::plugin).plugin(boss::plugin).plugin(gear::plugin).plugin(guard::plugin).plugin(loot::plugin);
    app.map(content!("examples/rpg/content/map.tmx")).assets(content!("examples/rpg/content/assets.csv"));
    app.every_character::<Hero>().every_character::<Health>().on(hit);
    app.plugin(Trade::default()).plugin(Mail::new("gold")).plugin(Market::new("gold"));
    app.plugin(marchland::social::guilds).plugin(GuildBank::default());
    app.plugin(pouch::plugin).plugin(projectile::plugin).plugin(quest::plugin).plugin(rest::plugin);
    app.plugin(vendor::plugin);
}

fn main() -> ExitCode {
    App::new("rpg").plugin(game).run()
}

#[test]
fn random_players_break_nothing() {
    TestWorld::with_grid(game, 3, 1).play_randomly(1, Duration::from_secs(60), |_| {});
}
