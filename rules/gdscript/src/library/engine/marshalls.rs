//! `Marshalls`, which converts to and from base64.

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::{GeneralPurpose, GeneralPurposeConfig};

use super::EngineClass;
use crate::library::encoding::{binary, bytes, text};
use crate::run::{Error, Evaluator, Outcome, Value};

const BASE64: GeneralPurpose =
    GeneralPurpose::new(&STANDARD, GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true));
const BYTES_PER_STEP: usize = 4;

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Marshalls",
    base: "RefCounted",
    is_singleton: true,
    declarations: "",
    methods: &[
        ("raw_to_base64(array: PackedByteArray) -> String", |e, a| {
            bytes::read(e, a.get(0)).and_then(|raw| encode(e, &raw))
        }),
        ("base64_to_raw(base64_str: String) -> PackedByteArray", |e, a| {
            decode(e, a.get(0)).and_then(|raw| bytes::make(e, &raw))
        }),
        ("utf8_to_base64(utf8_str: String) -> String", |e, a| e.text(a.get(0)).and_then(|it| encode(e, it.as_bytes()))),
        ("base64_to_utf8(base64_str: String) -> String", |e, a| {
            decode(e, a.get(0)).and_then(|raw| text::from_utf8(e, &raw))
        }),
        ("variant_to_base64(variant: Variant, full_objects: bool = false) -> String", |e, a| {
            binary::encode(e, a.get(0)).and_then(|raw| encode(e, &raw))
        }),
        ("base64_to_variant(base64_str: String, allow_objects: bool = false) -> Variant", |e, a| {
            let raw = decode(e, a.get(0))?;
            Ok(binary::decode(e, &raw)?.0)
        }),
    ],
};

fn encode(e: &mut Evaluator<'_>, raw: &[u8]) -> Outcome {
    e.spend(raw.len() / BYTES_PER_STEP)?;
    e.string(&BASE64.encode(raw))
}

/// The text can have several lines.
fn decode(e: &mut Evaluator<'_>, string: Value) -> Outcome<Vec<u8>> {
    let text = e.text(string)?;
    e.spend(text.len() / BYTES_PER_STEP)?;
    let joined = String::from_iter(text.lines().map(|line| line.trim_end_matches(' ')));
    BASE64.decode(joined).map_err(|_| Error::Invalid("the text is not base64").into())
}
