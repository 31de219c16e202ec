//! Qualifies the names of enums and inner classes, so that `Door.State` and `Quest.State` can both be stored and sent.

use std::collections::BTreeMap;

use marchland::schema::{Names, SharedEnum};
use marchland_gdscript::{ClassId, EnumId, Program, Value, Values};

use crate::names::{is_identifier, keep, pascal_case};
use crate::project::SHARED_FOLDER;

/// Where a program declares its classes and enums. The compiled form only has them as constants.
#[derive(Default)]
pub(super) struct Declarations {
    /// The class around each inner class.
    outer: BTreeMap<ClassId, ClassId>,
    /// The number of classes with each name.
    classes: BTreeMap<String, usize>,
    /// The constants that may be enums, with their classes, by name.
    dictionaries: BTreeMap<String, Vec<(ClassId, Value)>>,
}

/// Where an enum is declared.
pub(super) struct Origin<'a> {
    pub(super) file: &'a str,
    /// `None` unless clients have its script.
    pub(super) shared: Option<SharedEnum>,
}

impl Declarations {
    pub(super) fn of(values: &Values<'_>) -> Self {
        let program = values.program;
        let mut all = Self::default();
        for class in program.classes() {
            let info = program.class(class);
            *all.classes.entry(info.name.to_owned()).or_default() += 1;
            for name in program.constants(class) {
                match values.constant(class, name) {
                    Some(Value::Class(inner)) if is_declared_in(program, inner, class, name) => {
                        all.outer.entry(inner).or_insert(class);
                    }
                    Some(members @ Value::Dictionary(_)) => {
                        all.dictionaries.entry(name.to_owned()).or_default().push((class, members));
                    }
                    _ => {}
                }
            }
        }
        all
    }

    /// `stored` is its name in a schema. A class that has chosen that with `NAME` keeps it.
    pub(super) fn of_class(&self, program: &Program, class: ClassId, stored: &'static str) -> Names {
        match self.outer.get(&class) {
            Some(outer) if program.class(class).name == stored => {
                self.names(program, *outer, stored, self.classes[stored] > 1)
            }
            Some(_) | None => Names::plain(stored),
        }
    }

    /// Of several equal enums, this is taken to be the one in the file at `used_in`.
    pub(super) fn of_enum<'a>(&self, values: &mut Values<'a>, id: EnumId, used_in: &'a str) -> (Names, Origin<'a>) {
        let program = values.program;
        let (name, members) = program.enumeration(id);
        let all = self.dictionaries.get(name).map_or(&[][..], Vec::as_slice);
        let equal = all.iter().filter(|(_, dictionary)| all.len() == 1 || has_members(values, *dictionary, members));
        match equal.min_by_key(|(class, _)| program.class(*class).path != used_in) {
            Some(&(class, _)) => {
                let origin = Origin { file: program.class(class).path, shared: self.shared_enum(program, class, name) };
                (self.names(program, class, keep(name), all.len() > 1), origin)
            }
            None => (Names::plain(keep(name)), Origin { file: used_in, shared: None }),
        }
    }

    fn shared_enum(&self, program: &Program, mut class: ClassId, name: &str) -> Option<SharedEnum> {
        let script = program.class(class).path;
        let mut path = vec![name.to_owned()];
        while let Some(outer) = self.outer.get(&class) {
            path.insert(0, program.class(class).name.to_owned());
            class = *outer;
        }
        let is_shared = script.split_once('/').is_some_and(|(folder, _)| folder == SHARED_FOLDER);
        is_shared.then(|| SharedEnum { script: script.to_owned(), path })
    }

    fn names(&self, program: &Program, outer: ClassId, name: &'static str, is_shared: bool) -> Names {
        let mut qualified = name.to_owned();
        for class in std::iter::successors(Some(outer), |class| self.outer.get(class).copied()) {
            let info = program.class(class);
            if is_identifier(info.name) {
                qualified.insert_str(0, info.name);
            } else if class == outer {
                qualified.insert_str(0, &name_of_file(info.path));
            }
        }
        let qualified = if is_identifier(&qualified) { keep(&qualified) } else { name };
        Names { unique: if is_shared { qualified } else { name }, qualified }
    }
}

/// A constant can also be another name for a class. An inner class has a later id than those around it.
fn is_declared_in(program: &Program, inner: ClassId, outer: ClassId, constant: &str) -> bool {
    let info = program.class(inner);
    outer < inner && info.name == constant && info.path == program.class(outer).path
}

fn has_members(values: &mut Values<'_>, dictionary: Value, members: &[(String, i64)]) -> bool {
    let entries = values.entries(dictionary).unwrap_or_default();
    entries.len() == members.len()
        && entries.iter().zip(members).all(|([key, value], (name, number))| {
            *value == Value::Int(*number) && values.text(*key).is_ok_and(|key| *key == **name)
        })
}

/// `world/iron_door.gd` gives `IronDoor`.
fn name_of_file(path: &str) -> String {
    let file = path.rsplit('/').next().unwrap_or(path);
    pascal_case(&file.trim_end_matches(".gd").replace(['-', ' '], "_"))
}
