//! Decides whether new rules can read everything that earlier rules stored.
//!
//! An offline character can return after any number of upgrades. So a region's record keeps every version of every
//! type that was ever stored, and new rules must be able to read all of them.

use std::cell::Cell;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Definition, Field, Inherited, Kind, Notes, Queue, Scalar, Type, Types, flag_mask};

/// One version of a stored type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Shape {
    /// The name of the type in `types`.
    pub root: String,
    /// The type and its parts.
    pub types: Types,
}

impl Shape {
    /// Checks that every value of this shape reads as the same value of `new`.
    pub fn check_change(&self, new: &Self) -> Result<(), Incompatible> {
        // A shape that was read from JSON has no notes.
        let notes = (!self.types.owners.is_empty()).then_some(&self.types.notes);
        self.check_for(Reader::Rules, notes, new, &Inherited::default()).map_err(|(change, _)| change)
    }

    /// The error also has the place where a script declares the type that has changed.
    pub(super) fn check_for(
        &self,
        reader: Reader,
        notes: Option<&Notes>,
        new: &Self,
        inherited: &Inherited,
    ) -> Result<(), (Incompatible, Option<&'static str>)> {
        let (old_root, new_root) = (Type::Named(self.root.clone()), Type::Named(new.root.clone()));
        let place = Cell::new(new.types.script_path(&new.root));
        let change = Change { old: &self.types, new: &new.types, notes, reader, inherited, place };
        change.check(&old_root, &new_root, "").map_err(|found| (found, change.place.get()))
    }
}

/// A change that would lose or misread stored data. `field` is a path such as `items.count`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Incompatible {
    #[error("`{field}` was removed or renamed")]
    Removed { field: String },
    #[error("`{field}` moved from number {from} to {to}; add new ones at the end{remedy}")]
    Moved { field: String, from: i64, to: i64, remedy: String },
    #[error(
        "`{field}` has the number {number}, under which the world keeps `{kept}` of a patch that was undone; declare \
         `{kept}` again before it"
    )]
    Taken { field: String, number: i64, kept: String },
    #[error("`{field}` changed from {from} to {to}")]
    Retyped { field: String, from: String, to: String },
    #[error("`{field}` gained or lost its `default` or initial value, which would change stored zeros{remedy}")]
    Default { field: String, remedy: &'static str },
    #[error("it changed between a struct and an enum")]
    Kind,
}

/// How old values are read, which decides the changes that matter.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Reader {
    /// From protobuf into the new Rust type.
    Rules,
    /// From JSON into the new Rust type, so field numbers do not matter.
    Json,
    /// From protobuf by the new schema, in which a set is a list.
    Client,
}

