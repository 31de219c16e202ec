//! Every node follows the directory's last publication, and gives it to the regions that it leads.
//!
//! Nothing here remembers a publish, so neither a crash nor an interrupted command can leave a region behind.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::{StreamExt, stream};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateRequest, TroubleKind};
use marchland_proto::storage::{Cut, DirectoryOperations, RegionEntry, region_entry};
use marchland_raft::{Group, ProposeError, Role};
use marchland_region::{RegionPort, RulesLibrary};
use marchland_region_core::{ENTRY_FORMAT, RulesId, order_rules, skip_entry};
use marchland_router::ReadError;
use marchland_router_core::operation::running_publish;
use marchland_types::{GroupId, point};
use prost::Message;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::{Operate, Operations};
use crate::game::loaded::Loaded;
use crate::seams::Seams;

/// Each switch decodes its region's state twice, and more of them would lengthen each other's pauses.
const BUSY_AT_ONCE: usize = 2;
/// The switch of a small region without players mostly waits for its group to wake and to commit.
const QUIET_AT_ONCE: usize = 64;
const QUIET_ENTITIES_MAX: u32 = 500;
const LOOK_EVERY: Duration = Duration::from_secs(1);
const LOOK_WHILE_BEHIND_EVERY: Duration = Duration::from_millis(100);
/// A region's owner lifts a barrier after 5 s at the latest.
const SWITCHED_WITHIN: Duration = Duration::from_secs(10);
/// The state that made the rules fail may have changed by then.
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(30);
/// Of a reason in an operation's note.
const REASON_MAX_BYTES: usize = 600;

/// The regions that the published rules could not take over here.
#[derive(Default)]
pub(crate) struct Refusals(Mutex<BTreeMap<GroupId, Refusal>>);

#[derive(Clone)]
struct Refusal {
    rules: RulesId,
    reason: String,
    at: Instant,
}

impl Refusals {
    fn all(&self) -> MutexGuard<'_, BTreeMap<GroupId, Refusal>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn of(&self, region: GroupId, rules: RulesId) -> Option<Refusal> {
        self.all().get(&region).filter(|refusal| refusal.rules == rules).cloned()
    }

    fn add(&self, region: GroupId, rules: RulesId, mut reason: String) {
        reason.truncate(reason.floor_char_boundary(REASON_MAX_BYTES));
        self.all().insert(region, Refusal { rules, reason, at: Instant::now() });
    }
}

fn id_of(loaded: &Loaded) -> RulesId {
    RulesId::from((loaded.version.rules_version, loaded.version.content_hash))
}

fn is_quiet(region: &dyn RegionPort) -> bool {
    let facts = region.facts();
    facts.sessions == 0 && facts.entities <= QUIET_ENTITIES_MAX
}

fn is_behind(region: &dyn RegionPort, target: &Loaded) -> bool {
    let rules = region.rules().borrow().clone();
    !rules.waits && rules.state.is_some_and(|state| !target.rules.fit(state.rules_version, state.content_hash))
}

impl<S: Seams> Operations<S> {
    /// Why the current rules could not take over a region. Empty if they have not failed.
    pub(super) fn refusal_of(&self, region: GroupId) -> String {
        self.refusals.of(region, id_of(&self.library.current())).map(|refusal| refusal.reason).unwrap_or_default()
    }

    /// Runs before any region is opened.
    pub(crate) async fn open_library(&self) {
        // `follow_publications` tries again, and logs a failure.
        drop(self.follow_directory().await);
    }

    async fn follow_directory(&self) -> Result<(), String> {
        let all = self.directory.view().publications().await.map_err(|why| why.to_string())?;
        let versions = all.into_iter().filter_map(|publication| publication.version).collect();
        self.library.follow_directory(versions).await.map_err(|why| why.to_string())
    }

