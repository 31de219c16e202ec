//! Translates Tiled's JSON formats (`.tmj`, `.tsj`, `.tj`) into its XML formats, so that one reader serves both.
//!
//! Values stay unparsed text until they are needed: as a JSON tree, each tile of a large layer would take 32 bytes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::fault::Lack;
use crate::layers::NESTED_MAX;

type Fields<'a> = BTreeMap<Cow<'a, str>, &'a RawValue>;

/// The fields that the reader uses, and that are attributes of the same name in XML.
const ATTRIBUTES: [&str; 27] = [
    "class",
    "firstgid",
    "gid",
    "height",
    "id",
    "infinite",
    "margin",
    "name",
    "objectalignment",
    "offsetx",
    "offsety",
    "orientation",
    "rotation",
    "source",
    "spacing",
    "template",
    "tilecount",
    "tileheight",
    "tilerendersize",
    "tilewidth",
    "type",
    "width",
    "x",
    "y",
    "value",
    "encoding",
    "compression",
];
/// Fields that hold child elements, and the tag of each child.
const CHILDREN: [(&str, &str); 11] = [
    ("tilesets", "tileset"),
    ("tileset", "tileset"),
    ("layers", "layer"),
    ("objects", "object"),
    ("object", "object"),
    ("objectgroup", "objectgroup"),
    ("tileoffset", "tileoffset"),
    ("text", "text"),
    ("wangsets", "wangset"),
    ("colors", "wangcolor"),
    ("terrains", "terrain"),
];

/// The XML of a file that should hold a map, tileset or template, as `expected` says.
pub(crate) fn to_xml(text: &str, expected: &str) -> Result<String, Lack> {
    let damaged = |error: serde_json::Error| Lack::Xml(error.to_string());
    let root: Fields<'_> = serde_json::from_str(text).map_err(damaged)?;
    let kind = root.get("type").and_then(|kind| scalar(kind));
    let tag = ["map", "tileset", "template"].into_iter().find(|tag| kind.as_deref() == Some(tag));
    let mut xml = Xml::default();
    xml.element(tag.unwrap_or(expected), &root);
    if xml.is_too_deep { Err(Lack::Nested(NESTED_MAX)) } else { Ok(xml.text) }
}

/// A value of another type than Tiled writes counts as absent. The reader then reports what it misses.
fn fields(value: &RawValue) -> Option<Fields<'_>> {
    serde_json::from_str(value.get()).ok()
}

/// The objects in an array, or the object itself.
fn objects(value: &RawValue) -> impl Iterator<Item = Fields<'_>> {
    serde_json::from_str::<Vec<&RawValue>>(value.get()).unwrap_or_else(|_| vec![value]).into_iter().filter_map(fields)
}

fn scalar(value: &RawValue) -> Option<Cow<'_, str>> {
    match value.get() {
        text if text.starts_with('"') => serde_json::from_str::<String>(text).ok().map(Cow::Owned),
        text if text.starts_with(['[', '{', 'n']) => None,
        // Some exporters write every number as a float.
        text => Some(text.strip_suffix(".0").unwrap_or(text).into()),
    }
}

#[derive(Default)]
struct Xml {
    text: String,
    depth: u32,
    is_too_deep: bool,
}

impl Xml {
    fn escaped(&mut self, text: &str) {
        for c in text.chars() {
            match c {
                '&' | '<' | '>' | '"' | '\t' | '\n' | '\r' => self.text.push_str(&format!("&#{};", c as u32)),
                '\0'..' ' | '\u{fffe}' | '\u{ffff}' => self.text.push(char::REPLACEMENT_CHARACTER),
                c => self.text.push(c),
            }
        }
    }

    fn attribute(&mut self, name: &str, value: &str) {
        self.text.extend([" ", name, "=\""]);
        self.escaped(value);
        self.text.push('"');
    }

    /// Writes the start tag with these of the fields as attributes, calls `inner`, and writes the end tag.
    fn tagged(&mut self, tag: &str, fields: &Fields<'_>, attributes: &[&str], inner: impl FnOnce(&mut Self)) {
        // Each level is parsed again, so the depth also bounds the time.
        self.is_too_deep |= self.depth > NESTED_MAX + 8;
        if self.is_too_deep {
            return;
        }
        self.text.extend(["<", tag]);
        for (name, value) in fields.iter().filter(|(name, _)| attributes.contains(&&***name)) {
            match (&**name, scalar(value).as_deref()) {
                // Of a layer, the type is its kind and not its class.
                ("type", _) if !matches!(tag, "object" | "tile") => {}
                ("infinite", Some("true")) => self.attribute(name, "1"),
                (_, None | Some("")) => {}
                (_, Some(value)) => self.attribute(name, value),
            }
        }
        self.text.push('>');
        self.depth += 1;
        inner(self);
        self.depth -= 1;
        self.text.extend(["</", tag, ">"]);
    }

