//! Handles states that were written under other rules than this build's.
//!
//! Such a state is stored exactly as received. If this build re-encoded it, the build with the matching rules might be
//! unable to read it. It is loaded only when the region waits for this build, and only after a trial on a copy.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::patch::PatchItem;
use marchland_raft::{Applied, BoxFuture, Entry, Fit, Machine as _, MachineFault, Payload, PersistError, Snapshot};
use marchland_region_core::{Game, Region, RulesId, StateFacts, Untaken, order_rules, preview_rules};
use marchland_storage::disk::Disk;
use marchland_types::point;
use tokio::sync::oneshot;

use super::checkpoint::{About, CHECKPOINT_FORMAT, write};
use super::{MemoryBody, RegionMachine, lock};
use crate::executor::Executor;
use crate::misfit::Misfit;
use crate::port::RulesFacts;

/// How long rules may take to take over a copy. The region stands still meanwhile.
const TRY_WITHIN: Duration = Duration::from_secs(4);
/// They get a further second for each part of this size, because a migration reads every value.
const TRIED_BYTES_PER_SECOND: usize = 512 << 10;

impl<G: Game, D: Disk, X: Executor> RegionMachine<G, D, X> {
    pub(super) fn fit_of_rules(&self) -> Fit {
        let rules = self.outlets.rules.borrow();
        let fits = rules.state.is_some_and(|state| state.fits(&*self.game()));
        match (rules.waits, &rules.refused) {
            (true, Some(_)) => Fit::Refuses,
            (true, None) => Fit::Waits,
            (false, _) if rules.awaited == Some(rules.build) && !fits => Fit::Awaited,
            (false, _) => Fit::Fits,
        }
    }

    /// Whether the state has other rules than this build.
    pub(super) fn is_strange(&self) -> bool {
        self.fit_of_rules() != Fit::Fits
    }

    /// Nothing can be done with a region that has these rules.
    pub(super) fn is_misfit(&self, rules: RulesId) -> MachineFault {
        let found = RulesId::of(&*self.game()).into();
        self.outlets.misfits(self.group, Misfit::Rules { wanted: rules.into(), found })
    }

    /// The state has these rules: the replica has none from here on, and waits for one that this build can go on from.
    /// `durable` is what the newest checkpoint holds.
    pub(super) async fn leave_off(
        &self,
        rules: RulesId,
        durable: Applied,
        refused: Option<String>,
    ) -> Result<(), MachineFault> {
        tracing::warn!(
            group = %self.group, state = %rules, build = %RulesId::of(&*self.game()), refused,
            "the region's rules differ from this build's; the replica waits until the region is upgraded to them"
        );
        self.drop_state(rules, durable, refused).await
    }

    /// [`Self::leave_off`] without its warning.
    pub(super) async fn drop_state(
        &self,
        rules: RulesId,
        durable: Applied,
        refused: Option<String>,
    ) -> Result<(), MachineFault> {
        *lock(&self.whole) = durable.position.is_some().then(|| durable.clone());
        *lock(&self.durable) = durable;
        *lock(&self.halted) = None;
        point!("rules.left_off");
        let empty = Region::new(self.game());
        self.run(move |replica| replica.leave_off(empty)).await?;
        self.outlets.rules.send_modify(|known| {
            let outgrown = known.outgrown || known.state.is_some_and(|state| state.fits(&*self.game()));
            *known = RulesFacts {
                build: known.build,
                build_behaviour: known.build_behaviour,
                behaviour: 0,
                is_outdated: false,
                state: Some(rules),
                former: None,
                awaited: None,
                waits: true,
                complete: true,
                outgrown,
                refused,
            };
        });
        Ok(())
    }

    /// Something was committed that is not in the newest checkpoint, and that only the rules of the region can apply.
    pub(super) fn lacks_something(&self) {
        *lock(&self.whole) = None;
        self.outlets.rules.send_if_modified(|rules| std::mem::take(&mut rules.complete));
    }

    /// What a replica does that waits: it looks for the entry from which on the region waits for this build's rules. If
    /// nothing came between its newest checkpoint and that entry, no build with the old rules is needed, and it goes on
    /// from there.
    pub(super) async fn look_for_rules(&self, entries: Vec<Entry>) -> Result<Vec<Bytes>, MachineFault> {
        let waits = || Err(self.fault("the region's rules differ from this build's"));
        let Some(mut whole) = lock(&self.whole).clone() else { return waits() };
        let awaited = order_rules(RulesId::of(&*self.game()), false);
        for (at, entry) in entries.iter().enumerate() {
            match &entry.payload {
                Payload::Blank => {}
                Payload::Membership(membership) => whole.membership.clone_from(membership),
                Payload::Command(command) if *command == awaited => {
                    self.take_stored(whole).await?;
                    let rest = self.apply(entries[at..].to_vec()).await?;
                    return Ok([vec![Bytes::new(); at], rest].concat());
                }
                Payload::Command(_) => {
                    self.lacks_something();
                    return waits();
                }
            }
            whole.position = Some(entry.position);
        }
        *lock(&self.whole) = Some(whole);
        waits()
    }

