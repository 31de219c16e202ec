//! What published rules take over from those before them. `patch/past.rs` works it out.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_region_core::hash;

use super::sent::Marks;
use super::{Shape, StoredType};

/// The part of the past that changes what some rules do.
#[derive(Default)]
pub(crate) struct Inherited {
    /// By type and field, where they are not the initial values, and for containers that have one.
    pub(crate) blanks: BTreeMap<(String, String), Bytes>,
    /// The fields, by type, that read as zero from a value that lacks them, whatever their initial value.
    pub(crate) zeros: BTreeSet<(String, String)>,
    /// Those of them that are known to have done so under all earlier rules.
    pub(crate) known_zeros: BTreeSet<(String, String)>,
    /// The types, and the fields as `Type.field`, whose data is kept unread.
    pub(crate) shelved: BTreeSet<String>,
    /// The codes of the stored types that have such fields, or whose parts do.
    pub(crate) partly_shelved: BTreeSet<u32>,
    /// The codes of the routes that a client without shapes may misunderstand, and of those that are gone.
    pub(crate) changed_routes: BTreeSet<u32>,
    /// What a character gets that has been offline since a component was added, where a new one gets something else.
    pub(crate) first_values: BTreeMap<u32, Bytes>,
    /// The game's types that only earlier rules had. They serve to show stored values, and are not in the hash.
    pub(crate) former: Vec<StoredType>,
    pub(crate) renamed_limits: BTreeMap<String, String>,
    pub(crate) marks: Marks,
    /// For each route, the ends of the shapes whose clients would misread its reply. Those with more fields would
    /// otherwise pass for clients of a feature from which the world has gone back.
    pub(crate) misread_replies: BTreeSet<(u32, Bytes)>,
}

impl Inherited {
    pub(crate) fn former_type(&self, code: u32) -> Option<&StoredType> {
        self.former.iter().find(|ty| crate::code_of(&ty.name) == code)
    }

    /// Splits a stored value of a former type into the shape of its version, and plain protobuf.
    pub(crate) fn former_value<'a>(&self, code: u32, stored: &'a [u8]) -> Option<(&Shape, &'a [u8])> {
        let (version, plain) = crate::protobuf::split_stored(stored);
        Some((self.former_type(code)?.versions.get(usize::from(version).checked_sub(1)?)?, plain))
    }

    pub(crate) fn former_json(&self, code: u32, stored: &[u8]) -> Option<serde_json::Value> {
        let (shape, plain) = self.former_value(code, stored)?;
        shape.types.to_json(&shape.root, plain).ok()
    }

    pub(crate) fn keeps_field(&self, ty: &str, field: &str) -> bool {
        self.shelved.contains(&format!("{ty}.{field}"))
    }

    pub(crate) fn keeps_type(&self, code: u32) -> bool {
        self.shelved.iter().any(|name| crate::code_of(name) == code)
    }

    pub(crate) fn misreads_reply(&self, route: u32, shape: &[u8]) -> bool {
        self.misread_replies.iter().any(|(code, part)| *code == route && shape.ends_with(part))
    }

    pub(crate) fn mix_into(&self, content_hash: u64, assets: &BTreeMap<String, Bytes>) -> u64 {
        let blanks = self.blanks.iter().flat_map(|((ty, field), blank)| [ty.as_bytes(), field.as_bytes(), blank]);
        let shelved = self.shelved.iter().map(String::as_bytes).chain(assets.values().map(|row| &row[..]));
        let routes = self.changed_routes.iter().map(|code| u64::from(*code));
        let limits = self.renamed_limits.iter().flat_map(|(old, new)| [old.as_bytes(), new.as_bytes()]);
        let all = blanks.chain(shelved).chain(limits).chain(self.first_values.values().map(|value| &value[..]));
        let marks = self.marks.0.values().map(|mark| hash(mark.code.into(), &mark.prefix));
        let replies = self.misread_replies.iter().map(|(code, part)| hash(u64::from(*code), part));
        routes.chain(marks).chain(replies).fold(all.fold(content_hash, hash), marchland_region_core::mix)
    }
}
