//! What an app does when the engine calls it: the way from a tick, an input or a message to the game's handlers.

use bytes::Bytes;
use marchland_region_core::service::MESSAGE_CODE;
use marchland_region_core::{
    Action, ActionName, BadParameters, CharacterId, Code, Context, Entrance, GroupId, Guide, LINGER_DEFAULT_MS, Lane,
    Letter, Order, Record, Refusal, Registry, RulesId, Spawn, StoredState, Timer, World,
};

use super::calls::Moves;
use super::waiting_calls::WaitingCalls;
use super::{CHARACTER_KIND, Rules};
use crate::ctx::backlog::Backlog;
use crate::ctx::characters::Account;
use crate::ctx::gait::Speed;
use crate::ctx::replicate::Stale;
use crate::ctx::space::yaw_of;
use crate::ctx::visibility::Pinned;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::region::ALARM;
use crate::goods::holdings::Holdings;
use crate::ground::AnyGround;
use crate::hook::{run_hooks, run_systems};
use crate::instances::journey::MovesHeld;
use crate::layers::isolation::OwnEdits;
use crate::layers::postponed::AwaitingLand;
use crate::stored::{decode, to_json};
use crate::time::millis;
use crate::work::tasks::{Owed, Task};
use crate::work::timers::Pending;
use crate::{Change, Ctx, Entity, Message, SavedCharacter};

const MAX_SPEED: f32 = 5.0;
/// Ticks between two attempts to deliver held messages and missed changes.
const RETRY_EVERY_TICKS: u64 = 4;

/// An app without a decorator.
pub(crate) struct Direct;

impl Dispatch for Direct {}

/// The methods of [`Game`](crate::engine::Game) with the same names. A decorator overrides them, and reaches these
/// bodies through [`Direct`].
pub(crate) trait Dispatch: Send + Sync {
    // Descriptions and settings.

    fn components(&self, rules: &Rules, registry: &mut Registry) {
        rules.register_types(registry);
    }

