//! Merges the edit of an initial value into a value that the game may have changed since.
//!
//! A part follows the edit only while it still has its old initial value. Structs are merged by field and maps by key,
//! so a higher rent does not evict the tenant. Fields that the rules lack are kept.

use std::collections::{BTreeMap, BTreeSet};

use crate::schema::{Kind, Type, Types, is_zero};
use crate::type_info::TypeInfo;
use crate::wire::{self, DecodeError, EMPTY_MARK, Input, Source};
use crate::{Error, Result};

/// The encoded entries of each field, with their keys, by its number.
pub(super) type Fields<'a> = BTreeMap<u32, Vec<&'a [u8]>>;

pub(super) fn fields(message: &[u8]) -> Result<Fields<'_>, DecodeError> {
    let (mut fields, mut input) = (Fields::new(), Input::new(message, Source::Other));
    while let entry @ [_, ..] = input.rest() {
        let key = input.key()?;
        input.pass_over(key)?;
        fields.entry(key.number).or_default().push(&entry[..entry.len() - input.rest().len()]);
    }
    Ok(fields)
}

fn value_of(entry: &[u8]) -> Result<Input<'_>, DecodeError> {
    let mut input = Input::new(entry, Source::Other);
    input.key().map(|_| input)
}

/// A field's entries, or the mark that it has none.
fn entries<'a>(fields: &Fields<'a>, number: u32) -> Vec<&'a [u8]> {
    fields.get(&number).or(fields.get(&(number + EMPTY_MARK))).cloned().unwrap_or_default()
}

fn choose<T: PartialEq>([live, old, new]: [T; 3]) -> T {
    if live == old { new } else { live }
}

fn by_key<'a>(fields: &Fields<'a>, number: u32) -> Result<BTreeMap<Vec<&'a [u8]>, &'a [u8]>, DecodeError> {
    let with_key = |entry: &&'a [u8]| {
        let key = self::fields(value_of(entry)?.delimited()?.rest())?.remove(&1);
        Ok((key.unwrap_or_default(), *entry))
    };
    fields.get(&number).into_iter().flatten().map(with_key).collect()
}

/// The name of a field's type, if that is one struct. A value type such as a vector is merged as a whole, because half
/// of one position and half of another would be an arbitrary place.
fn nested<'a>(types: &Types, ty: &'a Type) -> Option<&'a str> {
    match ty {
        Type::Optional(ty) => nested(types, ty),
        Type::Named(name) if types.definitions[name].kind == Kind::Struct && types.value_type(name).is_none() => {
            Some(name)
        }
        Type::Named(_) | Type::Scalar(_) | Type::List(_) | Type::Map(..) => None,
    }
}

/// The messages are plain protobuf: the live value, and the old and the new initial one.
pub(super) fn merge(types: &Types, name: &str, messages: [&[u8]; 3]) -> Result<Vec<u8>, DecodeError> {
    let definition = &types.definitions[name];
    if definition.kind != Kind::Struct {
        return Ok(choose(messages).to_vec());
    }
    let [live, old, new] = messages.map(fields);
    let (mut all, mut out) = ([live?, old?, new?], Vec::new());
    for field in &definition.fields {
        let number = field.tag();
        let own = all.each_ref().map(|fields| entries(fields, number));
        match (nested(types, &field.ty), &field.ty, own.each_ref().map(Vec::as_slice)) {
            (Some(part), _, [[live], [old], [new]]) if all.iter().all(|fields| fields.contains_key(&number)) => {
                let [live, old, new] = [live, old, new].map(|entry| value_of(entry)?.delimited());
                let merged = merge(types, part, [live?.rest(), old?.rest(), new?.rest()])?;
                wire::write_nested(number, &mut out, |out| out.extend(merged));
            }
            (_, Type::Map(..), [live, old, new]) if live != old && old != new => {
                let [live, old, new] = all.each_ref().map(|fields| by_key(fields, number));
                let maps = [live?, old?, new?];
                let keys = BTreeSet::from_iter(maps.iter().flat_map(BTreeMap::keys));
                let merged =
                    Vec::from_iter(keys.iter().filter_map(|key| choose(maps.each_ref().map(|it| it.get(*key)))));
                if merged.is_empty() && types.notes.marked.contains(&(name.to_owned(), field.name.clone())) {
                    wire::write_empty_mark(number, &mut out);
                }
                merged.into_iter().for_each(|entry| out.extend(*entry));
            }
            (_, _, own) => out.extend(choose(own).concat()),
        }
        all[0].retain(|own, _| ![number, number + EMPTY_MARK].contains(own));
    }
    out.extend(all[0].values().flatten().copied().flatten());
    Ok(out)
}

impl TypeInfo {
    /// Like [`merge`], for stored values of any version.
    pub(crate) fn merge(&self, stored: [&[u8]; 3]) -> Result<Vec<u8>> {
        let [live, old, new] = stored.map(|it| self.to_plain(it));
        let merged = merge(&self.types(), self.name, [&live?, &old?, &new?]);
        let merged = merged.map_err(|error| Error::Unreadable { name: self.name, error })?;
        // This puts the entries of maps back in order.
        Ok(self.to_stored(&self.to_plain(&self.to_stored(&merged))?))
    }

    /// A new value with those fields of the old one that the rules lack.
    pub(crate) fn with_kept_fields(&self, old: &[u8], new: &[u8]) -> Result<Vec<u8>> {
        self.merge([old, old, new])
    }

    /// Migrates an old initial value. What the migration has computed is no edit, and must stay, so those fields get
    /// their new initial values. The others were copied or left alone.
    pub(super) fn migrate_initial(&self, old: &[u8], new: &[u8]) -> Result<Vec<u8>> {
        let (types, migrated, new) = (self.types(), self.to_plain(old)?, self.to_plain(new)?);
        let plain = || {
            let value = |entries: &[&[u8]]| -> Result<Vec<u8>, DecodeError> {
                Ok(entries.iter().map(|it| Ok(value_of(it)?.rest())).collect::<Result<Vec<_>, DecodeError>>()?.concat())
            };
            let copied = fields(wire::split_stored(old).1)?.into_values().map(|entries| value(&entries));
            let copied = copied.collect::<Result<BTreeSet<_>, _>>()?;
            let (migrated, new, mut out) = (fields(&migrated)?, fields(&new)?, Vec::new());
            for field in &types.definitions[self.name].fields {
                let own = value(&entries(&migrated, field.tag()))?;
                let blank = types.notes.blanks.get(&(self.name.to_owned(), field.name.clone()));
                let is_computed = !is_zero(&own) && !copied.contains(&own) && blank.is_none_or(|blank| *blank != own);
                out.extend(entries(if is_computed { &new } else { &migrated }, field.tag()).concat());
            }
            Ok(out)
        };
        plain().map(|it| self.to_stored(&it)).map_err(|error| Error::Unreadable { name: self.name, error })
    }
}
