//! A game master's commands for a character's goods.

use marchland_region_core::INVENTORY_MAX_ITEMS;
use marchland_region_core::service::REASON_MAX_BYTES;

use super::depot::{Depot, Seize};
use super::{Goods, Lot};
use crate::delivery::to_service::Room;
use crate::limits::AMOUNT_MAX;
use crate::mail::{Content, Letter, Mail};
use crate::schema::Origin;
use crate::stored::decode;
use crate::{App, Bytes, Ctx, Entity, ItemId, Message, OrRefuse, Result, Staff, refuse};

pub(crate) const CONFISCATE: &str = "goods.confiscate";
const GRANT: &str = "goods.grant";
const GRANT_ITEM: &str = "goods.grant_item";

#[derive(Message)]
struct GoodsGrant {
    asset: String,
    count: u64,
    reason: String,
}

#[derive(Message)]
#[message(name = "MarchlandGrantItem")]
struct GrantItem {
    asset: String,
    /// JSON, as the ledger shows it.
    data: String,
    reason: String,
}

#[derive(Message)]
pub(super) struct GoodsConfiscate {
    pub(super) asset: Option<String>,
    /// At most this much. By default all that the character has.
    pub(super) count: Option<u64>,
    /// The id of a unique item, instead of an asset.
    pub(super) item: Option<String>,
    pub(super) reason: String,
}

#[derive(Message)]
struct GoodsGranted {
    count: u64,
    /// The part for which the character has no room yet.
    waiting: u64,
}

#[derive(Message)]
struct GoodsTaken {
    /// Of what the character carried.
    count: u64,
    /// The rest is taken from the goods that wait for room, as far as there are any.
    also_waiting: bool,
}

pub(super) fn register(app: &mut App) {
    app.character_command(GRANT, |ctx, who, GoodsGrant { asset, count, reason }| {
        check_reason(&reason).and(ctx.check_ledger())?;
        let before = ctx.balance(who, &asset)?;
        ctx.grant_with_note(who, ctx.mintable((asset.as_str(), count))?, "granted", &reason)?;
        Ok(GoodsGranted { count, waiting: before + count - ctx.balance(who, &asset)? })
    });
    app.character_command(CONFISCATE, confiscate);
    app.open_to(Staff::GameMaster, GRANT).open_to(Staff::GameMaster, CONFISCATE);
    app.extend(|app| {
        if !app.yields(GRANT_ITEM) {
            app.character_command(GRANT_ITEM, grant_item).open_to(Staff::GameMaster, GRANT_ITEM);
        }
    });
}

fn grant_item(ctx: &mut Ctx<'_>, who: Entity, GrantItem { asset, data, reason }: GrantItem) -> Result<GoodsGranted> {
    let origin = Origin::of_caller(ctx.behaviour());
    let data = check_reason(&reason).and(ctx.assets()?.data_from_text(&asset, &data, origin))?;
    let item = ctx.new_item(
        &asset,
        |_| Ok(data),
        |ctx, new| ctx.noting(&reason, |ctx| ctx.deposit_or_store(who, new, "granted")),
    )?;
    Ok(GoodsGranted { count: 1, waiting: ctx.held_item(who, item).is_err().into() })
}

/// Refuses a mistaken command at once. For an offline character, nobody would see it fail later.
pub(crate) fn check_early(rules: &crate::Rules, name: &str, request: &[u8]) -> Result {
    match (name, rules.assets()) {
        (GRANT, Ok(assets)) => {
            let GoodsGrant { asset, count, reason } = decode(request)?;
            assets.check_mintable(&asset)?;
            let is_too_many = assets.get(&asset)?.item_kind().is_some() && count > INVENTORY_MAX_ITEMS as u64;
            (!is_too_many).or_refuse(format!("at most {INVENTORY_MAX_ITEMS} items can be created at once"))?;
            check_reason(&reason).and(Lot::new(asset, count).check_count())
        }
        (GRANT_ITEM, Ok(assets)) if rules.app.commands[GRANT_ITEM].request.is::<GrantItem>() => {
            let GrantItem { asset, data, reason } = decode(request)?;
            assets
                .data_from_text(&asset, &data, Origin::Caller)
                .and(assets.check_mintable(&asset))
                .and(check_reason(&reason))
        }
        (CONFISCATE, Ok(assets)) => {
            let Lot { asset, item, .. } = decode::<GoodsConfiscate>(request)?.at_most()?;
            let has_no_row = item.is_some() || asset.starts_with('#') || rules.app.retired.contains(&asset.as_str());
            if has_no_row { Ok(()) } else { assets.get(&asset).map(drop) }
        }
        _ => Ok(()),
    }
}