struct Change<'a> {
    reader: Reader,
    /// Those of `old`. A record of behaviour 1 has none.
    notes: Option<&'a Notes>,
    old: &'a Types,
    new: &'a Types,
    inherited: &'a Inherited,
    /// See [`Shape::check_for`].
    place: Cell<Option<&'static str>>,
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
                self.version(old_name, new_name, path)?;
                let (old, new) = (&self.old.definitions[old_name], &self.new.definitions[new_name]);
                match (old.kind == new.kind, path) {
                    (true, _) => {
                        old.fields.iter().try_for_each(|field| self.field(field, old_name, new_name, path))?;
                        self.flags(old_name, new_name, path)
                    }
                    (false, "") => Err(Incompatible::Kind),
                    (false, _) => {
                        retyped(format!("{old_name} ({:?})", old.kind), format!("{new_name} ({:?})", new.kind))
                    }
                }
            }
            _ => retyped(old.to_string(), new.to_string()),
        }
    }

    /// A script may have stored combinations of an enum's flags.
    fn flags(&self, old_name: &str, new_name: &str, path: &str) -> Result<(), Incompatible> {
        let (old, new) = (&self.old.definitions[old_name], &self.new.definitions[new_name]);
        let had_flags =
            old.kind == Kind::Enum && self.new.script_path(new_name).is_some() && flag_mask(old.values()) != 0;
        if !had_flags || self.reader != Reader::Rules || flag_mask(old.values().chain(new.values())) != 0 {
            return Ok(());
        }
        let to = "other values; give a new member a bit of its own, such as twice the last one".into();
        Err(Incompatible::Retyped { field: path.to_owned(), from: "flags".into(), to })
    }

    /// Only the outermost type of a stored value carries a version, so no other `from` ever runs.
    fn version(&self, old: &str, new: &str, path: &str) -> Result<(), Incompatible> {
        let version = |notes: &Notes, name| notes.versions.get(name).map_or(1, |version| usize::from(*version));
        let to = version(&self.new.notes, new);
        let from = match self.notes {
            Some(notes) => version(notes, old),
            None if path.is_empty() => to,
            None => self.guess_version(old, new).unwrap_or(to),
        };
        if from == to {
            return Ok(());
        }
        Err(Incompatible::Retyped {
            field: if path.is_empty() { new } else { path }.to_owned(),
            from: format!("version {from}"),
            to: format!("version {to} of {new}, but `from` migrates only the outermost type of a stored value"),
        })
    }

    /// The earlier version of `new` that `old` resembles more than the current one: by its fields, then by its name.
    fn guess_version(&self, old: &str, new: &str) -> Option<usize> {
        let earlier = self.new.earlier.get(new)?.0();
        let fields = |types: &Types, name: &str| layout(types, &Type::Named(name.to_owned()));
        let likeness =
            |types: &Types, name: &str| (fields(types, name) == fields(self.old, old)).then_some(name == old);
        earlier.iter().rposition(|it| likeness(&it.types, &it.root) > likeness(self.new, new)).map(|at| at + 1)
    }

    fn field(&self, old: &Field, old_type: &str, new_type: &str, path: &str) -> Result<(), Incompatible> {
        let field = if path.is_empty() { old.name.clone() } else { format!("{path}.{}", old.name) };
        let is_set = |notes: &Notes, ty: &str| notes.sets.contains(&(ty.to_owned(), old.name.clone()));
        let was_list = matches!(old.ty, Type::List(_)) && self.notes.is_some_and(|notes| !is_set(notes, old_type));
        let is_json = self.reader == Reader::Json;
        let definition = &self.new.definitions[new_type];
        let script = self.new.script_path(new_type);
        if definition.kind != Kind::Enum {
            self.place.set(script.or(self.place.get()));
        }
        let [unique, qualified] = self.new.names_of(new_type);
        // `ZONE_1_1` and `ZONE_11` have the same stored name.
        match definition.fields.iter().filter(|new| new.name == old.name).min_by_key(|new| new.number != old.number) {
            None if [old_type, unique, qualified].iter().any(|ty| self.inherited.keeps_field(ty, &old.name)) => {
                let taken = |new: &Field| Incompatible::Taken {
                    field: new.name.clone(),
                    number: new.number,
                    kept: old.name.clone(),
                };
                // Going back may remove one of two names for a member.
                let was_known = |new: &Field| {
                    self.old.definitions[old_type]
                        .fields
                        .iter()
                        .any(|it| it.name == new.name && it.number == new.number)
                };
                let mut others = definition.fields.iter().filter(|new| new.number == old.number && !was_known(new));
                others.next().map(taken).map_or(Ok(()), Err)
            }
            None => Err(Incompatible::Removed { field }),
            Some(new) if new.number != old.number && !is_json => {
                let remedy = match (script, definition.kind) {
                    // A client's schema does not tell the language.
                    _ if self.new.owners.is_empty() => String::new(),
                    (None, _) => format!(", or use #[field(number = {})]", old.number),
                    (Some(path), Kind::Enum) => {
                        format!(", or write `{} = {}`", member(path, definition, new), old.number)
                    }
                    (Some(_), _) if self.new.notes.bases.get(new_type).is_some_and(|it| !it.is_empty()) => format!(
                        ", or give it the `number` {} in `FIELDS`; in a base class, declare a new variable before the \
                         last one, and give it an unused `number` such as 100, and the last one its present `number`",
                        old.number
                    ),
                    (Some(_), _) => format!(", or give it the `number` {} in `FIELDS`", old.number),
                };
                Err(Incompatible::Moved { field, from: old.number, to: new.number, remedy })
            }
            Some(new) if new.default != old.default && (old.default || !is_json) && !self.stays_zero(new_type, old) => {
                let remedy = match (script, new.default) {
                    (None, _) => "",
                    (Some(_), true) => "; leave the value out, and set it in `_init`",
                    (Some(_), false) => "; write out its zero, as in `:= 0`",
                };
                Err(Incompatible::Default { field, remedy })
            }
            Some(_) if was_list && is_set(&self.new.notes, new_type) && self.reader != Reader::Client => {
                let to = "a set, which would lose its order and duplicates".into();
                Err(Incompatible::Retyped { field, from: "a list".into(), to })
            }
            Some(new) => self.check(&old.ty, &new.ty, &field),
        }
    }

    /// Whether a script's variable reads as zero from a value that lacks it, before and after its change.
    fn stays_zero(&self, new_type: &str, old: &Field) -> bool {
        let variable = (new_type.to_owned(), old.name.clone());
        let [unique, _] = self.new.names_of(new_type);
        let inherited = (unique.to_owned(), old.name.clone());
        let is_zero = |blank: &crate::Bytes| super::is_zero(blank);
        match old.default {
            // A client reads zero in any case, and the server sends every other value.
            _ if self.new.owners.is_empty() && self.reader == Reader::Client => true,
            false => {
                self.inherited.zeros.contains(&inherited) || self.new.notes.blanks.get(&variable).is_some_and(is_zero)
            }
            true => {
                self.inherited.known_zeros.contains(&inherited)
                    || self.reader != Reader::Rules && self.new.notes.blanks.contains_key(&variable)
            }
        }
    }
}

