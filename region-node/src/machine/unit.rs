//! What the tasks that drive a region, such as its ticker, need of its replica.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_raft::{BoxFuture, MachineFault, Role, Snapshot};
use marchland_region_core::{Game, Region, RulesId, activate_rules_at, state_facts};
use marchland_storage::disk::Disk;
use marchland_types::{GroupId, LogIndex, RegionId};
use tokio::sync::watch;

use super::{MemoryBody, RegionMachine, lock};
use crate::divergence::{Agreement, Divergences, Duty, Mismatch};
use crate::executor::Executor;
use crate::library::RulesLibrary;
use crate::misfit::Misfit;
use crate::outlets::Ownership;
use crate::pace::Next;
use crate::replica::Replica;
use crate::unit::RegionUnit;

impl<G: Game, D: Disk, X: Executor> RegionUnit for RegionMachine<G, D, X> {
    fn group_id(&self) -> GroupId {
        self.group
    }

    fn region_id(&self) -> RegionId {
        self.region
    }

    fn wall_ms(&self) -> u64 {
        let (now, clock_ms) = (self.options.now)();
        clock_ms.unwrap_or(now.as_millis() as u64)
    }

    fn activation(&self, rules: RulesId, behaviour: u32) -> Bytes {
        let (_, clock_ms) = (self.options.now)();
        let game = self.game();
        // An outdated region can leave a barrier only by its migration.
        let behaviour = if rules.fits(&*game) { behaviour.max(game.oldest_behaviour()) } else { behaviour };
        let seed = self.patch_seed.get().copied().unwrap_or(0);
        activate_rules_at(rules, behaviour, clock_ms.unwrap_or(0), (self.options.downtime)(), seed).into()
    }

    fn ownership(&self) -> watch::Receiver<Ownership> {
        self.outlets.ownership.subscribe()
    }

    fn roles(&self) -> watch::Receiver<Role> {
        self.outlets.roles.subscribe()
    }

    fn posted(&self) -> watch::Receiver<u64> {
        self.outlets.posted.subscribe()
    }

    fn agreement(&self) -> Agreement {
        self.outlets.agreement.clone()
    }

    fn divergences(&self) -> Divergences {
        self.divergences.clone()
    }

    fn misfit(&self) -> watch::Receiver<Option<Misfit>> {
        self.outlets.misfit.subscribe()
    }

    fn ticks_in(&self, due: Duration) {
        self.outlets.next_tick.is_due((self.options.now)().0 + due);
    }

    fn next(&self) -> BoxFuture<'_, Next> {
        let next = self.run(Replica::next);
        Box::pin(async move { next.await.unwrap_or(Next::NotOwner) })
    }

    fn wanted(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.outlets.demand.notified())
    }

    fn delivered(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.outlets.delivered.notified())
    }

    fn release(&self, duty: Duty) {
        self.post(move |replica| replica.release(duty));
    }

    fn waive(&self, mismatch: Mismatch, last: LogIndex) {
        self.post(move |replica| replica.waive(mismatch, last));
    }

    fn seal(&self) -> BoxFuture<'_, Result<(), MachineFault>> {
        self.run(Replica::seal)
    }

    fn needs_seed(&self) -> BoxFuture<'_, Result<bool, MachineFault>> {
        self.run(|replica| replica.needs_seed())
    }

    fn use_seed(&self, seed: u64) {
        self.post(move |replica| replica.use_seed(seed));
    }

    fn use_seed_in_patches(&self, seed: u64) {
        self.patch_seed.get_or_init(|| seed);
    }

    fn use_library(&self, library: Arc<dyn RulesLibrary>) {
        if let Some(game) = library.current().1.and_then(|game| game.downcast::<G>().ok()) {
            lock(&self.game).clone_from(&game);
            self.post(move |replica| replica.begin_with(game));
        }
        self.library.get_or_init(|| library);
    }

    fn screen(&self, state: Snapshot) -> BoxFuture<'_, Result<Option<Snapshot>, MachineFault>> {
        Box::pin(async move {
            let bytes = self.collect(state.body).await?;
            let game = self.game();
            self.in_background(move || {
                // A state with other rules is stored as it is.
                let has_other_rules = state_facts(&bytes).is_ok_and(|facts| !facts.rules.fits(&*game));
                let is_usable = has_other_rules || Region::decode(game, &bytes).is_ok();
                is_usable.then(|| Snapshot { applied: state.applied, body: Box::new(MemoryBody(bytes)) })
            })
            .await
        })
    }

    fn set_checkpoints_aside(&self, why: &str) -> Result<(), MachineFault> {
        self.checkpoints.set_aside(self.group, why).map_err(|e| self.fault(e))
    }

    fn stumble(&self) {
        self.post(Replica::stumble);
    }
}
