//! The ledger: a built-in service with one key. It files each line under its holders and its item, so that a page of a
//! statement is one read.

use std::cmp::Reverse;

use marchland_region_core::hash;

use super::depot::Depot;
use super::line::{Append, Line, Party, Stage};
use super::orders::parse_item;
use super::supply;
use crate::limits::{LEDGER_KEPT_DEFAULT, MESSAGE_MAX_BYTES};
use crate::service::mail::{Draft, Mail};
use crate::{App, CharacterId, Forward, ItemId, Message, OrRefuse, Result, Rules, ServiceCtx, Staff, Time};

const PAGE_MAX: usize = 50;
/// Each line takes up to five writes to delete.
const TRIMMED_AT_ONCE: u64 = 128;
const TRIMS_MAX: u64 = 32;

#[derive(Message, Default)]
#[message(name = "MarchlandLedger")]
pub(super) struct Ledger {
    /// The number of lines that have arrived, and of those that are deleted.
    last: u64,
    deleted: u64,
    /// The messages on their way that delete old lines.
    trims: u64,
    /// See [`Line::is_burn_outside`].
    pub(super) burned_outside: u64,
}

/// The commands take their subject as the key, and pass themselves on.
#[derive(Message, Default)]
#[message(name = "MarchlandLedgerDesk")]
pub(super) struct Desk;

#[derive(Message)]
#[message(name = "MarchlandLedgerEntry")]
struct Entry {
    at: Position,
    line: Line,
}

#[derive(Message, Clone, Copy)]
struct Position {
    /// The hash of a holder or an item.
    subject: u64,
    order: u64,
    number: u64,
}

/// The rows of one message, for deleting them.
#[derive(Message, Default)]
#[message(name = "MarchlandLedgerBatch")]
struct Batch {
    last: u64,
    entries: Vec<Position>,
    burned: Vec<ItemId>,
}

/// An item's last line, which is kept for as long as the item exists.
#[derive(Message)]
#[message(name = "MarchlandLedgerLatest")]
struct Latest {
    line: Line,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerTrim")]
struct Trim;

#[derive(Message)]
struct LedgerStatement {
    /// `next` of the previous page.
    before: Option<String>,
    /// A holder as lines name it, instead of the character that the key names.
    holder: Option<String>,
}

#[derive(Message)]
struct LedgerItem {
    /// `next` of the previous page.
    before: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerRead")]
struct Read {
    subject: String,
    item: Option<ItemId>,
    before: Option<String>,
}

#[derive(Message)]
struct LedgerPage {
    /// Of the statement, or of the item.
    holder: String,
    /// Newest first.
    lines: Vec<LedgerLine>,
    next: Option<String>,
    /// Whether the ledger has deleted any old lines.
    is_trimmed: bool,
}

#[derive(Message)]
struct LedgerLine {
    time: Time,
    asset: String,
    count: u64,
    /// What the holder of the statement has gained.
    change: i64,
    /// Text, because JavaScript cannot represent every id.
    item: Option<String>,
    from: String,
    to: String,
    stage: Stage,
    cause: String,
    note: String,
}

impl Position {
    fn key(self) -> (u64, Reverse<u64>, Reverse<u64>) {
        (self.subject, Reverse(self.order), Reverse(self.number))
    }
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(append).built_in(trim).built_in(read).rows.extend([Entry::CODE, Batch::CODE, Latest::CODE]);
    app.built_in_command("ledger.statement", true, statement);
    app.built_in_command("ledger.item", true, |cx: &mut ServiceCtx<'_>, _: &mut Desk, LedgerItem { before }| {
        let item = parse_item(cx.key())?;
        pass_on::<LedgerPage>(&Read { subject: format!("item {item}"), item: Some(item), before })
    });
    app.open_to(Staff::Viewer, "ledger.statement").open_to(Staff::Viewer, "ledger.item").plugin(supply::register);
}

pub(super) fn pass_on<R: Message>(request: &impl Message) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Ledger, _>("", request)))
}

impl Line {
    /// The holder that has lost the goods, and the one that has gained them.
    fn ends(&self) -> [Option<&Party>; 2] {
        [(&self.from, Stage::Received), (&self.to, Stage::Sent)]
            .map(|(party, absent_in)| Some(party).filter(|it| **it != Party::Nowhere && self.stage != absent_in))
    }

    fn subjects(&self, rules: &Rules) -> Vec<String> {
        let parties = match self.ends() {
            [None, None] => vec![if self.is_mint() { &self.to } else { &self.from }],
            // The sender's statement also says who got its goods in the end.
            [None, Some(to @ Party::Character { .. })] if matches!(self.from, Party::Character { .. }) => {
                vec![&self.from, to]
            }
            ends => ends.into_iter().flatten().collect(),
        };
        let subject = |party: &Party| match party {
            Party::Key { service: Depot::CODE, key, .. } => format!("character id:{key}"),
            other => other.holder(rules),
        };
        parties.into_iter().map(subject).chain(self.lot.item.map(|item| format!("item {item}"))).collect()
    }

