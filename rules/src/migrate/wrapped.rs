//! Runs a game that implements the engine's trait [`Game`] inside an app, so that its stored world still opens.
//!
//! [`Wrapped`] decorates the app's [`Dispatch`]. Most calls go to the game first, and then to the app. An input goes to
//! the one that knows its code. Instances belong to the app, so the game's tick does not run in them.
//!
//! Stored logs replay through this file. The order of its calls is part of their hashes, and cannot change.

use bytes::Bytes;
use marchland_region_core::service::MESSAGE_CODE;
use marchland_region_core::{
    Action, ActionName, BadParameters, CharacterId, Code, Context, Entrance, Game, GroupId, Guide, Letter, Order,
    Record, Refusal, Registry, RulesId, Spawn, StoredState, Timer, World,
};

use crate::ctx::gait::Speed;
use crate::data::FRAMEWORK_CODE;
use crate::goods::journal::Journal;
use crate::ground::AnyGround;
use crate::rules::{Direct, Dispatch};
use crate::time::millis;
use crate::{App, Ctx, Entity, Result, Rules};

pub(crate) type ActionCheck = fn(&Ctx<'_>, Entity, &[u8]) -> Result;
pub(crate) type ActionFilter = fn(&mut Ctx<'_>, Entity, &[u8]) -> Result<Vec<u8>>;

impl App {
    /// Runs a game that an earlier release served without an app, so that its world opens and it can gain plugins. It
    /// keeps its ground, its placement of new characters, and its stored data. `parameters` are those of its
    /// `Game::ground`. The trait is `marchland::engine::Game`, and is not for new games.
    pub fn wrap<G: Game>(&mut self, game: G, parameters: impl Into<Bytes>) -> &mut Self {
        self.wrapped = Some(RulesId::of(&game));
        self.dispatch = Some(Box::new(Wrapped(game)));
        self.parameters = parameters.into();
        self
    }

    /// For the demo: `filter` refuses an action of the wrapped game or returns its new body. Players who have muted the
    /// caller do not get what the action announces.
    #[doc(hidden)]
    pub fn filter_speech(&mut self, action: u32, filter: ActionFilter) -> &mut Self {
        self.speech.insert(action, filter);
        self
    }

    /// For the demo: `check` can refuse an action of the wrapped game, which knows nothing of the plugins.
    #[doc(hidden)]
    pub fn check_action(&mut self, action: u32, check: ActionCheck) -> &mut Self {
        self.action_checks.insert(action, check);
        self
    }
}

impl<'a> Ctx<'a> {
    /// The engine's context, for the components of a [wrapped](App::wrap) game. It checks no limits.
    #[doc(hidden)]
    pub fn engine(&mut self) -> &mut Context<'a, Rules> {
        self.removals += 1;
        &mut self.raw
    }
}

struct Wrapped<G>(G);

impl<G: Game> Wrapped<G> {
    /// The same region, on the game's own type of ground.
    fn lend<'a>(raw: &'a mut Context<'_, Rules>) -> Context<'a, G> {
        let ground = raw.ground().of::<G>();
        raw.lend_on(ground)
    }
}

impl<G: Game> Dispatch for Wrapped<G> {
    fn components(&self, rules: &Rules, registry: &mut Registry) {
        self.0.components(registry);
        Direct.components(rules, registry);
    }

    fn actions(&self, _: &Rules) -> &'static [ActionName] {
        self.0.actions()
    }

    fn guide(&self, rules: &Rules) -> Option<Guide> {
        self.0.guide().or_else(|| Direct.guide(rules))
    }

    fn describe(&self, rules: &Rules, action: Action<'_>) -> Option<String> {
        Direct.describe(rules, action).or_else(|| self.0.describe(action))
    }

    fn describe_answer(&self, rules: &Rules, action: u32, code: Code, body: &[u8]) -> Option<String> {
        if rules.app.routes.contains_key(&action) {
            Direct.describe_answer(rules, action, code, body)
        } else {
            self.0.describe_answer(action, code, body)
        }
    }

    fn component_json(&self, rules: &Rules, tag: u32, bytes: &[u8]) -> Option<String> {
        Direct.component_json(rules, tag, bytes).or_else(|| self.0.component_json(tag, bytes))
    }

    fn entities_max(&self, rules: &Rules) -> usize {
        rules.app.entities_max.unwrap_or_else(|| self.0.entities_max())
    }

    fn linger_ms(&self, rules: &Rules) -> u64 {
        rules.app.linger.map_or_else(|| self.0.linger_ms(), millis)
    }

    fn ground(&self, _: &Rules, parameters: &[u8]) -> Result<AnyGround, BadParameters> {
        self.0.ground(parameters).map(AnyGround::new)
    }

    fn instance_ground(&self, rules: &Rules, parameters: &[u8], template: &str) -> Result<AnyGround, BadParameters> {
        let ground = Direct.instance_ground(rules, parameters, template)?;
        Ok(ground.within(self.ground(rules, parameters)?))
    }

    fn genesis(&self, rules: &Rules, raw: &mut Context<'_, Rules>) {
        if !raw.is_pooled() {
            self.0.genesis(&mut Self::lend(raw));
        }
        Direct.genesis(rules, raw);
    }

    fn accepts(&self, rules: &Rules, state: StoredState<'_>) -> Result<(), String> {
        self.0.accepts(state)?;
        Direct.accepts(rules, state)
    }

    fn resumes(&self, rules: &Rules, state: StoredState<'_>) -> Result<(), String> {
        self.0.resumes(state)?;
        Direct.resumes(rules, state)
    }

    fn upgraded(&self, rules: &Rules, raw: &mut Context<'_, Rules>, from: RulesId) {
        if !from.fits(rules) {
            self.0.upgraded(&mut Self::lend(raw), from);
        }
        Direct.upgraded(rules, raw, from);
    }

    fn redrawn(&self, rules: &Rules, raw: &mut Context<'_, Rules>, before: Option<[[f32; 2]; 2]>) {
        self.0.redrawn(&mut Self::lend(raw), before);
        Direct.redrawn(rules, raw, before);
    }

    fn check_merge(&self, rules: &Rules, world: &World) -> Result<(), String> {
        self.0.check_merge(world)?;
        Direct.check_merge(rules, world)
    }

    fn check_character(&self, rules: &Rules, name: &str, options: &str) -> Result<(), String> {
        if rules.app.creation.is_some() {
            return Direct.check_character(rules, name, options);
        }
        rules.check_character_name(name)?;
        self.0.check_character(name, options)
    }

    fn summary(&self, rules: &Rules, record: &Record) -> Option<String> {
        if rules.app.summary.is_some() { Direct.summary(rules, record) } else { self.0.summary(record) }
    }

    fn enter(&self, _: &Rules, raw: &mut Context<'_, Rules>, character: CharacterId, name: &str) -> Spawn {
        self.0.enter(&mut Self::lend(raw), character, name)
    }

    fn created(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, options: &str) {
        if rules.app.creation.is_some() {
            Direct.created(rules, raw, who, options);
        } else {
            self.0.created(&mut Self::lend(raw), who, options);
        }
    }

    fn signed_in(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, account: &str) {
        self.0.signed_in(&mut Self::lend(raw), who, account);
        Direct.signed_in(rules, raw, who, account);
    }

    fn entered(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, entrance: Entrance) {
        self.0.entered(&mut Self::lend(raw), who, entrance);
        Direct.entered(rules, raw, who, entrance);
    }

    fn leaving(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity) {
        self.0.leaving(&mut Self::lend(raw), who);
        Direct.leaving(rules, raw, who);
    }

    fn pinned(&self, rules: &Rules, world: &World, who: Entity) -> Vec<Entity> {
        let mut pinned = Direct.pinned(rules, world, who);
        pinned.extend(self.0.pinned(world, who));
        pinned
    }

    fn command(
        &self,
        rules: &Rules,
        raw: &mut Context<'_, Rules>,
        who: Entity,
        action: Action<'_>,
    ) -> Result<Bytes, Refusal> {
        if rules.find_route(action.code, raw.behaviour()).is_some() {
            return Direct.command(rules, raw, who, action);
        }
        if let Some(check) = rules.app.action_checks.get(&action.code) {
            rules.with_ctx(raw, |ctx| check(ctx, who, action.body))?;
        }
        if let Some(filter) = rules.app.speech.get(&action.code) {
            let filter = |ctx: &mut Ctx<'_>| Ok((filter(ctx, who, action.body)?, ctx.muting(who)?));
            let filtered = rules.with_ctx(raw, |ctx| ctx.attempt_as(Some(who), filter));
            let (body, muting) = filtered.map_err(|error| rules.for_player(error, raw.behaviour()))?;
            let action = Action { code: action.code, body: &body };
            return raw.hiding_from(&muting, |raw| self.0.command(&mut Self::lend(raw), who, action));
        }
        let reply = self.0.command(&mut Self::lend(raw), who, action)?;
        if raw.has_goods_changes() {
            Journal::check_room(raw)?;
        }
        Ok(reply)
    }

    fn order(&self, rules: &Rules, raw: &mut Context<'_, Rules>, order: Order<'_>) -> Result<Bytes, Refusal> {
        if order.code == FRAMEWORK_CODE {
            Direct.order(rules, raw, order)
        } else {
            self.0.order(&mut Self::lend(raw), order)
        }
    }

    fn letter(&self, rules: &Rules, raw: &mut Context<'_, Rules>, letter: Letter<'_>) {
        match letter.code {
            FRAMEWORK_CODE | MESSAGE_CODE => Direct.letter(rules, raw, letter),
            _ => self.0.letter(&mut Self::lend(raw), letter),
        }
    }

    fn returned(&self, rules: &Rules, raw: &mut Context<'_, Rules>, letter: Letter<'_>) {
        match letter.code {
            FRAMEWORK_CODE => Direct.returned(rules, raw, letter),
            _ => self.0.returned(&mut Self::lend(raw), letter),
        }
    }

    fn timer(&self, rules: &Rules, raw: &mut Context<'_, Rules>, timer: Timer) {
        let is_of_framework = timer.entity.is_none() && timer.code == FRAMEWORK_CODE;
        if is_of_framework || rules.app.messages.contains_key(&timer.code) {
            Direct.timer(rules, raw, timer);
        } else {
            self.0.timer(&mut Self::lend(raw), timer);
        }
    }

    fn tick(&self, rules: &Rules, raw: &mut Context<'_, Rules>) {
        if !raw.is_pooled() {
            self.0.tick(&mut Self::lend(raw));
        }
        Direct.tick(rules, raw);
    }

    fn ticked(&self, _: &Rules, world: &World, ground: &AnyGround) {
        if !world.is_pooled() {
            self.0.ticked(world, ground.of::<G>());
        }
    }

    fn check(&self, _: &Rules, world: &World, ground: &AnyGround) -> Result<(), String> {
        if world.is_pooled() { Ok(()) } else { self.0.check(world, ground.of::<G>()) }
    }

    fn max_speed(&self, rules: &Rules) -> f32 {
        rules.app.max_speed.unwrap_or_else(|| self.0.max_speed())
    }

    fn speed(&self, rules: &Rules, world: &World, who: Entity) -> f32 {
        let top = self.0.top_speed();
        let most = if top > self.0.max_speed() { top } else { self.max_speed(rules) };
        Speed::of(world, who, self.0.speed(world, who), most)
    }

    fn watches_movement(&self, rules: &Rules) -> bool {
        Direct.watches_movement(rules) || self.0.watches_movement()
    }

    fn moved(&self, rules: &Rules, raw: &mut Context<'_, Rules>, before: &[(Entity, [f32; 3])]) {
        Direct.moved(rules, raw, before);
        if self.0.watches_movement() && !raw.is_pooled() {
            self.0.moved(&mut Self::lend(raw), before);
        }
    }

    fn landed(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, speed: f32) {
        if !raw.is_pooled() {
            self.0.landed(&mut Self::lend(raw), who, speed);
        }
        Direct.landed(rules, raw, who, speed);
    }

    fn fell_out(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity) {
        if raw.is_pooled() {
            Direct.fell_out(rules, raw, who);
        } else if rules.with_ctx(raw, |ctx| ctx.run_fell_out(who)) {
            self.0.fell_out(&mut Self::lend(raw), who);
        }
    }

    fn may_cross(&self, _: &Rules, world: &World, who: Entity) -> bool {
        self.0.may_cross(world, who)
    }

    fn attached(&self, _: &Rules, world: &World, who: Entity) -> Vec<Entity> {
        self.0.attached(world, who)
    }

    fn carrier(&self, _: &Rules, world: &World, who: Entity) -> Option<Entity> {
        self.0.carrier(world, who)
    }

    fn departing(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, to: GroupId) {
        self.0.departing(&mut Self::lend(raw), who, to);
        Direct.departing(rules, raw, who, to);
    }

    fn arrived(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, from: GroupId) {
        self.0.arrived(&mut Self::lend(raw), who, from);
        Direct.arrived(rules, raw, who, from);
    }
}
