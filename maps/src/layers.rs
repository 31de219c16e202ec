//! The layers of a map, out of their groups.

use roxmltree::Node;

use crate::fault::{Faults, Lack};
use crate::files::Source;
use crate::values::{finite, solid};

/// Groups within each other.
const NESTED_MAX: u32 = 50;

/// A layer, with what it has from the groups that it is in.
pub(crate) struct Layer<'a> {
    pub(crate) node: Node<'a, 'a>,
    pub(crate) name: String,
    /// By how much it is shifted eastward and southward, in pixels.
    pub(crate) shift_px: [f64; 2],
    /// Whether all of its tiles are solid, or none: what it says counts before what they say.
    pub(crate) solid: Option<bool>,
}

/// Layers that hold something a walker could meet, in the order in which they are drawn. Images are not among them.
#[derive(Default)]
pub(crate) struct Layers<'a> {
    pub(crate) tiles: Vec<Layer<'a>>,
    pub(crate) objects: Vec<Layer<'a>>,
}

impl<'a> Layers<'a> {
    pub(crate) fn of(map: Source<'a>, faults: &mut Faults) -> Self {
        let mut layers = Self::default();
        layers.gather(map, map.root, ([0.0; 2], None, 0), faults);
        layers
    }

    /// What is in a group that is shifted, solid and nested so far.
    fn gather(
        &mut self,
        map: Source<'a>,
        group: Node<'a, 'a>,
        above: ([f64; 2], Option<bool>, u32),
        faults: &mut Faults,
    ) {
        for node in
            group.children().filter(|child| ["layer", "objectgroup", "group"].contains(&child.tag_name().name()))
        {
            let name = node.attribute("name").unwrap_or_default().to_owned();
            let mut told = |lack| faults.add(|| map.fault(node, Some(&name), lack));
            let shift = ["offsetx", "offsety"].map(|side| finite(node, side).map_err(&mut told).unwrap_or(0.0));
            let shift_px = [above.0[0] + shift[0], above.0[1] + shift[1]];
            let solid = solid(node, || "the layer".to_owned()).map_err(&mut told).unwrap_or(None).or(above.1);
            match node.tag_name().name() {
                "group" if above.2 == NESTED_MAX => told(Lack::Nested(NESTED_MAX)),
                "group" => self.gather(map, node, (shift_px, solid, above.2 + 1), faults),
                "layer" => self.tiles.push(Layer { node, name, shift_px, solid }),
                _ => self.objects.push(Layer { node, name, shift_px, solid }),
            }
        }
    }
}
