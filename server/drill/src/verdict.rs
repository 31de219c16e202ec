//! Judges what every run must show: its faults had an effect, its clients got work done, and service returned in time.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use marchland_types::output::println;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::history::{Anomaly, Fault, History, Kind, Outcome, Recorder};

/// One fault often causes thousands of anomalies.
const LISTED_OF_A_KIND: usize = 5;
const NS_PER_MS: u64 = 1_000_000;

/// Operations by their outcome.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[expect(missing_docs, reason = "see `Outcome`")]
pub struct Counts {
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
}

impl Counts {
    fn add(&mut self, outcome: Outcome) {
        *match outcome {
            Outcome::Ok => &mut self.ok,
            Outcome::Fail => &mut self.fail,
            Outcome::Info => &mut self.info,
        } += 1;
    }
}

/// The injections of one nemesis, or of all.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Injections {
    /// All of them.
    pub injected: u64,
    /// Those with evidence of an effect.
    pub effective: u64,
    /// The longest time from a healing until every client had an answer.
    pub recovery_ms_max: u64,
}

/// The result of a run, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
pub struct Verdict {
    /// Whether there is no anomaly.
    pub valid: bool,
    /// The first few of each source and kind.
    pub anomalies: Vec<Anomaly>,
    /// Including those that are not listed.
    pub anomaly_count: usize,
    /// All operations.
    pub operations: Counts,
    /// By workload and name.
    pub workloads: BTreeMap<String, BTreeMap<String, Counts>>,
    /// All faults.
    pub faults: Injections,
    /// By name.
    pub nemeses: BTreeMap<String, Injections>,
    /// Nemeses that could not run, with the reasons.
    pub skipped: BTreeMap<String, String>,
    /// Chooses the faults.
    pub seed: u64,
    /// Repeats the run.
    pub command: String,
    /// The HTML report, once it is written.
    pub report: Option<PathBuf>,
    /// For each fault of the history.
    #[serde(skip)]
    pub(super) recovery_ms: Vec<Option<u64>>,
}

/// When each client got an answer, in ascending order.
struct Answers<'a>(BTreeMap<(&'a str, &'a str), Vec<u64>>);

impl<'a> Answers<'a> {
    fn of(history: &'a History) -> Self {
        let mut clients = BTreeMap::<_, Vec<_>>::new();
        for op in &history.ops {
            let times = clients.entry((op.workload.as_str(), op.client.as_str())).or_default();
            times.extend((op.outcome != Outcome::Info).then_some(op.end_ns));
        }
        clients.values_mut().for_each(|times| times.sort_unstable());
        Self(clients)
    }

    /// The workload and client that waited longest after `from_ns`, and for how many milliseconds, if not for ever.
    fn slowest_after(&self, from_ns: u64) -> Option<(&'a str, &'a str, Option<u64>)> {
        let wait = |times: &[u64]| Some((times.get(times.partition_point(|at| *at < from_ns))? - from_ns) / NS_PER_MS);
        let waits = self.0.iter().map(|((workload, client), times)| (*workload, *client, wait(times)));
        waits.max_by_key(|(.., wait_ms)| wait_ms.unwrap_or(u64::MAX))
    }

    /// The same for the longest time without an answer during a fault.
    fn longest_gap(&self, fault: &Fault) -> Option<(&'a str, &'a str, u64)> {
        let gap = |times: &[u64]| {
            let during = times.iter().copied().filter(|at| (fault.start_ns..fault.end_ns).contains(at));
            let times = Vec::from_iter([fault.start_ns].into_iter().chain(during).chain([fault.end_ns]));
            times.windows(2).map(|pair| pair[1].saturating_sub(pair[0]) / NS_PER_MS).max().unwrap_or(0)
        };
        self.0.iter().map(|((workload, client), times)| (*workload, *client, gap(times))).max_by_key(|it| it.2)
    }
}

impl Verdict {
    /// Judges a history, in which the workloads' own checkers have `found` these anomalies.
    #[must_use]
    pub fn of(history: &History, found: Vec<Anomaly>) -> Self {
        let plan = &history.plan;
        let (skipped, seed, command) = (plan.skipped.clone(), plan.seed, plan.command.clone());
        let mut verdict = Self { skipped, seed, command, ..Self::default() };
        let mut all = [found, history.anomalies.clone()].concat();
        verdict.count_operations(history, &mut all);
        verdict.judge_faults(history, &mut all);
        if !history.is_complete && all.iter().all(|anomaly| anomaly.kind != Kind::Incomplete) {
            all.push(Anomaly::of_cluster(Kind::Incomplete, "the history has no end"));
        }
        (verdict.valid, verdict.anomaly_count) = (all.is_empty(), all.len());
        all.sort_by(|a, b| (a.kind, &a.source).cmp(&(b.kind, &b.source)));
        let alike = all.chunk_by(|a, b| (a.kind, &a.source) == (b.kind, &b.source));
        verdict.anomalies = alike.flat_map(|alike| alike.iter().take(LISTED_OF_A_KIND).cloned()).collect();
        verdict
    }

