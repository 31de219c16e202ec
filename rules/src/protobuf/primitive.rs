//! Protobuf's own scalar types.

use bytes::Bytes;

use super::{DecodeError, Input, WireType, write_varint};

/// A value that protobuf encodes without a description. A signed integer is its `sint64`.
pub(crate) trait Primitive: Sized {
    const WIRE: WireType;

    /// Appends the value without a key.
    fn put(&self, out: &mut Vec<u8>);

    fn take(input: &mut Input<'_>) -> Result<Self, DecodeError>;
}

macro_rules! primitive {
    ($ty:ty, $wire:ident, |$value:ident, $out:ident| $put:expr, |$input:ident| $take:expr) => {
        impl Primitive for $ty {
            const WIRE: WireType = WireType::$wire;

            #[inline]
            fn put(&self, $out: &mut Vec<u8>) {
                let $value = self;
                $put;
            }

            #[inline]
            fn take($input: &mut Input<'_>) -> Result<Self, DecodeError> {
                $take
            }
        }
    };
}

/// Unlike prost, this keeps the sign of a zero, so that a restored replica equals one that kept running. All NaNs are
/// written alike, because their bits differ between processors.
macro_rules! float {
    ($ty:ty, $wire:ident, $nan:literal) => {
        primitive!(
            $ty,
            $wire,
            |value, out| out.extend(if value.is_nan() { $nan } else { value.to_bits() }.to_le_bytes()),
            |input| {
                let value = <$ty>::from_le_bytes(input.array()?);
                input.check_finite(value.is_finite())?;
                Ok(value)
            }
        );
    };
}

primitive!(bool, Varint, |value, out| write_varint(u64::from(*value), out), |input| Ok(input.varint()? != 0));
primitive!(u64, Varint, |value, out| write_varint(*value, out), |input| input.varint());
primitive!(i64, Varint, |value, out| write_varint(zigzag(*value), out), |input| input.varint().map(unzigzag));
float!(f32, Fixed32, 0x7fc0_0000_u32);
float!(f64, Fixed64, 0x7ff8_0000_0000_0000_u64);
primitive!(Bytes, Length, |value, out| write_bytes(value, out), |input| {
    Ok(Self::copy_from_slice(input.delimited()?.rest()))
});
primitive!(String, Length, |value, out| write_bytes(value.as_bytes(), out), |input| {
    str::from_utf8(input.delimited()?.rest()).map(str::to_owned).map_err(|_| DecodeError::NotUtf8)
});

#[inline]
pub(crate) fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

#[inline]
pub(crate) fn unzigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}

fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    write_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}
