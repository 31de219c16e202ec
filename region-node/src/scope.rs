//! Tells log subscribers and the panic hook why the current thread is running a game's rules.
//!
//! Every replica runs every tick, and runs it again after a restart. A person wants to read each message once.

use std::cell::Cell;

use marchland_region_core::{ApplyFault, Game, HANDLER_FAILED, Region, RulesId};
use marchland_types::{GroupId, LogIndex, RegionId, Tick};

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
    /// They have not returned from it, and the replica has stopped waiting.
    pub has_hung: bool,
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

/// Logs the last panic of a handler, and the last failed sign-in, of the entry that a region has just applied.
pub fn log_failures<G: Game>(region: &mut Region<G>, group: GroupId) {
    if let Some((handler, text)) = region.take_last_panic() {
        tracing::error!(
            name: HANDLER_FAILED,
            %group, entry = %region.applied(), tick = %region.tick(), %handler, panic = text, times = 1,
            "rules panicked; the handler's work had no effect"
        );
    }
    if let Some(detail) = region.take_last_lock_out() {
        tracing::warn!(name: HANDLER_FAILED, %group, "{}", lock_out_text(&detail));
    }
}

/// How the log has a failed sign-in. It leaves out the number of other characters, which is no part of the mistake.
#[must_use]
pub fn lock_out_text(detail: &str) -> String {
    format!("a sign-in failed: {}", detail.split_once(';').map_or(detail, |(last, _)| last))
}

/// How the log has a halt.
#[must_use]
pub fn halt_text(reason: &str) -> String {
    format!("a region has halted: {reason}")
}

pub(crate) fn log_halt(group: GroupId, reason: &str) {
    tracing::warn!(name: HANDLER_FAILED, %group, "{}", halt_text(reason));
}

/// Logs that a region halts, after a fault or a panic outside its handlers. Returns the reason, and the last tick.
pub fn report_halt<G: Game>(
    region: &mut Region<G>,
    group: GroupId,
    cause: std::thread::Result<ApplyFault>,
) -> (String, Tick) {
    let cause = match cause {
        Ok(fault) => region.take_last_panic().map_or_else(|| fault.to_string(), |(_, text)| format!("{fault}: {text}")),
        Err(panic) => {
            let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(|it| &**it));
            format!("panicked: {}", text.unwrap_or("no text"))
        }
    };
    let begun_after = region.doing().entry().map(|(_, tick)| tick);
    let tick = begun_after.map_or_else(|| region.tick(), Tick::next);
    let reason = format!("tick {tick}: {cause}");
    log_halt(group, &reason);
    (reason, begun_after.unwrap_or(tick))
}
