//! Keeps apart the enums and inner classes of scripts that have the same name, such as `Door.State` and `Quest.State`.
//!
//! Content hashes cover the names of types. So a part has its plain name in any set of types in which that is
//! unambiguous, and otherwise its qualified one, such as `DoorState`. The outermost type always has its plain name.

use std::collections::BTreeSet;

use super::Types;

/// What a script's type is called outside one set of types.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Names {
    /// Its plain name if the game has no other type with that one, or else the qualified one.
    pub unique: &'static str,
    /// With the names of the classes around it.
    pub qualified: &'static str,
}

impl Names {
    /// Of a type that is within no other.
    #[must_use]
    pub fn plain(name: &'static str) -> Self {
        Self { unique: name, qualified: name }
    }
}

impl Types {
    /// The types that `describe` adds. It runs again for as long as it finds further names that clash.
    #[doc(hidden)]
    pub fn describing(describe: impl Fn(&mut Self)) -> Self {
        let mut clashing = BTreeSet::new();
        loop {
            let mut types = Self { clashing, ..Self::default() };
            describe(&mut types);
            if types.conflicts.keys().all(|name| types.clashing.contains(name)) {
                return types;
            }
            clashing = types.clashing;
            clashing.extend(types.conflicts.into_keys());
        }
    }

    /// The name under which a part of another type must be defined.
    #[doc(hidden)]
    #[must_use]
    pub fn name_of_part(&self, plain: &'static str, names: Names) -> &'static str {
        if self.clashing.contains(plain) { names.qualified } else { plain }
    }

    #[doc(hidden)]
    pub fn note_names(&mut self, type_name: &str, names: Names) {
        self.notes.names.insert(type_name.to_owned(), names);
    }

    /// The [unique and the qualified name](Names) of one of these types.
    pub(crate) fn names_of<'a>(&self, type_name: &'a str) -> [&'a str; 2] {
        self.notes.names.get(type_name).map_or([type_name; 2], |names| [names.unique, names.qualified])
    }
}
