//! What an owner makes of the clock: the time of the ticks that it proposes.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::{ChannelMessage, Genesis, Neighbour, RegionEntry, TickEntry, region_entry};
use marchland_raft::{Entry, Machine, Payload, Role};
use marchland_region::{
    GhostPosts, InlineExecutor, Next, RegionMachine, RegionMachineOptions, RegionPort, RegionUnit, StepBudget,
};
use marchland_region_core::testing::{BEGIN_MS, WORLD};
use marchland_region_core::{
    Action, BadParameters, CharacterId, Context, EntityId, Game, OpenGround, Refusal, Registry, Spawn, Timer,
};
use marchland_storage::checkpoint::{CheckpointOptions, Checkpoints};
use marchland_storage::disk::SimDisk;
use marchland_types::limits::TICK_MS;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, Incarnation, LogIndex, NodeId, Position, RegionId, ReplicaId, Term};
use prost::Message;

const DAY_MS: u64 = 24 * 3_600_000;
const HOUR_MS: u64 = 3_600_000;

/// A field on which something ripens once a minute.
struct Field;

impl Game for Field {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, _: &mut Registry) {}

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(200.0))
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        // Region time begins with the first tick.
        ctx.after(0, Timer { entity: None, code: 1, argument: 0 });
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(9).at([50.0, 0.0, 50.0])
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, _: Timer) {
        ctx.spawn(Spawn::new(1).at([1.0, 0.0, 1.0]));
        ctx.after(60_000, Timer { entity: None, code: 1, argument: 0 });
    }
}

/// A clock that goes when it is told to.
#[derive(Clone, Default)]
struct Hand {
    monotonic_ms: Arc<AtomicU64>,
    agreed_ms: Arc<Mutex<Option<u64>>>,
}

impl Hand {
    fn pass(&self, ms: u64) {
        self.monotonic_ms.fetch_add(ms, Ordering::Relaxed);
        if let Some(agreed_ms) = &mut *self.agreed_ms.lock().unwrap() {
            *agreed_ms += ms;
        }
    }

    fn set(&self, agreed_ms: Option<u64>) {
        *self.agreed_ms.lock().unwrap() = agreed_ms;
    }
}

impl Clock for Hand {
    fn monotonic(&self) -> Duration {
        Duration::from_millis(self.monotonic_ms.load(Ordering::Relaxed))
    }

    fn wall_ms(&self) -> u64 {
        unreachable!("a region goes by what the nodes agree on")
    }

    fn agreed_ms(&self) -> Option<u64> {
        *self.agreed_ms.lock().unwrap()
    }
}

/// An owner whose proposals are committed at once.
struct Owner {
    replica: Arc<RegionMachine<Field, SimDisk, InlineExecutor>>,
    clock: Hand,
    index: u64,
    term: u64,
}

/// What the ticker is told next.
#[derive(Debug)]
enum Told {
    Tick(Box<TickEntry>),
    Other,
    Sleeps,
    Waits,
}

impl Owner {
    /// Owns a region of a world of this many.
    async fn new(regions: u32, agreed_ms: Option<u64>) -> Self {
        let map = (1..=regions).map(|region| {
            let (group, min_x) = (GroupId::region(WORLD, RegionId(region)).0, (region - 1) as f32 * 100.0);
            Neighbour { region, group, min_x, min_z: 0.0, max_x: min_x + 100.0, max_z: 100.0 }
        });
        let genesis = Genesis {
            world: WORLD.0,
            region: 1,
            rules_version: 1,
            map_epoch: 1,
            map: map.collect(),
            ..Genesis::default()
        };
        let clock = Hand::default();
        clock.set(agreed_ms);
        let replica = Arc::new(RegionMachine::new(
            Arc::new(Field),
            RegionMachineOptions {
                group: GroupId::region(WORLD, RegionId(1)),
                region: RegionId(1),
                replica: ReplicaId::new(NodeId(1), Incarnation(1)),
                genesis,
                checkpoints: Checkpoints::open(SimDisk::new(1), Path::new("/c"), CheckpointOptions::default()).unwrap(),
                executor: InlineExecutor,
                clock: clock.clone(),
                build: "test".into(),
                budget: StepBudget::default(),
                awaits_rules: false,
                ghosts: GhostPosts::default(),
                secrets: marchland_region::Secrets::fixed(),
                checks_determinism: false,
                divergences: marchland_region::Divergences::default(),
                provenance: marchland_region::Provenance::default(),
            },
        ));
        replica.restored().await.unwrap();
        let mut owner = Self { replica, clock, index: 0, term: 0 };
        owner.own_anew().await;
        owner
    }

