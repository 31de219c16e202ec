//! One replica's state on its worker: the region, and whether this replica owns it.
//!
//! Every method is synchronous and runs as a job. Effects of an entry leave through the hub in the very job that
//! applied it, unless they are withheld, and only while this replica is owner: it leads, and has applied an entry of
//! its own term.

mod apply;
mod channels;
mod checks;
mod edges;
mod game;
mod hold;
mod land;
mod neighbours;
mod propose;
mod publish;
mod results;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use marchland_proto::cluster::{InspectCode, InspectReply};
use marchland_proto::storage::Genesis;
use marchland_raft::{Applied, Halt, MachineFault, Role};
use marchland_region_core::{
    Census, Doing, Effects, Game, LoggedGhosts, OutdatedLog, Region, RegionView, RulesId, TakenCut,
};
use marchland_types::{CharacterId, CutNumber, GroupId, LogIndex, RegionId, ReplicaId, Tick};
use tokio::sync::oneshot;

use self::checks::Checks;
use self::hold::Hold;
use crate::arrivals::Arrivals;
use crate::backlog::Backlog;
use crate::calls::Calls;
use crate::divergence::Point;
use crate::ghosts::GhostPosts;
use crate::hub::{Hub, Stamp};
use crate::misfit::Provenance;
use crate::orphans::Orphans;
use crate::outlets::{Outlets, Ownership};
use crate::port::{RegionFacts, RulesFacts, SkippedFact};
use crate::rate::TickRate;
use crate::region_time::RegionTime;
use crate::secrets::Secrets;
use crate::shares::Shares;
use crate::slot::Fence;
use crate::twin::Twin;
use crate::usage::Usage;

/// Who waits for messages to be taken is told how many were, and the newest cut.
type TellTaken = oneshot::Sender<(u64, CutNumber)>;

/// Monotonic time, and the clock of the world in milliseconds once that is known.
pub(crate) type Now = Arc<dyn Fn() -> (Duration, Option<u64>) + Send + Sync>;

/// See [`Clock::downtime_ms`](marchland_types::seam::Clock::downtime_ms).
pub(crate) type Downtime = Arc<dyn Fn() -> Option<u64> + Send + Sync>;

/// Why entries were not applied.
#[derive(Debug)]
pub(crate) enum NotApplied {
    /// The replica cannot go on.
    Fault(MachineFault),
    /// One of them, which follows this tick, cannot be applied. The state is of no use any more.
    Halt(Halt, Tick),
    /// This one carries a hash that differs. The state is intact, and has the entries before it.
    Diverged(LogIndex),
    /// One of them gives the region rules that this build does not have.
    Rules {
        /// Their version, and the hash of their content.
        rules: RulesId,
        /// Whether this build ran the region until now.
        ran: bool,
    },
    /// One of them is older than the migration of the region. The state has the entries before it.
    Outdated(OutdatedLog),
}

impl From<MachineFault> for NotApplied {
    fn from(fault: MachineFault) -> Self {
        Self::Fault(fault)
    }
}

/// What a replica is told at its beginning.
#[derive(Clone)]
pub(crate) struct ReplicaOptions {
    pub(crate) group: GroupId,
    pub(crate) region: RegionId,
    pub(crate) me: ReplicaId,
    pub(crate) genesis: Genesis,
    pub(crate) now: Now,
    pub(crate) downtime: Downtime,
    pub(crate) secrets: Secrets,
    /// Longer than this, and an entry is counted as one that took too long.
    pub(crate) step: Duration,
    /// What it shows its neighbours goes there.
    pub(crate) ghosts: GhostPosts,
    pub(crate) provenance: Provenance,
    pub(crate) checks_determinism: bool,
}

