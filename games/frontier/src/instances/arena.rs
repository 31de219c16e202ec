//! Duels between two players of similar ratings.

use marchland::prelude::*;
use marchland_social::{Matchmaking, Queue};

use super::fight::{self, Fighter, PLAYER_HEALTH};

const RATING_STEP: i32 = 20;
/// Longer than a seat is kept, so an opponent who is not there by then never comes.
const WAIT: Duration = Duration::from_secs(20);
const CELEBRATION: Duration = Duration::from_secs(4);

/// The parameters of an arena.
#[derive(Message)]
pub struct Duel;

#[derive(Component, Default)]
struct Rating {
    points: i32,
}

#[derive(Resource, Default)]
struct Round {
    has_begun: bool,
    closes_at: Option<Time>,
}

pub(super) fn plugin(app: &mut App) {
    let arena =
        Template::new("arena").map(content!("content/arena.tmx")).players_max(2).lifetime(Duration::from_mins(5));
    let arena = arena.on_opened(|ctx, Duel| close_after(ctx, WAIT)).on_entered(enter).on_left(leave).every_tick(judge);
    app.template(arena).every_character::<Rating>().resource::<Round>();
    let duels = Queue::new("duel", 2, |_| Duel).by_rating(|ctx, who| Ok(ctx.get::<Rating>(who)?.points), 50, 10);
    app.plugin(Matchmaking::default().queue(duels));
}

fn close_after(ctx: &mut Ctx<'_>, delay: Duration) -> Result {
    ctx.resource_mut::<Round>()?.closes_at = Some(ctx.now() + delay);
    Ok(())
}

fn enter(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    if ctx.visitors().len() == 2 {
        *ctx.resource_mut::<Round>()? = Round { has_begun: true, closes_at: None };
    }
    fight::join(ctx, who, who.0, PLAYER_HEALTH)
}

/// Leaving a duel that has begun loses it.
fn leave(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    lose(ctx, who)?;
    fight::leave(ctx, who)
}

fn judge(ctx: &mut Ctx<'_>) -> Result {
    if ctx.resource::<Round>()?.closes_at.is_some_and(|at| at <= ctx.now()) {
        return ctx.close_instance();
    }
    let beaten = ctx.iter::<Fighter>().find(|(_, fighter)| fighter.health == 0).map(|(who, _)| who);
    beaten.map_or(Ok(()), |who| lose(ctx, who))
}

fn lose(ctx: &mut Ctx<'_>, loser: Entity) -> Result {
    let is_running = ctx.resource::<Round>()?.has_begun && !fight::is_over(ctx);
    let Some(winner) = ctx.visitors().into_iter().find(|other| is_running && *other != loser) else { return Ok(()) };
    ctx.get_mut::<Rating>(winner)?.points += RATING_STEP;
    ctx.get_mut::<Rating>(loser)?.points -= RATING_STEP;
    close_after(ctx, CELEBRATION)?;
    fight::end(ctx, format!("{} wins the duel.", ctx.name(winner)?))
}
