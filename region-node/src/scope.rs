//! Tells log subscribers and the panic hook why the current thread is running a game's rules.
//!
//! Every replica runs every tick, and runs it again after a restart. A person wants to read each message once.

use std::cell::Cell;

use marchland_types::RegionId;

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
