//! Merges a part's small runs, so that a statement needs few reads, and deletes whole runs when they expire.
//!
//! Each step handles a few blocks, so other calls of the group never wait for long.

use marchland_types::ServiceLayout;

use super::class::Retention;
use super::filing::Subject;
use super::holders;
use super::part::Part;
use super::run::{self, Run, Runs};
use crate::limits::SERVICE_TIMER_MIN;
use crate::shipment::LineClass;
use crate::{Message, Result, Schedule, ServiceCtx, Time};

/// Runs of one level that become one of the next.
const MERGED_AT_ONCE: usize = 8;
/// A run with this fraction of its class's retention is not merged again, or its lines would be deleted too late.
const FINAL_FRACTION: u32 = 32;
/// About 1,600 entries.
const BLOCKS_PER_STEP: usize = 8;
/// Each step also decodes one unfinished block of each source, so small steps would waste most of their work.
const MOVED_PER_STEP: usize = 3 * BLOCKS_PER_STEP;
/// With more merges and deletions under way, the timer is too slow, and each new run pays for its own upkeep.
const BACKLOG_MAX: usize = 4;
/// Enough to merge the entries of a new run six times, and to delete them.
const STEPS_PER_RUN: usize = 16;

#[derive(Message)]
#[message(name = "MarchlandLedgerTend")]
pub(super) struct Tend;

pub(super) fn schedule(cx: &mut ServiceCtx<'_>, part: &mut Part, at: Time) -> Result {
    let at = at.max(cx.now() + SERVICE_TIMER_MIN);
    // A timer that is long overdue has failed.
    if part.upkeep_at.is_some_and(|due| due <= at && cx.now() < due + 1000 * SERVICE_TIMER_MIN) {
        return Ok(());
    }
    part.upkeep_at = Some(at);
    cx.start_timer(tend, "", Schedule::at(at), Tend)
}

/// For the part in the current group.
pub(super) fn request_step(cx: &mut ServiceCtx<'_>) {
    cx.post_always(&Part::mail(cx.layout(), ServiceLayout::hash_in(cx.conditions.group), &Tend));
}

pub(super) fn after_seal(cx: &mut ServiceCtx<'_>, part: &mut Part, runs: Runs) -> Result {
    if runs.backlog() > BACKLOG_MAX {
        (0..STEPS_PER_RUN).for_each(|_| request_step(cx));
    }
    plan(cx, part, runs)
}

pub(super) fn tend(cx: &mut ServiceCtx<'_>, part: &mut Part, _: Tend) -> Result {
    let mut runs = Runs::load(cx)?;
    part.upkeep_at.take_if(|due| *due <= cx.now());
    if let Some(&run) = runs.expired.first()
        && delete_some(cx, run)?
    {
        runs.expired.remove(0);
    }
    let merging = runs.runs.iter_mut().filter(|run| !run.sources.is_empty()).min_by_key(|run| run.level);
    if let Some(run) = merging {
        let emptied = merge_some(cx, run)?;
        runs.runs.retain(|run| !emptied.contains(&run.id));
    }
    let retention = &cx.rules.app.goods.retention;
    if let Some(at) = part.inboxes.iter().position(|inbox| inbox.began + retention.age(inbox.class) <= cx.now()) {
        part.inboxes.remove(at).seal(cx, &mut runs)?;
    }
    plan(cx, part, runs)
}

/// Begins the merges and deletions that are due, and sets the timer.
fn plan(cx: &mut ServiceCtx<'_>, part: &mut Part, mut runs: Runs) -> Result {
    let retention = &cx.rules.app.goods.retention;
    runs.expire(retention, cx.now());
    runs.begin_merge(retention);
    part.is_trimmed |= !runs.expired.is_empty();
    let inboxes = part.inboxes.iter().map(|inbox| inbox.began + retention.age(inbox.class));
    let expiries = runs.runs.iter().map(|run| run.ended + retention.age(run.class));
    let due = inboxes.chain(expiries).chain((runs.backlog() > 0).then(|| cx.now())).min();
    due.map_or(Ok(()), |due| schedule(cx, part, due))?;
    cx.put_row((), &runs)
}

impl Runs {
    fn backlog(&self) -> usize {
        self.expired.len() + self.runs.iter().filter(|run| !run.sources.is_empty()).count()
    }

    fn sources(&self) -> Vec<u64> {
        self.runs.iter().flat_map(|run| &run.sources).copied().collect()
    }

