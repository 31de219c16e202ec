//! Keeps a party member's place for a short time after it has left the world, so that it can rejoin after a disconnect.

use marchland::prelude::*;

use crate::groups::{GroupKind, Memberships, PARTY_MAX, PARTY_WAITS};
use crate::rosters::Roster;

/// From a member's region. The roster keeps the newest one of each member as a row.
#[derive(Message)]
#[message(name = "SocialAttendance")]
struct Attendance {
    id: CharacterId,
    is_away: bool,
    /// A sign-in can overtake the sign-out from another region.
    number: u64,
}

#[derive(Message)]
#[message(name = "SocialOverdue")]
struct Overdue {
    id: CharacterId,
}

pub(crate) fn register(app: &mut App) {
    app.serve(attend).serve(overdue).rows::<Attendance>().unhashed::<Attendance>().unhashed::<Overdue>();
    app.on_entered(|ctx, who| report(ctx, who, false)).on_left(|ctx, who| report(ctx, who, true));
}

fn report(ctx: &mut Ctx<'_>, who: Entity, is_away: bool) -> Result {
    let Ok(seat) = Memberships::need(ctx, who, GroupKind::Party) else { return Ok(()) };
    let (id, number) = (ctx.character(who)?.id, ctx.get_mut::<Memberships>(who)?.next_ticket());
    ctx.send(To::key(attend, seat.key), Attendance { id, is_away, number })
}

fn attend(cx: &mut ServiceCtx<'_>, roster: &mut Roster, new: Attendance) -> Result {
    if roster.position(new.id).is_none() || cx.row::<Attendance>(new.id)?.is_some_and(|old| old.number > new.number) {
        return Ok(());
    }
    cx.put_row(new.id, &new)?;
    match new.is_away {
        true => cx.start_timer(overdue, new.id, Schedule::after(PARTY_WAITS), Overdue { id: new.id }),
        false => cx.stop_timer::<Overdue>(new.id),
    }
}

fn overdue(cx: &mut ServiceCtx<'_>, roster: &mut Roster, Overdue { id }: Overdue) -> Result {
    roster.position(id).map_or(Ok(()), |at| roster.dismiss(cx, at))
}

/// A member has left the party.
pub(crate) fn forget(cx: &mut ServiceCtx<'_>, id: CharacterId) -> Result {
    cx.remove_row::<Attendance>(id).and_then(|()| cx.stop_timer::<Overdue>(id))
}

/// Leaves out the members that are away.
pub(crate) fn present(cx: &ServiceCtx<'_>, mut members: Vec<CharacterId>) -> Result<Vec<CharacterId>> {
    let known = cx.rows::<Attendance>((), PARTY_MAX)?;
    members.retain(|id| !known.iter().any(|it| it.id == *id && it.is_away));
    Ok(members)
}
