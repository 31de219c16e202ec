//! A ground in the form that clients predict movement against.

use std::io::Read;

use flate2::Compression;
use flate2::bufread::ZlibEncoder;
use marchland_proto::client::Walls;
use marchland_region_core::Ground;
use marchland_types::limits::WALLS_MAX_BYTES;

/// The ground's tiles. A ground without tiles is one free tile, if it is a square at the origin, so that its edge is
/// still predicted. The result is empty if the ground cannot be described. If `solid` exceeds [`WALLS_MAX_BYTES`], it
/// is incomplete, and edges do not send it.
pub(crate) fn of(ground: &impl Ground) -> Walls {
    if let Some(level) = ground.level() {
        return Walls { level_id: level.id(), level: level.file().clone(), ..Walls::default() };
    }
    let Some(tiles) = ground.tiles() else {
        return match ground.bounds() {
            [[0.0, 0.0], [east, south]] if east == south => packed([1, 1], east, [1, 1], &[0]),
            _ => Walls::default(),
        };
    };
    let mut bits = vec![0; tiles.solid().len().div_ceil(8)];
    for (index, solid) in tiles.solid().iter().enumerate() {
        bits[index / 8] |= u8::from(*solid) << (index % 8);
    }
    let walls = packed(tiles.size(), tiles.tile_m(), tiles.copies(), &bits);
    match tiles.first() {
        [0, 0] => walls,
        [first_column, first_row] => Walls { first_column, first_row, shifted_width: walls.width, width: 0, ..walls },
    }
}

fn packed([width, height]: [u32; 2], tile_m: f32, [columns, rows]: [u32; 2], bits: &[u8]) -> Walls {
    let mut solid = Vec::new();
    let mut encoder = ZlibEncoder::new(bits, Compression::default()).take(WALLS_MAX_BYTES as u64 + 1);
    if encoder.read_to_end(&mut solid).expect("compressing a slice cannot fail") > WALLS_MAX_BYTES {
        tracing::warn!("the map's walls exceed {WALLS_MAX_BYTES} bytes when compressed; clients cannot predict them");
    }
    Walls { width, height, tile_m, columns, rows, solid: solid.into(), ..Walls::default() }
}

#[cfg(test)]
mod tests {
    use flate2::bufread::ZlibDecoder;
    use marchland_region_core::{OpenGround, TileGround};
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn bits(walls: &Walls) -> Vec<u8> {
        let mut bits = Vec::new();
        ZlibDecoder::new(&walls.solid[..]).read_to_end(&mut bits).unwrap();
        bits
    }

    #[test]
    fn one_copy_of_a_repeated_map_is_sent_with_its_rim() {
        let tiles = TileGround::new(3, 2.0, "#.#..#.##".bytes().map(|tile| tile == b'#').collect()).unwrap();
        let walls = of(&tiles.repeated(2, 3).unwrap());
        assert_eq!((walls.width, walls.height, walls.tile_m, walls.columns, walls.rows), (3, 3, 2.0, 2, 3));
        assert_eq!(bits(&walls), [0b1010_0101, 1]);
    }

    #[test]
    fn older_clients_get_no_walls_of_a_map_that_has_grown_west() {
        let walls = of(&TileGround::new(2, 1.0, vec![true, false]).unwrap().starting_at([-1, 0]));
        assert_eq!((walls.width, walls.shifted_width, walls.first_column, bits(&walls)), (0, 2, -1, vec![1]));
    }

    #[test]
    fn open_ground_is_one_free_tile() {
        let walls = of(&OpenGround::new(500.0));
        assert_eq!((walls.width, walls.height, walls.tile_m, bits(&walls)), (1, 1, 500.0, vec![0]));
    }

    #[test]
    fn walls_that_do_not_fit_a_message_are_recognised_by_their_size() {
        let mut random = SmallRng::seed_from_u64(1);
        let noise = (0..1100 * 1100).map(|_| random.random_bool(0.5)).collect();
        assert_eq!(of(&TileGround::new(1100, 1.0, noise).unwrap()).solid.len(), WALLS_MAX_BYTES + 1);
    }
}
