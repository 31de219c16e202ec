//! A bag with slots, equipment, and piles on the ground.

use marchland::goods::{AssetForm, Binding, BoundTo, Goods, Lot};
use marchland::prelude::*;

pub use crate::bag::Bag;
pub use crate::details::{BagDetails, ItemDetails};
use crate::hooks::BagSize;
use crate::selection::{choose, unworn};
use crate::{can_reach, catalogue, details, tradable, trade};

/// The slots of a bag. With [`PLACES_MAX`], it fits the limit of a component that its owner sees.
pub const SLOTS_MAX: u32 = 100;
/// The different places in the column `equip`.
pub const PLACES_MAX: usize = 16;
const PILE_SHOWN_MAX: usize = 8;

/// Adds the component [`Bag`], and the routes `bag.move`, `bag.equip`, `bag.wear`, `bag.unequip`, `bag.drop`,
/// `bag.destroy` and `bag.pick_up`.
#[derive(Clone, Debug)]
pub struct Inventory {
    /// 24 by default.
    pub slots: u32,
    /// For picking up, 3 m by default.
    pub reach_m: f32,
    /// A pile is burned after this time, 5 minutes by default.
    pub piles_last: Duration,
}

impl Default for Inventory {
    fn default() -> Self {
        Self { slots: 24, reach_m: 3.0, piles_last: Duration::from_secs(300) }
    }
}

/// Goods on the ground. For loot, spawn an empty one and mint into it.
#[derive(Component, Clone, Debug, Default)]
#[component(seen_by = everyone, colour = "#b08850")]
pub struct Pile {
    /// The first of its goods.
    pub lots: Vec<Lot>,
}

/// The request of `bag.move`. A part of a stack splits it, the same asset merges, and anything else swaps.
#[derive(Message, Clone, Debug)]
pub struct BagMove {
    /// A slot in use.
    pub from: u32,
    /// Any other slot.
    pub to: u32,
    /// By default the whole stack.
    pub count: Option<u64>,
}

/// The request of `bag.equip` and `bag.unequip`.
#[derive(Message, Clone, Debug)]
pub struct BagItem {
    /// One of the character's items.
    pub item: ItemId,
}

/// The request of `bag.wear`, which is `bag.equip` with a choice.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyBagWear")]
pub struct BagWear {
    /// One in the bag, or at another place.
    pub item: ItemId,
    /// One of the places in its asset's `equip`.
    pub place: String,
}

/// Takes that choice to `bag.equip`, within one transaction.
#[derive(Component)]
#[component(name = "EconomyChosenPlace")]
struct ChosenPlace {
    place: String,
}

/// The request of `bag.drop` and `bag.destroy`.
#[derive(Message, Clone, Debug)]
pub struct BagRemove {
    /// It names the goods, because a slot may have got others meanwhile.
    pub lot: Lot,
    /// The stack to take them from. By default the last ones shrink.
    pub slot: Option<u32>,
}

/// The request of `bag.pick_up`.
#[derive(Message, Clone, Debug, Default)]
pub struct BagPickUp {
    /// By default the nearest.
    pub pile: Option<Entity>,
    /// By default all that it has.
    pub lots: Vec<Lot>,
}

#[derive(Message)]
#[message(name = "EconomyDecay")]
struct Decay;

