//! Returns the goods that a route has burned, if the call that it has forwarded fails.
//!
//! A route and its service are two transactions, so the first cannot be rolled back. Its burns become a refund instead.
//! That takes back what the route has minted, or a refusal would be a free purchase. It also contains the game's own
//! refunds, so that goods which they return are not returned twice.

use super::{Goods, Lot};
use crate::mail::{Refund, Sender};
use crate::shipment::{Line, Party, Shipment};
use crate::{App, Bytes, Ctx, Entity, Message, Result};

const CAUSE: &str = "refund";

#[derive(Message, Default)]
#[message(name = "MarchlandFee")]
struct Fee {
    burned: Goods,
    minted: Goods,
    /// The payer's refunds from `or_undo`, oldest first.
    undo: Vec<Undo>,
    /// What the route has minted for entities that have paid nothing, such as a commission.
    shares: Vec<Share>,
}

#[derive(Message)]
#[message(name = "MarchlandFeeUndo")]
struct Undo {
    code: u32,
    body: Bytes,
}

#[derive(Message)]
#[message(name = "MarchlandFeeShare")]
struct Share {
    holder: Entity,
    goods: Goods,
}

pub(super) fn register(app: &mut App) {
    app.on(refund);
}

fn minted_for(lines: &[Line], party: &Party) -> Goods {
    lines.iter().filter(|line| line.is_mint() && line.to == *party).map(|line| line.lot.brief()).collect()
}

/// What is left of `minted` after the burns of these lines.
fn not_burned(ctx: &Ctx<'_>, minted: Goods, holder: Entity, first_line: usize) -> Result<Goods> {
    let (mut left, party) = (ctx.assets()?.current(minted), ctx.party(holder));
    let burns = ctx.moves.lines[first_line..].iter().filter(|line| line.is_burn() && line.from == party);
    left.take_available(&mut burns.map(|line| line.lot.brief()).collect())?;
    Ok(left)
}

fn amounts(goods: &Goods) -> Goods {
    goods.lots.iter().map(|lot| Lot::new(&lot.asset, lot.count)).collect()
}

fn refund(ctx: &mut Ctx<'_>, who: Entity, Fee { burned, minted, undo, shares }: Fee) -> Result {
    let first = ctx.moves.lines.len();
    for Undo { code, body } in undo.into_iter().rev() {
        ctx.handle(who, code, &body, false)?;
    }
    let mut missing = ctx.assets()?.current(burned);
    missing.take_available(&mut amounts(&minted_for(&ctx.moves.lines[first..], &ctx.party(who))))?;
    if missing.is_empty() {
        return Ok(());
    }
    ctx.burn(who, not_burned(ctx, minted, who, first)?, CAUSE)?;
    for Share { holder, goods } in shares {
        let goods = not_burned(ctx, goods, holder, first)?;
        // If it has left or has spent them, the payer gets that much less, so that a refusal never creates goods.
        if ctx.attempt(|ctx| ctx.burn(holder, goods.clone(), CAUSE)).is_err() {
            missing.take_available(&mut amounts(&goods))?;
        }
    }
    ctx.moving(|ctx| {
        // The ledger has closed the history of a burned item, so its equal gets a new id.
        for lot in missing.lots.iter_mut().filter(|lot| lot.item.is_some()) {
            lot.item = Some(ctx.raw.mint_outside()?);
        }
        ctx.deposit_or_store(who, Shipment::new(missing, Party::Nowhere, 0), CAUSE)
    })
}

impl Ctx<'_> {
    fn holders<'a>(&self, parties: impl Iterator<Item = &'a Party>) -> Vec<Entity> {
        let mut holders = Vec::from_iter(parties.filter_map(|party| match *party {
            Party::Character { id } => self.raw.entity_of(id),
            Party::Entity { id } => Some(id),
            Party::Nowhere | Party::Key { .. } | Party::Named => None,
        }));
        holders.sort_unstable();
        holders.dedup();
        holders
    }

    /// The refund for each payer, without its `undo`. See [`wrap_refunds`].
    pub(crate) fn fees(&self, first_line: usize) -> Result<Vec<Refund>> {
        let lines = &self.moves.lines[first_line..];
        let mut refunds = Vec::new();
        let own = || lines.iter().filter(|line| !line.by_engine);
        let payers = self.holders(own().filter(|line| line.is_burn()).map(|line| &line.from));
        let mut others = self.holders(own().filter(|line| line.is_mint()).map(|line| &line.to));
        others.retain(|holder| !payers.contains(holder));
        for payer in payers {
            let Some(address) = self.address(payer) else { continue };
            let party = self.party(payer);
            let burns = lines.iter().filter(|line| line.is_burn() && !line.by_engine && line.from == party);
            let shares = others.drain(..).map(|holder| Share { holder, goods: minted_for(lines, &self.party(holder)) });
            let mut fee = Fee { minted: minted_for(lines, &party), shares: shares.collect(), ..Fee::default() };
            for line in burns {
                fee.burned.add(line.lot.clone().into())?;
            }
            // Goods that the route has both minted and burned need neither.
            let both = fee.minted.take_available(&mut fee.burned.lots.iter().map(Lot::brief).collect())?;
            fee.burned.take(both)?;
            let to = Sender::Entity { address, region: Some(self.raw.region().0) };
            refunds.push(Refund { to, code: Fee::CODE, body: fee.encode().into(), is_by_type: false });
        }
        Ok(refunds)
    }
}

/// Moves the refunds that a payer has attached itself into the one for its fee.
pub(crate) fn wrap_refunds(refunds: &mut Vec<Refund>) {
    let entity = |refund: &Refund| match refund.to {
        Sender::Entity { address, .. } => Some(address.entity),
        Sender::Key { .. } => None,
    };
    for mut fee in Vec::from_iter(refunds.extract_if(.., |refund| refund.code == Fee::CODE)) {
        let is_own = |it: &mut Refund| {
            entity(it) == entity(&fee) && !it.is_by_type && ![Shipment::CODE, Fee::CODE].contains(&it.code)
        };
        let undo = refunds.extract_if(.., is_own).map(|Refund { code, body, .. }| Undo { code, body }).collect();
        fee.body = Fee { undo, ..Fee::decode(&fee.body).expect("this region has encoded it") }.encode().into();
        refunds.push(fee);
    }
}
