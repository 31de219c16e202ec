//! A run has lines of one class, sorted by subject and then newest first. It is written once, in compressed blocks.

use std::cmp::Reverse;
use std::io::{Read, Write};

use flate2::Compression;
use flate2::bufread::DeflateDecoder;
use flate2::write::DeflateEncoder;

use crate::shipment::LineClass;
use crate::stored::{decode, encode};
use crate::{Bytes, Message, OrRefuse, Result, ServiceCtx, Time};

/// Before compression, which leaves about a sixth.
const BLOCK_BYTES: usize = 20 * 1024;
/// The most that an entry needs besides its line.
const ENTRY_OVERHEAD_BYTES: usize = 44;

pub(crate) type SortKey = (u64, Reverse<u64>, Reverse<u64>);

#[derive(Message, Clone, Copy)]
pub(crate) struct Position {
    pub(crate) subject: u64,
    pub(crate) order: u64,
    /// It tells lines with the same order apart.
    pub(crate) number: u64,
}

impl Position {
    pub(crate) fn key(self) -> SortKey {
        (self.subject, Reverse(self.order), Reverse(self.number))
    }
}

/// A line under one of its subjects.
#[derive(Message)]
pub(super) struct Entry {
    pub(super) at: Position,
    pub(super) is_burn: bool,
    pub(super) line: Bytes,
}

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerEntries")]
pub(super) struct Entries {
    pub(super) entries: Vec<Entry>,
}

fn encoder() -> DeflateEncoder<Vec<u8>> {
    DeflateEncoder::new(Vec::new(), Compression::fast())
}

impl Entries {
    fn deflate(&self, encoder: &mut DeflateEncoder<Vec<u8>>) -> Bytes {
        let deflated = encoder.write_all(&encode(self)).and_then(|()| encoder.reset(Vec::new()));
        deflated.expect("it writes to memory").into()
    }
}

/// Its row is keyed by its run and its last entry, so one read finds the block that has a position.
#[derive(Message)]
#[message(name = "MarchlandLedgerBlock")]
pub(super) struct Block {
    run: u64,
    pub(super) first: Position,
    pub(super) last: Position,
    deflated: Bytes,
}

impl Block {
    pub(super) fn entries(&self) -> Result<Vec<Entry>> {
        let mut bytes = Vec::with_capacity(BLOCK_BYTES);
        DeflateDecoder::new(&self.deflated[..])
            .read_to_end(&mut bytes)
            .ok()
            .or_refuse("a block of the ledger is damaged")?;
        decode::<Entries>(&bytes).map(|all| all.entries)
    }

    /// Drops the entries of other subjects. The bounds stay, because the row's key depends on them.
    pub(super) fn with_subjects(mut self, is_kept: impl Fn(u64) -> bool) -> Result<Option<Self>> {
        let mut rest = Entries { entries: self.entries()? };
        if rest.entries.extract_if(.., |entry| !is_kept(entry.at.subject)).count() > 0 {
            self.deflated = rest.deflate(&mut encoder());
        }
        Ok((!rest.entries.is_empty()).then_some(self))
    }

    pub(super) fn remove(&self, cx: &mut ServiceCtx<'_>) -> Result {
        cx.remove_row::<Self>((self.run, self.last.key()))
    }
}

#[derive(Message, Clone)]
pub(super) struct Run {
    pub(super) id: u64,
    pub(super) class: LineClass,
    /// How often its lines have been merged.
    pub(super) level: u32,
    pub(super) lines: u64,
    /// When its first and its last line arrived.
    pub(super) began: Time,
    pub(super) ended: Time,
    pub(super) order_min: u64,
    pub(super) order_max: u64,
    /// The runs that are still being merged into it.
    pub(super) sources: Vec<u64>,
    /// Their entries up to here are copied. A source can still have some of those.
    pub(super) merged_to: Option<Position>,
}

/// A part's only row of this type.
#[derive(Message, Default)]
#[message(name = "MarchlandLedgerRuns")]
pub(super) struct Runs {
    pub(super) last_id: u64,
    /// Oldest first.
    pub(super) runs: Vec<Run>,
    /// The runs whose blocks are being deleted.
    pub(super) expired: Vec<u64>,
}

impl Runs {
    pub(super) fn load(cx: &ServiceCtx<'_>) -> Result<Self> {
        cx.row(()).map(Option::unwrap_or_default)
    }
}

/// The first blocks of a run that have entries from a position on.
pub(super) fn blocks(cx: &ServiceCtx<'_>, run: u64, from: Option<Position>, limit: usize) -> Result<Vec<Block>> {
    let rows = from.map_or_else(|| cx.rows::<Block>(run, limit), |from| cx.rows((run, from.key()), limit))?;
    Ok(rows.into_iter().filter(|block| block.run == run).collect())
}

/// The entries must come after all that the run has.
pub(super) fn append(cx: &mut ServiceCtx<'_>, run: u64, mut entries: Vec<Entry>) -> Result {
    entries.sort_by_key(|entry| entry.at.key());
    let mut rest = entries.into_iter().peekable();
    let mut encoder = encoder();
    while let Some(first) = rest.peek().map(|entry| entry.at) {
        let mut block = Entries::default();
        let mut size_bytes = 0;
        while let Some(entry) = rest.next_if(|_| size_bytes < BLOCK_BYTES) {
            size_bytes += entry.line.len() + ENTRY_OVERHEAD_BYTES;
            block.entries.push(entry);
        }
        let last = block.entries.last().map_or(first, |entry| entry.at);
        let deflated = block.deflate(&mut encoder);
        cx.put_row((run, last.key()), &Block { run, first, last, deflated })?;
    }
    Ok(())
}
