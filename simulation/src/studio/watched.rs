//! Wraps a game to check invariants after every tick. Handlers, version and hashes are those of the game.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use marchland_node::served::Served;
use marchland_region_core::service::Services;
use marchland_region_core::{
    Action, ActionName, BadParameters, BotPlayer, CharacterId, Code, Context, EntityId, Entrance, Files, Game, GroupId,
    Guide, Letter, Order, Rebuild, Record, Refusal, Registry, RulesId, Spawn, StoredState, TileGround, Timer,
    WholeWorld, World,
};

use super::steady_time::SteadyTime;
use super::{RegionInvariant, Seen, Studio};
use crate::machine;
use crate::oracle::{self, Violation};

type Invariants<G> = Vec<Box<dyn RegionInvariant<G>>>;

/// A studio's game, watched.
pub(crate) struct Watched<G: Game> {
    game: Arc<G>,
    invariants: Mutex<Invariants<G>>,
    /// For each version that is published.
    new_invariants: fn() -> Invariants<G>,
    /// A trial of new rules plans the upgrade of a region's copy, and then ticks it once. No replica has that tick.
    is_on_trial: AtomicBool,
}

impl<G: Game> Watched<G> {
    /// What a machine of the cluster serves.
    pub(crate) fn serve<S: Studio<Game = G>>() -> anyhow::Result<Served<Self>> {
        let Served { game, parameters, map_json } = S::served()?;
        Ok(Served { map_json, ..Served::new(Self::new(game, S::invariants), parameters) })
    }

    fn new(game: Arc<G>, new_invariants: fn() -> Invariants<G>) -> Self {
        let mut invariants = new_invariants();
        invariants.push(Box::<SteadyTime>::default());
        Self { game, invariants: Mutex::new(invariants), new_invariants, is_on_trial: false.into() }
    }

    fn publishable(&self) -> &dyn Rebuild<G> {
        self.game.rebuild().expect("`Game::rebuild` returns the wrapper only for a publishable game")
    }
}

impl<G: Game> Rebuild<Self> for Watched<G> {
    fn files(&self) -> &Files {
        self.publishable().files()
    }

    fn is_blank(&self) -> bool {
        self.publishable().is_blank()
    }

    fn with_files(&self, files: Files) -> Result<Self, String> {
        Ok(Self::new(self.publishable().with_files(files)?.into(), self.new_invariants))
    }

    fn tiles(&self) -> Option<(&TileGround, &[u8], &[String])> {
        self.publishable().tiles()
    }
}

// A method that is not passed on would silently have its default.
#[deny(clippy::missing_trait_methods)]
impl<G: Game> Game for Watched<G> {
    type Ground = G::Ground;

    fn rebuild(&self) -> Option<&dyn Rebuild<Self>> {
        self.game.rebuild().and(Some(self))
    }

    fn succession(&self) -> Option<&dyn marchland_region_core::Succession> {
        self.game.succession()
    }

    fn restorable(&self, tag: u32) -> marchland_region_core::Restorable {
        self.game.restorable(tag)
    }

    fn goods_of(&self, record: &marchland_region_core::Record) -> Vec<(String, u64)> {
        self.game.goods_of(record)
    }

    fn ticked(&self, world: &World, ground: &G::Ground) {
        self.game.ticked(world, ground);
        if self.is_on_trial.swap(false, Ordering::Relaxed) || machine::is_ghost() {
            return;
        }
        let seen = Seen { tick: world.tick(), world, ground };
        for invariant in self.invariants.lock().unwrap_or_else(PoisonError::into_inner).iter_mut() {
            if let Err(what) = invariant.look(&seen) {
                let what = format!("on {} after tick {}: {what}", machine::current_name(), seen.tick);
                oracle::report(Violation::new(invariant.name(), what));
            }
        }
    }

    fn rules_version(&self) -> u64 {
        self.game.rules_version()
    }

    fn behaviour(&self) -> u32 {
        self.game.behaviour()
    }

    fn oldest_behaviour(&self) -> u32 {
        self.game.oldest_behaviour()
    }

    fn skipped(&self, ctx: &mut Context<'_, Self>, code: u32, body: &[u8]) {
        self.game.skipped(&mut ctx.lend(), code, body);
    }

    fn errand(&self, ctx: &mut Context<'_, Self>, offline: Option<&mut marchland_region_core::Record>, body: &[u8]) {
        self.game.errand(&mut ctx.lend(), offline, body);
    }

