//! Entities without links are found, or the upgrade is refused.

use crate::data::Stored;
use crate::migrate::adoption::AdoptionPlan;
use crate::patch::objects::Link;
use crate::prelude::*;
use crate::record::Record;
use crate::{Content, Wall};

const CHEST: &str = "<object id='2' type='chest' x='10' y='20' width='2' height='2'/>";

#[derive(Component, Default)]
struct Chest {
    gold: u32,
}

fn door(x: i32, height: i32) -> String {
    format!("<object id='1' type='door' x='{x}' y='4' width='2' height='{height}'/>")
}

fn game(objects: &str) -> impl Plugin + Copy + use<> {
    let text = format!(
        "<map width='40' height='40' tilewidth='1' tileheight='1'><properties>\
         <property name='walk_on_empty' value='true'/></properties>\
         <objectgroup name='spawn'><object id='99' x='5' y='5'/></objectgroup>\
         <objectgroup name='things'>{objects}</objectgroup></map>"
    );
    let map = Content { path: "main.tmx", bytes: text.leak().as_bytes() };
    move |app: &mut App| {
        app.map(map).component::<Wall>().component::<Chest>().retire("chest");
        app.map_object("door", Wall::of).map_object("chest", |_| Ok(Chest::default()));
    }
}

/// A door and a chest, as a world of behaviour 5 stored them. Also returns the door.
fn without_links() -> (TestWorld, Entity) {
    let mut world = TestWorld::with_behaviour(game(&(door(10, 2) + CHEST)), 2, 1, 6);
    let entities = [world.all::<Wall>()[0], world.all::<Chest>()[0]];
    for entity in entities {
        assert!(world.run(entity, move |ctx| Ok(ctx.raw.remove::<Stored<Link>>(entity).is_some())).unwrap());
    }
    (world, entities[0])
}

fn refusals(objects: &str) -> Vec<String> {
    let (mut world, door) = without_links();
    let rules = App::new("test").plugin(game(objects)).build().unwrap();
    let plan = move |ctx: &mut Ctx<'_>| {
        Ok(AdoptionPlan::new(&rules, &ctx.raw, Record::of(&ctx.raw).unwrap(), "world").refusals)
    };
    world.run(door, plan).unwrap()
}

#[test]
fn a_first_patch_may_move_an_object_but_not_delete_or_replace_it() {
    assert!(refusals(&(door(12, 2) + CHEST)).is_empty());
    for objects in [door(10, 2), door(12, 4) + CHEST] {
        assert!(refusals(&objects)[0].contains("upgrade it once with its current content"));
    }
}

#[test]
fn adopted_entities_follow_later_patches() {
    let (mut world, wall) = without_links();
    let adopt = move |ctx: &mut Ctx<'_>| {
        // This one is found by its values, and the chest by its place.
        assert!(ctx.raw.jump(wall, [15.0, 0.0, 5.0]));
        ctx.adopt_entities();
        Ok(())
    };
    world.run(wall, adopt).unwrap();
    assert_eq!(world.position(wall), Vec2::new(11.0, 5.0));
    world.upgrade(game(&door(30, 4))).unwrap();
    world.advance(super::SECOND);
    assert_eq!(world.position(wall), Vec2::new(31.0, 6.0));
    assert!(world.all::<Chest>().is_empty());
}
