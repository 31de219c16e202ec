//! A replica whose build has other rules than its region: it waits, takes over a state that waits for it, and gives
//! nothing away that the old build could not read.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::Genesis;
use marchland_raft::{Entry, Fit, Machine, Payload, Role};
use marchland_region::{
    Executor, GhostPosts, Misfit, Next, RegionMachine, RegionMachineOptions, RegionPort, RegionUnit, StepBudget,
    ThreadExecutor,
};
use marchland_region_core::testing::Script;
use marchland_region_core::{
    Action, BadParameters, CharacterId, Context, EntityId, Game, OpenGround, Refusal, Registry, RulesId, Spawn,
    order_rules,
};
use marchland_storage::checkpoint::{CheckpointOptions, Checkpoints};
use marchland_storage::disk::SimDisk;
use marchland_types::behaviour::{BARE, OLDEST};
use marchland_types::seam::Clock;
use marchland_types::{GroupId, Incarnation, LogIndex, NodeId, Position, RegionId, ReplicaId, Term, WorldId};

/// Rules of this version cannot take over a region.
const BAD: u64 = 13;
/// Rules of this version count their takeovers in [`TAKEOVERS`].
const COUNTED: u64 = 14;
static TAKEOVERS: AtomicUsize = AtomicUsize::new(0);
/// A takeover by rules of this version waits at [`GATE`] twice: when it begins, and before it ends.
const SLOW: u64 = 15;
static GATE: Barrier = Barrier::new(2);
/// Rules of this version panic if they load a state on a thread of the runtime.
const WATCHED: u64 = 16;

/// The version of its rules, and the only behaviour that it runs.
struct Hamlet(u64, u32);

impl Game for Hamlet {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        self.0
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn behaviour(&self) -> u32 {
        self.1
    }

    fn oldest_behaviour(&self) -> u32 {
        self.1
    }

    fn components(&self, _: &mut Registry) {}

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        assert!(self.0 != WATCHED || tokio::runtime::Handle::try_current().is_err(), "it blocks the runtime");
        Ok(OpenGround::new(100.0))
    }

    fn upgraded(&self, ctx: &mut Context<'_, Self>, _: RulesId) {
        assert!(self.0 != BAD, "planted");
        if self.0 == COUNTED {
            TAKEOVERS.fetch_add(1, Ordering::Relaxed);
        }
        if self.0 == SLOW {
            GATE.wait();
            GATE.wait();
        }
        ctx.spawn(Spawn::new(1).at([5.0, 0.0, 5.0]));
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(9).at([50.0, 0.0, 50.0])
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }
}

#[derive(Clone, Copy)]
pub struct Still;

impl Clock for Still {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn wall_ms(&self) -> u64 {
        0
    }
}

type Replica = RegionMachine<Hamlet, SimDisk, ThreadExecutor>;

fn replica(disk: &SimDisk, rules: u64) -> Arc<Replica> {
    replica_of(disk, Hamlet(rules, BARE))
}

fn replica_of(disk: &SimDisk, game: Hamlet) -> Arc<Replica> {
    replica_on(disk, game, ThreadExecutor::start(1).unwrap())
}

fn replica_on(disk: &SimDisk, game: Hamlet, executor: ThreadExecutor) -> Arc<Replica> {
    Arc::new(RegionMachine::new(
        Arc::new(game),
        RegionMachineOptions {
            group: GroupId::region(WorldId(1), RegionId(1)),
            region: RegionId(1),
            replica: ReplicaId::new(NodeId(1), Incarnation(1)),
            genesis: Genesis::default(),
            checkpoints: Checkpoints::open(disk.clone(), Path::new("/checkpoints"), CheckpointOptions::default())
                .unwrap(),
            executor,
            clock: Still,
            build: "test".into(),
            budget: StepBudget::default(),
            awaits_rules: true,
            ghosts: GhostPosts::default(),
            secrets: marchland_region::Secrets::fixed(),
            checks_determinism: false,
            divergences: marchland_region::Divergences::default(),
            provenance: marchland_region::Provenance::default(),
        },
    ))
}

