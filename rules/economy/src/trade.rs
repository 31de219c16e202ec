//! Trade between two characters, as clients and regions see it. `trade_table.rs` has its service.

use marchland::Postponed;
use marchland::goods::{Goods, Lot};
use marchland::prelude::*;

use crate::hooks::TradeRange;
use crate::inventory::Bag;
pub use crate::trade_requests::{TradeAsker, TradeRequests};
use crate::trade_table::{Step, Table, Update, take_step};
use crate::{Exchange, Way, can_reach, catalogue, check_some, reach, tradable, trade_requests};

const INSIST_EVERY: Duration = Duration::from_secs(5);
const OUT_OF_REACH: &str = "there is no such player within reach";
/// The lots of one offer.
pub const OFFER_MAX: usize = 16;

/// Adds the component [`Trading`], and the routes `trade.open`, `trade.requests`, `trade.decline`, `trade.offer`,
/// `trade.retract`, `trade.confirm` and `trade.cancel`.
#[derive(Clone, Debug)]
pub struct Trade {
    /// For opening, offering and confirming, 10 m by default.
    pub reach_m: f32,
    /// A trade without a change ends after this time, 2 minutes by default.
    pub timeout: Duration,
}

impl Default for Trade {
    fn default() -> Self {
        Self { reach_m: 10.0, timeout: Duration::from_secs(120) }
    }
}

/// The request of `trade.decline`, and of `trade.open`, with which one player asks and the other accepts.
#[derive(Message, Clone, Debug)]
pub struct TradeOpen {
    /// The other character.
    pub partner: Entity,
}

/// The event that asks a player to trade.
#[derive(Message, Clone, Debug)]
pub struct TradeAsked {
    /// For `trade.open`.
    pub partner: Entity,
    /// That character's name.
    pub name: String,
}

/// The event for an asked player when the request has ended without a trade.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct TradeWithdrawn {
    /// As in [`TradeAsked`].
    pub partner: Entity,
}

/// A character has it while it trades.
#[derive(Component, Clone, Debug, Default)]
#[component(seen_by = owner)]
pub struct Trading {
    /// The other character.
    pub partner: CharacterId,
    /// Its name.
    pub name: String,
    /// For `trade.confirm`. It changes with either offer.
    pub revision: u64,
    /// This character's side.
    pub mine: TradeSide,
    /// The partner's.
    pub theirs: TradeSide,
}

/// One side of a trade.
#[derive(Message, Clone, Debug, Default)]
pub struct TradeSide {
    /// Whether its player has called `trade.open`.
    pub has_joined: bool,
    /// They have left the character's bag.
    pub lots: Vec<Lot>,
    /// For the current revision.
    pub has_confirmed: bool,
}

/// The request of `trade.confirm`.
#[derive(Message, Clone, Debug)]
pub struct TradeConfirm {
    /// The one that the player sees.
    pub revision: u64,
}

/// The event at the end of a trade. The goods have arrived before it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct TradeEnded {
    /// Otherwise each side has its own offer back.
    pub is_done: bool,
}

/// The character's trade is cancelled, and its offer is on its way back.
#[derive(Component, Clone, Default)]
#[component(name = "EconomyTradeEnding")]
struct Ending {
    then: Vec<Postponed>,
    returning: Goods,
}

/// Comes right before the offer of a cancelled trade.
#[derive(Message)]
#[message(name = "EconomyTradeReturning")]
pub(crate) struct Returning {
    pub(crate) goods: Goods,
}

#[derive(Message)]
#[message(name = "EconomyTradeInsist")]
struct Insist;

