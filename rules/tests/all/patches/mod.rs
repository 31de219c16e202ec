//! Upgrades that change maps and their objects, and the promises of portals.

mod maps;
mod objects;
mod portals;
mod rows;

use marchland::{Content, Wall, json};

use crate::maps::{assert_at, travel};
use crate::*;

/// Open ground, with one pixel for each metre. The map begins `grown` metres west and north of the origin.
fn sized(path: &'static str, side: u32, grown: u32, objects: &str) -> Content {
    let text = format!(
        "<map width='{side}' height='{side}' tilewidth='1' tileheight='1'><properties>\
         <property name='walk_on_empty' value='true'/><property name='grown_west' value='{grown}'/>\
         <property name='grown_north' value='{grown}'/></properties><group offsetx='{grown}' offsety='{grown}'>\
         <objectgroup name='spawn'><object id='99' x='5' y='5'/></objectgroup>\
         <objectgroup name='things'>{objects}</objectgroup></group></map>"
    );
    Content { path, bytes: text.leak().as_bytes() }
}

fn map(path: &'static str, objects: &str) -> Content {
    sized(path, 40, 0, objects)
}

/// A rectangle from its north-west corner.
fn object(id: u32, class: &str, [x, y, width, height]: [i32; 4], properties: &[(&str, &str)]) -> String {
    let properties =
        String::from_iter(properties.iter().map(|(it, value)| format!("<property name='{it}' value='{value}'/>")));
    format!(
        "<object id='{id}' name='{class}' type='{class}' x='{x}' y='{y}' width='{width}' height='{height}'>\
         <properties>{properties}</properties></object>"
    )
}

fn rules(app: &mut App) {
    app.assets(Content { path: "assets.csv", bytes: b"id,form\ngold,currency" });
    app.every_character::<Diary>().component::<Sign>().map_object("door", Wall::of);
    app.map_object("chest", |it| Ok(Sign { text: it.property_or("text", String::new())? }));
    app.on_area_entered("swamp", |ctx, who, area| ctx.scale_speed(who, "swamp", area.property_or("speed", 0.5)?));
    app.on_area_left("swamp", |ctx, who, _| ctx.scale_speed(who, "swamp", 1.0));
    app.retire("door").retire("chest").retire("swamp");
}

/// A main map with these objects, and an empty cave.
fn game(objects: &str) -> impl Plugin + Copy + use<> {
    let maps = [map("main.tmx", objects), map("cave.tmx", "")];
    move |app: &mut App| _ = app.map(maps[0]).maps(maps).plugin(rules)
}

fn start(game: impl Plugin) -> (TestWorld, Entity) {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let ada = world.join("Ada");
    (world, ada)
}

fn unclaimed(world: &mut TestWorld) -> Vec<String> {
    world.advance(SECOND);
    let page = world.service_command("goods.unclaimed", "", json!({})).unwrap();
    page["parcels"].as_array().unwrap().iter().map(|it| it["goods"].as_str().unwrap().to_owned()).collect()
}
