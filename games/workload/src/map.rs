//! Generates a Tiled map of any size with the same density: a shrub in every square of 8 m, and walls between them.

use marchland::{Content, Pcg};

const TILE_PIXELS: u32 = 16;
/// The side of a square, in tiles of 2 m.
const SQUARE: u32 = 4;
const WALL_ONE_IN: u32 = 3;
const SPAWN_ONE_IN: usize = 13;

pub(crate) fn generate(path: &'static str, width: u32, height: u32) -> Content {
    let squares = Vec::from_iter((0..height / SQUARE).flat_map(|y| (0..width / SQUARE).map(move |x| (x, y))));
    let mut random = Pcg::new(1, 1);
    let mut tiles = vec!["1"; (width * height) as usize];
    for (x, y) in &squares {
        // Along its north or its west side. It leaves a gap, so nothing is enclosed.
        let stride = match random.below(2 * WALL_ONE_IN) {
            0 => 1,
            1 => width,
            _ => continue,
        };
        (0..SQUARE - 1).for_each(|step| tiles[((y * width + x) * SQUARE + step * stride) as usize] = "2");
    }
    let points = |first_id: usize, one_in: usize| {
        String::from_iter((first_id..).zip(&squares).step_by(one_in).map(|(id, &(x, y))| {
            let [x, y] = [x, y].map(|square| (square * SQUARE + SQUARE / 2) * TILE_PIXELS + TILE_PIXELS / 2);
            format!(r#"<object id="{id}" x="{x}" y="{y}"><point/></object>"#)
        }))
    };
    let size = format!(r#"width="{width}" height="{height}""#);
    let tile_size = format!(r#"tilewidth="{TILE_PIXELS}" tileheight="{TILE_PIXELS}""#);
    let text = format!(
        r#"<map version="1.10" orientation="orthogonal" {size} {tile_size} infinite="0">
             <properties><property name="tile_m" type="float" value="2"/></properties>
             <tileset firstgid="1" name="ground" {tile_size} tilecount="2" columns="0">
               <tile id="0"><properties><property name="solid" type="bool" value="false"/></properties></tile>
               <tile id="1"><properties><property name="solid" type="bool" value="true"/></properties></tile>
             </tileset>
             <layer id="1" name="ground" {size}><data encoding="csv">{}</data></layer>
             <objectgroup id="2" name="shrubs">{}</objectgroup>
             <objectgroup id="3" name="spawn">{}</objectgroup>
           </map>"#,
        tiles.join(","),
        points(1, 1),
        points(1 + squares.len(), SPAWN_ONE_IN),
    );
    // Content is normally compiled in. A process serves one world, so little is leaked.
    Content { path, bytes: text.into_bytes().leak() }
}
