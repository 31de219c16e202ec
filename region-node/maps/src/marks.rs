//! Recognises the ways in which designers mark walls, and records which of them a map uses.

use std::collections::BTreeMap;

use roxmltree::Node;

use crate::fault::Lack;
use crate::report::{Marking, Warning, Warnings};
use crate::values::{all_properties, class, property, shortened, solid};

/// Properties of other engines that mark a wall when they are true.
const PROPERTIES: [&str; 6] = ["collides", "collision", "collide", "collidable", "collider", "ge_collide"];
/// Beginnings of words that name a collision layer, with two usual spellings from other languages.
const COLLISION_STEMS: [&str; 4] = ["collis", "collid", "kollis", "colisi"];
const BLOCKING_WORDS: [&str; 6] = ["solid", "solids", "blocked", "blocking", "impassable", "unwalkable"];
/// These words often name artwork, so they count for tiles only in a map that has no other walls.
const WALL_WORDS: [&str; 4] = ["wall", "walls", "obstacle", "obstacles"];
const NEGATIONS: [&str; 4] = ["no", "non", "not", "without"];
/// Properties with one of these in their name are probably about walls, and are reported if they are not understood.
const SUSPECTS: [&str; 8] = ["collis", "collid", "solid", "block", "walkable", "passable", "obstacle", "wall"];

/// Why a cell is solid: an index into the map's markings. It is one byte, because every cell has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cause(std::num::NonZeroU8);

impl Cause {
    const GUESS: u8 = 0x80;
    /// Further markings of a map share the last index.
    const COUNT_MAX: usize = 0x7f;

    /// Whether it is only a guess from a name like "walls".
    pub(crate) fn is_guess(self) -> bool {
        self.0.get() & Self::GUESS != 0
    }

    pub(crate) fn index(self) -> usize {
        usize::from(self.0.get() & !Self::GUESS) - 1
    }

    pub(crate) fn certain(self) -> Self {
        Self::new(self.index(), 0)
    }

    fn new(index: usize, flags: u8) -> Self {
        Self(std::num::NonZeroU8::MIN.saturating_add(index as u8) | flags)
    }
}

/// What a tile, layer or object says about the cells that it covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    Wall(Cause),
    /// `solid` is false: the cells are walkable, whatever lies below.
    Floor,
    /// Another engine's property is false. Designers set that on every ordinary tile, so it clears nothing below. It
    /// only overrides what would be inherited.
    Neutral,
}

impl Mark {
    /// The first of these marks. A guess counts only if there is no other.
    pub(crate) fn first_certain<const N: usize>(marks: [Option<Self>; N]) -> Option<Self> {
        marks.into_iter().flatten().min_by_key(|mark| matches!(mark, Self::Wall(cause) if cause.is_guess()))
    }
}

/// The rules of one reader version, and what they have found in a map so far.
pub(crate) struct Marks {
    /// The first reader knows only the property `solid`, on tiles and tile layers.
    pub(crate) is_first_reader: bool,
    reads_object_names: bool,
    /// The names in the map's property `walls`, in lower case, and whether each has matched anything.
    own_names: BTreeMap<String, bool>,
    pub(crate) markings: Vec<Marking>,
    pub(crate) warnings: Warnings,
}

impl Marks {
    pub(crate) fn new(reader: crate::Reader) -> Self {
        Self {
            is_first_reader: reader == crate::Reader::V1,
            reads_object_names: reader.version() >= Some(3),
            own_names: BTreeMap::new(),
            markings: Vec::new(),
            warnings: Warnings::default(),
        }
    }

    /// Takes the map's own names for walls.
    pub(crate) fn start(&mut self, map: Node<'_, '_>) {
        if matches!(property(map, "solid").and_then(|value| answer(&value)), Some(true)) {
            self.ignore(map);
        }
        let setting = property(map, "walls").filter(|_| !self.is_first_reader).unwrap_or_default().to_lowercase();
        let names = setting.split([',', ';', '\n']).map(str::trim).filter(|name| !name.is_empty());
        self.own_names = names.map(|name| (name.to_owned(), false)).collect();
    }

    pub(crate) fn wall(&mut self, marking: Marking) -> Cause {
        let known = self.markings.iter().position(|known| *known == marking);
        if known.is_none() && self.markings.len() < Cause::COUNT_MAX {
            let is_last = self.markings.len() + 1 == Cause::COUNT_MAX;
            self.markings.push(if is_last { Marking::Other } else { marking });
        }
        Cause::new(known.unwrap_or(self.markings.len() - 1), 0)
    }

    fn is_own(&mut self, name: &str) -> bool {
        !self.own_names.is_empty()
            && self.own_names.get_mut(&name.trim().to_lowercase()).map(|matched| *matched = true).is_some()
    }

