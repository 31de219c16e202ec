//! The record of a run: what clients did, which faults were injected, and what went wrong on the way.
//!
//! It is stored as JSON lines, with the times of one monotonic clock. A verdict depends on nothing else, so a stored
//! history can be checked again.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Context, ensure};
use marchland_types::text;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::Instant;

/// The history's name in a run's folder.
pub const FILE: &str = "history.jsonl";

/// What a run set out to do.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The command that repeats it.
    pub command: String,
    /// Chooses the faults and the clients' actions, but not their timing.
    pub seed: u64,
    /// Each must have an operation that succeeded.
    pub workloads: Vec<String>,
    /// Each must have had an effect.
    pub nemeses: Vec<String>,
    /// Nemeses that this machine or this cluster does not permit, with the reasons.
    pub skipped: BTreeMap<String, String>,
    /// Every client must get an answer this soon after a healing.
    pub recover_within_ms: u64,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It took effect.
    Ok,
    /// It was refused, and must have had no effect.
    Fail,
    /// The client never learned its outcome. It may take effect at any later time.
    Info,
}

/// One operation of a client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Op {
    /// The client's workload.
    pub workload: String,
    /// The client's name.
    pub client: String,
    /// Usually a route.
    pub name: String,
    /// Before the request was sent.
    pub start_ns: u64,
    /// After the reply had arrived.
    pub end_ns: u64,
    /// See [`Outcome`].
    pub outcome: Outcome,
    /// The request.
    pub input: Value,
    /// The reply, or the reason for a refusal.
    pub output: Value,
}

/// One injection of a nemesis.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fault {
    /// The nemesis's name.
    pub nemesis: String,
    /// What it did.
    pub what: String,
    /// When it began.
    pub start_ns: u64,
    /// When it was healed, together with all faults that overlapped it.
    pub end_ns: u64,
    /// The evidence that it had an effect.
    pub effect: Option<String>,
    /// Whether the cluster should serve every client even while it lasts.
    pub is_tolerated: bool,
    /// How long `admin health` took to name its cause, if that was watched.
    pub named_after_ms: Option<u64>,
    /// How long after the healing `admin health` found nothing, if that was watched.
    pub well_after_ms: Option<u64>,
}

/// The kinds of anomalies. `docs/jepsen.md` explains them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the manual has their table")]
pub enum Kind {
    Lost,
    Duplicated,
    Reordered,
    TakenBack,
    NotLinearizable,
    NotSerializable,
    Invariant,
    Protocol,
    Unsound,
    Crash,
    Unavailable,
    Unhealthy,
    Undecided,
    NeverSucceeded,
    NoEffect,
    Incomplete,
}

impl std::fmt::Display for Kind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

/// Something that makes a run invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anomaly {
    /// The workload or nemesis that found it, or `cluster`.
    pub source: String,
    /// See [`Kind`].
    pub kind: Kind,
    /// The evidence.
    pub what: String,
}

impl Anomaly {
    /// One that a workload or a nemesis has found.
    pub fn new(source: &str, kind: Kind, what: impl ToString) -> Self {
        Self { source: source.to_owned(), kind, what: what.to_string() }
    }

    /// One that was found by watching the nodes.
    pub fn of_cluster(kind: Kind, what: impl ToString) -> Self {
        Self::new("cluster", kind, what)
    }
}

/// One line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", tag = "type")]
#[expect(missing_docs, reason = "their types are documented")]
pub enum Line {
    Plan(Plan),
    Op(Op),
    Fault(Fault),
    Anomaly(Anomaly),
    /// The last line of a run that has finished.
    End,
}

/// A whole run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// See [`Plan`].
    pub plan: Plan,
    /// In the order in which they ended.
    pub ops: Vec<Op>,
    /// In the order in which they were healed.
    pub faults: Vec<Fault>,
    /// Those that were noticed during the run.
    pub anomalies: Vec<Anomaly>,
    /// Whether the run reached its end.
    pub is_complete: bool,
}

impl History {
    fn add(&mut self, line: Line) {
        match line {
            Line::Plan(plan) => self.plan = plan,
            Line::Op(op) => self.ops.push(op),
            Line::Fault(fault) => self.faults.push(fault),
            Line::Anomaly(anomaly) => self.anomalies.push(anomaly),
            Line::End => self.is_complete = true,
        }
    }

