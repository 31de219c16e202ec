//! The stored form of a message: its version, and then its protobuf encoding.

use serde_json::Value as Json;

use crate::data::codec;
use crate::schema::Types;
use crate::{Error, Message, Result};

#[inline(never)]
pub(crate) fn encode<M: Message>(message: &M) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::write_stored(message, &mut bytes);
    bytes
}

#[inline(never)]
pub(crate) fn decode<M: Message>(bytes: &[u8]) -> Result<M> {
    codec::decode_stored(bytes).map_err(|error| Error::Unreadable { name: M::NAME, error })
}

pub(crate) fn to_json<M: Message>(bytes: &[u8]) -> Result<Json> {
    #[inline(never)]
    fn convert(name: &'static str, types: fn() -> Types, plain: Result<Vec<u8>>) -> Result<Json> {
        types().to_json(name, &plain?).map_err(|error| Error::Unreadable { name, error })
    }
    convert(M::NAME, Types::of::<M>, decode::<M>(bytes).map(|message| message.encode()))
}
