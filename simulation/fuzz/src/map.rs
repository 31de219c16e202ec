//! Maps that were drawn in Tiled, and the tilesets that they name. The seeds are tiny, so that most mutations hit
//! their structure and not a row of tiles.

use std::path::Path;

use marchland_maps::TiledMap;

const TILES: &str = r#"<tileset><tile id="0"/><tile id="1" type="rock">
<properties><property name="solid" type="bool" value="true"/>
</properties></tile></tileset>"#;
const NAMED_TILES: &str = r#"<tileset firstgid="1" source="t.tsx"/>"#;
const OWN_TILES: &str = r#"<tileset firstgid="1" tilecount="2"><image/></tileset>"#;
/// Two tiles, in every way in which Tiled stores them.
const DATA: [&str; 6] = [
    r#"<data encoding="csv">1,2</data>"#,
    r#"<data><tile gid="1"/><tile gid="2147483650"/></data>"#,
    r#"<data encoding="base64">AQAAAAIAAAA=</data>"#,
    r#"<data encoding="base64" compression="zlib">eJxjZGBgYAJiAAAYAAQ=</data>"#,
    r#"<data encoding="base64" compression="gzip">H4sIAAAAAAACA2NkYGBgAmIAfBeBAwgAAAA=</data>"#,
    r#"<data encoding="base64" compression="zstd">KLUv/SAIQQAAAQAAAAIAAAA=</data>"#,
];
const CHUNKS: &str = r#"<data encoding="csv"><chunk x="-2" y="0" width="2" height="1">1,2</chunk></data>"#;
const OBJECTS: &str = r#"<group offsetx="1"><objectgroup name="a">
<object x="1" y="2" width="2" height="2" rotation="9"/></objectgroup></group>"#;
const JSON: &str = r#"{"width":2,"height":1,"tilewidth":8,"tileheight":8,
"tilesets":[{"firstgid":1,"source":"t.tsx"}],
"layers":[{"width":2,"height":1,"data":[1,1]},{"type":"objectgroup","name":"walls","objects":[{"width":3,"height":2,
"ellipse":true},{"rotation":9,"polygon":[{"x":1,"y":2},{"x":2,"y":7},{"x":0,"y":3}]},{"gid":2,"x":0,"y":8}]}]}"#;

fn map(infinite: u8, before: &str, data: &str) -> String {
    format!(
        r#"<map orientation="orthogonal" width="2" height="1" tilewidth="8"
tileheight="8" infinite="{infinite}">{before}
<properties><property name="tile_m" value="2"/></properties>
<layer width="2" height="1" offsetx="0">{data}</layer></map>"#
    )
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let others =
        [map(1, OWN_TILES, CHUNKS), map(0, &[NAMED_TILES, OBJECTS].concat(), DATA[0]), TILES.into(), JSON.into()];
    let side_view = JSON.replacen('{', r#"{"properties":[{"name":"movement","value":"side_view"}],"#, 1);
    let texts = DATA.map(|data| map(0, OWN_TILES, data)).into_iter().chain(others).chain([side_view]);
    let utf16 = format!("\u{feff}{}", map(0, OWN_TILES, DATA[0])).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let seeds: Vec<_> = texts.map(String::into_bytes).chain([utf16]).collect();
    seeds.iter().for_each(|seed| load(seed).expect("a good map"));
    seeds
}

pub(crate) fn run(data: &[u8]) {
    // The operator who starts the server reads the error, so it must not be empty.
    assert_ne!(load(data), Err(String::new()));
}

/// Loads the bytes as the tiles of a good map, or as a map with good tiles.
fn load(data: &[u8]) -> Result<(), String> {
    let is_tileset = data.starts_with(b"<tileset");
    let mut read = |path: &Path| {
        std::io::Result::Ok(match (path == Path::new("map.tmx"), is_tileset) {
            (true, true) => map(0, NAMED_TILES, DATA[0]).into_bytes(),
            (false, false) => TILES.into(),
            _ => data.to_vec(),
        })
    };
    TiledMap::load_with("map.tmx", &[], &mut read).map(drop).map_err(|error| error.to_string())
}
