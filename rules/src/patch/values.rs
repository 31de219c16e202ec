//! Applies the edit of a map object to a component of its entity.

use super::merge::fields;
use crate::data::Encoded;
use crate::stored::{decode, encode};
use crate::type_info::TypeInfo;
use crate::wire::{self, DecodeError};
use crate::{Bytes, Change, Component, Ctx, Entity, Error, Result};

/// It gets the stored forms of the component's old and new initial values.
pub(crate) type Follow = fn(&mut Ctx<'_>, Entity, &TypeInfo, [Option<&Bytes>; 2]) -> Result;

/// The old initial value, as new rules must see it. If the object has changed too, a migration's results follow that.
pub(super) fn old_initial(ty: &TypeInfo, old: &Bytes, new: &Bytes, is_drawn_alike: bool) -> Result<Bytes> {
    let is_migrated = wire::split_stored(old).0 != ty.version;
    if is_migrated && is_drawn_alike { ty.migrate_initial(old, new).map(Bytes::from) } else { Ok(old.clone()) }
}

/// Whether a component's initial value differs in a field that the rules have.
pub(super) fn is_edit(ty: &TypeInfo, initial: [Option<&Bytes>; 2]) -> bool {
    let [Some(old), Some(new)] = initial else { return true };
    old != new && ty.with_kept_fields(old, new) != ty.with_kept_fields(old, old)
}

pub(crate) fn follow<C: Component>(
    ctx: &mut Ctx<'_>,
    entity: Entity,
    ty: &TypeInfo,
    initial: [Option<&Bytes>; 2],
) -> Result {
    let value = match (ctx.get::<C>(entity), initial) {
        (Ok(live), [Some(old), Some(new)]) => decode(&edited(ctx, ty, [&encode(live), old, new])?)?,
        (Err(_), [None, Some(new)]) => decode::<C>(new)?,
        (Ok(_), [Some(_), None]) => return ctx.remove::<C>(entity).map(drop),
        _ => return Ok(()),
    };
    ctx.insert(entity, value)
}

pub(crate) fn follow_encoded(ctx: &mut Ctx<'_>, entity: Entity, ty: &TypeInfo, initial: [Option<&Bytes>; 2]) -> Result {
    let stored = match (ctx.get_encoded(entity, ty), initial) {
        (Ok(live), [Some(old), Some(new)]) => edited(ctx, ty, [&live, old, new])?,
        (Err(_), [None, Some(new)]) => new.to_vec(),
        (Ok(_), [Some(_), None]) => return ctx.replace_encoded(entity, ty.code, ty.name, None),
        _ => return Ok(()),
    };
    // This puts the fields back in order.
    let stored = ty.to_stored(&ty.to_plain(&stored)?);
    ctx.insert_encoded(entity, &[Encoded::new(ty, stored)])
}

/// The stored forms are those of the live value, and of the old and the new initial one.
fn edited(ctx: &Ctx<'_>, ty: &TypeInfo, stored: [&[u8]; 3]) -> Result<Vec<u8>> {
    if ctx.in_force(Change::FollowedRules) {
        return ty.merge(stored);
    }
    let [live, old, new] = stored.map(|it| ty.to_plain(it));
    let plain = overwrite([&live?, &old?, &new?]).map_err(|error| Error::Unreadable { name: ty.name, error })?;
    Ok(ty.to_stored(&plain))
}

/// Replaces each field whose initial value has changed.
fn overwrite(messages: [&[u8]; 3]) -> Result<Vec<u8>, DecodeError> {
    let [live, old, new] = messages.map(fields);
    let [live, old, new] = [live?, old?, new?];
    let is_edited = |number: &u32| old.get(number) != new.get(number);
    let kept = live.iter().filter(|(number, _)| !is_edited(number));
    // The new ones come last, so that they win among the variants of an enum.
    let all = kept.chain(new.iter().filter(|(number, _)| is_edited(number)));
    Ok(all.flat_map(|(_, entries)| entries.concat()).collect())
}
