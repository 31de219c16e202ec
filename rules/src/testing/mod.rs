//! A world for tests of rules.
//!
//! ```standalone_crate
//! # // The alias works only at the root of a crate. If it failed to merge, each example would be linked separately.
//! # extern crate marchland_rules as marchland;
//! use marchland::prelude::*;
//!
//! #[derive(Component, Default)]
//! struct Purse {
//!     gold: u32,
//! }
//!
//! fn beg(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
//!     ctx.get_mut::<Purse>(who)?.gold += 1;
//!     Ok(())
//! }
//!
//! let mut world = TestWorld::new(|app: &mut App| {
//!     app.every_character::<Purse>().route("beg", beg);
//! });
//! let ada = world.join("Ada");
//! world.act(ada, "beg", ()).unwrap();
//! assert_eq!(world.get::<Purse>(ada).gold, 1);
//! ```

mod client;
mod goods;
mod instances;
mod kept;
mod layers;
mod levels;
mod players;
mod random;
mod services;
mod stored;
mod upgrades;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use glam::Vec2;
use marchland_proto::storage::AdminOrder;
use marchland_region_core::testing::Country;
use marchland_region_core::{Code, Game, Ground, LOAN_WAIT_MAX_MS, OrderOutcome, Refusal, Region, World};
use marchland_types::RegionId;
use marchland_types::behaviour::{LATEST, OLDEST};
use marchland_types::limits::TICK_MS;
use serde_json::{Value as Json, json};

use self::client::Client;
pub use self::players::Pending;
use self::services::ServiceGroups;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::patch::past::Past;
use crate::{App, Bundle, Component, Ctx, Entity, Error, Plugin, Result, Rules, Time};
pub use marchland_proto::goods::Balance;
#[doc(hidden)]
pub use marchland_region_core::testing::is_second_replica;

/// How long regions stay awake without players, as on a server.
const IDLE_MS: u64 = 3_000;
/// The longest that the world waits for a handoff or a reply.
const PATIENCE_TICKS: u32 = 400;

/// Why a call had no effect: the text that its caller receives.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Refused(pub String);

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        let text = String::from_utf8_lossy(&refusal.body).into_owned();
        Self(if text.is_empty() { format!("{:?}", refusal.code) } else { text })
    }
}

impl PartialEq<&str> for Refused {
    fn eq(&self, text: &&str) -> bool {
        self.0 == *text
    }
}

/// The server's own regions, borders and handoffs, in one thread and with a clock that the test advances.
///
/// Every region has a second replica that is often restored from a checkpoint. A method panics if the two differ, if a
/// handler panics, if a generator fails, or if a system, timer or message handler fails with anything but a refusal.
/// The clock starts on 14 November 2023 at 22:13:20 UTC. Dropping the world panics unless all its goods balance.
pub struct TestWorld {
    country: Country<Rules>,
    rules: Arc<Rules>,
    /// Those of the map come first, and then those for instances.
    regions: u32,
    founded: u32,
    pool_max: u32,
    clients: BTreeMap<Entity, Client>,
    services: ServiceGroups,
    orders: u64,
    /// When a region last had players or work.
    active_ms: u64,
    restarts: bool,
    allows_failures: bool,
}

fn build(game: impl Plugin, past: Past) -> Arc<Rules> {
    let mut app = App::new("test");
    app.past = past;
    TestWorld::adopt_rules(app.plugin(game).build().unwrap_or_else(|errors| panic!("{errors}")))
}

fn forget_earlier_world(rules: &Rules) {
    rules.log.clear();
    *rules.test_code.lock().unwrap_or_else(PoisonError::into_inner) = None;
}

/// The corner of a grid, and the size of its cells.
fn cell(rules: &Rules, columns: u32, rows: u32) -> ([f32; 2], [f32; 2]) {
    let ground = rules.ground(&rules.parameters()).unwrap_or_else(|error| panic!("{error}"));
    let [low, high] = ground.bounds().map(Vec2::from);
    (low.into(), ((high - low) / Vec2::new(columns as f32, rows as f32)).into())
}

impl TestWorld {
    /// A new world with one region.
    pub fn new(game: impl Plugin) -> Self {
        Self::with_grid(game, 1, 1)
    }

    /// A new world that is cut into regions, like one started with `--grid`.
    pub fn with_grid(game: impl Plugin, columns: u32, rows: u32) -> Self {
        Self::with_behaviour(game, columns, rows, crate::BEHAVIOUR)
    }

    /// A world that the previous release created. It keeps that [behaviour](crate::BEHAVIOUR) until it is upgraded.
    ///
    /// # Panics
    /// Unless the behaviour is that of this release or of the previous one.
    pub fn with_behaviour(game: impl Plugin, columns: u32, rows: u32, behaviour: u32) -> Self {
        assert!((OLDEST..=LATEST).contains(&behaviour), "an app runs behaviours {OLDEST} to {LATEST}, not {behaviour}");
        Self::with_rules(Self::build_rules(game), columns, rows, behaviour)
    }

