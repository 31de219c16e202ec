//! Tiled's JSON formats give the same map as its XML formats.

use std::collections::BTreeMap;

use marchland_maps::Reader;

use crate::writer::{Saved, load_by, rows, text_by};

const XML: &str = r#"<map width="4" height="2" tilewidth="16" tileheight="16">
 <properties><property name="tile_m" value="1.5"/>
  <property name="note" value="a &lt;b&gt; &amp; &quot;ü&quot;&#10;"/></properties>
 <tileset firstgid="1" tilewidth="16" tileheight="16" tilecount="3"><image/>
  <tile id="1" type="rock"><properties><property name="collides" value="true"/></properties></tile>
  <tile id="2"><objectgroup><object width="4" height="4"><ellipse/></object></objectgroup></tile></tileset>
 <layer width="4" height="2"><data encoding="csv">1,2,1,1,1,1,1,3</data></layer>
 <group name="walls" offsetx="16"><objectgroup name="a">
  <object id="4" x="16" y="0"><polygon points="0,0 18,0 0,18"/></object></objectgroup></group>
 <objectgroup name="spawn"><object id="5" name="gate" type="door" x="8" y="8"><point/></object></objectgroup>
</map>"#;

const TILESET: &str = r#""tilewidth": 16, "tileheight": 16, "tilecount": 3, "image": "t.png", "tiles": [
    {"id": 1, "type": "rock", "properties": [{"name": "collides", "type": "bool", "value": true}]},
    {"id": 2, "objectgroup": {"type": "objectgroup", "objects": [{"width": 4, "height": 4, "ellipse": true}]}}]"#;
/// As Tiled saved it before version 1.2.
const OLD_TILESET: &str = r#""tilewidth": 16, "tileheight": 16, "tilecount": 3, "image": "t.png",
    "tileproperties": {"1": {"collides": true}},
    "tiles": {"1": {"type": "rock"}, "2": {"objectgroup": {"objects": [{"width": 4, "height": 4}]}}}"#;
const TILES: &str = r#""data": [1, 2, 1, 1,
    1, 1, 1, 3]"#;
const GATE: &str = r#""name": "gate", "type": "door", "point": true"#;

fn json() -> String {
    format!(
        r#"{{"type": "map", "infinite": false, "width": 4, "height": 2, "tilewidth": 16.0, "tileheight": 16,
        "properties": [{{"name": "tile_m", "value": 1.5}}, {{"name": "note", "value": "a <b> & \"ü\"\n"}}],
        "tilesets": [{{"firstgid": 1, {TILESET}}}],
        "layers": [
            {{"type": "tilelayer", "width": 4, "height": 2, {TILES}}},
            {{"type": "group", "name": "walls", "offsetx": 16, "layers": [
                {{"type": "objectgroup", "name": "a", "objects": [
                {{"id": 4, "x": 16, "y": 0, "type": "",
                "polygon": [{{"x": 0, "y": 0}}, {{"x": 18, "y": 0}}, {{"x": 0, "y": 18}}]}}
            ]}}]}},
            {{"type": "objectgroup", "name": "spawn", "objects": [{{"id": 5, "x": 8, "y": 8, {GATE}}}]}}]}}"#
    )
}

#[test]
fn every_way_to_save_json_gives_the_map_of_the_xml() {
    let expected = text_by(Reader::LATEST, XML).unwrap();
    assert_eq!(rows(&expected.map), [".##.", "...#"]);
    let base64 = r#""encoding": "base64", "compression": "", "data": "AQAAAAIAAAABAAAAAQAAAAEAAAABAAAAAQAAAAMAAAA=""#;
    let chunks = format!(r#""chunks": [{{"x": 0, "y": 0, "width": 4, "height": 2, {TILES}}}]"#);
    for text in [
        json(),
        json().replace(TILESET, OLD_TILESET),
        json().replace(TILESET, r#""source": "t.tsj""#),
        json().replace(TILESET, r#""source": ".\\t.tsj""#),
        json().replace(GATE, r#""template": "gate.tj""#),
        json().replace(TILES, base64),
        json().replace(TILES, &chunks).replace(r#""infinite": false"#, r#""infinite": true"#),
    ] {
        for saved in [Saved::Utf8, Saved::Marked, Saved::Utf16, Saved::Windows] {
            let files = BTreeMap::from([
                ("maps/map.tmx".into(), saved.bytes(&text)),
                ("maps/t.tsj".into(), saved.bytes(&format!(r#"{{"type": "tileset", {TILESET}}}"#))),
                ("maps/gate.tj".into(), saved.bytes(&format!(r#"{{"type": "template", "object": {{{GATE}}}}}"#))),
            ]);
            let loaded = load_by(Reader::LATEST, &files).unwrap_or_else(|error| panic!("{error}\n{text}"));
            assert_eq!((&loaded.map, &loaded.ids), (&expected.map, &expected.ids), "{text}");
        }
    }
}

#[test]
fn errors_name_the_cause_and_no_line_of_the_translation() {
    for (text, words) in [
        (json()[..200].to_owned(), "maps/map.tmx: the file is damaged or truncated (EOF while parsing"),
        (
            json().replace("1, 1, 1, 3", "1, 1, 1"),
            "maps/map.tmx, layer \"\": the tile data cannot be decoded (expected 8",
        ),
        (r#"{"type": "tileset"}"#.to_owned(), "has root element <tileset>, expected <map>"),
        (r#"{"name": "my-package"}"#.to_owned(), "<map> needs a number in tilewidth"),
    ] {
        let error = text_by(Reader::LATEST, &text).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}
