//! The fields of messages, and all else that the derives and scripts need to encode them. Games do not use it directly.
//!
//! The traits mirror what protobuf can express: a [`Value`] is a scalar, an enum or a message, and a [`Field`] is a
//! value or one container of values. Equal values always encode to equal bytes, because replicas hash them.

mod containers;
mod scalars;

pub use crate::protobuf::{
    DecodeError, EMPTY_MARK, Input, Key, Source, VERSIONED, WireType, begin_nested, end_nested, split_stored,
    write_empty_mark, write_key, write_nested, write_varint,
};
use crate::schema::{Type, Types};

/// A scalar, an enum or a message.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be stored or sent",
    label = "not supported here",
    note = "add `#[derive(Message)]` to your own types, and wrap a container inside a container in a struct"
)]
#[expect(missing_docs, reason = "the items correspond to those of `Field`")]
pub trait Value: Sized + Send + Sync + 'static {
    const WIRE: WireType;
    const FIXED_SIZE: bool;
    const LOSSY: bool = false;
    fn zero() -> Self;
    /// Whether the value may be left out.
    fn is_zero(&self) -> bool;
    fn duplicate(&self) -> Self;
    fn write(&self, out: &mut Vec<u8>);
    fn read(&mut self, input: &mut Input<'_>) -> Result<(), DecodeError>;
    fn describe(types: &mut Types) -> Type;
}

/// The type of a field.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a field of a component or message",
    label = "not supported",
    note = "use bool, u8 to u64, i8 to i64, f32, f64, String, Bytes, Entity, Vec2, Vec3, Duration, Time, a type with \
            `#[derive(Message)]`, or one Option, Vec, BTreeSet or BTreeMap of these",
    note = "`usize` and the order of a `HashMap` differ between machines: use u32 and BTreeMap"
)]
pub trait Field: Sized + Send + Sync + 'static {
    /// Whether the type contains no strings, lists or maps.
    const FIXED_SIZE: bool;
    /// Whether the encoding drops precision. `duplicate` drops it too, and is applied after a write, so that a replica
    /// that kept running equals one that was restored.
    const LOSSY: bool;
    /// Whether it is a value rather than a container.
    const SINGLE: bool = false;
    /// Whether reading sorts the values and drops duplicates.
    const SET: bool = false;
    /// The value of a field that is absent.
    fn zero() -> Self;
    /// Like `clone`, so that games need not derive `Clone`.
    fn duplicate(&self) -> Self;
    /// Appends the field. A zero is left out unless `always` is set.
    fn write_field(&self, number: u32, always: bool, out: &mut Vec<u8>);
    /// Merges one occurrence of the field, as protobuf specifies.
    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError>;
    /// Adds the named types that it uses to `types`.
    fn describe(types: &mut Types) -> Type;
}