pub(crate) struct Replica<G: Game> {
    group: GroupId,
    me: ReplicaId,
    region: Region<G>,
    /// Shows the machine which game `region` has.
    game: Arc<Mutex<Arc<G>>>,
    twin: Option<Twin<G>>,
    /// Only for the planted bug `rules-switched-late`: the games for the next entries, in reverse order.
    late_games: Vec<Arc<G>>,
    genesis: Genesis,
    effects: Effects<G>,
    applied: Applied,
    now: Now,
    downtime: Downtime,
    /// Since when this owner has waited to learn the world's downtime.
    awaits_downtime_since: Option<Duration>,
    secrets: Secrets,
    role: Role,
    hub: Hub,
    backlog: Backlog,
    shares: Shares,
    calls: Calls,
    arrivals: Arrivals,
    rate: TickRate,
    results: results::Results,
    orphans: Orphans,
    checks: Checks,
    hold: Option<Hold<G>>,
    cuts: VecDeque<TakenCut<G>>,
    /// Who waits for messages to be committed: by sender, the number and whom to tell.
    deliveries: BTreeMap<GroupId, Vec<(u64, TellTaken)>>,
    outlets: Outlets,
    fence: Arc<Fence>,
    /// Where the region halted, if it did: what comes before was told before, so nothing is told until this is past.
    mute_until: Option<LogIndex>,
    step: Duration,
    ghosts: GhostPosts,
    provenance: Provenance,
    /// What was proposed as region time.
    time: RegionTime,
    /// When an edge or a group last wanted something of this owner.
    wanted_at: Option<Duration>,
    owner_since: Duration,
    ticked_at: Option<Duration>,
    /// An entry by which the region falls asleep is on its way.
    falls_asleep: bool,
    /// The entry that migrates the region is on its way. A second one would lift a barrier that came in between.
    migrates: bool,
    /// When the last tick was proposed, while it ticks at the rate of a region that is only watched.
    slow_since: Option<Duration>,
    /// The time to apply an entry, as a moving average.
    step_time: Duration,
    /// Ticks since the neighbours were last sent ghosts.
    unshown_ticks: u64,
    logged_ghosts: LoggedGhosts,
    /// The neighbours that have asked for ghosts while a tick was withheld.
    askers: std::collections::BTreeSet<u64>,
    /// When the region asked its neighbours, while it waits for them to wake.
    asked_at: Option<Duration>,
    usage: Usage,
}

impl<G: Game> Replica<G> {
    /// Before its first entry; in another one's place if the outlets are that one's.
    pub(crate) fn new(options: ReplicaOptions, game: Arc<Mutex<Arc<G>>>, outlets: Outlets) -> Self {
        let ReplicaOptions {
            group,
            region: id,
            me,
            genesis,
            now,
            downtime,
            secrets,
            step,
            ghosts,
            provenance,
            checks_determinism,
        } = options;
        let role = *outlets.roles.borrow();
        let region = Region::new(crate::machine::lock(&game).clone());
        Self {
            group,
            me,
            region,
            game,
            twin: checks_determinism.then(Twin::new),
            late_games: Vec::new(),
            genesis,
            effects: Effects::default(),
            applied: Applied::default(),
            now,
            downtime,
            awaits_downtime_since: None,
            secrets,
            role,
            hub: Hub::new(group, id),
            arrivals: outlets.arrivals.clone(),
            backlog: Backlog::with_gauge(outlets.gauge.clone()),
            shares: Shares::default(),
            calls: Calls::default(),
            rate: TickRate::default(),
            results: results::Results::default(),
            orphans: Orphans::default(),
            checks: Checks::default(),
            hold: None,
            cuts: VecDeque::new(),
            deliveries: BTreeMap::new(),
            outlets,
            fence: Arc::default(),
            mute_until: None,
            step,
            ghosts,
            provenance,
            time: RegionTime::default(),
            wanted_at: None,
            owner_since: Duration::ZERO,
            ticked_at: None,
            falls_asleep: false,
            migrates: false,
            slow_since: None,
            step_time: Duration::ZERO,
            unshown_ticks: 0,
            logged_ghosts: LoggedGhosts::default(),
            askers: Default::default(),
            asked_at: None,
            usage: Usage::default(),
        }
    }

    pub(crate) fn fence(&self) -> Arc<Fence> {
        self.fence.clone()
    }

    pub(crate) fn doing(&self) -> Arc<Doing> {
        self.region.doing()
    }

    fn is_owner(&self) -> bool {
        self.outlets.ownership.borrow().owner
    }

    fn leader(&self) -> Option<ReplicaId> {
        match self.role {
            Role::Follower { leader, .. } | Role::Learner { leader } => leader,
            Role::Leader(_) | Role::Stopped => None,
        }
    }

