//! Whether a character can reach a pile, a vendor or a trading partner.

use marchland::prelude::*;
use marchland::{Vec3, Wall};

use crate::hooks::IgnoresWalls;

/// A target that is inside a solid tile, such as an anvil, is reached from any side that is this near.
const EMBEDDED_MAX_M: f32 = 1.5;
const SAMPLES: u8 = 10;

/// Whether a character notices a target within a distance, with no wall or closed door between them.
#[must_use]
pub fn can_reach(ctx: &Ctx<'_>, who: Entity, target: Entity, reach_m: f32) -> bool {
    ctx.distance(who, target).is_ok_and(|it| it <= reach_m) && ctx.can_see(who, target) && is_in_sight(ctx, who, target)
}

pub(crate) fn is_in_sight(ctx: &Ctx<'_>, who: Entity, target: Entity) -> bool {
    let (Ok(from), Ok(to)) = (ctx.chest(who), ctx.chest(target)) else { return false };
    let Some(hit) = ctx.first_hit(from, to) else { return true };
    let offset = Vec2::new(to.x - hit.x, to.z - hit.z).abs();
    let is_own_surface = match ctx.get::<Wall>(target) {
        Ok(wall) => offset.cmple(wall.size / 2.0 + 0.1).all(),
        Err(_) => offset.length() <= EMBEDDED_MAX_M && is_solid_between(ctx, hit, to),
    };
    // Only layers have solid occupants, whose own cells `has_sight_of` ignores.
    let is_own_cell = || ctx.cell_bounds().is_ok() && ctx.has_sight_of(who, target) == Ok(true);
    is_own_surface || is_own_cell() || ctx.settings::<IgnoresWalls>().any(|hook| hook.0(ctx, who, target))
}

/// A gap means that the hit was on another obstacle than the target's own.
fn is_solid_between(ctx: &Ctx<'_>, hit: Vec3, target: Vec3) -> bool {
    // A hit lies just in front of its surface.
    let inside = hit.move_towards(target, 0.1);
    let mut points = (0..SAMPLES).map(|step| target.lerp(inside, f32::from(step) / f32::from(SAMPLES)));
    points.all(|point| !ctx.line_of_sight_3d(point, point.move_towards(hit, 0.001)))
}
