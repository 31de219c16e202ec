//! Encodes, decodes and describes whole messages, and makes each a [`Value`] for the fields of others.

use super::Message;
use crate::protobuf::{DecodeError, Input, Source, VERSIONED, WireType, end_nested, split_stored};
use crate::schema::{Shape, Type, Types};
use crate::wire::Value;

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

pub(crate) fn decode<M: Message>(bytes: &[u8], source: Source) -> Result<M, DecodeError> {
    let mut message = <M as Message>::zero();
    Input::new(bytes, source).fields(|key, input| Message::read_field(&mut message, key, input))?;
    Ok(message)
}

/// Appends a value in the form in which it is stored.
pub(crate) fn write_stored<M: Message>(message: &M, out: &mut Vec<u8>) {
    if M::VERSION > 1 {
        out.extend([VERSIONED, M::VERSION]);
    }
    message.write_fields(out);
}

pub(crate) fn decode_stored<M: Message>(bytes: &[u8]) -> Result<M, DecodeError> {
    let (version, bytes) = split_stored(bytes);
    decode_version(version, bytes)
}

/// Decodes a stored value, and migrates it if it has an earlier version.
pub fn decode_version<M: Message>(version: u8, bytes: &[u8]) -> Result<M, DecodeError> {
    if version == M::VERSION { decode(bytes, Source::Storage) } else { M::migrate(version, bytes) }
}

impl Types {
    /// The types of one message.
    pub fn of<M: Message>() -> Self {
        let mut types = Self::default();
        M::describe(&mut types);
        types
    }

    #[doc(hidden)]
    pub fn note_version<M: Message>(&mut self) {
        if M::VERSION > 1 {
            self.note_earlier_versions(M::NAME, M::VERSION, M::earlier_versions);
        }
    }
}

impl Shape {
    /// Every version that `M` can read, from version 1 to its own.
    pub fn versions_of<M: Message>() -> Vec<Self> {
        let mut versions = M::earlier_versions();
        versions.push(Self { root: M::NAME.to_owned(), types: Types::of::<M>().without_hints() });
        versions
    }
}
