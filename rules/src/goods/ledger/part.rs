//! One part of the ledger. It appends each message as one row to the inbox of a class, and sorts a full inbox into a
//! run. So a line costs the same however many there are.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use marchland_region_core::service::Share;
use marchland_types::ServiceLayout;

use super::filing::{Filed, Filing, Subject};
use super::run::{self, Block, Entry, Position, Run, Runs, SortKey};
use super::{holders, upkeep};
use crate::mail::Mail;
use crate::shipment::{LEDGER_PART, Line, LineClass};
use crate::stored::decode;
use crate::{App, Bytes, Message, Result, ServiceCtx, Time};

/// Sorting and compressing so many takes about a millisecond.
const INBOX_LINES_MAX: u64 = 1024;
/// Every read of a statement scans them.
const INBOX_ROWS_MAX: u32 = 128;

const _: () = assert!(Part::CODE == LEDGER_PART);

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerPart")]
pub(crate) struct Part {
    last_number: u64,
    pub(super) inboxes: Vec<Inbox>,
    pub(super) is_trimmed: bool,
    /// When its timer is due.
    pub(super) upkeep_at: Option<Time>,
}

impl Part {
    /// A message to the part that has a hash. Its key is the number of the first group that had it, because a split
    /// divides a part's rows without renaming them.
    pub(super) fn mail(layout: ServiceLayout, hash: u64, message: &impl Message) -> Mail {
        Mail::new::<Self, _>(layout.original().group_of(hash), message).placed_by(hash)
    }
}

#[derive(Message)]
pub(super) struct Inbox {
    pub(super) class: LineClass,
    rows: u32,
    lines: u64,
    pub(super) began: Time,
    ended: Time,
}

/// A row of an inbox, keyed by its class and its number.
#[derive(Message)]
#[message(name = "MarchlandLedgerArrived")]
struct Arrived {
    lines: Vec<Filed>,
}

impl Arrived {
    fn entries(self) -> impl Iterator<Item = Entry> {
        self.lines.into_iter().flat_map(|Filed { subjects, order, number, is_burn, line, .. }| {
            let at = move |subject| Position { subject, order, number: number.unwrap_or(0) };
            subjects.into_iter().map(move |subject| Entry { at: at(subject), is_burn, line: line.clone() })
        })
    }
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(file).built_in(upkeep::tend);
    app.services.row::<Arrived>().row::<Block>().row::<Runs>().row::<holders::Page>();
}

/// One side's part of a row. Both keep all runs and inboxes, whose counts of lines then cover both sides.
pub(crate) fn divide(code: u32, row: &Bytes, share: Share) -> Result<Option<Bytes>> {
    let has = |subject: u64| share.has(Subject(subject).hash());
    Ok(match code {
        Arrived::CODE => {
            let Arrived { mut lines } = decode(row)?;
            lines.iter_mut().for_each(|filed| filed.subjects.retain(|subject| has(*subject)));
            lines.retain(|filed| !filed.subjects.is_empty());
            Some(Arrived { lines }.encode().into())
        }
        Block::CODE => decode::<Block>(row)?.with_subjects(has)?.map(|block| block.encode().into()),
        holders::Page::CODE => {
            let page: holders::Page = decode(row)?;
            page.holders.iter().any(|it| has(Subject::of_item(it.item).0)).then(|| row.clone())
        }
        _ => Some(row.clone()),
    })
}

