//! Decides whether new rules can read everything that earlier rules stored.
//!
//! An offline character can return after any number of upgrades. So a region's record keeps every version of every
//! type that was ever stored, and new rules must be able to read all of them.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Field, Scalar, Type, Types};
use crate::Message;

/// One version of a stored type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Shape {
    /// The name of the type in `types`.
    pub root: String,
    /// The type and its parts.
    pub types: Types,
}

impl Shape {
    /// Every version that `M` can read, from version 1 to its own.
    pub fn versions_of<M: Message>() -> Vec<Self> {
        let mut versions = M::earlier_versions();
        versions.push(Self { root: M::NAME.to_owned(), types: Types::of::<M>().without_hints() });
        versions
    }

    /// Checks that every value of this shape reads as the same value of `new`.
    pub fn check_change(&self, new: &Self) -> Result<(), Incompatible> {
        let (old_root, new_root) = (Type::Named(self.root.clone()), Type::Named(new.root.clone()));
        Change { old: &self.types, new: &new.types }.check(&old_root, &new_root, "")
    }
}

/// A change that would lose or misread stored data. `field` is a path such as `items.count`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Incompatible {
    #[error("`{field}` was removed or renamed")]
    Removed { field: String },
    #[error("`{field}` moved from number {from} to {to}; add new ones at the end, or use #[field(number = {from})]")]
    Moved { field: String, from: u32, to: u32 },
    #[error("`{field}` changed from {from} to {to}")]
    Retyped { field: String, from: String, to: String },
    #[error("`{field}` gained or lost its `default`, which would change stored zeros")]
    Default { field: String },
    #[error("it changed between a struct and an enum")]
    Kind,
}

struct Change<'a> {
    old: &'a Types,
    new: &'a Types,
}

impl Change<'_> {
    fn check(&self, old: &Type, new: &Type, path: &str) -> Result<(), Incompatible> {
        let retyped = |from: String, to: String| Err(Incompatible::Retyped { field: path.to_owned(), from, to });
        match (old, new) {
            (Type::Scalar(old), Type::Scalar(new)) if widens(*old, *new) => Ok(()),
            (Type::Optional(old), Type::Optional(new)) | (Type::List(old), Type::List(new)) => {
                self.check(old, new, path)
            }
            (Type::Map(old_key, old), Type::Map(new_key, new)) => {
                self.check(old_key, new_key, path).and_then(|()| self.check(old, new, path))
            }
            (Type::Named(old_name), Type::Named(new_name)) => {
                let (old, new) = (&self.old.definitions[old_name], &self.new.definitions[new_name]);
                match (old.kind == new.kind, path) {
                    (true, _) => old.fields.iter().try_for_each(|field| self.field(field, &new.fields, path)),
                    (false, "") => Err(Incompatible::Kind),
                    (false, _) => {
                        retyped(format!("{old_name} ({:?})", old.kind), format!("{new_name} ({:?})", new.kind))
                    }
                }
            }
            _ => retyped(old.to_string(), new.to_string()),
        }
    }

    fn field(&self, old: &Field, fields: &[Field], path: &str) -> Result<(), Incompatible> {
        let field = if path.is_empty() { old.name.clone() } else { format!("{path}.{}", old.name) };
        match fields.iter().find(|new| new.name == old.name) {
            None => Err(Incompatible::Removed { field }),
            Some(new) if new.number != old.number => {
                Err(Incompatible::Moved { field, from: old.number, to: new.number })
            }
            Some(new) if new.default != old.default => Err(Incompatible::Default { field }),
            Some(new) => self.check(&old.ty, &new.ty, &field),
        }
    }
}

fn widens(old: Scalar, new: Scalar) -> bool {
    use Scalar::{I8, I16, I32, I64, U8, U16, U32, U64};
    let within = |family: [Scalar; 4]| family.iter().skip_while(|one| **one != old).any(|one| *one == new);
    old == new || within([U8, U16, U32, U64]) || within([I8, I16, I32, I64])
}

/// Why a type is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    Component,
    Resource,
    /// It waits in a timer, or is on its way to an entity.
    Message,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_lowercase())
    }
}

/// A type in a region's record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredType {
    pub(crate) role: Role,
    pub(crate) name: String,
    pub(crate) versions: Vec<Shape>,
}

impl StoredType {
    pub(crate) fn is(&self, other: &Self) -> bool {
        (self.role, &self.name) == (other.role, &other.name)
    }
}

/// Why the new rules cannot take over one recorded type.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refused {
    #[error(
        "{role} {name} is stored in this world, but the new rules lack it. If you renamed it, add \
         #[{role}(name = \"{name}\")]. To abandon its data, call app.retire(\"{name}\")"
    )]
    Missing { role: Role, name: String },
    #[error(
        "{role} {name}: {change}. Undo the change, or keep the old definition under another name and migrate with \
         #[{role}(from = Old)]"
    )]
    Changed { role: Role, name: String, change: Incompatible },
    #[error("{role} {name} is stored in version {stored}, but the new rules have only {known}; a `from` is missing")]
    Older { role: Role, name: String, stored: usize, known: usize },
}

/// Everything that prevents an upgrade from `recorded` to `new`.
pub(crate) fn check_upgrade(recorded: &[StoredType], new: &[StoredType], retired: &[&str]) -> Vec<Refused> {
    let check = |old: &StoredType| {
        let (role, name) = (old.role, old.name.clone());
        let Some(new) = new.iter().find(|new| new.is(old)) else {
            return (!retired.contains(&name.as_str())).then_some(Refused::Missing { role, name });
        };
        if new.versions.len() < old.versions.len() {
            return Some(Refused::Older { role, name, stored: old.versions.len(), known: new.versions.len() });
        }
        let change = old.versions.iter().zip(&new.versions).find_map(|(old, new)| old.check_change(new).err())?;
        Some(Refused::Changed { role, name, change })
    };
    recorded.iter().filter_map(check).collect()
}
