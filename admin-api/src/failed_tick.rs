//! The file in which a node keeps the tick of a failed handler, and the id by which operators ask for it.
//!
//! ```text
//! file   HEADER, the digest of the rest as a little-endian u64, a FailedTick
//! ```

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use marchland_proto::storage::{FailedTick, KeptFailure};
use prost::Message;
use serde::{Serialize, Serializer};

use crate::files::digest;

const HEADER: &[u8] = b"marchland failed tick 1\n";
/// The key of [`FailedTick::failure`], which is encoded first.
const FAILURE_KEY: &[u8] = b"\x0a";
/// This much of a file is enough for [`failure_of`].
pub const START_BYTES: usize = 4096;
/// A protobuf message cannot be larger.
pub const FILE_MAX_BYTES: u64 = i32::MAX as u64;

/// Names one mistake in one version of a world's rules. It is never 0, which stands for none in messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailureId(pub u32);

impl FailureId {
    /// From a field of a message.
    #[must_use]
    pub fn of(field: u32) -> Option<Self> {
        (field != 0).then_some(Self(field))
    }

    /// The command that replays the failure.
    #[must_use]
    pub fn command(self) -> String {
        format!("marchland replay --failure {self}")
    }
}

impl fmt::Display for FailureId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

impl FromStr for FailureId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let id = if text.len() == 8 { u32::from_str_radix(text, 16).ok().and_then(Self::of) } else { None };
        id.ok_or("an ID has eight hexadecimal digits, and `marchland replay --failures` lists them")
    }
}

impl Serialize for FailureId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The bytes of the file.
#[must_use]
pub fn encode(tick: &FailedTick) -> Vec<u8> {
    let mut file = [HEADER, &[0; 8]].concat();
    tick.encode(&mut file).expect("a vector grows");
    let (sum, body) = file[HEADER.len()..].split_at_mut(8);
    sum.copy_from_slice(&digest(body).to_le_bytes());
    file
}

/// `None` if the file is damaged, or has another format.
#[must_use]
pub fn decode(file: &Bytes) -> Option<FailedTick> {
    let (sum, body) = file.strip_prefix(HEADER)?.split_first_chunk()?;
    if *sum != digest(body).to_le_bytes() {
        return None;
    }
    FailedTick::decode(file.slice_ref(body)).ok()
}

/// Reads the start of a file, without checking the rest.
#[must_use]
pub fn failure_of(start: &[u8]) -> Option<KeptFailure> {
    KeptFailure::decode_length_delimited(start.strip_prefix(HEADER)?.get(8..)?.strip_prefix(FAILURE_KEY)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_whole_or_refused() {
        let failure = KeptFailure { id: 7, text: "no ore".into(), ..KeptFailure::default() };
        let tick = FailedTick { failure: Some(failure.clone()), state: "state".into(), ..FailedTick::default() };
        let file = Bytes::from(encode(&tick));
        assert_eq!((decode(&file), failure_of(&file[..file.len() - 3])), (Some(tick), Some(failure)));
        for at in 0..file.len() {
            let mut damaged = file.to_vec();
            damaged[at] ^= 1;
            assert_eq!((decode(&damaged.into()), decode(&file.slice(..at))), (None, None), "byte {at}");
        }
    }

    #[test]
    fn an_id_has_eight_digits() {
        assert_eq!(FailureId(0xab).to_string().parse(), Ok(FailureId(0xab)));
        assert!(["ab", "00000000", "../../id", ""].iter().all(|text| text.parse::<FailureId>().is_err()));
    }
}
