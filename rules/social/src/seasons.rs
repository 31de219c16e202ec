//! What happens to a season's scores besides playing: rewards at its end, and hidden, removed and exported entries.

use marchland::prelude::*;
use marchland::{CharacterEvent, Fate, Staff};

use crate::leaderboards::{Boards, LeaderboardEntry, Leaderboards, PAGE_MAX, SEASON_SETTLES, Seasons, keys};
use crate::ranking::{Position, Ranked, Ranking};
use crate::{ByName, find, migrate};

/// A row of a season that has an end, and the message of its timer.
#[derive(Message, Clone, Copy, Default)]
#[message(name = "SocialSeasonEnd")]
struct End {
    rewarded: u32,
    /// The first entry that is not rewarded yet. Unlike a rank, it stays valid when entries are removed.
    next: Option<Position>,
    is_done: bool,
}

/// One for each entry, so that a reward that fails is kept for an operator, and delays no other.
#[derive(Message)]
#[message(name = "SocialSeasonReward")]
struct Reward {
    entry: LeaderboardEntry,
}

/// The score of a deleted character, as a row by character.
#[derive(Message)]
#[message(name = "SocialHiddenScore")]
struct Hidden {
    id: CharacterId,
    score: i64,
}

/// The request of `leaderboard.remove`.
#[derive(Message)]
#[message(name = "SocialRemoveScore")]
struct Remove {
    name: String,
    previous: Option<bool>,
}

#[derive(Message)]
#[message(name = "SocialBoardList")]
struct BoardList {
    boards: Vec<String>,
}

pub(crate) fn register(app: &mut App) {
    app.serve(end).serve(reward).serve(remove).rows::<End>().rows::<Hidden>().on_character_event(hear);
    app.serve(migrate::reindex_season);
    app.track_all::<Ranking>(|cx| keys(cx).unwrap_or_default());
    app.on_character_export("scores", |cx, _: &Ranking, id| {
        Ok(cx.row::<Position>(id)?.map(|position| Hidden { id, score: position.score }).or(cx.row(id)?))
    });
    app.staff_command(Staff::Viewer, "leaderboard.list", |cx: &mut ServiceCtx<'_>, _: &mut Boards, (): ()| {
        Ok(BoardList { boards: cx.setting::<Leaderboards>()?.boards.keys().map(|name| (*name).to_owned()).collect() })
    });
    let find_season = |cx: &mut ServiceCtx<'_>, _: &mut Boards, Remove { name, previous }| {
        let (key, _) = Seasons::of(cx.rules(), cx.key())?.at(cx.now(), previous == Some(true))?;
        Ok(forward(remove, key, ByName { name }))
    };
    app.staff_command(Staff::GameMaster, "leaderboard.remove", find_season);
}

/// The board of the current key, and the name of its season.
fn season<'a>(cx: &ServiceCtx<'a>) -> (&'a str, Time) {
    let (board, start) = cx.key().rsplit_once(' ').unwrap_or_default();
    (board, Time::from_unix_ms(start.parse().unwrap_or(0)))
}

/// Starts the timer of a season that ends after `earliest`. Returns false once rewards have made the ranks final.
pub(crate) fn schedule_end(cx: &mut ServiceCtx<'_>, earliest: Time) -> Result<bool> {
    if let Some(known) = cx.row::<End>(())? {
        return Ok(known.rewarded == 0);
    }
    let (board, name) = season(cx);
    if let Ok(seasons) = Seasons::of(cx.rules(), board)
        && let Some(ends) = seasons.start_after(name, 1)
        && ends > earliest
    {
        cx.put_row((), &End::default())?;
        cx.start_timer(end, "", Schedule::at(ends + SEASON_SETTLES), End::default())?;
    }
    Ok(true)
}