    fn goods_changed(&self, ctx: &mut Context<'_, Self>) {
        self.game.goods_changed(&mut ctx.lend());
    }

    fn is_sandboxed(&self) -> bool {
        self.game.is_sandboxed()
    }

    fn load_failure(&self) -> Option<String> {
        self.game.load_failure()
    }

    fn check_merge(&self, world: &World) -> Result<(), String> {
        self.game.check_merge(world)
    }

    fn kept(&self, world: &World) -> marchland_region_core::service::KeptCounts {
        self.game.kept(world)
    }

    fn failed_work(&self, world: &World) -> Option<String> {
        self.game.failed_work(world)
    }

    fn spare_tick(&self, ctx: &mut Context<'_, Self>) {
        self.game.spare_tick(&mut ctx.lend());
    }

    fn takes_timers(&self, world: &World) -> bool {
        self.game.takes_timers(world)
    }

    fn command_failed(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) {
        self.game.command_failed(&mut ctx.lend(), who, action);
    }

    fn unsent_since_ms(&self, world: &World) -> Option<u64> {
        self.game.unsent_since_ms(world)
    }

    fn content_hash(&self) -> u64 {
        self.game.content_hash()
    }

    fn former_content_hash(&self) -> u64 {
        self.game.former_content_hash()
    }

    fn plan_upgrade(
        &self,
        world: &World,
        from: RulesId,
        running: Option<&Self>,
    ) -> Result<Vec<marchland_proto::patch::PatchItem>, String> {
        let plan = self.game.plan_upgrade(world, from, running.map(|it| &*it.game))?;
        self.is_on_trial.store(true, Ordering::Relaxed);
        Ok(plan)
    }

    fn components(&self, registry: &mut Registry) {
        self.game.components(registry);
    }