/// A member of a script's enum as it is written there. The enum's path lists them, as in `{A=0, B=1}`.
fn member<'a>(path: &'a str, definition: &Definition, member: &Field) -> &'a str {
    let members = path.split(['{', ',', '}', ' ']).filter_map(|member| member.split_once('='));
    members.zip(&definition.fields).find(|(_, own)| *own == member).map_or("NAME", |((name, _), _)| name)
}

/// Describes a type with all of its parts, but without the names of types.
fn layout(types: &Types, ty: &Type) -> String {
    match ty {
        Type::Scalar(_) => ty.to_string(),
        Type::Optional(ty) => format!("optional {}", layout(types, ty)),
        Type::List(ty) => format!("list {}", layout(types, ty)),
        Type::Map(key, ty) => format!("map {key} {}", layout(types, ty)),
        Type::Named(name) => {
            let field = |field: &Field| format!("({} {} {})", field.number, field.name, layout(types, &field.ty));
            types.definitions[name].fields.iter().map(field).collect()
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

    /// Why rules with the types `new` cannot take over this recorded one. `notes` has one entry per version, or none.
    pub(crate) fn check(
        &self,
        notes: &[Notes],
        (new, inherited): (&[Self], &Inherited),
        is_retired: impl Fn(&str) -> bool,
    ) -> Option<Refused> {
        let (role, name) = (self.role, self.name.clone());
        let Some(new) = new.iter().find(|new| new.is(self)) else {
            return (!is_retired(&name)).then_some(Refused::Missing { role, name });
        };
        if new.versions.len() < self.versions.len() {
            return Some(Refused::Older { role, name, stored: self.versions.len(), known: new.versions.len() });
        }
        let mut versions = self.versions.iter().zip(&new.versions).enumerate();
        let check =
            |(at, (old, new)): (usize, (&Shape, _))| old.check_for(Reader::Rules, notes.get(at), new, inherited);
        let chain = match self.versions.len() {
            1 => "",
            _ => ". It was migrated before, so Old must keep its own migrate, and all earlier classes must stay",
        };
        Some(match versions.find_map(|version| check(version).err())? {
            (change, Some(place)) => Refused::ChangedClass { role, name, change, place, chain },
            (change, None) => Refused::Changed { role, name, change },
        })
    }
}

/// Why the new rules cannot take over one recorded type.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refused {
    #[error(
        "{role} {name} is stored in this world, but the new rules lack it. If you renamed it, add \
         #[{role}(name = \"{name}\")], or in GDScript const NAME := \"{name}\". To abandon its data, call \
         app.retire(\"{name}\"). To undo the patch that added it, use publish --back"
    )]
    Missing { role: Role, name: String },
    #[error(
        "{role} {name}: {change}. Keep it as the world has it, or keep the old definition under another name and \
         migrate with #[{role}(from = Old)] on {name}"
    )]
    Changed { role: Role, name: String, change: Incompatible },
    #[error(
        "{role} {name}: {change}, in {place}. Keep it as the world has it, or keep the old class under another name \
         and give {name} a static func migrate(old: Old){chain}"
    )]
    ChangedClass { role: Role, name: String, change: Incompatible, place: &'static str, chain: &'static str },
    #[error(
        "{role} {name} is stored in version {stored}, but the new rules have only {known}; a `from` is missing, or in \
         GDScript a static func migrate. Keep every earlier definition, because offline characters may still have it"
    )]
    Older { role: Role, name: String, stored: usize, known: usize },
    #[error(
        "{queue} {name} may be waiting in this world, but the new rules lack it. To abandon the waiting values, call \
         app.retire(\"{name}\")"
    )]
    QueuedMissing { queue: Queue, name: String },
    #[error(
        "{queue} {name}: {change}{place}. Old values may be waiting, and cannot be migrated. Undo the change, or call \
         app.retire(\"{waiver}\") to accept that they may be misread or refused"
    )]
    QueuedChanged { queue: Queue, name: String, change: Incompatible, place: String, waiver: String },
}