/// A grant that waits in a home.
pub(super) struct QueuedGrant {
    /// They are not minted yet.
    pub(super) goods: Goods,
    arguments: serde_json::Value,
}

impl QueuedGrant {
    /// `None` for any other letter, and for a grant that cannot run.
    pub(super) fn of(rules: &crate::Rules, letter: &Letter) -> Option<Self> {
        let Content::Command { name, .. } = &letter.content else { return None };
        let ty = &rules.app.commands.get(name.as_str())?.request;
        if !ty.is::<GoodsGrant>() && !ty.is::<GrantItem>() {
            return None;
        }
        let arguments = serde_json::from_slice(&letter.body).ok()?;
        let request = ty.types().encode_json(ty.name, &arguments).ok()?;
        let lot = if name == GRANT {
            decode::<GoodsGrant>(&request).map(|grant| Lot::new(grant.asset, grant.count))
        } else {
            decode::<GrantItem>(&request).map(|grant| Lot::new(grant.asset, 1))
        };
        Some(Self { goods: lot.ok()?.into(), arguments })
    }

    /// The body of the same letter with fewer goods.
    pub(super) fn with_count(mut self, count: u64) -> Bytes {
        self.arguments["count"] = count.into();
        self.arguments.to_string().into()
    }
}

impl GoodsConfiscate {
    pub(super) fn at_most(&self) -> Result<Lot> {
        let lot = match (&self.asset, &self.item) {
            (None, Some(item)) => Lot { item: Some(parse_item(item)?), count: 1, ..Lot::default() },
            (Some(asset), None) => Lot::new(asset, self.count.unwrap_or(AMOUNT_MAX)),
            (None, None) | (Some(_), Some(_)) => return refuse("name either an asset or an item"),
        };
        check_reason(&self.reason).and(lot.check_count()).map(|()| lot)
    }
}

fn check_reason(reason: &str) -> Result {
    (!reason.trim().is_empty() && reason.len() <= REASON_MAX_BYTES)
        .or_refuse(format!("give a reason of 1 to {REASON_MAX_BYTES} bytes"))
}

pub(super) fn parse_item(id: &str) -> Result<ItemId> {
    id.trim().parse().map(ItemId).or_refuse("an item's id is a number")
}

/// For `admin call`, and for orders that were queued before behaviour 6.
/// Waiting goods go first, or they would refill the bag.
fn confiscate(ctx: &mut Ctx<'_>, who: Entity, order: GoodsConfiscate) -> Result<GoodsTaken> {
    let lot = ctx.assets()?.current_lot(&order.at_most()?);
    let (mut wanted, mut listed) = (Goods::from(lot.clone()), ctx.holdings(who).cloned().unwrap_or_default().waiting);
    let may_wait = !listed.is_empty();
    let (waiting, carried) = (listed.take_available(&mut wanted)?, ctx.goods(who)?.take_available(&mut wanted)?);
    let count = carried.lots.iter().map(|lot| lot.count).sum();
    let (goods, note) = (waiting.and(wanted), order.reason.clone());
    let also_waiting = may_wait && !goods.is_empty();
    let what = lot.item.map_or(lot.asset, |item| format!("item {item}"));
    (count > 0 || also_waiting).or_refuse(format!("the character carries no {what:.32}"))?;
    if also_waiting {
        let seize = Seize { goods, note, from: String::new() };
        ctx.post_mail(&Mail::new::<Depot, _>(ctx.character(who)?.id, &seize), Room::Game)?;
        ctx.change_holdings(who, |holdings| holdings.waiting = listed);
    }
    ctx.noting(&order.reason, |ctx| ctx.burn(who, carried, "confiscated")).map(|()| GoodsTaken { count, also_waiting })
}