    /// Builds a game once, for many worlds of [`TestWorld::with_rules`].
    #[doc(hidden)]
    pub fn build_rules(game: impl Plugin) -> Arc<Rules> {
        build(game, Past::default())
    }

    /// The same for rules that are already built.
    #[doc(hidden)]
    pub fn adopt_rules(mut rules: Rules) -> Arc<Rules> {
        rules.is_under_test = true;
        Arc::new(rules)
    }

    /// The rules collect the failures of a world, so only one world at a time can use them.
    #[doc(hidden)]
    pub fn with_rules(rules: Arc<Rules>, columns: u32, rows: u32, behaviour: u32) -> Self {
        forget_earlier_world(&rules);
        let (origin, size) = cell(&rules, columns, rows);
        let mut country =
            Country::with_behaviour(rules.clone(), &rules.parameters(), [columns, rows], [origin, size], behaviour);
        country.add_replicas();
        let active_ms = country.now_ms();
        let mut world = Self {
            country,
            rules,
            regions: columns * rows,
            founded: columns * rows,
            pool_max: u32::MAX,
            clients: BTreeMap::new(),
            services: ServiceGroups::default(),
            orders: 0,
            active_ms,
            restarts: false,
            allows_failures: false,
        };
        world.tick();
        world.settle();
        world
    }

    /// For scripts' tests: a copy of a world that has had no players. That is much faster than creating one.
    ///
    /// Scripts cannot break the engine's invariants, so the copy checks those only when it restores a replica.
    #[doc(hidden)]
    #[must_use]
    pub fn copy_for_scripts(&self) -> Self {
        assert!(self.clients.is_empty(), "a world with players cannot be copied");
        forget_earlier_world(&self.rules);
        let mut country = self.country.copy();
        country.checks_each_tick = false;
        Self { country, rules: self.rules.clone(), clients: BTreeMap::new(), services: self.services.copy(), ..*self }
    }

    /// The time of the last tick.
    #[must_use]
    pub fn now(&self) -> Time {
        Time::from_unix_ms(self.country.now_ms())
    }

    /// A hash of the state of all regions. A test can record it, to notice a change that needs a new version.
    #[must_use]
    pub fn state_hash(&self) -> u64 {
        self.each_region().map(Region::state_hash).fold(0, marchland_region_core::mix)
    }

    /// Runs one tick of 50 ms in every region.
    pub fn tick(&mut self) {
        self.clients.values_mut().for_each(|client| client.send(&mut self.country));
        self.country.tick();
        self.clients.values_mut().for_each(|client| client.receive(&self.country, &self.services));
        self.run_services();
        if self.restarts {
            (1..=self.regions).for_each(|region| self.country.restore(region));
        }
        if self.each_region().any(|region| region.world().session_count() > 0 || region.is_busy()) {
            self.active_ms = self.country.now_ms();
        }
        let failed_generation = || self.each_region().find_map(|region| region.world().failed_generation());
        if let Some(failure) = self.rules.log.take_unseen().or_else(failed_generation)
            && !self.allows_failures
        {
            panic!("{failure}");
        }
        if let Some((handler, text)) = self.country.take_last_panic() {
            panic!("{handler} panicked: {text}");
        }
        if self.restarts {
            self.assert_balanced();
        }
    }

    fn assert_balanced(&self) {
        self.check_goods().unwrap_or_else(|error| panic!("{error}"));
    }

    /// Lets time pass. Without players the regions sleep between their timers, so even days pass quickly.
    pub fn advance(&mut self, duration: Duration) {
        let end_ms = (self.now() + duration).unix_ms();
        while self.country.now_ms() < end_ms {
            if self.country.now_ms() >= self.active_ms + IDLE_MS {
                let due_ms =
                    self.each_region().filter_map(Region::next_due_ms).chain(self.services.next_due_ms()).min();
                self.country.sleep(due_ms.unwrap_or(end_ms).min(end_ms));
            }
            self.tick();
        }
    }

    /// Lets all regions sleep until the next tick, as those without players do.
    #[doc(hidden)]
    pub fn fall_asleep(&mut self) {
        self.country.sleep(self.country.now_ms());
    }

    /// Stops the whole world for a while, and restarts it from its checkpoints.
    pub fn restart(&mut self, downtime: Duration) {
        (1..=self.regions).for_each(|region| self.country.restore(region));
        self.country.leap(crate::time::millis(downtime));
        self.tick();
    }

