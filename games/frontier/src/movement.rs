//! A sprint, a dash, and an inn behind a door.

use marchland::Wall;
use marchland::prelude::*;

/// The inn's door in the first copy of the built-in map. Its portal lies 2.5 m south of it.
pub const DOOR: Vec2 = Vec2::new(143.0, 89.0);
/// The inn's map. Its exit is north of its spawn point.
pub const INN: marchland::Content = content!("content/inn.tmx");
const DOOR_REACH_M: f32 = 3.5;
const MAP_SIDE_M: f32 = 192.0;
/// The copies of the map that have a door to the inn, along each side. The rules must not depend on a world's grid.
const COPIES: u32 = 8;

/// The request of `move.sprint`.
#[derive(Message)]
pub struct Sprint {
    /// It ends with the session.
    pub is_on: bool,
}

/// Adds the sprint and the dash.
pub fn plugin(app: &mut App) {
    app.route("move.sprint", |ctx, who, Sprint { is_on }| {
        ctx.scale_speed(who, "sprint", if is_on { 1.6 } else { 1.0 })
    });
    app.on_left(|ctx, who| ctx.scale_speed(who, "sprint", 1.0));
    app.route("move.dash", |ctx, who, (): ()| ctx.dash(who, ctx.facing(who)? * 4.0, Duration::from_millis(250)));
    app.plugin(cooldown("move.dash", Duration::from_secs(1)));
}

/// Adds the inn to the built-in map. That map belongs to the wrapped game, so the door and the portal are added here
/// instead of being drawn.
pub fn inn(app: &mut App) {
    for copy in 0..COPIES * COPIES {
        let at = DOOR + Vec2::new((copy % COPIES) as f32, (copy / COPIES) as f32) * MAP_SIDE_M;
        let portal = MapObject::new(2 * copy + 2, "portal", at + Vec2::Y * 2.5, Vec2::new(2.0, 1.0));
        app.add_map_object(MapObject::new(2 * copy + 1, "door", at, Vec2::new(2.0, 0.5)));
        app.add_map_object(portal.with("to_map", "inn"));
    }
    app.standbys(0).maps([INN]).map_object("door", Wall::of);
    app.on_add::<Wall>(|ctx, door| ctx.keep_in_view(door, true)).route("door.toggle", |ctx, who, (): ()| {
        let door = ctx.nearest_with::<Wall>(who, DOOR_REACH_M).or_refuse("there is no door within reach")?;
        ctx.get_mut::<Wall>(door).map(|door| door.is_open = !door.is_open)
    });
}
