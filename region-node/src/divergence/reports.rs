//! The divergences that a node has seen or been told of, and that no operator has acknowledged yet.

use marchland_proto::cluster::DivergenceReport;
use tokio::sync::watch;

/// One for each region, but a status reply must stay small.
const REPORTS_MAX: usize = 256;

/// Shared by all regions of a node, because they all run the same rules. Cheap to clone.
#[derive(Clone, Default)]
pub struct Divergences(watch::Sender<Vec<DivergenceReport>>);

impl Divergences {
    /// Adds a report, or counts it towards an earlier one of its region and executable. Returns whether it is new.
    pub fn record(&self, report: DivergenceReport) -> bool {
        let mut is_new = false;
        self.0.send_modify(|reports| match reports.iter_mut().find(|known| is_same(known, &report)) {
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
        self.0.send_modify(|reports| reports.retain(|known| !seen.iter().any(|seen| covers(seen, known))));
    }

    /// Oldest first.
    #[must_use]
    pub fn all(&self) -> Vec<DivergenceReport> {
        self.0.borrow().clone()
    }

    /// The same, as it changes.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Vec<DivergenceReport>> {
        self.0.subscribe()
    }

    /// Whether two nodes that both ran this executable have diverged.
    pub(crate) fn cast_doubt_on(&self, executable: u32) -> bool {
        self.0.borrow().iter().any(|it| it.executable == executable && it.other_executable == executable)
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
