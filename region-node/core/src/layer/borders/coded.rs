//! The encoding of this folder's state and messages. A value is its fields in order, and a collection starts with its
//! length.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_types::{CellRect, EntityId, GroupId, Plot};

use crate::codec::{CodecError, Reader, Writer};

pub(super) trait Coded: Sized {
    fn write(&self, out: &mut Writer);

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError>;

    fn encode(&self) -> Bytes {
        let mut out = Writer::new();
        self.write(&mut out);
        out.into_vec().into()
    }

    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut input = Reader::new(bytes);
        let value = Self::read(&mut input)?;
        input.finish().map(|()| value)
    }
}

/// Implements [`Coded`] for a struct. The order of the fields is part of the stored format.
macro_rules! coded_struct {
    ($name:ident { $($field:tt),+ $(,)? }) => {
        impl $crate::layer::borders::coded::Coded for $name {
            fn write(&self, out: &mut $crate::Writer) {
                $($crate::layer::borders::coded::Coded::write(&self.$field, out);)+
            }

            fn read(input: &mut $crate::Reader<'_>) -> Result<Self, $crate::CodecError> {
                Ok(Self { $($field: $crate::layer::borders::coded::Coded::read(input)?),+ })
            }
        }
    };
}
pub(super) use coded_struct;

macro_rules! coded_scalars {
    ($($name:ident as $stored:ident),+) => {$(
        impl Coded for $name {
            fn write(&self, out: &mut Writer) {
                out.$stored(*self as $stored);
            }

            fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
                input.$stored().map(|stored| stored as $name)
            }
        }
    )+};
}

coded_scalars!(bool as bool, u32 as u32, i32 as u32, u64 as u64, f32 as f32);
coded_struct!(GroupId { 0 });
coded_struct!(EntityId { 0 });
coded_struct!(Plot { x, z });
coded_struct!(CellRect { first, last });

impl Coded for Bytes {
    fn write(&self, out: &mut Writer) {
        out.bytes(self);
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.owned()
    }
}

impl<T: Coded> Coded for [T; 2] {
    fn write(&self, out: &mut Writer) {
        self.iter().for_each(|item| item.write(out));
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok([T::read(input)?, T::read(input)?])
    }
}

impl<A: Coded, B: Coded> Coded for (A, B) {
    fn write(&self, out: &mut Writer) {
        self.0.write(out);
        self.1.write(out);
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok((A::read(input)?, B::read(input)?))
    }
}

impl<T: Coded> Coded for Option<T> {
    fn write(&self, out: &mut Writer) {
        out.bool(self.is_some());
        if let Some(value) = self {
            value.write(out);
        }
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.bool()?.then(|| T::read(input)).transpose()
    }
}

fn read_all<T: Coded, C: FromIterator<T>>(input: &mut Reader<'_>) -> Result<C, CodecError> {
    (0..input.count(1)?).map(|_| T::read(input)).collect()
}

impl<T: Coded> Coded for Vec<T> {
    fn write(&self, out: &mut Writer) {
        out.count(self.len());
        self.iter().for_each(|item| item.write(out));
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        read_all::<T, _>(input)
    }
}

impl<T: Coded + Ord> Coded for BTreeSet<T> {
    fn write(&self, out: &mut Writer) {
        out.count(self.len());
        self.iter().for_each(|item| item.write(out));
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        read_all::<T, _>(input)
    }
}

impl<K: Coded + Ord, V: Coded> Coded for BTreeMap<K, V> {
    fn write(&self, out: &mut Writer) {
        out.count(self.len());
        for (key, value) in self {
            key.write(out);
            value.write(out);
        }
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        read_all::<(K, V), _>(input)
    }
}
