//! Applies the edit of a map object to a component of its entity.
//!
//! Only the fields whose initial values have changed are replaced. A door that is made wider thus stays open.

use std::collections::BTreeMap;

use crate::app::TypeInfo;
use crate::delivery::target::Encoded;
use crate::service::decode;
use crate::wire::{self, DecodeError, Input, Source};
use crate::{Bytes, Component, Ctx, Entity, Error, Result};

/// It gets the stored forms of the component's old and new initial values.
pub(crate) type Follow = fn(&mut Ctx<'_>, Entity, &TypeInfo, [Option<&Bytes>; 2]) -> Result;

pub(crate) fn follow<C: Component>(
    ctx: &mut Ctx<'_>,
    entity: Entity,
    _: &TypeInfo,
    initial: [Option<&Bytes>; 2],
) -> Result {
    let value = match (ctx.get::<C>(entity), initial) {
        (Ok(live), [Some(old), Some(new)]) => {
            let merged = merge([live, &decode(old)?, &decode(new)?].map(C::encode));
            merged.and_then(|it| C::decode(&it)).map_err(|error| Error::Unreadable { name: C::NAME, error })?
        }
        (Err(_), [None, Some(new)]) => decode(new)?,
        (Ok(_), [Some(_), None]) => return ctx.remove::<C>(entity).map(drop),
        _ => return Ok(()),
    };
    ctx.insert(entity, value)
}

pub(crate) fn follow_encoded(ctx: &mut Ctx<'_>, entity: Entity, ty: &TypeInfo, initial: [Option<&Bytes>; 2]) -> Result {
    let stored = match (ctx.get_encoded(entity, ty), initial) {
        (Ok(live), [Some(old), Some(new)]) => {
            let merged = merge([ty.to_plain(&live)?, ty.to_plain(old)?, ty.to_plain(new)?]);
            ty.to_stored(&merged.map_err(|error| Error::Unreadable { name: ty.name, error })?)
        }
        (Err(_), [None, Some(new)]) => new.to_vec(),
        (Ok(_), [Some(_), None]) => return ctx.replace_encoded(entity, ty.code, ty.name, None),
        _ => return Ok(()),
    };
    // This puts the merged fields back in order.
    let stored = ty.to_stored(&ty.to_plain(&stored)?);
    ctx.insert_encoded(entity, &[Encoded::new(ty, stored)])
}

fn merge(messages: [Vec<u8>; 3]) -> Result<Vec<u8>, DecodeError> {
    let [live, old, new] = messages.map(|message| fields(&message));
    let [live, old, new] = [live?, old?, new?];
    let is_edited = |number: &u32| old.get(number) != new.get(number);
    let kept = live.iter().filter(|(number, _)| !is_edited(number));
    // The new ones come last, so that they win among the variants of an enum.
    let all = kept.chain(new.iter().filter(|(number, _)| is_edited(number)));
    Ok(all.flat_map(|(_, field)| field).copied().collect())
}

/// The encoding of each field, by its number.
fn fields(message: &[u8]) -> Result<BTreeMap<u32, Vec<u8>>, DecodeError> {
    let mut fields = BTreeMap::<_, Vec<u8>>::new();
    Input::new(message, Source::Other).fields(|key, input| {
        let value = input.rest();
        input.skip(key)?;
        let field = fields.entry(key.number).or_default();
        wire::write_key(key.number, key.wire, field);
        field.extend(&value[..value.len() - input.rest().len()]);
        Ok(())
    })?;
    Ok(fields)
}
