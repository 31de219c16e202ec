//! [`Template`]: a kind of instance, as a game registers it.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::time::Duration;

use glam::Vec3;
use marchland_region_core::{hash, mix};

use super::{EntryRefused, InstanceEvent, InstanceReady, queries, registry, visit};
use crate::hook::{EntityHook, RegionReceiver, System};
use crate::limits::{INSTANCE_PLAYERS_MAX, INSTANCES_DEFAULT, INSTANCES_PER_CHARACTER_DEFAULT, STANDBYS_DEFAULT};
use crate::map::blueprint::{MapEntity, Spawner, spawner};
use crate::map::{Land, Map};
use crate::schema::Role;
use crate::service::Store;
use crate::stored::{decode, encode};
use crate::type_info::TypeInfo;
use crate::{App, Bundle, Content, Ctx, Entity, Error, Handler, MapObject, Message, OrRefuse, Result, SetupError};

const OPEN_SIDE_M: f32 = 50.0;
const PLAYERS_DEFAULT: u32 = 8;
const EMPTY_FOR: Duration = Duration::from_secs(60);

pub(crate) type Register = Box<dyn FnOnce(&mut App) + Send + Sync>;

pub(crate) type Check = Box<dyn Fn(&[u8]) -> Result + Send + Sync>;

/// A [`Template`] without its type.
pub(crate) struct Plan {
    pub(crate) name: &'static str,
    pub(crate) land: Land,
    pub(crate) players_max: u32,
    /// `None` if it persists.
    pub(crate) empty_for: Option<Duration>,
    pub(crate) lifetime: Option<Duration>,
    pub(crate) parameters: TypeInfo,
    pub(crate) store: Store,
    pub(crate) check: Check,
    pub(crate) opened: Vec<RegionReceiver>,
    pub(crate) entered: Vec<EntityHook>,
    pub(crate) ready: Vec<EntityHook>,
    pub(crate) left: Vec<EntityHook>,
    pub(crate) closed: Vec<System>,
    pub(crate) systems: Vec<System>,
    pub(crate) messages: BTreeMap<u32, RegionReceiver>,
    pub(crate) admit: Vec<EntityHook>,
    pub(crate) rejoin_within: Option<Duration>,
    pub(crate) is_exclusive: bool,
    pub(crate) spawners: Vec<(&'static str, Spawner)>,
    pub(crate) map_entities: Vec<MapEntity>,
    pub(crate) map: Option<Content>,
    /// It is one of [`App::maps`], and has one instance, whose id is its name.
    pub(crate) is_map: bool,
    /// See [`App::rename_map`].
    pub(crate) former_names: Vec<&'static str>,
    /// See [`App::remove_map`].
    pub(crate) exit: Option<crate::map::portals::Destination>,
}

/// A game's templates, by the code of their parameters, and its limits.
pub(crate) struct Templates {
    pub(crate) plans: BTreeMap<u32, Plan>,
    pub(crate) standbys: u32,
    pub(crate) per_world: u32,
    pub(crate) per_character: u32,
}

impl Default for Templates {
    fn default() -> Self {
        let (per_world, per_character) = (INSTANCES_DEFAULT, INSTANCES_PER_CHARACTER_DEFAULT);
        Self { plans: BTreeMap::new(), standbys: STANDBYS_DEFAULT, per_world, per_character }
    }
}

impl Templates {
    pub(crate) fn get(&self, code: u32) -> Result<&Plan> {
        let renamed = || self.plans.values().find(|plan| plan.former_names.iter().any(|name| map_code(name) == code));
        self.plans.get(&code).or_else(renamed).or_refuse("the game has no such template: add it with `app.template`")
    }

    pub(crate) fn named(&self, name: &str) -> Result<(u32, &Plan)> {
        let found = self
            .plans
            .iter()
            .find(|(_, plan)| plan.names().any(|known| known == name))
            .map(|(code, plan)| (*code, plan));
        found.ok_or_else(|| {
            Error::Refused(format!("there is no template {name:?}; the game has {}", self.names().join(", ")).into())
        })
    }

