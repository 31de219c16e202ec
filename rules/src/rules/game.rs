//! The engine's calls. Each goes to the wrapped game, if there is one, and then to the app's handlers.

use bytes::Bytes;
use marchland_region_core::service::{KeptCounts, MESSAGE_CODE, Services};
use marchland_region_core::{
    Action, ActionName, BadParameters, BotPlayer, CharacterId, Code, Context, Entrance, Game, Ground, GroupId, Guide,
    LINGER_DEFAULT_MS, Lane, Letter, Order, Refusal, Registry, Restorable, RulesId, Spawn, StoredState, Timer,
    WholeWorld, World,
};

use super::calls::Moves;
use super::life_cycle::{run_hooks, run_systems};
use super::record::Record;
use super::{Account, AnyGround, CHARACTER_KIND, Rules, Wrapped};
use crate::ctx::backlog::Backlog;
use crate::ctx::gait::Speed;
use crate::ctx::mail::Held;
use crate::ctx::mailbox::{Departures, Mailbox};
use crate::ctx::replicate::Stale;
use crate::ctx::services::Pinned;
use crate::ctx::timers::Pending;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::region::{ALARM, Store};
use crate::delivery::to_region::Post;
use crate::goods::history::Minted;
use crate::goods::holdings::Holdings;
use crate::goods::journal::Journal;
use crate::instances::archive::Archive;
use crate::instances::host::Hosted;
use crate::instances::journey::{Journey, MovesHeld};
use crate::instances::packing::ParkedTemplates;
use crate::instances::visit::Visit;
use crate::map::areas::{Entered, Inside};
use crate::patch::PatchItem;
use crate::patch::manifest::StoredManifest;
use crate::patch::objects::Link;
use crate::patch::stamp::Stamp;
use crate::service::to_json;
use crate::work::has_steps;
use crate::work::overdue::Overdue;
use crate::work::tasks::{Owed, Task};
use crate::work::turns::Turns;
use crate::{Change, Ctx, Entity, Message, SavedCharacter};

const MAX_SPEED: f32 = 5.0;
/// Ticks between two attempts to deliver held messages and missed changes.
const RETRY_EVERY_TICKS: u64 = 4;

impl Rules {
    fn wrapped(&self) -> Option<&dyn Wrapped> {
        self.app.wrapped.as_deref()
    }

    fn describe_message(&self, type_name: &str, body: &[u8]) -> Option<String> {
        self.schema.to_json(type_name, body).ok().map(|json| json.to_string())
    }
}

impl Game for Rules {
    type Ground = AnyGround;

    fn rules_version(&self) -> u64 {
        self.app.version
    }

    fn content_hash(&self) -> u64 {
        self.content_hash
    }

    fn former_content_hash(&self) -> u64 {
        self.former_content_hash
    }

    fn rebuild(&self) -> Option<&dyn marchland_region_core::Rebuild<Self>> {
        self.app.publishable.as_ref().map(|_| self as _)
    }

    fn behaviour(&self) -> u32 {
        crate::BEHAVIOUR
    }

    fn is_sandboxed(&self) -> bool {
        self.app.is_sandboxed
    }

