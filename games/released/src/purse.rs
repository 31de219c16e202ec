//! What players have: gold.

use bytes::Bytes;
use marchland_region_core::{CodecError, Component, Context, EntityId, Reader, Writer};

use crate::{Rules, event};

/// A component: what the rules remember about a character. It goes with the character wherever it goes, and is kept when the player leaves.
#[derive(Clone, Debug, PartialEq)]
pub struct Purse {
    /// Pieces.
    pub gold: u32,
}

impl Component for Purse {
    const TAG: u32 = 1;
    const NAME: &'static str = "purse";

    fn put(&self, out: &mut Writer) {
        out.u32(self.gold);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { gold: input.u32()? })
    }
}

/// Puts gold into a purse.
pub(crate) fn add(ctx: &mut Context<'_, Rules>, who: EntityId, gold: u32) {
    ctx.change(who, |purse: &mut Purse| purse.gold += gold);
    tell(ctx, who);
}

/// Tells players that their purse has changed.
pub(crate) fn tell(ctx: &mut Context<'_, Rules>, who: EntityId) {
    if let Some(character) = ctx.character_of(who) {
        let body = told(ctx, who);
        // Who is not there to be told asks when they are back.
        let _ = ctx.tell(character, event::PURSE, body);
    }
}

/// A purse, as its owner is told.
pub(crate) fn told(ctx: &Context<'_, Rules>, who: EntityId) -> Bytes {
    let mut out = Writer::new();
    out.u32(ctx.get::<Purse>(who).map_or(0, |purse| purse.gold));
    out.into_vec().into()
}
