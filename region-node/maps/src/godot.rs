//! The `TileMapLayer`s in a map that Godot's addon has exported.
//!
//! The export merges a scene's walls into one Tiled layer and some objects. It then adds a `<tilemaplayer>` for each
//! name of a `TileMapLayer`, and one without a name for all other walls. Only a game that asks for tiles reads these.
//!
//! ```xml
//! <tilemaplayer name="Rocks" x="3" y="0" width="8" height="2">
//!  <tile tileset="land" id="5" type="Granite"><properties>…</properties></tile>
//!  <data encoding="base64" compression="zlib">…</data>
//! </tilemaplayer>
//! ```
//!
//! A cell's number is twice the position of its `<tile>`, counted from 1, plus 1 if the layer makes a wall there.

use roxmltree::Node;

use crate::cells::Cells;
use crate::data;
use crate::fault::Lack;
use crate::ground::{Area, TILES_MAX_MILLIONS};
use crate::tiles::{Collector, Tile, Wanted};
use crate::values::{class, needed, properties};

/// The exported layers of one map.
pub(crate) struct Exported<'a>(Vec<(Node<'a, 'a>, Area)>);

/// The layers' elements. A map that was drawn in Tiled has none.
pub(crate) fn elements<'a>(map: Node<'a, 'a>) -> impl Iterator<Item = Node<'a, 'a>> {
    map.children().filter(|child| child.has_tag_name("tilemaplayer"))
}

impl<'a> Exported<'a> {
    pub(crate) fn read(map: Node<'a, 'a>) -> Result<Self, Lack> {
        let layers: Vec<_> = elements(map).map(|node| Ok((node, Area::of(node)?))).collect::<Result<_, Lack>>()?;
        let tiles = layers.iter().fold(0_u64, |sum, (_, area)| sum.saturating_add(area.tiles()));
        if tiles > TILES_MAX_MILLIONS * 1_000_000 {
            return Err(Lack::TooManyTiles(TILES_MAX_MILLIONS));
        }
        Ok(Self(layers))
    }

    pub(crate) fn collect(&self, wanted: &Wanted<'_>, into: &mut Collector) -> Result<(), Lack> {
        for (node, area) in &self.0 {
            if !node.attribute("name").is_some_and(|name| wanted.is(name)) {
                continue;
            }
            let tiles = Vec::from_iter(node.children().filter(|child| child.has_tag_name("tile")));
            // A tile is there once as a wall, and once as none.
            let mut numbers = vec![None; 2 * tiles.len()];
            for (at, cell) in area.cells().zip(cells(*node, *area)?) {
                let Some(index) = (cell as usize).checked_sub(2) else { continue };
                let Some(known) = numbers.get_mut(index) else {
                    return Err(Lack::Data(format!("there is no tile {}", cell / 2)));
                };
                let number = match known {
                    Some(number) => *number,
                    None => *known.insert(into.add(tile(tiles[index / 2], is_wall(cell))?)?),
                };
                into.set(at, number);
            }
        }
        Ok(())
    }

    /// For each cell of the map, false if it has walls and the game replaces all of them.
    pub(crate) fn permanent_walls(&self, wanted: &[Wanted<'_>], ground: &Cells) -> Result<Vec<bool>, Lack> {
        let mut stays = vec![None; ground.cells.len()];
        for (node, area) in &self.0 {
            let is_replaced = node.attribute("name").is_some_and(|name| Wanted::replaces(wanted, name));
            for (at, cell) in area.cells().zip(cells(*node, *area)?) {
                if is_wall(cell)
                    && let Some(index) = ground.index(at)
                {
                    *stays[index].get_or_insert(false) |= !is_replaced;
                }
            }
        }
        Ok(stays.into_iter().map(|stays| stays.unwrap_or(true)).collect())
    }
}

fn cells(layer: Node<'_, '_>, area: Area) -> Result<Vec<u32>, Lack> {
    match layer.children().find(|child| child.has_tag_name("data")) {
        Some(data) => data::read(data, data, area.tiles() as usize),
        None => Ok(Vec::new()),
    }
}

fn is_wall(cell: u32) -> bool {
    cell & 1 == 1
}

fn tile(node: Node<'_, '_>, solid: bool) -> Result<Tile, Lack> {
    Ok(Tile {
        tileset: node.attribute("tileset").unwrap_or_default().to_owned(),
        id: needed(node, "id")?,
        class: class(node).unwrap_or_default().to_owned(),
        solid,
        properties: properties(node),
    })
}
