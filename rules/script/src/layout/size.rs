//! Bounds the descriptions of a game's types.
//!
//! Content hashes and the records of regions have a copy of each part for each type that contains it. One large enum in
//! many classes would therefore take quadratic time and memory.

use std::collections::BTreeSet;

use super::{Form, Item, Layout};
use crate::game::{Class, Game};
use crate::limits::DESCRIBED_FIELDS_MAX;
use crate::mistake::Mistake;

impl Layout {
    /// Its fields, and those of its parts and earlier versions.
    fn described_fields(&self) -> usize {
        let mut count = self.migration.as_ref().map_or(0, |it| it.previous.described_fields());
        let mut parts = BTreeSet::new();
        let mut enums = BTreeSet::new();
        let mut left = vec![self];
        while let Some(layout) = left.pop() {
            count += layout.fields.len();
            for field in &layout.fields {
                let key = if let Form::Map(key, _) = &field.form { Some(key) } else { None };
                for item in key.into_iter().chain([field.form.item()]) {
                    match item {
                        Item::Enum(it) if enums.insert(it.names.unique) => count += it.member_count(),
                        Item::Message(part) if parts.insert(part.path) => left.push(part),
                        Item::Scalar(_) | Item::Vector(_) | Item::Enum(_) | Item::Message(_) => {}
                    }
                }
            }
        }
        count
    }
}

impl Game {
    /// Checks the classes, and the requests and replies if those are registered already.
    pub(crate) fn check_size(&self) -> Result<(), Mistake> {
        // A world may run such a program already.
        if self.program.has_first_format() {
            return Ok(());
        }
        let classes = self.own_classes().filter_map(|id| self.class(id));
        let calls = self.registered.get().into_iter().flat_map(|registered| registered.calls.values());
        let mut count = 0;
        for class in classes.chain(calls) {
            count += class.layout.described_fields();
            if count > DESCRIBED_FIELDS_MAX {
                return Err(self.too_large(class));
            }
        }
        Ok(())
    }

    fn too_large(&self, last: &Class) -> Mistake {
        let problem = format!(
            "with `{}`, the stored and sent types have more than {DESCRIBED_FIELDS_MAX} variables and members of \
             enums. An enum or a class counts once for each type that contains it",
            last.layout.name
        );
        let declared = last.layout.class.or_else(|| self.own_classes().next()).map(|id| self.program.class(id));
        let (path, line) = declared.map_or(("", 0), |info| (info.path, info.line));
        Mistake::new(path, line, problem).remedy("declare the variables of a large enum as `int`")
    }
}