    pub(crate) fn maps(&self) -> impl Iterator<Item = (u32, &Plan)> {
        self.plans.iter().filter(|(_, plan)| plan.is_map && !plan.is_removed()).map(|(code, plan)| (*code, plan))
    }

    pub(crate) fn names(&self) -> Vec<&'static str> {
        let mut names: Vec<_> = self.plans.values().map(|plan| plan.name).collect();
        names.sort_unstable();
        names
    }

    pub(crate) fn load_maps(&mut self, load: impl Fn(Content) -> Result<Map, SetupError>) -> Vec<SetupError> {
        let load = |plan: &mut Plan| load(plan.map?).map(|map| plan.land = Land::drawn(map)).err();
        self.plans.values_mut().filter_map(load).collect()
    }

    /// What templates add to the content hash.
    pub(crate) fn hash(&self) -> Option<u64> {
        let millis = |duration: Option<Duration>| duration.map_or(u64::MAX, crate::time::millis);
        let of = |(code, plan): (&u32, &Plan)| {
            let parts = [plan.land.hash(), plan.players_max.into(), millis(plan.empty_for), millis(plan.lifetime)];
            let messages = plan.messages.keys().copied().map(u64::from);
            // These add nothing unless they are used, so that the hashes of released games stay the same.
            let options = (plan.map_entities.iter().map(|entity| entity.key))
                .chain(plan.rejoin_within.map(crate::time::millis))
                .chain(plan.is_exclusive.then_some(1))
                .chain(plan.admit.iter().map(|_| 2))
                .chain(plan.former_names.iter().map(|name| map_code(name).into()))
                .chain(plan.exit.map(|exit| hash(0, &exit.encode())));
            parts.into_iter().chain(messages).chain(options).fold(hash((*code).into(), plan.name.as_bytes()), mix)
        };
        let limits = [self.standbys, self.per_world, self.per_character].map(u64::from);
        (!self.plans.is_empty()).then(|| self.plans.iter().map(of).chain(limits).fold(0, mix))
    }
}

/// A kind of instance, whose parameters have the type `P`. Pass it to [`App::template`].
///
/// All routes, systems and hooks of the game also work inside an instance. The hooks here run only in instances of
/// this template.
#[must_use = "pass it to `app.template`"]
pub struct Template<P> {
    pub(crate) plan: Plan,
    pub(crate) register: Vec<Register>,
    /// See [`App::naming`].
    pub(crate) handler_name: Option<&'static str>,
    parameters: PhantomData<P>,
}

impl<P: Message> Template<P> {
    /// An open square of 50 m for eight players, which closes after a minute without any. Clients and operators know
    /// the template by this name.
    pub fn new(name: &'static str) -> Self {
        Self::with_parameters(name, TypeInfo::of::<P>(), |_, bytes| {
            P::decode(bytes).map(|it| encode(&it)).map_err(|error| Error::Malformed(error.to_string()))
        })
    }

    /// Refuses bad parameters before an instance gets a region.
    pub fn check(mut self, check: impl Fn(&P) -> Result + Send + Sync + 'static) -> Self {
        self.plan.check = Box::new(move |bytes| check(&decode(bytes)?));
        self
    }

    /// Fills a new instance. If it fails, the instance closes, and the caller gets the error.
    pub fn on_opened(mut self, hook: impl Fn(&mut Ctx<'_>, P) -> Result + Send + Sync + 'static) -> Self {
        self.plan.opened.push(RegionReceiver::new(hook));
        self
    }
}

impl<P> Template<P> {
    pub(crate) fn with_parameters(name: &'static str, parameters: TypeInfo, store: Store) -> Self {
        let (opened, entered, ready, left, closed, systems, messages) = Default::default();
        let plan = Plan {
            name,
            land: Land::open(OPEN_SIDE_M),
            players_max: PLAYERS_DEFAULT,
            empty_for: Some(EMPTY_FOR),
            lifetime: None,
            parameters,
            store,
            check: Box::new(|_| Ok(())),
            opened,
            entered,
            ready,
            left,
            closed,
            systems,
            messages,
            admit: Vec::new(),
            rejoin_within: None,
            is_exclusive: false,
            spawners: Vec::new(),
            map_entities: Vec::new(),
            map: None,
            is_map: false,
            former_names: Vec::new(),
            exit: None,
        };
        Self { plan, register: Vec::new(), handler_name: None, parameters: PhantomData }
    }

