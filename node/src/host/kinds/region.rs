//! Regions: those that the world began with, and those that were made for splits and instances since.
//!
//! All regions share the game and its parameters. They are numbered without gaps and never removed, so the directory's
//! count says which exist.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use marchland_admin::Pieces;
use marchland_admin::health::facts::{ReplicaFacts, Seen};
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::cluster::{
    self, GroupStatus, InspectReply, SeedCharactersReply, SeedCharactersRequest, TakeCutReply,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::{Cut, DirectoryOperations, Genesis, RegionEntry, region_entry};
use marchland_raft::{BoxFuture, ProposeError, RaftNode};
use marchland_region::{Provenance, RegionMachineOptions, RegionPort, RegionUnit, RegionsService, Secrets};
use marchland_region_core::{DEFAULT_SEED, ENTRY_FORMAT, RulesId};
use marchland_router::Audited;
use marchland_types::{CutNumber, GroupId, NodeId, RegionId, ReplicaId, point};
use prost::Message;

use super::region_pieces;
use crate::error::NodeError;
use crate::host::founding::found_later;
use crate::host::keeper::{Keeper, open_with_state};
use crate::host::order::busiest_first;
use crate::host::reconcile::{Kind, Opened};
use crate::host::registry::pieces;
use crate::host::{Context, Hosted};
use crate::seams::Seams;

/// Regions that are restored at a time: enough to keep the disk and the processors busy.
const OPENED_AT_ONCE: usize = 16;
/// Between two looks at a directory that has not recorded its new world yet.
const SEED_PAUSE: Duration = Duration::from_millis(50);

pub(in crate::host) struct Regions<S: Seams>(pub(in crate::host) Arc<Context<S>>);

struct Replica {
    region: Arc<dyn RegionPort>,
    raft: RaftNode,
    served_by: RegionsService,
    is_from_split: bool,
}

/// Rules as operators' tools receive them.
fn wire_rules(rules: RulesId) -> cluster::RulesId {
    cluster::RulesId { rules_version: rules.rules_version, content_hash: rules.content_hash }
}

/// It is random, and the same on every node. `None` while this node's directory has not recorded the world.
async fn world_identity<S: Seams>(context: &Context<S>) -> Option<u64> {
    let directory = context.front.directories().get(context.settings.world)?;
    let world = directory.view().world().await.ok()??;
    Some(world.ancestry.unwrap_or_default().identity)
}

/// Unless a seed is configured, a new world's land follows from the world's identity. Later regions inherit the seed
/// with the rest of their genesis.
async fn seed_land<S: Seams>(context: Arc<Context<S>>, machine: Arc<dyn RegionUnit>, is_from_split: bool) {
    if is_from_split || context.settings.seed != DEFAULT_SEED {
        return;
    }
    while matches!(machine.needs_seed().await, Ok(true)) {
        if let Some(identity) = world_identity(&context).await {
            return machine.use_seed(identity);
        }
        tokio::time::sleep(SEED_PAUSE).await;
    }
}

/// The same for a world that gains its first layer by a patch. It returns once the region waits for any new rules.
async fn seed_patches<S: Seams>(context: Arc<Context<S>>, machine: Arc<dyn RegionUnit>) {
    if machine.rules().wait_for(|rules| rules.awaited.is_some()).await.is_err() {
        return;
    }
    loop {
        if let Some(identity) = world_identity(&context).await {
            return machine.use_seed_in_patches(identity);
        }
        tokio::time::sleep(SEED_PAUSE).await;
    }
}

impl<S: Seams> Regions<S> {
    async fn operations(&self) -> Result<DirectoryOperations, NodeError> {
        let Some(directory) = self.0.front.directories().get(self.0.settings.world) else {
            return Ok(DirectoryOperations::default());
        };
        Ok(directory.view().operations().await?)
    }

    /// The genesis of a region that was made for a split or for instances.
    async fn genesis_of_split(&self, region: RegionId) -> Result<Option<Genesis>, NodeError> {
        // Any map without the region makes it spare. The directory's first message has the true one.
        let map = vec![self.0.first_map.entrance().record()];
        let DirectoryOperations { model, pool, .. } = self.operations().await?;
        let pooled = pool.contains(&region.0);
        let map = if pooled { Vec::new() } else { map };
        Ok(model.map(|model| Genesis { region: region.0, map, map_epoch: 0, pooled, ..model }))
    }
}

#[tonic::async_trait]
impl<S: Seams> Kind for Regions<S> {
    async fn wanted(&self) -> Result<Vec<GroupId>, NodeError> {
        let count = self.operations().await?.regions.max(self.0.first_map.regions().len() as u32);
        let all = (1..=count).map(|number| GroupId::region(self.0.settings.world, RegionId(number)));
        self.0.hosted_here(all.collect()).await
    }

    fn schedule(&self, groups: &mut Vec<GroupId>) -> usize {
        *groups = busiest_first(&self.0.raft, std::mem::take(groups));
        OPENED_AT_ONCE
    }

    async fn open(&self, id: GroupId) -> Result<Option<Opened>, NodeError> {
        let Context { seams, settings, served, raft, members, regions, .. } = &*self.0;
        let (region, is_from_split) = (RegionId(id.serial()), self.0.first_map.of_group(id).is_none());
        let genesis = if is_from_split { self.genesis_of_split(region).await? } else { None };
        let founders = if is_from_split || members.is_placed() { Some(self.0.founders(id).await?) } else { None };
        let machine = served.game.region(RegionMachineOptions {
            group: id,
            region,
            replica: raft.replica(),
            genesis: Genesis { era: members.era().0, ..genesis.unwrap_or_else(|| self.0.genesis(region)) },
            checkpoints: self.0.checkpoints.clone(),
            executor: seams.executor(),
            clock: self.0.clock.clone(),
            secrets: Secrets::new(seams.entropy()),
            build: env!("CARGO_PKG_VERSION").to_owned(),
            provenance: Provenance { build: settings.build, logged: raft.last_index(id) },
            budget: settings.budget,
            awaits_rules: settings.awaits_rules,
            ghosts: self.0.ghosts.clone(),
            checks_determinism: settings.checks_determinism,
            divergences: self.0.divergences.clone(),
        });
        if self.0.library.is_publishable() {
            machine.use_library(self.0.library.clone());
        }
        let Some(group) = open_with_state(raft, id, machine.clone(), members).await? else { return Ok(None) };
        let replica =
            Replica { region: machine.clone(), raft: raft.clone(), served_by: regions.clone(), is_from_split };
        let context = self.0.clone();
        Ok(Some(Opened::new(replica, move |tasks| {
            context.regions.add(machine.clone());
            if is_from_split {
                point!("operation.region_opened");
            }
            if let Some(founders) = founders {
                let permits = (!is_from_split).then(|| context.founding.clone());
                let owner = context.members.registry.placement().and_then(|table| Some(NodeId(table.get(id)?.owner)));
                tasks.spawn(found_later(group.clone(), founders, context.raft.replica(), owner, permits));
            }
            let seeded = Box::pin(seed_land(context.clone(), machine.clone(), is_from_split));
            let patches_seeded = Box::pin(seed_patches(context.clone(), machine.clone()));
            let keeper = Keeper {
                raft: context.raft.clone(),
                machine,
                peers: context.peers.clone(),
                members: context.members.clone(),
                overload: context.clock.overload.clone(),
                delivery: context.delivery.clone(),
                fatal: context.fatal.clone(),
                stopping: context.stopping.subscribe(),
            };
            tasks.spawn(keeper.run(group, seeded, patches_seeded));
        })))
    }
}

#[tonic::async_trait]
impl Hosted for Replica {
    fn audited(&self) -> &dyn Audited {
        self
    }

    async fn close(&self) {
        self.served_by.remove(self.region.group());
        if let Some(group) = self.raft.group(self.region.group()) {
            group.close().await;
        }
    }

    fn read_cut(&self, cut: CutNumber, _: Option<u64>) -> Option<Pieces> {
        let state = stream::once(self.region.clone().state_at(cut)).map_ok(|(state, hash)| {
            let chunks = region_pieces::split(state).map(Piece::Chunk);
            stream::iter(chunks.chain([Piece::StateHash(hash)])).map(Ok)
        });
        Some(pieces(state.try_flatten()))
    }

    fn status(&self) -> GroupStatus {
        let (facts, rules) = (self.region.facts(), self.region.rules().borrow().clone());
        let skipped = facts.last_skipped.unwrap_or_default();
        GroupStatus {
            tick: facts.tick.0,
            sessions: facts.sessions,
            entities: facts.entities,
            time_rate: facts.time_rate,
            owner: facts.owner,
            diverged: facts.diverged,
            checked_index: facts.checked.index.0,
            checked_hash: facts.checked.hash,
            panics: facts.panics,
            dead_letters: facts.dead_letters,
            skipped_entries: facts.skipped,
            last_skipped_index: skipped.index.0,
            last_skipped_tick: skipped.tick.0,
            last_skipped_reason: skipped.reason,
            last_skipped_by: skipped.actor,
            step_overruns: facts.overruns,
            asleep: facts.asleep,
            rules: rules.state.map(wire_rules),
            awaited_rules: rules.awaited.map(wire_rules),
            awaits_rules: rules.waits,
            outgrown: rules.outgrown,
            behaviour: rules.behaviour,
            kept: Some(facts.kept.into()),
            refused_rules: rules.refused.unwrap_or_default(),
            ..GroupStatus::default()
        }
    }

    fn facts(&self, facts: ReplicaFacts, now: Duration) -> ReplicaFacts {
        let region = self.region.facts();
        let tick = region.ticked_at.map_or(Seen::Never, |at| Seen::Ago(now.saturating_sub(at)));
        let behaviour = Some(self.region.rules().borrow().behaviour).filter(|version| *version > 0);
        let kept = region.kept.into();
        let queue = region.ledger_wait.map(|age| cluster::QueueAge {
            kind: cluster::QueueKind::Ledger.into(),
            age_ms: age.as_millis() as u64,
            ..cluster::QueueAge::default()
        });
        let facts = ReplicaFacts { ticks: region.ticks, queue, ..facts };
        ReplicaFacts { is_diverged: region.diverged, is_asleep: region.asleep, tick, behaviour, kept, ..facts }
    }

    fn is_starting(&self) -> bool {
        // A split's region gets no ground before it ticks.
        self.is_from_split && matches!(self.region.facts(), facts if facts.tick.0 == 0 && !facts.asleep)
    }

    fn region(&self) -> Option<Arc<dyn RegionPort>> {
        Some(self.region.clone())
    }
}

impl Replica {
    async fn cut(&self, number: CutNumber) -> TakeCutReply {
        let (id, facts) = (self.region.group(), self.region.facts());
        let refuse = |code: Code, reason| TakeCutReply { code: code as u32, reason, ..TakeCutReply::default() };
        let not_owner = |leader: Option<ReplicaId>| TakeCutReply {
            leader: leader.map_or(0, |leader| leader.0),
            ..refuse(Code::NotLeader, format!("node {} does not own {id}", self.raft.replica().node()))
        };
        let Some(group) = self.raft.group(id) else { return not_owner(None) };
        if !facts.owner {
            return not_owner(group.status().leader);
        }
        if self.region.rules().borrow().state.is_none() {
            // An entry before the genesis would stop the region.
            return refuse(Code::Unavailable, format!("{id} is not initialised yet"));
        }
        let number = if number == CutNumber(0) { CutNumber(facts.cut.0.saturating_add(1)) } else { number };
        if number <= facts.cut {
            return TakeCutReply { number: facts.cut.0, ..TakeCutReply::default() };
        }
        // Only ticks advance a region's time.
        let cut = Cut { number: number.0, now_ms: 0 };
        let entry = RegionEntry { format: ENTRY_FORMAT, body: Some(region_entry::Body::Cut(cut)) };
        match group.propose(Bytes::from(entry.encode_to_vec())).await {
            Ok(done) => TakeCutReply { number: number.0, index: done.position.index.0, ..TakeCutReply::default() },
            Err(ProposeError::NotLeader { leader, .. }) => not_owner(leader),
            Err(error) => refuse(Code::Unavailable, error.to_string()),
        }
    }
}

impl Audited for Replica {
    fn take_cut(&self, number: CutNumber) -> BoxFuture<'_, TakeCutReply> {
        Box::pin(self.cut(number))
    }

    fn last_cut(&self) -> BoxFuture<'_, CutNumber> {
        Box::pin(std::future::ready(self.region.facts().cut))
    }

    fn inspect(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply> {
        self.region.clone().inspect(cut)
    }

    fn seed(&self, _: SeedCharactersRequest, _: Bytes) -> BoxFuture<'_, SeedCharactersReply> {
        let reason = format!("{} is a region: characters are seeded in the directory and vaults", self.region.group());
        Box::pin(std::future::ready(SeedCharactersReply { code: Code::Refused as u32, reason, ..Default::default() }))
    }
}
