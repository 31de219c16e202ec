//! Collects the failures of the game's handlers from the log, for the console and for `health`.

use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_proto::cluster::{HandlerFailure, Trouble, TroubleKind};
use marchland_region::RunningEntry;
use marchland_region_core::{HANDLER_FAILED, RulesId};
use marchland_types::GroupId;
use tokio::sync::mpsc;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use crate::kept_job::JobRun;

const KEPT_MAX: usize = 50;
pub(crate) const TEXT_MAX_BYTES: usize = 1024;
/// Failures that wait while an earlier one is saved, or while the node starts.
const QUEUED_MAX: usize = 256;

/// A handler keeps failing if it has failed so often, over at least so long. A replay fails often, but not for long.
const STREAK_MIN: u64 = 3;
const STREAK_MIN_MS: u64 = 5_000;
/// A longer pause ends a streak. Hourly systems are within it.
const PAUSE_MAX_MS: u64 = 70 * 60_000;
/// The rules log each handler at most every five seconds.
const QUIET_MIN_MS: u64 = 30_000;

thread_local! {
    static OF_JOB: RefCell<Option<JobFailures>> = const { RefCell::new(None) };
}

/// Where a handler has failed.
pub(crate) enum Occasion {
    Entry(RunningEntry),
    Job(Arc<FailedJob>),
}

pub(crate) struct FailedJob {
    pub(crate) group: GroupId,
    pub(crate) rules: RulesId,
    pub(crate) run: JobRun,
}

type ToKeeper = mpsc::Sender<(String, Occasion)>;

/// The failures that the runs of a service's job have logged. A job can run again after its failure, for further reads,
/// and does not log it a second time.
#[derive(Default)]
pub(crate) struct JobFailures(Vec<(String, ToKeeper)>);

impl JobFailures {
    pub(crate) fn during<T>(run: impl FnOnce() -> T) -> (T, Self) {
        OF_JOB.set(Some(Self::default()));
        (run(), OF_JOB.take().unwrap_or_default())
    }

    pub(crate) fn extend(&mut self, more: Self) {
        self.0.extend(more.0);
    }

    /// It calls `job` only if there are any, and never waits.
    pub(crate) fn keep(self, job: impl FnOnce() -> FailedJob) {
        if self.0.is_empty() {
            return;
        }
        let job = Arc::new(job());
        for (text, keeper) in self.0 {
            let _ = keeper.try_send((text, Occasion::Job(job.clone())));
        }
    }
}

/// Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Failures(Arc<Mutex<Recent>>);

/// Both lists have the newest first.
#[derive(Default)]
struct Recent {
    distinct: Vec<HandlerFailure>,
    streaks: Vec<Streak>,
    keeper: Option<ToKeeper>,
}

/// The failures of one handler.
struct Streak {
    /// Of the last one.
    text: String,
    times: u64,
    first_ms: u64,
    last_ms: u64,
    /// Before the last one.
    pause_ms: u64,
}

fn subject(text: &str) -> &str {
    text.split_once(": ").map_or(text, |(subject, _)| subject)
}

fn wall_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

impl Recent {
    fn add(&mut self, text: String, times: Option<u64>, now_ms: u64) {
        if let Some(times) = times {
            let mut streak = Streak { text: text.clone(), times, first_ms: now_ms, last_ms: now_ms, pause_ms: 0 };
            for known in self.streaks.extract_if(.., |known| subject(&known.text) == subject(&text)) {
                let pause_ms = now_ms.saturating_sub(known.last_ms);
                if pause_ms <= PAUSE_MAX_MS {
                    streak = Streak { times: times + known.times, first_ms: known.first_ms, pause_ms, ..streak };
                }
            }
            self.streaks.insert(0, streak);
            self.streaks.truncate(KEPT_MAX);
        }
        let count = 1 + self.distinct.extract_if(.., |known| known.text == text).map(|known| known.count).sum::<u64>();
        self.distinct.insert(0, HandlerFailure { text, last_ms: now_ms, count, failure: 0 });
        self.distinct.truncate(KEPT_MAX);
    }

    fn expire(&mut self, now_ms: u64, age_max_ms: u64) {
        self.distinct.retain(|failure| now_ms.abs_diff(failure.last_ms) <= age_max_ms);
        self.streaks.retain(|streak| now_ms.abs_diff(streak.last_ms) <= age_max_ms);
    }

    fn troubles(&self, now_ms: u64) -> Vec<Trouble> {
        let keeps_failing = |streak: &&Streak| {
            streak.times >= STREAK_MIN
                && streak.last_ms >= streak.first_ms + STREAK_MIN_MS
                && now_ms <= streak.last_ms + QUIET_MIN_MS.max(2 * streak.pause_ms)
        };
        let trouble = |Streak { text, .. }: &Streak| Trouble {
            kind: TroubleKind::HandlerFails.into(),
            name: subject(text).to_owned(),
            detail: text.clone(),
            failure: 0,
        };
        self.streaks.iter().filter(keeps_failing).map(trouble).collect()
    }
}

