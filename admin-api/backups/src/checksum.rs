//! Checksums of chunks and of JSON files. None of them needs a secret key.

use std::num::ParseIntError;

use serde::de::Error;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

const FIELD: &str = "checksum";

/// SHA-256 in hex.
pub(crate) fn checksum(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

/// A chunk's size and hash after encryption. It is short, because each manifest has one for every chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Stored {
    pub(crate) size_bytes: u64,
    /// The start of its SHA-256.
    hash: u64,
}

impl Stored {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        let hash = Sha256::digest(bytes)[..8].iter().fold(0, |hash, byte| hash << 8 | u64::from(*byte));
        Self { size_bytes: bytes.len() as u64, hash }
    }
}

impl From<Stored> for String {
    fn from(stored: Stored) -> Self {
        format!("{}:{:016x}", stored.size_bytes, stored.hash)
    }
}

impl TryFrom<String> for Stored {
    type Error = ParseIntError;

    fn try_from(text: String) -> Result<Self, ParseIntError> {
        let (size, hash) = text.split_once(':').unwrap_or_default();
        Ok(Self { size_bytes: size.parse()?, hash: u64::from_str_radix(hash, 16)? })
    }
}

/// Covers the values and not the text, so that a file survives other line endings and a formatter.
fn checksum_of(document: &mut Value) -> String {
    document.sort_all_objects();
    checksum(document.to_string().as_bytes())
}

/// Encodes a struct as JSON, with a checksum as an additional field.
pub(crate) fn seal(content: &impl Serialize) -> Vec<u8> {
    let mut document = serde_json::json!(content);
    document[FIELD] = checksum_of(&mut document).into();
    format!("{document:#}").into_bytes()
}

/// Verifies and removes the checksum. The manifests of version 0.1.0 have none.
pub(crate) fn unseal(text: &str) -> serde_json::Result<Value> {
    let mut document: Value = text.parse()?;
    match document.as_object_mut().and_then(|fields| fields.remove(FIELD)) {
        Some(expected) if expected != checksum_of(&mut document) => Err(Error::custom("checksum mismatch")),
        _ => Ok(document),
    }
}