fn rules(rules_version: u64) -> RulesId {
    RulesId { rules_version, content_hash: 0 }
}

/// A region's log, as raft hands it over.
struct Log(Script);

impl Log {
    fn new() -> Self {
        let mut script = Script::new(&Hamlet(1, BARE), Vec::new());
        script.enter(1, "Ada");
        script.tick();
        Self(script)
    }

    fn entries(&self, from: u64) -> Vec<Entry> {
        let entry = |(index, bytes): (u64, &Vec<u8>)| {
            let position = Position { term: Term(1), index: LogIndex(index) };
            Entry { position, payload: Payload::Command(bytes.clone().into()) }
        };
        (1..).zip(self.0.log()).skip(from as usize - 1).map(entry).collect()
    }

    /// The entries of a tick or an order that is written now.
    fn next(&mut self, write: impl FnOnce(&mut Script)) -> Vec<Entry> {
        let from = self.0.log().len() as u64 + 1;
        write(&mut self.0);
        self.entries(from)
    }

    fn order(&mut self, rules_version: u64, activate: bool) -> Vec<Entry> {
        self.next(|script| script.raw(order_rules(rules(rules_version), activate)))
    }
}

fn state(replica: &Arc<Replica>) -> Option<u64> {
    replica.rules().borrow().state.map(|rules| rules.rules_version)
}

#[tokio::test]
async fn it_takes_over_a_state_that_waits_for_it() {
    let (disk, mut log) = (SimDisk::new(2), Log::new());
    let (old, new) = (replica(&SimDisk::new(1), 1), replica(&disk, 2));
    old.restored().await.unwrap();
    new.restored().await.unwrap();
    old.apply(log.entries(1)).await.unwrap();
    new.apply(log.entries(1)).await.unwrap_err();
    assert_eq!((new.fit(), new.halted()), (Fit::Waits, None));
    assert!(!old.offers(&new.wants()));

    let barrier = log.order(2, false);
    let Payload::Command(command) = &barrier[0].payload else { panic!("no command") };
    assert!(new.calls(command));
    old.apply(barrier).await.unwrap();
    assert!(old.offers(&new.wants()));
    let at = old.snapshot().await.unwrap().applied;
    new.install(old.snapshot().await.unwrap()).await.unwrap();
    assert_eq!((new.fit(), state(&new)), (Fit::Awaited, Some(1)));
    let barred = log.next(Script::tick);
    for replica in [&old, &new] {
        replica.apply(barred.clone()).await.unwrap();
    }
    // What it keeps and gives is what it was given.
    assert_eq!(new.persist().await.unwrap(), at.clone());
    assert_eq!(new.snapshot().await.unwrap().applied, at.clone());
    let again = replica(&disk, 2);
    assert_eq!((again.restored().await.unwrap(), again.fit()), (at.clone(), Fit::Awaited));

    let activate = log.order(2, true);
    new.apply(activate.clone()).await.unwrap();
    assert_eq!((new.fit(), state(&new), new.facts().entities), (Fit::Fits, Some(2), 2));
    assert!(new.persist().await.unwrap().position > at.position);
    old.apply(activate).await.unwrap_err();
    assert_eq!((old.fit(), state(&old)), (Fit::Waits, Some(2)));
    assert!(old.rules().borrow().outgrown && !new.rules().borrow().outgrown);
    new.apply(log.next(Script::tick)).await.unwrap();
}

#[tokio::test]
async fn a_state_that_it_cannot_take_over_goes_on_with_its_own_rules() {
    let mut log = Log::new();
    let (old, new) = (replica(&SimDisk::new(1), 1), replica(&SimDisk::new(2), BAD));
    old.restored().await.unwrap();
    old.apply(log.entries(1)).await.unwrap();
    let tried = new.clone().try_rules(Some(old.snapshot().await.unwrap())).await.unwrap_err();
    assert!(tried.contains("planted"), "{tried}");
    old.apply(log.order(BAD, false)).await.unwrap();
    new.install(old.snapshot().await.unwrap()).await.unwrap();
    assert_eq!(new.fit(), Fit::Refuses);
    assert!(new.rules().borrow().refused.as_ref().is_some_and(|reason| reason.contains("planted")));
    old.apply(log.order(1, true)).await.unwrap();
    let tick = old.facts().tick;
    old.apply(log.next(Script::tick)).await.unwrap();
    assert_eq!((old.facts().tick, old.fit()), (tick.next(), Fit::Fits));
}

