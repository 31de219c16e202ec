//! What an owner sends an edge of a real game's layers.

use std::sync::Arc;

use marchland_proto::client::{CellChange, Chunk, ChunkChange, LayerLayout};
use marchland_proto::cluster::{ChunkBatch, EdgeToRegion, NodeToEdge};
use marchland_proto::storage::{AttachOrder, RegionEntry, region_entry::Body};
use marchland_raft::{Machine, Role};
use marchland_region::{EdgeId, Next, RegionMachine, RegionPort, RegionUnit, StepBudget, ThreadExecutor};
use marchland_region_core::testing::{Quarry, Script, secret_of};
use marchland_region_core::{BLOCKS_ALL, OCCUPANCY};
use marchland_storage::disk::SimDisk;
use marchland_types::{NodeId, Term};
use prost::Message;
use tokio::sync::mpsc;

use crate::replica::{Log, on_disk};

const ADA: u64 = 7;
/// Next to the entrance. It has the index 4 * 32 + 5 in plot (3, 3).
const CELL: [i32; 2] = [101, 100];

/// An owner, and the stream of the edge that serves Ada.
struct Owner {
    replica: Arc<RegionMachine<Quarry, SimDisk, ThreadExecutor>>,
    log: Log,
    applied: u64,
    batches: mpsc::Receiver<NodeToEdge>,
}

impl Owner {
    async fn start(executor: &ThreadExecutor, view_radius_m: u32) -> Self {
        let game = Quarry::default();
        let mut log = Log(Script::new(&game, Vec::new()));
        log.0.enter(ADA, "Ada");
        let replica = on_disk(&SimDisk::new(1), game, 1, executor, StepBudget::default());
        replica.restored().await.unwrap();
        replica.role(Role::Leader(Term(1)));
        let (out, batches) = mpsc::channel(8);
        let mut owner = Self { replica: replica.clone(), log, applied: 0, batches };
        owner.tick().await;
        replica.clone().edge_joined(EdgeId(1), NodeId(1), out);
        let proofs = vec![AttachOrder { character: ADA, secret_hash: secret_of(ADA, 1), ..AttachOrder::default() }];
        let start =
            EdgeToRegion { reset: true, view_radius_m, watch_sessions: vec![ADA], proofs, ..Default::default() };
        replica.edge_message(EdgeId(1), start);
        owner
    }

    async fn tick(&mut self) -> Option<ChunkBatch> {
        self.log.0.tick();
        self.replica.apply(self.log.entries(self.applied + 1, self.log.last())).await.unwrap();
        self.applied = self.log.last().0;
        self.replica.release(self.replica.agreement().duty());
        // It is answered after the release has run.
        self.replica.clone().census().await;
        std::iter::from_fn(|| self.batches.try_recv().ok()).last()?.regions.remove(0).chunks
    }

    async fn act(&mut self, code: u32, value: &[u8]) -> Vec<ChunkChange> {
        self.log.0.act(ADA, code, Quarry::edit(Quarry::GROUND, CELL, [1, 1], value));
        let batch = self.tick().await.unwrap_or_default();
        assert!(batch.chunks.is_empty());
        batch.changes.iter().map(|bytes| ChunkChange::decode(&bytes[..]).unwrap()).collect()
    }
}

#[tokio::test]
async fn an_edge_gets_chunks_and_changes_without_a_trace_of_hidden_fields() {
    let executor = ThreadExecutor::start(1).unwrap();
    let mut owner = Owner::start(&executor, 0).await;
    let first = owner.tick().await.unwrap();
    let layout = LayerLayout::decode(first.layout.unwrap()).unwrap();
    assert_eq!(Vec::from_iter(layout.layers.iter().map(|layer| layer.name.as_str())), ["", "ground", "signs"]);
    assert_eq!(first.chunks.len(), 4 * 4 * 3);
    let ground = Chunk::decode(&first.chunks[1][..]).unwrap();
    assert_eq!((ground.x, ground.z, ground.layer, ground.palette.len()), (3, 3, Quarry::GROUND, 4));

    let change = |steps: u64, kind: u8, blocks: u16| {
        let cells = vec![CellChange { index: 4 * 32 + 5, shown: vec![kind].into(), blocks: blocks.into() }];
        [ChunkChange { x: 3, z: 3, layer: Quarry::GROUND, version: ground.version + steps, cells }]
    };
    assert_eq!(owner.act(Quarry::SET, &[Quarry::ROCK, 2]).await, change(1, Quarry::ROCK, BLOCKS_ALL));
    assert_eq!(owner.act(Quarry::SET, &[Quarry::ROCK, 1]).await, [], "only the hidden ore has changed");
    assert_eq!(owner.act(Quarry::SET_AND_REFUSE, &[Quarry::WATER, 0]).await, []);
    assert_eq!(owner.act(Quarry::SET, &[Quarry::GRASS, 0]).await, change(2, Quarry::GRASS, 0));

    let [built] = &owner.act(Quarry::BUILD, b"solid").await[..] else { panic!("a hut changes one chunk") };
    assert_eq!(built.layer, OCCUPANCY);
    assert!(built.cells[0].shown.is_empty() && built.cells[0].blocks != 0, "{built:?}");
}

#[tokio::test]
async fn an_owner_logs_a_view_radius_only_if_it_is_above_the_default() {
    let executor = ThreadExecutor::start(1).unwrap();
    for (configured, logged) in [(50, 0), (120, 120)] {
        let mut owner = Owner::start(&executor, configured).await;
        owner.tick().await;
        let Next::Propose(entry, _) = owner.replica.next().await else { panic!("an owner with a player ticks") };
        let Some(Body::Tick(tick)) = RegionEntry::decode(entry).unwrap().body else { panic!("not a tick") };
        assert_eq!(tick.view_radius_m, logged);
    }
}