    fn count_operations(&mut self, history: &History, anomalies: &mut Vec<Anomaly>) {
        for op in &history.ops {
            self.operations.add(op.outcome);
            self.workloads.entry(op.workload.clone()).or_default().entry(op.name.clone()).or_default().add(op.outcome);
        }
        for workload in &history.plan.workloads {
            if !self.workloads.get(workload).is_some_and(|names| names.values().any(|counts| counts.ok > 0)) {
                anomalies.push(Anomaly::new(workload, Kind::NeverSucceeded, "no operation succeeded"));
            }
        }
    }

    fn judge_faults(&mut self, history: &History, anomalies: &mut Vec<Anomaly>) {
        let (answers, limit_ms) = (Answers::of(history), history.plan.recover_within_ms);
        self.nemeses.extend(history.plan.nemeses.iter().map(|name| (name.clone(), Injections::default())));
        for fault in &history.faults {
            let slowest = answers.slowest_after(fault.end_ns);
            let recovery_ms = slowest.and_then(|(.., wait_ms)| wait_ms);
            self.recovery_ms.push(recovery_ms);
            for injections in [&mut self.faults, self.nemeses.entry(fault.nemesis.clone()).or_default()] {
                injections.injected += 1;
                injections.effective += u64::from(fault.effect.is_some());
                injections.recovery_ms_max = injections.recovery_ms_max.max(recovery_ms.unwrap_or(0));
            }
            let name = format!("\"{}\" at {} s", fault.what, fault.start_ns / NS_PER_MS / 1000);
            if let Some((workload, client, wait_ms)) = slowest
                && recovery_ms.is_none_or(|ms| ms > limit_ms)
            {
                let when = wait_ms.map_or("never".into(), |ms| format!("only {ms} ms"));
                let what = format!("{client} was served {when} after the healing of {name}");
                anomalies.push(Anomaly::new(workload, Kind::Unavailable, what));
            }
            if fault.is_tolerated
                && let Some((workload, client, gap_ms)) = answers.longest_gap(fault)
                && gap_ms > limit_ms
            {
                let what = format!("{client} was not served for {gap_ms} ms during {name}, which left a majority");
                anomalies.push(Anomaly::new(workload, Kind::Unavailable, what));
            }
        }
        for (name, Injections { injected, .. }) in self.nemeses.iter().filter(|(_, it)| it.effective == 0) {
            anomalies.push(Anomaly::new(name, Kind::NoEffect, format!("none of {injected} injections had an effect")));
        }
    }

    /// Several workloads may have an operation of the same name.
    pub(super) fn operation_counts(&self) -> BTreeMap<&str, Counts> {
        let mut all = BTreeMap::<_, Counts>::new();
        for (name, Counts { ok, fail, info }) in self.workloads.values().flatten() {
            let sum = all.entry(name.as_str()).or_default();
            *sum = Counts { ok: sum.ok + ok, fail: sum.fail + fail, info: sum.info + info };
        }
        all
    }

