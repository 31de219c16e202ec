//! Fields: a single value, an optional one, a list, a set or a map.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{CharacterId, EntityId, ItemId};

use super::{DecodeError, Field, Input, Key, Value, WireType, write_key, write_nested};
use crate::schema::{Type, Types};

#[diagnostic::do_not_recommend]
impl<T: Value> Field for T {
    const FIXED_SIZE: bool = <T as Value>::FIXED_SIZE;
    const LOSSY: bool = <T as Value>::LOSSY;
    const SINGLE: bool = true;

    #[inline]
    fn zero() -> Self {
        <T as Value>::zero()
    }

    #[inline]
    fn duplicate(&self) -> Self {
        Value::duplicate(self)
    }

    #[inline]
    fn write_field(&self, number: u32, always: bool, out: &mut Vec<u8>) {
        if always || !self.is_zero() {
            write_key(number, T::WIRE, out);
            self.write(out);
        }
    }

    #[inline]
    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
        key.expect(T::WIRE)?;
        self.read(input)
    }

    fn describe(types: &mut Types) -> Type {
        <T as Value>::describe(types)
    }
}

#[diagnostic::do_not_recommend]
impl<T: Value> Field for Option<T> {
    const FIXED_SIZE: bool = <T as Value>::FIXED_SIZE;
    const LOSSY: bool = <T as Value>::LOSSY;

    fn zero() -> Self {
        None
    }

    fn duplicate(&self) -> Self {
        self.as_ref().map(Value::duplicate)
    }

    fn write_field(&self, number: u32, _: bool, out: &mut Vec<u8>) {
        if let Some(value) = self {
            value.write_field(number, true, out);
        }
    }

    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
        self.get_or_insert_with(<T as Value>::zero).read_field(key, input)
    }

    fn describe(types: &mut Types) -> Type {
        Type::Optional(Box::new(<T as Value>::describe(types)))
    }
}

macro_rules! list {
    ($list:ident<T $(: $bound:ident)?>, $add:ident, is_set: $is_set:literal) => {
        #[diagnostic::do_not_recommend]
        impl<T: Value $(+ $bound)?> Field for $list<T> {
            const SET: bool = $is_set;
            const FIXED_SIZE: bool = false;
            const LOSSY: bool = <T as Value>::LOSSY;

            fn zero() -> Self {
                Self::new()
            }

            fn duplicate(&self) -> Self {
                self.iter().map(Value::duplicate).collect()
            }

            fn write_field(&self, number: u32, _: bool, out: &mut Vec<u8>) {
                if T::WIRE == WireType::Length {
                    self.iter().for_each(|value| value.write_field(number, true, out));
                } else if !self.is_empty() {
                    write_nested(number, out, |out| self.iter().for_each(|value| value.write(out)));
                }
            }

            fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
                let mut read = |input: &mut Input<'_>| {
                    let mut value = <T as Value>::zero();
                    value.read(input).map(|()| _ = self.$add(value))
                };
                if key.wire == T::WIRE {
                    return read(input);
                }
                key.expect(WireType::Length)?;
                let mut packed = input.delimited()?;
                while !packed.rest().is_empty() {
                    read(&mut packed)?;
                }
                Ok(())
            }

            fn describe(types: &mut Types) -> Type {
                Type::List(Box::new(<T as Value>::describe(types)))
            }
        }
    };
}

list!(Vec<T>, push, is_set: false);
list!(BTreeSet<T: Ord>, insert, is_set: true);

/// The types that protobuf allows as the keys of a map.
pub trait MapKey: Value + Ord {}

macro_rules! map_keys {
    ($($ty:ty),*) => { $(impl MapKey for $ty {})* };
}

map_keys!(bool, u8, u16, u32, u64, i8, i16, i32, i64, String, EntityId, CharacterId, ItemId);

#[diagnostic::do_not_recommend]
impl<K: MapKey, V: Value> Field for BTreeMap<K, V> {
    const FIXED_SIZE: bool = false;
    const LOSSY: bool = <V as Value>::LOSSY;

    fn zero() -> Self {
        Self::new()
    }

    fn duplicate(&self) -> Self {
        self.iter().map(|(key, value)| (Value::duplicate(key), Value::duplicate(value))).collect()
    }

    fn write_field(&self, number: u32, _: bool, out: &mut Vec<u8>) {
        for (key, value) in self {
            write_nested(number, out, |out| {
                key.write_field(1, false, out);
                value.write_field(2, false, out);
            });
        }
    }

    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
        let mut entry = (<K as Value>::zero(), <V as Value>::zero());
        input.nested(key, |key, input| match key.number {
            1 => entry.0.read_field(key, input),
            2 => entry.1.read_field(key, input),
            _ => input.skip(key),
        })?;
        self.insert(entry.0, entry.1);
        Ok(())
    }

    fn describe(types: &mut Types) -> Type {
        Type::Map(Box::new(<K as Value>::describe(types)), Box::new(<V as Value>::describe(types)))
    }
}