    fn expire(&mut self, retention: &Retention, now: Time) {
        let sources = self.sources();
        let mut newer = std::collections::BTreeMap::<LineClass, u64>::new();
        for run in self.runs.iter().rev().filter(|run| !sources.contains(&run.id)) {
            let newer = newer.entry(run.class).or_default();
            let is_due = *newer >= retention.lines(run.class) || run.ended + retention.age(run.class) <= now;
            self.expired.extend((is_due && run.sources.is_empty()).then_some(run.id));
            *newer += run.lines;
        }
        self.runs.retain(|run| !self.expired.contains(&run.id));
    }

    /// Only neighbours are merged, so the runs of a class stay in the order in which their lines arrived.
    fn begin_merge(&mut self, retention: &Retention) {
        let sources = self.sources();
        let mut whole = Vec::from_iter(self.runs.iter().filter(|run| !sources.contains(&run.id)));
        whole.sort_by_key(|run| run.class);
        let is_final = |run: &Run| {
            run.lines >= retention.lines(run.class) / u64::from(FINAL_FRACTION)
                || run.ended - run.began >= retention.age(run.class) / FINAL_FRACTION
        };
        let stretches = || whole.chunk_by(|a, b| a.class == b.class && !is_final(a) && !is_final(b));
        let equal = stretches().flat_map(|runs| runs.chunk_by(|a, b| a.level == b.level));
        // No new run will join those that lie before a final one.
        let enclosed = stretches()
            .zip(stretches().skip(1))
            .filter(|(runs, next)| runs.len() > 1 && runs[0].class == next[0].class);
        let mut candidates = equal.filter_map(|runs| runs.get(..MERGED_AT_ONCE)).chain(enclosed.map(|(runs, _)| runs));
        let Some(chosen) = candidates.find(|runs| runs.iter().all(|run| run.sources.is_empty())) else { return };
        let mut merged = Run { id: self.last_id + 1, lines: 0, ..chosen[0].clone() };
        for run in chosen {
            merged.level = merged.level.max(run.level + 1);
            merged.lines += run.lines;
            merged.ended = run.ended;
            merged.order_min = merged.order_min.min(run.order_min);
            merged.order_max = merged.order_max.max(run.order_max);
            merged.sources.push(run.id);
        }
        self.last_id = merged.id;
        let at = self.runs.iter().position(|run| run.id == merged.sources[0]).unwrap_or(0);
        self.runs.insert(at, merged);
    }
}

/// Moves the first blocks of a run's sources into it. Returns the sources once they are all empty.
fn merge_some(cx: &mut ServiceCtx<'_>, run: &mut Run) -> Result<Vec<u64>> {
    let read = Vec::from_iter(run.sources.iter().map(|source| run::blocks(cx, *source, None, BLOCKS_PER_STEP)));
    let read = read.into_iter().collect::<Result<Vec<_>>>()?;
    // A source that filled its read may have further entries from here on.
    let unread = read.iter().filter_map(|blocks| blocks.get(BLOCKS_PER_STEP - 1)).map(|block| block.last.key()).min();
    let mut blocks = Vec::from_iter(read.into_iter().flatten());
    blocks.sort_by_key(|block| block.last.key());
    let movable = blocks.partition_point(|block| unread.is_none_or(|unread| block.last.key() <= unread));
    let moved = &blocks[..movable.min(MOVED_PER_STEP)];
    if let Some(end) = moved.last().map(|block| block.last) {
        let start = run.merged_to.replace(end).map(|at| at.key());
        let mut entries = Vec::new();
        for block in blocks.iter().filter(|block| block.first.key() <= end.key()) {
            entries.extend(
                block.entries()?.into_iter().filter(|it| Some(it.at.key()) > start && it.at.key() <= end.key()),
            );
        }
        moved.iter().try_for_each(|block| block.remove(cx))?;
        run::append(cx, run.id, entries)?;
    }
    if unread.is_some() || moved.len() < blocks.len() {
        return Ok(Vec::new());
    }
    run.merged_to = None;
    Ok(std::mem::take(&mut run.sources))
}

/// Returns whether the run is gone.
fn delete_some(cx: &mut ServiceCtx<'_>, run: u64) -> Result<bool> {
    let blocks = run::blocks(cx, run, None, BLOCKS_PER_STEP)?;
    let mut burned = Vec::new();
    for block in blocks.iter().filter(|block| Subject(block.last.subject).item().is_some()) {
        burned.extend(block.entries()?.iter().filter(|it| it.is_burn).filter_map(|it| Subject(it.at.subject).item()));
    }
    holders::forget(cx, burned)?;
    blocks.iter().try_for_each(|block| block.remove(cx))?;
    Ok(blocks.len() < BLOCKS_PER_STEP)
}
