//! The scores of one season, in order. Finding a rank reads the state and one run of rows, however many there are.
//!
//! The rows are divided into runs. The state has the first position and the length of each run, so the rank of a row is
//! the lengths of the runs before it plus its place in its own run.

use std::cmp::Reverse;

use marchland::prelude::*;

use crate::leaderboards::{ENTRIES_MAX, PAGE_MAX};

/// A longer run is split. Two neighbours with three quarters as many between them are joined.
const RUN_MAX: usize = 200;

const _: () = assert!(RUN_MAX + PAGE_MAX as usize <= marchland::limits::ROWS_READ_MAX);

/// Of two equal scores, the one that was reached first ranks higher.
#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "SocialPosition")]
pub(crate) struct Position {
    pub(crate) score: i64,
    order: u64,
}

impl Position {
    pub(crate) fn key(self) -> (Reverse<i64>, u64) {
        (Reverse(self.score), self.order)
    }
}

#[derive(Message)]
#[message(name = "SocialRanked")]
pub(crate) struct Ranked {
    pub(crate) character: Character,
    pub(crate) position: Position,
}

#[derive(Message)]
#[message(name = "SocialRun")]
struct Run {
    from: Position,
    length: u32,
}

/// It has a [`Ranked`] row by position, and a [`Position`] row by character.
#[derive(Message, Default)]
#[message(name = "SocialRanking")]
pub(crate) struct Ranking {
    runs: Vec<Run>,
    changes: u64,
}

impl Ranking {
    pub(crate) fn len(&self) -> u32 {
        self.runs.iter().map(|run| run.length).sum()
    }

    fn run_of(&self, position: Position) -> usize {
        self.runs.partition_point(|run| run.from.key() <= position.key()).saturating_sub(1)
    }

    /// Gives a character a score in place of the one at `old`.
    pub(crate) fn set(
        &mut self,
        cx: &mut ServiceCtx<'_>,
        character: Character,
        old: Option<Position>,
        score: i64,
    ) -> Result {
        if self.runs.is_empty() {
            self.runs.push(Run { from: Position { score: i64::MAX, order: 0 }, length: 0 });
        }
        match old {
            Some(old) => self.remove(cx, old)?,
            None => {
                (self.len() < ENTRIES_MAX).or_refuse(format!("a season cannot have more than {ENTRIES_MAX} entries"))?
            }
        }
        self.changes += 1;
        let position = Position { score, order: self.changes };
        cx.put_row(character.id, &position)?;
        cx.put_row(position.key(), &Ranked { character, position })?;
        let at = self.run_of(position);
        let run = &mut self.runs[at];
        run.length += 1;
        if run.length as usize > RUN_MAX {
            let middle = cx.rows::<Ranked>(run.from.key(), RUN_MAX / 2 + 1)?.pop().or_refuse("a run has lost rows")?;
            let length = std::mem::replace(&mut run.length, RUN_MAX as u32 / 2) - RUN_MAX as u32 / 2;
            self.runs.insert(at + 1, Run { from: middle.position, length });
        }
        Ok(())
    }

    pub(crate) fn remove(&mut self, cx: &mut ServiceCtx<'_>, position: Position) -> Result {
        let at = self.run_of(position);
        self.runs[at].length -= 1;
        self.runs.dedup_by(|next, run| {
            let joins = (run.length + next.length) as usize <= RUN_MAX * 3 / 4;
            run.length += if joins { next.length } else { 0 };
            joins
        });
        cx.remove_row::<Ranked>(position.key())
    }

    /// The number of entries before this one.
    pub(crate) fn index_of(&self, cx: &ServiceCtx<'_>, position: Position) -> Result<u32> {
        let (before, rest) = self.runs.split_at(self.run_of(position));
        let Some(run) = rest.first() else { return Ok(0) };
        let rows = cx.rows::<Ranked>(run.from.key(), run.length as usize)?;
        let within = rows.partition_point(|row| row.position.key() < position.key());
        Ok(before.iter().map(|run| run.length).sum::<u32>() + within as u32)
    }

    /// At most `count` entries, after the first `skipped`.
    pub(crate) fn page(&self, cx: &ServiceCtx<'_>, mut skipped: u32, count: u32) -> Result<Vec<Ranked>> {
        for run in &self.runs {
            if skipped < run.length {
                let rows = cx.rows(run.from.key(), (skipped + count) as usize)?;
                return Ok(rows.into_iter().skip(skipped as usize).collect());
            }
            skipped -= run.length;
        }
        Ok(Vec::new())
    }

    /// Deletes some entries, and returns whether any are left. The ranking reads as empty from the first call on.
    pub(crate) fn delete_some(&mut self, cx: &mut ServiceCtx<'_>) -> Result<bool> {
        *self = Self::default();
        let rows = cx.rows::<Ranked>((), RUN_MAX)?;
        for Ranked { character, position } in &rows {
            cx.remove_row::<Ranked>(position.key())?;
            cx.remove_row::<Position>(character.id)?;
        }
        Ok(rows.len() == RUN_MAX)
    }
}
