//! A build whose rules have changed, although its rules version has not, must refuse a world before it rewrites it.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::Genesis;
use marchland_raft::{Entry, Machine, Payload};
use marchland_region::{
    Duty, GhostPosts, InlineExecutor, Misfit, Provenance, RegionMachine, RegionMachineOptions, RegionUnit, StepBudget,
};
use marchland_region_core::testing::Script;
use marchland_region_core::{
    Action, BadParameters, CharacterId, CodecError, Component, Context, EntityId, Game, OpenGround, Reader, Refusal,
    Region, Registry, Spawn, Writer,
};
use marchland_storage::checkpoint::{CheckpointOptions, Checkpoints};
use marchland_storage::disk::{Disk, SimDisk};
use marchland_types::{GroupId, Incarnation, LogIndex, NodeId, Position, RegionId, ReplicaId, Term, WorldId};

use crate::rules::Still;

const CHECKPOINTS: &str = "/checkpoints";
const OLD: u32 = 1;
const NEW: u32 = 2;

#[derive(Clone, Debug, PartialEq)]
struct Purse<const FIELDS: usize>([u32; FIELDS]);

impl<const FIELDS: usize> Component for Purse<FIELDS> {
    const TAG: u32 = 1;
    const NAME: &'static str = "purse";

    fn put(&self, out: &mut Writer) {
        self.0.iter().for_each(|field| out.u32(*field));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let fields = (0..FIELDS).map(|_| input.u32());
        // The decoder with three fields is a careless one.
        let fields: Vec<_> =
            if FIELDS == 3 { fields.map(Result::unwrap).collect() } else { fields.collect::<Result<_, _>>()? };
        Ok(Self(fields.try_into().unwrap()))
    }
}

/// Every action is worth this much.
struct Wells<const FIELDS: usize>(u32);

impl<const FIELDS: usize> Game for Wells<FIELDS> {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Purse<FIELDS>>();
    }

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(100.0))
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(9).at([50.0, 0.0, 50.0])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        ctx.set(who, Purse([self.0; FIELDS]));
        Ok(Bytes::new())
    }
}

fn replica<G: Game>(disk: &SimDisk, game: G, build: u32, logged: usize) -> RegionMachine<G, SimDisk, InlineExecutor> {
    let options = RegionMachineOptions {
        group: GroupId::region(WorldId(1), RegionId(1)),
        region: RegionId(1),
        replica: ReplicaId::new(NodeId(1), Incarnation(1)),
        genesis: Genesis::default(),
        checkpoints: Checkpoints::open(disk.clone(), Path::new(CHECKPOINTS), CheckpointOptions::default()).unwrap(),
        executor: InlineExecutor,
        clock: Still,
        build: "test".into(),
        provenance: Provenance { build, logged: LogIndex(logged as u64) },
        budget: StepBudget::default(),
        awaits_rules: true,
        ghosts: GhostPosts::default(),
        secrets: marchland_region::Secrets::fixed(),
        checks_determinism: false,
        divergences: marchland_region::Divergences::default(),
    };
    RegionMachine::new(Arc::new(game), options)
}

/// What the old build wrote: a player draws 1 gold, and the last entry has the hash that followed.
fn log() -> Vec<Entry> {
    let mut script = Script::new(&Wells::<1>(1), Vec::new());
    script.enter(1, "Ada");
    script.tick();
    script.act(1, 1, Vec::new());
    script.tick();
    let mut region = Region::new(Arc::new(Wells::<1>(1)));
    (1..).zip(script.log()).for_each(|(index, entry)| drop(region.apply(LogIndex(index), entry).unwrap()));
    let next = script.pending();
    (next.checked_tick, next.checked_hash, next.build) = (region.tick().0, region.state_hash(), OLD);
    script.tick();
    let entry = |(index, bytes): (u64, &Vec<u8>)| Entry {
        position: Position { term: Term(1), index: LogIndex(index) },
        payload: Payload::Command(bytes.clone().into()),
    };
    (1..).zip(script.log()).map(entry).collect()
}

#[tokio::test]
async fn a_checkpoint_that_a_component_cannot_decode_is_not_corrupt() {
    async fn refusal(disk: &SimDisk, game: impl Game) -> String {
        let new = replica(disk, game, NEW, 0);
        let fault = new.restored().await.unwrap_err();
        assert!(matches!(*new.misfit().borrow(), Some(Misfit::Component(_))), "{fault:?}");
        fault.reason
    }
    let disk = SimDisk::new(1);
    let old = replica(&disk, Wells::<1>(1), OLD, 0);
    old.apply(log()).await.unwrap();
    let written = old.persist().await.unwrap();
    let files = disk.list(Path::new(CHECKPOINTS)).unwrap();
    let (added, removed) = (refusal(&disk, Wells::<2>(100)).await, refusal(&disk, Wells::<0>(100)).await);
    for reason in [added, removed, refusal(&disk, Wells::<3>(100)).await] {
        assert!(reason.contains("component \"purse\""), "{reason}");
    }
    assert_eq!(disk.list(Path::new(CHECKPOINTS)).unwrap(), files);
    assert_eq!(replica(&disk, Wells::<1>(1), OLD, 0).restored().await.unwrap(), written);
}

#[tokio::test]
async fn a_log_that_replays_differently_is_refused_and_leaves_no_checkpoint() {
    let (disk, mut log) = (SimDisk::new(1), log());
    let new = replica(&disk, Wells::<1>(100), NEW, log.len());
    let last = log.split_off(log.len() - 1);
    new.apply(log).await.unwrap();
    assert_eq!(new.persist().await.unwrap().position, None, "the draw has not been checked yet");
    new.apply(last.clone()).await.unwrap_err();
    let Duty::Repair(mismatch) = new.agreement().duty() else { panic!("a peer may still have the state") };
    new.waive(mismatch, mismatch.entry.index);
    new.apply(last).await.unwrap_err();
    assert!(matches!(*new.misfit().borrow(), Some(Misfit::History { .. })));
    assert_eq!(new.persist().await.unwrap().position, None);
}

#[tokio::test]
async fn after_other_mismatches_a_replica_stops_before_the_entry_and_can_go_on_with_its_own_state() {
    let logged = log().len();
    for (worth, build, logged, differs) in [(1, NEW, logged, false), (100, OLD, logged, true), (100, NEW, 0, true)] {
        let replica = replica(&SimDisk::new(1), Wells::<1>(worth), build, logged);
        assert_eq!(replica.apply(log()).await.is_err(), differs, "{worth} {build} {logged}");
        let Duty::Repair(mismatch) = replica.agreement().duty() else {
            assert!(!differs);
            continue;
        };
        let last = log().pop().unwrap();
        assert_eq!(replica.diverged_at(), Some(last.position.index));
        assert!(replica.determinism().has_doubts);
        replica.waive(mismatch, last.position.index);
        replica.recovered().await;
        replica.apply(vec![last]).await.unwrap();
        assert_eq!(replica.diverged_at(), None);
    }
}

#[tokio::test]
async fn a_state_that_this_executable_cannot_decode_is_not_adopted() {
    let owner = replica(&SimDisk::new(1), Wells::<1>(1), OLD, 0);
    owner.apply(log()).await.unwrap();
    let same = replica(&SimDisk::new(1), Wells::<1>(100), NEW, 0);
    assert!(same.screen(owner.snapshot().await.unwrap()).await.unwrap().is_some());
    let other = replica(&SimDisk::new(1), Wells::<2>(1), NEW, 0);
    assert!(other.screen(owner.snapshot().await.unwrap()).await.unwrap().is_none());
    assert_eq!(*other.misfit().borrow(), None);
}
