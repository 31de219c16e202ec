//! The channels between a region's replica and the rest of the node. They stay when another replica takes its place.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_raft::Role;
use marchland_region_core::HandlerTimes;
use marchland_types::Term;
use tokio::sync::{Notify, watch};

use crate::arrivals::Arrivals;
use crate::backlog::BacklogGauge;
use crate::divergence::Agreement;
use crate::ghosts::GhostsShown;
use crate::misfit::Misfit;
use crate::port::{RegionFacts, RulesFacts};

/// Whether this replica performs effects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ownership {
    /// It does.
    pub owner: bool,
    /// The group stopped on this node; it never will again.
    pub stopped: bool,
}

/// Ends of a replica's channels to the outside. Clones share them.
#[derive(Clone)]
pub(crate) struct Outlets {
    pub(crate) ownership: Arc<watch::Sender<Ownership>>,
    pub(crate) roles: Arc<watch::Sender<Role>>,
    /// Counts changes of the outbox.
    pub(crate) posted: Arc<watch::Sender<u64>>,
    pub(crate) facts: Arc<watch::Sender<RegionFacts>>,
    /// Since they were last collected. Only the owner measures.
    pub(crate) handler_times: Arc<Mutex<HandlerTimes>>,
    /// How much waits for the next tick.
    pub(crate) gauge: BacklogGauge,
    /// Where messages of edges go.
    pub(crate) arrivals: Arrivals,
    /// What neighbours show.
    pub(crate) ghosts: GhostsShown,
    /// An edge or a group wants something of a region that may be asleep.
    pub(crate) demand: Arc<Notify>,
    /// Messages of another group wait for a tick.
    pub(crate) delivered: Arc<Notify>,
    /// Whether the state is that of the other replicas.
    pub(crate) agreement: Agreement,
    /// When the next tick takes what waits for it.
    pub(crate) next_tick: NextTick,
    /// Whether recent ticks took almost no time.
    pub(crate) is_cheap: Arc<AtomicBool>,
    /// Why this build is not the region's, once that is known.
    pub(crate) misfit: Arc<watch::Sender<Option<Misfit>>>,
    /// Which rules the state has, and the build.
    pub(crate) rules: Arc<watch::Sender<RulesFacts>>,
}

/// When the next tick is due, in the node's monotonic time: the ticker says it, and the owner tells edges.
/// Clones share it.
#[derive(Clone, Default)]
pub(crate) struct NextTick(Arc<AtomicU64>);

impl NextTick {
    /// It is due then.
    pub(crate) fn is_due(&self, at: Duration) {
        self.0.store(u64::try_from(at.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// How long it is until then; `None` if that was before, and nobody has said more.
    pub(crate) fn after(&self, now: Duration) -> Option<Duration> {
        Duration::from_micros(self.0.load(Ordering::Relaxed)).checked_sub(now)
    }
}

impl Outlets {
    pub(crate) fn handler_times(&self) -> MutexGuard<'_, HandlerTimes> {
        self.handler_times.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for Outlets {
    fn default() -> Self {
        let gauge = BacklogGauge::default();
        Self {
            ownership: Arc::default(),
            roles: Arc::new(watch::Sender::new(Role::Follower { term: Term(0), leader: None })),
            posted: Arc::default(),
            facts: Arc::default(),
            handler_times: Arc::default(),
            arrivals: Arrivals::new(gauge.clone()),
            gauge,
            ghosts: GhostsShown::default(),
            demand: Arc::default(),
            delivered: Arc::default(),
            agreement: Agreement::default(),
            next_tick: NextTick::default(),
            is_cheap: Arc::default(),
            misfit: Arc::default(),
            rules: Arc::default(),
        }
    }
}
