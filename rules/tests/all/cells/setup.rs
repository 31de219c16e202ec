//! Layers that start from a map's tiles, and mistakes in the set-up of layers.

use marchland::engine::Game;

use super::*;

/// 4 by 2 tiles. The layer `Rocks` has a solid tile with ore at (2, 0), and characters appear at (0, 0).
pub(super) fn quarry(path: &'static str, tile_m: f32) -> Content {
    let text = format!(
        "<map width='4' height='2' tilewidth='2' tileheight='2'><properties>\
         <property name='tile_m' type='float' value='{tile_m}'/></properties>\
         <tileset firstgid='1' name='land' tilewidth='2' tileheight='2' tilecount='2' columns='2'>\
         <tile id='0'/><tile id='1'><properties><property name='solid' type='bool' value='true'/>\
         <property name='ore' value='9'/></properties></tile></tileset>\
         <layer name='Floor' width='4' height='2'><data encoding='csv'>1,1,1,1,1,1,1,1</data></layer>\
         <layer name='Rocks' width='4' height='2'><data encoding='csv'>0,0,2,0,0,0,0,0</data></layer>\
         <objectgroup name='spawn'><object id='1' x='1' y='1'/></objectgroup></map>"
    );
    Content { path, bytes: text.leak().as_bytes() }
}

fn rock(tile: &Tile) -> Result<Ground> {
    Ok(Ground { kind: if tile.is_solid() { ROCK } else { GRASS }, ore: tile.property("ore")? })
}

#[test]
fn a_layer_cannot_be_retired_while_the_map_has_its_hidden_tiles() {
    let map = quarry("main.tmx", 2.0);
    let mut world = TestWorld::new(move |app: &mut App| {
        app.map(map).layer::<Ground>("ground").from_tiles("rocks", rock).server_only("ore");
    });
    let retired = |map: Content| move |app: &mut App| _ = app.map(map).retire("ground");
    assert_contains(world.publish(retired(map)).unwrap_err(), "clients would get the tile layer `Rocks`");
    assert_contains(world.upgrade(retired(map)).unwrap_err(), "clients would get the tile layer `Rocks`");
    let renamed = str::from_utf8(map.bytes).unwrap().replace("Rocks", "Scenery");
    world.publish(retired(Content { bytes: renamed.leak().as_bytes(), ..map })).unwrap();
}

#[test]
fn tiles_lie_on_generated_land_on_each_map_and_can_be_dug_away() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(routes).map(quarry("main.tmx", 2.0)).maps([quarry("cave.tmx", 4.0)]);
        let mut layer = app.layer::<Ground>("ground");
        layer.from_tiles("Rocks", rock).generate(|chunk| chunk.fill(ground(WHEAT))).blocks(|it| it.kind == ROCK);
    });
    let ada = world.join("Ada");
    assert_eq!(world.cell::<Ground>("ground", cell(2, 0)), Ground { kind: ROCK, ore: 9 });
    assert_eq!(kind(&mut world, cell(1, 0)), WHEAT);
    let is_free = |world: &mut TestWorld| world.run(ada, |ctx| Ok(ctx.is_free(ctx.cell_center(cell(2, 0))?))).unwrap();
    assert!(!is_free(&mut world));
    world.set_cell("ground", cell(2, 0), ground(GRASS));
    assert!(is_free(&mut world));

    crate::maps::travel(&mut world, ada, "cave", None);
    assert!(!is_free(&mut world));
    assert_eq!(world.run(ada, |ctx| ctx.cell_center(cell(2, 0))), Ok(Vec2::new(10.0, 2.0)));
}

#[test]
fn each_mistake_stops_the_start_with_its_cause() {
    #[derive(Message)]
    struct Long {
        text: String,
    }
    impl Default for Long {
        fn default() -> Self {
            Self { text: "x".repeat(70) }
        }
    }
    fn on_quarry(app: &mut App) -> marchland::layers::Layer<'_, Ground> {
        app.map(quarry("main.tmx", 2.0)).layer("ground")
    }
    type Mistake = fn(&mut App);
    let mistakes: [(Mistake, &str); 10] = [
        (|app| _ = app.plugin(game).layer::<Ground>("ground"), "layer `ground` is registered twice"),
        (|app| _ = app.plugin(game).layer::<Ground>("soil").stored_as("ground"), "layer `ground` is registered twice"),
        (|app| _ = app.layer::<Ground>("Top soil"), "layer `Top soil`: its name must be lower-case words"),
        (|app| _ = app.layer::<Long>("notes"), "with the default Long, the bytes of a cell of layer `notes` would"),
        (|app| _ = on_quarry(app).server_only("or"), "no field `or` to keep on the server; the nearest is `ore`"),
        (|app| _ = on_quarry(app).generate(make_chunk).generate(make_chunk), "it has two generators"),
        (|app| _ = on_quarry(app).from_tiles("Rock", rock), "no map has the tile layer `Rock`; the nearest is `Rocks`"),
        (|app| _ = on_quarry(app).from_tiles("Floor", rock), "main.tmx: tile 0 of `land`: property `ore` is missing"),
        (
            |app| (0..17).for_each(|number| _ = app.layer::<Ground>(format!("layer_{number}").leak())),
            "the game has 17 layers, but the limit is 16",
        ),
        (
            |app| {
                let mut layer = on_quarry(app);
                (0..15).for_each(|number| _ = layer.blocks_mover(format!("boat {number}").leak(), |_| true));
            },
            "15 kinds of movers besides `walker`, but the limit is 14",
        ),
    ];
    for (mistake, cause) in mistakes {
        assert_contains(App::new("test").plugin(mistake).build().err().expect(cause), cause);
    }
}

#[test]
fn a_game_with_layers_cannot_have_a_level() {
    let level = Content { path: "map.level", bytes: include_bytes!("../../../../games/hills/content/map.level") };
    let refusal = App::new("test").plugin(game).map(level).build().err().unwrap();
    assert_contains(refusal, "map.level is a side view or a 3D level, but layers need top-down maps");
}

#[test]
fn the_content_hash_covers_each_setting_of_a_layer() {
    type Setting = fn(&mut marchland::layers::Layer<'_, Ground>);
    let settings: [Setting; 7] = [
        |_| {},
        |layer| _ = layer.generate(make_chunk),
        |layer| _ = layer.from_tiles("Rocks", rock),
        |layer| _ = layer.from_tiles("Rocks", |_| Ok(ground(WALL))),
        |layer| _ = layer.blocks_sight(|_| true),
        |layer| _ = layer.server_only("ore"),
        |layer| _ = layer.stored_as("soil"),
    ];
    let hashes = settings.map(|setting| {
        let mut app = App::new("test");
        setting(&mut app.map(quarry("main.tmx", 2.0)).layer("ground"));
        app.build().unwrap().content_hash()
    });
    assert_eq!(BTreeSet::from(hashes).len(), hashes.len());
}
