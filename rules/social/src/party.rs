//! What a region's rules know about a character's party.

use marchland::Setting;
use marchland::prelude::*;

use crate::groups::{GroupKind, Memberships, Seat};

/// A character has it while it is in a party. It follows the roster within a few ticks.
#[derive(Component, Clone)]
#[component(name = "SocialParty")]
pub struct Party {
    pub(crate) seat: Seat,
    /// All of them, wherever they are, in the order in which they joined.
    pub members: Vec<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialPartyChanged")]
struct Changed;

/// A [setting](App::setting) that runs for a character after its [`Party`] has come, changed or gone.
pub struct OnPartyChanged(pub fn(&mut Ctx<'_>, Entity) -> Result);

impl Setting for OnPartyChanged {
    /// A function cannot be compared.
    fn track(&self, _: &mut App) {}
}

/// A character and the members of its party within a radius of it, nearest first. Any of them can be a ghost.
pub fn members_near(ctx: &Ctx<'_>, who: Entity, radius_m: f32) -> Result<Vec<Entity>> {
    let key = |entity| ctx.get::<Memberships>(entity).ok()?.key(GroupKind::Party);
    let mut near = ctx.near_3d(ctx.position_3d(who)?, radius_m);
    // A client can claim any key for the moment until the roster refuses it.
    let is_member = |entity| match ctx.is_ghost(who) {
        true => ctx.has::<Party>(entity),
        false => {
            ctx.get::<Party>(who).is_ok_and(|it| ctx.character_id(entity).is_some_and(|id| it.members.contains(&id)))
        }
    };
    near.retain(|other| *other == who || ctx.has::<Party>(who) && is_member(*other) && key(*other) == key(who));
    Ok(near)
}

pub(crate) fn register(app: &mut App) {
    app.component::<Party>().on(|ctx, who, party: Party| {
        if !ctx.get::<Memberships>(who)?.seats.contains(&party.seat) {
            return Ok(());
        }
        ctx.insert(who, party).and_then(|()| announce(ctx, who))
    });
    app.on(|ctx, who, Changed| ctx.settings::<OnPartyChanged>().rev().try_for_each(|hook| hook.0(ctx, who)));
}

/// The hooks get a transaction of their own, so that they cannot undo the change.
fn announce(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    if ctx.setting::<OnPartyChanged>().is_ok() { ctx.send(who, Changed) } else { Ok(()) }
}

pub(crate) fn forget(ctx: &mut Ctx<'_>, who: Entity, seat: &Seat) -> Result {
    if !ctx.get::<Party>(who).is_ok_and(|party| party.seat == *seat) {
        return Ok(());
    }
    ctx.remove::<Party>(who).and_then(|_| announce(ctx, who))
}
