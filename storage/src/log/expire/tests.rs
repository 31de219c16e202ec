use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use marchland_types::{GroupId, LogIndex};
use proptest::prelude::*;

use crate::disk::{Disk, SimDisk, read_small_file};
use crate::log::tests::{drive, entry, small, submit};
use crate::log::{LogOptions, LogWriter, SharedLog, no_longer_retained};
use crate::raft_log::{LogEntry, LogOp, RaftLog};

const DIR: &str = "/n/log";
const RETAIN_MS: u64 = 400;
const TALKER: GroupId = GroupId(1);
/// Never purges its log.
const SLEEPER: GroupId = GroupId(2);

struct Node {
    disk: SimDisk,
    now_ms: Arc<AtomicU64>,
    log: SharedLog,
    writer: LogWriter<SimDisk>,
}

impl Node {
    fn open(disk: SimDisk, now_ms: Arc<AtomicU64>) -> Self {
        let clock = now_ms.clone();
        let wall_clock = Arc::new(move || clock.load(Ordering::Relaxed));
        let options = LogOptions { retain_ms: RETAIN_MS, wall_clock: Some(wall_clock), ..small() };
        let (log, writer) = SharedLog::open(disk.clone(), Path::new(DIR), options).unwrap();
        Self { disk, now_ms, log, writer }
    }

    fn new() -> Self {
        let mut node = Self::open(SimDisk::new(1), Arc::new(AtomicU64::new(1_000_000)));
        node.append(SLEEPER, "still needed");
        node
    }

    fn restart(self, seed: u64) -> Self {
        self.disk.crash(seed);
        Self::open(self.disk.clone(), self.now_ms.clone())
    }

    fn append(&mut self, group: GroupId, text: &str) {
        let index = self.log.state(group).last.map_or(0, |last| last.index.0 + 1);
        let entry = LogEntry { payload: text.to_owned().into(), ..entry(1, index, 0) };
        submit(&self.log, &mut self.writer, group, LogOp::Append(vec![entry])).unwrap();
    }

    fn say(&mut self, text: &str) {
        self.append(TALKER, text);
        let last = self.log.state(TALKER).last.unwrap();
        submit(&self.log, &mut self.writer, TALKER, LogOp::Purge(last)).unwrap();
    }

    /// Returns whether the expiry has finished.
    fn expire_after(&mut self, passed_ms: u64) -> bool {
        self.now_ms.fetch_add(passed_ms, Ordering::Relaxed);
        let mut expired = self.log.expire();
        drive(&mut self.writer);
        expired.try_recv().is_ok()
    }

    fn holds(&self, text: &str) -> bool {
        let paths = self.disk.list(Path::new(DIR)).unwrap();
        let mut files = paths.iter().map(|path| read_small_file(&self.disk, path, u64::MAX).unwrap());
        files.any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
    }

    fn sleeper_is_whole(&self) -> bool {
        self.log.entries(SLEEPER, LogIndex(0)..LogIndex(9)).iter().map(|it| &it.payload).eq(["still needed"])
    }
}

#[test]
fn a_quiet_log_keeps_young_entries_for_replay_and_loses_old_ones() {
    let mut node = Node::new();
    node.say("secret");
    assert!(node.expire_after(RETAIN_MS) && node.holds("secret"));
    assert!(node.expire_after(1) && !node.holds("secret"));
    assert_eq!(no_longer_retained(&node.disk, Path::new(DIR)).unwrap(), [(TALKER, LogIndex(0))].into());
    assert!(node.restart(1).sleeper_is_whole());
}

#[test]
fn a_segment_from_a_clock_that_was_ahead_expires_too() {
    let mut node = Node::new();
    node.say("secret");
    node.now_ms.store(0, Ordering::Relaxed);
    assert!(node.expire_after(0) && !node.holds("secret"));
}

#[test]
fn an_expiry_on_a_full_disk_waits_without_stopping_the_log() {
    let mut node = Node::new();
    node.say("secret");
    node.disk.set_capacity_bytes(Some(small().segment_bytes * 3 / 2));
    assert!(!node.expire_after(RETAIN_MS + 1));
    node.say("more");
    node.disk.set_capacity_bytes(None);
    assert!(node.expire_after(0) && !node.holds("secret"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// Large entries leave the ends of recycled files unwritten.
    #[test]
    fn recycled_files_pass_nothing_on(sizes in prop::collection::vec(1..9_000_usize, 0..40), restarts: [bool; 6]) {
        let mut node = Node::new();
        for _ in 0..200 {
            node.say(&"secret".repeat(80));
        }
        for restarts in restarts {
            if restarts {
                node = node.restart(1);
            }
            for size in &sizes {
                node.say(&"x".repeat(*size));
            }
            prop_assert!(node.expire_after(RETAIN_MS / 4));
        }
        prop_assert!(!node.holds("secret"));
    }

    #[test]
    fn a_power_cut_during_an_expiry_loses_no_entry(cut in 0..40_u64, seed: u64) {
        let mut node = Node::new();
        node.say("secret");
        node.disk.cut_after(cut);
        node.expire_after(RETAIN_MS + 1);
        let mut node = node.restart(seed);
        prop_assert!(node.sleeper_is_whole());
        // The purge was not synced, so a sweep repeats it.
        node.say("more");
        prop_assert!(node.expire_after(0) && !node.holds("secret"));
    }
}