/// A replica of a build with these rules, whose checkpoint has the first ones.
async fn upgraded_replica(rules: u64, executor: &ThreadExecutor) -> Arc<Replica> {
    let disk = SimDisk::new(1);
    let old = replica(&disk, 1);
    old.restored().await.unwrap();
    old.apply(Log::new().entries(1)).await.unwrap();
    old.persist().await.unwrap();
    let new = replica_on(&disk, Hamlet(rules, BARE), executor.clone());
    new.restored().await.unwrap();
    new
}

#[tokio::test]
async fn a_trial_that_runs_too_long_delays_no_later_one() {
    let executor = ThreadExecutor::start(1).unwrap();
    let mut trial = upgraded_replica(SLOW, &executor).await.try_rules(None);
    assert!(futures::poll!(&mut trial).is_pending());
    GATE.wait();
    tokio::time::pause();
    assert_eq!(trial.await.unwrap_err(), "the trial of the new rules did not finish within 4 s");

    let (done, result) = std::sync::mpsc::sync_channel(1);
    let next_job = Box::new(move || done.send(()).unwrap());
    executor.submit_trial(GroupId::region(WorldId(1), RegionId(2)), next_job).unwrap();
    assert_eq!(result.recv_timeout(Duration::from_secs(60)), Ok(()));
    GATE.wait();
}

