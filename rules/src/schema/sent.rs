//! Keeps earlier clients from misreading what the server sends: events, components and replies.
//!
//! One encoded event or component goes to many clients, so the server cannot check each as it does for a call. Once a
//! type has been published with two shapes that disagree, its values begin with the shapes that read them correctly,
//! and each client looks for its own. A client of release 0.2.0 does not look. It may have the first shape, so a value
//! which that would misread also gets a code that no client of that release knows.

use std::collections::BTreeMap;

use super::calls::{Part, Root, compare, part_of, split_shape};
use crate::Bytes;

/// It is above every [code](crate::code_of), and the sum is still a number that a protobuf field can have.
pub(crate) const HIDDEN: u32 = 1 << 28;

/// How the values of one type are sent.
pub(crate) struct Mark {
    pub(crate) code: u32,
    /// A protobuf field with the hashes of the shapes that can read it.
    pub(crate) prefix: Vec<u8>,
}

/// By the codes of the types that need one.
#[derive(Default)]
pub(crate) struct Marks(pub(crate) BTreeMap<u32, Mark>);

pub(crate) fn hash_in(part: &[u8]) -> [u8; 4] {
    part.last_chunk().copied().unwrap_or_default()
}

/// What a client looks for in a [`Mark::prefix`].
pub(crate) fn shape_hash(root: Root<'_>) -> u32 {
    u32::from_le_bytes(hash_in(&part_of(root)))
}

/// Whether a client of the old type can read the new one.
pub(super) fn extends(new: Root<'_>, old: Root<'_>) -> bool {
    compare(new, &part_of(old)) == Part::Known
}

pub(crate) fn plain_code(sent: u32) -> u32 {
    sent & !HIDDEN
}

/// A value as a client of the present rules reads it.
pub(crate) fn unmarked(code: u32, body: &Bytes) -> (u32, Bytes) {
    (plain_code(code), body.slice_ref(split_shape(body).1))
}

impl Marks {
    /// The code with which a type is sent, and the bytes before each value.
    pub(crate) fn of(&self, code: u32) -> (u32, &[u8]) {
        self.0.get(&code).map_or((code, &[]), |mark| (mark.code, &mark.prefix))
    }

    /// An event as it is sent.
    pub(crate) fn apply(&self, code: u32, body: Bytes) -> (u32, Bytes) {
        match self.0.get(&code) {
            Some(mark) => (mark.code, [&mark.prefix[..], &body].concat().into()),
            None => (code, body),
        }
    }
}
