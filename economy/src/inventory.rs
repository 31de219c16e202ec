//! A bag with slots, equipment, and piles on the ground.

use marchland::goods::{Binding, Goods, Lot};
use marchland::prelude::*;

pub use crate::bag::Bag;
use crate::{catalogue, tradable};

/// The slots of a bag. With [`PLACES_MAX`], it fits the limit of a component that its owner sees.
pub const SLOTS_MAX: u32 = 100;
/// The different values in the column `equip`.
pub const PLACES_MAX: usize = 16;
const PILE_SHOWN_MAX: usize = 8;

/// Adds the component [`Bag`], and the routes `bag.move`, `bag.equip`, `bag.unequip`, `bag.drop`, `bag.destroy` and
/// `bag.pick_up`.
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
        app.setting(self).plugin(catalogue::plugin).component::<Bag>().limit_goods(check_room).on_goods_changed(show);
        app.route("bag.move", |ctx, who, BagMove { from, to, count }| {
            let assets = ctx.assets()?;
            ctx.get_mut::<Bag>(who)?.shift(assets, from, to, count).and_then(|()| ctx.refresh_goods(who))
        });
        app.route("bag.equip", equip).route("bag.unequip", unequip).route("bag.pick_up", pick_up);
        app.route("bag.destroy", |ctx, who, request: BagRemove| {
            let wanted = ctx.assets()?.current(request.lot.clone());
            let goods = crate::unworn(ctx, who, &wanted)?.select(wanted)?;
            shrink(ctx, who, &request).and_then(|()| ctx.burn(who, goods, "destroyed"))
        });
        app.route("bag.drop", |ctx, who, request: BagRemove| {
            let (goods, pile) = (tradable(ctx, who, request.lot.clone())?, spawn_pile(ctx, who)?);
            shrink(ctx, who, &request).and_then(|()| ctx.transfer(who, pile, goods, "dropped"))
        });
        // Each drop is an entity.
        app.plugin(rate_limit("bag.drop", 30, Duration::from_secs(60)));
        app.on_add::<Pile>(move |ctx, pile| ctx.after(piles_last, pile, Decay))
            .on(|ctx, pile, Decay| ctx.despawn(pile));
        app.check(move |rules| {
            let places = BTreeSet::from_iter(rules.assets()?.iter().flat_map(|asset| &asset.equip));
            (places.len() <= PLACES_MAX)
                .or_refuse(format!("the assets have more than {PLACES_MAX} values of `equip`"))?;
            (1..=SLOTS_MAX).contains(&slots).or_refuse(format!("`slots` must be between 1 and {SLOTS_MAX}"))
        });
    }
}

/// A character's bag as it would be with some more goods.
fn bag_with(ctx: &Ctx<'_>, who: Entity, more: &Goods) -> Result<Bag> {
    let mut bag = Bag { size: ctx.setting::<Inventory>()?.slots, ..ctx.get::<Bag>(who).cloned().unwrap_or_default() };
    let goods = ctx.goods(who)?.and(more);
    if ctx.in_force(marchland::Change::Patches) {
        bag.rename(ctx.assets()?, &goods);
    }
    Ok(bag.holding(ctx.assets()?, &goods))
}

fn check_room(ctx: &Ctx<'_>, who: Entity, goods: &Goods) -> Result {
    let overflow = if ctx.character_id(who).is_some() { bag_with(ctx, who, goods)?.overflow } else { 0 };
    (overflow == 0 || overflow == bag_with(ctx, who, &Goods::default())?.overflow).or_refuse("the bag is full")
}

fn show(ctx: &mut Ctx<'_>, holder: Entity) -> Result {
    if ctx.character_id(holder).is_some() {
        ctx.insert(holder, bag_with(ctx, holder, &Goods::default())?)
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
    let (assets, bag) = (ctx.assets()?, ctx.get_mut::<Bag>(who)?);
    let (slot, lot) =
        bag.slots.extract_if(.., |_, lot| lot.item == Some(item)).next().or_refuse("it is not in the bag")?;
    let asset = assets.get(&lot.asset)?;
    let replaced = bag.worn.insert(asset.equip.clone().or_refuse("it cannot be equipped")?, lot);
    bag.slots.extend(replaced.map(|lot| (slot, lot)));
    bag.bound.extend((asset.binds == Some(Binding::Equip)).then_some(item));
    ctx.refresh_goods(who)
}

fn unequip(ctx: &mut Ctx<'_>, who: Entity, BagItem { item }: BagItem) -> Result {
    let bag = ctx.get_mut::<Bag>(who)?;
    bag.worn.extract_if(.., |_, lot| lot.item == Some(item)).next().or_refuse("it is not equipped")?;
    (bag.slots.len() < bag.size as usize).or_refuse("the bag is full")?;
    ctx.refresh_goods(who)
}

fn pick_up(ctx: &mut Ctx<'_>, who: Entity, BagPickUp { pile, lots }: BagPickUp) -> Result {
    let reach_m = ctx.setting::<Inventory>()?.reach_m;
    let is_near = |pile: &Entity| {
        ctx.has::<Pile>(*pile) && ctx.notices(who, *pile) && ctx.distance(who, *pile).is_ok_and(|it| it <= reach_m)
    };
    // A hidden pile must not cover a visible one.
    let seen = |nearest| match ctx.notices(who, nearest) {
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