    fn check_merge(&self, world: &World) -> Result<(), String> {
        self.wrapped().map_or(Ok(()), |game| game.check_merge(world))?;
        Owed::check_merge(world)?;
        self.check_resources(world)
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

    fn components(&self, registry: &mut Registry) {
        self.wrapped().inspect(|game| game.components(registry));
        self.app.components.values().for_each(|component| (component.register)(registry));
        self.app.extensions.on_ghosts.iter().for_each(|(tag, change)| registry.show_value_from(*tag, change.since()));
        self.app.resources.values().for_each(|resource| (resource.register)(registry));
        registry.add::<Stored<Account>>();
        registry.add::<Stored<Backlog>>();
        registry.add::<Stored<Moves>>();
        registry.add::<Stored<Pending>>();
        registry.add::<Stored<Speed>>();
        registry.add::<Stored<Stale>>();
        registry.add_resource::<Stored<Held>>();
        registry.add_resource::<Stored<Record>>();
        registry.add_lasting_resource::<Stored<Store>>();
        if self.services().is_some() {
            registry.add::<Stored<Mailbox>>();
            registry.add::<Stored<Pinned>>();
            registry.add_resource::<Stored<Departures>>();
        }
        registry.add::<Stored<Inside>>();
        registry.add::<Stored<Entered>>();
        registry.add::<Stored<Journey>>();
        registry.add::<Stored<Link>>();
        registry.add::<Stored<MovesHeld>>();
        registry.add::<Stored<Stamp>>();
        registry.add_resource::<Stored<Stamp>>();
        registry.add_resource::<Stored<StoredManifest>>();
        registry.add_lasting_resource::<Stored<Minted>>();
        registry.add_resource::<Stored<ParkedTemplates>>();
        registry.omit_while_empty(&[Entered::NAME, Journey::NAME, Link::NAME, MovesHeld::NAME, Stamp::NAME]);
        registry.add_resource::<Stored<Post>>();
        registry.add::<Stored<Owed>>();
        registry.add_resource::<Stored<Owed>>();
        registry.add_resource::<Stored<Overdue>>();
        registry.add_resource::<Stored<Turns>>();
        registry.omit_while_empty(&[Owed::NAME, Overdue::NAME, Turns::NAME]);
        registry.omit_while_empty(&[StoredManifest::NAME, Minted::NAME, ParkedTemplates::NAME, Post::NAME]);
        let added = self.app.extensions.codes.keys().filter_map(|code| self.app.components.get(code));
        added.for_each(|component| registry.omit_while_empty(&[component.ty.name]));
        if !self.app.has_areas {
            registry.omit_while_empty(&[Inside::NAME]);
        }
        if self.app.goods.is_on {
            registry.add_goods::<Stored<Holdings>>();
            registry.add_lasting_resource::<Stored<Journal>>();
        }
        if !self.app.templates.plans.is_empty() {
            registry.add::<Stored<Visit>>();
            registry.add_resource::<Stored<Hosted>>();
            registry.add_lasting_resource::<Stored<Archive>>();
        }
    }

    fn actions(&self) -> &'static [ActionName] {
        self.wrapped().map_or(&[], Wrapped::actions)
    }

    fn guide(&self) -> Option<Guide> {
        Some(self.wrapped().and_then(Wrapped::guide).unwrap_or_default())
    }

    fn schema(&self) -> Option<String> {
        serde_json::to_string(&self.schema).ok()
    }

    fn services(&self) -> Option<&dyn Services> {
        (self.app.services.groups > 0).then_some(self)
    }

    fn pinned(&self, world: &World, who: Entity) -> Vec<Entity> {
        let own = world.get::<Stored<Pinned>>(who).into_iter().flat_map(|pinned| &pinned.0.entities).copied();
        own.chain(self.wrapped().into_iter().flat_map(|game| game.pinned(world, who))).collect()
    }

    fn describe(&self, action: Action<'_>) -> Option<String> {
        let Some(route) = self.app.routes.get(&action.code) else { return self.wrapped()?.describe(action) };
        Some(format!("{} {}", route.name, self.describe_message(route.request.name, action.body).unwrap_or_default()))
    }

    fn describe_answer(&self, action: u32, code: Code, body: &[u8]) -> Option<String> {
        match self.app.routes.get(&action) {
            Some(route) if code == Code::Ok => self.describe_message(route.reply.name, body),
            Some(_) => (!body.is_empty()).then(|| format!("refused: {:?}", String::from_utf8_lossy(body))),
            None => self.wrapped()?.describe_answer(action, code, body),
        }
    }

    fn ground(&self, parameters: &[u8]) -> Result<AnyGround, BadParameters> {
        self.wrapped().map_or_else(|| Ok(self.land.ground()), |game| game.ground(parameters))
    }

