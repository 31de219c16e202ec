//! Leaderboards. Each season of a board is its own key, and the time says which season it is. A reset therefore needs
//! no work, and happens even while the world is down.

use marchland::prelude::*;
use marchland::{CharacterChanged, Staff};

use crate::ranking::{Position, Ranked, Ranking};
use crate::seasons;

/// The entries of a season that have a rank. Others keep their scores, and get a rank when they rise.
pub const ENTRIES_MAX: u32 = 50_000;
/// The entries in one reply.
pub const PAGE_MAX: u32 = 50;
/// How long after its end a season still takes the scores that were on their way.
pub const SEASON_SETTLES: Duration = Duration::from_secs(5);
const PAGE_DEFAULT: u32 = 10;
const DAY_MS: u64 = 24 * 3600 * 1000;

/// How a new score combines with a character's earlier one. Higher scores rank first, so submit a time as a negative
/// number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    /// The higher one.
    Best,
    /// The new one.
    Latest,
    /// Their sum.
    Sum,
}

/// When a board starts a new season. The previous season stays readable, and earlier ones are deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reset {
    /// It has one season.
    Never,
    /// At midnight UTC.
    Daily,
    /// On Monday at midnight UTC.
    Weekly,
    /// At each multiple of this time since 1970.
    Every(Duration),
}

impl Reset {
    /// The start and the length of the season that includes `time`, in milliseconds.
    fn season(self, time: Time) -> Option<(u64, u64)> {
        let (length, offset) = match self {
            Self::Never => return None,
            Self::Daily => (DAY_MS, 0),
            // 1 January 1970 was a Thursday.
            Self::Weekly => (7 * DAY_MS, 3 * DAY_MS),
            Self::Every(period) => ((Time::default() + period).unix_ms().max(1), 0),
        };
        Some((time.unix_ms().saturating_sub((time.unix_ms() + offset) % length), length))
    }
}

/// The request of `leaderboard.top` and `leaderboard.around`.
#[derive(Message, Clone, Debug, Default)]
pub struct LeaderboardQuery {
    /// The board's name.
    pub board: String,
    /// How many entries, at most 50. 0 stands for 10.
    pub count: u32,
    /// For `top`: how many entries to leave out.
    pub skip: u32,
    /// Reads the previous season.
    pub previous: bool,
}

/// One character's place.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct LeaderboardEntry {
    /// From 1. Of two equal scores, the one that was reached first ranks higher.
    pub rank: u32,
    /// The character.
    pub id: CharacterId,
    /// Its name.
    pub name: String,
    /// Its score.
    pub score: i64,
}

/// A part of a board.
#[derive(Message, Debug)]
pub struct LeaderboardPage {
    /// Best first. For `around`, it is empty if the caller has no score.
    pub entries: Vec<LeaderboardEntry>,
    /// The entries of the whole season.
    pub total: u32,
    /// When the season ends, if it does.
    pub ends: Option<Time>,
}

/// The request of `leaderboard.page`: a [`LeaderboardQuery`] whose fields an operator can leave out.
#[derive(Message)]
struct LeaderboardRange {
    count: Option<u32>,
    skip: Option<u32>,
    previous: Option<bool>,
}

#[derive(Message)]
#[message(name = "SocialScore")]
struct Score {
    board: String,
    character: Character,
    score: i64,
    deleted_at: Option<Time>,
}

#[derive(Message)]
#[message(name = "SocialRead")]
struct Read {
    query: LeaderboardQuery,
    around: Option<CharacterId>,
    ends: Option<Time>,
}

#[derive(Message)]
#[message(name = "SocialDelete")]
struct Delete;

/// Has one stateless key for each board.
#[derive(Message, Default)]
#[message(name = "SocialBoards")]
pub(crate) struct Boards;