impl Plugin for Inventory {
    fn build(self, app: &mut App) {
        let Self { slots, reach_m, piles_last } = self;
        app.track_setting("Inventory.slots", slots).track_setting("Inventory.reach_m", reach_m);
        app.track_setting("Inventory.piles_last", crate::seconds(piles_last));
        let show = if app.is_retiring() { show_none } else { show };
        app.untracked_setting(self)
            .plugin(catalogue::plugin)
            .component::<Bag>()
            .limit_goods(check_room)
            .on_goods_changed(show);
        app.route("bag.move", |ctx, who, BagMove { from, to, count }| {
            let assets = ctx.assets()?;
            ctx.get_mut::<Bag>(who)?.shift(assets, from, to, count).and_then(|()| ctx.refresh_goods(who))
        });
        app.route("bag.equip", equip).route("bag.unequip", unequip).route("bag.pick_up", pick_up);
        app.route("bag.destroy", |ctx, who, request: BagRemove| {
            let wanted = ctx.assets()?.current(request.lot.clone());
            let goods = choose(unworn(ctx, who, &wanted)?, &wanted)?;
            shrink(ctx, who, &request).and_then(|()| ctx.burn(who, goods, "destroyed"))
        });
        app.route("bag.drop", |ctx, who, request: BagRemove| {
            let (goods, pile) = (tradable(ctx, who, request.lot.clone())?, spawn_pile(ctx, who)?);
            shrink(ctx, who, &request).and_then(|()| ctx.transfer(who, pile, goods, "dropped"))
        });
        app.extend(|app| {
            app.component::<BagDetails>().component::<ChosenPlace>();
            app.route_variant("bag.wear", "bag.equip", |ctx, who, BagWear { item, place }| {
                ctx.insert(who, ChosenPlace { place }).map(|()| BagItem { item })
            });
        });
        // Each drop is an entity.
        app.plugin(rate_limit("bag.drop", 30, Duration::from_secs(60)));
        app.on_add::<Pile>(move |ctx, pile| ctx.after(piles_last, pile, Decay))
            .on(|ctx, pile, Decay| ctx.despawn(pile));
        app.check(move |rules| {
            let places = BTreeSet::from_iter(rules.assets()?.iter().flat_map(|asset| asset.places().flatten()));
            (places.len() <= PLACES_MAX)
                .or_refuse(format!("the assets have more than {PLACES_MAX} values of `equip`"))?;
            (1..=SLOTS_MAX).contains(&slots).or_refuse(format!("`slots` must be between 1 and {SLOTS_MAX}"))
        });
    }
}

/// A character's bag as it would be with some more goods.
fn bag_with(ctx: &Ctx<'_>, who: Entity, more: &Goods) -> Result<Bag> {
    let size = ctx.settings::<BagSize>().rfold(ctx.setting::<Inventory>()?.slots, |size, hook| hook.0(ctx, who, size));
    let mut bag = Bag { size: size.min(SLOTS_MAX), ..ctx.get::<Bag>(who).cloned().unwrap_or_default() };
    let goods = ctx.goods(who)?.and(more);
    bag.rename(ctx.assets()?, &goods);
    bag.forget_bindings(&goods, (SLOTS_MAX as usize + PLACES_MAX) * 2);
    Ok(bag.holding(ctx.assets()?, &goods))
}

fn check_room(ctx: &Ctx<'_>, who: Entity, goods: &Goods) -> Result {
    // A request could call an item a currency, which needs no slot.
    for lot in goods.lots.iter().filter(|lot| lot.item.is_some()) {
        let is_currency = ctx.assets()?.get(&lot.asset).is_ok_and(|asset| asset.form == AssetForm::Currency);
        (!is_currency).or_refuse("a currency has no item ids")?;
    }
    let overflow = if ctx.character_id(who).is_some() && !trade::is_forced_back(ctx, who, goods) {
        bag_with(ctx, who, goods)?.overflow
    } else {
        0
    };
    (overflow == 0 || overflow == bag_with(ctx, who, &Goods::default())?.overflow).or_refuse("the bag is full")
}

fn show(ctx: &mut Ctx<'_>, holder: Entity) -> Result {
    if ctx.character_id(holder).is_some() {
        let mut bag = bag_with(ctx, holder, &Goods::default())?;
        if ctx.setting::<BagSize>().is_ok() {
            // The size can depend on a worn item that has just left.
            ctx.insert(holder, bag)?;
            bag = bag_with(ctx, holder, &Goods::default())?;
        }
        details::show(ctx, holder, &mut bag)?;
        ctx.insert(holder, bag)
    } else if ctx.has::<Pile>(holder) {
        ctx.insert(holder, Pile { lots: ctx.goods(holder)?.lots.iter().take(PILE_SHOWN_MAX).map(Lot::brief).collect() })
    } else {
        Ok(())
    }
}