    fn describe(self, rules: &Rules, subject: &str) -> LedgerLine {
        let [lost, gained] = self.ends().map(|end| i64::from(end.is_some_and(|it| it.holder(rules) == subject)));
        LedgerLine {
            time: self.time(),
            asset: rules.app.goods.assets.id_of(&self.lot.account()),
            count: self.lot.count,
            change: (gained - lost) * i64::try_from(self.lot.count).unwrap_or(i64::MAX),
            item: self.lot.item.map(|item| item.to_string()),
            from: self.from.holder(rules),
            to: self.to.holder(rules),
            stage: self.stage,
            cause: self.cause,
            note: self.note,
        }
    }
}

fn append(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, Append { lines }: Append) -> Result {
    // All reads come before the first error, so that one more run is enough.
    let known = Vec::from_iter(lines.iter().filter_map(|line| Some(cx.row::<Latest>(line.lot.item?.0).map(drop))));
    supply::add(cx, &lines).and(known.into_iter().collect::<Result>())?;
    let mut batch = Batch::default();
    for line in lines {
        ledger.last += 1;
        ledger.burned_outside += u64::from(line.is_burn_outside());
        for subject in line.subjects(cx.rules) {
            let at = Position { subject: hash(0, subject.as_bytes()), order: line.order, number: ledger.last };
            cx.put_row(at.key(), &Entry { at, line: line.clone() })?;
            batch.entries.push(at);
        }
        if let Some(item) = line.lot.item
            && cx.row::<Latest>(item.0)?.is_none_or(|latest| latest.line.order <= line.order)
        {
            batch.burned.extend(line.is_burn().then_some(item));
            cx.put_row(item.0, &Latest { line })?;
        }
    }
    ledger.trim_soon(cx);
    cx.put_row(ledger.last, &Batch { last: ledger.last, ..batch })
}

impl Ledger {
    fn trim_soon(&mut self, cx: &mut ServiceCtx<'_>) {
        let excess =
            (self.last - self.deleted).saturating_sub(cx.rules.app.goods.lines_kept.unwrap_or(LEDGER_KEPT_DEFAULT));
        // Several can be on their way, or deleting could not keep up with a busy world.
        while excess / TRIMMED_AT_ONCE > self.trims && self.trims < TRIMS_MAX {
            self.trims += 1;
            cx.post_always(&Mail::new::<Self, _>("", &Trim));
        }
    }
}

fn trim(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, _: Trim) -> Result {
    let end = ledger.deleted + TRIMMED_AT_ONCE;
    for batch in
        cx.rows::<Batch>(ledger.deleted + 1, TRIMMED_AT_ONCE as usize)?.iter().take_while(|batch| batch.last <= end)
    {
        batch.entries.iter().try_for_each(|at| cx.remove_row::<Entry>(at.key()))?;
        batch.burned.iter().try_for_each(|item| cx.remove_row::<Latest>(item.0))?;
        cx.remove_row::<Batch>(batch.last)?;
        ledger.deleted = batch.last;
    }
    ledger.trims = ledger.trims.saturating_sub(1);
    ledger.trim_soon(cx);
    Ok(())
}

fn statement(
    cx: &mut ServiceCtx<'_>,
    _: &mut Desk,
    LedgerStatement { before, holder }: LedgerStatement,
) -> Result<Forward<LedgerPage>> {
    // An id also finds an erased character.
    let id = || match cx.key().strip_prefix("id:").and_then(|id| id.parse().ok()) {
        Some(id) => Ok(CharacterId(id)),
        None => cx.find(cx.key())?.map(|found| found.id).or_refuse(format!("there is no character {:?}", cx.key())),
    };
    let subject = holder.map_or_else(|| id().map(|id| Party::Character { id }.holder(cx.rules)), Ok)?;
    pass_on(&Read { subject, item: None, before })
}

fn read(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, Read { subject, item, before }: Read) -> Result<LedgerPage> {
    let parse = |text: String| text.split_once('-').and_then(|(a, b)| a.parse().ok().zip(b.parse().ok()));
    let (order, number) = before.map_or(Some((u64::MAX, u64::MAX)), parse).or_refuse("`before` is not from a page")?;
    let first = Position { subject: hash(0, subject.as_bytes()), order, number };
    let holder = item.map_or_else(|| Ok(subject.clone()), |item| holder_of(cx, item))?;
    let mut page = LedgerPage { holder, lines: Vec::new(), next: None, is_trimmed: ledger.deleted > 0 };
    for Entry { at, line } in
        cx.rows::<Entry>(first.key(), PAGE_MAX + 1)?.into_iter().filter(|it| it.at.subject == first.subject)
    {
        // No line is longer than the margin.
        if page.lines.len() == PAGE_MAX || page.encode().len() > MESSAGE_MAX_BYTES - 1536 {
            return Ok(LedgerPage { next: Some(format!("{}-{}", at.order, at.number)), ..page });
        }
        page.lines.push(line.describe(cx.rules, &subject));
    }
    Ok(page)
}

fn holder_of(cx: &ServiceCtx<'_>, item: ItemId) -> Result<String> {
    let Latest { line } = cx.row(item.0)?.or_refuse(format!("the ledger has no line for item {item}"))?;
    Ok(match line.stage {
        _ if line.is_burn() => "burned".into(),
        Stage::Sent => format!("on its way to {}", line.to.holder(cx.rules)),
        Stage::Direct | Stage::Received => line.to.holder(cx.rules),
    })
}