    /// Reads a history's file.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let read = || anyhow::Ok(text::decode(&text::read_at_most(path, super::FILE_MAX_MIB)?)?.into_owned());
        let text = read().with_context(|| format!("cannot read {}", path.display()))?;
        let mut history = Self::default();
        for (number, line) in (1..).zip(text.lines()) {
            if !line.trim().is_empty() {
                history.add(serde_json::from_str(line).with_context(|| format!("{}, line {number}", path.display()))?);
            }
        }
        ensure!(!history.plan.workloads.is_empty(), "{} has no line of type \"plan\" with workloads", path.display());
        Ok(history)
    }
}

/// Collects a history, and writes it as it grows. All clones write to the same one.
#[derive(Clone)]
pub struct Recorder {
    began: Instant,
    recording: Arc<Mutex<Recording>>,
}

struct Recording {
    history: History,
    file: BufWriter<File>,
    failure: Option<std::io::Error>,
}

impl Recorder {
    /// Starts a history in `folder`, which must be new, empty or an earlier run's. That run's logs are removed.
    pub fn create(folder: &Path, plan: Plan) -> anyhow::Result<Self> {
        let (path, name) = (folder.join(FILE), folder.display());
        std::fs::create_dir_all(folder).with_context(|| format!("cannot create folder {name}"))?;
        let entries = Vec::from_iter(std::fs::read_dir(folder)?.flatten());
        ensure!(entries.is_empty() || path.is_file(), "{name} has other files than a run's: choose another --out");
        let file = File::options().create(true).write(true).truncate(false).open(&path);
        let file = file.with_context(|| format!("cannot write {}", path.display()))?;
        file.try_lock().with_context(|| format!("another run is using {name}: choose another --out"))?;
        file.set_len(0)?;
        let is_log = |name: &str| name.starts_with("node-") && name.ends_with(".log");
        for log in entries.iter().filter(|entry| entry.file_name().to_str().is_some_and(is_log)) {
            marchland_os::remove_file(log.path())?;
        }
        let recording = Recording { history: History::default(), file: BufWriter::new(file), failure: None };
        let recorder = Self { began: Instant::now(), recording: Arc::new(Mutex::new(recording)) };
        recorder.add(Line::Plan(plan));
        Ok(recorder)
    }

    fn recording(&self) -> MutexGuard<'_, Recording> {
        self.recording.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The time since the run began.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Appends a line. [`Recorder::finish`] reports a failure to write it.
    pub fn add(&self, line: Line) {
        let mut recording = self.recording();
        let Recording { history, file, failure } = &mut *recording;
        if let Err(error) = serde_json::to_writer(&mut *file, &line).map_err(Into::into).and_then(|()| writeln!(file)) {
            failure.get_or_insert(error);
        }
        history.add(line);
    }

    /// Appends an anomaly that was found by watching the nodes.
    pub fn alarm(&self, kind: Kind, what: impl ToString) {
        self.add(Line::Anomaly(Anomaly::of_cluster(kind, what)));
    }

    /// Looks at the history so far.
    pub fn look<T>(&self, look: impl FnOnce(&History) -> T) -> T {
        look(&self.recording().history)
    }

    /// Ends the file, and takes the history. A run that ended with an error is incomplete.
    pub fn finish(&self, run: anyhow::Result<()>) -> anyhow::Result<History> {
        match run {
            Ok(()) => self.add(Line::End),
            Err(error) => self.alarm(Kind::Incomplete, format!("{error:#}")),
        }
        let mut recording = self.recording();
        let written = recording.file.flush();
        recording.failure.take().map_or(written, Err).context("cannot write the history")?;
        Ok(std::mem::take(&mut recording.history))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_reads_back_and_replaces_only_an_earlier_run() {
        let folder = tempfile::tempdir().unwrap();
        let (folder, plan) = (folder.path(), Plan { workloads: vec!["bank".into()], ..Plan::default() });
        std::fs::write(folder.join("node-1.log"), "").unwrap();
        assert!(Recorder::create(folder, plan.clone()).err().unwrap().to_string().contains("other files"));

        std::fs::write(folder.join(FILE), "an earlier run\n").unwrap();
        let recorder = Recorder::create(folder, plan.clone()).unwrap();
        assert!(Recorder::create(folder, plan).err().unwrap().to_string().contains("another run"));
        recorder.add(Line::Fault(Fault { nemesis: "kill".into(), ..Fault::default() }));
        recorder.alarm(Kind::Crash, "a \"quoted\"\nline");
        let history = recorder.finish(Ok(())).unwrap();
        assert_eq!(History::read(&folder.join(FILE)).unwrap(), history);
        assert!(history.is_complete && !folder.join("node-1.log").exists());
    }
}
