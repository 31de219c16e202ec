//! Planted bugs: plausible mistakes, each a line in the code, which the simulation must find.
//!
//! `planted!("vote-not-synced")` is `false`, and costs nothing, unless the feature `planted` is on. Only the simulator
//! and the Jepsen-style tests turn it on, never the released binary. The simulator runs one seed on each thread, so it
//! installs a bug for a thread. The Jepsen-style tests install one for a whole process.

/// Whether the bug of this name is planted: `false` outside the simulation.
#[macro_export]
macro_rules! planted {
    ($name:literal) => {
        $crate::planted::is_on($name)
    };
}

#[cfg(feature = "planted")]
mod installed {
    use std::cell::Cell;
    use std::sync::OnceLock;

    static PROCESS_BUG: OnceLock<String> = OnceLock::new();

    thread_local! {
        static BUG: Cell<Option<&'static str>> = const { Cell::new(None) };
        static REACHED: Cell<u64> = const { Cell::new(0) };
    }

    /// Puts one bug (or none) in force on this thread, and counts from 0 how often its place is reached.
    pub fn install(bug: Option<&'static str>) {
        BUG.set(bug);
        REACHED.set(0);
    }

    /// Puts a bug in force on all threads. Only the first call counts.
    pub fn install_in_process(bug: String) {
        let _ = PROCESS_BUG.set(bug);
    }

    /// How often the place of the bug in force was reached.
    #[must_use]
    pub fn reached() -> u64 {
        REACHED.get()
    }

    /// Called by [`crate::planted!`].
    #[must_use]
    pub fn is_on(name: &'static str) -> bool {
        let on = BUG.get() == Some(name);
        if on {
            REACHED.set(REACHED.get() + 1);
        }
        on || PROCESS_BUG.get().is_some_and(|bug| bug == name)
    }
}

#[cfg(feature = "planted")]
pub use installed::{install, install_in_process, is_on, reached};

/// Called by [`crate::planted!`]: nothing is planted in this build.
#[cfg(not(feature = "planted"))]
#[inline(always)]
#[must_use]
pub const fn is_on(_name: &'static str) -> bool {
    false
}