impl Plugin for Trade {
    fn build(self, app: &mut App) {
        app.track_setting("Trade.reach_m", self.reach_m).track_setting("Trade.timeout", crate::seconds(self.timeout));
        app.untracked_setting(self).plugin(catalogue::plugin).component::<Trading>().serve(take_step);
        app.on_retired(|cx: &mut ServiceCtx<'_>, table: &mut Table, _| table.end(cx, false));
        app.on_goods_changed(rename_offers).extend_with(marchland::Change::PendingLists, trade_requests::register);
        app.route("trade.open", open).plugin(rate_limit("trade.open", 30, Duration::from_secs(60)));
        app.event::<TradeWithdrawn>().route("trade.decline", |ctx, who, TradeOpen { partner }| {
            step_with(ctx, who, ctx.character_id(partner).or_refuse("that player has gone")?, Step::Decline)
        });
        app.route("trade.offer", |ctx, who, goods: Goods| {
            let call = check_some(&goods).and(step(ctx, who, Step::Offer))?;
            // Otherwise each cancelled offer could make the bag larger.
            (!ctx.get::<Bag>(who).is_ok_and(|bag| bag.overflow > 0)).or_refuse("the bag is overfull")?;
            let goods = tradable(ctx, who, goods)?;
            check_exchange(ctx, who, &goods).map(|()| call.enclose(who, goods))
        });
        app.route("trade.retract", |ctx, who, goods: Goods| {
            let call = check_some(&goods).and(step(ctx, who, Step::Retract { goods: goods.clone() }))?;
            ctx.check_room(who, goods)?;
            Ok(call)
        });
        app.route("trade.cancel", |ctx, who, (): ()| step(ctx, who, Step::Cancel));
        app.route("trade.confirm", |ctx, who, TradeConfirm { revision }| {
            let call = step(ctx, who, Step::Confirm { revision })?;
            // The hooks and the check for room must see the offers that are confirmed.
            (ctx.get::<Trading>(who)?.revision >= revision).or_refuse("the offers have changed")?;
            check_exchange(ctx, who, &Goods::default())?;
            ctx.check_room(who, Goods { lots: ctx.get::<Trading>(who)?.theirs.lots.clone() }).map(|()| call)
        });
        app.on(|ctx, who, Update { revision, mine, theirs }| {
            ctx.get_mut::<Trading>(who).map(|it| (it.revision, it.mine, it.theirs) = (revision, mine, theirs))
        });
        app.on(end).custody::<Table>().extend(|app| {
            app.component::<Ending>().on(|ctx, who, Insist| ctx.dispatch(step(ctx, who, Step::Expire)?));
            app.on(|ctx, who, Returning { goods }| {
                let ending = ctx.get::<Ending>(who).cloned().unwrap_or_default();
                ctx.insert(who, Ending { returning: goods, ..ending })
            });
        });
        app.event::<TradeAsked>().event::<TradeEnded>().on_left(|ctx, who| {
            let Ok(cancel) = step(ctx, who, Step::Cancel) else { return Ok(()) };
            // The partner may be erased before this character returns.
            ctx.get_mut::<Trading>(who)?.name.clear();
            ctx.dispatch(cancel)
        });
    }
}

fn rename_offers(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    let assets = ctx.assets()?;
    let is_renamed = |lot: &Lot| assets.current_id(&lot.asset) != lot.asset;
    if ctx.get::<Trading>(who).is_ok_and(|it| it.mine.lots.iter().chain(&it.theirs.lots).any(is_renamed)) {
        let Trading { mine, theirs, .. } = ctx.get_mut(who)?;
        mine.lots.iter_mut().chain(&mut theirs.lots).for_each(|lot| *lot = assets.current_lot(lot));
    }
    Ok(())
}

fn open(ctx: &mut Ctx<'_>, who: Entity, TradeOpen { partner: other }: TradeOpen) -> Result<Forward<()>> {
    (other != who).or_refuse("you cannot trade with yourself")?;
    (!ctx.has::<Trading>(who)).or_refuse("you are trading already")?;
    let reach_m = ctx.setting::<Trade>()?.reach_m;
    let Some(partner) = ctx.character_id(other) else { return refuse(OUT_OF_REACH) };
    can_reach(ctx, who, other, reach_m).or_refuse(OUT_OF_REACH)?;
    let empty = Exchange::new(Way::Trade, Goods::default(), Goods::default());
    Exchange { entity: Some(other), ..empty.with(partner) }.check(ctx, who)?;
    ctx.insert(who, Trading { partner, name: ctx.name(other)?.to_owned(), ..Trading::default() })?;
    Ok(step(ctx, who, Step::Join { partner })?.or_undo(TradeEnded { is_done: false }))
}

fn step(ctx: &Ctx<'_>, who: Entity, step: Step) -> Result<Forward<()>> {
    step_with(ctx, who, ctx.get::<Trading>(who).or_refuse("you are not trading")?.partner, step)
}

fn step_with(ctx: &Ctx<'_>, who: Entity, partner: CharacterId, step: Step) -> Result<Forward<()>> {
    let me = ctx.character(who)?.id;
    Ok(forward(take_step, format!("{} {}", me.min(partner), me.max(partner)), step))
}

/// Refuses if the partner has gone away, or if a hook does.
fn check_exchange(ctx: &Ctx<'_>, who: Entity, more: &Goods) -> Result {
    check_not_ending(ctx, who)?;
    let Trading { partner, mine, theirs, .. } = ctx.get(who)?;
    let range_m = ctx.setting::<TradeRange>().map_or(ctx.setting::<Trade>()?.reach_m, |range| range.0);
    let radius_m = if range_m.is_finite() { range_m.exact_min(ctx.search_max_m()) } else { 0.0 };
    let near = ctx.near_3d(ctx.position_3d(who)?, radius_m);
    let entity = near.into_iter().find(|it| ctx.character_id(*it) == Some(*partner));
    (!range_m.is_finite() || entity.is_some_and(|it| reach::is_in_sight(ctx, who, it)))
        .or_refuse("the other player is not within reach")?;
    let [gives, gets] = [mine, theirs].map(|side| Goods { lots: side.lots.clone() });
    Exchange { entity, ..Exchange::new(Way::Trade, gives.and(more), gets).with(*partner) }.check(ctx, who)
}

/// Ends a character's trade, if it has one. Both offers return a few ticks later, unless both had been confirmed.
pub fn cancel(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    if !ctx.has::<Trading>(who) || ctx.has::<Ending>(who) {
        return Ok(());
    }
    ctx.insert(who, Ending::default())?;
    // It repeats, because the request to join may still wait in another region, or the channel may be full.
    ctx.start_timer(who, "", Schedule::at(ctx.now()).then_every(INSIST_EVERY), Insist)
}

/// Like [`cancel`], and sends the character a message once it has its goods, even beyond the size of its bag. Until
/// then, the plugins let it move none. Use it for a death penalty, so that an offer is no shelter.
pub fn cancel_then(ctx: &mut Ctx<'_>, who: Entity, message: impl Message) -> Result {
    cancel_then_send(ctx, who, ctx.postpone(&message)?)
}

#[doc(hidden)]
pub fn cancel_then_send(ctx: &mut Ctx<'_>, who: Entity, message: marchland::Postponed) -> Result {
    cancel(ctx, who)?;
    if !ctx.has::<Ending>(who) {
        return ctx.send_postponed(who, message);
    }
    ctx.get_mut::<Ending>(who).map(|ending| ending.then.push(message))
}

pub(crate) fn check_not_ending(ctx: &Ctx<'_>, who: Entity) -> Result {
    (!ctx.has::<Ending>(who)).or_refuse("wait until your trade has ended")
}

/// Whether goods may overflow the bag. If they waited for room, they would escape a penalty.
pub(crate) fn is_forced_back(ctx: &Ctx<'_>, who: Entity, goods: &Goods) -> bool {
    let is_offered = |offer: &Goods| offer.select(goods).is_ok();
    ctx.get::<Ending>(who).is_ok_and(|ending| {
        is_offered(&ending.returning)
            || !ending.then.is_empty()
                && ctx.get::<Trading>(who).is_ok_and(|it| is_offered(&Goods { lots: it.mine.lots.clone() }))
    })
}

fn end(ctx: &mut Ctx<'_>, who: Entity, ended: TradeEnded) -> Result {
    ctx.remove::<Trading>(who)?;
    if ctx.has::<Ending>(who) {
        ctx.cancel::<Insist>(who)?;
        let Ending { then, .. } = ctx.remove(who)?.unwrap_or_default();
        then.into_iter().try_for_each(|message| ctx.send_postponed(who, message))?;
    }
    ctx.tell(who, ended)
}