    fn stamp(&self) -> Stamp {
        Stamp {
            instance: self.region.world().instance().cloned(),
            tick: self.region.world().tick(),
            index: self.applied.position.map_or(LogIndex(0), |p| p.index),
            server_ms: self.time.told_ms(self.region.now_ms()),
            time_rate: self.percent(),
            next_in: self.outlets.next_tick.after((self.now)().0),
            map_epoch: self.region.world().map().0,
        }
    }

    /// Percent of the rate at which it should tick.
    fn percent(&self) -> u32 {
        let rests = self.slow_since.is_some() || self.region.asleep_until_ms().is_some();
        if rests { 100 } else { self.rate.percent((self.now)().0) }
    }

    /// A replica owns its region from the first entry of its own term that it applied until it stops leading.
    fn settle_ownership(&mut self) {
        let owner = match (self.role, self.applied.position) {
            (Role::Leader(term), Some(position)) => {
                let has_diverged = self.outlets.agreement.mismatch().is_some();
                position.term == term && !has_diverged && Some(position.index) >= self.mute_until
            }
            _ => false,
        };
        let stopped = self.role == Role::Stopped;
        let before = *self.outlets.ownership.borrow();
        if before == (Ownership { owner, stopped }) {
            return;
        }
        if before.owner && !owner {
            self.drop_hold();
            self.backlog.clear();
            self.deliveries.clear();
            self.calls.abandon();
            // Only an owner counts ticks: the last measurement would decay to nothing.
            self.rate = TickRate::default();
            self.hub.gone(self.leader());
            tracing::info!(group = %self.group, leader = ?self.leader(), "no longer owns the region");
        }
        if owner && !before.owner {
            let now = (self.now)().0;
            self.rate.restart(now);
            self.time = RegionTime::default();
            self.falls_asleep = false;
            self.migrates = false;
            self.wanted_at = None;
            self.slow_since = None;
            self.owner_since = now;
            self.orphans.clear();
            self.hold_for_take_over();
            let hidden = self.region.world().entities().filter(|view| view.is_hidden());
            self.hub.announce(self.stamp(), hidden.map(|view| (view.record(), view.cell())));
            // What waits there was posted when this replica delivered nothing: the pump saw an empty outbox.
            self.outlets.posted.send_modify(|changes| *changes += 1);
            tracing::info!(group = %self.group, tick = %self.region.world().tick(), "owns the region");
        }
        self.outlets.ownership.send_replace(Ownership { owner, stopped });
        // What came for an owner that is none any more, is answered: nobody else will look at it.
        self.look_at_arrivals();
        self.publish_facts();
    }

    fn publish_rules(&self) {
        let region = &self.region;
        if region.genesis_entry().is_none() {
            return;
        }
        let state = Some(RulesId { rules_version: region.rules_version(), content_hash: region.content_hash() });
        self.outlets.rules.send_if_modified(|known| {
            let now = RulesFacts {
                build: RulesId::of(&**region.game()),
                state,
                former: if known.state == state { known.former } else { known.state },
                build_behaviour: known.build_behaviour,
                behaviour: region.world().behaviour(),
                is_outdated: region.is_outdated(),
                awaited: region.awaited_rules(),
                ..RulesFacts::default()
            };
            let changed = *known != now;
            *known = now;
            changed
        });
    }

    fn publish_facts(&self) {
        self.publish_rules();
        let world = self.region.world();
        let counters = world.counters();
        let last_skipped = self.region.skipped().last().map(|entry| SkippedFact {
            index: LogIndex(entry.index),
            tick: Tick(entry.tick),
            reason: entry.reason.clone(),
            actor: entry.actor.clone(),
        });
        let overruns = self.outlets.facts.borrow().overruns;
        self.outlets.facts.send_replace(RegionFacts {
            panics: counters.panics,
            dead_letters: self.region.dead_letter_count(),
            skipped: counters.skipped_entries,
            last_skipped,
            overruns,
            usage: self.usage,
            kept: self.region.game().kept(world),
            failed_work: self.region.game().failed_work(world).or_else(|| world.failed_generation()),
            locked_out: world.describe_locked_out(),
            awaited_by_repair: world.awaited_by_repair(),
            tick: world.tick(),
            ticked_at: self.ticked_at,
            ticks: self.results.ticks.count(),
            ledger_wait: self.results.ledger_wait,
            low_headroom: world.low_headroom(),
            cut: world.cut_number(),
            sessions: world.attached_count() as u32,
            entities: world.entity_count() as u32,
            time_rate: self.percent(),
            owner: self.is_owner(),
            asleep: self.region.asleep_until_ms().is_some() && !self.region.is_outdated(),
            // Depends on the time, so it is added when the facts are read.
            diverged: false,
            checked: self.checks.checked,
        });
    }

