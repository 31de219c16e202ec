//! The ledger: a built-in service with one key. It files each line under its holders and its item, so that a page of a
//! statement is one read.

use std::cmp::Reverse;

use marchland_region_core::hash;

use super::depot::Depot;
use super::line::{Append, Line, Party, Stage};
use super::{statement, supply};
use crate::limits::LEDGER_KEPT_DEFAULT;
use crate::service::mail::{Draft, Mail};
use crate::{App, Forward, ItemId, Message, OrRefuse, Result, Rules, ServiceCtx};

/// Each line takes up to five writes to delete.
const TRIMMED_AT_ONCE: u64 = 128;
const TRIMS_MAX: u64 = 32;

#[derive(Message, Default)]
#[message(name = "MarchlandLedger")]
pub(super) struct Ledger {
    /// The number of lines that have arrived, and of those that are deleted.
    last: u64,
    pub(super) deleted: u64,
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
pub(super) struct Latest {
    pub(super) line: Line,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerTrim")]
struct Trim;

impl Position {
    fn key(self) -> (u64, Reverse<u64>, Reverse<u64>) {
        (self.subject, Reverse(self.order), Reverse(self.number))
    }
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(append).built_in(trim).rows.extend([Entry::CODE, Batch::CODE, Latest::CODE]);
    app.plugin(statement::register).plugin(supply::register);
}

pub(super) fn pass_on<R: Message>(request: &impl Message) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Ledger, _>("", request)))
}

impl Line {
    /// The holder that has lost the goods, and the one that has gained them.
    pub(super) fn ends(&self) -> [Option<&Party>; 2] {
        if self.is_pending {
            return [None; 2];
        }
        [(&self.from, Stage::Received), (&self.to, Stage::Sent)]
            .map(|(party, absent_in)| Some(party).filter(|it| **it != Party::Nowhere && self.stage != absent_in))
    }

    fn subjects(&self, rules: &Rules) -> Vec<String> {
        let parties = match self.ends() {
            [None, None] => vec![if self.is_mint() { &self.to } else { &self.from }],
            // A change of an item's data would crowd out its holder's movements.
            [Some(from), Some(to)] if from == to && self.lot.item.is_some() => Vec::new(),
            // The sender's statement also says where its goods arrived.
            [None, Some(to)] if matches!(self.from, Party::Character { .. }) => {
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

impl ServiceCtx<'_> {
    /// The ledger's lines of a holder or an item, newest first, each with the cursor at which it comes first.
    pub(super) fn lines_of(&self, subject: &str, cursor: Option<&str>, limit: usize) -> Result<Vec<(String, Line)>> {
        let parse = |text: &str| text.split_once('-').and_then(|(a, b)| a.parse().ok().zip(b.parse().ok()));
        let (order, number) =
            cursor.map_or(Some((u64::MAX, u64::MAX)), parse).or_refuse("`before` is not from a page")?;
        let first = Position { subject: hash(0, subject.as_bytes()), order, number };
        let entries = self.rows::<Entry>(first.key(), limit)?.into_iter().filter(|it| it.at.subject == first.subject);
        Ok(entries.map(|Entry { at, line }| (format!("{}-{}", at.order, at.number), line)).collect())
    }
}
