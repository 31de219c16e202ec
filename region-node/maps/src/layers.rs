//! Flattens a map's groups into lists of layers.

use roxmltree::Node;

use crate::fault::Lack;
use crate::files::Source;
use crate::marks::Mark;
use crate::reader::Reading;
use crate::side_view::is_one_way;
use crate::values::{finite, properties};

/// How deep groups may be nested.
pub(crate) const NESTED_MAX: u32 = 50;

/// A layer, with what it inherits from its groups.
#[derive(Clone, Copy)]
pub(crate) struct Layer<'a> {
    pub(crate) node: Node<'a, 'a>,
    pub(crate) name: &'a str,
    /// Its offset to the east and south, in pixels.
    pub(crate) shift_px: [f64; 2],
    /// Applies to everything on it.
    pub(crate) mark: Option<Mark>,
    /// Only a side view sets it.
    pub(crate) is_one_way: bool,
    /// False if the game's layer of cells replaces the walls of its tiles.
    pub(crate) makes_walls: bool,
    /// Whether the classes of its tiles stay out of the map's.
    pub(crate) is_secret: bool,
}

/// The tile and object layers, in the order in which they are drawn.
#[derive(Default)]
pub(crate) struct Layers<'a> {
    pub(crate) tiles: Vec<Layer<'a>>,
    pub(crate) objects: Vec<Layer<'a>>,
}

impl<'a> Layers<'a> {
    pub(crate) fn of(map: Source<'a>, reading: &mut Reading<'_>) -> Self {
        let mut layers = Self::default();
        let root = Layer {
            node: map.root,
            name: "",
            shift_px: [0.0; 2],
            mark: None,
            is_one_way: false,
            makes_walls: true,
            is_secret: false,
        };
        layers.gather(map, &root, 0, reading);
        layers
    }

    fn gather(&mut self, map: Source<'a>, group: &Layer<'a>, depth: u32, reading: &mut Reading<'_>) {
        for node in group.node.children() {
            let Reading { faults, marks, side_view, .. } = reading;
            let kind = node.tag_name().name();
            if kind == "imagelayer" {
                marks.ignore(node);
            }
            if !["layer", "objectgroup", "group"].contains(&kind) {
                continue;
            }
            let name = node.attribute("name").unwrap_or_default();
            let mut report = |lack| faults.add(|| map.fault(node, Some(name), lack));
            let shift = ["offsetx", "offsety"].map(|side| finite(node, side).map_err(&mut report).unwrap_or(0.0));
            let shift_px = [group.shift_px[0] + shift[0], group.shift_px[1] + shift[1]];
            let own = marks.of(node, || "the layer".to_owned()).map_err(&mut report).unwrap_or(None);
            let mark = Mark::first_certain([own, marks.of_layer_name(node), group.mark]);
            let is_one_way = group.is_one_way || side_view.is_some() && is_one_way(&properties(node));
            let layer = Layer { node, name, shift_px, mark, is_one_way, makes_walls: true, is_secret: false };
            match kind {
                "group" if depth == NESTED_MAX => report(Lack::Nested(NESTED_MAX)),
                "group" => self.gather(map, &layer, depth + 1, reading),
                "layer" => self.tiles.push(layer),
                _ => self.objects.push(layer),
            }
        }
    }
}

impl Layer<'_> {
    /// The mark of a tile on this layer. The layer's own mark overrides the tile's, unless it is only a guess.
    pub(crate) fn mark_of(&self, tile: Option<Mark>) -> Option<Mark> {
        Mark::first_certain([self.mark, tile].map(|mark| mark.filter(|mark| *mark != Mark::Neutral)))
    }
}