    /// The mark in an element's properties. `what` names the element in an error.
    pub(crate) fn of(&mut self, node: Node<'_, '_>, what: impl FnOnce() -> String) -> Result<Option<Mark>, Lack> {
        if self.is_first_reader {
            let solid = solid(node, what)?;
            return Ok(solid.map(|is| if is { Mark::Wall(self.wall(Marking::property("solid"))) } else { Mark::Floor }));
        }
        let mut found = None;
        for (name, value) in all_properties(node) {
            let lower = name.trim().to_lowercase();
            let is_known = self.is_own(name) || PROPERTIES.contains(&lower.as_str());
            match (lower == "solid", answer(&value)) {
                (true, Some(true)) => return Ok(Some(Mark::Wall(self.wall(Marking::property("solid"))))),
                (true, Some(false)) => return Ok(Some(Mark::Floor)),
                (true, None) => return Err(Lack::Solid { what: what(), value }),
                (false, Some(true)) if is_known => found = Some(Mark::Wall(self.wall(Marking::property(name)))),
                (false, Some(false)) if is_known => found = found.or(Some(Mark::Neutral)),
                (false, None) if is_known => self.warnings.add(Warning::NotBool { property: shortened(name) }),
                (false, Some(is)) if is != is_inverted(&lower) && is_suspect(&lower) => {
                    self.warnings.add(Warning::UnknownProperty { property: shortened(name) });
                }
                (false, _) => {}
            }
        }
        Ok(found)
    }

    /// The mark in a layer's name or class.
    pub(crate) fn of_layer_name(&mut self, layer: Node<'_, '_>) -> Option<Mark> {
        let name = layer.attribute("name").unwrap_or_default();
        let marking = || Marking::Layer(shortened(name));
        Mark::first_certain([Some(name), class(layer)].map(|text| self.of_name(text?, marking)))
    }

    /// The mark in the class of a tile or object.
    pub(crate) fn of_class(&mut self, class: &str) -> Option<Mark> {
        let mark = self.of_name(class, || Marking::Class(shortened(class)));
        // A class like "wall_torch" names a thing on a wall.
        mark.filter(|mark| !matches!(mark, Mark::Wall(cause) if cause.is_guess()) || words(class).len() == 1)
    }

    /// The mark in an object's name. Only the map's own names count, because a "Wall clock" is no wall.
    pub(crate) fn of_object_name(&mut self, name: &str) -> Option<Mark> {
        (self.reads_object_names && self.is_own(name)).then(|| Mark::Wall(self.wall(Marking::Name(shortened(name)))))
    }

    fn of_name(&mut self, name: &str, marking: impl FnOnce() -> Marking) -> Option<Mark> {
        if self.is_first_reader {
            return None;
        }
        let words = words(name);
        let has = |list: &[&str]| words.iter().any(|word| list.contains(&word.as_str()));
        let has_stem = words.iter().any(|word| COLLISION_STEMS.iter().any(|stem| word.starts_with(stem)));
        let flags = match (self.is_own(name), has(&NEGATIONS)) {
            (true, _) => 0,
            (false, false) if has_stem || has(&BLOCKING_WORDS) => 0,
            (false, false) if has(&WALL_WORDS) => Cause::GUESS,
            (false, _) => return None,
        };
        Some(Mark::Wall(Cause::new(self.wall(marking()).index(), flags)))
    }

    /// Reports wall properties on an element that covers no cells, such as an image layer.
    pub(crate) fn ignore(&mut self, node: Node<'_, '_>) {
        if !self.is_first_reader && matches!(self.of(node, String::new), Ok(Some(Mark::Wall(_)))) {
            let name = shortened(node.attribute("name").unwrap_or_default());
            self.warnings.add(Warning::NoArea { element: node.tag_name().name().to_owned(), name });
        }
    }

    /// Reports the names in the property `walls` that matched nothing.
    pub(crate) fn finish(&mut self) {
        for (name, _) in self.own_names.iter().filter(|(_, matched)| !**matched) {
            self.warnings.add(Warning::UnusedName { name: shortened(name) });
        }
    }
}

/// Older versions of Tiled write every property as text.
pub(crate) fn answer(value: &str) -> Option<bool> {
    let is = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(value.trim()));
    [(true, ["true", "1", "yes"]), (false, ["false", "0", "no"])]
        .into_iter()
        .find(|(_, words)| is(*words))
        .map(|it| it.0)
}

fn is_suspect(property: &str) -> bool {
    SUSPECTS.iter().any(|part| property.contains(part))
}

/// Whether it is the value false that makes a wall.
fn is_inverted(property: &str) -> bool {
    ["walkable", "passable"].iter().any(|word| property.contains(word))
        && !["unwalkable", "impassable"].iter().any(|word| property.contains(word))
}

/// The words of a name in lower case. `TreeCollision_2` has "tree" and "collision".
pub(crate) fn words(name: &str) -> Vec<String> {
    let (mut words, mut before) = (Vec::<String>::new(), ' ');
    for c in name.chars() {
        if c.is_alphabetic() && (!before.is_alphabetic() || before.is_lowercase() && c.is_uppercase()) {
            words.push(String::new());
        }
        if let Some(word) = words.last_mut().filter(|_| c.is_alphabetic()) {
            word.extend(c.to_lowercase());
        }
        before = c;
    }
    words
}
