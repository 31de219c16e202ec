//! A replica on real worker threads. Rules that panic in a tick, and rules that do not return: the region halts, alone,
//! and goes on. Messages that were posted before it owned the region.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::{AdminOrder, EntryChecks, Genesis, StateCheck};
use marchland_raft::{Entry, Machine, Payload, Role};
use marchland_region::{
    GhostPosts, Misfit, RegionMachine, RegionMachineOptions, RegionPort, RegionUnit, StepBudget, ThreadExecutor,
};
use marchland_region_core::testing::Script;
use marchland_region_core::{
    Action, BadParameters, CharacterId, Context, EntityId, Game, OpenGround, Order, Refusal, Registry, Spawn,
    skip_entry,
};
use marchland_storage::checkpoint::{CheckpointOptions, Checkpoints};
use marchland_storage::disk::{Disk, SimDisk};
use marchland_types::seam::Clock;
use marchland_types::{
    CutNumber, GroupId, Incarnation, LogIndex, NodeId, Position, RegionId, ReplicaId, Term, WorldId,
};
use prost::Message;
use tokio::time::timeout;

/// An order that makes the next tick panic.
const PANIC: u32 = 1;
/// An order whose handler does not return before it is let go.
const WAIT: u32 = 2;

const WITHIN: Duration = Duration::from_secs(20);
const BUDGET: StepBudget = StepBudget { step: Duration::from_millis(50), stuck: Duration::from_millis(500) };

pub struct Meadow {
    let_go: Arc<AtomicBool>,
    rules: u64,
}

impl Game for Meadow {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        self.rules
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, _: &mut Registry) {}

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(100.0))
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(9).at([50.0, 0.0, 50.0])
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }

    fn order(&self, ctx: &mut Context<'_, Self>, order: Order<'_>) -> Result<Bytes, Refusal> {
        match order.code {
            PANIC => drop(ctx.spawn(Spawn::new(PANIC).at([1.0, 0.0, 1.0]))),
            _ => {
                while !self.let_go.load(Ordering::Relaxed) {
                    std::thread::yield_now();
                }
            }
        }
        Ok(Bytes::new())
    }

    fn tick(&self, ctx: &mut Context<'_, Self>) {
        let doomed = ctx.entities().any(|view| view.identity.kind == PANIC);
        assert!(!doomed, "planted");
    }
}

#[derive(Clone, Copy)]
struct Still;

impl Clock for Still {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn wall_ms(&self) -> u64 {
        0
    }
}

pub type Replica = RegionMachine<Meadow, SimDisk, ThreadExecutor>;

pub fn replica(region: u32, executor: &ThreadExecutor, let_go: &Arc<AtomicBool>, budget: StepBudget) -> Arc<Replica> {
    on_disk(&SimDisk::new(1), Meadow { let_go: let_go.clone(), rules: 1 }, region, executor, budget)
}

pub fn on_disk<G: Game>(
    disk: &SimDisk,
    game: G,
    region: u32,
    executor: &ThreadExecutor,
    budget: StepBudget,
) -> Arc<RegionMachine<G, SimDisk, ThreadExecutor>> {
    let checkpoints = Checkpoints::open(disk.clone(), Path::new("/checkpoints"), CheckpointOptions::default()).unwrap();
    Arc::new(RegionMachine::new(
        Arc::new(game),
        RegionMachineOptions {
            group: GroupId::region(WorldId(1), RegionId(region)),
            region: RegionId(region),
            replica: ReplicaId::new(NodeId(1), Incarnation(1)),
            genesis: Genesis::default(),
            checkpoints,
            executor: executor.clone(),
            clock: Still,
            build: "test".into(),
            budget,
            awaits_rules: false,
            ghosts: GhostPosts::default(),
            secrets: marchland_region::Secrets::fixed(),
            checks_determinism: false,
            divergences: marchland_region::Divergences::default(),
            provenance: marchland_region::Provenance::default(),
        },
    ))
}

/// A region's log, as raft hands it over.
pub struct Log(pub Script);

