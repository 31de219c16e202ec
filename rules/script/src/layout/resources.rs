//! A class that extends `Resource` can be a part of a stored or sent class. Its own variables are copied, like those of
//! any class. Whatever such a copy would lose is refused.

use marchland_gdscript::{ClassId, Value};

use super::Layout;
use crate::run::{Env, Outcome, misuse};

impl Env<'_, '_, '_> {
    /// Checks the properties that an object has from `Resource`, which is `base`.
    pub(crate) fn check_resource(&mut self, base: ClassId, object: Value) -> Outcome<()> {
        let program = self.values.program;
        if !matches!(object, Value::Object(class, _) if program.inherits(class, base)) {
            return Ok(());
        }
        for (at, property) in (0..).zip(program.fields(base)) {
            match self.values.field(object, at)? {
                text @ Value::String(_) if self.values.size(text)? > 0 && property.name == "resource_path" => {
                    return misuse(format!(
                        "{} is a file, and a stored copy would not follow its changes; store its id or its \
                         `resource_path`, or else its `duplicate()`",
                        self.values.text(text)?
                    ));
                }
                text @ Value::String(_) if self.values.size(text)? > 0 => {
                    return misuse(format!(
                        "`{}` is not stored; use a variable of your own, and clear it",
                        property.name
                    ));
                }
                metadata @ Value::Dictionary(_) => {
                    for [key, _] in self.values.entries(metadata)? {
                        let key = self.values.text(key)?;
                        // The others belong to Godot's editor.
                        if !key.starts_with('_') {
                            return misuse(format!(
                                "the metadata `{key}` is not stored; use a variable, and remove it"
                            ));
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Gives a new object the properties that it has from `Resource`, if it has any.
    pub(crate) fn initialise_resource(&mut self, layout: &Layout, object: Value) -> Outcome<()> {
        let Some(base) = layout.resource_base else { return Ok(()) };
        let empty = self.values.with_initial_values(self.host, base)?;
        for at in 0..layout.first_index {
            let value = self.values.field(empty, at)?;
            self.values.set_field(object, at, value)?;
        }
        Ok(())
    }
}
