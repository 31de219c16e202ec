//! Objects, with what they inherit from their templates and tiles.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use roxmltree::Node;

use crate::fault::Lack;
use crate::files::Source;
use crate::layers::Layer;
use crate::marks::{Mark, Marks};
use crate::reader::Reading;
use crate::report::{Marking, Warning};
use crate::shapes::{Form, Outline, Point, Shape, rotated};
use crate::tileset::{Classes, Tile, Tilesets, flipped};
use crate::values::{class, finite, number, properties, shortened};

/// Text that all objects of a map may inherit, in bytes. Every object gets its own copy.
const INHERITED_MAX_BYTES: usize = 64 << 20;
/// What a property takes besides its text, in bytes.
const PROPERTY_BYTES: usize = 64;

/// An object, before its position is known in metres.
pub(crate) struct Placed<'a> {
    pub(crate) node: Node<'a, 'a>,
    pub(crate) layer: &'a Layer<'a>,
    pub(crate) look: Look,
    /// The position that Tiled stores, in pixels from the corner of tile 0, 0.
    origin_px: Point,
}

/// The part of an object that a template can provide.
#[derive(Clone, Default)]
pub(crate) struct Look {
    pub(crate) name: Option<String>,
    pub(crate) class: Option<String>,
    pub(crate) properties: BTreeMap<String, String>,
    mark: Option<Mark>,
    form: Option<Form>,
    size_px: Option<Point>,
    turned_degrees: Option<f64>,
    /// Its tile, and that tile's number with the flips.
    tile: Option<(Rc<Tile>, u32)>,
}

impl Look {
    fn read(node: Node<'_, '_>, tilesets: &Tilesets, marks: &mut Marks) -> Result<Self, Lack> {
        let tile = number(node, "gid")?.map(|gid: u32| (tilesets.of_object(gid), gid));
        let has_size = node.has_attribute("width") || node.has_attribute("height");
        let size_px = has_size.then(|| Ok::<_, Lack>([finite(node, "width")?, finite(node, "height")?])).transpose()?;
        let mut look = Self {
            name: node.attribute("name").map(str::to_owned),
            class: class(node).map(str::to_owned),
            properties: properties(node),
            size_px: size_px.or(tile.as_ref().map(|(tile, _)| tile.size_px)),
            turned_degrees: node.has_attribute("rotation").then(|| finite(node, "rotation")).transpose()?,
            tile,
            ..Self::default()
        };
        if !marks.is_first_reader {
            let own = marks.of(node, || format!("object {}", node.attribute("id").unwrap_or("?")))?;
            let named = node.attribute("name").and_then(|name| marks.of_object_name(name));
            look.mark = Mark::first_certain([own, named, class(node).and_then(|class| marks.of_class(class))]);
            look.form = Form::read(node)?;
            // Old versions of Tiled give a tile object the size 0.
            if let (Some([0.0, 0.0]), Some((tile, _))) = (size_px, &look.tile) {
                look.size_px = Some(tile.size_px);
            }
        }
        Ok(look)
    }

    /// Takes the class and properties that it does not set itself. Returns the bytes that were offered.
    fn inherit(&mut self, class: &Option<String>, properties: &BTreeMap<String, String>) -> usize {
        self.class = self.class.take().or_else(|| class.clone());
        let each = properties.iter().map(|(name, value)| {
            self.properties.entry(name.clone()).or_insert_with(|| value.clone());
            PROPERTY_BYTES + name.len() + value.len()
        });
        each.sum::<usize>() + class.as_ref().map_or(0, String::len)
    }

    /// Takes everything that it does not set itself from a template. Returns the bytes that were offered.
    fn fill_from(&mut self, template: &Self) -> usize {
        self.name = self.name.take().or_else(|| template.name.clone());
        self.mark = self.mark.or(template.mark);
        self.form = self.form.take().or_else(|| template.form.clone());
        self.size_px = self.size_px.or(template.size_px);
        self.turned_degrees = self.turned_degrees.or(template.turned_degrees);
        self.tile = self.tile.take().or_else(|| template.tile.clone());
        self.inherit(&template.class, &template.properties) + template.name.as_ref().map_or(0, String::len)
    }
}