    /// Runs until it is dropped.
    pub(crate) async fn follow_publications(self: Arc<Self>, mut changed: watch::Receiver<()>) {
        let mut last_error = None;
        let mut saved = 0;
        loop {
            let error = self.follow_directory().await.err();
            if error != last_error
                && let Some(error) = error.as_ref()
            {
                tracing::error!(error, "cannot load the published rules");
            }
            let trouble = error.as_ref().map(|error| format!("the node cannot load the published rules: {error}"));
            self.services.set_trouble(TroubleKind::OldRules, "node", trouble);
            last_error = error;
            self.save_publications(&mut saved).await;
            tokio::select! {
                biased;
                Ok(()) = changed.changed() => {}
                () = sleep(LOOK_EVERY), if last_error.is_some() => {}
                else => return,
            }
        }
    }

    /// For a server that cannot load published rules. Without this, its replicas would silently wait for an upgrade.
    pub(crate) async fn report_published_rules(self: Arc<Self>, mut changed: watch::Receiver<()>) {
        loop {
            let last = self.directory.view().publications().await.ok().and_then(|mut all| all.pop()?.version);
            let published = last.map(|it| RulesId::from((it.rules_version, it.content_hash)));
            let foreign = published.filter(|it| !self.rules().fit(it.rules_version, it.content_hash));
            // An upgrade may have replaced them since.
            let is_in_force = foreign.is_some() && self.rules_in_force().await == foreign;
            let trouble = "the world runs published rules, which this node cannot load: for a game in GDScript, set \
                           `published = true` in [world] and restart it";
            self.services.set_trouble(TroubleKind::OldRules, "node", is_in_force.then(|| trouble.into()));
            tokio::select! {
                biased;
                Ok(()) = changed.changed() => {}
                () = sleep(LOOK_EVERY), if foreign.is_some() => {}
                else => return,
            }
        }
    }

    async fn rules_in_force(&self) -> Option<RulesId> {
        let rules = self.report(self.map().await.ok()?.entrance().region.0, false).await.rules?;
        Some(RulesId::from((rules.rules_version, rules.content_hash)))
    }

    /// A node that has lost its folder `rules` reads the stored directory, before it can replay that group's log.
    async fn save_publications(&self, saved: &mut u64) {
        let published = self.directory.view().operations().await.map_or(*saved, |all| all.published);
        if published != *saved
            && matches!(timeout(SWITCHED_WITHIN, self.directory.group().persist_now()).await, Ok(Ok(_)))
        {
            *saved = published;
        }
    }

    /// Runs until it is dropped.
    pub(crate) async fn switch_regions(self: Arc<Self>) {
        let (mut current, mut saved) = (self.library.watch(), BTreeMap::new());
        loop {
            let target = current.borrow_and_update().clone();
            let mut behind = self.regions.regions();
            behind.retain(|region| is_behind(&**region, &target) && self.library.has_published());
            let pause = if behind.is_empty() { LOOK_EVERY } else { LOOK_WHILE_BEHIND_EVERY };
            self.report_refusals(&behind, &target);
            if let Err(error) = self.switch_led(behind, &target).await {
                tracing::warn!(%error, "cannot read the publications");
            }
            self.save_switched(&mut saved).await;
            tokio::select! {
                biased;
                Ok(()) = current.changed() => self.regions.regions().iter().for_each(|region| region.refresh_rules()),
                () = self.raft.pause(pause) => {}
            }
        }
    }

    /// The command may be gone, so `health` reports the regions that have kept their rules.
    fn report_refusals(&self, behind: &[Arc<dyn RegionPort>], target: &Loaded) {
        let owned = behind.iter().filter(|region| region.facts().owner).map(|region| region.group());
        let mut refused = owned.filter_map(|group| Some((group, self.refusals.of(group, id_of(target))?.reason)));
        let trouble = refused.next().map(|(group, reason)| match refused.count() {
            0 => format!("{group} has kept its rules: {reason}"),
            others => format!("{group} and {others} more have kept their rules: {reason}"),
        });
        self.services.set_trouble(TroubleKind::OldRules, "regions", trouble);
    }

    /// Writes a checkpoint of each region that has switched, so that a restart does not need its former rules.
    async fn save_switched(&self, saved: &mut BTreeMap<GroupId, RulesId>) {
        for region in self.regions.regions() {
            let Some(rules) = region.rules().borrow().state else { continue };
            if *saved.entry(region.group()).or_insert(rules) != rules
                && let Some(group) = self.raft.group(region.group()).filter(|it| it.status().halted.is_none())
                && matches!(timeout(SWITCHED_WITHIN, group.persist_now()).await, Ok(Ok(_)))
            {
                saved.insert(region.group(), rules);
            }
        }
    }

