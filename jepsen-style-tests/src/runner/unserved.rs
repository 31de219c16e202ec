//! Fails a chaos test if a player goes unserved for [`UNSERVED_MAX`] while `admin health` says `well`.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ops::Range;
use std::time::Duration;

use marchland_proto::codes::CONGESTED_REASON;
use marchland_server::drill::history::{Op, Outcome, Recorder};
use tokio::time::sleep;

use crate::testbed::Testbed;

const UNSERVED_MAX: Duration = Duration::from_secs(30);
/// Each question starts a process.
const ASK_EVERY: Duration = Duration::from_secs(2);

/// The periods in which every answer of health was `well`, in the history's nanoseconds.
#[derive(Debug, Default)]
pub(super) struct WellPeriods {
    periods: Vec<Range<u64>>,
    is_well: bool,
}

impl WellPeriods {
    /// Asks until it is dropped.
    pub(super) async fn watch(&mut self, bed: &Testbed, recorder: &Recorder) -> Infallible {
        loop {
            let is_well = bed.health().await.is_ok_and(|health| health.well);
            self.handle_answer(recorder.now_ns(), is_well);
            sleep(ASK_EVERY).await;
        }
    }

    fn handle_answer(&mut self, now_ns: u64, is_well: bool) {
        match self.periods.last_mut() {
            _ if !is_well => {}
            Some(period) if self.is_well => period.end = now_ns,
            Some(_) | None => self.periods.push(now_ns..now_ns),
        }
        self.is_well = is_well;
    }

    /// Describes the first time that health missed. `ops` are in the order in which they ended. A client that is never
    /// served again fails the run anyway.
    pub(super) fn missed(&self, ops: &[Op]) -> Option<String> {
        let mut waits_since = BTreeMap::new();
        for op in ops {
            let since_ns = waits_since.entry(&op.client).or_insert(op.start_ns);
            if !is_served(op) {
                continue;
            }
            let wait = std::mem::replace(since_ns, op.end_ns)..op.end_ns;
            for well in &self.periods {
                let start_ns = well.start.max(wait.start);
                let overlap = Duration::from_nanos(well.end.min(wait.end).saturating_sub(start_ns));
                if overlap >= UNSERVED_MAX {
                    let start = Duration::from_nanos(start_ns);
                    let client = &op.client;
                    return Some(format!(
                        "health said `well` for {overlap:.1?} from {start:.1?}, while {client} waited"
                    ));
                }
            }
        }
        None
    }
}

/// A refusal by the rules is service, but one for congestion is not.
fn is_served(op: &Op) -> bool {
    match op.outcome {
        Outcome::Ok => true,
        Outcome::Fail => op.output != CONGESTED_REASON,
        Outcome::Info => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;

    /// For a minute, two players call once a second. From second 10 to `end`, Ada's calls end in this way.
    fn missed(well: impl Fn(u64) -> bool, end: u64, outcome: Outcome, output: &str) -> Option<String> {
        let mut periods = WellPeriods::default();
        let mut ops = Vec::new();
        for second in 0..60 {
            let at_ns = second * SECOND_NS;
            periods.handle_answer(at_ns, well(second));
            let op = |client: &str, outcome| Op {
                workload: "demo".into(),
                client: client.into(),
                name: "gather".into(),
                start_ns: at_ns,
                end_ns: at_ns,
                outcome,
                input: Value::Null,
                output: output.into(),
            };
            ops.push(op("bo", Outcome::Ok));
            ops.push(op("ada", if (10..end).contains(&second) { outcome } else { Outcome::Ok }));
        }
        periods.missed(&ops)
    }

    #[test]
    fn one_player_without_service_for_thirty_seconds_fails_the_run() {
        assert!(missed(|_| true, 45, Outcome::Info, "").unwrap().contains("ada"));
        assert!(missed(|_| true, 45, Outcome::Fail, CONGESTED_REASON).is_some());
        assert_eq!(missed(|_| true, 35, Outcome::Info, ""), None);
        assert_eq!(missed(|_| true, 45, Outcome::Fail, "too far away"), None);
    }

    #[test]
    fn a_finding_in_time_is_enough() {
        assert_eq!(missed(|second| second < 35, 55, Outcome::Info, ""), None);
        assert_eq!(missed(|second| second != 30, 55, Outcome::Info, ""), None);
        assert!(missed(|second| second < 45, 55, Outcome::Info, "").is_some());
    }
}