    /// Uses a map that was drawn in Tiled. Characters arrive at the objects of its layer `spawn`, in turn. Include its
    /// tilesets with [`App::map_file`].
    pub fn map(mut self, map: Content) -> Self {
        self.plan.map = Some(map);
        self
    }

    /// Like [`App::map_object`], for this template's map. Each instance gets its own entities, before `on_opened`.
    pub fn map_object<B: Bundle>(
        mut self,
        selector: &'static str,
        components: impl Fn(&MapObject) -> Result<B> + Send + Sync + 'static,
    ) -> Self {
        self.plan.spawners.push((selector, spawner(components)));
        self.register.push(Box::new(B::register));
        self
    }

    /// Uses an open square instead of a map. Characters arrive at its centre.
    pub fn open_ground(mut self, side_m: f32) -> Self {
        (self.plan.map, self.plan.land) = (None, Land::open(side_m));
        self
    }

    /// Sets how many characters fit, including those who are on their way.
    pub fn players_max(mut self, players: u32) -> Self {
        self.plan.players_max = players;
        self
    }

    /// Sets how long an instance stays open without players, counting from its start if nobody ever comes.
    pub fn closes_when_empty(mut self, after: Duration) -> Self {
        self.plan.empty_for = Some(after);
        self
    }

    /// Keeps an empty instance, with all that is in it, until it is despawned. It sleeps meanwhile, and in a world
    /// with many instances it is parked: it gives up its region until it is needed.
    pub fn persistent(mut self) -> Self {
        self.plan.empty_for = None;
        self
    }

    /// Closes an instance this long after it was opened, even with players inside.
    pub fn lifetime(mut self, lifetime: Duration) -> Self {
        self.plan.lifetime = Some(lifetime);
        self
    }

