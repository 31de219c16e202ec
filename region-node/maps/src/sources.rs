//! Gives a game the tile layers that it asks for, and takes the walls that it replaces out of the ground.
//!
//! A rock that players can dig must not also be a wall of the map, or the wall would stay when the rock is gone.

use roxmltree::Node;

use crate::cells::Cells;
use crate::fault::Lack;
use crate::godot::{self, Exported};
use crate::ground::Drawing;
use crate::layers::Layer;
use crate::shapes::Raster;
use crate::tiles::{Collector, TileLayer, Wanted};

#[derive(Default)]
pub(crate) struct Sources {
    pub(crate) layers: Vec<TileLayer>,
    /// Whether each cell is still solid. `None` if the game replaces no walls.
    pub(crate) permanent_walls: Option<Vec<bool>>,
}

fn is_from_godot(map: Node<'_, '_>) -> bool {
    godot::elements(map).next().is_some()
}

/// The names of the tile layers, as their designer sees them.
pub(crate) fn names(map: Node<'_, '_>, layers: &[Layer<'_>]) -> Vec<String> {
    if is_from_godot(map) {
        godot::elements(map).filter_map(|node| node.attribute("name")).map(str::to_owned).collect()
    } else {
        layers.iter().map(|layer| layer.name.to_owned()).collect()
    }
}

impl Sources {
    /// `drawn` is the map with all walls, and `first` is its first cell. `finish` adds the walls that are no tiles.
    pub(crate) fn read<'a>(
        drawing: &mut Drawing<'a, '_, '_>,
        layers: &[Layer<'a>],
        wanted: &[Wanted<'_>],
        drawn: &Cells,
        first: [i32; 2],
        finish: impl FnOnce(&mut Drawing<'_, '_, '_>, Cells) -> Option<Cells>,
    ) -> Result<Self, Lack> {
        if drawing.reading.marks.is_first_reader {
            return Err(Lack::TilesInFirstReader);
        }
        let map = drawing.map.root;
        let exported = is_from_godot(map).then(|| Exported::read(map)).transpose()?;
        let names = names(map, layers);
        let mut sources = Self::default();
        for wanted in wanted.iter().filter(|wanted| names.iter().any(|name| wanted.is(name))) {
            let mut tiles = Collector::new(drawn);
            if let Some(exported) = &exported {
                exported.collect(wanted, &mut tiles)?;
            } else {
                for layer in layers.iter().filter(|layer| wanted.is(layer.name)) {
                    drawing.collect(layer, &mut tiles)?;
                }
            }
            sources.layers.push(tiles.finish(wanted.layer, first));
        }
        if names.iter().any(|name| Wanted::replaces(wanted, name)) {
            let walls = match &exported {
                Some(exported) => exported.permanent_walls(wanted, drawn)?,
                None => draw_again(drawing, layers, wanted, finish),
            };
            // With fewer walls, a guess can become a wall, or the empty cells stop being the floor.
            let both = drawn.cells.iter().zip(walls).map(|(cell, is_wall)| cell.is_solid() && is_wall);
            sources.permanent_walls = Some(both.collect());
        }
        Ok(sources)
    }
}

/// The solid cells without the walls that the game replaces. Nothing after a fault, which is then recorded.
fn draw_again<'a>(
    drawing: &mut Drawing<'a, '_, '_>,
    layers: &[Layer<'a>],
    wanted: &[Wanted<'_>],
    finish: impl FnOnce(&mut Drawing<'_, '_, '_>, Cells) -> Option<Cells>,
) -> Vec<bool> {
    let unmarked = |layer: &Layer<'a>| Layer { makes_walls: !Wanted::replaces(wanted, layer.name), ..*layer };
    // The report describes the map as it was drawn.
    let warnings = std::mem::take(&mut drawing.reading.marks.warnings);
    drawing.reading.raster = Raster::default();
    let cells = drawing.draw(&Vec::from_iter(layers.iter().map(unmarked))).and_then(|cells| finish(drawing, cells));
    drawing.reading.marks.warnings = warnings;
    cells.iter().flat_map(|cells| &cells.cells).map(|cell| cell.is_solid()).collect()
}
