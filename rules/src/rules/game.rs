//! The engine's trait [`Game`], for [`Rules`]. The calls that run the game's handlers continue in [`Dispatch`].

use bytes::Bytes;
use marchland_region_core::service::{KeptCounts, MESSAGE_CODE, Services};
use marchland_region_core::{
    Action, ActionName, BadParameters, BotPlayer, CharacterId, Code, Context, Entrance, Game, Ground, GroupId, Guide,
    Lane, Letter, Order, Rebuild, Record, Refusal, Registry, Restorable, RulesId, Spawn, StoredState, Timer,
    WholeWorld, World,
};
use marchland_types::behaviour::{LATEST, OLDEST};

use super::Rules;
use super::dispatch::{Direct, Dispatch};
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::overdue::Overdue;
use crate::delivery::region::Store;
use crate::effort::has_steps;
use crate::goods::holdings::Holdings;
use crate::goods::journal::Journal;
use crate::ground::AnyGround;
use crate::instances::packing::ParkedTemplates;
use crate::map::Land;
use crate::patch::PatchItem;
use crate::work::tasks::Owed;
use crate::{Change, Ctx, Entity};

impl Rules {
    fn dispatch(&self) -> &dyn Dispatch {
        self.app.dispatch.as_deref().unwrap_or(&Direct)
    }
}

/// Implements methods of [`Game`] with the methods of [`Dispatch`] that have the same names.
macro_rules! dispatch {
    ($(fn $name:ident($($argument:ident: $ty:ty),*) $(-> $output:ty)?;)*) => {$(
        fn $name(&self, $($argument: $ty),*) $(-> $output)? {
            self.dispatch().$name(self, $($argument),*)
        }
    )*};
}

impl Game for Rules {
    type Ground = AnyGround;

