//! Before behaviour 6, the ledger's one key has a row for each line and subject. After the upgrade, it sends those rows
//! to the parts, and deletes them in the same step.

use marchland_region_core::hash;

use super::Ledger;
use super::class::LineClass;
use super::filing::{Filed, Filings, Subject};
use super::holders::Holder;
use super::run::Position;
use crate::goods::line::Line;
use crate::goods::supply::{self, Totals};
use crate::limits::{LEDGER_KEPT_DEFAULT, ROWS_READ_MAX};
use crate::service::mail::Mail;
use crate::{App, Change, ItemId, Message, Result, ServiceCtx};

/// Each line takes up to five writes to delete.
const TRIMMED_AT_ONCE: u64 = 128;
const TRIMS_MAX: u64 = 32;

#[derive(Message)]
#[message(name = "MarchlandLedgerEntry")]
struct Entry {
    at: Position,
    line: Line,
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
#[message(name = "MarchlandLedgerMigrate")]
struct Migrate;

pub(super) fn register(app: &mut App) {
    app.services.built_in(trim).built_in(migrate).rows.extend([Entry::CODE, Batch::CODE, Latest::CODE]);
}

pub(super) fn hash_of(subject: &str) -> u64 {
    hash(0, subject.as_bytes())
}

fn name_of(item: ItemId) -> String {
    format!("item {item}")
}

pub(super) fn append(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, lines: Vec<Line>) -> Result {
    // All reads come before the first error, so that one more run is enough.
    let known = Vec::from_iter(lines.iter().filter_map(|line| Some(cx.row::<Latest>(line.lot.item?.0).map(drop))));
    supply::add(cx, ledger, Totals::of(&lines)).and(known.into_iter().collect::<Result>())?;
    let mut batch = Batch::default();
    for line in lines {
        ledger.last += 1;
        for subject in line.holders(cx.rules).into_iter().chain(line.lot.item.map(name_of)) {
            let at = Position { subject: hash_of(&subject), order: line.order, number: ledger.last };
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
        let excess = (self.last - self.deleted)
            .saturating_sub(cx.rules.app.goods.retention.lines.unwrap_or(LEDGER_KEPT_DEFAULT));
        // Several can be on their way, or deleting could not keep up with a busy world.
        while excess / TRIMMED_AT_ONCE > self.trims && self.trims < TRIMS_MAX {
            self.trims += 1;
            cx.post_always(&Mail::new::<Self, _>("", &Trim));
        }
    }
}

fn trim(cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, _: Trim) -> Result {
    if cx.in_force(Change::LedgerParts) {
        return Ok(());
    }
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

fn entries(cx: &ServiceCtx<'_>, from: Position, limit: usize) -> Result<Vec<Entry>> {
    Ok(cx.rows::<Entry>(from.key(), limit)?.into_iter().filter(|it| it.at.subject == from.subject).collect())
}

pub(super) fn lines(cx: &ServiceCtx<'_>, from: Position, limit: usize) -> Result<Vec<(Position, Line)>> {
    Ok(entries(cx, from, limit)?.into_iter().map(|Entry { at, line }| (at, line)).collect())
}

pub(super) fn holder(cx: &ServiceCtx<'_>, item: ItemId) -> Result<Option<Holder>> {
    Ok(cx.row::<Latest>(item.0)?.and_then(|latest| Holder::after(&latest.line)))
}

/// Starts the migration, or continues one whose timer has failed.
pub(super) fn migration() -> Mail {
    Mail::new::<Ledger, _>("", &Migrate)
}

/// The timer paces it at about 5,000 rows of each type a second.
fn migrate(cx: &mut ServiceCtx<'_>, _: &mut Ledger, _: Migrate) -> Result {
    if !cx.conditions.congested.is_empty() {
        return cx.at(cx.now(), migrate, Migrate);
    }
    let entries = cx.rows::<Entry>((), ROWS_READ_MAX)?;
    let latest = cx.rows::<Latest>((), ROWS_READ_MAX)?;
    let batches = cx.rows::<Batch>((), ROWS_READ_MAX)?;
    if [entries.len(), latest.len(), batches.len()].contains(&ROWS_READ_MAX) {
        cx.at(cx.now(), migrate, Migrate)?;
    }
    batches.iter().try_for_each(|batch| cx.remove_row::<Batch>(batch.last))?;
    send(cx, entries, latest.iter().filter_map(|latest| Holder::after(&latest.line)))
}

/// Sends some rows of a subject ahead of their turn. Returns whether more may be left.
pub(super) fn migrate_subject(cx: &mut ServiceCtx<'_>, subject: &str) -> Result<bool> {
    let entries =
        entries(cx, Position { subject: hash_of(subject), order: u64::MAX, number: u64::MAX }, ROWS_READ_MAX)?;
    let holder = Subject::named(subject).item().map_or(Ok(None), |item| holder(cx, item))?;
    let has_more = entries.len() == ROWS_READ_MAX;
    send(cx, entries, holder).map(|()| has_more)
}

fn send(cx: &mut ServiceCtx<'_>, entries: Vec<Entry>, holders: impl IntoIterator<Item = Holder>) -> Result {
    let mut filings = Filings::new(cx.layout());
    for holder in holders {
        cx.remove_row::<Latest>(holder.item.0)?;
        filings.add_holder(holder);
    }
    for Entry { at, line } in entries {
        cx.remove_row::<Entry>(at.key())?;
        let item = line.lot.item.filter(|item| hash_of(&name_of(*item)) == at.subject);
        let filed = Filed { number: Some(at.number), ..Filed::new(&line, LineClass::Migrated) };
        filings.add_line(&filed, vec![item.map_or(Subject::of_holder(at.subject), Subject::of_item)]);
    }
    filings.mails().for_each(|mail| cx.post_always(&mail));
    Ok(())
}
