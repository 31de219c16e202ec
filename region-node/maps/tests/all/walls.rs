//! Maps as people draw them: the usual ways to mark walls, defaults, and what the reader reports.

use marchland_maps::{Loaded, Reader, TiledMap, Warning};
use proptest::prelude::*;

use crate::writer::{PLACES, rows, text_by};

const TRUE: &str = r#"type="bool" value="true""#;

fn property(name: &str, value: &str) -> String {
    format!(r#"<properties><property name="{name}" {value}/></properties>"#)
}

/// A map of 6 by 4 tiles of 16 pixels, covered with tile 1. Tile 2 has `tile` inside; `rest` follows the floor.
fn map(tile: &str, rest: &str) -> String {
    format!(
        r#"<map width="6" height="4" tilewidth="16" tileheight="16">
        <tileset firstgid="1" name="t" tilewidth="16" tileheight="16" tilecount="2">
        <image source="t.png"/><tile id="1">{tile}</tile></tileset>{}{rest}</map>"#,
        layer(r#"name="floor""#, "", &[1; 24])
    )
}

fn layer(attributes: &str, inside: &str, tiles: &[u32]) -> String {
    let tiles = tiles.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    format!(r#"<layer {attributes} width="6" height="4">{inside}<data encoding="csv">{tiles}</data></layer>"#)
}

/// A layer with one tile, at column 2, row 1.
fn one(attributes: &str, inside: &str, tile: u32) -> String {
    layer(attributes, inside, &std::array::from_fn::<_, 24, _>(|index| if index == 8 { tile } else { 0 }))
}

fn objects(name: &str, inside: &str) -> String {
    format!(r#"<objectgroup name="{name}">{inside}</objectgroup>"#)
}

fn load(text: &str) -> Loaded {
    text_by(Reader::LATEST, text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn walls(text: &str) -> String {
    rows(&load(text).map).join("/")
}

const ONE_WALL: &str = "....../..#.../....../......";
const NO_WALL: &str = "....../....../....../......";

#[test]
fn every_usual_marking_makes_the_same_wall_and_is_named() {
    let square = |attributes: &str, inside: &str| {
        format!(r#"<object x="32" y="16" width="16" height="16" {attributes}>{inside}</object>"#)
    };
    let (solid, shape) = (property("solid", TRUE), objects("", r#"<object x="3" y="9" width="4" height="4"/>"#));
    let nested = format!(r#"<properties><property name="body" type="class">{solid}</property></properties>"#);
    let (things, tile_object) =
        (one(r#"name="things""#, "", 2), objects("props", r#"<object gid="2" x="32" y="32"/>"#));
    let in_group = |attributes, inside| format!("<group {attributes}>{inside}{things}</group>");
    let own_names = |names: &str| property("walls", &format!(r#"value="{names}""#));
    let cases = [
        (map(&solid, &things), "the property `solid`"),
        (map(&nested, &things), "the property `solid`"),
        (map(&property("collides", TRUE), &things), "the property `collides`"),
        (map(&property("Collision", r#"value="1""#), &things), "the property `Collision`"),
        (map(&shape, &things), "tile collision shapes"),
        (map(&(property("collision", r#"value="false""#) + &shape), &things), "tile collision shapes"),
        (map("", &one(r#"name="Collision" visible="0""#, "", 2)), "the layer `Collision`"),
        (map("", &one(r#"name="house-collisions-2""#, "", 2)), "the layer `house-collisions-2`"),
        (map("", &one(r#"name="TreeColliders""#, "", 2)), "the layer `TreeColliders`"),
        (map("", &one(r#"name="a" class="blocked""#, "", 2)), "the layer `a`"),
        (map("", &one(r#"name="Walls""#, "", 2)), "the layer `Walls`"),
        (map("", &one("", &property("collides", TRUE), 2)), "the property `collides`"),
        (map("", &in_group(r#"name="collision""#, "")), "the layer `collision`"),
        (map("", &in_group("", &solid)), "the property `solid`"),
        (map("", &objects("Collisions", &square("", ""))), "the layer `Collisions`"),
        (map("", &objects("walls", &square("", "<ellipse/>"))), "the layer `walls`"),
        (map("", &objects("a", &square(r#"type="collision""#, ""))), "the class `collision`"),
        (map("", &objects("a", &square("", &solid))), "the property `solid`"),
        (map("", &objects("a", &(solid.clone() + &square("", "")))), "the property `solid`"),
        (map("", &objects("a", &format!(r#"<object x="40" y="20">{solid}<point/></object>"#))), "the property `solid`"),
        (map(&solid, &tile_object), "tile objects"),
        (map(&shape, &tile_object), "tile collision shapes"),
        (map("", &tile_object.replace("props", "PropsOnCollide")), "the layer `PropsOnCollide`"),
        (
            map("", &format!(r#"<tileset firstgid="9" tilecount="1">{solid}<image/></tileset>{}"#, one("", "", 9))),
            "the property `solid`",
        ),
        (map("", &(own_names("Mauern") + &one(r#"name="mauern""#, "", 2))), "the layer `mauern`"),
        (map(&property("hard", TRUE), &(own_names(" hard, ") + &things)), "the property `hard`"),
    ];
    for (text, source) in cases {
        let Loaded { map, report, .. } = load(&text);
        assert_eq!(rows(&map).join("/"), ONE_WALL, "{text}");
        assert!(report.to_string().starts_with(&format!("6x4 tiles, 1 solid, from {source};")), "{report}\n{text}");
        assert_eq!(report.warnings, [], "{text}");
    }
}

#[test]
fn only_solid_clears_a_wall_below() {
    let below = one(r#"name="collision""#, "", 1);
    let above = |name| map(&property(name, r#"value="false""#), &(below.clone() + &one("", "", 2)));
    assert_eq!([walls(&above("collides")), walls(&above("solid"))], [ONE_WALL, NO_WALL]);
    let ford =
        format!(r#"<object x="30" y="14" width="20" height="20">{}</object>"#, property("solid", r#"value="0""#));
    assert_eq!(walls(&map("", &(below + &objects("a", &ford)))), NO_WALL);
}

#[test]
fn markings_that_are_left_out_are_reported() {
    let wall = objects("collision", r#"<object x="32" y="16" width="16" height="16"/>"#);
    let point = objects("collision", r#"<object x="1" y="1"><point/></object>"#);
    let cases = [
        (map("", &layer(r#"name="Walls""#, "", &[2; 24])), "23 tiles of the layer `Walls` were left walkable"),
        (map(&property("isBlocked", TRUE), ""), "the property \"isBlocked\" was ignored"),
        (map(&property("walkable", r#"value="false""#), ""), "the property \"walkable\" was ignored"),
        (map(&property("collides", r#"value="top""#), ""), "neither true nor false"),
        (
            map("", &format!(r#"<imagelayer name="sky">{}</imagelayer>"#, property("solid", TRUE))),
            "<imagelayer> \"sky\"",
        ),
        (map("", &point), "points and texts on the layer \"collision\""),
        (map("", &property("walls", r#"value="watr""#)), "\"watr\" in the map property `walls` matches no"),
        (map("", &one("", "", 7)), "tileset \"t\" has fewer tiles than the map uses"),
        (map("", &one(r#"name="solid" offsetx="3""#, "", 2)), "offset by a fraction of a tile"),
    ];
    for (text, words) in cases {
        let Loaded { map, report, .. } = load(&text.replace("</map>", &format!("{wall}</map>")));
        assert_eq!(rows(&map).join("/"), ONE_WALL, "{words}");
        assert!(matches!(&report.warnings[..], [only] if only.to_string().contains(words)), "{words}: {report:?}");
    }
    let torch = objects("a", r#"<object type="wall_torch" x="8" y="8" width="9" height="9"/>"#);
    assert_eq!(load(&map("", &torch)).report.warnings, [Warning::NoWalls]);
    for name in ["no collision", "NonCollidable", "wallpaper"] {
        assert_eq!(load(&map("", &one(&format!(r#"name="{name}""#), "", 2))).report.warnings, [Warning::NoWalls]);
    }
}

#[test]
fn shapes_cover_the_cells_that_a_designer_sees() {
    for (object, expected) in [
        // Imprecise edges do not spill into the neighbours.
        (r#"<object x="13" y="14" width="38" height="21"/>"#, "....../.##.../....../......"),
        (r#"<object x="0" y="29" width="96" height="2"/>"#, "....../######/....../......"),
        (r#"<object x="32" y="0" width="48" height="16" rotation="90"/>"#, ".#..../.#..../.#..../......"),
        (r#"<object x="0" y="0" width="64" height="64"><ellipse/></object>"#, ".##.../####../####../.##..."),
        (r#"<object x="0" y="0"><polygon points="0,0 50,0 0,50"/></object>"#, "###.../##..../#...../......"),
        (r#"<object x="20" y="4"><polyline points="0,0 0,32 48,32"/></object>"#, ".#..../.#..../.###../......"),
        (r#"<object x="-900" y="48" width="2000" height="900"/>"#, "....../....../....../######"),
        (r#"<object x="40" y="20"/>"#, NO_WALL),
    ] {
        assert_eq!(walls(&map("", &objects("walls", object))), expected, "{object}");
    }
}

#[test]
fn a_large_tile_blocks_where_its_shape_is_drawn() {
    let trunk = objects("", r#"<object x="34" y="20" width="10" height="10"/>"#);
    let tree = format!(r#"<tileset firstgid="9"><tile id="0"><image width="48" height="32"/>{trunk}</tile></tileset>"#);
    assert_eq!(walls(&map("", &(tree.clone() + &one("", "", 9)))), "....../....#./....../......");
    assert_eq!(walls(&map("", &(tree.clone() + &one("", "", 0x8000_0009)))), ONE_WALL, "flipped");
    let halved = objects("", r#"<object gid="9" x="48" y="64" width="24" height="16"/>"#);
    assert_eq!(walls(&map("", &(tree + &halved))), "....../....../....../....#.");
}

#[test]
fn a_tile_object_inherits_from_its_tile() {
    let tile = r#"<properties><property name="gold" value="5"/><property name="key" value="red"/></properties>"#;
    let chest = format!(r#"<object gid="2" x="0" y="16">{}</object>"#, property("gold", r#"value="9""#));
    let text = map(tile, &objects("a", &chest)).replace(r#"<tile id="1">"#, r#"<tile id="1" type="chest">"#);
    let object = &load(&text).map.objects[0];
    assert_eq!([&object.class, &object.properties["gold"], &object.properties["key"]], ["chest", "9", "red"]);
}

#[test]
fn players_start_at_a_named_object_or_in_the_largest_open_area() {
    let wall = objects("walls", r#"<object x="16" y="0" width="16" height="64"/>"#);
    let starts = |rest: &str| load(&map("", &(wall.clone() + rest))).map.places("spawn").collect::<Vec<_>>();
    assert_eq!(starts(""), [[3.5, 1.5]]);
    assert_eq!(starts(&objects("Spawn", r#"<object x="8" y="8"/>"#)), [[0.5, 0.5]]);
    assert_eq!(starts(&objects("a", r#"<object name="Spawn Point" x="8" y="8"/>"#)), [[0.5, 0.5]]);
    assert_eq!(starts(&objects("a", r#"<object name="start" x="24" y="8"/>"#)), [[3.5, 1.5]], "not in a wall");
    let report = load(&map("", &wall)).report.to_string();
    assert!(report.ends_with("; 1 m per tile (the default); players start at column 3, row 1"), "{report}");
}

#[test]
fn empty_cells_are_the_floor_only_if_there_is_no_other() {
    let bare = |rest: &str| map("", rest).replace(&["1"; 24].join(","), &["0"; 24].join(","));
    let wall = one(r#"name="collision""#, "", 2);
    let loaded = load(&bare(&wall));
    assert_eq!((rows(&loaded.map).join("/").as_str(), loaded.report.warnings), (ONE_WALL, vec![Warning::EmptyIsFloor]));
    assert_eq!(walls(&bare(&one("", "", 1))), "######/##.###/######/######");
    assert_eq!(walls(&bare(&(one("", "", 1) + &property("walk_on_empty", TRUE)))), NO_WALL);
    assert!(text_by(Reader::LATEST, &bare("")).unwrap_err().to_string().contains("no tile layer has a tile"));
}

#[test]
fn a_world_without_a_recorded_version_keeps_the_walls_of_the_first_reader() {
    let unchanged = map("", &one(r#"name="collision""#, "", 2));
    let needed = property("tile_m", r#"value="2""#) + &objects("spawn", r#"<object x="8" y="8"/>"#);
    let accepted = unchanged.replace("</map>", &format!("{needed}</map>"));
    let old = TiledMap::from_bytes("map.tmx", accepted.as_bytes(), &PLACES).unwrap();
    assert_eq!([rows(&old).join("/"), walls(&accepted)], [NO_WALL, ONE_WALL]);
    let warning = Warning::OlderReader { solid: 1, sources: "the layer `collision`".into() };
    assert_eq!(text_by(Reader::Unrecorded, &accepted).unwrap().report.warnings, [warning]);
    // The first reader refuses this one, so no older world can have it.
    assert_eq!(rows(&TiledMap::from_bytes("map.tmx", unchanged.as_bytes(), &PLACES).unwrap()).join("/"), ONE_WALL);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_thin_wall_from_north_to_south_has_no_gap(xs in [20.0..76.0f64, 20.0..76.0, 20.0..76.0], width in 0.0..9.0f64) {
        let [a, b, c] = xs;
        let line = format!("{a},-1 {b},30 {c},65");
        let back = format!("{},65 {},30 {},-1", c + width, b + width, a + width);
        for shape in [format!(r#"<polyline points="{line}"/>"#), format!(r#"<polygon points="{line} {back}"/>"#)] {
            let ground = load(&map("", &objects("walls", &format!("<object>{shape}</object>")))).map.ground;
            let mut reached: Vec<_> = (0..4).map(|z| (0, z)).collect();
            for at in 0..24 {
                let Some(&(x, z)) = reached.get(at) else { break };
                for to in [(x + 1, z), (x - 1, z), (x, z + 1), (x, z - 1)] {
                    if !ground.is_solid(to.0, to.1) && !reached.contains(&to) {
                        reached.push(to);
                    }
                }
            }
            prop_assert!(reached.iter().all(|(x, _)| *x < 5), "{shape}");
        }
    }
}

#[test]
fn the_third_reader_takes_an_object_whose_name_the_map_lists() {
    let things = objects(
        "things",
        r#"<object name="Fence" x="32" y="16" width="16" height="16"/>
        <object name="wall clock" x="64" y="16" width="16" height="16"/>"#,
    );
    let text = map("", &(things + &property("walls", r#"value="fence""#)));
    assert_eq!(walls(&text), ONE_WALL);
    assert_eq!(rows(&text_by(Reader::V2, &text).unwrap().map).join("/"), NO_WALL);
}

#[test]
fn a_shape_is_turned_with_its_object() {
    let Loaded { map, shapes, .. } =
        load(&map("", &objects("things", r#"<object x="32" y="16" width="32" height="16" rotation="90"/>"#)));
    assert_eq!(map.objects[0].at, [1.5, 2.0]);
    assert_eq!(shapes[0].outline(), [[0.5, -1.0], [0.5, 1.0], [-0.5, 1.0], [-0.5, -1.0], [0.5, -1.0]]);
}