fn file(cx: &mut ServiceCtx<'_>, part: &mut Part, mut filing: Filing) -> Result {
    filing.pass_on_moved(cx);
    let Filing { lines, holders } = filing;
    holders::update(cx, holders)?;
    let mut by_class = BTreeMap::<_, Vec<_>>::new();
    for mut filed in lines {
        part.last_number += 1;
        filed.number.get_or_insert(part.last_number);
        by_class.entry(filed.class).or_default().push(filed);
    }
    let retention = &cx.rules.app.goods.retention;
    for (class, lines) in by_class {
        let known = part.inboxes.extract_if(.., |inbox| inbox.class == class).next();
        let mut inbox = known.unwrap_or(Inbox { class, rows: 0, lines: 0, began: cx.now(), ended: cx.now() });
        inbox.rows += 1;
        inbox.lines += lines.len() as u64;
        inbox.ended = cx.now();
        cx.put_row((class as u32, inbox.rows), &Arrived { lines })?;
        if inbox.rows >= INBOX_ROWS_MAX || inbox.lines >= INBOX_LINES_MAX.min(retention.lines(class) / 4) {
            let mut runs = Runs::load(cx)?;
            inbox.seal(cx, &mut runs)?;
            upkeep::after_seal(cx, part, runs)?;
        } else {
            upkeep::schedule(cx, part, inbox.began + retention.age(class))?;
            part.inboxes.push(inbox);
        }
    }
    Ok(())
}

impl Inbox {
    pub(super) fn seal(self, cx: &mut ServiceCtx<'_>, runs: &mut Runs) -> Result {
        let Self { class, rows, lines, began, ended } = self;
        let entries = Vec::from_iter(cx.rows(class as u32, rows as usize)?.into_iter().flat_map(Arrived::entries));
        (1..=rows).try_for_each(|row| cx.remove_row::<Arrived>((class as u32, row)))?;
        let orders = entries.iter().map(|entry| entry.at.order);
        runs.last_id += 1;
        runs.runs.push(Run {
            id: runs.last_id,
            class,
            level: 0,
            lines,
            began,
            ended,
            order_min: orders.clone().min().unwrap_or(0),
            order_max: orders.max().unwrap_or(0),
            sources: Vec::new(),
            merged_to: None,
        });
        run::append(cx, runs.last_id, entries)
    }
}

/// The first entries of a subject that a search has seen. During a merge, two runs can have the same one.
struct Found {
    from: Position,
    limit: usize,
    entries: BTreeMap<SortKey, Entry>,
}

impl Found {
    /// Whether an entry at this position, or a later one, could be among the first.
    fn wants(&self, at: Position) -> bool {
        let last = if self.entries.len() >= self.limit { self.entries.keys().next_back() } else { None };
        at.subject <= self.from.subject && last.is_none_or(|last| at.key() < *last)
    }

    fn add(&mut self, entries: impl IntoIterator<Item = Entry>) {
        for entry in entries {
            if entry.at.key() >= self.from.key() && self.wants(entry.at) {
                self.entries.insert(entry.at.key(), entry);
            }
            if self.entries.len() > self.limit {
                self.entries.pop_last();
            }
        }
    }
}

pub(super) fn lines(cx: &ServiceCtx<'_>, from: Position, limit: usize) -> Result<Vec<(Position, Line)>> {
    let part: Part = cx.record(&cx.mail.to.state_key())?.map_or_else(|| Ok(Part::default()), |it| decode(&it))?;
    let mut runs = Runs::load(cx)?.runs;
    runs.retain(|run| run.order_min <= from.order);
    runs.sort_by_key(|run| Reverse(run.order_max));
    // All reads come before the first error, so that one more run is enough.
    let inboxes = Vec::from_iter(part.inboxes.iter().map(|it| cx.rows::<Arrived>(it.class as u32, it.rows as usize)));
    let first_blocks = Vec::from_iter(runs.iter().map(|run| run::blocks(cx, run.id, Some(from), 2)));
    let mut found = Found { from, limit, entries: BTreeMap::new() };
    for rows in inboxes {
        found.add(rows?.into_iter().flat_map(Arrived::entries));
    }
    for (run, blocks) in runs.iter().zip(first_blocks) {
        let mut blocks = blocks?;
        if !found.wants(Position { order: run.order_max, number: u64::MAX, ..from }) {
            break;
        }
        while let Some(block) = blocks.first().filter(|block| found.wants(block.first)) {
            found.add(block.entries()?);
            let next = blocks.get(1).map(|next| next.first).filter(|first| found.wants(*first));
            blocks = next.map_or(Ok(Vec::new()), |first| run::blocks(cx, run.id, Some(first), 2))?;
        }
    }
    found.entries.into_values().map(|entry| Ok((entry.at, decode(&entry.line)?))).collect()
}
