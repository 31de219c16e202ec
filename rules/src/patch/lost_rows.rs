//! Finds stored values that have the id or the path of a resource which a publish removes.
//!
//! Godot's editor renames and moves files freely, because other files follow their uids. Stored data has only a text.

use std::collections::BTreeSet;

use marchland_region_core::hash;

use crate::schema::{Scalar, StoredType, Type};
use crate::type_info::TypeInfo;
use crate::wire::{Input, Source, WireType, split_stored};
use crate::{App, code_of};

/// Scripts' classes are nested at most 32 deep, and a dictionary adds one level to each.
const DEPTH_MAX: usize = 2 * 32 + 1;

/// The hashes of the ids and paths that the previous rules had, and that these neither have nor retire.
#[derive(Clone, Default)]
pub(super) struct LostRows(BTreeSet<u64>);

/// Hashes keep the past of a game with 50,000 files small.
pub(super) fn keys_of(app: &App) -> BTreeSet<u64> {
    app.shown_classes.keys.iter().map(|key| hash(0, key.as_bytes())).collect()
}

fn has_text(ty: &Type) -> bool {
    match ty {
        Type::Scalar(scalar) => *scalar == Scalar::String,
        Type::Optional(item) | Type::List(item) => has_text(item),
        Type::Map(key, item) => has_text(key) || has_text(item),
        Type::Named(_) => false,
    }
}

impl LostRows {
    pub(super) fn of(app: &App) -> Self {
        if app.past.resource_keys.is_empty() {
            return Self::default();
        }
        let mut known = keys_of(app);
        known.extend(app.retired.iter().map(|name| hash(0, name.as_bytes())));
        Self(&app.past.resource_keys - &known)
    }

    /// The stored classes of scripts whose values must be checked.
    pub(super) fn holders<'a>(&self, app: &'a App) -> Vec<&'a StoredType> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let can_hold = |stored: &&StoredType| {
            let definitions = stored.versions.last().into_iter().flat_map(|shape| shape.types.definitions.values());
            app.codes.get(&code_of(&stored.name)).is_some_and(|ty| ty.id().is_none())
                && definitions.flat_map(|definition| &definition.fields).any(|field| has_text(&field.ty))
        };
        app.stored.iter().filter(can_hold).collect()
    }

    /// The value must be of the type's current version.
    pub(super) fn check(&self, ty: &TypeInfo, stored: &[u8]) -> Result<(), String> {
        if self.0.is_empty() || ty.id().is_some() {
            return Ok(());
        }
        let Some(key) = self.find(split_stored(stored).1, DEPTH_MAX) else { return Ok(()) };
        Err(format!(
            "a stored {} has {key:?}, but that resource is gone. Keep its file and its id, or migrate the class. If \
             the rules can do without it, add `app.retire({key:?})`",
            ty.path
        ))
    }

    /// Protobuf does not tell a text from a message, so each field is tried as both.
    fn find<'a>(&self, message: &'a [u8], depth: usize) -> Option<&'a str> {
        let depth = depth.checked_sub(1)?;
        let mut input = Input::new(message, Source::Other);
        while let Ok(key) = input.key() {
            if key.wire != WireType::Length {
                input.pass_over(key).ok()?;
                continue;
            }
            let field = input.delimited().ok()?.rest();
            let found =
                if self.0.contains(&hash(0, field)) { str::from_utf8(field).ok() } else { self.find(field, depth) };
            if found.is_some() {
                return found;
            }
        }
        None
    }
}
