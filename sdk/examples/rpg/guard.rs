//! A guard who patrols, and chases players around walls.

use marchland::prelude::*;

use crate::{Health, Hero, Hit};

const SIGHT: f32 = 12.0;

#[derive(Component)]
#[component(colour = "#5c5f66")]
struct Guard {
    /// It walks to the first of these, and then moves that one to the end.
    waypoints: Vec<Vec2>,
    strikes_again: Time,
}

pub fn plugin(app: &mut App) {
    app.each::<Guard>(act).map_object("guard", |object| {
        let waypoints = vec![object.position + Vec2::new(0.0, object.property_or("beat", 8.0)?), object.position];
        Ok((Guard { waypoints, strikes_again: Time::default() }, Health::default()))
    });
}

fn act(ctx: &mut Ctx, guard: Entity) -> Result {
    let now = ctx.now();
    match ctx.nearest_with::<Hero>(guard, SIGHT) {
        Some(player) if ctx.distance(guard, player)? > 1.0 => {
            ctx.walk_towards(guard, ctx.position(player)?, 4.0)?;
        }
        Some(player) if now >= ctx.get::<Guard>(guard)?.strikes_again => {
            ctx.get_mut::<Guard>(guard)?.strikes_again = now + Duration::from_secs(1);
            ctx.send(player, Hit { damage: 10 })?;
        }
        Some(_) => {}
        None => {
            if ctx.walk_towards(guard, ctx.get::<Guard>(guard)?.waypoints[0], 2.0)? != Walk::Walking {
                ctx.get_mut::<Guard>(guard)?.waypoints.rotate_left(1);
            }
        }
    }
    Ok(())
}

#[test]
fn the_guard_patrols_and_then_finds_a_player_behind_the_wall() {
    let mut world = TestWorld::new(crate::game);
    let (ada, guard) = (world.join("Ada"), world.all::<Guard>()[0]);
    let mut positions = Vec::new();
    for _ in 0..200 {
        world.tick();
        positions.push(world.position(guard).y);
    }
    assert!(positions.contains(&19.0) && positions.contains(&11.0));

    // The wall is at x = 31, from y = 6 to 18.
    world.place(ada, Vec2::new(33.0, 11.0));
    world.advance(Duration::from_secs(8));
    assert!(world.position(guard).x > 32.0 && world.get::<Health>(ada).left < 100);
}
