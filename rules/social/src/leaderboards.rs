//! Leaderboards. Each season of a board is its own key, and the time says which season it is. A reset therefore needs
//! no work, and happens even while the world is down.

use marchland::prelude::*;
use marchland::{CharacterChanged, Rules, Staff, TimeZone};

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
    /// At midnight UTC, or at the time of [`Leaderboards::season_starts`].
    Daily,
    /// On Monday, at the same time.
    Weekly,
    /// At each multiple of this time since 1970.
    Every(Duration),
}

impl Reset {
    /// The start and the length of the season that includes `time` in UTC, in milliseconds.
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

/// The local time at which a board's seasons start.
#[derive(Clone, Copy)]
struct Start {
    hour: u8,
    minute: u8,
    zone: &'static str,
}

/// The seasons of one board. A season is named by the start that it would have in UTC, so it keeps its scores if the
/// board gets another zone, or the zone other rules.
pub(crate) struct Seasons<'a> {
    board: &'a str,
    reset: Reset,
    local: Option<(Start, &'a TimeZone)>,
}

impl<'a> Seasons<'a> {
    pub(crate) fn of(rules: &'a Rules, board: &'a str) -> Result<Self> {
        let boards = rules.setting::<Leaderboards>()?;
        let local = match boards.starts.get(board) {
            Some(start) => Some((*start, rules.time_zone(start.zone)?)),
            None => None,
        };
        Ok(Self { board, reset: boards.get(board)?.1, local })
    }

    /// The name of the season that includes `time`.
    fn name_at(&self, time: Time) -> Time {
        let Some((start, zone)) = self.local else { return time };
        Time::from_unix_ms(zone.day(time, start.hour, start.minute) * DAY_MS)
    }

    /// When the season starts that is `count` after a named one. `None` if the board has only one.
    pub(crate) fn start_after(&self, name: Time, count: u64) -> Option<Time> {
        let (first, length) = self.reset.season(name)?;
        let later = first.saturating_add(length.saturating_mul(count));
        Some(match self.local {
            Some((start, zone)) => zone.time_on(later / DAY_MS, start.hour, start.minute),
            None => Time::from_unix_ms(later),
        })
    }

    /// The key and the end of the season that includes `time`, or of the one before it.
    pub(crate) fn at(&self, time: Time, previous: bool) -> Result<(String, Option<Time>)> {
        let name = self.name_at(time);
        let season = self.reset.season(name);
        (season.is_some() || !previous).or_refuse("this leaderboard has only one season")?;
        let start = season.map_or(0, |(start, length)| start.saturating_sub(u64::from(previous) * length));
        Ok((format!("{} {start}", self.board), self.start_after(name, u64::from(!previous))))
    }
}

/// The keys of all seasons that can be read.
pub(crate) fn keys(cx: &ServiceCtx<'_>) -> Result<Vec<String>> {
    let mut keys = Vec::new();
    for board in cx.setting::<Leaderboards>()?.boards.keys() {
        let seasons = Seasons::of(cx.rules(), board)?;
        keys.extend([true, false].into_iter().flat_map(|previous| seasons.at(cx.now(), previous)).map(|(key, _)| key));
    }
    Ok(keys)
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
    starts: BTreeMap<&'static str, Start>,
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

    /// Starts the seasons of a daily or weekly board when the clocks of a [zone](TimeZone) show `hour:minute`.
    ///
    /// # Panics
    /// Unless such a board was added before, and that is a time of day.
    #[must_use]
    pub fn season_starts(mut self, board: &'static str, hour: u8, minute: u8, zone: &'static str) -> Self {
        let has_days = self.get(board).is_ok_and(|(_, reset)| matches!(reset, Reset::Daily | Reset::Weekly));
        assert!(has_days, "season_starts needs an earlier board {board} with daily or weekly seasons");
        assert!(hour < 24 && minute < 60, "{hour}:{minute:02} is not a time of day");
        self.starts.insert(board, Start { hour, minute, zone });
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
        for (name, &Start { hour, minute, zone }) in &self.starts {
            app.track_setting(&format!("leaderboard {name}"), format_args!("from {hour}:{minute:02} in {zone}"));
            app.check(move |rules| rules.time_zone(zone).map(drop));
        }
        app.untracked_setting(self).serve(record).serve(read).serve(delete).rows::<Ranked>().rows::<Position>();
        app.on_character_changed(tell_seasons).on_character_changed(changed).extend(seasons::register);
        app.open_to(Staff::Viewer, "leaderboard.page").read_only("leaderboard.page");
        app.route("leaderboard.top", |ctx, _, query| pass_on(ctx.rules(), ctx.now(), query, None));
        app.route("leaderboard.around", |ctx, who, query| {
            pass_on(ctx.rules(), ctx.now(), query, ctx.character_id(who))
        });
        app.service_command("leaderboard.page", |cx: &mut ServiceCtx<'_>, _: &mut Boards, range: LeaderboardRange| {
            let (count, skip, previous) =
                (range.count.unwrap_or(0), range.skip.unwrap_or(0), range.previous == Some(true));
            pass_on(cx.rules(), cx.now(), LeaderboardQuery { board: cx.key().to_owned(), count, skip, previous }, None)
        });
    }
}

/// Forwards a query to the key of its season.
fn pass_on(
    rules: &Rules,
    now: Time,
    query: LeaderboardQuery,
    around: Option<CharacterId>,
) -> Result<Forward<LeaderboardPage>> {
    (query.count <= PAGE_MAX).or_refuse(format!("a page has at most {PAGE_MAX} entries"))?;
    let (key, ends) = Seasons::of(rules, &query.board)?.at(now, query.previous)?;
    Ok(forward(read, key, Read { query, around, ends }))
}

/// Submits a character's score to the current season of a board.
pub fn submit(ctx: &mut Ctx<'_>, who: Entity, board: &str, score: i64) -> Result {
    let seasons = Seasons::of(ctx.rules(), board)?;
    let (key, _) = seasons.at(ctx.now(), false)?;
    let deleted_at = seasons.start_after(seasons.name_at(ctx.now()), 2);
    let character = ctx.character(who)?;
    ctx.send(To::key(record, key), Score { board: board.to_owned(), character, score, deleted_at })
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
    keys(cx)?.into_iter().try_for_each(|key| cx.send(To::key(changed, key), change.clone()))
}

fn changed(cx: &mut ServiceCtx<'_>, ranking: &mut Ranking, CharacterChanged { id, name }: CharacterChanged) -> Result {
    let Some(position) = ranking.position_of(cx, id)? else { return Ok(()) };
    match name {
        Some(name) => cx.put_row(position.key(), &Ranked { character: Character { id, name }, position }),
        None => ranking.remove(cx, position).and_then(|()| cx.remove_row::<Position>(id)),
    }
}
