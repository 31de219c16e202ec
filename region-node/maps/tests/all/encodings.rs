//! The same drawing is the same map, however it was saved.

use marchland_maps::Reader;
use proptest::prelude::*;

use crate::writer::{BRIDGE, Drawn, FLOWER, Format, GRASS, Saved, WATER, Way, draw, load_by, load_text};

const FLAGS: [u32; 4] = [0, 0x8000_0000, 0x4000_0000, 0xe000_0000];

fn ways() -> impl Strategy<Value = Way> {
    let infinite = prop::option::of((4u32..20, [-70i32..70, -70i32..70]));
    let choice = (prop::sample::select(&Format::ALL[..]), prop::sample::select(&Saved::ALL[..]));
    (choice, infinite, prop::option::of(-40i32..40), any::<bool>())
        .prop_map(|((format, saved), infinite, group, external)| Way { format, saved, infinite, group, external })
}

/// Grass everywhere, and on it a layer with anything, flipped and turned.
fn drawings() -> impl Strategy<Value = Drawn> {
    let tile = (prop::sample::select(&[0, GRASS, WATER, BRIDGE, FLOWER][..]), prop::sample::select(&FLAGS[..]));
    (1u32..24, 1usize..24).prop_flat_map(move |(width, depth)| {
        let count = width as usize * depth;
        prop::collection::vec(tile.clone(), count).prop_map(move |tiles| {
            let mut above: Vec<u32> =
                tiles.into_iter().map(|(tile, flags)| if tile == 0 { 0 } else { tile | flags }).collect();
            above[count - 1] = GRASS;
            let spawn = [width as i32 - 1, depth as i32 - 1];
            Drawn { width, layers: vec![vec![GRASS; count], above], spawn }
        })
    })
}

proptest! {
    #[test]
    fn a_drawing_is_the_same_map_however_it_is_saved(drawn in drawings(), ways in prop::collection::vec(ways(), 4)) {
        let plain = drawn.load(Way::PLAIN).unwrap();
        prop_assert_eq!(plain.ground.size()[0], drawn.width);
        let solid = drawn.layers[1].iter().map(|tile| tile & 0xfff_ffff == WATER);
        for (index, solid) in solid.enumerate() {
            let (x, z) = (index as u32 % drawn.width, index as u32 / drawn.width);
            prop_assert_eq!(plain.ground.is_solid(x as i32, z as i32), solid);
        }
        for way in ways {
            prop_assert_eq!(drawn.load(way), Ok(plain.clone()), "{:?}", way);
            let latest = load_by(Reader::LATEST, &drawn.files(way)).map(|loaded| loaded.map);
            prop_assert_eq!(latest, Ok(plain.clone()), "{:?}", way);
        }
    }
}

/// What `zstd -19` makes of 64 × 64 tiles, checksum and all. Other tests read what our own encoder writes, which
/// compresses less.
const BY_ZSTD: &str = "KLUv/QRo7QQARhYailISERESIBYAFwAXAM/pYrw+D3Zw8fI7XbwOPm6nk9/DyycnHxcPp4PPr7xuv8/B6WGc\
    kNfv4OHDBocf3eb1cfqJg9vJw71O6HN7+Xg4sNdLdXo5OPl8/C5u9Hq4Xfw+PicFvC4+LwMUKIAt1w0QpsX/\
    /3+9G/10YEGxvVB9N+oHfDvKalE9ZYTKlM+qSvZSeX9U/5cx+gQpA3ABy1w=";

#[test]
fn what_zstd_itself_compresses_is_read() {
    let tiles: Vec<u32> = (0..64).flat_map(|y| (0..64).map(move |x| 1 + (x * 7 + y * 13 + x * y) % 11)).collect();
    let csv = tiles.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    let map = |data: &str| {
        let text = draw(&[&["."]]).text().replace("width=\"1\" height=\"1\"", "width=\"64\" height=\"64\"");
        load_text(
            &text.replace("tilecount=\"4\"", "tilecount=\"11\"").replace(" encoding=\"csv\">1<", &format!(" {data}<")),
        )
    };
    let packed = map(&format!("encoding=\"base64\" compression=\"zstd\">{BY_ZSTD}"));
    assert_eq!(packed.as_ref().unwrap().ground.size(), [64, 64]);
    assert_eq!(packed, map(&format!("encoding=\"csv\">{csv}")));
    let damaged = BY_ZSTD.replace("ABy1w=", "ABz1w=");
    let error = map(&format!("encoding=\"base64\" compression=\"zstd\">{damaged}")).unwrap_err().to_string();
    assert!(error.contains("the checksum is wrong"), "{error}");
}
