//! Keeps what a character has sold to vendors, so that it can get the same items back. Each character has a key.

use marchland::PluginRetired;
use marchland::goods::{Custody, Enclosed, Goods, Lot};
use marchland::prelude::*;

use crate::selection::{choose, unworn};
use crate::vendors::{Vendor, within_reach};
use crate::{Exchange, Way, key_owner, next_id, read_all};

/// A further sale replaces the oldest.
const SALES_MAX: usize = 12;
/// The lots of one sale. They fit a reply with their data, and a request without.
const LOTS_MAX: usize = 12;
const KEPT_FOR: Duration = Duration::from_secs(3600);

/// The reply of `vendor.sold`.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyVendorSales")]
pub struct VendorSales {
    /// Newest first.
    pub sales: Vec<VendorSale>,
}

/// The request of `vendor.buy_back`.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyVendorSale")]
pub struct VendorSale {
    /// Unique for its character.
    pub id: u64,
    /// The name of the vendor that must be within reach, if any.
    pub vendor: String,
    /// What was sold. A request can leave out the items' data.
    pub lots: Vec<Lot>,
    /// To get all of it back.
    pub price: Vec<Lot>,
    /// When it is burned.
    pub expires: Time,
}

#[derive(Message, Default)]
#[message(name = "EconomyBuyBack")]
struct Shelf {
    last: u64,
    /// Their lots are in slots.
    sales: BTreeMap<u64, VendorSale>,
}

#[derive(Message)]
#[message(name = "EconomyBuyBackKeep")]
struct Keep {
    vendor: String,
    price: Goods,
}

#[derive(Message)]
#[message(name = "EconomyBuyBackDiscard")]
struct Discard {
    id: u64,
}

/// Sends a sale's goods on. The character has been paid, so they must never return to it as a refund.
#[derive(Component)]
#[component(name = "EconomyBuyBackCourier")]
struct Courier;

pub(crate) fn register(app: &mut App) {
    app.serve(store).serve(list).serve(redeem).serve(discard).custody::<Shelf>().component::<Courier>();
    // The timers burn what is left.
    app.on_retired(|_: &mut ServiceCtx<'_>, _: &mut Shelf, _: PluginRetired| Ok(()));
    app.route("vendor.sold", |ctx, who, (): ()| Ok(forward(list, ctx.character(who)?.id, ())));
    app.route("vendor.buy_back", |ctx, who, sale: VendorSale| {
        let entity = within_reach(ctx, who)?.get(&sale.vendor).copied();
        (sale.vendor.is_empty() || entity.is_some()).or_refuse("the vendor is not within reach")?;
        let goods = Goods { lots: sale.lots.clone() };
        let price = ctx.assets()?.current(Goods { lots: sale.price.clone() });
        let price = choose(unworn(ctx, who, &price)?, &price)?;
        ctx.check_room(who, &goods)?;
        Exchange { entity, ..Exchange::new(Way::BuyBack, &price, goods) }.check(ctx, who)?;
        Ok(forward(redeem, ctx.character(who)?.id, sale).enclose(who, price))
    });
}

pub(crate) fn keep(ctx: &mut Ctx<'_>, who: Entity, vendor: Option<Entity>, goods: Goods, price: Goods) -> Result {
    (goods.lots.len().max(price.lots.len()) <= LOTS_MAX)
        .or_refuse(format!("sell at most {LOTS_MAX} things at once"))?;
    let vendor = vendor.and_then(|it| ctx.get::<Vendor>(it).ok()).map(|it| it.name.clone()).unwrap_or_default();
    let courier = ctx.spawn_3d(ctx.position_3d(who)?, Courier)?;
    ctx.transfer(who, courier, &goods, "vendor")?;
    ctx.send(To::key(store, ctx.character(who)?.id), Keep { vendor, price }.enclose(courier, goods))?;
    ctx.despawn(courier)
}

fn store(cx: &mut ServiceCtx<'_>, shelf: &mut Shelf, Keep { vendor, price }: Keep) -> Result {
    let id = next_id(&mut shelf.last, cx.now());
    let expires = cx.now() + KEPT_FOR;
    shelf.sales.insert(id, VendorSale { id, vendor, lots: Vec::new(), price: price.lots, expires });
    cx.transfer(Enclosed, id.to_string(), cx.goods(Enclosed)?, "vendor")?;
    cx.start_timer(discard, id, Schedule::at(expires), Discard { id })?;
    let excess = shelf.sales.keys().nth_back(SALES_MAX).copied();
    excess.map_or(Ok(()), |id| discard(cx, shelf, Discard { id }))
}

fn list(cx: &mut ServiceCtx<'_>, shelf: &mut Shelf, (): ()) -> Result<VendorSales> {
    let show = |sale: &VendorSale| Ok(VendorSale { lots: cx.goods(sale.id.to_string())?.lots, ..sale.clone() });
    let sales = read_all(shelf.sales.values().rev().map(show))?;
    Ok(VendorSales { sales: crate::page(sales.into_iter().filter(|it| !it.lots.is_empty()), SALES_MAX).0 })
}

fn redeem(cx: &mut ServiceCtx<'_>, shelf: &mut Shelf, VendorSale { id, vendor, lots, .. }: VendorSale) -> Result {
    let goods = cx.goods(id.to_string())?;
    let named = cx.assets()?.current(Goods { lots });
    let is_as_shown = !goods.is_empty() && goods.lots.iter().all(|it| named.count(&it.asset) == goods.count(&it.asset));
    let sale = shelf
        .sales
        .get(&id)
        .filter(|it| it.vendor == vendor && is_as_shown)
        .or_refuse("the vendor no longer has it")?;
    let price = Goods { lots: sale.price.clone() };
    cx.burn(Enclosed, &price, "buy-back")?;
    cx.give(id.to_string(), cx.key_character()?, &goods, "buy-back")?;
    Exchange::new(Way::BuyBack, price, goods).report(cx, cx.key_character()?)?;
    discard(cx, shelf, Discard { id })
}

fn discard(cx: &mut ServiceCtx<'_>, shelf: &mut Shelf, Discard { id }: Discard) -> Result {
    shelf.sales.remove(&id);
    if shelf.sales.is_empty() && shelf.last < cx.now().unix_ms() * 1000 {
        *shelf = Shelf::default();
    }
    cx.burn(id.to_string(), cx.goods(id.to_string())?, "vendor")?;
    cx.stop_timer::<Discard>(id)
}

impl Custody for Shelf {
    fn key_name(cx: &ServiceCtx<'_>, key: &str) -> Result<String> {
        Ok(format!("sold to a vendor by {}", key_owner(cx, key)?))
    }

    fn owners(cx: &ServiceCtx<'_>, _: &str, _: Option<CharacterId>) -> Result<Vec<CharacterId>> {
        Ok(vec![cx.key_character()?])
    }
}