    dispatch! {
        fn components(registry: &mut Registry);
        fn actions() -> &'static [ActionName];
        fn guide() -> Option<Guide>;
        fn describe(action: Action<'_>) -> Option<String>;
        fn describe_answer(action: u32, code: Code, body: &[u8]) -> Option<String>;
        fn component_json(tag: u32, bytes: &[u8]) -> Option<String>;
        fn entities_max() -> usize;
        fn linger_ms() -> u64;

        fn ground(parameters: &[u8]) -> Result<AnyGround, BadParameters>;
        fn instance_ground(parameters: &[u8], template: &str) -> Result<AnyGround, BadParameters>;
        fn genesis(raw: &mut Context<'_, Self>);
        fn accepts(state: StoredState<'_>) -> Result<(), String>;
        fn resumes(state: StoredState<'_>) -> Result<(), String>;
        fn upgraded(raw: &mut Context<'_, Self>, from: RulesId);
        fn redrawn(raw: &mut Context<'_, Self>, before: Option<[[f32; 2]; 2]>);
        fn check_merge(world: &World) -> Result<(), String>;

        fn check_character(name: &str, options: &str) -> Result<(), String>;
        fn summary(record: &Record) -> Option<String>;
        fn enter(raw: &mut Context<'_, Self>, character: CharacterId, name: &str) -> Spawn;
        fn created(raw: &mut Context<'_, Self>, who: Entity, options: &str);
        fn signed_in(raw: &mut Context<'_, Self>, who: Entity, account: &str);
        fn entered(raw: &mut Context<'_, Self>, who: Entity, entrance: Entrance);
        fn leaving(raw: &mut Context<'_, Self>, who: Entity);
        fn pinned(world: &World, who: Entity) -> Vec<Entity>;

        fn command(raw: &mut Context<'_, Self>, who: Entity, action: Action<'_>) -> Result<Bytes, Refusal>;
        fn order(raw: &mut Context<'_, Self>, order: Order<'_>) -> Result<Bytes, Refusal>;
        fn letter(raw: &mut Context<'_, Self>, letter: Letter<'_>);
        fn returned(raw: &mut Context<'_, Self>, letter: Letter<'_>);
        fn timer(raw: &mut Context<'_, Self>, timer: Timer);
        fn tick(raw: &mut Context<'_, Self>);
        fn ticked(world: &World, ground: &AnyGround);
        fn check(world: &World, ground: &AnyGround) -> Result<(), String>;

        fn max_speed() -> f32;
        fn speed(world: &World, who: Entity) -> f32;
        fn watches_movement() -> bool;
        fn moved(raw: &mut Context<'_, Self>, before: &[(Entity, [f32; 3])]);
        fn landed(raw: &mut Context<'_, Self>, who: Entity, speed: f32);
        fn fell_out(raw: &mut Context<'_, Self>, who: Entity);

        fn may_cross(world: &World, who: Entity) -> bool;
        fn attached(world: &World, who: Entity) -> Vec<Entity>;
        fn carrier(world: &World, who: Entity) -> Option<Entity>;
        fn departing(raw: &mut Context<'_, Self>, who: Entity, to: GroupId);
        fn arrived(raw: &mut Context<'_, Self>, who: Entity, from: GroupId);
    }

    fn rules_version(&self) -> u64 {
        self.app.version
    }

    fn content_hash(&self) -> u64 {
        self.content_hash
    }

    fn former_content_hash(&self) -> u64 {
        self.former_content_hash
    }

    fn rebuild(&self) -> Option<&dyn Rebuild<Self>> {
        if self.app.publishable.is_some() { Some(self) } else { None }
    }

    fn succession(&self) -> Option<&dyn marchland_region_core::Succession> {
        Some(self)
    }

    fn behaviour(&self) -> u32 {
        LATEST
    }

    fn oldest_behaviour(&self) -> u32 {
        OLDEST
    }

    fn is_sandboxed(&self) -> bool {
        self.app.is_sandboxed
    }

    fn failed_work(&self, world: &World) -> Option<String> {
        Owed::describe_failures(world).or_else(|| ParkedTemplates::failure(world))
    }

    fn kept(&self, world: &World) -> KeptCounts {
        Store::of(world).map(|store| store.index.counts()).unwrap_or_default()
    }

    fn unsent_since_ms(&self, world: &World) -> Option<u64> {
        Journal::unsent_since_ms(world)
    }

    fn schema(&self) -> Option<String> {
        serde_json::to_string(&self.schema).ok()
    }

    fn services(&self) -> Option<&dyn Services> {
        (self.app.services.groups > 0).then_some(self)
    }

    fn templates(&self) -> Vec<&'static str> {
        // A client that was on a map before its rename still asks for the walls by the old name.
        let former = self.app.templates.plans.values().flat_map(|plan| plan.former_names.clone());
        self.app.templates.names().into_iter().chain(former).collect()
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        if self.app.templates.maps().next().is_none() {
            return Vec::new();
        }
        let Ok(world) = self.ground(&self.app.parameters) else { return Vec::new() };
        let bounds = |land: &Land| if land.map.is_some() { land.ground().bounds() } else { world.bounds() };
        self.atlas().names().map(|(name, _, land)| (name, bounds(land))).collect()
    }

    fn map_of(&self, character: &Record) -> Option<(&'static str, [f32; 3])> {
        self.stay_of(character)
    }

    fn move_to_map(&self, raw: &mut Context<'_, Self>, who: Entity, map: &str, at: Option<[f32; 3]>) -> bool {
        self.with_ctx(raw, |ctx| ctx.move_to_map(who, map, at.map(Into::into)))
    }

    fn instance_opened(&self, raw: &mut Context<'_, Self>, body: &[u8]) {
        self.with_ctx(raw, |ctx| {
            self.record_schema(ctx);
            ctx.begin_instance(body);
        });
    }

    fn unchanged_types(&self, state: StoredState<'_>) -> Vec<u32> {
        self.as_recorded(state)
    }

    fn plan_upgrade(&self, world: &World, from: RulesId, running: Option<&Self>) -> Result<Vec<PatchItem>, String> {
        self.plan_patch(world, from, running)
    }

    fn way_out(&self, raw: &mut Context<'_, Self>, at: [f32; 3]) -> [f32; 3] {
        Ctx::new(raw.lend(), self).way_out(at.into()).into()
    }

    fn load_failure(&self) -> Option<String> {
        crate::log::take_load_failure()
    }

    fn instance_json(&self, world: &World) -> Option<String> {
        self.export_hosted(world).map(|json| json.to_string())
    }

    fn describer(&self) -> Option<Box<dyn marchland_region_core::Describe + '_>> {
        Some(Box::new(crate::inspection::Describer::new(self)))
    }

    fn restorable(&self, tag: u32) -> Restorable {
        crate::ctx::restore::restorable(&self.app, tag)
    }

    fn goods_of(&self, record: &Record) -> Vec<(String, u64)> {
        let Ok(assets) = self.assets() else { return Vec::new() };
        let waiting = record.get::<Stored<Holdings>>().map(|it| it.0.waiting).unwrap_or_default();
        assets
            .in_record(record)
            .and(assets.current(waiting))
            .lots
            .into_iter()
            .map(|lot| (lot.asset, lot.count))
            .collect()
    }

    fn command_failed(&self, raw: &mut Context<'_, Self>, who: Entity, action: Action<'_>) {
        if let Some(route) = self.app.routes.get(&action.code) {
            self.with_ctx(raw, |ctx| self.count_failed_call(ctx, who, route, action.body));
        }
    }

    fn takes_timers(&self, world: &World) -> bool {
        has_steps(world, Lane::Timers) && !Overdue::is_long(world)
    }

    fn spare_tick(&self, raw: &mut Context<'_, Self>) {
        // The end of the call also hands over its resources.
        if Change::MergedResources.is_in(raw.behaviour()) {
            self.with_ctx(raw, |ctx| ctx.deliver_overdue());
        }
    }

    fn errand(&self, raw: &mut Context<'_, Self>, offline: Option<&mut Record>, body: &[u8]) {
        self.with_ctx(raw, |ctx| ctx.run_errand(offline, body));
    }

    fn goods_changed(&self, raw: &mut Context<'_, Self>) {
        self.with_ctx(raw, |ctx| ctx.record_engine_changes());
    }

    fn skipped(&self, raw: &mut Context<'_, Self>, code: u32, body: &[u8]) {
        self.with_ctx(raw, |ctx| {
            ctx.is_skipping = true;
            match code {
                FRAMEWORK_CODE => ctx.receive(body, false),
                MESSAGE_CODE => ctx.take_letter(body),
                _ => {}
            }
        });
    }

    fn has_changed_max_speed(&self) -> bool {
        self.app.past.had_other_speed(Game::max_speed(self))
    }

    /// [`Game::speed`] has applied the limit.
    fn top_speed(&self) -> f32 {
        f32::MAX
    }

    fn audit(&self, world: &WholeWorld<'_>) -> Vec<(&'static str, Result<(), String>)> {
        self.check_invariants(world)
    }

    fn bot(&self, number: usize) -> BotPlayer<'_> {
        self.bot_player(number)
    }

    fn bot_kinds(&self) -> usize {
        self.app.drill.bots.len()
    }
}