impl Placed<'_> {
    /// From a point of the unit square that it is stretched over, to pixels from its stored position before rotation.
    fn stretched(&self, point: Point) -> Point {
        let size = self.look.size_px.unwrap_or_default();
        let anchor = self.look.tile.as_ref().map(|(tile, _)| tile.anchor).unwrap_or_default();
        [0, 1].map(|axis: usize| (point[axis] - anchor[axis]) * size[axis])
    }

    fn in_map(&self, point: Point) -> Point {
        let point = rotated(point, self.look.turned_degrees.unwrap_or(0.0));
        [0, 1].map(|axis: usize| self.origin_px[axis] + point[axis] + self.layer.shift_px[axis])
    }

    /// Its centre, in pixels from the corner of tile 0, 0.
    pub(crate) fn at_px(&self) -> Point {
        self.in_map(self.stretched([0.5; 2]))
    }

    pub(crate) fn shape(&self, m_per_px: Point) -> Shape {
        let Look { form, size_px, turned_degrees, .. } = &self.look;
        Shape {
            form: form.clone(),
            size_px: size_px.unwrap_or_default(),
            degrees: turned_degrees.unwrap_or(0.0),
            m_per_px,
        }
    }

    /// What it does to the cells under it, and its outlines in pixels. `None` if it leaves them as they are.
    pub(crate) fn walls(&self, marks: &mut Marks, is_one_way: bool) -> Option<(Mark, Vec<Outline>)> {
        let Look { mark, form, size_px, tile, .. } = &self.look;
        let own = &if is_one_way { Some(Mark::Wall(marks.wall(Marking::property("one_way")))) } else { *mark };
        let Some((tile, gid)) = tile else {
            let mark = Mark::first_certain([*own, self.layer.mark]).filter(|mark| *mark != Mark::Neutral)?;
            // A shape is invisible, so on a layer named "walls" it cannot be artwork.
            let (mark, outline) = match (mark, Outline::of(form.as_ref(), size_px.unwrap_or_default())) {
                (Mark::Wall(cause), Some(outline)) => (Mark::Wall(cause.certain()), outline),
                (mark, Some(outline)) => (mark, outline),
                (mark, None) if Some(mark) == *own => (mark, Outline::dot()),
                (mark, None) => {
                    if form.is_some() && mark != Mark::Floor {
                        marks.warnings.add(Warning::NotShapes { layer: shortened(self.layer.name) });
                    }
                    return None;
                }
            };
            return Some((mark, vec![outline.map(|point| self.in_map(point))]));
        };
        let shapes = tile.shapes.as_ref();
        let inherited = tile.mark.map(|mark| match mark {
            Mark::Wall(cause) if !cause.is_guess() => Mark::Wall(marks.wall(Marking::TileObjects)),
            Mark::Wall(_) | Mark::Floor | Mark::Neutral => mark,
        });
        let mark = Mark::first_certain([*own, self.layer.mark_of(inherited), shapes.map(|(_, mark)| *mark)]);
        let mark = mark.filter(|mark| *mark != Mark::Neutral)?;
        let place = |point| {
            let point = self.stretched(flipped(*gid, point));
            self.in_map([0, 1].map(|axis: usize| point[axis] + tile.offset_px[axis]))
        };
        let whole = Outline::of(None, [1.0; 2]);
        let outlines = shapes.filter(|_| mark != Mark::Floor).map_or(whole.as_slice(), |(shapes, _)| shapes);
        Some((mark, outlines.iter().map(|outline| outline.map(place)).collect()))
    }
}

/// Reads the objects of all layers.
pub(crate) fn read<'a>(
    map: Source<'a>,
    layers: &'a [Layer<'a>],
    tilesets: &Tilesets,
    reading: &mut Reading<'_>,
) -> Vec<Placed<'a>> {
    let (mut all, mut templates, mut inherited) = (Vec::new(), BTreeMap::<PathBuf, Look>::new(), 0);
    let objects = layers.iter().flat_map(|layer| layer.node.children().map(move |node| (layer, node)));
    for (layer, node) in objects.filter(|(_, node)| node.has_tag_name("object")) {
        let mut read = || {
            let mut look = Look::read(node, tilesets, &mut reading.marks)?;
            if let Some(source) = node.attribute("template") {
                let path = reading.path_of(source, map.path);
                inherited += look.fill_from(templates.entry(path).or_insert_with_key(|path| template(path, reading)));
            }
            if let Some((tile, _)) = look.tile.clone() {
                inherited += look.inherit(&tile.class_name, &tile.properties);
            }
            inherited += layer.name.len();
            Ok(Placed { node, layer, look, origin_px: [finite(node, "x")?, finite(node, "y")?] })
        };
        match read() {
            Ok(placed) => all.push(placed),
            Err(lack) => reading.faults.add(|| map.fault(node, Some(layer.name), lack)),
        }
        if inherited > INHERITED_MAX_BYTES {
            reading.faults.add(|| map.fault(node, None, Lack::TooMuchInherited(INHERITED_MAX_BYTES >> 20)));
            break;
        }
    }
    all
}

/// A template that cannot be read is reported, and provides nothing.
fn template(path: &Path, reading: &mut Reading<'_>) -> Look {
    let look = reading.with_file(path, "template", |file, reading| {
        let tilesets = Tilesets::read(file, &mut Classes::default(), reading);
        let object = file.root.children().find(|child| child.has_tag_name("object"));
        object.map_or_else(|| Ok(Look::default()), |object| Look::read(object, &tilesets, &mut reading.marks))
    });
    look.unwrap_or_default()
}