    /// Nobody owns the region for a moment, and then this replica again.
    async fn own_anew(&mut self) {
        self.term += 1;
        self.replica.role(Role::Follower { term: Term(self.term), leader: None });
        self.replica.role(Role::Leader(Term(self.term)));
        self.apply(Payload::Blank).await;
        assert!(self.replica.facts().owner);
        self.replica.release(self.replica.agreement().duty());
    }

    async fn apply(&mut self, payload: Payload) {
        self.index += 1;
        let position = Position { term: Term(self.term), index: LogIndex(self.index) };
        self.replica.apply(vec![Entry { position, payload }]).await.unwrap();
    }

    /// What it proposes now; time passes until the next is due.
    async fn next(&mut self) -> Told {
        let (told, passes) = match self.replica.next().await {
            Next::Propose(entry, then) => {
                let body = RegionEntry::decode(entry.clone()).unwrap().body;
                self.apply(Payload::Command(entry)).await;
                let told = match body {
                    Some(region_entry::Body::Tick(tick)) => Told::Tick(Box::new(tick)),
                    _ => Told::Other,
                };
                (told, then)
            }
            Next::Sleep(_) => (Told::Sleeps, Duration::from_secs(1)),
            Next::Wait => (Told::Waits, Duration::from_millis(TICK_MS)),
            Next::NotOwner => panic!("it owns the region"),
        };
        self.clock.pass(passes.as_millis() as u64);
        told
    }

    async fn tick(&mut self) -> TickEntry {
        loop {
            if let Told::Tick(tick) = self.next().await {
                return *tick;
            }
        }
    }

    async fn ticks(&mut self, count: u32) -> Vec<TickEntry> {
        let mut ticks = Vec::new();
        for _ in 0..count {
            ticks.push(self.tick().await);
        }
        ticks
    }

    fn ripe(&self) -> u32 {
        self.replica.facts().entities
    }
}

/// By how much region time grows from one tick to the next, without leaps.
fn steps(ticks: &[TickEntry]) -> Vec<u64> {
    ticks.windows(2).map(|pair| pair[1].now_ms - pair[0].now_ms - pair[1].leap_ms).collect()
}

#[tokio::test]
async fn after_a_day_without_power_there_is_one_leap_and_nothing_has_ripened() {
    let mut owner = Owner::new(1, Some(BEGIN_MS)).await;
    let before = owner.ticks(20).await;
    assert_eq!(before[0].now_ms, BEGIN_MS + TICK_MS, "after the genesis");
    let ripe = owner.ripe();
    owner.clock.pass(DAY_MS);
    owner.own_anew().await;
    let after = owner.ticks(100).await;
    assert_eq!(after[0].leap_ms, DAY_MS);
    assert!(after[1..].iter().all(|tick| tick.leap_ms == 0));
    assert!(steps(&after).iter().all(|step_ms| *step_ms == TICK_MS), "{:?}", steps(&after));
    assert_eq!(owner.ripe(), ripe, "six of its sixty seconds have passed");
    owner.ticks(60 * 20).await;
    assert_eq!(owner.ripe(), ripe + 1);
}

