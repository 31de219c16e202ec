//! How an enum is stored and sent: as its value, in protobuf's `int64`.

use std::sync::OnceLock;

use marchland::schema::{self, Definition, Names, Scalar, SharedEnum, Types, flag_mask};

use super::naming::Origin;
use crate::names::{is_identifier, keep, pascal_case};
use crate::pack::RULES_FOLDER;

pub(crate) struct Enum {
    pub(crate) name: &'static str,
    pub(crate) names: Names,
    /// It tells types apart, and enums with the same name and members are one type.
    path: &'static str,
    /// The same under its qualified name.
    qualified_path: &'static str,
    shared: Option<SharedEnum>,
    definition: Definition,
    /// The values of members that later rules have added, and that stored values may have.
    pub(crate) kept: OnceLock<Vec<i64>>,
}

impl Enum {
    pub(crate) fn new(name: &'static str, path: &'static str, definition: Definition) -> Self {
        Self {
            name,
            names: Names::plain(name),
            path,
            qualified_path: path,
            shared: None,
            definition,
            kept: OnceLock::new(),
        }
    }

    /// `None` if it has no members, or a name that is not ASCII.
    pub(super) fn of_script(name: &str, members: &[(String, i64)], names: Names, origin: Origin<'_>) -> Option<Self> {
        let Origin { file, shared } = origin;
        if members.is_empty() || !is_identifier(name) || !members.iter().all(|(name, _)| is_identifier(name)) {
            return None;
        }
        let fields = members.iter().map(|(spelling, value)| {
            let name = pascal_case(spelling);
            let name = if is_identifier(&name) { &name } else { spelling };
            let member = schema::Field::new(name, *value, schema::Type::Scalar(Scalar::Unit));
            schema::Field { spelling: Some(spelling.clone()), ..member }
        });
        let definition = Definition { doc: String::new(), kind: schema::Kind::Enum, fields: fields.collect() };
        let listed = Vec::from_iter(members.iter().map(|(name, value)| format!("{name}={value}")));
        let path = keep(&format!("enum {name} {{{}}}", listed.join(", ")));
        let qualified_path = keep(&format!("{path} ({RULES_FOLDER}/{file})"));
        Some(Self { names, qualified_path, shared, ..Self::new(keep(name), path, definition) })
    }

    pub(super) fn member_count(&self) -> usize {
        self.definition.fields.len()
    }

    /// Whether it is the value of a member. A request can have no other.
    pub(crate) fn has(&self, value: i64) -> bool {
        self.definition.values().any(|own| own == value)
    }

    /// Whether it is that of a member, possibly of later rules, or the 0 of a variable without an initial value.
    pub(crate) fn holds(&self, value: i64) -> bool {
        value == 0 || self.all_values().any(|own| own == value)
    }

    /// Whether it is a combination of this enum's flags.
    pub(crate) fn combines(&self, value: i64) -> bool {
        value & !(flag_mask(self.definition.values()) | flag_mask(self.all_values())) == 0
    }

    /// What JSON has for the member with this value or spelling.
    pub(crate) fn stored_name(&self, text: &str) -> Option<&str> {
        let value = text.parse().ok().or_else(|| Some(self.definition.member(text)?.number))?;
        self.definition.name_of(value)
    }

    fn all_values(&self) -> impl Iterator<Item = i64> {
        self.definition.values().chain(self.kept.get().into_iter().flatten().copied())
    }

    pub(super) fn describe(&self, types: &mut Types) -> schema::Type {
        let name = types.name_of_part(self.name, self.names);
        let path = if name == self.name { self.path } else { self.qualified_path };
        types.define_described(name, path, 1, |types| {
            types.note_names(name, self.names);
            if let Some(place) = &self.shared {
                types.note_shared_enum(name, place.clone());
            }
            self.definition.clone()
        })
    }
}
