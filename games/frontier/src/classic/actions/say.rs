//! Says something to those near: an area event with [`Said`].

use bytes::Bytes;
use marchland_region_core::{Context, EntityId, Refusal};
use prost::Message;

use crate::classic::messages::{Said, Say};
use crate::classic::{EVENT_SAID, Frontier, SAY_MAX_BYTES, talk};

pub(crate) fn say(ctx: &mut Context<'_, Frontier>, who: EntityId, what: Say) -> Result<Bytes, Refusal> {
    if let Some(notice) = ctx.muted(who) {
        return Err(Refusal::because(notice.to_owned()));
    }
    if what.text.is_empty() || what.text.len() > SAY_MAX_BYTES {
        return Err(Refusal::because("say something, in at most 200 bytes"));
    }
    let mut text = what.text;
    if let Some(harmful) = talk::harmful(&text) {
        if ctx.ground().plain_talk {
            return Err(Refusal::because(format!("a saying may not contain U+{:04X}", harmful as u32)));
        }
        text = talk::plain(&text);
    }
    let name = ctx.entity(who).map(|view| view.identity.name.to_string()).unwrap_or_default();
    ctx.shout(who, EVENT_SAID, Said { name, text }.encode_to_vec());
    Ok(Bytes::new())
}