    fn element(&mut self, tag: &str, all: &Fields<'_>) {
        let tag = match (tag, all.get("type").and_then(|kind| scalar(kind)).as_deref()) {
            ("layer", Some("objectgroup")) => "objectgroup",
            ("layer", Some("imagelayer")) => "imagelayer",
            ("layer", Some("group")) => "group",
            _ => tag,
        };
        self.tagged(tag, all, &ATTRIBUTES, |xml| {
            all.get("properties").into_iter().for_each(|list| xml.properties(list));
            xml.image(all);
            xml.shape(all);
            xml.tiles(all);
            xml.data(all);
            for (field, tag) in CHILDREN {
                all.get(field).into_iter().flat_map(|list| objects(list)).for_each(|one| xml.element(tag, &one));
            }
        });
    }

    /// Before Tiled 1.2, and in the value of a class property, properties are an object and not a list.
    fn properties(&mut self, list: &RawValue) {
        let named =
            |mut one: Fields<'_>| Some((scalar(one.get("name")?)?.into_owned(), one.remove("value")?.to_owned()));
        let all: Vec<_> = match fields(list) {
            Some(all) => all.into_iter().map(|(name, value)| (name.into_owned(), value.to_owned())).collect(),
            None => objects(list).filter_map(named).collect(),
        };
        self.tagged("properties", &Fields::new(), &[], |xml| {
            for (name, value) in all {
                xml.text.push_str("<property");
                xml.attribute("name", &name);
                xml.attribute("value", &scalar(&value).unwrap_or_default());
                xml.text.push('>');
                if value.get().starts_with('{') {
                    xml.properties(&value);
                }
                xml.text.push_str("</property>");
            }
        });
    }

    fn image(&mut self, all: &Fields<'_>) {
        if all.contains_key("image") {
            let sides = [("width", "imagewidth"), ("height", "imageheight")].into_iter();
            let size = sides.filter_map(|(side, field)| Some((side.into(), *all.get(field)?))).collect();
            self.tagged("image", &size, &ATTRIBUTES, |_| {});
        }
    }

    fn shape(&mut self, all: &Fields<'_>) {
        for tag in ["ellipse", "point"].into_iter().filter(|tag| all.get(*tag).is_some_and(|is| is.get() == "true")) {
            self.text.extend(["<", tag, "/>"]);
        }
        for (tag, points) in ["polygon", "polyline"].into_iter().filter_map(|tag| Some((tag, all.get(tag)?))) {
            let along = |point: &Fields<'_>, axis| point.get(axis).map_or("", |value| value.get()).to_owned();
            let points: Vec<_> = objects(points).map(|at| format!("{},{}", along(&at, "x"), along(&at, "y"))).collect();
            self.text.extend(["<", tag]);
            self.attribute("points", &points.join(" "));
            self.text.push_str("/>");
        }
    }

    /// Before Tiled 1.2, tiles are an object with their ids as keys, and their properties are in another such object.
    fn tiles(&mut self, all: &Fields<'_>) {
        let by_id = |field| all.get(field).and_then(|tiles| fields(tiles));
        let mut old = BTreeMap::<_, Fields<'_>>::new();
        match by_id("tiles") {
            Some(tiles) => old.extend(tiles.into_iter().filter_map(|(id, tile)| Some((id, fields(tile)?)))),
            None => {
                all.get("tiles").into_iter().flat_map(|list| objects(list)).for_each(|one| self.element("tile", &one))
            }
        }
        for (id, properties) in by_id("tileproperties").unwrap_or_default() {
            old.entry(id).or_default().insert("properties".into(), properties);
        }
        for (id, tile) in old {
            let Ok(id) = serde_json::value::to_raw_value(&id) else { continue };
            self.element("tile", &tile.into_iter().chain([("id".into(), &*id)]).collect());
        }
    }

    /// An array of numbers is already CSV.
    fn data(&mut self, layer: &Fields<'_>) {
        if !layer.contains_key("data") && !layer.contains_key("chunks") {
            return;
        }
        let tiles = |xml: &mut Self, of: &Fields<'_>| {
            let Some(data) = of.get("data") else { return };
            match data.get().strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                Some(numbers) => numbers.split_ascii_whitespace().for_each(|part| xml.escaped(part)),
                None => xml.escaped(&scalar(data).unwrap_or_default()),
            }
        };
        let mut stored = layer.clone();
        if layer.get("encoding").is_none_or(|encoding| encoding.get() != "\"base64\"") {
            stored = serde_json::from_str(r#"{"encoding": "csv"}"#).unwrap_or_default();
        }
        self.tagged("data", &stored, &["encoding", "compression"], |xml| {
            tiles(xml, layer);
            for chunk in layer.get("chunks").into_iter().flat_map(|list| objects(list)) {
                xml.tagged("chunk", &chunk, &ATTRIBUTES, |xml| tiles(xml, &chunk));
            }
        });
    }
}