#[tokio::test]
async fn a_trial_that_times_out_in_the_queue_never_runs() {
    let executor = ThreadExecutor::start(1).unwrap();
    let new = upgraded_replica(COUNTED, &executor).await;
    let (release, released) = std::sync::mpsc::sync_channel(1);
    let slow_job = Box::new(move || released.recv().unwrap());
    executor.submit_trial(GroupId::region(WorldId(1), RegionId(2)), slow_job).unwrap();
    tokio::time::pause();
    let reason = new.clone().try_rules(None).await.unwrap_err();
    assert_eq!(reason, "the trial of the new rules did not finish within 4 s");
    tokio::time::resume();

    release.send(()).unwrap();
    new.try_rules(None).await.unwrap();
    assert_eq!(TAKEOVERS.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_trial_does_not_wait_for_a_checkpoint() {
    let executor = ThreadExecutor::start(1).unwrap();
    let new = upgraded_replica(2, &executor).await;
    let (release, released) = std::sync::mpsc::sync_channel(1);
    let checkpoint = Box::new(move || released.recv().unwrap());
    executor.submit_background(GroupId::region(WorldId(1), RegionId(2)), checkpoint).unwrap();
    new.try_rules(None).await.unwrap();
    release.send(()).unwrap();
}

#[tokio::test]
async fn no_state_is_decoded_on_the_runtime() {
    let (mut log, disk) = (Log::new(), SimDisk::new(1));
    let old = replica(&SimDisk::new(2), 1);
    old.restored().await.unwrap();
    old.apply(log.entries(1)).await.unwrap();
    old.apply(log.order(WATCHED, false)).await.unwrap();
    let new = replica(&disk, WATCHED);
    new.install(old.snapshot().await.unwrap()).await.unwrap();
    new.apply(log.order(WATCHED, true)).await.unwrap();
    let peer = replica(&disk, WATCHED);
    peer.restored().await.unwrap();
    peer.install(new.snapshot().await.unwrap()).await.unwrap();
    assert_eq!((peer.fit(), state(&peer)), (Fit::Fits, Some(WATCHED)));
}

#[tokio::test]
async fn it_needs_nobody_for_a_region_of_which_it_has_everything() {
    for finished in [true, false] {
        let (disk, mut log) = (SimDisk::new(1), Log::new());
        let old = replica(&disk, 1);
        old.restored().await.unwrap();
        old.apply(log.entries(1)).await.unwrap();
        old.persist().await.unwrap();
        let new = replica(&disk, 2);
        new.restored().await.unwrap();
        new.clone().try_rules(None).await.unwrap();
        assert!(new.fit() == Fit::Waits && new.rules().borrow().complete);
        if !finished {
            // A tick that no checkpoint has.
            new.apply(log.next(Script::tick)).await.unwrap_err();
            assert!(!new.rules().borrow().complete);
        }
        let barrier = new.apply(log.order(2, false)).await;
        assert_eq!((barrier.is_ok(), new.fit()), if finished { (true, Fit::Awaited) } else { (false, Fit::Waits) });
        if finished {
            new.apply(log.order(2, true)).await.unwrap();
            new.apply(log.next(Script::tick)).await.unwrap();
            assert_eq!((new.fit(), state(&new), new.facts().sessions), (Fit::Fits, Some(2), 1));
        }
    }
}

/// A replica of this release, on the checkpoint that an earlier one has left after the whole log.
async fn opened_after(log: &Log) -> Arc<Replica> {
    let disk = SimDisk::new(1);
    let old = replica(&disk, 1);
    old.restored().await.unwrap();
    old.apply(log.entries(1)).await.unwrap();
    old.persist().await.unwrap();
    let new = replica_of(&disk, Hamlet(1, OLDEST));
    new.restored().await.unwrap();
    new
}

#[tokio::test]
async fn an_owner_migrates_an_outdated_region_once_and_before_any_tick() {
    let mut log = Log::new();
    let owner = opened_after(&log).await;
    owner.role(Role::Leader(Term(1)));
    // Jobs run in order, so it has its role after this one.
    owner.clone().census().await;
    owner.release(owner.agreement().duty());
    let Next::Propose(entry, _) = owner.next().await else { panic!("it proposes nothing") };
    assert_eq!(entry, marchland_region_core::activate_rules(rules(1), OLDEST));
    assert!(matches!(owner.next().await, Next::Wait));
    owner.apply(log.next(|script| script.raw(entry.to_vec()))).await.unwrap();
    owner.apply(log.next(Script::tick)).await.unwrap();
    assert_eq!(owner.rules().borrow().behaviour, OLDEST);
}

#[tokio::test]
async fn a_lagging_or_new_replica_takes_the_migrated_state_instead_of_old_entries() {
    let mut log = Log::new();
    let lagging = opened_after(&log).await;
    let missed = log.next(Script::tick);
    let peer = opened_after(&log).await;
    let new = replica_of(&SimDisk::new(2), Hamlet(1, OLDEST));
    new.restored().await.unwrap();
    lagging.apply(missed).await.unwrap_err();
    new.apply(log.entries(1)).await.unwrap_err();
    assert!(!peer.offers(&new.wants()), "it is not migrated yet");

    let migration = marchland_region_core::activate_rules(rules(1), OLDEST);
    peer.apply(log.next(|script| script.raw(migration))).await.unwrap();
    let tick = log.next(Script::tick);
    for replica in [lagging, new] {
        assert_eq!((replica.fit(), replica.misfit().borrow().clone()), (Fit::Waits, None));
        assert!(peer.offers(&replica.wants()));
        replica.install(peer.snapshot().await.unwrap()).await.unwrap();
        replica.apply(tick.clone()).await.unwrap();
        assert_eq!((replica.fit(), replica.rules().borrow().behaviour), (Fit::Fits, OLDEST));
    }
}

#[tokio::test]
async fn a_replica_stops_if_an_earlier_release_keeps_running_the_old_behaviour() {
    let mut log = Log::new();
    let (old, new) = (replica(&SimDisk::new(1), 1), replica_of(&SimDisk::new(2), Hamlet(1, OLDEST)));
    old.restored().await.unwrap();
    new.restored().await.unwrap();
    old.apply(log.entries(1)).await.unwrap();
    new.install(old.snapshot().await.unwrap()).await.unwrap();
    let fault = new.apply(log.next(Script::tick)).await.unwrap_err();
    assert!(fault.reason.contains("0.2.0") && fault.reason.contains("world upgrade"), "{fault}");
    assert!(matches!(*new.misfit().borrow(), Some(Misfit::Outdated(_))));
}
