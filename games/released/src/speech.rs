//! Talking to those near.

use bytes::Bytes;
use marchland_region_core::{Context, EntityId, Field, Form, Reader, Refusal, Writer};

use crate::{Rules, event};

const LONGEST_BYTES: usize = 200;

/// What those near are told.
pub(crate) const SAID: &[Field] = &[Field { name: "who", form: Form::Text }, Field { name: "words", form: Form::Text }];

pub(crate) fn say(ctx: &mut Context<'_, Rules>, who: EntityId, body: &[u8]) -> Result<Bytes, Refusal> {
    let words = Reader::new(body).text().map_err(|_| Refusal::malformed())?;
    if words.is_empty() || words.len() > LONGEST_BYTES || words.chars().any(char::is_control) {
        return Err(Refusal::because("say something, in at most 200 bytes"));
    }
    let mut said = Writer::new();
    said.bytes(ctx.entity(who).map_or("", |view| view.identity.name.as_ref()).as_bytes());
    said.bytes(words.as_bytes());
    ctx.shout(who, event::SAID, said.into_vec());
    Ok(Bytes::new())
}
