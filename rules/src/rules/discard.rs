//! Lets an operator discard a kept message, unless a feature cannot do without it.

use crate::delivery::Carrier;
use crate::delivery::kept::{self, Index, Kept};
use crate::delivery::service::pass_on;
use crate::goods::ledger;
use crate::instances::parking::Notice;
use crate::{App, KeptMessage, Message, OrRefuse, Result, ServiceCtx, refuse};

#[derive(Message)]
#[message(name = "MarchlandKeptDiscard")]
struct Discard {
    id: String,
}

pub(super) fn register(app: &mut App) {
    app.command(kept::DISCARD, |ctx, Discard { id }| discard(ctx.take_kept(&id)?, ctx));
    if app.services.groups > 0 {
        app.services
            .built_in(|cx: &mut ServiceCtx<'_>, index: &mut Index, Discard { id }| discard(index.take(cx, &id)?, cx));
        app.built_in_command(kept::DISCARD, false, pass_on::<Discard, KeptMessage>);
    }
}

fn discard(kept: Kept, carrier: &mut impl Carrier) -> Result<KeptMessage> {
    (kept.code != Notice::CODE).or_refuse("a parked instance's message can only be retried")?;
    (!ledger::is_needed(kept.code)).or_refuse("lines of the ledger can only be retried")?;
    kept.parcel.write_off(carrier, "discarded");
    carrier.reply(&kept.parcel.caller(), refuse(format!("an operator discarded it: {}", kept.reason)));
    Ok(kept.describe(carrier.rules_and_time().0))
}
