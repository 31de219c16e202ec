//! Returns the goods that a route has burned, if the call that it has forwarded fails.
//!
//! A route and its service are two transactions, so the first cannot be rolled back. Its burns become a refund instead.
//! That takes back what the route has minted for the payer, or a refusal would be a free purchase. It also contains the
//! game's own refunds, so that goods which they return are not returned twice.

use super::line::{Line, Party, Shipment};
use super::{Goods, Lot};
use crate::delivery::{Refund, Sender};
use crate::{App, Bytes, Ctx, Entity, Message, Result};

const CAUSE: &str = "refund";

#[derive(Message, Default)]
#[message(name = "MarchlandFee")]
struct Fee {
    burned: Goods,
    minted: Goods,
    /// The payer's refunds from `or_undo`, oldest first.
    undo: Vec<Undo>,
}

#[derive(Message)]
#[message(name = "MarchlandFeeUndo")]
struct Undo {
    code: u32,
    body: Bytes,
}

pub(super) fn register(app: &mut App) {
    app.on(refund);
}

fn minted_for(lines: &[Line], party: &Party) -> Goods {
    lines.iter().filter(|line| line.is_mint() && line.to == *party).map(|line| line.lot.brief()).collect()
}

fn refund(ctx: &mut Ctx<'_>, who: Entity, Fee { burned, minted, undo }: Fee) -> Result {
    let first = ctx.moves.lines.len();
    for Undo { code, body } in undo.into_iter().rev() {
        ctx.handle(who, code, &body, false)?;
    }
    let (assets, lines) = (ctx.assets()?, &ctx.moves.lines[first..]);
    let returned = minted_for(lines, &ctx.party(who));
    let mut missing = assets.current(burned);
    missing.take_available(&mut returned.lots.iter().map(|lot| Lot::new(&lot.asset, lot.count)).collect())?;
    if missing.is_empty() {
        return Ok(());
    }
    let mut to_take = assets.current(minted);
    to_take.take_available(&mut lines.iter().filter(|line| line.is_burn()).map(|line| line.lot.brief()).collect())?;
    ctx.burn(who, to_take, CAUSE)?;
    ctx.moving(|ctx| {
        // The ledger has closed the history of a burned item, so its equal gets a new id.
        for lot in missing.lots.iter_mut().filter(|lot| lot.item.is_some()) {
            lot.item = Some(ctx.raw.mint_outside()?);
        }
        ctx.deposit_or_store(who, Shipment::new(missing, Party::Nowhere, 0), CAUSE)
    })
}

impl Ctx<'_> {
    /// The entities whose goods were burned from this line on.
    fn payers(&self, first_line: usize) -> Vec<Entity> {
        let burns = self.moves.lines[first_line..].iter().filter(|line| line.is_burn() && !line.by_engine);
        let mut payers = Vec::from_iter(burns.filter_map(|line| match line.from {
            Party::Character { id } => self.raw.entity_of(id),
            Party::Entity { id } => Some(id),
            Party::Nowhere | Party::Key { .. } | Party::Named => None,
        }));
        payers.sort_unstable();
        payers.dedup();
        payers
    }

    /// The refund for each payer, without its `undo`. See [`wrap_refunds`].
    pub(crate) fn fees(&self, first_line: usize) -> Result<Vec<Refund>> {
        let lines = &self.moves.lines[first_line..];
        let mut refunds = Vec::new();
        for payer in self.payers(first_line) {
            let Some(address) = self.address(payer) else { continue };
            let party = self.party(payer);
            let burns = lines.iter().filter(|line| line.is_burn() && !line.by_engine && line.from == party);
            let mut fee = Fee { minted: minted_for(lines, &party), ..Fee::default() };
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
