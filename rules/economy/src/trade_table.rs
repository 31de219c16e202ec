//! The service behind trades. Each pair has a key, whose slots hold both offers, so one log decides the outcome
//! wherever the characters go. A confirmation names the revision of the offers that its player saw.

use marchland::goods::{Custody, Enclosed, Goods};
use marchland::prelude::*;

use crate::trade::{OFFER_MAX, Returning, Trade, TradeAsked, TradeEnded, TradeSide, TradeWithdrawn};
use crate::trade_requests::{self, AskerChanged};
use crate::{Exchange, Way, key_owner, next_id};

/// Two offers must fit the component that shows them.
const OFFER_MAX_BYTES: usize = 3800;

#[derive(Message, Default)]
#[message(name = "EconomyTrade")]
pub(crate) struct Table {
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
pub(crate) enum Step {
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
pub(crate) struct Update {
    pub(crate) revision: u64,
    pub(crate) mine: TradeSide,
    pub(crate) theirs: TradeSide,
}

pub(crate) fn take_step(cx: &mut ServiceCtx<'_>, table: &mut Table, step: Step) -> Result {
    let me = cx.caller().map(|caller| caller.id).unwrap_or_default();
    let (slot, has_joined) = (me.to_string(), table.sides.contains_key(&me));
    match step {
        Step::Cancel if !has_joined => return Ok(()),
        Step::Cancel | Step::Decline | Step::Expire => return table.end(cx, false),
        Step::Join { partner } => {
            table.list_request(cx, false)?;
            table.sides.insert(me, false);
            table.unanswered = None;
            if !table.sides.contains_key(&partner) {
                table.unanswered = Some(Request { by: cx.caller_entity()?, to: partner });
                table.list_request(cx, true)?;
                cx.speak_for(me);
                cx.tell(
                    To::online([partner]),
                    TradeAsked { partner: cx.caller_entity()?, name: cx.caller()?.name.clone() },
                )?;
            }
        }
        _ if !has_joined => return refuse("the trade has ended"),
        Step::Offer => {
            (table.sides.len() == 2).or_refuse("the other player has not joined yet")?;
            cx.transfer(Enclosed, &slot, cx.goods(Enclosed)?, "offered")?;
            let offer = cx.goods(slot)?;
            (offer.lots.len() <= OFFER_MAX).or_refuse(format!("an offer has at most {OFFER_MAX} things"))?;
            (offer.encode().len() <= OFFER_MAX_BYTES).or_refuse("the offer has no room for more item data")?;
        }
        Step::Retract { goods } => cx.give(slot, me, goods, "retracted")?,
        Step::Confirm { revision } => {
            (table.sides.len() == 2).or_refuse("the other player has not joined yet")?;
            (revision == table.revision).or_refuse("the offers have changed")?;
            table.sides.insert(me, true);
            return if table.sides.values().all(|it| *it) { table.end(cx, true) } else { table.show(cx) };
        }
    }
    table.revise(cx)
}

impl Table {
    fn revise(&mut self, cx: &mut ServiceCtx<'_>) -> Result {
        self.sides.values_mut().for_each(|has_confirmed| *has_confirmed = false);
        next_id(&mut self.revision, cx.now());
        let expires = cx.now() + cx.setting::<Trade>()?.timeout;
        cx.start_timer(take_step, "", Schedule::at(expires), Step::Expire)?;
        self.show(cx)
    }

    fn partner_of(&self, id: CharacterId) -> Option<CharacterId> {
        self.sides.keys().copied().find(|other| *other != id)
    }

    /// Adds the unanswered request to the list of the asked character, or removes it.
    fn list_request(&self, cx: &mut ServiceCtx<'_>, is_open: bool) -> Result {
        // Until then, a node of the previous release may lead either key.
        if !cx.in_force(marchland::Change::PendingLists) {
            return Ok(());
        }
        let Some(Request { by, to }) = self.unanswered else { return Ok(()) };
        let Some(id) = self.partner_of(to) else { return Ok(()) };
        cx.send(To::key(trade_requests::update, to), AskerChanged { id, entity: is_open.then_some(by) }.or_drop())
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

    pub(crate) fn end(&mut self, cx: &mut ServiceCtx<'_>, is_done: bool) -> Result {
        let mut finished = Vec::new();
        for &id in self.sides.keys() {
            if is_done && let Some(partner) = self.partner_of(id) {
                let [gives, gets] = [id, partner].map(|it| cx.goods(it.to_string()));
                finished.push((id, Exchange::new(Way::Trade, gives?, gets?).with(partner)));
            }
        }
        for &id in self.sides.keys() {
            let (from, cause) = match self.partner_of(id) {
                Some(partner) if is_done => (partner, "trade"),
                Some(_) | None => (id, "retracted"),
            };
            let goods = cx.goods(from.to_string())?;
            if !is_done && !goods.is_empty() {
                cx.send(id, Returning { goods: goods.clone() }.or_drop())?;
            }
            cx.give(from.to_string(), id, goods, cause)?;
            cx.send(id, TradeEnded { is_done }.or_drop())?;
        }
        finished.into_iter().try_for_each(|(id, exchange)| exchange.report(cx, id))?;
        self.list_request(cx, false)?;
        if let Some(Request { by, to }) = std::mem::take(self).unanswered {
            cx.tell(To::online([to]), TradeWithdrawn { partner: by })?;
        }
        cx.stop_timer::<Step>("")
    }
}

impl Custody for Table {
    fn key_name(cx: &ServiceCtx<'_>, key: &str) -> Result<String> {
        let (first, second) = key.split_once(' ').unwrap_or_default();
        Ok(format!("trade of {} and {}", key_owner(cx, first)?, key_owner(cx, second)?))
    }

    fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, _: &str) -> Result {
        self.revise(cx)
    }
}
