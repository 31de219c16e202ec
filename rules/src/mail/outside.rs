//! Reports the progress of a call to the key that remembers it for a caller without a session. See [`crate::outside`].

use bytes::Bytes;
use marchland_region_core::service::OUTSIDE;
use marchland_region_core::{Code, hash};

use super::to_key::Mail;
use crate::Message;

#[derive(Message)]
#[message(name = "MarchlandFinished")]
pub(crate) struct Finished {
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    /// The last of these names replaces the others in the result.
    pub(crate) names: Vec<String>,
}

#[derive(Message)]
#[message(name = "MarchlandQueued")]
pub(crate) struct Queued;

pub(crate) fn finished(key: &str, code: Code, body: Bytes, names: Vec<String>) -> Mail {
    Mail::to_service(OUTSIDE, key, &Finished { code: code as u32, body, names })
}

/// Finds the [full text](crate::explanations) of the error with which a call has finished.
pub(crate) fn result_key(key: &str, body: &[u8]) -> u64 {
    hash(hash(0, key.as_bytes()), body)
}

pub(crate) fn queued(key: &str) -> Mail {
    Mail::to_service(OUTSIDE, key, &Queued)
}

/// Names the call that a key remembers, for operators.
pub(crate) fn describe(key: &str) -> String {
    let parts = key.split_once(' ').and_then(|(length, rest)| rest.split_at_checked(length.parse().ok()?));
    parts.map_or_else(|| key.to_owned(), |(actor, key)| format!("{actor}, with the idempotency key {key:?}"))
}
