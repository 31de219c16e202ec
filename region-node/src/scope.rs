//! Tells log subscribers and the panic hook why the current thread is running a game's rules.
//!
//! Every replica runs every tick, and runs it again after a restart. A person wants to read each message once.

use std::cell::Cell;

use marchland_region_core::{Game, HANDLER_FAILED, Region, RulesId};
use marchland_types::{GroupId, LogIndex, RegionId};

/// Why the rules are running.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RulesScope {
    /// They are not running, or they repeat an entry: on a follower, or from the log.
    #[default]
    Other,
    /// The region's owner applies a new entry. This happens at most once for each entry, in the whole cluster.
    Live(RegionId),
    /// The determinism check runs an entry on its copy of the region.
    Twin,
}

thread_local! {
    static CURRENT: Cell<RulesScope> = const { Cell::new(RulesScope::Other) };
    static ENTRY: Cell<Option<RunningEntry>> = const { Cell::new(None) };
}

impl RulesScope {
    /// The scope of the current thread.
    #[must_use]
    pub fn current() -> Self {
        CURRENT.get()
    }

    /// Runs `work` in this scope, and catches its panic.
    pub(crate) fn catch<T>(self, work: impl FnOnce() -> T) -> std::thread::Result<T> {
        let before = CURRENT.replace(self);
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(work));
        CURRENT.set(before);
        result
    }
}

/// The entry that a replica is applying, so that a log subscriber can tell where a handler has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunningEntry {
    /// The region's group.
    pub group: GroupId,
    /// The entry's position in the group's log.
    pub index: LogIndex,
    /// Those that run it.
    pub rules: RulesId,
}

impl RunningEntry {
    /// `None` if the current thread runs something else, such as a service or the trial of a publish.
    #[must_use]
    pub fn current() -> Option<Self> {
        ENTRY.get()
    }

    /// It is the current one until the result is dropped.
    pub(crate) fn enter(self) -> impl Sized {
        struct Leave;
        impl Drop for Leave {
            fn drop(&mut self) {
                ENTRY.set(None);
            }
        }
        ENTRY.set(Some(self));
        Leave
    }
}

/// Logs the panic of a handler in the entry that a region has just applied, if there was one.
pub fn log_last_panic<G: Game>(region: &mut Region<G>, group: GroupId) {
    if let Some((handler, text)) = region.take_last_panic() {
        tracing::error!(
            name: HANDLER_FAILED,
            %group, entry = %region.applied(), tick = %region.tick(), %handler, panic = text, times = 1,
            "rules panicked; the handler's work had no effect"
        );
    }
}
