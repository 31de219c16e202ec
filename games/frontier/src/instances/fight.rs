//! Health and blows, which the cave and the arena share.

use marchland::Change;
use marchland::prelude::*;

const REACH_M: f32 = 2.5;
const BLOW: u32 = 10;
const REST: Duration = Duration::from_millis(400);
pub(super) const PLAYER_HEALTH: u32 = 100;

/// Characters have it only inside an instance. Fighters of the same side do not hurt each other.
#[derive(Component)]
pub(super) struct Fighter {
    pub(super) side: u64,
    pub(super) health: u32,
    pub(super) health_max: u32,
}

/// How the fight of this instance has ended, or nothing.
#[derive(Resource, Default)]
pub(super) struct Outcome {
    pub(super) text: String,
}

/// One fighter, for its health bar.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct FighterState {
    /// By which clients know it.
    pub entity: Entity,
    /// For its label.
    pub name: String,
    /// At 0 it has lost.
    pub health: u32,
    /// What it began with.
    pub health_max: u32,
}

/// The reply of `fight.show`, and the event that everyone in an instance gets when it changes.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct FightState {
    /// Ordered by entity.
    pub fighters: Vec<FighterState>,
    /// Empty until the fight is over.
    pub outcome: String,
}

/// The event for what concerns only one player. It can arrive after that player has left the instance.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct FightNews {
    /// A sentence to show.
    pub text: String,
}

pub(super) fn plugin(app: &mut App) {
    app.component::<Fighter>().resource::<Outcome>().event::<FightState>().plugin(cooldown("fight.strike", REST));
    // Stored worlds must keep their content hash. A game of your own would just call `event`.
    app.extend(|app| _ = app.event::<FightNews>());
    app.route("fight.show", |ctx, _, (): ()| state(ctx)).route("fight.strike", |ctx, who, (): ()| {
        (ctx.has::<Fighter>(who) && !is_over(ctx)).or_refuse("there is no fight here")?;
        strike(ctx, who, foe_within(ctx, who, REACH_M).or_refuse("no foe is within reach")?)
    });
}

pub(super) fn is_over(ctx: &Ctx<'_>) -> bool {
    ctx.resource::<Outcome>().is_ok_and(|outcome| !outcome.text.is_empty())
}

pub(super) fn join(ctx: &mut Ctx<'_>, who: Entity, side: u64, health: u32) -> Result {
    ctx.insert(who, Fighter { side, health, health_max: health })?;
    show(ctx)
}

pub(super) fn leave(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    ctx.remove::<Fighter>(who)?;
    show(ctx)
}

pub(super) fn end(ctx: &mut Ctx<'_>, text: String) -> Result {
    ctx.resource_mut::<Outcome>()?.text = text;
    show(ctx)
}

pub(super) fn inform(ctx: &mut Ctx<'_>, who: Entity, text: &str) -> Result {
    if ctx.in_force(Change::DemoLosses) { ctx.tell(who, FightNews { text: text.into() }) } else { Ok(()) }
}

/// The nearest fighter of another side that is still standing.
pub(super) fn foe_within(ctx: &Ctx<'_>, who: Entity, radius_m: f32) -> Option<Entity> {
    let side = ctx.get::<Fighter>(who).ok()?.side;
    let is_foe = |other: &Entity| ctx.get::<Fighter>(*other).is_ok_and(|other| other.side != side && other.health > 0);
    ctx.near(ctx.position(who).ok()?, radius_m).into_iter().find(is_foe)
}

pub(super) fn strike(ctx: &mut Ctx<'_>, who: Entity, foe: Entity) -> Result {
    ctx.face(who, ctx.position(foe)? - ctx.position(who)?)?;
    let health = &mut ctx.get_mut::<Fighter>(foe)?.health;
    *health = health.saturating_sub(BLOW);
    show(ctx)
}

fn state(ctx: &Ctx<'_>) -> Result<FightState> {
    let mut fighters = Vec::new();
    for (entity, &Fighter { health, health_max, .. }) in ctx.iter::<Fighter>() {
        fighters.push(FighterState { entity, name: ctx.name(entity)?.to_owned(), health, health_max });
    }
    fighters.sort_by_key(|fighter| fighter.entity);
    Ok(FightState { fighters, outcome: ctx.resource::<Outcome>()?.text.clone() })
}

fn show(ctx: &mut Ctx<'_>) -> Result {
    let state = state(ctx)?;
    for who in ctx.visitors() {
        // A client that is far behind gets the next one.
        let _ = ctx.tell(who, state.clone());
    }
    Ok(())
}