    /// Routes are in the schema instead.
    fn actions(&self, _: &Rules) -> &'static [ActionName] {
        &[]
    }

    fn guide(&self, _: &Rules) -> Option<Guide> {
        Some(Guide::default())
    }

    fn describe(&self, rules: &Rules, action: Action<'_>) -> Option<String> {
        let route = rules.app.routes.get(&action.code)?;
        let request = describe_message(rules, route.request.name, action.body).unwrap_or_default();
        Some(format!("{} {request}", route.name))
    }

    fn describe_answer(&self, rules: &Rules, action: u32, code: Code, body: &[u8]) -> Option<String> {
        let route = rules.app.routes.get(&action)?;
        if code == Code::Ok {
            return describe_message(rules, route.reply.name, body);
        }
        (!body.is_empty()).then(|| format!("refused: {:?}", String::from_utf8_lossy(body)))
    }

    fn component_json(&self, rules: &Rules, tag: u32, bytes: &[u8]) -> Option<String> {
        let json = match rules.app.components.get(&tag) {
            Some(component) => component.ty.to_json(bytes),
            None if tag == Account::CODE => to_json::<Account>(bytes),
            None if tag == Holdings::CODE => {
                let holdings = decode::<Holdings>(bytes).ok()?;
                to_json::<Holdings>(&holdings.renamed(&rules.app.goods.assets).encode())
            }
            None => return rules.inherited.former_json(tag, bytes).map(|json| json.to_string()),
        };
        json.ok().map(|json| json.to_string())
    }

    fn entities_max(&self, rules: &Rules) -> usize {
        rules.app.entities_max.unwrap_or(usize::MAX)
    }

    fn linger_ms(&self, rules: &Rules) -> u64 {
        rules.app.linger.map_or(LINGER_DEFAULT_MS, millis)
    }

    // The life of a region.

    fn ground(&self, rules: &Rules, _parameters: &[u8]) -> Result<AnyGround, BadParameters> {
        Ok(rules.land.ground())
    }

    fn instance_ground(&self, rules: &Rules, _parameters: &[u8], template: &str) -> Result<AnyGround, BadParameters> {
        let Ok((_, plan)) = rules.app.templates.named(template) else {
            return Err(BadParameters(format!(
                "an instance of {template} is open, but the game has no such template or map. For a map, call \
                 app.rename_map({template:?}, NEW) or app.remove_map({template:?}, \"world\"), which in Rust also \
                 takes None. Close other instances with `admin instance despawn`"
            )));
        };
        Ok(plan.land.ground())
    }

    fn genesis(&self, rules: &Rules, raw: &mut Context<'_, Rules>) {
        if raw.is_pooled() {
            return rules.with_ctx(raw, |ctx| ctx.greet_registry());
        }
        rules.with_ctx(raw, |ctx| rules.record_schema(ctx));
        raw.after(0, Timer { entity: None, code: FRAMEWORK_CODE, argument: 0 });
    }

    fn accepts(&self, rules: &Rules, state: StoredState<'_>) -> Result<(), String> {
        rules.check_stored(state)
    }

    fn resumes(&self, rules: &Rules, state: StoredState<'_>) -> Result<(), String> {
        rules.check_resumed(state)
    }

    fn upgraded(&self, rules: &Rules, raw: &mut Context<'_, Rules>, from: RulesId) {
        // An upgrade of only the framework's behaviour must not repeat the game's migrations.
        let has_new_rules = !from.fits(rules);
        rules.with_ctx(raw, |ctx| rules.upgrade(ctx, has_new_rules));
    }

    fn redrawn(&self, rules: &Rules, raw: &mut Context<'_, Rules>, before: Option<[[f32; 2]; 2]>) {
        rules.with_ctx(raw, |ctx| rules.redraw(ctx, before.map(|area| area.map(Into::into))));
    }

    fn check_merge(&self, rules: &Rules, world: &World) -> Result<(), String> {
        Owed::check_merge(world)?;
        AwaitingLand::check_merge(world)?;
        rules.check_resources(world)
    }

    // The life of a character.

    fn check_character(&self, rules: &Rules, name: &str, options: &str) -> Result<(), String> {
        rules.check_character_name(name)?;
        match &rules.app.creation {
            Some(creation) => (creation.check)(name, options).map_err(|error| error.to_string()),
            None if options.is_empty() => Ok(()),
            None => Err("characters of this game have no options".into()),
        }
    }

    fn summary(&self, rules: &Rules, record: &Record) -> Option<String> {
        let summarise = rules.app.summary.as_ref()?;
        match summarise(&SavedCharacter { record, rules }) {
            Ok(json) => Some(json.to_string()),
            Err(error) => {
                tracing::warn!(target: "marchland_rules", %error, "a character's summary failed");
                None
            }
        }
    }

    fn enter(&self, rules: &Rules, raw: &mut Context<'_, Rules>, _: CharacterId, _name: &str) -> Spawn {
        let at = rules.with_ctx(raw, |ctx| ctx.spawn_point_3d());
        let facing = if Change::SpawnFacing.is_in(raw.behaviour()) { rules.land.spawn_facing(at) } else { None };
        Spawn::new(CHARACTER_KIND).at(at.into()).facing(facing.map_or(0, yaw_of))
    }

    fn created(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, options: &str) {
        let Some(creation) = &rules.app.creation else { return };
        rules.with_ctx(raw, |ctx| {
            run_hooks(ctx, &rules.app.hooks.equip, who);
            if ctx.in_force(Change::OwedWork) {
                return ctx.start_tasks(Some(who), [Task::Options { json: options.to_owned() }]);
            }
            ctx.run_logged("applying a character's options", Some(who), |ctx| (creation.apply)(ctx, who, options));
        });
    }

    fn signed_in(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, account: &str) {
        raw.set(who, Stored(Account { id: account.to_owned() }));
        raw.remove::<Stored<Moves>>(who);
        raw.remove::<Stored<WaitingCalls>>(who);
        raw.remove::<Stored<Backlog>>(who);
        raw.remove::<Stored<MovesHeld>>(who);
        rules.with_ctx(raw, |ctx| {
            ctx.send_all_owned(who);
            ctx.open_mailbox(who, true);
        });
    }

    fn entered(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, entrance: Entrance) {
        rules.with_ctx(raw, |ctx| rules.enter_world(ctx, who, entrance));
    }

    fn leaving(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity) {
        raw.remove::<Stored<WaitingCalls>>(who);
        raw.remove::<Stored<OwnEdits>>(who);
        // The engine repeats all of this while any part borrows land.
        rules.with_ctx(raw, |ctx| {
            ctx.resume_hooks_of(Some(who));
            ctx.leave_areas(who);
        });
        rules.with_ctx(raw, |ctx| ctx.sign_out(who));
        rules.with_ctx(raw, |ctx| ctx.sign_out_of_instance(who));
        rules.with_ctx(raw, |ctx| {
            ctx.close_mailbox(who);
            ctx.drop_backlog(who);
            ctx.forget_journey(who);
        });
    }

    fn pinned(&self, _: &Rules, world: &World, who: Entity) -> Vec<Entity> {
        world.get::<Stored<Pinned>>(who).map(|pinned| pinned.0.entities.clone()).unwrap_or_default()
    }

    // The parts of a tick.

    fn command(
        &self,
        rules: &Rules,
        raw: &mut Context<'_, Rules>,
        who: Entity,
        action: Action<'_>,
    ) -> Result<Bytes, Refusal> {
        let route = rules.route_of(action, raw.behaviour())?;
        rules.with_ctx(raw, |ctx| rules.take_call(ctx, who, route, action))
    }

    fn order(&self, rules: &Rules, raw: &mut Context<'_, Rules>, order: Order<'_>) -> Result<Bytes, Refusal> {
        if order.code != FRAMEWORK_CODE {
            return Err(Refusal::unknown_action());
        }
        rules.with_ctx(raw, |ctx| rules.call_command(ctx, order.body, order.actor))
    }

    fn letter(&self, rules: &Rules, raw: &mut Context<'_, Rules>, letter: Letter<'_>) {
        match letter.code {
            FRAMEWORK_CODE => rules.with_ctx(raw, |ctx| ctx.receive(letter.body, false)),
            MESSAGE_CODE => rules.with_ctx(raw, |ctx| ctx.take_letter(letter.body)),
            _ => {}
        }
    }

    fn returned(&self, rules: &Rules, raw: &mut Context<'_, Rules>, letter: Letter<'_>) {
        if letter.code == FRAMEWORK_CODE {
            rules.with_ctx(raw, |ctx| ctx.receive(letter.body, true));
        }
    }

    fn timer(&self, rules: &Rules, raw: &mut Context<'_, Rules>, timer: Timer) {
        match timer.entity {
            Some(entity) => rules.with_ctx(raw, |ctx| ctx.in_lane(Lane::Timers, |ctx| ctx.fire(entity, &timer))),
            None if timer == ALARM => rules.with_ctx(raw, |ctx| ctx.retry_waiting()),
            None if timer.code == FRAMEWORK_CODE && !raw.is_pooled() => {
                rules.with_ctx(raw, |ctx| rules.create(ctx, ctx.area()));
            }
            // It only wakes the region, whose tick looks at the deadlines.
            None => {}
        }
    }

    fn tick(&self, rules: &Rules, raw: &mut Context<'_, Rules>) {
        let is_standby = raw.is_pooled() && raw.instance().is_none();
        if Change::OwedWork.is_in(raw.behaviour()) {
            rules.with_ctx(raw, |ctx| ctx.deliver_overdue());
            rules.with_ctx(raw, |ctx| ctx.resume_tasks());
            rules.with_ctx(raw, |ctx| ctx.resume_hooks());
            rules.resume_calls(raw);
        }
        rules.with_ctx(raw, |ctx| {
            tend_region(ctx);
            if !is_standby {
                run_systems(ctx, &rules.app.hooks.systems);
                if let Some(plan) = ctx.plan() {
                    run_systems(ctx, &plan.systems);
                }
            }
        });
        // After the messages that the systems sent have been delivered.
        rules.with_ctx(raw, |ctx| ctx.pass_portals());
        rules.with_ctx(raw, |ctx| {
            if ctx.raw.is_pooled() {
                ctx.tend_instance();
            } else {
                ctx.send_visitors();
            }
            ctx.cancel_held_moves();
        });
    }

    fn ticked(&self, _: &Rules, _: &World, _: &AnyGround) {}

    /// An app's invariants are about the whole world, so `Game::audit` checks them.
    fn check(&self, _: &Rules, _: &World, _: &AnyGround) -> Result<(), String> {
        Ok(())
    }

    // Movement.

    fn max_speed(&self, rules: &Rules) -> f32 {
        rules.app.max_speed.unwrap_or(MAX_SPEED)
    }

    fn speed(&self, rules: &Rules, world: &World, who: Entity) -> f32 {
        let normal = self.max_speed(rules);
        Speed::of(world, who, normal, normal)
    }

    fn watches_movement(&self, rules: &Rules) -> bool {
        rules.app.has_areas
    }

    fn moved(&self, rules: &Rules, raw: &mut Context<'_, Rules>, before: &[(Entity, [f32; 3])]) {
        rules.with_ctx(raw, |ctx| ctx.cross_areas(before));
    }

    fn landed(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, speed: f32) {
        rules.with_ctx(raw, |ctx| ctx.land_entity(who, speed));
    }

    fn fell_out(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity) {
        if rules.with_ctx(raw, |ctx| ctx.run_fell_out(who)) {
            rules.with_ctx(raw, |ctx| ctx.rescue(who));
        }
    }

    // Borders.

    fn may_cross(&self, _: &Rules, _: &World, _who: Entity) -> bool {
        true
    }

    fn attached(&self, _: &Rules, _: &World, _who: Entity) -> Vec<Entity> {
        Vec::new()
    }

    fn carrier(&self, _: &Rules, _: &World, _who: Entity) -> Option<Entity> {
        None
    }

    fn departing(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, to: GroupId) {
        rules.with_ctx(raw, |ctx| {
            ctx.follow_with_kept(who, to.serial());
            ctx.stamp_entity(who);
        });
    }

    fn arrived(&self, rules: &Rules, raw: &mut Context<'_, Rules>, who: Entity, _from: GroupId) {
        rules.with_ctx(raw, |ctx| {
            if rules.catch_up(ctx, who) {
                ctx.arrive(who);
            }
        });
    }
}

/// The framework's own work in a tick, before the systems run.
fn tend_region(ctx: &mut Ctx<'_>) {
    ctx.date_stamp();
    if ctx.raw.has_leapt() {
        let with_timers: Vec<_> = ctx.raw.with::<Stored<Pending>>().map(|(entity, _)| entity).collect();
        for entity in with_timers {
            ctx.restart_fixed_timers(entity);
        }
    }
    if ctx.raw.tick().0.is_multiple_of(RETRY_EVERY_TICKS) {
        ctx.retry_waiting();
        ctx.tend_mailboxes();
        let stale: Vec<_> = ctx.raw.with::<Stored<Stale>>().map(|(entity, _)| entity).collect();
        for who in stale {
            ctx.send_all_owned(who);
        }
        ctx.drain_backlogs();
    } else if !ctx.rules.app.layers.is_empty() {
        // A loan lapses unless the messages that wait for it keep asking.
        ctx.retry_held();
    }
    ctx.expire_speed_factors();
}

fn describe_message(rules: &Rules, type_name: &str, body: &[u8]) -> Option<String> {
    rules.schema.to_json(type_name, body).ok().map(|json| json.to_string())
}
