//! Tile layers that a game asks for, from Tiled and from Godot.

use std::path::Path;

use marchland_maps::{Lack, Loaded, MapError, Reader, Tile, TileLayer, Wanted};

use crate::writer::{PLACES, rows, text_by};

/// `clients/godot/test/map_export.gd` builds this scene.
const QUARRY: &str = include_str!("../levels/quarry.tmx");

const TILESET: &str = r#"<tileset firstgid="5" name="land" tilewidth="16" tileheight="16" tilecount="4">
    <image source="land.png"/>
    <tile id="1" type="granite"><properties>
    <property name="solid" type="bool" value="true"/><property name="ore" type="int" value="7"/>
    </properties></tile>
    <tile id="2"><objectgroup><object width="16" height="16"/></objectgroup></tile></tileset>"#;

/// A map of 4 by 2 tiles with a floor, and further layers.
fn map(properties: &str, layers: &[(&str, &str)]) -> String {
    let layer = |(name, tiles): &(&str, &str)| {
        format!(r#"<layer name="{name}" width="4" height="2"><data encoding="csv">{tiles}</data></layer>"#)
    };
    let layers = String::from_iter([("Floor", "5,5,5,5,5,5,5,5")].iter().chain(layers).map(layer));
    format!(r#"<map width="4" height="2" tilewidth="16" tileheight="16">{properties}{TILESET}{layers}</map>"#)
}

fn load_by(reader: Reader, text: &str, layer: &str, replaces_walls: bool) -> Result<Loaded, MapError> {
    let wanted = [Wanted { layer, replaces_walls, is_secret: false }];
    reader.load_with_tiles("map.tmx", &PLACES, &wanted, false, &mut |_: &Path| Ok(text.into()))
}

fn load(text: &str, layer: &str, replaces_walls: bool) -> Loaded {
    load_by(Reader::LATEST, text, layer, replaces_walls).unwrap_or_else(|error| panic!("{error}"))
}

fn tile(layer: &TileLayer, cell: [i32; 2]) -> Option<&Tile> {
    layer.index_at(cell).map(|index| &layer.tiles[index])
}

#[test]
fn a_layer_has_its_topmost_tiles_with_their_ids_classes_and_properties() {
    let flipped = 0x8000_0006_u32;
    let text = map("", &[("Rocks", &format!("0,6,8,0,0,0,0,{flipped}")), ("rocks", "0,0,7,0,0,0,0,0")]);
    let loaded = load(&text, "ROCKS", false);
    assert_eq!(loaded.tile_layer_names, ["Floor", "Rocks", "rocks"]);
    let [rocks] = &loaded.tile_layers[..] else { panic!("{:?}", loaded.tile_layers) };
    let properties = [("ore", "7"), ("solid", "true")].map(|(key, value)| (key.into(), value.into())).into();
    let granite = Tile { tileset: "land".into(), id: 1, class: "granite".into(), solid: true, properties };
    let outlined = Tile { tileset: "land".into(), id: 2, solid: true, ..Tile::default() };
    assert_eq!(rocks.tiles, [granite, outlined]);
    let cells = [[0, 0], [1, 0], [2, 0], [3, 1], [4, 0], [-1, 1], [i32::MAX, i32::MIN]];
    assert_eq!(cells.map(|cell| rocks.index_at(cell)), [None, Some(0), Some(1), Some(0), None, None, None]);
    assert_eq!(loaded.map, text_by(Reader::LATEST, &text).unwrap().map);
    assert_eq!(load(&text, "Trees", true).tile_layers, []);
}

#[test]
fn the_classes_of_the_map_do_not_show_where_the_tiles_of_a_secret_layer_are() {
    let text = map("", &[("Ore", "0,0,0,0,0,0,0,6")]);
    for (is_secret, last) in [(false, "granite"), (true, "")] {
        let wanted = [Wanted { layer: "ore", replaces_walls: true, is_secret }];
        let loaded = Reader::LATEST
            .load_with_tiles("map.tmx", &PLACES, &wanted, false, &mut |_: &Path| Ok(text.as_str().into()));
        let Loaded { map, tile_layers, .. } = loaded.unwrap();
        let classes = Vec::from_iter(map.classes.iter().map(|class| map.class_names[usize::from(*class)].as_str()));
        assert_eq!(classes, ["", "", "", "", "", "", "", last]);
        assert_eq!(tile(&tile_layers[0], [3, 1]).unwrap().class, "granite");
    }
}

#[test]
fn only_the_walls_of_a_layer_that_the_game_replaces_leave_the_ground() {
    let text = map("", &[("Rocks", "6,7,6,0,0,0,0,0"), ("Cliffs", "0,0,6,6,0,0,0,0")]);
    let [kept, replaced] = [false, true].map(|replaces_walls| load(&text, "Rocks", replaces_walls));
    assert_eq!(rows(&kept.map), ["####", "...."]);
    assert_eq!(rows(&replaced.map), ["..##", "...."]);
    assert_eq!(replaced.map.objects, kept.map.objects, "players do not start in a rock");
    assert_eq!(replaced.report.warnings, kept.report.warnings);
}

#[test]
fn cells_keep_their_tiles_when_a_map_grows_and_the_hash_follows_the_tiles() {
    let rocks = |properties, tiles| load(&map(properties, &[("Rocks", tiles)]), "Rocks", true).tile_layers.remove(0);
    let grown = rocks(r#"<properties><property name="grown_west" value="3"/></properties>"#, "0,6,0,0,0,0,0,0");
    assert_eq!([[-2, 0], [1, 0]].map(|cell| grown.index_at(cell)), [Some(0), None]);
    let [first, flipped, moved, other] =
        ["0,6,0,0,0,0,0,0", "0,1073741830,0,0,0,0,0,0", "6,0,0,0,0,0,0,0", "0,7,0,0,0,0,0,0"].map(|it| rocks("", it));
    assert_eq!(first.hash(), flipped.hash());
    assert!([grown, moved, other].iter().all(|layer| layer.hash() != first.hash()));
}

#[test]
fn an_infinite_map_counts_cells_from_its_drawn_corner() {
    let chunk = r#"<chunk x="-16" y="32" width="3" height="2">0,0,0,0,5,6</chunk>"#;
    let layer = format!(r#"<layer name="Land"><data encoding="csv">{chunk}</data></layer>"#);
    let text = format!(r#"<map infinite="1" tilewidth="16" tileheight="16">{TILESET}{layer}</map>"#);
    let loaded = load(&text, "Land", true);
    assert_eq!([[0, 0], [1, 0]].map(|cell| tile(&loaded.tile_layers[0], cell).unwrap().id), [0, 1]);
    assert_eq!(rows(&loaded.map), [".."]);
}

#[test]
fn a_scene_from_godot_has_terrains_and_custom_data_and_keeps_the_wall_under_a_rock() {
    let [kept, replaced] = [false, true].map(|replaces_walls| load(QUARRY, "Rocks", replaces_walls));
    assert_eq!(kept.tile_layer_names, ["Field", "Rocks", "Empty"]);
    assert_eq!(kept.map, text_by(Reader::LATEST, QUARRY).unwrap().map);
    assert_eq!([&rows(&kept.map)[1], &rows(&replaced.map)[1]], ["..##......", "...#......"]);
    let rocks = &replaced.tile_layers[0];
    let stone = tile(rocks, [2, 1]).unwrap();
    assert_eq!((stone.id, &*stone.class, stone.solid, &*stone.properties["ore"]), (1, "Granite", true, "7"));
    assert_eq!([[2, 2], [3, 2]].map(|cell| tile(rocks, cell).map(|tile| tile.solid)), [None, Some(false)]);
    assert_eq!(load(QUARRY, "Empty", true).tile_layers[0].tiles, []);
}

#[test]
fn damaged_tiles_are_errors_only_for_a_game_that_reads_them() {
    let lack = |reader, text: &str| load_by(reader, text, "Rocks", true).unwrap_err().faults.remove(0).lack;
    let rocks = r#"x="2" y="1" width="2" height="2""#;
    let huge = QUARRY.replace(rocks, r#"width="4000000000" height="4000000000""#);
    assert_eq!(lack(Reader::LATEST, &huge), Lack::TooManyTiles(68));
    assert!(text_by(Reader::LATEST, &huge).is_ok());
    let without_tile = QUARRY.lines().filter(|line| !line.contains("Granite")).collect::<String>();
    assert_eq!(lack(Reader::LATEST, &without_tile), Lack::Data("there is no tile 2".into()));
    assert_eq!(lack(Reader::V1, QUARRY), Lack::TilesInFirstReader);
}

#[test]
fn cells_without_a_tile_are_walkable_on_generated_land_unless_the_map_says_otherwise() {
    let unchecked = r#"<properties><property name="walk_on_empty" type="bool" value="false"/></properties>"#;
    for (properties, generates_land, expected) in [("", false, "..##"), ("", true, "..#."), (unchecked, true, "..##")] {
        let text = map(properties, &[]).replace("5,5,5,5,5,5,5,5", "5,5,6,0,5,5,5,5");
        let read = &mut |_: &Path| Ok(text.as_str().into());
        let loaded = Reader::LATEST.load_with_tiles("map.tmx", &PLACES, &[], generates_land, read).unwrap();
        assert_eq!(rows(&loaded.map), [expected, "...."]);
    }
}