    /// Makes every region crash after each tick and resume from a checkpoint, or ends that. Services have no state
    /// but their stored records, so a crash cannot change what they do.
    pub fn restart_after_each_tick(&mut self, restarts: bool) {
        self.restarts = restarts;
    }

    /// Stops a region, as the loss of its owner does until the next election, or lets it continue.
    pub fn pause_region(&mut self, region: u32, is_paused: bool) {
        self.country.stop(region, is_paused);
    }

    /// Moves the borders to another grid, as splits and merges do. It can have at most as many regions as the first.
    ///
    /// # Panics
    /// If a server would refuse to merge a region away, because of its resources.
    pub fn redraw(&mut self, columns: u32, rows: u32) {
        for number in columns * rows + 1..=self.founded {
            let verdict = self.rules.check_merge(self.country.region(number).world());
            verdict.unwrap_or_else(|why| panic!("region {number} {why}"));
        }
        let (origin, size) = cell(&self.rules, columns, rows);
        self.country.redraw([columns, rows], origin, size);
        self.settle();
    }

    /// Runs ticks until handoffs have arrived, and ghosts show the result.
    #[doc(hidden)]
    pub fn settle(&mut self) {
        for _ in 0..PATIENCE_TICKS {
            self.tick();
            let is_done = |region: &Region<Rules>| {
                let is_empty = region.outbox().all(|(_, mut waiting)| waiting.next().is_none());
                region.left_behind() == 0 && (is_empty || self.services.is_held(region.world().region().0))
            };
            if self.each_region().all(is_done) {
                break;
            }
        }
        if self.regions > 1 || self.rules.services().is_some() {
            for _ in 0..4 {
                self.tick();
            }
        }
    }

    fn each_region(&self) -> impl Iterator<Item = &Region<Rules>> {
        (1..=self.regions).map(|number| self.country.region(number))
    }

    /// The number of the region that has an entity. `None` during a handoff, and for an entity that does not exist.
    #[must_use]
    pub fn region_of(&self, entity: Entity) -> Option<u32> {
        self.country.region_of(entity)
    }

    #[track_caller]
    fn world_of(&self, entity: Entity) -> &World {
        let region = self.region_of(entity);
        let missing = || panic!("entity {entity} is despawned, offline, or between two regions");
        self.country.region(region.unwrap_or_else(missing)).world()
    }

    /// An entity's component. It panics if there is none.
    #[must_use]
    #[track_caller]
    pub fn get<C: Component>(&self, entity: Entity) -> &C {
        match self.world_of(entity).get::<Stored<C>>(entity) {
            Some(stored) => &stored.0,
            None => panic!("entity {entity} has no {}", C::NAME),
        }
    }

    /// Whether an entity exists and has a component.
    #[must_use]
    pub fn has<C: Component>(&self, entity: Entity) -> bool {
        self.region_of(entity).is_some() && self.world_of(entity).get::<Stored<C>>(entity).is_some()
    }

