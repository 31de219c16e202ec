//! Hills with a tower, gems to collect, and a monster that guards them.
//!
//! Three replicas run these rules and must agree exactly, so rules take time and randomness only from `Ctx`.

pub mod gem;
pub mod monster;

use marchland::Wall;
use marchland::prelude::*;

/// The whole game. Each feature is a plugin.
pub fn game(app: &mut App) {
    app.map(content!("content/map.level")).maps(content_folder!("content")).published_maps("content");
    app.map_object("door", Wall::of).route("door.toggle", toggle);
    app.plugin(gem::plugin);
    app.plugin(monster::plugin);
}

fn toggle(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    let door = ctx.nearest_with::<Wall>(who, 3.0).or_refuse("there is no door within reach")?;
    ctx.get_mut::<Wall>(door).map(|door| door.is_open = !door.is_open)
}
