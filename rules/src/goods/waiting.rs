//! A character's side of its depot: it sends away what does not fit, and claims it as soon as it does.

use super::depot::Depot;
use super::{Goods, Lot};
use crate::delivery::to_service::Room;
use crate::limits::{HELD_DATA_MAX_BYTES, ITEM_DATA_MAX_BYTES};
use crate::mail::Mail;
use crate::shipment::{Party, Shipment};
use crate::{App, CharacterId, Ctx, Entity, Error, Message, Result};

/// The lots that a character knows of. They must fit its wallet.
pub(super) const SHOWN_MAX: usize = 24;
/// The cause of goods that leave a depot.
pub(super) const CLAIMED: &str = "had waited";

#[derive(Message)]
#[message(name = "MarchlandWaiting")]
pub(super) struct Waiting {
    pub(super) goods: Goods,
}

#[derive(Message)]
#[message(name = "MarchlandClaim")]
pub(super) struct Claim {
    pub(super) goods: Goods,
}

#[derive(Message)]
#[message(name = "MarchlandLook")]
pub(super) struct Look {
    pub(super) from: String,
}

#[derive(Message)]
#[message(name = "MarchlandFurther")]
pub(super) struct Further {
    pub(super) goods: Goods,
    pub(super) next: Option<String>,
}

/// The search of a depot that has more lots than its character knows of. At most one runs at a time.
#[derive(Message, Clone, Copy, Default, PartialEq, Eq)]
#[message(name = "MarchlandScan")]
pub(super) enum Scan {
    #[default]
    Idle,
    Running,
    /// The character's goods have changed since it began, so another must follow.
    Outdated,
}

pub(super) fn register(app: &mut App) {
    app.on(receive).on(hear).extend(|app| _ = app.on(continue_scan));
}

fn receive(ctx: &mut Ctx<'_>, who: Entity, shipment: Shipment) -> Result {
    let shipment = shipment.renamed(ctx.assets()?);
    if let Some(holdings) = ctx.holdings(who).filter(|it| !it.claimed.is_empty() && shipment.cause == CLAIMED) {
        let mut claimed = Goods { lots: holdings.claimed.clone() };
        claimed.take_available(&mut shipment.goods.clone())?;
        ctx.change_holdings(who, |holdings| holdings.claimed = claimed.lots);
    }
    ctx.moving(|ctx| ctx.deposit_or_store(who, shipment.clone(), &shipment.cause))
}

fn hear(ctx: &mut Ctx<'_>, who: Entity, Waiting { goods }: Waiting) -> Result {
    ctx.post_mail(&Mail::new::<Depot, _>(ctx.character(who)?.id, &Claim { goods: Goods::default() }), Room::Reply)?;
    let goods = ctx.assets()?.current(goods);
    ctx.change_holdings(who, |holdings| {
        holdings.waiting = goods;
        // Every claim is followed by this message, also if its goods are gone.
        holdings.claimed.clear();
    });
    ctx.moving(|_| Ok(()))
}

/// A list that may be incomplete. Merged assets can make it shorter than [`SHOWN_MAX`].
fn is_long(waiting: &Goods) -> bool {
    waiting.lots.len() >= SHOWN_MAX / 2
}

fn continue_scan(ctx: &mut Ctx<'_>, who: Entity, Further { goods, next }: Further) -> Result {
    let id = ctx.character(who)?.id;
    let holdings = ctx.holdings(who).cloned().unwrap_or_default();
    let changed = ctx.moves.changed.len();
    // The answer to a claim starts the next scan.
    let has_claimed =
        !holdings.claimed.is_empty() || !ctx.claim_fitting(who, id, &ctx.assets()?.current(goods))?.is_empty();
    let (from, scan) = match (next, holdings.scan) {
        _ if has_claimed => (None, Scan::Idle),
        (Some(next), scan) => (Some(next), scan),
        (None, Scan::Outdated) => (Some(String::new()), Scan::Running),
        (None, Scan::Idle | Scan::Running) => (None, Scan::Idle),
    };
    from.map_or(Ok(()), |from| ctx.post_mail(&Mail::new::<Depot, _>(id, &Look { from }), Room::Reply))?;
    ctx.change_holdings(who, |holdings| holdings.scan = scan);
    ctx.moves.changed.truncate(changed);
    Ok(())
}

