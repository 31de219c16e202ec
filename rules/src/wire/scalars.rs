//! The built-in values and messages.

use std::time::Duration;

use bytes::Bytes;
use glam::{Vec2, Vec3};
use marchland_types::{CharacterId, EntityId, ItemId};

use super::{DecodeError, Field, Input, Key, Value, WireType, write_varint};
use crate::schema::{self, Kind, Scalar, Type, Types};
use crate::{Message, Time};

macro_rules! scalar {
    (
        $ty:ty, $scalar:ident, $wire:ident,
        |$value:ident| $is_zero:expr, |$out:ident| $write:expr, |$input:ident| $read:expr
    ) => {
        impl Value for $ty {
            const WIRE: WireType = WireType::$wire;
            const FIXED_SIZE: bool = !matches!(WireType::$wire, WireType::Length);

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

macro_rules! varint {
    ($ty:ty, $scalar:ident, |$value:ident| $to:expr, |$number:ident| $from:expr) => {
        scalar!($ty, $scalar, Varint, |$value| $to == 0, |out| write_varint($to, out), |input| {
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

/// Unlike prost, this keeps the sign of a zero, so that a restored replica equals one that kept running. All NaNs are
/// written alike, because their bits differ between processors.
macro_rules! float {
    ($ty:ty, $scalar:ident, $wire:ident, $nan:literal) => {
        scalar!(
            $ty,
            $scalar,
            $wire,
            |value| value.to_bits() == 0,
            |out| out.extend(if value.is_nan() { $nan } else { value.to_bits() }.to_le_bytes()),
            |input| {
                let value = <$ty>::from_le_bytes(input.array()?);
                input.check_finite(value.is_finite())?;
                value
            }
        );
    };
}

integers! { u8: U8, i8: I8; u16: U16, i16: I16; u32: U32, i32: I32; u64: U64, i64: I64; }
varint!(bool, Bool, |value| u64::from(*value), |number| number != 0);
varint!(EntityId, Entity, |value| value.0, |number| Self(number));
varint!(CharacterId, Character, |value| value.0, |number| Self(number));
varint!(ItemId, Item, |value| value.0, |number| Self(number));
varint!(Time, Time, |value| value.unix_ms(), |number| Self::from_unix_ms(number));
float!(f32, F32, Fixed32, 0x7fc0_0000_u32);
float!(f64, F64, Fixed64, 0x7ff8_0000_0000_0000_u64);
scalar!(Bytes, Bytes, Length, |value| value.is_empty(), |out| write_bytes(value, out), |input| {
    Self::copy_from_slice(input.delimited()?.rest())
});
scalar!(String, String, Length, |value| value.is_empty(), |out| write_bytes(value.as_bytes(), out), |input| {
    str::from_utf8(input.delimited()?.rest()).map_err(|_| DecodeError::NotUtf8)?.to_owned()
});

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

#[inline]
fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

#[inline]
fn unzigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}

fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    write_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// The request or reply of a route that needs none.
impl Message for () {
    const NAME: &'static str = "Empty";
    const FIXED_SIZE: bool = true;

    fn zero() {}

    fn duplicate(&self) {}

    fn write_fields(&self, _: &mut Vec<u8>) {}

    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
        input.skip(key)
    }

    fn describe(types: &mut Types) -> Type {
        types.define::<Self>(Self::NAME, "", Kind::Struct, |_| Vec::new())
    }
}

macro_rules! vector {
    ($ty:ident, $doc:literal, $($axis:ident = $number:literal),*) => {
        impl Message for $ty {
            const NAME: &'static str = stringify!($ty);
            const FIXED_SIZE: bool = true;

            fn zero() -> Self {
                Self::ZERO
            }

            fn duplicate(&self) -> Self {
                *self
            }

            fn write_fields(&self, out: &mut Vec<u8>) {
                $(self.$axis.write_field($number, false, out);)*
            }

            fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError> {
                match key.number {
                    $($number => Field::read_field(&mut self.$axis, key, input),)*
                    _ => input.skip(key),
                }
            }

            fn describe(types: &mut Types) -> Type {
                let axis = |name, number| schema::Field::new(name, number, Type::Scalar(Scalar::F32));
                types.define::<Self>(Self::NAME, $doc, Kind::Struct, |_| vec![$(axis(stringify!($axis), $number)),*])
            }
        }
    };
}

vector!(Vec2, "Metres east and south.", x = 1, y = 2);
// At height 0 it has the bytes of a `Vec2`, which stored visits to instances rely on.
vector!(Vec3, "Metres east, up and south.", x = 1, y = 3, z = 2);
