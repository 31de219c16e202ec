//! The steps of calls whose time grows with a distance, a crowd or an entity's timers. The framework counts
//! the work that grows with bags and components by itself: see [`Ctx::take_effort`].
//!
//! With a flat price, an endless loop around such a call could run until the node's watchdog halts the region. Prices
//! depend only on the arguments and the region's state, so all replicas stop a handler at the same call.

use marchland::goods::Goods;
use marchland::{Change, Content, Ctx, Entity, Vec2};

use crate::limits::{DECLARATIONS_MAX, SETUP_STEPS_MAX};
use crate::pack::is_map_file;
use crate::run::{Env, Outcome, Scope};

const ENTITIES_PER_STEP: usize = 2;
/// For the cells of the index, which are visited even if they are empty.
const SQUARE_METRES_PER_STEP: f32 = 200.0;
/// Longer distances cost the same, so that `INF` is a usable radius.
const RADIUS_MAX_M: f32 = 400.0;
const LENGTH_MAX_M: f32 = 1000.0;
const TICK_S: f32 = 0.05;
/// For their hooks and their line in the ledger.
const GOODS_STEPS: usize = 450;
/// Where calls have flat prices, this stands for the copies of a bag.
const FLAT_BAG_STEPS: usize = 450;
/// For finding a function and converting its arguments.
const CALL_STEPS: usize = 12;
/// For each item of a list.
pub(super) const LISTED_STEPS: usize = 6;
/// For allocating a string that a call returns.
pub(super) const STRING_STEPS: usize = 16;
/// For an object that is built from a row, or from one of Marchland's own types.
pub(super) const OBJECT_STEPS: usize = 56;
/// The heap grows by doubling, and such an object adds several values to it for few steps.
const OBJECT_SPARE_BYTES: usize = 160;
/// Lots are matched by comparing each with every other.
const LOT_PAIRS_PER_STEP: usize = 2;
const DECLARING: [&str; 3] = ["App.", "Template.", "MarchlandLayer."];
/// For a call of those classes. It bounds the memory of what is registered, and the checks of the whole game.
const DECLARATION_STEPS: usize = SETUP_STEPS_MAX as usize / DECLARATIONS_MAX;
const MAP_OBJECT_STEPS: usize = 460;
const STEPS_PER_FILE_BYTE: usize = 24;

/// The steps of a test against walls: for the call, and for each metre.
#[derive(Clone, Copy)]
pub(super) struct Price {
    on_map: [usize; 2],
    in_level: [usize; 2],
}

pub(super) const RAY: Price = Price { on_map: [0, 4], in_level: [400, 20] };
pub(super) const BODY: Price = Price { on_map: [0, 20], in_level: [1000, 2000] };

/// NaN gives the limit.
fn at_most(metres: f32, limit: f32) -> f32 {
    if metres < limit { metres } else { limit }
}

impl<'w> Env<'_, '_, 'w> {
    /// Set-up has its own prices, which no behaviour changes.
    fn has_real_costs(&self) -> bool {
        match &self.host.scope {
            Scope::None | Scope::Setup(..) => false,
            other => other.in_force(Change::RealCosts),
        }
    }

    /// Charges steps that are free where calls have flat prices.
    pub(super) fn charge(&mut self, steps: usize) -> Outcome<&mut Self> {
        if self.has_real_costs() {
            self.values.spend(steps)?;
        }
        Ok(self)
    }

    /// Charges for building an object, and for further steps.
    pub(super) fn charge_object(&mut self, steps: usize) -> Outcome<&mut Self> {
        if self.has_real_costs() {
            self.values.reserve(OBJECT_SPARE_BYTES)?;
        }
        self.charge(OBJECT_STEPS + steps)
    }

    /// Charges for a call that has ended, and for the work that the framework has counted in it.
    #[inline]
    pub(crate) fn charge_call(&mut self, name: &str) -> Outcome<()> {
        let steps = match self.host.scope.take_effort() {
            Some(effort) => CALL_STEPS + effort,
            None if name == "App.add_map_object" => MAP_OBJECT_STEPS,
            // Each is compared with all others.
            None if name == "App.remove_map" => 5 * DECLARATION_STEPS,
            None if DECLARING.iter().any(|class| name.starts_with(class)) => DECLARATION_STEPS,
            None => return Ok(()),
        };
        Ok(self.values.spend(steps)?)
    }