    pub(crate) fn role(&mut self, role: Role) {
        self.role = role;
        if let Role::Leader(term) | Role::Follower { term, .. } = role {
            self.outlets.agreement.history().term = term;
        }
        self.outlets.roles.send_replace(role);
        self.settle_ownership();
    }

    /// Takes over a state that was restored or received.
    pub(crate) fn install(&mut self, region: Region<G>, applied: Applied) {
        let doing = self.region.doing();
        self.region = region;
        self.region.do_as(doing);
        self.note_game();
        self.applied = applied;
        // A repair keeps the cuts from before the divergence, so that `verify` can finish while repairs recur.
        if self.outlets.agreement.mismatch().is_none() {
            self.cuts.clear();
        }
        let checked = if self.cuts.is_empty() { Point::default() } else { self.checks.checked };
        self.restart_checks();
        self.vouch_for(checked);
        self.settle_ownership();
        self.publish_facts();
    }

    pub(crate) fn needs_seed(&self) -> bool {
        self.region.genesis_entry().is_none() && !self.region.world().layers().is_empty()
    }

    pub(crate) fn use_seed(&mut self, seed: u64) {
        self.genesis.seed = seed;
    }

    pub(crate) fn view(&self) -> (RegionView<G>, Applied) {
        (self.region.view(), self.applied.clone())
    }

    /// Back to before the first entry: what follows was told before, up to `halted`.
    pub(crate) fn reset(&mut self, region: Region<G>, halted: LogIndex) {
        self.mute_until = Some(halted);
        self.install(region, Applied::default());
    }

    /// A peer's state is past whatever halted this one.
    pub(crate) fn supersede(&mut self, region: Region<G>, applied: Applied) {
        self.mute_until = None;
        self.install(region, applied);
    }

    /// The state is another build's: this replica has none, and performs nothing, before it is given one that it can go
    /// on from.
    pub(crate) fn leave_off(&mut self, empty: Region<G>) {
        self.mute_until = Some(LogIndex(u64::MAX));
        self.install(empty, Applied::default());
    }

    /// An entry cannot be applied: this replica performs nothing more until it is past it.
    pub(crate) fn halt(&mut self, at: LogIndex) {
        self.mute_until = Some(at);
        self.settle_ownership();
    }

    pub(crate) fn world(&self) -> &marchland_region_core::World {
        self.region.world()
    }

    pub(crate) fn census(&self) -> Option<Census> {
        self.region.census()
    }

    pub(crate) fn record_of(&self, character: CharacterId) -> Option<bytes::Bytes> {
        self.region.record_of(character)
    }

    pub(crate) fn view_at(&self, cut: CutNumber) -> Option<RegionView<G>> {
        if cut == CutNumber(0) {
            return Some(self.region.view());
        }
        self.cuts.iter().find(|taken| taken.number == cut && self.is_final(&taken.view)).map(|taken| taken.view.clone())
    }

    pub(crate) fn inspect(&mut self, cut: CutNumber) -> InspectReply {
        let kept = self.view_at(cut).map(|view| view.inspect());
        match kept {
            Some(reply) => reply,
            None if self.cuts.iter().any(|taken| taken.number == cut) => InspectReply {
                code: InspectCode::NotReached.into(),
                reason: format!("the state of {} at cut {cut} has not been checked yet", self.group),
                ..InspectReply::default()
            },
            None if self.region.world().cut_number() < cut => InspectReply {
                code: InspectCode::NotReached.into(),
                reason: format!("{} has taken cut {}, not {cut} yet", self.group, self.region.world().cut_number()),
                ..InspectReply::default()
            },
            None => InspectReply {
                code: InspectCode::Forgotten.into(),
                reason: format!("cut {cut} is not kept any more"),
                ..InspectReply::default()
            },
        }
    }
}
