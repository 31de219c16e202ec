//! Wells: each holds some gold, and fills up again.

use bytes::Bytes;
use marchland_region_core::{CodecError, Component, Context, EntityId, Reader, Refusal, Spawn, Timer, Writer};

use crate::{REACH_M, Rules, kind, purse, timer};

/// Pieces in a full well.
pub const FULL: u32 = 5;
const REFILL_MS: u64 = 5_000;

/// What a well holds.
#[derive(Clone, Debug, PartialEq)]
pub struct Well {
    /// Pieces.
    pub gold: u32,
}

impl Component for Well {
    const TAG: u32 = 2;
    const NAME: &'static str = "well";

    fn put(&self, out: &mut Writer) {
        out.u32(self.gold);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { gold: input.u32()? })
    }
}

pub(crate) fn dig(ctx: &mut Context<'_, Rules>, [x, z]: [f32; 2]) {
    if let Some(well) = ctx.spawn(Spawn::new(kind::WELL).at([x, 0.0, z])) {
        ctx.set(well, Well { gold: FULL });
        show(ctx, well);
    }
}

pub(crate) fn draw(ctx: &mut Context<'_, Rules>, who: EntityId) -> Result<Bytes, Refusal> {
    let place = ctx.position(who).ok_or(Refusal::because("you are not here"))?;
    let has_gold = |near: EntityId| ctx.get::<Well>(near).is_some_and(|well| well.gold > 0);
    let well = ctx.nearest(place, REACH_M, has_gold).ok_or(Refusal::because("there is no gold within reach"))?;
    ctx.change(well, |well: &mut Well| well.gold -= 1);
    ctx.after(REFILL_MS, Timer { entity: Some(well), code: timer::REFILL, argument: 0 });
    show(ctx, well);
    purse::add(ctx, who, 1);
    Ok(purse::told(ctx, who))
}

pub(crate) fn refill(ctx: &mut Context<'_, Rules>, well: EntityId) {
    ctx.change(well, |well: &mut Well| well.gold = (well.gold + 1).min(FULL));
    show(ctx, well);
}

/// Everyone near sees how much is left.
fn show(ctx: &mut Context<'_, Rules>, well: EntityId) {
    let mut look = Writer::new();
    look.u32(ctx.get::<Well>(well).map_or(0, |well| well.gold));
    ctx.set_look(well, look.into_vec());
}