    async fn switch_led(&self, behind: Vec<Arc<dyn RegionPort>>, target: &Arc<Loaded>) -> Result<(), ReadError> {
        let is_due = |id| self.refusals.of(id, id_of(target)).is_none_or(|it| it.at.elapsed() > TRY_AGAIN_AFTER);
        let led = behind.into_iter().filter(|region| is_due(region.group())).filter_map(|region| {
            let group = self.raft.group(region.group()).filter(|it| matches!(it.status().role, Role::Leader(_)))?;
            Some((group, region))
        });
        let led = Vec::from_iter(led);
        // A node that has missed a publish would otherwise give its regions the rules before it.
        if led.is_empty() || !self.catch_up().await {
            return Ok(());
        }
        let view = self.directory.view();
        let (all, last) = (view.operations().await?, view.publications().await?.pop().unwrap_or_default());
        if !last.version.is_some_and(|version| target.has_rules_of(version)) {
            return Ok(());
        }
        // Services go first, so that they can take whatever the new rules send.
        if all.services.is_none() && target.service_setup().groups > 0 {
            self.answer(OperateRequest { what: Some(What::Services(target.service_setup())) }).await;
            return Ok(());
        }
        let cut = view.records().counters().await?.cut;
        let (all, actor) = (&all, last.actor.as_str());
        let switch = |(group, region): (Group, Arc<dyn RegionPort>)| async move {
            if Arc::ptr_eq(&self.library.current(), target)
                && let Err(error) = self.switch(&group, &*region, target, (all, actor, cut)).await
            {
                tracing::debug!(group = %group.id(), %error, "the region has not switched yet");
            }
        };
        let (quiet, busy): (Vec<_>, Vec<_>) = led.into_iter().partition(|(_, region)| is_quiet(&**region));
        stream::iter(busy).for_each_concurrent(BUSY_AT_ONCE, switch).await;
        stream::iter(quiet).for_each_concurrent(QUIET_AT_ONCE, switch).await;
        Ok(())
    }

    async fn switch(
        &self,
        group: &Group,
        region: &dyn RegionPort,
        target: &Loaded,
        (all, actor, cut): (&DirectoryOperations, &str, u64),
    ) -> Result<(), ProposeError> {
        let (id, wanted, mut rules) = (group.id(), id_of(target), region.rules());
        let barrier = order_rules(wanted, false).into();
        if let Some(halt) = group.status().halted {
            // Another replica may have applied an entry that is only slow. That gets more time instead.
            let may_skip = running_publish(all).is_some_and(|(_, publish)| publish.skips_halts);
            if may_skip && region.failed_entry() == Some(halt.index) {
                let skip = skip_entry(halt.index, "other rules were published", actor).into();
                group.skip_after(Some(barrier), halt.index, skip).await?;
            }
            return Ok(());
        }
        if !region.facts().owner || rules.borrow().awaited.is_some() || !is_behind(region, target) {
            return Ok(());
        }
        // Another attempt pauses the players only if it is likely to succeed.
        if self.refusals.of(id, wanted).is_some()
            && let Some(Err(reason)) = region.try_published(wanted).await
        {
            self.refusals.add(id, wanted, reason);
            return Ok(());
        }
        self.refusals.all().remove(&id);
        // A backup whose directory lacks the new files must not have a region that needs them.
        if region.facts().cut.0 < cut {
            let body = region_entry::Body::Cut(Cut { number: cut, now_ms: 0 });
            group.propose(RegionEntry { format: ENTRY_FORMAT, body: Some(body) }.encode_to_vec().into()).await?;
        }
        point!("rules.ordered");
        group.propose(barrier).await?;
        let has_resumed = timeout(SWITCHED_WITHIN, rules.wait_for(|rules| rules.awaited.is_none())).await.is_ok();
        if has_resumed && let Some(Err(reason)) = region.try_published(wanted).await {
            self.refusals.add(id, wanted, reason);
        }
        Ok(())
    }
}