    /// Writes the report into `folder`, prints the verdict, and returns the exit code.
    pub fn publish(mut self, history: &History, folder: Option<&Path>, as_json: bool) -> anyhow::Result<ExitCode> {
        if let Some(path) = folder.map(|folder| folder.join("report.html")) {
            let written = std::fs::write(&path, super::report::html(history, &self));
            written.with_context(|| format!("cannot write {}", path.display()))?;
            self.report = Some(path);
        }
        println!("{}", if as_json { serde_json::to_string(&self)? } else { self.to_string() });
        Ok(if self.valid { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}

/// Waits until so many clients have had an answer since `from_ns`. The verdict reports those that take too long.
pub async fn until_served(recorder: &Recorder, clients: usize, from_ns: u64, within: Duration) -> bool {
    let served = |history: &History| {
        let recent = history.ops.iter().rev().take_while(|op| op.end_ns >= from_ns);
        BTreeSet::from_iter(recent.filter(|op| op.outcome != Outcome::Info).map(|op| &op.client)).len()
    };
    let end = Instant::now() + within;
    while recorder.look(served) < clients && Instant::now() < end {
        sleep(Duration::from_millis(100)).await;
    }
    recorder.look(served) >= clients
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n{:<32} {:>9} {:>9} {:>9}", "operation", "ok", "refused", "unknown")?;
        for (name, Counts { ok, fail, info }) in self.operation_counts() {
            writeln!(f, "{name:<32} {ok:>9} {fail:>9} {info:>9}")?;
        }
        writeln!(f, "\n{:<32} {:>9} {:>9} {:>18}", "fault", "injected", "effective", "slowest recovery")?;
        for (name, Injections { injected, effective, recovery_ms_max }) in &self.nemeses {
            writeln!(f, "{name:<32} {injected:>9} {effective:>9} {recovery_ms_max:>15} ms")?;
        }
        self.skipped.iter().try_for_each(|(name, reason)| writeln!(f, "{name:<32} skipped: {reason}"))?;
        writeln!(f)?;
        self.anomalies.iter().try_for_each(|it| writeln!(f, "{} ({}): {}", it.kind, it.source, it.what))?;
        self.report.iter().try_for_each(|path| writeln!(f, "report: {}", path.display()))?;
        match self.anomaly_count {
            0 => {
                write!(f, "PASSED: {} operations succeeded under {} faults", self.operations.ok, self.faults.effective)
            }
            1 => write!(f, "FAILED: 1 anomaly. Repeat it with: {}", self.command),
            count => write!(f, "FAILED: {count} anomalies. Repeat it with: {}", self.command),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::history::{Op, Plan};
    use super::*;

    const S: u64 = 1_000 * NS_PER_MS;

    /// Two clients are answered every second for a minute, and a node is killed from 10 s to 20 s.
    fn sound() -> History {
        let op = |second: u64, client: &str| Op {
            workload: "bank".into(),
            client: client.into(),
            name: "<b>pay</b>".into(),
            start_ns: second * S,
            end_ns: second * S + 1,
            outcome: Outcome::Ok,
            input: 0.into(),
            output: 0.into(),
        };
        let (workloads, nemeses, effect) = (vec!["bank".into()], vec!["kill".into()], Some("it exited".into()));
        let fault = Fault { nemesis: "kill".into(), start_ns: 10 * S, end_ns: 20 * S, effect, ..Fault::default() };
        History {
            plan: Plan { workloads, nemeses, recover_within_ms: 5_000, ..Plan::default() },
            ops: (0..60).flat_map(|second| [op(second, "a"), op(second, "b")]).collect(),
            faults: vec![Fault { is_tolerated: true, ..fault }],
            anomalies: Vec::new(),
            is_complete: true,
        }
    }

    fn kinds(change: impl FnOnce(&mut History)) -> Vec<Kind> {
        let mut history = sound();
        change(&mut history);
        let verdict = Verdict::of(&history, Vec::new());
        assert_eq!(verdict.valid, verdict.anomalies.is_empty());
        verdict.anomalies.iter().map(|anomaly| anomaly.kind).collect()
    }

    fn silence(history: &mut History, seconds: std::ops::Range<u64>) {
        let silenced = history.ops.iter_mut().filter(|op| op.client == "b" && seconds.contains(&(op.start_ns / S)));
        silenced.for_each(|op| op.outcome = Outcome::Info);
    }

    #[test]
    fn every_client_must_be_served_in_time() {
        assert_eq!(kinds(|history| silence(history, 20..25)), []);
        assert_eq!(kinds(|history| silence(history, 20..26)), [Kind::Unavailable]);
        assert_eq!(kinds(|history| silence(history, 20..60)), [Kind::Unavailable]);
        assert_eq!(kinds(|history| silence(history, 12..19)), [Kind::Unavailable]);
        let without_majority = |history: &mut History| {
            history.faults[0].is_tolerated = false;
            silence(history, 12..19);
        };
        assert_eq!(kinds(without_majority), []);
    }

    #[test]
    fn a_run_that_shows_nothing_is_not_valid() {
        assert_eq!(kinds(|history| history.faults[0].effect = None), [Kind::NoEffect]);
        assert_eq!(kinds(|history| history.faults.clear()), [Kind::NoEffect]);
        assert_eq!(
            kinds(|history| history.ops.iter_mut().for_each(|op| op.outcome = Outcome::Fail)),
            [Kind::NeverSucceeded]
        );
        assert_eq!(kinds(|history| history.is_complete = false), [Kind::Incomplete]);
    }

    #[test]
    fn the_report_escapes_text() {
        let history = sound();
        let verdict = Verdict::of(&history, vec![Anomaly::new("bank", Kind::Lost, "<script>")]);
        let html = super::super::report::html(&history, &verdict);
        assert!(html.contains("&lt;script&gt;") && !html.contains("<script>") && !html.contains("<b>pay"));
    }
}
