//! Decides which backups have expired. It measures ages by [`Manifest::steady_ms`], which no wall clock can speed up.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;

use crate::history::Branch;
use crate::manifest::{DAY_MS, HOUR_MS};
use crate::{Backup, History, Manifest, Origin};

/// These stay whatever their age.
const NEWEST_KEPT: usize = 10;
const HOURLY_FOR_MS: u64 = 2 * DAY_MS;
/// A branch stays complete for this long after a restore has replaced it. The operator may want to try another time,
/// or the restore may be a rehearsal and the branch still running.
const REPLACED_KEPT_MS: u64 = DAY_MS;

/// Which of a world's backups stay after a new one.
#[derive(Clone, Copy, Debug)]
pub enum Retention {
    /// Nothing is deleted.
    All,
    /// This many of those that commands wrote. The nodes' own ones are not affected.
    Newest(NonZeroUsize),
    /// The nodes' own ones thin out over this many days. Those that commands wrote are not affected.
    Days(u32),
}

impl Retention {
    /// The live world's backups that should be deleted.
    pub(crate) fn expired<'a>(self, history: &History<'a>) -> Vec<Backup<'a>> {
        let live = history.live();
        match self {
            Self::All => Vec::new(),
            Self::Newest(count) => {
                live.written().into_iter().rev().filter(|it| !it.manifest.is_by_node()).skip(count.get()).collect()
            }
            Self::Days(days) => {
                let own = live.by_nodes();
                let Some(now_ms) = own.last().map(|it| it.manifest.steady_or_taken_ms()) else { return Vec::new() };
                let inherited = inherited(history, now_ms);
                let newest = BTreeSet::from_iter(
                    inherited.iter().flatten().chain(&own).rev().take(NEWEST_KEPT).map(|it| it.number),
                );
                let expired = inherited.iter().chain([&own]).flat_map(|backups| thin_out(backups, days, now_ms));
                expired.filter(|backup| !newest.contains(&backup.number)).collect()
            }
        }
    }
}

/// The backups of each earlier branch that the live world may delete, oldest first.
fn inherited<'a>(history: &History<'a>, now_ms: u64) -> Vec<Vec<Backup<'a>>> {
    let live = history.live();
    // A rehearsal shares its past with production, and may have a shorter retention.
    let has_priority = |head: &Branch<'a>| {
        let era = |it: &Branch<'_>| it.last().manifest.era;
        !head.is_copy() && !live.is_copy() && head.is_related_to(live) && era(head) < era(live)
    };
    if history.heads().into_iter().any(has_priority) {
        return Vec::new();
    }
    let is_settled = |backups: &Vec<Backup<'_>>| {
        backups.last().is_some_and(|last| now_ms.saturating_sub(last.manifest.steady_or_taken_ms()) >= REPLACED_KEPT_MS)
    };
    // Until production's next backup, a rehearsal looks like a move, so a new branch leaves all earlier ones alone.
    let ancestors = history.ancestry(live).into_iter().filter(|(branch, _)| *branch != live);
    let parent = ancestors.map(|(branch, _)| branch.by_nodes()).rfind(|backups| !backups.is_empty());
    if parent.is_some_and(|backups| !is_settled(&backups)) {
        return Vec::new();
    }
    let replaced = history.with_predecessors(live).into_iter().skip(1).rev();
    replaced.filter(|branch| branch.is_related_to(live)).map(Branch::by_nodes).filter(is_settled).collect()
}

fn thin_out<'a>(backups: &[Backup<'a>], days: u32, now_ms: u64) -> Vec<Backup<'a>> {
    let mut openers = BTreeMap::<_, &Manifest>::new();
    let mut stays = |backup: &'a Manifest| {
        let is_whole = backup.sound && backup.lacks_accounts.is_none();
        // Only the previous period is compared, because a clock that was set back repeats earlier ones.
        let [opens_hour, opens_day] = [HOUR_MS, DAY_MS].map(|period_ms| {
            let opens = openers.get(&(period_ms, is_whole)).is_none_or(|previous| {
                previous.taken_ms / period_ms != backup.taken_ms / period_ms
                    || previous.steady_or_taken_ms().abs_diff(backup.steady_or_taken_ms()) >= period_ms
            });
            if opens {
                openers.insert((period_ms, is_whole), backup);
            }
            opens
        });
        let age_ms = now_ms.saturating_sub(backup.steady_or_taken_ms());
        // Only a branch's last backup knows of all its erasures.
        let is_last = backups.last().is_some_and(|last| last.manifest.cut == backup.cut);
        let lasts = opens_day || is_last || backup.origin == Origin::Request || opens_hour && age_ms <= HOURLY_FOR_MS;
        age_ms <= HOUR_MS || lasts && age_ms <= u64::from(days) * DAY_MS
    };
    backups.iter().copied().filter(|backup| !stays(backup.manifest)).collect()
}

impl<'a> History<'a> {
    /// The steady time of the live world's next backup. A monotonic clock has measured `elapsed_ms` since the last.
    pub(crate) fn next_steady_ms(&self, elapsed_ms: u64) -> u64 {
        let live = self.live();
        let taken_ms = live.last().manifest.taken_ms;
        let ancestors = self.ancestry(live).into_iter().rev().map(|(branch, _)| branch);
        let previous = ancestors.chain(self.with_predecessors(live)).find_map(|branch| branch.by_nodes().pop());
        previous.map_or(taken_ms, |Backup { manifest, .. }| {
            // A writer that has missed a backup measures too much. A wall clock that stands or goes back is no help.
            let by_wall_ms = taken_ms.checked_sub(manifest.taken_ms).filter(|ms| *ms > 0);
            manifest.steady_or_taken_ms().saturating_add(by_wall_ms.map_or(elapsed_ms, |ms| ms.min(elapsed_ms)))
        })
    }

    /// The scheduled backups before this one that are well past their retention by the calendar, but still exist.
    #[must_use]
    pub fn overdue(&self, number: u32, days: u32) -> Vec<Backup<'a>> {
        let Some(own) = self.branch_of(number) else { return Vec::new() };
        let before_ms = own.last().manifest.taken_ms.saturating_sub((u64::from(days) + 2) * DAY_MS);
        let backups = self.with_predecessors(own).into_iter().flat_map(|branch| branch.by_nodes().into_iter().rev());
        backups.skip(NEWEST_KEPT).filter(|backup| backup.manifest.taken_ms < before_ms).collect()
    }
}
