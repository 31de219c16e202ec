//! Players' reports, and the queue in which game masters work through them.
//!
//! ```text
//! chat.report ─▶ the reporter's key ─▶ the accused's key ─▶ the channel's key ─▶ the queue
//! ```
//!
//! Each key adds the lines that it has stored. The client only points at a line, so it cannot forge evidence.

use marchland::prelude::*;
use marchland::{CharacterEvent, Fate, Staff};

use crate::chat::{self, Channel, ChatChannel, ChatLine, Place, WORLD};
use crate::contacts::Contacts;
use crate::extend::fitting;
use crate::rosters::Roster;
use crate::text::check_text;
use crate::{find, history};

/// The [length](crate::extend::text_length) of a report's reason.
pub const REASON_MAX: usize = 256;
/// The open reports by the characters of one account.
pub const OPEN_PER_ACCOUNT_MAX: usize = 10;
/// The open reports of a world.
pub const OPEN_MAX: u32 = 100_000;
/// The lines of a report, and the reports of a page, unless they are too long for one message.
const ITEMS_MAX: usize = 18;
/// A draft without its lines.
const DRAFT_MAX_BYTES: usize = 3 * REASON_MAX + 384;
const QUEUE: &str = "all";

/// The request of `chat.report`.
#[derive(Message, Clone, Debug)]
#[message(name = "SocialReportRequest")]
pub struct ReportRequest {
    /// The accused character. It is ignored if there is a `line`.
    pub name: String,
    /// One line of plain text.
    pub reason: String,
    /// A line as it was received. Its text and name are ignored, and can be left out to save room.
    pub line: Option<ChatLine>,
}

#[derive(Message, Default)]
#[message(name = "SocialReports")]
struct Queue {
    last: u64,
    open: u32,
}

/// Has one stateless key for each report as a game master named it.
#[derive(Message, Default)]
#[message(name = "SocialReportDesk")]
struct Desk;

#[derive(Message, Clone)]
#[message(name = "SocialReportSummary")]
struct Summary {
    id: u64,
    time: Time,
    reporter: Character,
    /// With its name at the time, which may be the offence.
    accused: Character,
    reason: String,
}

/// A row by id, and the reply of `report.show`.
#[derive(Message)]
#[message(name = "SocialReport")]
struct Report {
    summary: Summary,
    /// The key for `chat.remove`.
    channel: String,
    /// Oldest first.
    lines: Vec<ChatLine>,
    /// The index of the reported line, unless the server no longer had it.
    reported: Option<u32>,
}

/// A report that is collecting its lines.
#[derive(Message)]
#[message(name = "SocialReportDraft")]
struct Draft {
    report: Report,
    wanted: Option<ChatLine>,
}

/// A row by number and id: the number is a character in the report, or the reporter's account.
#[derive(Message)]
#[message(name = "SocialReportLink")]
struct Link {
    number: u64,
    id: u64,
}

/// A row by id. The directory forgets the account of an erased reporter.
#[derive(Message)]
#[message(name = "SocialReportLinks")]
struct Links {
    numbers: BTreeSet<u64>,
}

#[derive(Message)]
#[message(name = "SocialReportList")]
struct List {
    after: Option<u64>,
}

#[derive(Message)]
#[message(name = "SocialReportPage")]
struct Page {
    reports: Vec<Summary>,
    next: Option<u64>,
    open: u32,
}

#[derive(Message)]
#[message(name = "SocialReportShow")]
struct Show {
    /// By default, the key.
    id: Option<u64>,
}

#[derive(Message)]
#[message(name = "SocialReportClose")]
struct Close {
    /// By default, the key.
    id: Option<u64>,
}

#[derive(Message)]
struct Exported {
    reports: Vec<Summary>,
}

pub(crate) fn register(app: &mut App) {
    app.watch_limit(QUEUE, |_, queue: Queue| {
        marchland::limits::Limited::Reports.at(queue.open.into(), OPEN_MAX.into())
    });
    app.route("chat.report", begin).plugin(rate_limit("chat.report", 10, Duration::from_secs(60)));
    app.serve(add_own).serve(add_channel::<Channel>).serve(add_channel::<Roster>).serve(file);
    app.serve(list).serve(show).serve(close).rows::<Report>().rows::<Link>().rows::<Links>();
    app.on_character_event(hear).on_character_export("reports", export);
    app.staff_command(Staff::GameMaster, "report.list", |_: &mut ServiceCtx<'_>, _: &mut Desk, page| {
        Ok(forward(list, QUEUE, page))
    });
    app.staff_command(Staff::GameMaster, "report.show", |cx: &mut ServiceCtx<'_>, _: &mut Desk, Show { id }| {
        Ok(forward(show, QUEUE, Show { id: id.or(cx.key().parse().ok()) }))
    });
    app.staff_command(Staff::GameMaster, "report.close", |cx: &mut ServiceCtx<'_>, _: &mut Desk, Close { id }| {
        Ok(forward(close, QUEUE, Close { id: id.or(cx.key().parse().ok()) }))
    });
}