/// Whether a new score counts. The news of a rename or a deletion can overtake it.
pub(crate) fn admits(cx: &mut ServiceCtx<'_>, character: &mut Character) -> Result<bool> {
    if let Some(standing) = cx.standing(character.id)? {
        if standing.is_deleted {
            return Ok(false);
        }
        let Some(name) = standing.name else { return Ok(false) };
        character.name = name;
    }
    schedule_end(cx, Time::default())
}

fn end(cx: &mut ServiceCtx<'_>, _: &mut Ranking, mut state: End) -> Result {
    let (board, name) = season(cx);
    // A patch may have moved the end.
    if let Ok(seasons) = Seasons::of(cx.rules(), board)
        && let Some(ends) = seasons.start_after(name, 1)
        && ends > cx.now()
    {
        return cx.start_timer(end, "", Schedule::at(ends + SEASON_SETTLES), state);
    }
    let top = cx.setting::<Leaderboards>()?.rewards.get(board).map_or(0, |(top, _)| *top);
    let count = top.saturating_sub(state.rewarded).min(PAGE_MAX) as usize;
    let rows: Vec<Ranked> = state.next.map_or_else(|| cx.rows((), count + 1), |next| cx.rows(next.key(), count + 1))?;
    state.next = rows.get(count).map(|row| row.position);
    for Ranked { character: Character { id, name }, position } in rows.into_iter().take(count) {
        state.rewarded += 1;
        let entry = LeaderboardEntry { rank: state.rewarded, id, name, score: position.score };
        cx.send(To::key(reward, board), Reward { entry })?;
    }
    state.is_done = state.next.is_none() || state.rewarded >= top;
    cx.put_row((), &state)?;
    if state.is_done { Ok(()) } else { cx.start_timer(end, "", Schedule::at(cx.now()), state) }
}

fn reward(cx: &mut ServiceCtx<'_>, _: &mut Boards, Reward { entry }: Reward) -> Result {
    let (_, hook) = cx.setting::<Leaderboards>()?.rewards.get(cx.key()).or_refuse("the board has no rewards now")?;
    hook(cx, entry)
}

/// Deletes some of this file's rows, and returns whether the season must be kept for now.
pub(crate) fn is_busy(cx: &mut ServiceCtx<'_>) -> Result<bool> {
    // After a long outage, the rewards and the deletion are due together.
    if cx.row::<End>(())?.is_some_and(|end| !end.is_done) {
        return Ok(true);
    }
    cx.remove_row::<End>(())?;
    let hidden = cx.rows::<Hidden>((), PAGE_MAX as usize)?;
    hidden.iter().try_for_each(|row| cx.remove_row::<Hidden>(row.id)).map(|()| !hidden.is_empty())
}

/// Removes a character's score, whether it is shown or hidden.
fn take(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, id: CharacterId) -> Result<Option<i64>> {
    if let Some(Hidden { score, .. }) = cx.row(id)? {
        return cx.remove_row::<Hidden>(id).map(|()| Some(score));
    }
    let Some(position) = ranking.position_of(cx, id)? else { return Ok(None) };
    ranking.remove(cx, position)?;
    cx.remove_row::<Position>(id).map(|()| Some(position.score))
}

fn remove(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, ByName { name }: ByName) -> Result {
    take(cx, ranking, find(cx, &name)?.id)?.map(drop).or_refuse("this character has no score in this season")
}

fn hear(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, CharacterEvent { id, fate }: CharacterEvent) -> Result {
    match fate {
        Fate::Deleted => take(cx, ranking, id)?.map_or(Ok(()), |score| cx.put_row(id, &Hidden { id, score })),
        Fate::Undeleted => {
            let (Some(Hidden { score, .. }), Some(character)) = (cx.row(id)?, cx.character(id)?) else { return Ok(()) };
            cx.remove_row::<Hidden>(id)?;
            let newer = cx.row(id)?;
            ranking.set(cx, character, newer, score)
        }
        Fate::Erased { .. } => take(cx, ranking, id).map(drop),
        Fate::Renamed { .. } => Ok(()),
    }
}
