//! Trade between two characters. Each pair has a key, whose slots hold both offers, so one log decides the outcome
//! wherever the characters go. A confirmation names the revision of the offers that its player saw.

use marchland::goods::{Enclosed, Goods, Lot};
use marchland::prelude::*;

use crate::{catalogue, check_some, next_id, tradable};

/// The lots of one offer.
pub const OFFER_MAX: usize = 16;

/// Adds the component [`Trading`], and the routes `trade.open`, `trade.decline`, `trade.offer`, `trade.retract`,
/// `trade.confirm` and `trade.cancel`.
#[derive(Clone, Debug)]
pub struct Trade {
    /// For opening a trade, 10 m by default.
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

#[derive(Message, Default)]
#[message(name = "EconomyTrade")]
struct Table {
    revision: u64,
    /// The characters that have joined, and whether each has confirmed.
    sides: BTreeMap<CharacterId, bool>,
    unanswered: Option<Request>,
}

#[derive(Message)]
#[message(name = "EconomyTradeRequest")]
struct Request {
    by: Entity,
    to: CharacterId,
}

#[derive(Message)]
#[message(name = "EconomyTradeStep")]
enum Step {
    Cancel,
    Expire,
    Join { partner: CharacterId },
    Offer,
    Retract { goods: Goods },
    Confirm { revision: u64 },
    Decline,
}

#[derive(Message)]
#[message(name = "EconomyTradeUpdate")]
struct Update {
    revision: u64,
    mine: TradeSide,
    theirs: TradeSide,
}

impl Plugin for Trade {
    fn build(self, app: &mut App) {
        app.track_setting("Trade.reach_m", self.reach_m).track_setting("Trade.timeout", crate::seconds(self.timeout));
        app.setting(self).plugin(catalogue::plugin).component::<Trading>().serve(take_step);
        app.on_retired(|cx: &mut ServiceCtx<'_>, table: &mut Table, _| table.end(cx, false));
        app.on_goods_changed(rename_offers);
        app.route("trade.open", open).plugin(rate_limit("trade.open", 30, Duration::from_secs(60)));
        app.event::<TradeWithdrawn>().route("trade.decline", |ctx, who, TradeOpen { partner }| {
            step_with(ctx, who, ctx.character_id(partner).or_refuse("that player has gone")?, Step::Decline)
        });
        app.route("trade.offer", |ctx, who, goods: Goods| {
            Ok(check_some(&goods).and(step(ctx, who, Step::Offer))?.enclose(who, tradable(ctx, who, goods)?))
        });
        app.route("trade.retract", |ctx, who, goods| check_some(&goods).and(step(ctx, who, Step::Retract { goods })));
        app.route("trade.cancel", |ctx, who, (): ()| step(ctx, who, Step::Cancel));
        app.route("trade.confirm", |ctx, who, TradeConfirm { revision }| {
            let call = step(ctx, who, Step::Confirm { revision })?;
            ctx.check_room(who, Goods { lots: ctx.get::<Trading>(who)?.theirs.lots.clone() }).map(|()| call)
        });
        app.on(|ctx, who, Update { revision, mine, theirs }| {
            ctx.get_mut::<Trading>(who).map(|it| (it.revision, it.mine, it.theirs) = (revision, mine, theirs))
        });
        app.on(|ctx, who, ended: TradeEnded| ctx.remove::<Trading>(who).and_then(|_| ctx.tell(who, ended)));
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
    let partner = ctx.character_id(other).filter(|_| ctx.distance(who, other).is_ok_and(|it| it <= reach_m));
    let partner = partner.filter(|_| ctx.notices(who, other)).or_refuse("there is no such player within reach")?;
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

fn take_step(cx: &mut ServiceCtx<'_>, table: &mut Table, step: Step) -> Result {
    let me = cx.caller().map(|caller| caller.id).unwrap_or_default();
    let (slot, has_joined) = (me.to_string(), table.sides.contains_key(&me));
    match step {
        Step::Cancel if !has_joined => return Ok(()),
        Step::Cancel | Step::Decline | Step::Expire => return table.end(cx, false),
        Step::Join { partner } => {
            table.sides.insert(me, false);
            table.unanswered = None;
            if !table.sides.contains_key(&partner) {
                table.unanswered = Some(Request { by: cx.caller_entity()?, to: partner });
                cx.speak_for(me);
                cx.tell(
                    To::online([partner]),
                    TradeAsked { partner: cx.caller_entity()?, name: cx.caller()?.name.clone() },
                )?;
            }
        }
        _ if !has_joined => return refuse("the trade has ended"),
        Step::Offer => {
            cx.transfer(Enclosed, &slot, cx.goods(Enclosed)?, "offered")?;
            (cx.goods(slot)?.lots.len() <= OFFER_MAX).or_refuse(format!("an offer has at most {OFFER_MAX} things"))?;
        }
        Step::Retract { goods } => cx.give(slot, me, goods, "retracted")?,
        Step::Confirm { revision } => {
            (table.sides.len() == 2).or_refuse("the other player has not joined yet")?;
            (revision == table.revision).or_refuse("the offers have changed")?;
            table.sides.insert(me, true);
            return if table.sides.values().all(|it| *it) { table.end(cx, true) } else { table.show(cx) };
        }
    }
    table.sides.values_mut().for_each(|has_confirmed| *has_confirmed = false);
    next_id(&mut table.revision, cx.now());
    cx.at(cx.now() + cx.setting::<Trade>()?.timeout, take_step, Step::Expire)?;
    table.show(cx)
}

impl Table {
    fn partner_of(&self, id: CharacterId) -> Option<CharacterId> {
        self.sides.keys().copied().find(|other| *other != id)
    }

    fn side(&self, cx: &ServiceCtx<'_>, id: Option<CharacterId>) -> Result<TradeSide> {
        let Some(id) = id else { return Ok(TradeSide::default()) };
        Ok(TradeSide { has_joined: true, lots: cx.goods(id.to_string())?.lots, has_confirmed: self.sides[&id] })
    }

    fn show(&self, cx: &mut ServiceCtx<'_>) -> Result {
        self.sides.keys().try_for_each(|&id| {
            let (mine, theirs) = (self.side(cx, Some(id))?, self.side(cx, self.partner_of(id))?);
            cx.send(To::if_online(id), Update { revision: self.revision, mine, theirs }.or_drop())
        })
    }

    fn end(&mut self, cx: &mut ServiceCtx<'_>, is_done: bool) -> Result {
        for &id in self.sides.keys() {
            let (from, cause) = self.partner_of(id).filter(|_| is_done).map_or((id, "retracted"), |it| (it, "trade"));
            cx.give(from.to_string(), id, cx.goods(from.to_string())?, cause)?;
            cx.send(id, TradeEnded { is_done }.or_drop())?;
        }
        if let Some(Request { by, to }) = std::mem::take(self).unanswered {
            cx.tell(To::online([to]), TradeWithdrawn { partner: by })?;
        }
        cx.cancel::<Step>()
    }
}