    /// Loads the newest checkpoint, whose region has other rules and is about to wait for this build's.
    async fn take_stored(&self, applied: Applied) -> Result<(), MachineFault> {
        self.lacks_something();
        let bytes = self.collect(self.as_it_came()?.body).await?;
        if let Err(reason) = self.tries(bytes.clone()).await {
            self.outlets.rules.send_modify(|rules| rules.refused = Some(reason.clone()));
            return Err(self.fault(reason));
        }
        let game = self.game();
        let region = self.decode(&bytes, move |bytes| Region::decode_to_upgrade(game, bytes)).await?;
        let region = region.map_err(|error| self.fault(error))?;
        self.run(move |replica| replica.supersede(region, applied)).await
    }

    /// Takes a state with other rules. It is loaded if it waits for this build's, and these can take it over.
    pub(super) async fn install_strange(
        &self,
        bytes: Bytes,
        facts: StateFacts,
        applied: Applied,
    ) -> Result<(), MachineFault> {
        self.write_at_last(|| self.write_as_it_came(bytes.clone(), facts, applied.clone())).await?;
        point!("rules.state_stored");
        let own = RulesId::of(&*self.game());
        if facts.awaited != Some(own) {
            return self.leave_off(facts.rules, applied, None).await;
        }
        if let Err(reason) = self.tries(bytes.clone()).await {
            return self.leave_off(facts.rules, applied, Some(reason)).await;
        }
        let game = self.game();
        let region = self.decode(&bytes, move |bytes| Region::decode(game, bytes)).await?;
        let region = region.map_err(|error| self.fault(error))?;
        *lock(&self.halted) = None;
        self.run(move |replica| replica.supersede(region, applied)).await
    }

    /// The same with the newest checkpoint.
    pub(super) async fn tries_stored(&self) -> Result<Result<(), String>, MachineFault> {
        let stored = self.as_it_came()?;
        Ok(self.tries(self.collect(stored.body).await?).await.map(drop))
    }

    /// Tries this build's rules on a copy.
    pub(super) fn tries(&self, bytes: Bytes) -> BoxFuture<'static, Result<Vec<PatchItem>, String>> {
        let game = self.game();
        self.run_trial(bytes.len(), move || preview_rules(&game, &bytes))
    }

    /// All trials share one worker, so a trial that has timed out must not occupy it.
    pub(super) fn run_trial(
        &self,
        state_bytes: usize,
        trial: impl FnOnce() -> Result<Vec<PatchItem>, Untaken> + Send + 'static,
    ) -> BoxFuture<'static, Result<Vec<PatchItem>, String>> {
        let within = TRY_WITHIN + Duration::from_secs((state_bytes / TRIED_BYTES_PER_SECOND) as u64);
        let (done, result) = oneshot::channel();
        let is_running = Arc::new(Mutex::new(false));
        let job = {
            let is_running = is_running.clone();
            move || {
                if done.is_closed() {
                    return;
                }
                *lock(&is_running) = true;
                let tried = trial().map_err(|untaken| untaken.0);
                *lock(&is_running) = false;
                // The caller may have given up.
                let _ = done.send(tried);
            }
        };
        let submitted = self.executor.submit_trial(self.group, Box::new(job));
        let executor = self.executor.clone();
        Box::pin(async move {
            submitted.map_err(|error| error.to_string())?;
            if let Ok(tried) = tokio::time::timeout(within, result).await {
                return tried.unwrap_or_else(|_| Err("the new rules crashed their trial thread".into()));
            }
            // The lock keeps the worker from starting another job, which would be abandoned instead.
            let is_running = lock(&is_running);
            if *is_running {
                executor.abandon_trial();
            }
            Err(format!("the trial of the new rules did not finish within {} s", within.as_secs()))
        })
    }

    fn write_as_it_came(
        &self,
        bytes: Bytes,
        facts: StateFacts,
        applied: Applied,
    ) -> BoxFuture<'static, Result<Applied, PersistError>> {
        let (done, result) = oneshot::channel();
        let (checkpoints, group, build, durable) =
            (self.checkpoints.clone(), self.group, self.build.clone(), self.durable.clone());
        let submitted = self.executor.submit_background(
            self.group,
            Box::new(move || {
                let about = About {
                    format: CHECKPOINT_FORMAT,
                    tick: facts.tick,
                    state_hash: facts.state_hash,
                    rules: facts.rules,
                    build,
                };
                let written = write(&checkpoints, group, about, bytes, &applied).map(|()| applied);
                if let Ok(applied) = &written {
                    lock(&durable).clone_from(applied);
                }
                let _ = done.send(written);
            }),
        );
        Box::pin(async move {
            submitted.map_err(|e| MachineFault { group, reason: e.to_string() })?;
            result.await.map_err(|_| MachineFault { group, reason: "writing a checkpoint panicked".into() })?
        })
    }

    /// The newest checkpoint, for another replica. Empty if there is none that can be read.
    pub(super) fn as_it_came(&self) -> Result<Snapshot, MachineFault> {
        let nothing = || Snapshot { applied: Applied::default(), body: Box::new(MemoryBody(Bytes::new())) };
        let newest = self.checkpoints.latest(self.group).and_then(|found| {
            let Some(reader) = found else { return Ok(None) };
            let header = reader.header().clone();
            Ok(Some((header, reader.body()?.concat())))
        });
        match newest {
            Ok(Some((header, body))) => {
                let applied = Applied { position: Some(header.position), membership: header.membership };
                Ok(Snapshot { applied, body: Box::new(MemoryBody(body.into())) })
            }
            Ok(None) => Ok(nothing()),
            Err(error) => {
                tracing::warn!(group = %self.group, %error, "cannot send the newest checkpoint to a peer");
                Ok(nothing())
            }
        }
    }
}
