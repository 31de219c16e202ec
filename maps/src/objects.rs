//! Objects: where something is, or begins.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use roxmltree::Node;

use crate::fault::{Faults, Lack};
use crate::files::{Files, Source, parse};
use crate::layers::Layer;
use crate::tileset::{Classes, Tilesets};
use crate::values::{class, finite, number, properties};

/// An object, before its place is known in metres.
pub(crate) struct Placed<'a> {
    pub(crate) node: Node<'a, 'a>,
    pub(crate) layer: String,
    pub(crate) look: Look,
    /// Its middle (east, south), in pixels from the corner of tile 0, 0.
    pub(crate) at_px: [f64; 2],
}

/// What an object has of itself, or else from its template.
#[derive(Clone, Default)]
pub(crate) struct Look {
    pub(crate) name: Option<String>,
    pub(crate) class: Option<String>,
    pub(crate) properties: BTreeMap<String, String>,
    size_px: Option<[f64; 2]>,
    turned_degrees: Option<f64>,
    /// Which part of it, from 0 to 1, its place names.
    anchor: Option<[f64; 2]>,
}

impl Look {
    fn read(node: Node<'_, '_>, tilesets: &Tilesets) -> Result<Self, Lack> {
        let tile = number(node, "gid")?.map(|gid: u32| tilesets.object(gid));
        let own = node.has_attribute("width") || node.has_attribute("height");
        Ok(Self {
            name: node.attribute("name").map(str::to_owned),
            class: class(node).map(str::to_owned),
            properties: properties(node),
            size_px: if own {
                Some([finite(node, "width")?, finite(node, "height")?])
            } else {
                tile.map(|(size, _)| size)
            },
            turned_degrees: node.has_attribute("rotation").then(|| finite(node, "rotation")).transpose()?,
            anchor: tile.map(|(_, anchor)| anchor),
        })
    }

    fn or(mut self, template: Self) -> Self {
        for (name, value) in template.properties {
            self.properties.entry(name).or_insert(value);
        }
        Self {
            name: self.name.or(template.name),
            class: self.class.or(template.class),
            properties: self.properties,
            size_px: self.size_px.or(template.size_px),
            turned_degrees: self.turned_degrees.or(template.turned_degrees),
            anchor: self.anchor.or(template.anchor),
        }
    }

    /// From an object's place to its middle, in pixels.
    fn middle(&self) -> [f64; 2] {
        let (size, anchor) = (self.size_px.unwrap_or_default(), self.anchor.unwrap_or_default());
        let [east, south] = [0, 1].map(|axis: usize| (0.5 - anchor[axis]) * size[axis]);
        match self.turned_degrees {
            None | Some(0.0) => [east, south],
            // Not the processor's own, so that every replica gets the same bits.
            Some(degrees) => {
                let (sine, cosine) = libm::sincos(degrees.to_radians());
                [east * cosine - south * sine, east * sine + south * cosine]
            }
        }
    }
}

/// Reads objects, and the templates that they are made from.
pub(crate) struct Objects<'a, 'b, 'f> {
    pub(crate) map: Source<'a>,
    pub(crate) tilesets: &'b Tilesets,
    pub(crate) files: &'b mut Files<'f>,
    pub(crate) faults: &'b mut Faults,
    pub(crate) templates: BTreeMap<PathBuf, Look>,
}

impl<'a> Objects<'a, '_, '_> {
    pub(crate) fn read(mut self, layers: &[Layer<'a>]) -> Vec<Placed<'a>> {
        let mut all = Vec::new();
        for layer in layers {
            for node in layer.node.children().filter(|child| child.has_tag_name("object")) {
                match self.object(node, layer) {
                    Ok(placed) => all.push(placed),
                    Err(lack) => self.faults.add(|| self.map.fault(node, Some(&layer.name), lack)),
                }
            }
        }
        all
    }

    fn object(&mut self, node: Node<'a, 'a>, layer: &Layer<'a>) -> Result<Placed<'a>, Lack> {
        let own = Look::read(node, self.tilesets)?;
        let look = match node.attribute("template") {
            Some(template) => own.or(self.template(template)),
            None => own,
        };
        let (place, middle) = ([finite(node, "x")?, finite(node, "y")?], look.middle());
        let at_px = [0, 1].map(|axis: usize| place[axis] + middle[axis] + layer.shift_px[axis]);
        Ok(Placed { node, layer: layer.name.clone(), look, at_px })
    }

    /// A template that cannot be read is told once, and gives nothing.
    fn template(&mut self, source: &str) -> Look {
        let path = self.map.path.parent().unwrap_or(Path::new("")).join(source);
        if let Some(known) = self.templates.get(&path) {
            return known.clone();
        }
        let look = self.read_template(&path).unwrap_or_else(|lack| {
            self.faults.file(&path, lack);
            Look::default()
        });
        self.templates.insert(path, look.clone());
        look
    }

    fn read_template(&mut self, path: &Path) -> Result<Look, Lack> {
        let text = self.files.text(path)?;
        let document = parse(&text)?;
        let file = Source::new(path, &document, "template")?;
        let tilesets = Tilesets::read(file, self.files, &mut Classes::default(), self.faults);
        let object = file.root.children().find(|child| child.has_tag_name("object"));
        object.map_or_else(|| Ok(Look::default()), |object| Look::read(object, &tilesets))
    }
}
