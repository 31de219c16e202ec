//! The built-in values.

use std::time::Duration;

use bytes::Bytes;
use marchland_types::{CharacterId, EntityId, ItemId};

use super::{DecodeError, Input, Value, WireType, write_varint};
use crate::Time;
use crate::protobuf::{Primitive, unzigzag, zigzag};
use crate::schema::{Scalar, Type, Types};

macro_rules! scalar {
    (
        $ty:ty, $scalar:ident, $wire:expr,
        |$value:ident| $is_zero:expr, |$out:ident| $write:expr, |$input:ident| $read:expr
    ) => {
        impl Value for $ty {
            const WIRE: WireType = $wire;
            const FIXED_SIZE: bool = !matches!($wire, WireType::Length);

            #[inline]
            fn zero() -> Self {
                Self::default()
            }

            #[inline]
            fn is_zero(&self) -> bool {
                let $value = self;
                $is_zero
            }

            #[inline]
            fn duplicate(&self) -> Self {
                Clone::clone(self)
            }

            #[inline]
            fn write(&self, $out: &mut Vec<u8>) {
                let $value = self;
                $write;
            }

            #[inline]
            fn read(&mut self, $input: &mut Input<'_>) -> Result<(), DecodeError> {
                *self = $read;
                Ok(())
            }

            fn describe(_: &mut Types) -> Type {
                Type::Scalar(Scalar::$scalar)
            }
        }
    };
}

macro_rules! primitive {
    ($ty:ty, $scalar:ident, |$value:ident| $is_zero:expr) => {
        scalar!($ty, $scalar, <$ty as Primitive>::WIRE, |$value| $is_zero, |out| $value.put(out), |input| {
            Primitive::take(input)?
        });
    };
}

macro_rules! varint {
    ($ty:ty, $scalar:ident, |$value:ident| $to:expr, |$number:ident| $from:expr) => {
        scalar!($ty, $scalar, WireType::Varint, |$value| $to == 0, |out| write_varint($to, out), |input| {
            let $number = input.varint()?;
            $from
        });
    };
}

macro_rules! integers {
    ($($unsigned:ty: $u:ident, $signed:ty: $i:ident;)*) => {$(
        varint!($unsigned, $u, |value| u64::from(*value), |number| narrow(number)?);
        varint!($signed, $i, |value| zigzag(i64::from(*value)), |number| narrow(unzigzag(number))?);
    )*};
}

integers! { u8: U8, i8: I8; u16: U16, i16: I16; u32: U32, i32: I32; u64: U64, i64: I64; }
varint!(EntityId, Entity, |value| value.0, |number| Self(number));
varint!(CharacterId, Character, |value| value.0, |number| Self(number));
varint!(ItemId, Item, |value| value.0, |number| Self(number));
varint!(Time, Time, |value| value.unix_ms(), |number| Self::from_unix_ms(number));
primitive!(bool, Bool, |value| !*value);
primitive!(f32, F32, |value| value.to_bits() == 0);
primitive!(f64, F64, |value| value.to_bits() == 0);
primitive!(Bytes, Bytes, |value| value.is_empty());
primitive!(String, String, |value| value.is_empty());

/// Whole milliseconds.
impl Value for Duration {
    const WIRE: WireType = WireType::Varint;
    const FIXED_SIZE: bool = true;
    const LOSSY: bool = true;

    fn zero() -> Self {
        Self::ZERO
    }

    fn is_zero(&self) -> bool {
        self.as_millis() == 0
    }

    fn duplicate(&self) -> Self {
        Self::from_millis(crate::time::millis(*self))
    }

    fn write(&self, out: &mut Vec<u8>) {
        write_varint(crate::time::millis(*self), out);
    }

    fn read(&mut self, input: &mut Input<'_>) -> Result<(), DecodeError> {
        *self = Self::from_millis(input.varint()?);
        Ok(())
    }

    fn describe(_: &mut Types) -> Type {
        Type::Scalar(Scalar::Duration)
    }
}

#[inline]
fn narrow<Wide, Narrow: TryFrom<Wide>>(number: Wide) -> Result<Narrow, DecodeError> {
    Narrow::try_from(number).map_err(|_| DecodeError::OutOfRange)
}
