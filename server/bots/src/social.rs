//! `--behaviour social`: the demo's [`Chatter`] on a bot's connection, and its part of the report.

use std::fmt;
use std::time::Duration;

use serde::Serialize;
use tokio::time::{Instant, sleep};

#[cfg(feature = "demo")]
pub(super) use frontier::social::{Chatter, Ledger};

#[cfg(not(feature = "demo"))]
pub(super) use self::absent::{Chatter, Ledger};

/// How long the last calls and whispers may take. A node may just have been killed.
const SETTLE_WITHIN: Duration = Duration::from_secs(20);

/// What social bots have found. The names are stable: scripts rely on them.
#[derive(Clone, Debug, Default, Serialize)]
pub struct SocialReport {
    /// Calls of services that were answered, whispers included.
    pub calls: u64,
    /// Whispers that were acknowledged.
    pub whispers: u64,
    /// Calls without an answer or an effect, and acknowledged whispers that never arrived.
    pub lost: u64,
    /// Calls and whispers that had an effect too many.
    pub duplicated: u64,
    /// Calls and whispers that were overtaken by later ones.
    pub reordered: u64,
    /// Calls that failed inside the server, or that its rules do not know.
    pub failed: u64,
    /// The first of them, in words.
    pub complaints: Vec<String>,
}

impl SocialReport {
    /// Ends the calls, and waits for those that are on their way.
    pub(super) async fn of(ledger: &Ledger) -> Self {
        let end = Instant::now() + SETTLE_WITHIN;
        while !ledger.settle() && Instant::now() < end {
            sleep(Duration::from_millis(50)).await;
        }
        let found = ledger.verdict();
        Self {
            calls: found.calls,
            whispers: found.whispers,
            lost: found.lost,
            duplicated: found.duplicated,
            reordered: found.reordered,
            failed: found.failed,
            complaints: found.complaints,
        }
    }

    pub(super) fn sound(&self) -> bool {
        self.calls > 0 && [self.lost, self.duplicated, self.reordered, self.failed] == [0; 4]
    }
}

impl fmt::Display for SocialReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { calls, whispers, lost, duplicated, reordered, failed, complaints } = self;
        write!(f, "{calls} calls with {whispers} whispers: {lost} lost, {duplicated} duplicated, ")?;
        write!(f, "{reordered} reordered, {failed} failed")?;
        complaints.iter().try_for_each(|complaint| write!(f, "\n  {complaint}"))
    }
}

#[cfg_attr(not(feature = "demo"), expect(unused_variables))]
pub(super) fn ledger(run: u64) -> anyhow::Result<Ledger> {
    #[cfg(not(feature = "demo"))]
    anyhow::bail!("social bots play the demo, which this server does not contain");
    #[cfg(feature = "demo")]
    Ok(Ledger::new(run))
}

/// A game's own server has no demo, so no value of these types exists there.
#[cfg(not(feature = "demo"))]
mod absent {
    #[derive(Clone)]
    pub(crate) enum Ledger {}

    impl Ledger {
        pub(crate) fn settle(&self) -> bool {
            match *self {}
        }

        pub(crate) fn verdict(&self) -> super::SocialReport {
            match *self {}
        }
    }

    pub(crate) enum Chatter {}

    impl Chatter {
        pub(crate) fn new(ledger: Ledger, _: String, _: String) -> Self {
            match ledger {}
        }

        pub(crate) fn joined(&mut self, _: u64) {}

        pub(crate) fn act(&mut self, _: impl FnOnce(u32, bytes::Bytes) -> Option<u64>) {}

        pub(crate) fn told(&mut self, _: u64, _: u32, _: &[u8]) -> bool {
            match *self {}
        }
    }
}
