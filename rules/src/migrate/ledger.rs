//! Before behaviour 6, the ledger's one key had a row for each line and subject. It sends those rows to the parts, and
//! deletes them in the same step.

use marchland_region_core::hash;

use crate::goods::LineClass;
use crate::goods::ledger::filing::{Filed, Filings, Subject};
use crate::goods::ledger::{Holder, Ledger, Position};
use crate::limits::ROWS_READ_MAX;
use crate::mail::Mail;
use crate::shipment::Line;
use crate::{App, ItemId, Message, Result, Schedule, ServiceCtx};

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

/// It deleted old lines. Some may still wait in a channel, and are ignored.
#[derive(Message)]
#[message(name = "MarchlandLedgerTrim")]
struct Trim;

#[derive(Message)]
#[message(name = "MarchlandLedgerMigrate")]
struct Migrate;

impl App {
    pub(crate) fn add_ledger_migration(&mut self) -> &mut Self {
        self.services.built_in(|_: &mut ServiceCtx<'_>, _: &mut Ledger, _: Trim| Ok(()));
        self.services.built_in(migrate).row::<Entry>().row::<Batch>().row::<Latest>();
        self
    }
}

impl ServiceCtx<'_> {
    /// It also continues a migration whose timer has failed.
    pub(crate) fn start_ledger_migration(&mut self) {
        self.post_always(&Mail::new::<Ledger, _>("", &Migrate));
    }

    /// Sends some rows of a subject ahead of their turn. Returns whether more may be left.
    pub(crate) fn migrate_ledger_subject(&mut self, subject: &str) -> Result<bool> {
        let newest = Position { subject: hash_of(subject), order: u64::MAX, number: u64::MAX };
        let entries = entries(self, newest, ROWS_READ_MAX)?;
        let holder = match Subject::named(subject).item() {
            Some(item) => self.row::<Latest>(item.0)?.and_then(|latest| Holder::after(&latest.line)),
            None => None,
        };
        let has_more = entries.len() == ROWS_READ_MAX;
        send(self, entries, holder)?;
        Ok(has_more)
    }
}

fn hash_of(subject: &str) -> u64 {
    hash(0, subject.as_bytes())
}

fn name_of(item: ItemId) -> String {
    format!("item {item}")
}

fn entries(cx: &ServiceCtx<'_>, from: Position, limit: usize) -> Result<Vec<Entry>> {
    Ok(cx.rows::<Entry>(from.key(), limit)?.into_iter().filter(|it| it.at.subject == from.subject).collect())
}

/// The timer paces it at about 5,000 rows of each type a second.
fn migrate(cx: &mut ServiceCtx<'_>, _: &mut Ledger, _: Migrate) -> Result {
    if !cx.conditions.congested.is_empty() {
        return cx.start_timer(migrate, "", Schedule::at(cx.now()), Migrate);
    }
    let entries = cx.rows::<Entry>((), ROWS_READ_MAX)?;
    let latest = cx.rows::<Latest>((), ROWS_READ_MAX)?;
    let batches = cx.rows::<Batch>((), ROWS_READ_MAX)?;
    if [entries.len(), latest.len(), batches.len()].contains(&ROWS_READ_MAX) {
        cx.start_timer(migrate, "", Schedule::at(cx.now()), Migrate)?;
    }
    batches.iter().try_for_each(|batch| cx.remove_row::<Batch>(batch.last))?;
    send(cx, entries, latest.iter().filter_map(|latest| Holder::after(&latest.line)))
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