impl Failures {
    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn all(&self) -> Vec<HandlerFailure> {
        self.recent().distinct.clone()
    }

    /// Forgets old failures, because their text can quote a player who has been erased since.
    pub(crate) fn expire(&self, age_max_ms: u64) {
        self.recent().expire(wall_ms(), age_max_ms);
    }

    /// The further failures in regions and services. Those for which the queue has no room are left out.
    pub(crate) fn subscribe(&self) -> mpsc::Receiver<(String, Occasion)> {
        let (sender, receiver) = mpsc::channel(QUEUED_MAX);
        self.recent().keeper = Some(sender);
        receiver
    }

    /// The handlers that keep failing.
    pub(crate) fn troubles(&self) -> Vec<Trouble> {
        self.recent().troubles(wall_ms())
    }
}

/// If an event reports a failed handler: its text, and the number of the rules' mistakes that it stands for.
#[must_use]
pub fn failure_in(event: &Event<'_>) -> Option<(String, Option<u64>)> {
    if event.metadata().name() != HANDLER_FAILED {
        return None;
    }
    let (mut parts, mut times) = (Vec::new(), None);
    event.record(&mut |field: &Field, value: &dyn Debug| match field.name() {
        "message" => parts.push(format!("{value:?}")),
        name @ ("handler" | "panic") => parts.push(format!("{name}: {value:?}")),
        "times" => times = format!("{value:?}").parse().ok(),
        // The place and the tick would make every repetition a new failure.
        _ => {}
    });
    let mut text = parts.join("; ");
    text.truncate(text.floor_char_boundary(TEXT_MAX_BYTES));
    Some((text, times))
}

impl<S: Subscriber> Layer<S> for Failures {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let Some((text, times)) = failure_in(event) else { return };
        let mut recent = self.recent();
        match (&recent.keeper, RunningEntry::current()) {
            // A tick never waits for the disk.
            (Some(keeper), Some(entry)) => drop(keeper.try_send((text.clone(), Occasion::Entry(entry)))),
            (Some(keeper), None) => {
                OF_JOB.with_borrow_mut(|job| job.iter_mut().for_each(|job| job.0.push((text.clone(), keeper.clone()))));
            }
            (None, _) => {}
        }
        recent.add(text, times, wall_ms());
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn repetitions_are_counted_and_the_list_is_bounded() {
        let failures = Failures::default();
        tracing::subscriber::with_default(tracing_subscriber::registry().with(failures.clone()), || {
            (0..99).for_each(|number| tracing::warn!(name: HANDLER_FAILED, "failure {number}"));
            (0..3).for_each(
                |tick| tracing::error!(name: HANDLER_FAILED, tick, panic = "no ore", times = 2, "rules panicked"),
            );
            tracing::error!("something else");
        });
        let all = failures.all();
        assert_eq!((all.len(), all[0].count, &*all[0].text), (KEPT_MAX, 3, r#"rules panicked; panic: "no ore""#));
        assert_eq!(Vec::from_iter(failures.recent().streaks.iter().map(|streak| streak.times)), [6]);
    }

    #[test]
    fn a_text_is_forgotten_once_it_has_not_recurred_for_long() {
        let mut recent = Recent::default();
        for (text, at_ms) in [("say failed: no Ada", 0), ("buy failed: no ore", 0), ("buy failed: no ore", 500)] {
            recent.add(text.into(), Some(1), at_ms);
        }
        recent.expire(1_001, 1_000);
        let texts = recent.distinct.iter().map(|it| &it.text).chain(recent.streaks.iter().map(|it| &it.text));
        assert_eq!(Vec::from_iter(texts), ["buy failed: no ore"; 2]);
    }

    /// The last second at which a handler that fails at these seconds is reported.
    fn reported_until(seconds: &[u64], times: Option<u64>) -> Option<u64> {
        let mut recent = Recent::default();
        for second in seconds {
            recent.add(format!("patrol failed: entity {second} has no Home"), times, second * 1000);
        }
        (seconds[seconds.len() - 1]..20_000).take_while(|now| recent.troubles(now * 1000).len() == 1).last()
    }

    #[test]
    fn a_handler_is_reported_while_it_keeps_failing() {
        assert_eq!(reported_until(&[0, 10], Some(200)), Some(40), "a system");
        assert_eq!(reported_until(&[0, 3600, 7200], Some(1)), Some(14_400), "an hourly one");
        assert_eq!(reported_until(&[0, 10], Some(1)), None, "only twice");
        assert_eq!(reported_until(&[0, 1, 2], Some(200)), None, "a replay");
        assert_eq!(reported_until(&[0, 5000, 10_000], Some(1)), None, "unrelated failures");
        assert_eq!(reported_until(&[0, 10, 20], None), None, "a player's wrong arguments");
    }
}