    /// Charges for finding each of some lots among others.
    pub(super) fn charge_matching(&mut self, some: &Goods, others: &Goods) -> Outcome<&mut Self> {
        self.charge(some.lots.len() * others.lots.len() / LOT_PAIRS_PER_STEP)
    }

    /// A file is free, because a game may have more content than steps. Only a loop names one again and again.
    pub(super) fn charge_file(&mut self, file: &Content) -> Outcome<()> {
        // Many templates can share a map.
        let free_uses = if is_map_file(file.path) { 256 } else { 8 };
        self.charge_repetition(file.path, free_uses, STEPS_PER_FILE_BYTE * file.bytes.len())
    }

    /// Each use concerns all objects of the selector, however many those are.
    pub(super) fn charge_selector(&mut self, selector: &'static str) -> Outcome<&mut Self> {
        self.charge_repetition(selector, 8, SETUP_STEPS_MAX as usize / 8)?;
        Ok(self)
    }

    fn charge_repetition(&mut self, name: &'static str, free_uses: u32, steps: usize) -> Outcome<()> {
        let uses = self.setup()?.uses.entry(name).or_default();
        *uses += 1;
        if *uses > free_uses {
            self.values.spend(steps)?;
        }
        Ok(())
    }

    /// Charges for a search that one of Marchland's plugins makes around an entity.
    pub(super) fn charge_around(&mut self, entity: Entity, radius: f32) -> Outcome<&mut Self> {
        /// Each one that is found is sorted, and tested.
        const STEPS_PER_ENTITY: usize = 8;
        let ctx = self.view()?;
        let entities = ctx.position(entity).map_or(0, |centre| ctx.world().search_size(centre.into(), radius));
        self.charge(STEPS_PER_ENTITY * entities)
    }

    /// Checks a search around a place, and charges for it.
    pub(super) fn scan(&mut self, centre: Vec2, radius: f32) -> Outcome<&mut Self> {
        self.view()?.check_search(&[centre], radius)?;
        self.charge_area(centre, radius)
    }

    pub(super) fn charge_area(&mut self, centre: Vec2, radius: f32) -> Outcome<&mut Self> {
        let entities = self.view()?.world().search_size(centre.into(), radius);
        let side = 2.0 * at_most(radius.abs(), RADIUS_MAX_M);
        self.values.spend(entities / ENTITIES_PER_STEP + (side * side / SQUARE_METRES_PER_STEP) as usize)?;
        Ok(self)
    }

    /// Charges for moving a ray or a body through the map.
    pub(super) fn sweep(&mut self, price: Price, metres: f32) -> Outcome<&mut Self> {
        let [call, metre] = if self.view()?.world().level().is_some() { price.in_level } else { price.on_map };
        self.values.spend(call + (at_most(metres, LENGTH_MAX_M) * metre as f32) as usize)?;
        Ok(self)
    }

    /// Checks a search along a ray, and charges for it. `metres` includes the height.
    pub(super) fn cast(&mut self, [from, to]: [Vec2; 2], metres: f32, radius: f32) -> Outcome<&mut Self> {
        self.view()?.check_search(&[from, to], radius)?;
        self.sweep(RAY, metres)?.charge_area(from, metres + radius)
    }

    /// Charges for one tick's walk. Searches for a path have their own budget.
    pub(super) fn stride(&mut self, entity: Entity, target: Vec2, speed: f32) -> Outcome<&mut Self> {
        let metres = self.view()?.position(entity)?.distance(target);
        // Not `delta`: a late tick would then cost up to twenty times as much, and could fail.
        self.sweep(RAY, metres)?.sweep(BODY, at_most(speed * TICK_S, metres))
    }

    /// Like [`Env::region`], for a call that changes goods.
    pub(super) fn bank(&mut self) -> Outcome<&mut Ctx<'w>> {
        self.values.spend(GOODS_STEPS + if self.has_real_costs() { 0 } else { FLAT_BAG_STEPS })?;
        self.region()
    }

    /// Like [`Env::region`], for a call that changes an entity's timers.
    pub(super) fn timers_of(&mut self, entity: Entity) -> Outcome<&mut Ctx<'w>> {
        let steps = self.view()?.timer_steps(entity);
        self.values.spend(steps)?;
        self.region()
    }
}