/// Without the routes, nothing could be taken off. Bindings stay.
fn show_none(ctx: &mut Ctx<'_>, holder: Entity) -> Result {
    let Ok(bag) = ctx.get::<Bag>(holder) else { return Ok(()) };
    ctx.insert(holder, Bag { bound: bag.bound.clone(), ..Bag::default() })
}

fn shrink(ctx: &mut Ctx<'_>, who: Entity, BagRemove { lot, slot }: &BagRemove) -> Result {
    let slots = &mut ctx.get_mut::<Bag>(who)?.slots;
    if let Some(stack) = slot.and_then(|slot| slots.get_mut(&slot)).filter(|stack| stack.asset == lot.asset) {
        stack.count = stack.count.saturating_sub(lot.count);
    }
    Ok(())
}

fn equip(ctx: &mut Ctx<'_>, who: Entity, BagItem { item }: BagItem) -> Result {
    trade::check_not_ending(ctx, who)?;
    let assets = ctx.assets()?;
    let chosen = if ctx.has::<ChosenPlace>(who) { ctx.remove::<ChosenPlace>(who)? } else { None };
    ctx.get_mut::<Bag>(who)?.wear(assets, item, chosen.as_ref().map(|it| it.place.as_str()))?;
    let lot = ctx.goods(who)?.select(item)?.lots.remove(0);
    if let Some(owner) = lot.bound_to() {
        [BoundTo::character(ctx, who), BoundTo::account(ctx, who)]
            .contains(&Ok(owner))
            .or_refuse("it is bound to another character")?;
    }
    let binds = assets.get(&lot.asset)?.binds == Some(Binding::Equip);
    ctx.get_mut::<Bag>(who)?.bound.extend(binds.then_some(item));
    show_equipment(ctx, who)
}

fn unequip(ctx: &mut Ctx<'_>, who: Entity, BagItem { item }: BagItem) -> Result {
    let bag = ctx.get_mut::<Bag>(who)?;
    bag.worn.extract_if(.., |_, lot| lot.item == Some(item)).next().or_refuse("it is not equipped")?;
    (bag.slots.len() < bag.size as usize).or_refuse("the bag is full")?;
    show_equipment(ctx, who)
}

/// A player cannot take off an item whose slots are in use.
fn show_equipment(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    let size = ctx.get::<Bag>(who)?.size;
    ctx.refresh_goods(who)?;
    let bag = ctx.get::<Bag>(who)?;
    (bag.size >= size || bag.overflow == 0).or_refuse("the bag is full")
}

fn pick_up(ctx: &mut Ctx<'_>, who: Entity, BagPickUp { pile, lots }: BagPickUp) -> Result {
    trade::check_not_ending(ctx, who)?;
    let reach_m = ctx.setting::<Inventory>()?.reach_m;
    let is_near = |pile: &Entity| ctx.has::<Pile>(*pile) && can_reach(ctx, who, *pile, reach_m);
    // A hidden pile must not cover a visible one.
    let seen = |nearest| match ctx.can_see(who, nearest) && crate::reach::is_in_sight(ctx, who, nearest) {
        true => Some(nearest),
        false => ctx.near_3d(ctx.position_3d(who).ok()?, reach_m).into_iter().find(is_near),
    };
    let pile = pile
        .or_else(|| ctx.nearest_with::<Pile>(who, reach_m).and_then(seen))
        .filter(is_near)
        .or_refuse("there is nothing within reach")?;
    ctx.transfer(pile, who, if lots.is_empty() { ctx.goods(pile)? } else { Goods { lots } }, "picked up")?;
    if ctx.goods(pile)?.is_empty() { ctx.despawn(pile) } else { Ok(()) }
}

/// In a level, goods that are dropped in a jump land on the floor. They are never dropped into the void.
fn spawn_pile(ctx: &mut Ctx<'_>, who: Entity) -> Result<Entity> {
    let at = ctx.position_3d(who)?;
    let at = if ctx.is_airborne(who)? { ctx.floor_below(at).or_refuse("there is no floor below you")? } else { at };
    ctx.spawn_3d(at, Pile::default())
}
