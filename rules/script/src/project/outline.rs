//! Reads just enough of a `.tres` file to decide whether the server needs it. Art can be large, and is never parsed.

use std::borrow::Cow;

use marchland_gdscript::Project;

/// A longer file is cut after this many bytes, and is refused if the rules use it.
const TEXT_MAX_BYTES: usize = (16 << 20) + 1;
/// The engine classes whose resources hold data that rules can read.
const DATA_TYPES: [&str; 5] = ["Resource", "FastNoiseLite", "Curve", "Gradient", "JSON"];
/// The art that Godot can embed in another resource, and that is often much larger than the rest.
const BULKY_TYPES: [&str; 7] =
    ["Animation", "ArrayMesh", "AudioStreamWAV", "FontFile", "Image", "PortableCompressedTexture2D", "SpriteFrames"];
const UID: &str = "uid://";

pub(super) struct Outline<'a> {
    text: Cow<'a, str>,
    pub(super) references: Vec<Reference>,
}

/// An `ext_resource`.
pub(super) struct Reference {
    pub(super) line: u32,
    pub(super) uid: Option<String>,
    pub(super) path: String,
}

impl Reference {
    /// The inner path that it means in the file `from`. As in Godot, the uid counts before the path.
    pub(super) fn resolve(&self, project: &Project, from: &str) -> Option<String> {
        let resolve = |reference: &String| project.resolve(from, reference);
        self.uid.as_ref().and_then(resolve).or_else(|| resolve(&self.path))
    }
}

/// The value of `name="…"` in the heading of a section.
fn attribute<'a>(heading: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = heading.split_once(&format!(" {name}=\""))?;
    rest.split('"').next()
}

/// Each `uid://…` in a text.
pub(super) fn uids_in(text: &str) -> impl Iterator<Item = &str> {
    let length = |rest: &str| UID.len() + rest[UID.len()..].bytes().take_while(u8::is_ascii_alphanumeric).count();
    let uids = text.match_indices(UID).map(move |(at, _)| &text[at..at + length(&text[at..])]);
    // Godot writes `uid://<invalid>` for a file without one.
    uids.filter(|uid| uid.len() > UID.len())
}

/// The uid in the first line of a resource or a scene.
pub(super) fn own_uid(file: &[u8]) -> Option<String> {
    let first_line = file.trim_ascii_start().split(|byte| *byte == b'\n').next()?;
    uids_in(attribute(&String::from_utf8_lossy(first_line), "uid")?).next().map(str::to_owned)
}

impl<'a> Outline<'a> {
    pub(super) fn of(file: &'a [u8]) -> Self {
        let text = String::from_utf8_lossy(file.strip_prefix("\u{feff}".as_bytes()).unwrap_or(file));
        let headings = (1..).zip(text.lines()).filter(|(_, line)| line.starts_with("[ext_resource "));
        let references = headings.map(|(line, heading)| Reference {
            line,
            uid: attribute(heading, "uid").map(str::to_owned),
            path: attribute(heading, "path").unwrap_or_default().to_owned(),
        });
        Self { references: references.collect(), text }
    }

    /// The part that is packed. Art keeps only its heading, and every line keeps its number.
    pub(super) fn for_server(&self, has_script: bool) -> String {
        let header = self.text.lines().next().unwrap_or_default();
        let is_current =
            header.starts_with("[gd_resource ") && [" format=3", " format=4"].iter().any(|it| header.contains(it));
        if !has_script && is_current && attribute(header, "type").is_some_and(|ty| !DATA_TYPES.contains(&ty)) {
            return format!("{header}\n");
        }
        let mut packed = String::new();
        let mut is_art = false;
        for line in self.text.lines() {
            if line.starts_with("[sub_resource ") || line.starts_with("[resource]") {
                is_art = attribute(line, "type").is_some_and(|ty| BULKY_TYPES.contains(&ty));
                packed += line;
            } else if !is_art {
                packed += line;
            }
            packed.push('\n');
        }
        packed.truncate(packed.ceil_char_boundary(TEXT_MAX_BYTES));
        packed
    }
}
