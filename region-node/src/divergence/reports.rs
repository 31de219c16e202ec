//! The divergences that a node has seen or been told of, and that no operator has acknowledged yet.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use marchland_proto::cluster::DivergenceReport;
use marchland_types::GroupId;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::machine::lock;

/// One for each region, but a status reply must stay small.
const REPORTS_MAX: usize = 256;
/// One loss can stop a repair and then a takeover, on different nodes. A later loss needs its own decision.
const ACCEPTED_FOR: Duration = Duration::from_secs(30);

/// Shared by all regions of a node, because they all run the same rules. Cheap to clone.
#[derive(Clone, Default)]
pub struct Divergences {
    reports: watch::Sender<Vec<DivergenceReport>>,
    halts: Arc<Mutex<Halts>>,
}

/// By group. A restart finds them again, so they are not stored.
#[derive(Default)]
struct Halts {
    waiting: BTreeMap<u64, DivergenceReport>,
    accepted_until: BTreeMap<u64, Instant>,
}

/// A replica's wish to go on without a state that players may have seen. Dropping it ends the halt.
pub(super) struct Loss {
    report: DivergenceReport,
    halts: Arc<Mutex<Halts>>,
}

impl Loss {
    /// Whether an operator has accepted it. Until then, the region is reported as halted.
    pub(super) fn is_accepted(&self) -> bool {
        let DivergenceReport { group, tick, .. } = self.report;
        let mut halts = lock(&self.halts);
        if halts.accepted_until.get(&group).is_some_and(|until| Instant::now() < *until) {
            halts.waiting.remove(&group);
            return true;
        }
        if halts.waiting.insert(group, self.report.clone()).is_none() {
            tracing::error!(
                group = %GroupId(group), tick,
                "region halted: no replica has the state that players saw; see `marchland admin health`"
            );
        }
        false
    }
}

impl Drop for Loss {
    fn drop(&mut self) {
        lock(&self.halts).waiting.remove(&self.report.group);
    }
}

impl Divergences {
    /// Adds a report, or counts it towards an earlier one of its region and executable. Returns whether it is new.
    pub fn record(&self, report: DivergenceReport) -> bool {
        let mut is_new = false;
        self.reports.send_modify(|reports| match reports.iter_mut().find(|known| is_same(known, &report)) {
            Some(known) => {
                known.times += report.times;
                known.may_have_undone |= report.may_have_undone;
                if known.components.is_empty() {
                    known.components = report.components;
                }
            }
            None => {
                is_new = true;
                if reports.len() == REPORTS_MAX {
                    let harmless = reports.iter().position(|known| !known.may_have_undone);
                    reports.remove(harmless.unwrap_or(0));
                }
                reports.push(report);
            }
        });
        is_new
    }

    /// Removes the reports that an operator has seen. One that has become worse since then stays.
    pub fn acknowledge(&self, seen: &[DivergenceReport]) {
        let covers = |seen: &DivergenceReport, known: &DivergenceReport| {
            is_same(seen, known) && seen.tick == known.tick && (seen.may_have_undone || !known.may_have_undone)
        };
        self.reports.send_modify(|reports| reports.retain(|known| !seen.iter().any(|seen| covers(seen, known))));
    }

    pub(super) fn loss(&self, report: DivergenceReport) -> Loss {
        Loss { report: DivergenceReport { is_halted: true, ..report }, halts: self.halts.clone() }
    }

    /// Lets the regions of these reports go on without the state for which they have halted.
    pub fn accept_loss(&self, seen: &[DivergenceReport]) {
        let (accepted_until, now) = (&mut lock(&self.halts).accepted_until, Instant::now());
        accepted_until.retain(|_, until| *until > now);
        accepted_until.extend(seen.iter().map(|report| (report.group, now + ACCEPTED_FOR)));
    }

    /// The reports, oldest first, and then the regions that have halted.
    #[must_use]
    pub fn all(&self) -> Vec<DivergenceReport> {
        let mut all = self.reports.borrow().clone();
        all.extend(lock(&self.halts).waiting.values().take(REPORTS_MAX).cloned());
        all
    }

    /// The reports, as they change.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Vec<DivergenceReport>> {
        self.reports.subscribe()
    }

    /// Whether two nodes that both ran this executable have diverged.
    pub(crate) fn cast_doubt_on(&self, executable: u32) -> bool {
        self.reports.borrow().iter().any(|it| it.executable == executable && it.other_executable == executable)
    }
}

/// Whether two reports have the same region, node and likely cause.
fn is_same(a: &DivergenceReport, b: &DivergenceReport) -> bool {
    a.group == b.group && a.node == b.node && a.executable == b.executable && a.other_executable == b.other_executable
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(tick: u64, other_executable: u32) -> DivergenceReport {
        DivergenceReport { group: 1, tick, executable: 7, other_executable, times: 1, ..DivergenceReport::default() }
    }

    #[test]
    fn repeats_are_counted_and_only_equal_executables_cast_doubt() {
        let divergences = Divergences::default();
        assert!(divergences.record(report(5, 8)) && !divergences.record(report(6, 8)));
        assert_eq!(divergences.all(), [DivergenceReport { times: 2, ..report(5, 8) }]);
        assert!(!divergences.cast_doubt_on(7));
        assert!(divergences.record(report(9, 7)));
        assert!(divergences.cast_doubt_on(7) && !divergences.cast_doubt_on(8));
    }

    #[tokio::test(start_paused = true)]
    async fn a_halt_outlasts_an_acknowledgement_and_an_acceptance_expires() {
        let divergences = Divergences::default();
        let loss = divergences.loss(report(5, 7));
        assert!(divergences.all().is_empty() && !loss.is_accepted());
        divergences.acknowledge(&divergences.all());
        assert_eq!(divergences.all(), [DivergenceReport { is_halted: true, ..report(5, 7) }]);
        divergences.accept_loss(&divergences.all());
        assert!(loss.is_accepted() && divergences.all().is_empty());
        tokio::time::advance(ACCEPTED_FOR).await;
        assert!(!loss.is_accepted());
        drop(loss);
        assert_eq!(divergences.all(), []);
    }

    #[test]
    fn an_acknowledgement_covers_only_what_the_operator_saw() {
        let divergences = Divergences::default();
        divergences.record(report(5, 7));
        let seen = divergences.all();
        divergences.record(DivergenceReport { may_have_undone: true, ..report(6, 7) });
        divergences.record(report(7, 8));
        divergences.acknowledge(&seen);
        assert_eq!(divergences.all().len(), 2);
        divergences.acknowledge(&divergences.all());
        assert_eq!(divergences.all(), []);
    }
}