    /// The entities of all regions that have a component, ordered by id.
    #[must_use]
    pub fn all<C: Component>(&self) -> Vec<Entity> {
        self.all_with(C::CODE)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn all_with(&self, code: u32) -> Vec<Entity> {
        let mut entities = Vec::from_iter(self.each_region().flat_map(|region| region.world().with_tag(code)));
        entities.sort_unstable();
        entities
    }

    /// The stored form of a component, if the entity exists and has it.
    #[doc(hidden)]
    #[must_use]
    pub fn get_encoded(&self, entity: Entity, code: u32) -> Option<bytes::Bytes> {
        self.country.region(self.region_of(entity)?).world().encoded(entity, code)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn rules(&self) -> &Arc<Rules> {
        &self.rules
    }

    /// Where an entity is.
    #[must_use]
    #[track_caller]
    pub fn position(&self, entity: Entity) -> Vec2 {
        let [x, _, z] = self.world_of(entity).position(entity).unwrap_or_default();
        Vec2::new(x, z)
    }

    /// Runs code like a handler in the region of an entity, for one tick. The code runs on both replicas.
    pub fn run<T: Send + 'static>(
        &mut self,
        near: Entity,
        code: impl Fn(&mut Ctx<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T, Refused> {
        let region = self.wait_for(near);
        self.run_in(region, code)
    }

    fn run_in<T: Send + 'static>(
        &mut self,
        region: u32,
        code: impl Fn(&mut Ctx<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T, Refused> {
        let (rules, result) = (self.rules.clone(), Arc::new(Mutex::new(None)));
        let output = result.clone();
        let set_code = |code| *rules.test_code.lock().unwrap_or_else(PoisonError::into_inner) = code;
        set_code(Some(Box::new(move |ctx| code(ctx).map(|value| *output.lock().expect("one thread") = Some(value)))));
        let outcome = self.order(region, String::new());
        set_code(None);
        outcome?;
        Ok(result.lock().expect("one thread").take().expect("the code has run"))
    }

    /// Like an operator's client, it repeats a command that waits for land.
    fn order(&mut self, region: u32, body: String) -> Result<bytes::Bytes, Refusal> {
        for _ in 0..LOAN_WAIT_MAX_MS / TICK_MS {
            match self.order_once(region, body.clone()) {
                Err(refusal) if refusal.code == Code::Unavailable => {}
                outcome => return outcome,
            }
        }
        Err(Error::Elsewhere.into())
    }

    fn order_once(&mut self, region: u32, body: String) -> Result<bytes::Bytes, Refusal> {
        self.orders += 1;
        let order = AdminOrder { id: self.orders, code: FRAMEWORK_CODE, body: body.into(), ..AdminOrder::default() };
        self.country.pending(region).orders.push(order);
        self.tick();
        match self.country.effects[&RegionId(region)].orders[0].1.clone() {
            OrderOutcome::Done(reply) => Ok(reply),
            OrderOutcome::Refused(refusal) => Err(refusal),
            outcome @ (OrderOutcome::Panicked(_) | OrderOutcome::Repeated) => panic!("{outcome:?}"),
        }
    }

    /// The region of an entity, after its handoff if one is under way.
    #[track_caller]
    fn wait_for(&mut self, entity: Entity) -> u32 {
        if self.region_of(entity).is_none() {
            self.settle();
        }
        self.world_of(entity).region().0
    }

    /// Gives an entity components.
    #[track_caller]
    pub fn insert<B: Bundle>(&mut self, entity: Entity, components: B) {
        self.run(entity, move |ctx| ctx.insert(entity, components.copy())).expect("cannot insert");
        self.settle();
    }

    /// Spawns an entity, and waits until it is in its region.
    #[track_caller]
    pub fn spawn<B: Bundle>(&mut self, at: Vec2, components: B) -> Entity {
        self.spawn_near(at, move |ctx| ctx.spawn(at, components.copy()))
    }

    #[doc(hidden)]
    #[track_caller]
    pub fn spawn_near(&mut self, at: Vec2, spawn: impl Fn(&mut Ctx<'_>) -> Result<Entity> + Send + 'static) -> Entity {
        let holds = |region: &&Region<Rules>| {
            let [low, high] = region.world().own_ground().unwrap_or_default().map(Vec2::from);
            at.cmpge(low).all() && at.cmplt(high).all()
        };
        let region = self.each_region().find(holds).map_or(1, |region| region.world().region().0);
        let entity = self.run_in(region, spawn).expect("cannot spawn");
        self.settle();
        entity
    }

    /// Teleports an entity, and waits for its handoffs. As on a server, an entity that is less than 4 m beyond a border
    /// stays in its region.
    #[track_caller]
    pub fn place(&mut self, entity: Entity, at: Vec2) {
        self.run(entity, move |ctx| ctx.teleport(entity, at)).expect("cannot teleport");
        self.settle_at_home(entity);
    }

    fn settle_at_home(&mut self, entity: Entity) {
        for _ in 0..PATIENCE_TICKS {
            let is_home = self.region_of(entity).is_some() && {
                let (world, at) = (self.world_of(entity), self.position(entity));
                let [low, high] = world.own_ground().unwrap_or_default().map(Vec2::from);
                world.instance().is_some()
                    || (low - at).max(at - high).max_element() < marchland_region_core::HYSTERESIS_M
            };
            if is_home {
                break;
            }
            self.tick();
        }
        self.settle();
    }

    /// Runs an admin command in every region, and returns each reply.
    pub fn command(&mut self, name: &str, arguments: Json) -> Result<Vec<Json>, Refused> {
        let body = json!({ "command": name, "arguments": arguments }).to_string();
        (1..=self.country.map().len() as u32).map(|region| Ok(reply(&self.order(region, body.clone())?))).collect()
    }

    /// Runs an admin command on the online character with this name.
    pub fn character_command(&mut self, name: &str, character: &str, arguments: Json) -> Result<Json, Refused> {
        let body = json!({ "command": name, "character": character, "arguments": arguments }).to_string();
        for region in 1..=self.regions {
            match self.order(region, body.clone()) {
                Err(refusal) if refusal.code == Code::NotAdmitted => {}
                outcome => return Ok(reply(&outcome?)),
            }
        }
        Err(Refused(format!("character {character:?} is not online")))
    }
}

/// A loss or a duplication never heals, so one count at the end finds any.
impl Drop for TestWorld {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.assert_balanced();
        }
    }
}

fn reply(body: &[u8]) -> Json {
    serde_json::from_slice(body).expect("commands reply with JSON")
}
