//! The built-in messages: `()` and the vectors.

use glam::{IVec2, Vec2, Vec3};

use super::Message;
use crate::schema::{self, Kind, Scalar, Type, Types};
use crate::wire::{DecodeError, Field, Input, Key};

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
    ($ty:ident as $name:literal of $scalar:ident, $doc:literal, $($axis:ident = $number:literal),*) => {
        impl Message for $ty {
            const NAME: &'static str = $name;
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
                let axis = |name, number| schema::Field::new(name, number, Type::Scalar(Scalar::$scalar));
                types.define::<Self>(Self::NAME, $doc, Kind::Struct, |_| vec![$(axis(stringify!($axis), $number)),*])
            }
        }
    };
}

vector!(Vec2 as "Vec2" of F32, "Metres east and south.", x = 1, y = 2);

// At height 0 it has the bytes of a `Vec2`, which stored visits to instances rely on.
vector!(Vec3 as "Vec3" of F32, "Metres east, up and south.", x = 1, y = 3, z = 2);

// Scripts and generated clients know it as `Vector2i` by this name.
vector!(IVec2 as "Vec2i" of I32, "", x = 1, y = 2);