impl Log {
    pub fn new() -> Self {
        let mut script = Script::new(&Meadow { let_go: Arc::default(), rules: 1 }, Vec::new());
        script.tick();
        Self(script)
    }

    fn order(&mut self, code: u32) {
        let id = self.0.log().len() as u64;
        self.0.pending().orders.push(AdminOrder { id, code, ..AdminOrder::default() });
        self.0.tick();
    }

    pub fn last(&self) -> LogIndex {
        LogIndex(self.0.log().len() as u64)
    }

    fn entry(&self, index: LogIndex) -> Entry {
        let bytes = self.0.log()[index.0 as usize - 1].clone();
        Entry { position: Position { term: Term(1), index }, payload: Payload::Command(bytes.into()) }
    }

    pub fn entries(&self, from: u64, upto: LogIndex) -> Vec<Entry> {
        (from..=upto.0).map(|index| self.entry(LogIndex(index))).collect()
    }
}

async fn hash(replica: &Arc<Replica>) -> u64 {
    replica.clone().inspect(CutNumber(0)).await.state_hash
}

#[tokio::test]
async fn a_tick_that_panics_halts_its_region_and_is_skipped_from_a_checkpoint_or_from_nothing() {
    let executor = ThreadExecutor::start(1).unwrap();
    // A panic that is told with its backtrace takes its time.
    let budget = StepBudget::default();
    let (replica, other) =
        (replica(1, &executor, &Arc::default(), budget), replica(1, &executor, &Arc::default(), budget));
    let mut log = Log::new();
    for replica in [&replica, &other] {
        replica.restored().await.unwrap();
        replica.apply(log.entries(1, log.last())).await.unwrap();
    }
    // One of them has a checkpoint.
    replica.persist().await.unwrap();
    let durable = log.last();
    log.0.tick();
    log.order(PANIC);
    let at = log.last();
    for replica in [&replica, &other] {
        replica.role(Role::Leader(Term(1)));
        let fault = replica.apply(log.entries(durable.0 + 1, at)).await.unwrap_err();
        assert!(fault.reason.contains("the game's tick panicked: planted"), "{fault}");
        let halt = replica.halted().unwrap();
        assert_eq!((halt.index, replica.facts().owner), (at, false));

        let restored = replica.restored().await.unwrap().position.map_or(LogIndex(0), |position| position.index);
        assert_eq!(replica.halted(), None);
        replica.apply(log.entries(restored.0 + 1, LogIndex(at.0 - 1))).await.unwrap();
        assert!(!replica.facts().owner, "what was told before is not told again");
        replica.skip(replica.group_id(), log.entry(at)).await.unwrap();
        assert!(replica.facts().owner, "it goes on");
    }
    log.0.raw(skip_entry(at, "planted", "root"));
    assert_eq!(replica.skips(&log.0.log()[at.0 as usize]), Some(at));
    log.0.tick();
    for replica in [&replica, &other] {
        replica.apply(log.entries(at.0 + 1, log.last())).await.unwrap();
        let facts = replica.facts();
        let skipped = facts.last_skipped.unwrap();
        assert_eq!((facts.skipped, facts.dead_letters), (1, 1));
        assert_eq!((skipped.index, &skipped.reason[..], &skipped.actor[..]), (at, "planted", "root"));
    }
    assert_eq!(hash(&replica).await, hash(&other).await);
}