    /// Decides whether an arriving character may enter, and can take a key from it in the same transaction. One that
    /// is refused returns to the world unseen, and gets [`EntryRefused`]. The call that led the characters succeeds
    /// when the first of them has entered, and fails if none does.
    pub fn admit(mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> Self {
        self.plan.admit.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Keeps the seat of a character that leaves the world inside. If it signs in within this time, it returns to where
    /// it stood, without [`Template::admit`].
    pub fn rejoin_within(mut self, time: Duration) -> Self {
        self.plan.rejoin_within = Some(time);
        self
    }

    /// Makes every instance a match, out of which no party leader can take a member. See
    /// [`lead_with`](super::lead_with).
    pub fn exclusive(mut self) -> Self {
        self.plan.is_exclusive = true;
        self
    }

    /// Runs when a character has entered. To keep one out, use [`Template::admit`].
    pub fn on_entered(mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> Self {
        self.plan.entered.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs when a character's client first calls `instance.ready` after it has arrived.
    pub fn on_ready(mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> Self {
        self.plan.ready.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs just before a character leaves the instance in any way, also by signing out.
    pub fn on_left(mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> Self {
        self.plan.left.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Runs when an instance closes, after the last character has left and before everything in it is destroyed.
    pub fn on_closed(mut self, hook: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> Self {
        self.plan.closed.push(System::new(self.handler_name, hook));
        self
    }

    /// Like [`App::every_tick`].
    pub fn every_tick(mut self, system: impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static) -> Self {
        self.plan.systems.push(System::new(self.handler_name, system));
        self
    }

    /// Handles a message to [`To::instance`](crate::To::instance), or a call of [`send`](super::send).
    pub fn on<M: Message>(mut self, handler: impl Fn(&mut Ctx<'_>, M) -> Result + Send + Sync + 'static) -> Self {
        self.plan.messages.insert(M::CODE, RegionReceiver::new(handler));
        self.register.push(Box::new(|app| _ = app.store::<M>(Role::Message)));
        self
    }
}

fn map_code(name: &str) -> u32 {
    crate::code_of(&format!("map {name}"))
}

impl Plan {
    /// Its name, and then its former ones.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        [self.name].into_iter().chain(self.former_names.iter().copied())
    }

    /// A removed map remains as an empty template, so that its region can still run while it closes.
    pub(crate) fn is_removed(&self) -> bool {
        self.is_map && self.map.is_none()
    }

    /// Where the character with this number in the order of invitations arrives.
    pub(crate) fn entrance(&self, number: u32) -> Vec3 {
        self.land.spawn_points[number as usize % self.land.spawn_points.len()]
    }
}

impl App {
    /// Adds a kind of instance. The first one also adds the route `instance.ready`, the event [`EntryRefused`], and the
    /// service commands behind `marchland admin instance`.
    pub fn template<P>(&mut self, Template { plan, register, .. }: Template<P>) -> &mut Self {
        self.check_name(plan.name);
        self.store_type(&plan.parameters, Role::Message);
        register.into_iter().for_each(|register| register(self));
        self.add_plan(plan.parameters.code, plan)
    }

    pub(crate) fn add_map_template(&mut self, name: &'static str, map: Option<Content>) {
        let Template { plan, .. } = Template::<()>::new(name).persistent().players_max(INSTANCE_PLAYERS_MAX);
        let is_first = !self.templates.plans.values().any(|plan| plan.is_map);
        self.add_plan(map_code(name), Plan { is_map: true, map, ..plan });
        if is_first {
            queries::register_maps(self);
            self.extend(super::map_changes::register);
        }
    }

    fn add_plan(&mut self, code: u32, plan: Plan) -> &mut Self {
        if self.templates.plans.is_empty() {
            registry::register(&mut self.services().services);
            queries::register(self);
            self.watch_limit("", |rules, it: registry::Registry| {
                crate::limits::Limited::Instances.at(it.hosted().into(), rules.app.templates.per_world.into())
            });
            self.event::<EntryRefused>()
                .route("instance.ready", |ctx, who, InstanceReady { serial }| visit::ready(ctx, who, serial));
        }
        let mut others = self.templates.plans.iter();
        if let Some((_, other)) = others.find(|(known, other)| **known == code || other.name == plan.name) {
            self.errors.push(SetupError::SameTemplate { first: other.name, second: plan.name });
        }
        if !(1..=INSTANCE_PLAYERS_MAX).contains(&plan.players_max) {
            self.errors.push(SetupError::TemplatePlayers { template: plan.name, found: plan.players_max });
        }
        self.templates.plans.insert(code, plan);
        self
    }

    /// Sets how many idle regions wait for instances, which is 2 by default. An instance that finds none takes longer
    /// to open. Operators can override it with `admin instance standbys`.
    pub fn standbys(&mut self, regions: u32) -> &mut Self {
        self.templates.standbys = regions;
        self
    }

    /// Sets how many instances can be open in the world, and how many of them one character can have opened. The
    /// defaults are 2,048 and 16. Parked instances count only towards the second.
    pub fn instance_limits(&mut self, per_world: u32, per_character: u32) -> &mut Self {
        (self.templates.per_world, self.templates.per_character) = (per_world, per_character);
        self
    }

    /// Runs a service's handler when an instance is ready, gains or loses a player, or has closed. The key is the
    /// instance's id. The events of one instance arrive in order.
    pub fn on_instance_event<S: Message + Default>(
        &mut self,
        handler: impl Handler<S, InstanceEvent, ()>,
    ) -> &mut Self {
        self.serve(handler)
    }
}
