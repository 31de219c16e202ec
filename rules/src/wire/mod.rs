//! The protobuf encoding behind the derives. Games do not use this module directly.
//!
//! The traits mirror what protobuf can express: a [`Value`] is a scalar, an enum or a message, and a [`Field`] is a
//! value or one container of values. Equal values always encode to equal bytes, because replicas hash them.

mod containers;
mod input;
mod scalars;

pub use self::input::{DecodeError, Input, Key, Source, WireType};
use crate::Message;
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

#[diagnostic::do_not_recommend]
impl<M: Message> Value for M {
    const WIRE: WireType = WireType::Length;
    const FIXED_SIZE: bool = <M as Message>::FIXED_SIZE;
    const LOSSY: bool = <M as Message>::LOSSY;

    fn zero() -> Self {
        <M as Message>::zero()
    }

    /// Always written, so that clients get an object rather than `null`.
    fn is_zero(&self) -> bool {
        false
    }

    fn duplicate(&self) -> Self {
        Message::duplicate(self)
    }

    fn write(&self, out: &mut Vec<u8>) {
        out.push(0);
        let start = out.len();
        self.write_fields(out);
        end_nested(start, out);
    }

    fn read(&mut self, input: &mut Input<'_>) -> Result<(), DecodeError> {
        input.delimited()?.fields(|key, input| Message::read_field(self, key, input))
    }

    fn describe(types: &mut Types) -> Type {
        <M as Message>::describe(types)
    }
}

/// Appends a base-128 varint.
#[inline]
pub fn write_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Appends what precedes a field's value.
#[inline]
pub fn write_key(number: u32, wire: WireType, out: &mut Vec<u8>) {
    write_varint(u64::from(number) << 3 | wire as u64, out);
}

/// A script's container that was added to its class reads its initial value while it is absent. So an empty one writes
/// a zero under its number plus this, which no variable can have.
pub const EMPTY_MARK: u32 = 20_000;

/// See [`EMPTY_MARK`].
pub fn write_empty_mark(number: u32, out: &mut Vec<u8>) {
    write_key(EMPTY_MARK + number, WireType::Varint, out);
    out.push(0);
}

/// Appends a length-delimited field whose content `write` appends.
#[inline]
pub fn write_nested(number: u32, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = begin_nested(number, out);
    write(out);
    end_nested(start, out);
}

/// Starts a length-delimited field, and returns where its content starts. It reserves one byte for the length, which
/// is enough for most messages, so that they are encoded in one pass.
#[inline]
pub fn begin_nested(number: u32, out: &mut Vec<u8>) -> usize {
    write_key(number, WireType::Length, out);
    out.push(0);
    out.len()
}

/// Writes the length into the byte before `start`.
#[inline]
pub fn end_nested(start: usize, out: &mut Vec<u8>) {
    match out.len() - start {
        short @ ..0x80 => out[start - 1] = short as u8,
        long => widen_length(out, start - 1, long),
    }
}

fn widen_length(out: &mut Vec<u8>, at: usize, length: usize) {
    let mut varint = Vec::new();
    write_varint(length as u64, &mut varint);
    out.splice(at..=at, varint);
}

pub(crate) fn decode<M: Message>(bytes: &[u8], source: Source) -> Result<M, DecodeError> {
    let mut message = <M as Message>::zero();
    Input::new(bytes, source).fields(|key, input| Message::read_field(&mut message, key, input))?;
    Ok(message)
}

/// Starts a stored value whose version is above 1; the version follows. No protobuf message starts with this byte.
pub const VERSIONED: u8 = 0;

/// Appends a value in the form in which it is stored.
pub(crate) fn write_stored<M: Message>(message: &M, out: &mut Vec<u8>) {
    if M::VERSION > 1 {
        out.extend([VERSIONED, M::VERSION]);
    }
    message.write_fields(out);
}

/// The version of a stored value, and its protobuf encoding.
pub fn split_stored(bytes: &[u8]) -> (u8, &[u8]) {
    match bytes {
        [VERSIONED, version, rest @ ..] => (*version, rest),
        _ => (1, bytes),
    }
}

pub(crate) fn decode_stored<M: Message>(bytes: &[u8]) -> Result<M, DecodeError> {
    let (version, bytes) = split_stored(bytes);
    decode_version(version, bytes)
}

/// Decodes a stored value, and migrates it if it has an earlier version.
pub fn decode_version<M: Message>(version: u8, bytes: &[u8]) -> Result<M, DecodeError> {
    if version == M::VERSION { decode(bytes, Source::Storage) } else { M::migrate(version, bytes) }
}