#[tokio::test]
async fn a_rule_that_does_not_return_is_given_up_and_others_on_its_worker_go_on() {
    let executor = ThreadExecutor::start(1).unwrap();
    let let_go = Arc::new(AtomicBool::new(false));
    let (stuck, other) = (replica(1, &executor, &let_go, BUDGET), replica(2, &executor, &Arc::default(), BUDGET));
    let mut log = Log::new();
    for replica in [&stuck, &other] {
        replica.restored().await.unwrap();
        replica.apply(log.entries(1, log.last())).await.unwrap();
    }
    stuck.role(Role::Leader(Term(1)));
    let before = log.last();
    log.order(WAIT);
    let at = log.last();
    let fault = timeout(WITHIN, stuck.apply(log.entries(before.0 + 1, at))).await.expect("it is noticed").unwrap_err();
    assert!(fault.reason.contains("an order with code 2 has not returned"), "{fault}");
    assert_eq!((stuck.halted().unwrap().index, stuck.facts().owner), (at, false));

    // The one worker serves the other region, and this one's questions.
    log.0.tick();
    let rest = [log.entry(LogIndex(at.0 + 1))]
        .map(|entry| Entry { position: Position { index: at, ..entry.position }, ..entry });
    timeout(WITHIN, other.apply(rest.to_vec())).await.expect("the worker is free").unwrap();
    timeout(WITHIN, stuck.clone().inspect(CutNumber(0))).await.expect("the worker is free");

    // It goes on without the entry. What the one that was left behind does later concerns nobody.
    let recovered = stuck.recovered();
    stuck.restored().await.unwrap();
    stuck.apply(log.entries(1, before)).await.unwrap();
    stuck.skip(stuck.group_id(), log.entry(at)).await.unwrap();
    stuck.apply(log.entries(at.0 + 1, log.last())).await.unwrap();
    let (facts, now) = (stuck.facts(), hash(&stuck).await);
    assert!(facts.owner && facts.skipped == 1);
    let_go.store(true, Ordering::Relaxed);
    timeout(WITHIN, recovered).await.expect("it is told that it has returned");
    assert_eq!((stuck.facts(), hash(&stuck).await), (facts, now));
}

#[tokio::test]
async fn later_entries_show_whether_a_halting_entry_was_applied() {
    for (code, budget) in [(PANIC, StepBudget::default()), (WAIT, BUDGET)] {
        let (executor, let_go) = (ThreadExecutor::start(1).unwrap(), Arc::new(AtomicBool::new(false)));
        let (stuck, mut log) = (replica(1, &executor, &let_go, budget), Log::new());
        stuck.restored().await.unwrap();
        stuck.apply(log.entries(1, log.last())).await.unwrap();
        let last_tick = stuck.facts().tick.0;
        log.order(code);
        let at = log.last();
        stuck.apply(vec![log.entry(at)]).await.unwrap_err();
        let_go.store(true, Ordering::Relaxed);
        for (checked_tick, was_applied) in [(last_tick, false), (last_tick + 1, true)] {
            log.0.pending().checked_tick = checked_tick;
            log.0.tick();
            assert_eq!(stuck.builds_on_halted(log.0.log().last().unwrap()), was_applied, "{code}");
        }
        for (index, was_applied) in [(at.0 - 1, false), (at.0, true)] {
            let checks = EntryChecks { tick: None, check: Some(StateCheck { index, ..StateCheck::default() }) };
            assert_eq!(stuck.builds_on_halted(&checks.encode_to_vec()), was_applied, "{code}");
        }
    }
}

#[tokio::test]
async fn a_replica_that_is_elected_while_a_rule_hangs_owns_the_region_after_the_skip() {
    let (executor, let_go) = (ThreadExecutor::start(1).unwrap(), Arc::new(AtomicBool::new(false)));
    let (stuck, mut log) = (replica(1, &executor, &let_go, BUDGET), Log::new());
    let before = log.last();
    log.order(WAIT);
    stuck.restored().await.unwrap();
    let elected = async { stuck.role(Role::Leader(Term(1))) };
    tokio::join!(biased; stuck.apply(log.entries(1, log.last())), elected).0.unwrap_err();
    stuck.restored().await.unwrap();
    stuck.apply(log.entries(1, before)).await.unwrap();
    stuck.skip(stuck.group_id(), log.entry(log.last())).await.unwrap();
    let_go.store(true, Ordering::Relaxed);
    assert!(stuck.facts().owner);
}

