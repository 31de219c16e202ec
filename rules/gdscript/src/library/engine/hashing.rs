//! `HashingContext`, which digests bytes in parts.

use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha256};

use super::{EngineClass, error_constant};
use crate::library::encoding::bytes;
use crate::library::encoding::text::DIGEST_STEPS;
use crate::library::{Arguments, int};
use crate::run::{Error, Evaluator, Outcome, State, ensure};

const NOT_STARTED: Error = Error::Invalid("the HashingContext has not been started");

pub(super) const CLASS: EngineClass = EngineClass {
    name: "HashingContext",
    base: "RefCounted",
    is_singleton: false,
    declarations: "enum HashType { HASH_MD5, HASH_SHA1, HASH_SHA256 }",
    methods: &[
        ("start(type: HashType) -> Error", start),
        ("update(chunk: PackedByteArray) -> Error", update),
        ("finish() -> PackedByteArray", finish),
    ],
};

#[derive(Clone, Default)]
enum Hasher {
    #[default]
    Idle,
    Md5(Md5),
    Sha1(Sha1),
    Sha256(Sha256),
}

impl State for Hasher {
    const FROZEN: &'static str = "all handlers share this HashingContext; make a new one in the handler";

    fn size_bytes(&self) -> usize {
        0
    }
}

fn success() -> Outcome {
    int(error_constant("OK").unwrap_or_default())
}

fn start(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let hasher = e.state_mut(a.this)?;
    ensure(matches!(hasher, Hasher::Idle), "the HashingContext has already been started; call `finish` first")?;
    *hasher = match a.int(0) {
        0 => Hasher::Md5(Md5::new()),
        1 => Hasher::Sha1(Sha1::new()),
        2 => Hasher::Sha256(Sha256::new()),
        _ => return Err(Error::Invalid("no `HashType` has this number").into()),
    };
    success()
}

fn update(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let chunk = bytes::read(e, a.get(0))?;
    match e.state_mut(a.this)? {
        Hasher::Idle => return Err(NOT_STARTED.into()),
        Hasher::Md5(hasher) => hasher.update(chunk),
        Hasher::Sha1(hasher) => hasher.update(chunk),
        Hasher::Sha256(hasher) => hasher.update(chunk),
    }
    success()
}

fn finish(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    e.spend(DIGEST_STEPS)?;
    match std::mem::take(e.state_mut(a.this)?) {
        Hasher::Idle => Err(NOT_STARTED.into()),
        Hasher::Md5(hasher) => bytes::make(e, &hasher.finalize()),
        Hasher::Sha1(hasher) => bytes::make(e, &hasher.finalize()),
        Hasher::Sha256(hasher) => bytes::make(e, &hasher.finalize()),
    }
}
