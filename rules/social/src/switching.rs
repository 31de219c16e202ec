//! Lets a player who is alone in a party accept an invitation to another, as when two players invite each other.
//!
//! The call checks the old party, joins the new one, and only then leaves the old one, so a refusal changes nothing.

use marchland::prelude::*;

use crate::groups::Seat;
use crate::rosters::{self, Join, Roster};

#[derive(Message)]
#[message(name = "SocialSwitch")]
pub(crate) struct Switch {
    pub(crate) old: String,
    pub(crate) new: Seat,
}

/// As a row of the old party, it marks a switch in progress. As a message, it ends that.
#[derive(Message, Clone, Copy)]
#[message(name = "SocialSwitching")]
struct Switching {
    leaver: Option<CharacterId>,
}

pub(crate) fn register(app: &mut App) {
    app.serve(switch).serve(finish).rows::<Switching>();
}

pub(crate) fn switch(cx: &mut ServiceCtx<'_>, roster: &mut Roster, call: Switch) -> Result<Forward<()>> {
    if cx.key() == call.old {
        (roster.members.len() <= 1).or_refuse("you are already in a party")?;
        cx.put_row((), &Switching { leaver: None })?;
        return Ok(forward(switch, call.new.key.clone(), call).or_undo(Switching { leaver: None }));
    }
    // Two players who accept each other at the same time would otherwise swap their parties.
    (cx.key() < call.old.as_str() || cx.row::<Switching>(())?.is_none())
        .or_refuse("that player is accepting an invitation too")?;
    drop(rosters::join(cx, roster, Join { seat: call.new, founds: None })?);
    let leaves = Switching { leaver: Some(cx.caller()?.id) };
    Ok(forward(finish, call.old, leaves).or_undo(leaves))
}

fn finish(cx: &mut ServiceCtx<'_>, roster: &mut Roster, Switching { leaver }: Switching) -> Result {
    cx.remove_row::<Switching>(())?;
    leaver.and_then(|id| roster.position(id)).map_or(Ok(()), |at| roster.dismiss(cx, at))
}