type Reward = Box<dyn Fn(&mut ServiceCtx<'_>, LeaderboardEntry) -> Result + Send + Sync>;

/// Adds the routes `leaderboard.top` and `leaderboard.around`, and the service command `leaderboard.page`, whose key is
/// the board's name. Only rules can [`submit`] scores.
#[derive(Default)]
pub struct Leaderboards {
    pub(crate) boards: BTreeMap<&'static str, (Keep, Reset)>,
    pub(crate) rewards: BTreeMap<&'static str, (u32, Reward)>,
}

impl Leaderboards {
    /// Adds a board. Its name has at most 40 bytes.
    #[must_use]
    pub fn board(mut self, name: &'static str, keep: Keep, reset: Reset) -> Self {
        assert!(name.len() <= 40, "the name of leaderboard {name} is longer than 40 bytes");
        self.boards.insert(name, (keep, reset));
        self
    }

    /// Runs `reward` exactly once for each of the best `top` entries when a season of `board` has ended, or at the next
    /// start if the world was down then. A message that it sends waits while the character is offline.
    ///
    /// # Panics
    /// Unless the board was added before, and has seasons.
    #[must_use]
    pub fn on_season_end(
        mut self,
        board: &'static str,
        top: u32,
        reward: impl Fn(&mut ServiceCtx<'_>, LeaderboardEntry) -> Result + Send + Sync + 'static,
    ) -> Self {
        let has_seasons = self.get(board).is_ok_and(|(_, reset)| reset != Reset::Never);
        assert!(has_seasons, "on_season_end needs an earlier board {board} with seasons");
        assert!(self.rewards.insert(board, (top, Box::new(reward))).is_none(), "{board} has two on_season_end hooks");
        self
    }

    fn get(&self, board: &str) -> Result<(Keep, Reset)> {
        self.boards.get(board).copied().or_refuse("there is no leaderboard with this name")
    }

    fn read(
        &self,
        now: Time,
        query: LeaderboardQuery,
        around: Option<CharacterId>,
    ) -> Result<Forward<LeaderboardPage>> {
        (query.count <= PAGE_MAX).or_refuse(format!("a page has at most {PAGE_MAX} entries"))?;
        let (key, ends) = self.season(&query.board, now, query.previous)?;
        Ok(forward(read, key, Read { query, around, ends }))
    }

    /// The key and the end of the season that includes `time`, or of the one before it.
    pub(crate) fn season(&self, board: &str, time: Time, previous: bool) -> Result<(String, Option<Time>)> {
        let season = self.get(board)?.1.season(time);
        (season.is_some() || !previous).or_refuse("this leaderboard has only one season")?;
        let season = season.map(|(start, length)| (start.saturating_sub(u64::from(previous) * length), length));
        Ok((key(board, season), season.map(|(start, length)| Time::from_unix_ms(start.saturating_add(length)))))
    }

    /// The keys of all seasons that can be read.
    pub(crate) fn keys(&self, now: Time) -> Vec<String> {
        let seasons = self.boards.keys().flat_map(|board| [true, false].map(|it| self.season(board, now, it)));
        seasons.flatten().map(|(key, _)| key).collect()
    }
}

impl Plugin for Leaderboards {
    fn build(self, app: &mut App) {
        for (name, (keep, reset)) in &self.boards {
            let reset = match reset {
                Reset::Every(period) => format!("every {} s", period.as_secs_f64()),
                Reset::Never | Reset::Daily | Reset::Weekly => format!("{reset:?}"),
            };
            let rewarded = self.rewards.get(name).map_or(0, |(ranks, _)| *ranks);
            app.track_setting(&format!("leaderboard {name}"), format!("{keep:?}, reset {reset}, {rewarded} rewarded"));
        }
        app.untracked_setting(self).serve(record).serve(read).serve(delete).rows::<Ranked>().rows::<Position>();
        app.on_character_changed(tell_seasons).on_character_changed(changed).extend(seasons::register);
        app.open_to(Staff::Viewer, "leaderboard.page").read_only("leaderboard.page");
        app.route("leaderboard.top", |ctx, _, query| ctx.setting::<Self>()?.read(ctx.now(), query, None));
        app.route("leaderboard.around", |ctx, who, query| {
            ctx.setting::<Self>()?.read(ctx.now(), query, ctx.character_id(who))
        });
        app.service_command("leaderboard.page", |cx: &mut ServiceCtx<'_>, _: &mut Boards, range: LeaderboardRange| {
            let (count, skip, previous) =
                (range.count.unwrap_or(0), range.skip.unwrap_or(0), range.previous == Some(true));
            cx.setting::<Self>()?.read(
                cx.now(),
                LeaderboardQuery { board: cx.key().to_owned(), count, skip, previous },
                None,
            )
        });
    }
}

fn key(board: &str, season: Option<(u64, u64)>) -> String {
    format!("{board} {}", season.map_or(0, |(start, _)| start))
}

/// Submits a character's score to the current season of a board.
pub fn submit(ctx: &mut Ctx<'_>, who: Entity, board: &str, score: i64) -> Result {
    let season = ctx.setting::<Leaderboards>()?.get(board)?.1.season(ctx.now());
    let deleted_at = season.map(|(start, length)| Time::from_unix_ms(start.saturating_add(length.saturating_mul(2))));
    let character = ctx.character(who)?;
    ctx.send(To::key(record, key(board, season)), Score { board: board.to_owned(), character, score, deleted_at })
}

fn record(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, mut new: Score) -> Result {
    if let Some(time) = new.deleted_at {
        if time <= cx.now() {
            return Ok(());
        }
        if ranking.len() == 0 {
            cx.start_timer(delete, "", Schedule::at(time), Delete)?;
        }
    }
    if !seasons::admits(cx, &mut new.character)? {
        return Ok(());
    }
    let old = cx.row::<Position>(new.character.id)?;
    let score = match (cx.setting::<Leaderboards>()?.get(&new.board)?.0, old) {
        (Keep::Latest, _) | (_, None) => new.score,
        (Keep::Best, Some(old)) => old.score.max(new.score),
        (Keep::Sum, Some(old)) => old.score.saturating_add(new.score),
    };
    if old.is_some_and(|old| old.score == score) { Ok(()) } else { ranking.set(cx, new.character, old, score) }
}

fn read(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, Read { query, around, ends }: Read) -> Result<LeaderboardPage> {
    let (count, total) = (if query.count == 0 { PAGE_DEFAULT } else { query.count }, ranking.len());
    let skipped = match around.map(|id| cx.row::<Position>(id)).transpose()? {
        None => query.skip,
        Some(None) => total,
        Some(Some(own)) => match ranking.index_of(cx, own)? {
            ENTRIES_MAX.. => total,
            index => index.saturating_sub(count / 2).min(total.saturating_sub(count)),
        },
    };
    let entry = |(Ranked { character, position }, rank): (Ranked, u32)| LeaderboardEntry {
        rank: rank + 1,
        id: character.id,
        name: character.name,
        score: position.score,
    };
    let entries = ranking.page(cx, skipped, count)?.into_iter().zip(skipped..total).map(entry).collect();
    Ok(LeaderboardPage { entries, total, ends })
}

fn delete(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, _: Delete) -> Result {
    if seasons::is_busy(cx)? || ranking.delete_some(cx)? {
        cx.start_timer(delete, "", Schedule::at(cx.now()), Delete)
    } else {
        Ok(())
    }
}

fn tell_seasons(cx: &mut ServiceCtx<'_>, _: &mut Boards, change: CharacterChanged) -> Result {
    let keys = cx.setting::<Leaderboards>()?.keys(cx.now());
    keys.into_iter().try_for_each(|key| cx.send(To::key(changed, key), change.clone()))
}

fn changed(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, CharacterChanged { id, name }: CharacterChanged) -> Result {
    let Some(position) = ranking.position_of(cx, id)? else { return Ok(()) };
    match name {
        Some(name) => cx.put_row(position.key(), &Ranked { character: Character { id, name }, position }),
        None => ranking.remove(cx, position).and_then(|()| cx.remove_row::<Position>(id)),
    }
}