#[tokio::test]
async fn who_follows_a_clock_that_was_an_hour_ahead_is_hardly_slower() {
    let mut owner = Owner::new(1, Some(BEGIN_MS + HOUR_MS)).await;
    owner.ticks(20).await;
    let now_ms = owner.clock.agreed_ms().unwrap();
    owner.clock.set(Some(now_ms - HOUR_MS));
    owner.own_anew().await;
    let after = owner.ticks(100).await;
    assert!(steps(&after).iter().all(|step_ms| (TICK_MS * 95 / 100..TICK_MS).contains(step_ms)), "{:?}", steps(&after));
    assert!(after.iter().all(|tick| tick.leap_ms == 0));
}

#[tokio::test]
async fn an_owner_that_does_not_know_the_time_goes_on_from_where_it_was() {
    let mut owner = Owner::new(1, None).await;
    for _ in 0..10 {
        // The genesis says nothing of time.
        assert!(matches!(owner.next().await, Told::Other | Told::Waits), "no region begins in 1970");
    }
    owner.clock.set(Some(BEGIN_MS));
    let before = owner.ticks(20).await;
    assert_eq!(before[0].now_ms, BEGIN_MS);
    owner.clock.set(None);
    owner.own_anew().await;
    let after = owner.ticks(20).await;
    assert_eq!(after[0].now_ms, before[19].now_ms + TICK_MS);
    assert!(steps(&after).iter().all(|step_ms| *step_ms == TICK_MS));
    // What was missing is leapt over once it knows.
    owner.clock.set(Some(after[19].now_ms + TICK_MS + 5_000));
    let then = owner.ticks(2).await;
    assert_eq!(then.iter().map(|tick| tick.leap_ms).collect::<Vec<_>>(), [5_000, 0]);
}

#[tokio::test]
async fn a_region_in_which_nobody_is_leaps_before_it_falls_asleep() {
    let mut owner = Owner::new(2, Some(BEGIN_MS)).await;
    // It fell asleep before its first tick, and its timer wakes it.
    let first = owner.tick().await;
    let ripe = owner.ripe();
    owner.clock.pass(DAY_MS);
    owner.own_anew().await;
    let leap = owner.tick().await;
    assert!(leap.leap_ms > DAY_MS - 1_000 && leap.now_ms > first.now_ms + DAY_MS, "{leap:?}");
    while !matches!(owner.next().await, Told::Sleeps) {}
    assert_eq!((owner.ripe(), owner.replica.facts().asleep), (ripe, true));
    while owner.ripe() == ripe {
        owner.next().await;
    }
    let awake_ms = owner.clock.agreed_ms().unwrap();
    assert!(awake_ms.abs_diff(first.now_ms + DAY_MS + 60_000) < 2_000, "its timer had a minute to go: {awake_ms}");
}

#[tokio::test]
async fn a_delivery_to_a_slow_region_is_taken_early_and_the_next_tick_is_at_full_rate() {
    let mut owner = Owner::new(2, Some(BEGIN_MS)).await;
    // A new region would sleep at once.
    owner.ticks(9).await;
    let propose = async |owner: &mut Owner| {
        let Next::Propose(entry, then) = owner.replica.next().await else { panic!("it is awake") };
        let Some(region_entry::Body::Tick(tick)) = RegionEntry::decode(entry.clone()).unwrap().body else {
            panic!("no tick")
        };
        owner.apply(Payload::Command(entry)).await;
        (tick, then.as_millis() as u64)
    };
    let (slow, then_ms) = propose(&mut owner).await;
    assert_eq!(then_ms, 5 * TICK_MS, "nobody is there");

    owner.clock.pass(60);
    let message =
        ChannelMessage { from_group: GroupId::region(WORLD, RegionId(2)).0, seq: 1, ..ChannelMessage::default() };
    tokio::spawn(owner.replica.clone().deliver(vec![message]));
    tokio::time::timeout(Duration::from_secs(10), owner.replica.delivered()).await.expect("the ticker is told");
    let (early, then_ms) = propose(&mut owner).await;
    assert_eq!((early.now_ms - slow.now_ms, then_ms), (60, TICK_MS));
}
