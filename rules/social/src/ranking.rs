//! The scores of one season, in order. Finding a rank reads the state and one run of rows, however many there are.
//!
//! The rows are divided into runs. The state has the first position and the length of each run, so the rank of a row is
//! the lengths of the runs before it plus its place in its own run.
//!
//! Only the best [`ENTRIES_MAX`] have a rank. The others form one last run of any length, so they keep their scores.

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
    /// The entries that have a rank.
    pub(crate) fn len(&self) -> u32 {
        self.runs.iter().map(|run| run.length).sum::<u32>().min(ENTRIES_MAX)
    }

    /// A season that is being deleted is empty, although some of its rows are left.
    pub(crate) fn position_of(&self, cx: &ServiceCtx<'_>, id: CharacterId) -> Result<Option<Position>> {
        if self.len() == 0 { Ok(None) } else { cx.row(id) }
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
        if let Some(old) = old {
            self.remove(cx, old)?;
        }
        self.changes += 1;
        let position = Position { score, order: self.changes };
        cx.put_row(character.id, &position)?;
        cx.put_row(position.key(), &Ranked { character, position })?;
        let at = self.run_of(position);
        self.runs[at].length += 1;
        self.balance(cx)
    }

    /// Splits the long runs that have ranks, and joins those that have none.
    fn balance(&mut self, cx: &ServiceCtx<'_>) -> Result {
        let mut before = 0;
        let mut at = 0;
        while before < ENTRIES_MAX
            && let Some(run) = self.runs.get_mut(at)
        {
            if run.length as usize > RUN_MAX {
                let middle =
                    cx.rows::<Ranked>(run.from.key(), RUN_MAX / 2 + 1)?.pop().or_refuse("a run has lost rows")?;
                let length = std::mem::replace(&mut run.length, RUN_MAX as u32 / 2) - RUN_MAX as u32 / 2;
                self.runs.insert(at + 1, Run { from: middle.position, length });
            }
            before += self.runs[at].length;
            at += 1;
        }
        let rest = self.runs.drain(at..).reduce(|first, next| Run { length: first.length + next.length, ..first });
        self.runs.extend(rest);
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
        cx.remove_row::<Ranked>(position.key())?;
        self.balance(cx)
    }

    /// The number of entries before this one. It is at least [`ENTRIES_MAX`] if this one has no rank.
    pub(crate) fn index_of(&self, cx: &ServiceCtx<'_>, position: Position) -> Result<u32> {
        let (before, rest) = self.runs.split_at(self.run_of(position));
        let Some(run) = rest.first() else { return Ok(0) };
        let rows = cx.rows::<Ranked>(run.from.key(), RUN_MAX.min(run.length as usize))?;
        let within = rows.partition_point(|row| row.position.key() < position.key());
        Ok(before.iter().map(|run| run.length).sum::<u32>() + within as u32)
    }

    /// At most `count` entries, after the first `skipped`.
    pub(crate) fn page(&self, cx: &ServiceCtx<'_>, mut skipped: u32, count: u32) -> Result<Vec<Ranked>> {
        if skipped >= self.len() {
            return Ok(Vec::new());
        }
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

#[cfg(test)]
mod tests {
    use marchland::json;

    use super::*;

    #[derive(Message)]
    struct Set {
        first: u64,
        count: u64,
        score: i64,
    }

    #[derive(Message)]
    struct Ranks {
        of_first: u32,
        last_id: u64,
        runs: u32,
    }

    fn set(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, Set { first, count, score }: Set) -> Result<Ranks> {
        let old = cx.row(CharacterId(first))?;
        for id in (first..first + count).map(CharacterId) {
            ranking.set(cx, Character { id, name: String::new() }, old, score)?;
        }
        Ok(Ranks {
            of_first: ranking.index_of(cx, cx.row(CharacterId(first))?.unwrap())?,
            last_id: ranking.page(cx, ranking.len() - 1, 1)?[0].character.id.0,
            runs: ranking.runs.len() as u32,
        })
    }

    #[test]
    #[ignore = "runs in .ci/run"]
    fn a_full_board_takes_every_score_and_ranks_the_best() {
        let mut world =
            TestWorld::new(|app: &mut App| _ = app.rows::<Ranked>().rows::<Position>().service_command("set", set));
        let mut set = |first: u64, count: u64, score: i64| {
            let ranks =
                world.service_command("set", "", json!({ "first": first, "count": count, "score": score })).unwrap();
            ["of_first", "last_id", "runs"].map(|field| ranks[field].as_u64().unwrap())
        };
        (1..=51_000).step_by(200).for_each(|first| _ = set(first, 200, 5));
        assert_eq!(set(60_000, 1, 9), [0, 49_999, 501]);
        assert!(set(60_001, 1, 1)[0] >= ENTRIES_MAX.into());
        assert_eq!(set(60_001, 1, 8)[..2], [1, 49_998]);
        let last = (1..=300).map(|id| set(id, 1, 0)[1]).max();
        assert_eq!(last, Some(50_298));
    }
}
