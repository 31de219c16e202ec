//! A map that cannot be used is refused with everything that it lacks.

use std::collections::BTreeMap;

use marchland_maps::{Lack, TiledMap};

use crate::writer::{Way, draw, load, load_text, rows};

/// What a text is refused for.
fn told(text: &str) -> String {
    load_text(text).unwrap_err().to_string()
}

#[test]
fn everything_is_told_at_once_by_file_line_layer_and_tile() {
    let map = r#"<?xml version="1.0" encoding="UTF-8"?>
<map version="1.10" orientation="orthogonal" width="3" height="2" tilewidth="16" tileheight="16" infinite="0">
 <tileset firstgid="1" source="gone.tsx"/>
 <tileset firstgid="101" name="town" tilewidth="16" tileheight="16" tilecount="2" columns="2">
  <image source="town.png" width="32" height="16"/>
  <tile id="1"><properties><property name="solid" value="maybe"/></properties></tile>
 </tileset>
 <group name="below">
  <layer id="1" name="floor" width="3" height="2"><data encoding="csv">101,103,103,
101,101,103</data></layer>
 </group>
 <layer id="2" name="walls" width="3" height="2"><data encoding="csv">1,2,3</data></layer>
 <layer id="3" name="roofs" width="3" height="2"><data encoding="base64" compression="lzma">AAAA</data></layer>
 <objectgroup id="4" name="ore"><object id="7" x="1" y="east"/></objectgroup>
</map>"#;
    let files = BTreeMap::from([("maps/map.tmx".into(), map.as_bytes().to_vec())]);
    let error = load(&files).unwrap_err();
    let lines: Vec<_> = error.to_string().lines().map(str::to_owned).collect();
    let expected = [
        "the map maps/map.tmx cannot be used:",
        "  maps/map.tmx, line 2: the map has no property tile_m; ",
        "  maps/gone.tsx: the file cannot be read (entity not found); ",
        "  maps/map.tmx, line 6: the property solid of tile 1 of tileset \"town\" is \"maybe\"; ",
        "  maps/map.tmx, line 9, layer \"floor\": tile 2 of tileset \"town\" does not exist, \
         but is drawn 3 times, first at column 1, row 0; ",
        "  maps/map.tmx, line 12, layer \"walls\": the tile data cannot be decoded (expected 6 tiles, found 3); ",
        "  maps/map.tmx, line 13, layer \"roofs\": the tiles are stored as base64, lzma, which is not supported; ",
        "  maps/map.tmx, line 14, layer \"ore\": <object> needs a number in y, but has \"east\"; ",
        "  maps/map.tmx, line 2: there is no object on an object layer named \"spawn\"; ",
    ];
    assert_eq!(lines.len(), expected.len(), "{error}");
    for (line, expected) in lines.iter().zip(expected) {
        assert!(line.starts_with(expected), "{line}\n{expected}");
    }
    assert!(error.faults.iter().all(|fault| fault.to_string().contains("; ")), "each has its remedy");
}

#[test]
fn places_must_be_free() {
    let mut drawn = draw(&[&[".~"]]);
    drawn.spawn = [1, 0];
    let error = drawn.load(Way::PLAIN).unwrap_err();
    assert_eq!(error.faults[0].lack, Lack::InWall { object: "object 1".into(), column: 1, row: 0 });
    assert_eq!(error.faults[0].layer.as_deref(), Some("spawn"));
    let outside = draw(&[&[".."]]).text().replace("x=\"8\"", "x=\"-8\"");
    assert!(told(&outside).contains("object 1 at column -1, row 0 is in a wall"));
}

#[test]
fn other_maps_and_files_are_refused_by_name() {
    let text = draw(&[&["."]]).text();
    for orientation in ["isometric", "staggered", "hexagonal", "oblique"] {
        let error = load_text(&text.replace("orthogonal", orientation)).unwrap_err();
        assert_eq!(error.faults.len(), 1, "{error}");
        assert!(error.to_string().contains(&format!("the map is {orientation}; only orthogonal maps")), "{error}");
    }
    for (text, word) in [
        ("", "damaged or truncated"),
        ("\u{feff}", "damaged or truncated"),
        ("hello", "damaged or truncated"),
        (&text[..text.len() / 2], "damaged or truncated"),
        ("{\"type\":\"map\"}", "JSON format"),
        ("<tileset name=\"a\"/>", "has root element <tileset>, expected <map>"),
        ("<map/>", "<map> needs a number in tilewidth, but has none"),
    ] {
        assert!(told(text).contains(word), "{text}: {}", told(text));
    }
    let missing = TiledMap::load("nowhere/map.tmx", &[]).unwrap_err().to_string();
    assert!(missing.contains("nowhere/map.tmx: the file cannot be read"), "{missing}");
    let folder = TiledMap::load("src", &[]).unwrap_err().to_string();
    assert!(folder.contains("not a regular file"), "{folder}");
}

#[test]
fn a_ground_needs_tiles_to_stand_on_and_a_scale() {
    let text = draw(&[&[".~"]]).text();
    for (from, to, word) in [
        ("1,\n2", "0,0", "no tile layer has a tile"),
        ("1,\n2", "2,2", "every tile is solid"),
        ("1,\n2", "1,2,", ""),
        ("1,\n2", "1,two", "\"two\" is not a tile number"),
        ("value=\"2\"", "value=\"2,5\"", "tile_m is \"2,5\"; it must be a number of metres from 0.7 to 64"),
        ("value=\"2\"", "value=\"NaN\"", "tile_m is \"NaN\""),
        ("value=\"2\"", "value=\"0.5\"", "tile_m is \"0.5\""),
        ("tilewidth=\"16\"", "tilewidth=\"0\"", "needs a number in tilewidth, but has \"0\""),
        ("<layer name=\"a\"", "<layer name=\"a\" offsetx=\"32\"", "no tile layer has a tile"),
        (
            "<layer name=\"a\"",
            "<layer name=\"a\" offsety=\"4\"",
            "offset by a fraction of a tile and has a solid tile at column 1, row 0",
        ),
    ] {
        assert!(text.contains(from), "{from}");
        match load_text(&text.replacen(from, to, 1)) {
            Ok(_) => assert_eq!(word, "", "{to}"),
            Err(error) => assert!(!word.is_empty() && error.to_string().contains(word), "{to}: {error}"),
        }
    }
}

#[test]
fn a_map_may_not_be_longer_than_positions_are_exact() {
    let long = draw(&[&[".~"]]).text().replacen("width=\"2\"", "width=\"300\"", 1);
    assert!(load_text(&long).is_ok());
    assert!(told(&long.replacen("value=\"2\"", "value=\"64\"", 1)).contains("the map is 19200 m long"));
}

#[test]
fn the_example_of_the_page_is_a_map() {
    let page = include_str!("../../../../docs/maps.md");
    let example = page.split("```xml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let map = load_text(example).unwrap();
    assert_eq!(rows(&map), ["..#.", "..#.", "...."]);
    // What it shows of a refusal is what is said.
    for remedy in ["change its type to bool (a checkbox)", "walkable position"] {
        assert!(page.contains(&format!("{remedy}\n")), "{remedy}");
    }
}
