//! Positions, searches and movement. Lengths are in metres.

use std::time::Duration;

use marchland::{Entity, Vec2, Vec3, Walk};

use super::Function;
use super::convert::Text;
use super::cost::{BODY, RAY};
use crate::limits::WORK_STEPS;

pub(super) fn flat(at: Vec3) -> Vec2 {
    Vec2::new(at.x, at.z)
}

pub(super) const CTX: &[Function] = functions! {
    /// Where an entity or a ghost is, in metres east and south.
    fn position(e, entity: Entity) -> Vec2 { e.view()?.position(entity)? }
    /// The unit vector in which an entity looks.
    fn facing(e, entity: Entity) -> Vec2 { e.view()?.facing(entity)? }
    /// The distance between two entities.
    fn distance(e, a: Entity, b: Entity) -> f32 { e.sweep(RAY, 0.0)?.view()?.distance(a, b)? }
    /// The north-west and south-east corners of this region's area. It is empty in an instance.
    fn area(e) -> Vec<Vec2> { e.view()?.area().into_iter().flatten().collect() }
    /// One of the places where new characters appear, at random.
    fn spawn_point(e) -> Vec2 { e.region()?.spawn_point() }
    /// Whether an entity can stand at a position.
    fn is_free(e, at: Vec2) -> bool { e.sweep(BODY, 0.0)?.search()?.is_free(at) }
    /// Like `is_free`, for an entity's kind of mover.
    fn is_free_for(e, entity: Entity, at: Vec2) -> bool { e.sweep(BODY, 0.0)?.search()?.is_free_for(entity, at)? }
    /// Whether two positions are on the map, with no wall between them.
    fn line_of_sight(e, from: Vec2, to: Vec2) -> bool {
        e.sweep(RAY, from.distance(to))?.search()?.line_of_sight(from, to)
    }
    /// The entities and ghosts within a radius, nearest first. On a map that can be split, any search fails if it
    /// reaches more than 36 m from the handler's entity.
    fn near(e, centre: Vec2, radius: f32) -> Vec<Entity> { e.scan(centre, radius)?.search()?.near(centre, radius) }
    /// The entities and ghosts within `radius` of a line, up to the first wall, nearest first.
    fn raycast(e, from: Vec2, to: Vec2, radius: f32) -> Vec<Entity> {
        e.cast([from, to], from.distance(to), radius)?.search()?.raycast(from, to, radius)
    }
    /// Moves an entity at once to a free position anywhere in the world, or in its instance.
    fn teleport(e, entity: Entity, to: Vec2) { e.sweep(BODY, 0.0)?.region()?.teleport(entity, to)?; }
    /// Moves an entity by an offset. It slides along walls.
    fn walk(e, entity: Entity, by: Vec2) { e.sweep(BODY, by.length())?.region()?.walk(entity, by)?; }
    /// Takes one tick's step towards a target, around walls, at a speed in metres per second.
    fn walk_towards(e, entity: Entity, target: Vec2, speed: f32) -> Walk {
        e.stride(entity, target, speed)?.region()?.walk_towards(entity, target, speed)?
    }
    /// Turns an entity to look in a direction.
    fn face(e, entity: Entity, direction: Vec2) { e.region()?.face(entity, direction)?; }
    /// A character's speed in metres per second, with all its factors.
    fn speed(e, character: Entity) -> f32 { e.view()?.speed(character)? }
    /// The product of any entity's speed factors.
    fn speed_factor(e, entity: Entity) -> f32 { e.view()?.speed_factor(entity)? }
    /// Sets a character's own speed, as a multiple of `app.max_speed`.
    fn set_speed(e, character: Entity, share: f32) { e.region()?.set_speed(character, share)?; }
    /// Multiplies an entity's speed by a named factor, such as 1.6 for "sprint". A factor of 1 removes it.
    fn scale_speed(e, entity: Entity, name: Text, factor: f32) {
        e.charge(WORK_STEPS)?.region()?.scale_speed(entity, &name, factor)?;
    }
    /// Like `scale_speed`, for some time.
    fn scale_speed_for(e, entity: Entity, name: Text, factor: f32, seconds: Duration) {
        e.charge(2 * WORK_STEPS)?.region()?.scale_speed_for(entity, &name, factor, seconds)?;
    }
    /// Moves an entity by an offset over some time: a dash or a knock-back.
    fn dash(e, entity: Entity, by: Vec2, seconds: Duration) { e.region()?.dash(entity, by, seconds)?; }
    /// Whether an entity is in a dash.
    fn is_dashing(e, entity: Entity) -> bool { e.view()?.is_dashing(entity)? }
    /// Where the feet of an entity or a ghost are, in metres east, up and south.
    fn position_3d(e, entity: Entity) -> Vec3 { e.view()?.position_3d(entity)? }
    /// Where an entity's shots begin, and where others aim at it.
    fn chest(e, entity: Entity) -> Vec3 { e.view()?.chest(entity)? }
    /// Like `spawn_point`, with the height.
    fn spawn_point_3d(e) -> Vec3 { e.region()?.spawn_point_3d() }
    /// Whether a character fits at a position, which may be in the air.
    fn is_free_3d(e, at: Vec3) -> bool { e.sweep(BODY, 0.0)?.search()?.is_free_3d(at) }
    /// The `Vector3` at which a character would land from a position, or null.
    fn floor_below(e, at: Vec3) -> Option<Vec3> { e.sweep(BODY, 0.0)?.search()?.floor_below(at) }
    /// The `Vector3` just before a line hits a wall or a floor, or leaves the map. Otherwise null.
    fn first_hit(e, from: Vec3, to: Vec3) -> Option<Vec3> {
        e.sweep(RAY, from.distance(to))?.search()?.first_hit(from, to)
    }
    /// Whether nothing is between two points.
    fn line_of_sight_3d(e, from: Vec3, to: Vec3) -> bool {
        e.sweep(RAY, from.distance(to))?.search()?.line_of_sight_3d(from, to)
    }
    /// Whether nothing is between the chests of two entities or ghosts.
    fn has_sight_of(e, a: Entity, b: Entity) -> bool {
        let metres = e.view()?.position_3d(a)?.distance(e.view()?.position_3d(b)?);
        e.sweep(RAY, metres)?.search()?.has_sight_of(a, b)?
    }
    /// Like `near`, with the height.
    fn near_3d(e, centre: Vec3, radius: f32) -> Vec<Entity> {
        e.scan(flat(centre), radius)?.search()?.near_3d(centre, radius)
    }
    /// Like `raycast`, with the height.
    fn raycast_3d(e, from: Vec3, to: Vec3, radius: f32) -> Vec<Entity> {
        e.cast([from, to].map(flat), from.distance(to), radius)?.search()?.raycast_3d(from, to, radius)
    }
    /// Like `teleport`, with the height.
    fn teleport_3d(e, entity: Entity, to: Vec3) { e.sweep(BODY, 0.0)?.region()?.teleport_3d(entity, to)?; }
    /// Like `walk_towards`, to the floor below a target.
    fn walk_towards_3d(e, entity: Entity, target: Vec3, speed: f32) -> Walk {
        e.stride(entity, flat(target), speed)?.region()?.walk_towards_3d(entity, target, speed)?
    }
    /// Moves a projectile or a bird in a straight line without gravity, and returns whether it went all the way.
    fn fly(e, entity: Entity, by: Vec3) -> bool { e.sweep(RAY, by.length())?.region()?.fly(entity, by)? }
    /// Throws an entity upward, at up to 50 metres per second.
    fn launch(e, entity: Entity, speed: f32) { e.region()?.launch(entity, speed)?; }
    /// Whether an entity is jumping or falling.
    fn is_airborne(e, entity: Entity) -> bool { e.view()?.is_airborne(entity)? }
};