    fn actions(&self) -> &'static [ActionName] {
        self.game.actions()
    }

    fn guide(&self) -> Option<Guide> {
        self.game.guide()
    }

    fn schema(&self) -> Option<String> {
        self.game.schema()
    }

    fn describe(&self, action: Action<'_>) -> Option<String> {
        self.game.describe(action)
    }

    fn describe_answer(&self, action: u32, code: Code, body: &[u8]) -> Option<String> {
        self.game.describe_answer(action, code, body)
    }

    fn ground(&self, parameters: &[u8]) -> Result<G::Ground, BadParameters> {
        self.game.ground(parameters)
    }

    fn templates(&self) -> Vec<&'static str> {
        self.game.templates()
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        self.game.maps()
    }

    fn map_of(&self, character: &marchland_region_core::Record) -> Option<(&'static str, [f32; 3])> {
        self.game.map_of(character)
    }

    fn move_to_map(&self, ctx: &mut Context<'_, Self>, who: EntityId, map: &str, at: Option<[f32; 3]>) -> bool {
        self.game.move_to_map(&mut ctx.lend(), who, map, at)
    }

    fn has_changed_max_speed(&self) -> bool {
        self.game.has_changed_max_speed()
    }

    fn top_speed(&self) -> f32 {
        self.game.top_speed()
    }

    fn watches_movement(&self) -> bool {
        self.game.watches_movement()
    }

    fn landed(&self, ctx: &mut Context<'_, Self>, who: EntityId, speed: f32) {
        self.game.landed(&mut ctx.lend(), who, speed);
    }

    fn fell_out(&self, ctx: &mut Context<'_, Self>, who: EntityId) {
        self.game.fell_out(&mut ctx.lend(), who);
    }

    fn moved(&self, ctx: &mut Context<'_, Self>, before: &[(EntityId, [f32; 3])]) {
        self.game.moved(&mut ctx.lend(), before);
    }

    fn instance_ground(&self, parameters: &[u8], template: &str) -> Result<G::Ground, BadParameters> {
        self.game.instance_ground(parameters, template)
    }

    fn instance_opened(&self, ctx: &mut Context<'_, Self>, body: &[u8]) {
        self.game.instance_opened(&mut ctx.lend(), body);
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        self.game.genesis(&mut ctx.lend());
    }

    fn redrawn(&self, ctx: &mut Context<'_, Self>, before: Option<[[f32; 2]; 2]>) {
        self.game.redrawn(&mut ctx.lend(), before);
    }

    fn resumes(&self, state: StoredState<'_>) -> Result<(), String> {
        self.game.resumes(state)
    }

    fn unchanged_types(&self, state: StoredState<'_>) -> Vec<u32> {
        self.game.unchanged_types(state)
    }

    fn accepts(&self, state: StoredState<'_>) -> Result<(), String> {
        self.game.accepts(state)
    }

    fn signed_in(&self, ctx: &mut Context<'_, Self>, who: EntityId, account: &str) {
        self.game.signed_in(&mut ctx.lend(), who, account);
    }

    fn upgraded(&self, ctx: &mut Context<'_, Self>, from: RulesId) {
        self.game.upgraded(&mut ctx.lend(), from);
    }

    fn enter(&self, ctx: &mut Context<'_, Self>, character: CharacterId, name: &str) -> Spawn {
        self.game.enter(&mut ctx.lend(), character, name)
    }

    fn check_character(&self, name: &str, options: &str) -> Result<(), String> {
        self.game.check_character(name, options)
    }

    fn created(&self, ctx: &mut Context<'_, Self>, who: EntityId, options: &str) {
        self.game.created(&mut ctx.lend(), who, options);
    }

    fn summary(&self, character: &Record) -> Option<String> {
        self.game.summary(character)
    }

    fn component_json(&self, tag: u32, bytes: &[u8]) -> Option<String> {
        self.game.component_json(tag, bytes)
    }

    fn describer(&self) -> Option<Box<dyn marchland_region_core::Describe + '_>> {
        self.game.describer()
    }

    fn instance_json(&self, world: &World) -> Option<String> {
        self.game.instance_json(world)
    }

    fn way_out(&self, ctx: &mut Context<'_, Self>, at: [f32; 3]) -> [f32; 3] {
        self.game.way_out(&mut ctx.lend(), at)
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, entrance: Entrance) {
        self.game.entered(&mut ctx.lend(), who, entrance);
    }

    fn leaving(&self, ctx: &mut Context<'_, Self>, who: EntityId) {
        self.game.leaving(&mut ctx.lend(), who);
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        super::odd::before_command(ctx)?;
        self.game.command(&mut ctx.lend(), who, action)
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        self.game.timer(&mut ctx.lend(), timer);
    }

    fn tick(&self, ctx: &mut Context<'_, Self>) {
        self.game.tick(&mut ctx.lend());
        super::odd::end_of_tick(ctx);
    }

    fn services(&self) -> Option<&dyn Services> {
        self.game.services()
    }

    fn pinned(&self, world: &World, who: EntityId) -> Vec<EntityId> {
        self.game.pinned(world, who)
    }

    fn may_cross(&self, world: &World, who: EntityId) -> bool {
        self.game.may_cross(world, who)
    }

    fn attached(&self, world: &World, who: EntityId) -> Vec<EntityId> {
        self.game.attached(world, who)
    }

    fn carrier(&self, world: &World, who: EntityId) -> Option<EntityId> {
        self.game.carrier(world, who)
    }

    fn departing(&self, ctx: &mut Context<'_, Self>, who: EntityId, to: GroupId) {
        self.game.departing(&mut ctx.lend(), who, to);
    }

    fn arrived(&self, ctx: &mut Context<'_, Self>, who: EntityId, from: GroupId) {
        self.game.arrived(&mut ctx.lend(), who, from);
    }

    fn returned(&self, ctx: &mut Context<'_, Self>, letter: Letter<'_>) {
        self.game.returned(&mut ctx.lend(), letter);
    }

    fn letter(&self, ctx: &mut Context<'_, Self>, letter: Letter<'_>) {
        self.game.letter(&mut ctx.lend(), letter);
    }

    fn order(&self, ctx: &mut Context<'_, Self>, order: Order<'_>) -> Result<Bytes, Refusal> {
        self.game.order(&mut ctx.lend(), order)
    }

    fn max_speed(&self) -> f32 {
        self.game.max_speed()
    }

    fn speed(&self, world: &World, who: EntityId) -> f32 {
        self.game.speed(world, who)
    }

    fn entities_max(&self) -> usize {
        self.game.entities_max()
    }

    fn linger_ms(&self) -> u64 {
        self.game.linger_ms()
    }

    fn check(&self, world: &World, ground: &G::Ground) -> Result<(), String> {
        self.game.check(world, ground)
    }

    fn audit(&self, world: &WholeWorld<'_>) -> Vec<(&'static str, Result<(), String>)> {
        self.game.audit(world)
    }

    fn bot(&self, number: usize) -> BotPlayer<'_> {
        self.game.bot(number)
    }

    fn bot_kinds(&self) -> usize {
        self.game.bot_kinds()
    }
}