#[tokio::test]
async fn a_build_with_other_rules_says_so_and_touches_nothing() {
    let executor = ThreadExecutor::start(1).unwrap();
    let disk = SimDisk::new(1);
    let of = |rules| on_disk(&disk, Meadow { let_go: Arc::default(), rules }, 1, &executor, StepBudget::default());
    let mut log = Log::new();
    let first = of(1);
    first.restored().await.unwrap();
    // Nothing is durable yet: the log says which rules the region has.
    let newer = of(2);
    newer.restored().await.unwrap();
    let fault = newer.apply(log.entries(1, log.last())).await.unwrap_err();
    assert!(
        fault.reason.contains("the world has rules 1 with content") && fault.reason.contains("this build has rules 2"),
        "{fault}"
    );
    assert_eq!(*newer.misfit().borrow(), Some(Misfit::Rules { wanted: (1, 0), found: (2, 0) }));
    assert_eq!(newer.halted(), None, "there is nothing to be skipped");

    first.apply(log.entries(1, log.last())).await.unwrap();
    first.persist().await.unwrap();
    log.0.tick();
    first.apply(vec![log.entry(log.last())]).await.unwrap();
    first.persist().await.unwrap();
    let files = || disk.list(Path::new("/checkpoints")).unwrap();
    let before = files();
    let fault = of(2).restored().await.unwrap_err();
    assert!(fault.reason.contains("this build has rules 2") && fault.reason.contains("Nothing was changed"), "{fault}");
    assert_eq!((files(), before.len()), (before, 2));

    let again = of(1);
    let restored = again.restored().await.unwrap().position.unwrap();
    assert_eq!((restored.index, hash(&again).await), (log.last(), hash(&first).await));
    assert_eq!(*again.misfit().borrow(), None);
}

#[tokio::test]
async fn a_rule_that_was_only_slow_is_met_again() {
    let executor = ThreadExecutor::start(1).unwrap();
    let let_go = Arc::new(AtomicBool::new(false));
    let slow = replica(1, &executor, &let_go, BUDGET);
    let mut log = Log::new();
    slow.restored().await.unwrap();
    log.order(WAIT);
    let fault = timeout(WITHIN, slow.apply(log.entries(1, log.last()))).await.expect("it is noticed").unwrap_err();
    assert!(fault.reason.contains("has not returned"), "{fault}");
    let recovered = slow.recovered();
    assert!(timeout(Duration::from_millis(100), slow.recovered()).await.is_err(), "it has not returned");
    let_go.store(true, Ordering::Relaxed);
    timeout(WITHIN, recovered).await.expect("it has returned");
    slow.restored().await.unwrap();
    slow.apply(log.entries(1, log.last())).await.unwrap();
    assert_eq!((slow.facts().skipped, slow.facts().tick.0), (0, 2));
}

#[tokio::test]
async fn whoever_delivers_looks_again_once_the_replica_owns_what_another_one_posted() {
    let executor = ThreadExecutor::start(1).unwrap();
    let replica = replica(1, &executor, &Arc::default(), BUDGET);
    let mut log = Log::new();
    log.0.admit(7, "Ada");
    log.0.tick();
    replica.restored().await.unwrap();
    let mut posted = replica.posted();
    replica.role(Role::Leader(Term(2)));
    replica.apply(log.entries(1, log.last())).await.unwrap();
    posted.borrow_and_update();
    assert_eq!(replica.clone().receivers().await, [], "it leads, and does not own yet");

    let position = Position { term: Term(2), index: log.last().next() };
    replica.apply(vec![Entry { position, payload: Payload::Blank }]).await.unwrap();
    assert!(replica.facts().owner);
    assert_eq!(replica.clone().receivers().await, [], "the previous owner may have posted something else");
    posted.borrow_and_update();
    replica.release(replica.agreement().duty());
    let [to] = replica.clone().receivers().await[..] else { panic!("one group is to be told") };
    assert!(posted.has_changed().unwrap());
    assert_eq!((to, replica.clone().pending(to, 10).await.len()), (GroupId::directory(WorldId(1)), 1));
    assert_eq!(replica.clone().pending(GroupId::vault(WorldId(1), 0), 10).await, []);
}