impl Ctx<'_> {
    /// As much of some goods as an entity has room for.
    fn fitting(&self, entity: Entity, goods: &Goods) -> Result<Goods> {
        let fits = |goods: Goods| match self.check_room(entity, goods) {
            Err(Error::Refused(_) | Error::Invalid(_)) => Ok(false),
            result => result.map(|()| true),
        };
        if goods.is_empty() || fits(goods.clone())? {
            return Ok(goods.clone());
        }
        let mut part = Goods::default();
        for lot in &goods.lots {
            // Usually not even one fits, so the binary search starts there.
            let (mut low, mut count, mut high) = (0, 1, lot.count);
            while low < high {
                (low, high) = if fits(part.clone().and(Lot { count, ..lot.clone() }))? {
                    (count, high)
                } else {
                    (low, count - 1)
                };
                count = high - (high - low) / 2;
            }
            part.lots.extend((low > 0).then(|| Lot { count: low, ..lot.clone() }));
        }
        Ok(part)
    }

    /// Only a character has a depot. For any other entity, a lack of room is a refusal.
    pub(super) fn deposit_or_store(&mut self, to: Entity, mut rest: Shipment, cause: &str) -> Result {
        let Some(id) = self.character_id(to) else { return self.deposit(to, rest, cause) };
        let goods = self.fitting(to, &rest.goods).and_then(|fitting| rest.goods.take(fitting))?;
        self.deposit(to, Shipment { goods, ..rest.clone() }, cause)?;
        self.depart(&mut rest, &Party::Character { id }, cause);
        rest.parts(cause)
            .iter()
            .try_for_each(|part| self.post_mail(&Shipment::for_depot(id, part.encode().into()), Room::Reply))
    }

    /// If the channel is full, the next change or crossing tries again.
    pub(super) fn claim_waiting(&mut self, who: Entity, id: CharacterId) -> Result {
        let Some(holdings) = self.holdings(who).filter(|it| !it.waiting.is_empty()).cloned() else { return Ok(()) };
        let claimed = self.claim_fitting(who, id, &holdings.waiting)?;
        if !claimed.is_empty() {
            let rest = holdings.waiting.without(claimed)?;
            self.change_holdings(who, |holdings| holdings.waiting = rest);
        } else if is_long(&holdings.waiting) {
            let look = Mail::new::<Depot, _>(id, &Look { from: String::new() });
            let scan = match holdings.scan {
                Scan::Idle => self.post_mail(&look, Room::Game).map_or(Scan::Idle, |()| Scan::Running),
                Scan::Running | Scan::Outdated => Scan::Outdated,
            };
            self.change_holdings(who, |holdings| holdings.scan = scan);
        }
        Ok(())
    }

    /// Returns what it has claimed.
    fn claim_fitting(&mut self, who: Entity, id: CharacterId, waiting: &Goods) -> Result<Goods> {
        let mut wanted = waiting.clone();
        // The list lacks the items' data, and an item that does not fit with it would bounce without end.
        if self.goods(who)?.data_bytes() + ITEM_DATA_MAX_BYTES > HELD_DATA_MAX_BYTES {
            wanted.lots.retain(|lot| lot.item.is_none());
        }
        let claim = Claim { goods: wanted.select(self.fitting(who, &wanted)?)? };
        if claim.goods.is_empty() || self.post_mail(&Mail::new::<Depot, _>(id, &claim), Room::Reply).is_err() {
            return Ok(Goods::default());
        }
        self.change_holdings(who, |holdings| holdings.claimed.extend_from_slice(&claim.goods.lots));
        Ok(claim.goods)
    }
}