fn begin(ctx: &mut Ctx<'_>, who: Entity, ReportRequest { name, reason, line }: ReportRequest) -> Result<Forward<()>> {
    check_text(ctx, &reason, REASON_MAX)?;
    // A player who has left the party or guild can still report the character.
    let channel = match line.as_ref().map(|line| chat::place(ctx, who, line.channel, &line.to)) {
        Some(Ok(Place::Channel(key) | Place::Roster(key))) => key,
        Some(Err(_)) | None => WORLD.into(),
    };
    let (reporter, accused) = (ctx.character(who)?, Character { id: CharacterId(0), name });
    let (key, summary) = (reporter.id, Summary { id: 0, time: ctx.now(), reporter, accused, reason });
    let wanted = line.map(|line| ChatLine { to: String::new(), name: String::new(), text: String::new(), ..line });
    Ok(forward(add_own, key, Draft { report: Report { summary, channel, lines: Vec::new(), reported: None }, wanted }))
}

impl Draft {
    fn is_wanted(&self, line: &ChatLine) -> bool {
        let identity = |line: &ChatLine| (line.channel, line.from, line.number, line.time);
        self.wanted.as_ref().is_some_and(|wanted| identity(wanted) == identity(line))
    }

    /// Keeps the lines that are closest to the reported one, or else to the last words of the accused.
    fn add(&mut self, new: Vec<ChatLine>) {
        let mut lines = [std::mem::take(&mut self.report.lines), new].concat();
        let Summary { accused, time, .. } = &self.report.summary;
        let last_words = lines.iter().filter(|line| line.from == accused.id).map(|line| line.time).max();
        let focus = self.wanted.as_ref().map(|line| line.time).or(last_words).unwrap_or(*time);
        lines.sort_by_key(|line| line.time.unix_ms().abs_diff(focus.unix_ms()));
        // A busy channel must crowd out neither the accused's words in any channel nor a private conversation.
        let mut counts = BTreeMap::new();
        lines.sort_by_cached_key(|line| {
            let own = counts.entry(line.channel as u8).or_insert(0);
            *own += usize::from(line.from == accused.id);
            let is_here = self.wanted.as_ref().map_or(line.number == 0, |wanted| wanted.channel == line.channel);
            (!self.is_wanted(line), !(line.from == accused.id && *own <= ITEMS_MAX / 4), !is_here)
        });
        let (mut lines, _) = fitting(lines, ITEMS_MAX, DRAFT_MAX_BYTES);
        lines.sort_by_key(|line| (line.time, line.number));
        self.report.lines = lines;
    }
}

/// Adds the local lines of one of the two, and its whispers to the other.
fn add_own(cx: &mut ServiceCtx<'_>, _: &mut Contacts, mut draft: Draft) -> Result<Forward<()>> {
    let Summary { reporter, accused, .. } = &mut draft.report.summary;
    let is_first = cx.key_character()? == reporter.id;
    if is_first {
        *accused = match &draft.wanted {
            Some(line) => cx.character(line.from)?.or_refuse("this character no longer exists")?,
            None => find(cx, &accused.name)?,
        };
        (accused.id != reporter.id).or_refuse("you cannot report yourself")?;
    }
    let other = if is_first { accused.clone() } else { reporter.clone() };
    let seen = |line: ChatLine| match line.channel == ChatChannel::Whisper {
        true => (line.to == format!("id:{}", other.id)).then(|| ChatLine { to: other.name.clone(), number: 0, ..line }),
        false => Some(ChatLine { number: 0, ..line }),
    };
    draft.add(history::all(cx)?.into_iter().filter_map(seen).collect());
    Ok(match Place::of_key(draft.report.channel.clone()) {
        _ if is_first => forward(add_own, other.id, draft),
        Place::Channel(key) => forward(add_channel::<Channel>, key, draft),
        Place::Roster(key) => forward(add_channel::<Roster>, key, draft),
    })
}

fn add_channel<S>(cx: &mut ServiceCtx<'_>, _: &mut S, mut draft: Draft) -> Result<Forward<()>> {
    let lines = history::all(cx)?;
    if lines.iter().any(|line| line.from == draft.report.summary.accused.id) {
        draft.add(lines);
    }
    let reported = draft.report.lines.iter().position(|line| draft.is_wanted(line)).map(|at| at as u32);
    Ok(forward(file, QUEUE, Report { reported, ..draft.report }))
}

