//! Findings about the processes that call the nodes and cannot be asked themselves: edges and operators' tools.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland_types::NodeId;

use super::facts::{NodeFacts, ReportedEdge};
use super::judge::view_cuts;
use super::{CERTIFICATE_SOON, Finding, REACHED_WITHIN, judge_node};

/// Nothing says that an edge was retired, so its silence is a finding for this long, and then a notice.
const EDGE_MISSED_FOR: Duration = Duration::from_hours(1);

/// Findings and notices, each with the edge that it is about.
#[derive(Default)]
pub(super) struct Callers {
    pub(super) findings: Vec<(Option<NodeId>, Finding)>,
    pub(super) notices: Vec<(Option<NodeId>, Finding)>,
}

impl Callers {
    /// `own_expiry` is that of the asker's certificate, since 1970.
    pub(super) fn of(facts: &[&NodeFacts], own_expiry: Option<Duration>) -> Self {
        let mut all = Self::default();
        all.add_edges(facts);
        let Some(now_ms) = facts.iter().find_map(|node| node.wall_ms) else { return all };
        let finding = |holder, ends_ms: u64| {
            let in_ms = ends_ms.checked_sub(now_ms).filter(|ms| Duration::from_millis(*ms) < CERTIFICATE_SOON)?;
            Some((None, Finding::OperatorCertificateEnds { holder, in_ms }))
        };
        let own_ms = own_expiry.map(|expiry| expiry.as_millis() as u64);
        all.findings.extend(own_ms.and_then(|ends_ms| finding(None, ends_ms)));
        // A node that has not been called since a renewal still knows the old certificate.
        let mut newest = BTreeMap::new();
        for seen in facts.iter().flat_map(|node| &node.operators) {
            newest.entry(&seen.holder).and_modify(|ms| *ms = seen.ends_ms.max(*ms)).or_insert(seen.ends_ms);
        }
        // A colleague's certificate may be short-lived on purpose.
        all.notices.extend(newest.into_iter().filter_map(|(holder, ends_ms)| finding(Some(holder.clone()), ends_ms)));
        all
    }

    fn add_edges(&mut self, facts: &[&NodeFacts]) {
        let mut reports = Vec::from_iter(facts.iter().flat_map(|node| &node.edges));
        reports.sort_by_key(|report| report.ago);
        let mut runs = BTreeSet::new();
        reports.retain(|report| runs.insert(report.run) && facts.iter().all(|asked| asked.node != report.facts.node));
        let (live, gone): (Vec<&ReportedEdge>, _) =
            reports.into_iter().partition(|report| !report.is_last && report.ago <= REACHED_WITHIN);
        // Pods share a node number, and one of them is enough.
        let mut covered = BTreeSet::new();
        for ReportedEdge { facts, .. } in live {
            covered.insert(facts.node);
            self.findings.extend(judge_node(facts).into_iter().map(|finding| (Some(facts.node), finding)));
            self.notices.extend(view_cuts(facts).map(|notice| (None, notice)));
        }
        for ReportedEdge { facts, ago, is_last, .. } in gone.into_iter().filter(|it| covered.insert(it.facts.node)) {
            let list = if *is_last || *ago > EDGE_MISSED_FOR { &mut self.notices } else { &mut self.findings };
            list.push((Some(facts.node), Finding::EdgeGone { for_ms: ago.as_millis() as u64, stopped: *is_last }));
        }
    }
}