    fn templates(&self) -> Vec<&'static str> {
        // A client that was on a map before its rename still asks for the walls by the old name.
        let former = self.app.templates.plans.values().flat_map(|plan| plan.former_names.clone());
        self.app.templates.names().into_iter().chain(former).collect()
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        let Some(Ok(world)) = self.app.templates.maps().next().map(|_| self.ground(&self.app.parameters)) else {
            return Vec::new();
        };
        let bounds = |land: &crate::map::Land| if land.map.is_some() { land.ground().bounds() } else { world.bounds() };
        self.atlas().names().map(|(name, _, land)| (name, bounds(land))).collect()
    }

    fn map_of(&self, character: &marchland_region_core::Record) -> Option<(&'static str, [f32; 3])> {
        self.stay_of(character)
    }

    fn move_to_map(&self, raw: &mut Context<'_, Self>, who: Entity, map: &str, at: Option<[f32; 3]>) -> bool {
        self.with_ctx(raw, |ctx| ctx.move_to_map(who, map, at.map(Into::into)))
    }

    fn instance_ground(&self, parameters: &[u8], template: &str) -> Result<AnyGround, BadParameters> {
        let missing = |_| {
            BadParameters(format!(
                "an instance of {template} is open, but the game has no such template or map. For a map, call \
                 app.rename_map({template:?}, NEW) or app.remove_map({template:?}, \"world\"), which in Rust also \
                 takes None. Close other instances with `admin instance despawn`"
            ))
        };
        let ground = self.app.templates.named(template).map_err(missing)?.1.land.ground();
        Ok(ground.within(self.wrapped().map(|game| game.ground(parameters)).transpose()?))
    }

    fn instance_opened(&self, raw: &mut Context<'_, Self>, body: &[u8]) {
        self.with_ctx(raw, |ctx| {
            self.record_schema(ctx);
            ctx.begin_instance(body);
        });
    }

    fn genesis(&self, raw: &mut Context<'_, Self>) {
        if raw.is_pooled() {
            return self.with_ctx(raw, |ctx| ctx.greet_registry());
        }
        self.wrapped().inspect(|game| game.genesis(raw));
        self.with_ctx(raw, |ctx| self.record_schema(ctx));
        raw.after(0, Timer { entity: None, code: FRAMEWORK_CODE, argument: 0 });
    }

    fn accepts(&self, state: StoredState<'_>) -> Result<(), String> {
        self.wrapped().map_or(Ok(()), |game| game.accepts(state))?;
        self.check_stored(state)
    }

    fn unchanged_types(&self, state: StoredState<'_>) -> Vec<u32> {
        self.as_recorded(state)
    }

    fn plan_upgrade(&self, world: &World, from: RulesId) -> Result<Vec<PatchItem>, String> {
        self.plan_patch(world, from)
    }

    fn resumes(&self, state: StoredState<'_>) -> Result<(), String> {
        self.wrapped().map_or(Ok(()), |game| game.resumes(state))?;
        self.check_resumed(state)
    }

    fn upgraded(&self, raw: &mut Context<'_, Self>, from: RulesId) {
        // An upgrade of only the framework's behaviour must not repeat the game's migrations.
        let has_new_rules = !from.fits(self);
        self.wrapped().filter(|_| has_new_rules).inspect(|game| game.upgraded(raw, from));
        self.with_ctx(raw, |ctx| self.upgrade(ctx, has_new_rules));
    }

    fn redrawn(&self, raw: &mut Context<'_, Self>, before: Option<[[f32; 2]; 2]>) {
        self.wrapped().inspect(|game| game.redrawn(raw, before));
        self.with_ctx(raw, |ctx| self.redraw(ctx, before.map(|area| area.map(Into::into))));
    }

    fn enter(&self, raw: &mut Context<'_, Self>, character: CharacterId, name: &str) -> Spawn {
        if let Some(game) = self.wrapped() {
            return game.enter(raw, character, name);
        }
        let at = self.with_ctx(raw, |ctx| ctx.spawn_point_3d());
        Spawn::new(CHARACTER_KIND).at(at.into())
    }

    fn way_out(&self, raw: &mut Context<'_, Self>, at: [f32; 3]) -> [f32; 3] {
        Ctx::new(raw.lend(), self).way_out(at.into()).into()
    }

    fn load_failure(&self) -> Option<String> {
        super::log::take_load_failure()
    }

    fn check_character(&self, name: &str, options: &str) -> Result<(), String> {
        self.app.name_checks.iter().try_for_each(|check| check(name)).map_err(|error| error.to_string())?;
        match (&self.app.creation, self.wrapped()) {
            (Some(creation), _) => (creation.check)(name, options).map_err(|error| error.to_string()),
            (None, Some(game)) => game.check_character(name, options),
            (None, None) if options.is_empty() => Ok(()),
            (None, None) => Err("characters of this game have no options".into()),
        }
    }

    fn created(&self, raw: &mut Context<'_, Self>, who: Entity, options: &str) {
        match (&self.app.creation, self.wrapped()) {
            (Some(creation), _) => self.with_ctx(raw, |ctx| {
                run_hooks(ctx, &self.app.hooks.equip, who);
                if ctx.in_force(Change::OwedWork) {
                    return ctx.start_tasks(Some(who), [Task::Options { json: options.to_owned() }]);
                }
                ctx.run_logged("applying a character's options", Some(who), |ctx| (creation.apply)(ctx, who, options));
            }),
            (None, Some(game)) => game.created(raw, who, options),
            (None, None) => {}
        }
    }

    fn summary(&self, record: &marchland_region_core::Record) -> Option<String> {
        let Some(summary) = &self.app.summary else { return self.wrapped()?.summary(record) };
        let summary = summary(&SavedCharacter { record, rules: self });
        let failed = |error: &_| tracing::warn!(target: "marchland_rules", %error, "a character's summary failed");
        summary.inspect_err(failed).ok().map(|json| json.to_string())
    }

    fn component_json(&self, tag: u32, bytes: &[u8]) -> Option<String> {
        let json = match self.app.components.get(&tag) {
            Some(component) => component.ty.to_json(bytes),
            None if tag == Account::CODE => to_json::<Account>(bytes),
            None if tag == Holdings::CODE => {
                let renamed = |it: Holdings| to_json::<Holdings>(&it.renamed(&self.app.goods.assets).encode());
                crate::service::decode(bytes).and_then(renamed)
            }
            None => return self.wrapped()?.component_json(tag, bytes),
        };
        json.ok().map(|json| json.to_string())
    }

    fn instance_json(&self, world: &World) -> Option<String> {
        self.export_hosted(world).map(|json| json.to_string())
    }

    fn restorable(&self, tag: u32) -> Restorable {
        crate::ctx::restore::restorable(&self.app, tag)
    }

    fn goods_of(&self, record: &marchland_region_core::Record) -> Vec<(String, u64)> {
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

    fn signed_in(&self, raw: &mut Context<'_, Self>, who: Entity, account: &str) {
        self.wrapped().inspect(|game| game.signed_in(raw, who, account));
        raw.set(who, Stored(Account { id: account.to_owned() }));
        raw.remove::<Stored<Moves>>(who);
        raw.remove::<Stored<Backlog>>(who);
        raw.remove::<Stored<MovesHeld>>(who);
        self.with_ctx(raw, |ctx| {
            ctx.send_all_owned(who);
            ctx.open_mailbox(who, true);
        });
    }

    fn entered(&self, raw: &mut Context<'_, Self>, who: Entity, entrance: Entrance) {
        self.wrapped().inspect(|game| game.entered(raw, who, entrance));
        self.with_ctx(raw, |ctx| self.enter_world(ctx, who, entrance));
    }

    fn leaving(&self, raw: &mut Context<'_, Self>, who: Entity) {
        self.wrapped().inspect(|game| game.leaving(raw, who));
        self.with_ctx(raw, |ctx| ctx.leave_areas(who));
        self.with_ctx(raw, |ctx| ctx.sign_out(who));
        self.with_ctx(raw, |ctx| ctx.sign_out_of_instance(who));
        self.with_ctx(raw, |ctx| {
            ctx.close_mailbox(who);
            ctx.drop_backlog(who);
            ctx.forget_journey(who);
        });
    }

    fn command(&self, raw: &mut Context<'_, Self>, who: Entity, action: Action<'_>) -> Result<Bytes, Refusal> {
        let exists = self.app.extensions.needed(action.code, raw.behaviour()).is_none();
        match (self.app.routes.get(&action.code).filter(|_| exists), self.wrapped()) {
            (Some(route), _) => self.with_ctx(raw, |ctx| {
                let request = self.check_shape(ctx, route, action)?;
                ctx.admit_call(who)?;
                ctx.in_lane(Lane::Calls, |ctx| self.call_route(ctx, who, route, request))
            }),
            (None, Some(game))
                if let Some(filter) =
                    self.app.speech.get(&action.code).filter(|_| Change::ScreenedText.is_in(raw.behaviour())) =>
            {
                let filter = |ctx: &mut Ctx<'_>| Ok((filter(ctx, who, action.body)?, ctx.muting(who)?));
                let filtered = self.with_ctx(raw, |ctx| ctx.attempt_as(Some(who), filter));
                let (body, muting) = filtered.map_err(|error| self.for_player(error, raw.behaviour()))?;
                raw.hiding_from(&muting, |raw| game.command(raw, who, Action { code: action.code, body: &body }))
            }
            (None, Some(game)) => {
                let reply = game.command(raw, who, action)?;
                if raw.has_goods_changes() {
                    Journal::check_room(raw)?;
                }
                Ok(reply)
            }
            (None, None)
                if Change::CallShapes.is_in(raw.behaviour())
                    && self.inherited.changed_routes.contains(&action.code) =>
            {
                Err(super::calls::outdated())
            }
            (None, None) => Err(Refusal::unknown_action()),
        }
    }

    fn command_failed(&self, raw: &mut Context<'_, Self>, who: Entity, action: Action<'_>) {
        if let Some(route) = self.app.routes.get(&action.code) {
            self.with_ctx(raw, |ctx| self.count_failed_call(ctx, who, route, action.body));
        }
    }

    fn takes_timers(&self, world: &World) -> bool {
        has_steps(world, Lane::Timers) && !Overdue::is_long(world)
    }

    fn timer(&self, raw: &mut Context<'_, Self>, timer: Timer) {
        match (timer.entity, self.wrapped()) {
            _ if timer == ALARM => self.with_ctx(raw, |ctx| ctx.retry_waiting()),
            // It only wakes the region, whose tick looks at the deadlines.
            (None, _) if timer.code == FRAMEWORK_CODE && raw.is_pooled() => {}
            (None, _) if timer.code == FRAMEWORK_CODE => self.with_ctx(raw, |ctx| self.create(ctx, ctx.area())),
            (_, Some(game)) if !self.app.messages.contains_key(&timer.code) => game.timer(raw, timer),
            (Some(entity), _) => self.with_ctx(raw, |ctx| ctx.in_lane(Lane::Timers, |ctx| ctx.fire(entity, &timer))),
            (None, _) => {}
        }
    }

    fn tick(&self, raw: &mut Context<'_, Self>) {
        let is_standby = raw.is_pooled() && raw.instance().is_none();
        self.wrapped().filter(|_| !raw.is_pooled()).inspect(|game| game.tick(raw));
        if Change::OwedWork.is_in(raw.behaviour()) {
            self.with_ctx(raw, |ctx| ctx.deliver_overdue());
            self.with_ctx(raw, |ctx| ctx.resume_tasks());
        }
        self.with_ctx(raw, |ctx| {
            ctx.date_stamp();
            if ctx.raw.has_leapt() {
                let entities: Vec<_> = ctx.raw.with::<Stored<Pending>>().map(|(entity, _)| entity).collect();
                entities.into_iter().for_each(|entity| ctx.restart_fixed_timers(entity));
            }
            if ctx.raw.tick().0.is_multiple_of(RETRY_EVERY_TICKS) {
                ctx.retry_waiting();
                ctx.tend_mailboxes();
                let stale: Vec<_> = ctx.raw.with::<Stored<Stale>>().map(|(entity, _)| entity).collect();
                stale.into_iter().for_each(|who| ctx.send_all_owned(who));
                ctx.drain_backlogs();
            }
            ctx.expire_speed_factors();
            if !is_standby {
                run_systems(ctx, &self.app.hooks.systems);
                ctx.plan().inspect(|plan| run_systems(ctx, &plan.systems));
            }
        });
        // After the messages that the systems sent have been delivered.
        self.with_ctx(raw, |ctx| ctx.pass_portals());
        self.with_ctx(raw, |ctx| {
            if ctx.raw.is_pooled() {
                ctx.tend_instance()
            } else {
                ctx.send_visitors()
            }
            ctx.cancel_held_moves();
        });
    }

    fn spare_tick(&self, raw: &mut Context<'_, Self>) {
        // The end of the call also hands over its resources.
        if Change::MergedResources.is_in(raw.behaviour()) {
            self.with_ctx(raw, |ctx| ctx.deliver_overdue());
        }
    }

    fn may_cross(&self, world: &World, who: Entity) -> bool {
        self.wrapped().is_none_or(|game| game.may_cross(world, who))
    }

    fn attached(&self, world: &World, who: Entity) -> Vec<Entity> {
        self.wrapped().map_or_else(Vec::new, |game| game.attached(world, who))
    }

    fn carrier(&self, world: &World, who: Entity) -> Option<Entity> {
        self.wrapped()?.carrier(world, who)
    }

    fn departing(&self, raw: &mut Context<'_, Self>, who: Entity, to: GroupId) {
        self.wrapped().inspect(|game| game.departing(raw, who, to));
        self.with_ctx(raw, |ctx| {
            ctx.follow_with_kept(who, to.serial());
            ctx.stamp_entity(who);
        });
    }

    fn arrived(&self, raw: &mut Context<'_, Self>, who: Entity, from: GroupId) {
        self.wrapped().inspect(|game| game.arrived(raw, who, from));
        self.with_ctx(raw, |ctx| {
            if self.catch_up(ctx, who) {
                ctx.arrive(who);
            }
        });
    }

    fn returned(&self, raw: &mut Context<'_, Self>, letter: Letter<'_>) {
        match letter.code {
            FRAMEWORK_CODE => self.with_ctx(raw, |ctx| ctx.receive(letter.body, true)),
            _ => _ = self.wrapped().inspect(|game| game.returned(raw, letter)),
        }
    }

    fn letter(&self, raw: &mut Context<'_, Self>, letter: Letter<'_>) {
        match letter.code {
            FRAMEWORK_CODE => self.with_ctx(raw, |ctx| ctx.receive(letter.body, false)),
            MESSAGE_CODE => self.with_ctx(raw, |ctx| ctx.take_letter(letter.body)),
            _ => _ = self.wrapped().inspect(|game| game.letter(raw, letter)),
        }
    }

    fn errand(&self, raw: &mut Context<'_, Self>, offline: Option<&mut marchland_region_core::Record>, body: &[u8]) {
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

    fn order(&self, raw: &mut Context<'_, Self>, order: Order<'_>) -> Result<Bytes, Refusal> {
        match (order.code, self.wrapped()) {
            (FRAMEWORK_CODE, _) => self.with_ctx(raw, |ctx| self.call_command(ctx, order.body, order.actor)),
            (_, Some(game)) => game.order(raw, order),
            (_, None) => Err(Refusal::unknown_action()),
        }
    }

    fn max_speed(&self) -> f32 {
        self.app.max_speed.or_else(|| self.wrapped().map(Wrapped::max_speed)).unwrap_or(MAX_SPEED)
    }

    fn has_changed_max_speed(&self) -> bool {
        self.app.past.had_other_speed(Game::max_speed(self))
    }

    fn speed(&self, world: &World, who: Entity) -> f32 {
        let full = self.wrapped().map_or_else(|| Game::max_speed(self), |game| game.speed(world, who));
        let raised = self.wrapped().filter(|game| game.top_speed() > game.max_speed()).map(Wrapped::top_speed);
        Speed::of(world.get::<Stored<Speed>>(who).map(|it| &it.0), full, raised.unwrap_or(Game::max_speed(self)))
    }

    /// [`Game::speed`] has applied the limit.
    fn top_speed(&self) -> f32 {
        f32::MAX
    }

    fn watches_movement(&self) -> bool {
        self.app.has_areas || self.wrapped().is_some_and(Wrapped::watches_movement)
    }

    fn moved(&self, raw: &mut Context<'_, Self>, before: &[(Entity, [f32; 3])]) {
        self.with_ctx(raw, |ctx| ctx.cross_areas(before));
        self.wrapped()
            .filter(|game| game.watches_movement() && !raw.is_pooled())
            .inspect(|game| game.moved(raw, before));
    }

    fn landed(&self, raw: &mut Context<'_, Self>, who: Entity, speed: f32) {
        self.wrapped().filter(|_| !raw.is_pooled()).inspect(|game| game.landed(raw, who, speed));
        self.with_ctx(raw, |ctx| ctx.land_entity(who, speed));
    }

    fn fell_out(&self, raw: &mut Context<'_, Self>, who: Entity) {
        if self.with_ctx(raw, |ctx| ctx.run_fell_out(who)) {
            match self.wrapped().filter(|_| !raw.is_pooled()) {
                Some(game) => game.fell_out(raw, who),
                None => self.with_ctx(raw, |ctx| ctx.rescue(who)),
            }
        }
    }

    fn entities_max(&self) -> usize {
        self.app.entities_max.or_else(|| self.wrapped().map(Wrapped::entities_max)).unwrap_or(usize::MAX)
    }

    fn linger_ms(&self) -> u64 {
        let wrapped = || self.wrapped().map_or(LINGER_DEFAULT_MS, Wrapped::linger_ms);
        self.app.linger.map_or_else(wrapped, crate::time::millis)
    }

    fn ticked(&self, world: &World, ground: &AnyGround) {
        self.wrapped().filter(|_| !world.is_pooled()).inspect(|game| game.ticked(world, ground));
    }

    fn check(&self, world: &World, ground: &AnyGround) -> Result<(), String> {
        self.wrapped().filter(|_| !world.is_pooled()).map_or(Ok(()), |game| game.check(world, ground))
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