/// The ids of the first few reports that are linked to a number.
fn linked(cx: &ServiceCtx<'_>, number: u64) -> Result<Vec<u64>> {
    Ok(cx.rows::<Link>(number, ITEMS_MAX)?.iter().filter(|link| link.number == number).map(|link| link.id).collect())
}

/// The top bit sets it apart from the ids of characters.
fn account_of(cx: &ServiceCtx<'_>, id: CharacterId) -> Result<u64> {
    Ok(cx.standing(id)?.map_or(id.0, |standing| standing.account) | 1 << 63)
}

fn file(cx: &mut ServiceCtx<'_>, queue: &mut Queue, mut report: Report) -> Result {
    let Summary { id, reporter, accused, .. } = &mut report.summary;
    let account = account_of(cx, reporter.id)?;
    (linked(cx, account)?.len() < OPEN_PER_ACCOUNT_MAX)
        .or_refuse(format!("you have {OPEN_PER_ACCOUNT_MAX} open reports; a game master must read those first"))?;
    (queue.open < OPEN_MAX).or_refuse("too many reports are waiting; try again later")?;
    // From the clock, so that a restored world does not use an id again.
    *id = (queue.last + 1).max(cx.now().unix_ms());
    let id = *id;
    *queue = Queue { last: id, open: queue.open + 1 };
    let characters = BTreeSet::from_iter(report.lines.iter().map(|line| line.from).chain([reporter.id, accused.id]));
    characters.iter().try_for_each(|character| cx.track(*character))?;
    let numbers = BTreeSet::from_iter(characters.iter().map(|character| character.0).chain([account]));
    numbers.iter().try_for_each(|&number| cx.put_row((number, id), &Link { number, id }))?;
    cx.put_row(id, &Links { numbers }).and_then(|()| cx.put_row(id, &report))
}

fn list(cx: &mut ServiceCtx<'_>, queue: &mut Queue, List { after }: List) -> Result<Page> {
    let found = cx.rows::<Report>(after.unwrap_or(0).saturating_add(1), ITEMS_MAX + 1)?;
    let (reports, rest) = fitting(found.into_iter().map(|report| report.summary), ITEMS_MAX, 32);
    Ok(Page { next: rest.and(reports.last()).map(|last| last.id), reports, open: queue.open })
}

fn need<R: Message>(cx: &ServiceCtx<'_>, id: u64) -> Result<R> {
    cx.row(id)?.or_refuse("there is no open report with this id")
}

fn show(cx: &mut ServiceCtx<'_>, _: &mut Queue, Show { id }: Show) -> Result<Report> {
    need(cx, id.unwrap_or(0))
}

fn close(cx: &mut ServiceCtx<'_>, queue: &mut Queue, Close { id }: Close) -> Result {
    let id = id.unwrap_or(0);
    need::<Links>(cx, id)?.numbers.into_iter().try_for_each(|number| cx.remove_row::<Link>((number, id)))?;
    queue.open -= 1;
    cx.remove_row::<Links>(id).and_then(|()| cx.remove_row::<Report>(id))
}

fn hear(cx: &mut ServiceCtx<'_>, queue: &mut Queue, event: CharacterEvent) -> Result {
    let Fate::Erased { .. } = event.fate else { return Ok(()) };
    let ids = linked(cx, event.id.0)?;
    for &id in &ids {
        let mut report = need::<Report>(cx, id)?;
        if report.summary.accused.id == event.id {
            close(cx, queue, Close { id: Some(id) })?;
            continue;
        }
        if report.summary.reporter.id == event.id {
            (report.summary.reporter.name, report.summary.reason) = (format!("#{}", event.id), String::new());
            report
                .lines
                .iter_mut()
                .filter(|line| line.channel == ChatChannel::Whisper)
                .for_each(|line| line.to.clear());
        }
        for line in report.lines.iter_mut().filter(|line| line.from == event.id) {
            (line.name, line.text) = (format!("#{}", event.id), String::new());
        }
        cx.put_row(id, &report).and_then(|()| cx.remove_row::<Link>((event.id.0, id)))?;
    }
    if ids.len() == ITEMS_MAX { cx.start_timer(hear, event.id, Schedule::at(cx.now()), event) } else { Ok(()) }
}

/// Only the character's own reports: the accused must not learn who reported it.
fn export(cx: &ServiceCtx<'_>, _: &Queue, id: CharacterId) -> Result<Option<Exported>> {
    let reports = linked(cx, account_of(cx, id)?)?.into_iter().map(|report| Ok(need::<Report>(cx, report)?.summary));
    let mut reports = reports.collect::<Result<Vec<_>>>()?;
    reports.retain(|summary| summary.reporter.id == id);
    Ok((!reports.is_empty()).then_some(Exported { reports }))
}
