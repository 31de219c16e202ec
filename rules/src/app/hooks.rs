//! Registers what the world itself runs: systems, handlers of messages, and life-cycle hooks.

use std::any::type_name;
use std::collections::BTreeMap;
use std::time::Duration;

use super::App;
use crate::hook::{EntityHook, LandingHook, Named, Receiver, RegionReceiver, System};
use crate::schema::Role;
use crate::time::time_of_day_ms;
use crate::type_info::TypeInfo;
use crate::{Change, Component, Ctx, Entity, Message, Resource, Result, SetupError, Time};

pub(crate) struct MessageHandler {
    pub(crate) name: &'static str,
    /// Each with the plugin that registered it.
    pub(crate) received: Option<(Receiver, &'static str)>,
    pub(crate) returned: Option<(Receiver, &'static str)>,
}

#[derive(Default)]
pub(crate) struct Hooks {
    /// See [`App::every_character`].
    pub(crate) equip: Vec<EntityHook>,
    /// The subclasses of such a component. A character that has one of them does not lack it.
    pub(crate) substitutes: BTreeMap<u32, Vec<u32>>,
    pub(crate) systems: Vec<System>,
    pub(crate) added: BTreeMap<u32, Vec<EntityHook>>,
    pub(crate) world_created: Vec<System>,
    pub(crate) upgraded: Vec<System>,
    pub(crate) redrawn: Vec<System>,
    /// By the code of their message or resource.
    pub(crate) region_messages: BTreeMap<u32, RegionReceiver>,
    pub(crate) merged: BTreeMap<u32, RegionReceiver>,
    pub(crate) character_created: Vec<EntityHook>,
    pub(crate) entered: Vec<EntityHook>,
    pub(crate) left: Vec<EntityHook>,
    pub(crate) map_entered: Vec<EntityHook>,
    pub(crate) map_left: Vec<EntityHook>,
    pub(crate) arrived: Vec<crate::instances::journey::ArrivalHook>,
    pub(crate) object_changed: Vec<crate::map::areas::Hook>,
    pub(crate) removal: Vec<EntityHook>,
    pub(crate) landed: Vec<LandingHook>,
    pub(crate) fell_out: Vec<EntityHook>,
}

impl App {
    /// Handles a message that an entity receives from [`Ctx::send`], or from a timer.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.on(|ctx, victim, Bite { damage }| {
    ///     let health = ctx.get_mut::<Health>(victim)?;
    ///     health.left = health.left.saturating_sub(damage);
    ///     Ok(())
    /// });
    /// # });
    /// ```
    pub fn on<M: Message>(
        &mut self,
        handler: impl Fn(&mut Ctx<'_>, Entity, M) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_receiver(&TypeInfo::of::<M>(), "the handler of", |it| &mut it.received, Receiver::new(handler))
    }

    pub(crate) fn name_of<F>(&self) -> &'static str {
        self.handler_name.unwrap_or(type_name::<F>())
    }

    /// Gives an entity back any message of this type that it sent without a refund, and that could not be handled.
    /// Prefer [`Message::or_undo`], because this also runs for messages of the type that were free.
    #[doc(hidden)]
    pub fn on_returned<M: Message>(
        &mut self,
        handler: impl Fn(&mut Ctx<'_>, Entity, M) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        let what = "the `on_returned` handler of";
        self.add_receiver(&TypeInfo::of::<M>(), what, |it| &mut it.returned, Receiver::new(handler))
    }

    pub(crate) fn receiver(&self, code: u32, is_returned: bool) -> Option<&Receiver> {
        let handler = self.messages.get(&code)?;
        if is_returned { &handler.returned } else { &handler.received }.as_ref().map(|(receiver, _)| receiver)
    }

    pub(crate) fn add_receiver(
        &mut self,
        ty: &TypeInfo,
        what: &'static str,
        place: fn(&mut MessageHandler) -> &mut Option<(Receiver, &'static str)>,
        receiver: Receiver,
    ) -> &mut Self {
        self.store_type(ty, Role::Message);
        let message = MessageHandler { name: ty.name, received: None, returned: None };
        let (message, second) = (self.messages.entry(ty.code).or_insert(message), self.plugins.current());
        if let Some((_, first)) = place(message).replace((receiver, second)) {
            self.errors.push(SetupError::Duplicate { what, name: ty.name, first, second });
        }
        self
    }

    /// Runs a system in every region on every tick, twenty times a second. A region without players in or near it
    /// sleeps, and runs no systems. Instances run it too, which [`Ctx::instance`] shows.
    pub fn every_tick(&mut self, system: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.systems.push(System::new(self.handler_name, system));
        self
    }

    /// Like [`App::every_tick`], but once per `period`. If its turn came while the region slept or the world was down,
    /// it runs once in the next tick. Use a timer for work that must also happen without players.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.every(Duration::from_secs(60), |ctx| {
    ///     let at = ctx.spawn_point();
    ///     ctx.spawn(at, Wolf).map(drop)
    /// });
    /// # });
    /// ```
    pub fn every<F>(&mut self, period: Duration, system: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static,
    {
        let number = move |ms: u64| ms / crate::time::millis(period).max(1);
        let is_due = move |ctx: &Ctx<'_>| {
            let now_ms = ctx.now().unix_ms();
            let before_ms = if ctx.in_force(Change::MissedTurns) {
                ctx.raw.previous_tick_ms()
            } else {
                now_ms.saturating_sub(ctx.raw.passed_ms())
            };
            Ok(number(now_ms) != number(before_ms))
        };
        self.add_periodic_system(is_due, system)
    }

    fn add_periodic_system<F>(
        &mut self,
        is_due: impl Fn(&Ctx<'_>) -> Result<bool> + Send + Sync + 'static,
        system: F,
    ) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static,
    {
        let name = self.name_of::<F>();
        let position = self.hooks.systems.len();
        let run = move |ctx: &mut Ctx<'_>| {
            let is_due = is_due(ctx)?;
            ctx.run_periodic((name, position), is_due, &system);
            Ok(())
        };
        self.hooks.systems.push(System { name, run: Box::new(run) });
        self
    }

    /// Like [`App::every`], once a day, when the clocks of a [zone](crate::TimeZone) show `hour:minute`.
    ///
    /// # Panics
    /// If that is not a time of day.
    pub fn every_day<F>(&mut self, hour: u8, minute: u8, zone: &'static str, system: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static,
    {
        time_of_day_ms(hour, minute);
        let is_due = move |ctx: &Ctx<'_>| {
            let turn = ctx.time_zone(zone)?.next(Time::from_unix_ms(ctx.raw.previous_tick_ms()), hour, minute);
            Ok(turn <= ctx.now())
        };
        self.add_periodic_system(is_due, system).check(move |rules| rules.time_zone(zone).map(drop))
    }

    /// Runs a system on every tick for each entity that has the component, in a transaction of its own.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.each::<Wolf>(|ctx, wolf| match ctx.nearest_with::<Health>(wolf, 1.0) {
    ///     Some(prey) => ctx.send(prey, Bite { damage: 1 }),
    ///     None => Ok(()),
    /// });
    /// # });
    /// ```
    pub fn each<C: Component>(
        &mut self,
        system: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_entity_system(Some(C::CODE), Vec::new(), system).component::<C>()
    }

    /// An abstract class has no code of its own.
    pub(crate) fn add_entity_system<F>(&mut self, own: Option<u32>, subclasses: Vec<u32>, system: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    {
        let name = self.name_of::<F>();
        let number = self.hooks.systems.len() as u32;
        let has_subclasses = !subclasses.is_empty();
        let family = Vec::from_iter(own.into_iter().chain(subclasses));
        let run = move |ctx: &mut Ctx<'_>| {
            let codes = if has_subclasses && ctx.in_force(Change::Subclasses) { &family } else { own.as_slice() };
            ctx.as_system(|ctx| ctx.take_turns((name, number), codes, &system));
            Ok(())
        };
        self.hooks.systems.push(System { name, run: Box::new(run) });
        self
    }

    /// Runs when an entity gains the component, within the transaction that adds it. Crossing a border and signing in
    /// do not count.
    pub fn on_add<C: Component>(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_component_hook(C::CODE, hook).component::<C>()
    }

    pub(crate) fn add_component_hook(
        &mut self,
        code: u32,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.hooks.added.entry(code).or_default().push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs once in a new world, in one of its regions. It can spawn entities anywhere.
    pub fn on_world_created(&mut self, hook: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.world_created.push(System::new(self.handler_name, hook));
        self
    }

    /// Runs in each region when these rules take it over. If it fails, the upgrade is refused.
    pub fn on_upgraded(&mut self, hook: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.upgraded.push(System::new(self.handler_name, hook));
        self
    }

    /// Runs in a region whose [area](Ctx::area) has changed by a split, a merge or a moved border.
    pub fn on_redrawn(&mut self, hook: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.redrawn.push(System::new(self.handler_name, hook));
        self
    }

    /// Runs in a region into which another one was merged, with the other one's value of a resource. Without this
    /// hook, a merge is refused unless that value is the default. It runs when the other region's entities have left.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.on_merged(|ctx, other: Jackpot| {
    ///     ctx.resource_mut::<Jackpot>()?.gold += other.gold;
    ///     Ok(())
    /// });
    /// # });
    /// ```
    pub fn on_merged<R: Resource>(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, R) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.resource::<R>().add_merge_hook(&TypeInfo::of::<R>(), RegionReceiver::new(hook))
    }

    pub(crate) fn add_merge_hook(&mut self, ty: &TypeInfo, hook: RegionReceiver) -> &mut Self {
        let second = hook.name;
        if let Some(Named { name: first, .. }) = self.hooks.merged.insert(ty.code, hook) {
            self.errors.push(SetupError::Duplicate { what: "the `on_merged` hook of", name: ty.name, first, second });
        }
        self
    }

    /// Handles a message that is sent to [`To::regions`](crate::To::regions), once in each region of the main map and
    /// on each further map.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.route("ritual", |ctx, _, (): ()| ctx.send(To::regions(), FullMoon));
    /// app.on_region(|ctx, FullMoon| {
    ///     let wolves: Vec<_> = ctx.iter::<Wolf>().map(|(wolf, _)| wolf).collect();
    ///     wolves.into_iter().try_for_each(|wolf| ctx.tell(To::near(wolf), Howl))
    /// });
    /// # });
    /// ```
    pub fn on_region<M: Message>(
        &mut self,
        handler: impl Fn(&mut Ctx<'_>, M) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_region_receiver(&TypeInfo::of::<M>(), RegionReceiver::new(handler))
    }

    pub(crate) fn add_region_receiver(&mut self, ty: &TypeInfo, receiver: RegionReceiver) -> &mut Self {
        self.store_type(ty, Role::Message);
        let second = receiver.name;
        if let Some(Named { name: first, .. }) = self.hooks.region_messages.insert(ty.code, receiver) {
            self.errors.push(SetupError::Duplicate {
                what: "the `on_region` handler of",
                name: ty.name,
                first,
                second,
            });
        }
        self
    }

    /// Runs when a character enters the world for the first time, before [`App::on_entered`].
    pub fn on_character_created(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.hooks.character_created.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs each time that a character enters the world.
    pub fn on_entered(&mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.entered.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs when a character has arrived on a [further map](App::maps), also by signing in. [`App::on_arrived`]
    /// also knows how.
    pub fn on_map_entered(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.hooks.map_entered.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs just before a character leaves a further map in any way.
    pub fn on_map_left(&mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.map_left.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs just before a character leaves the world.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.on_left(|ctx, who| ctx.scale_speed(who, "sprint", 1.0));
    /// # });
    /// ```
    pub fn on_left(&mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.left.push(EntityHook::new(self.handler_name, hook));
        self
    }
}
