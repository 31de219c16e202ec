//! Segments of the raft log: damaged ones, and such whose records are wrong under checksums that are right.

use std::path::Path;
use std::sync::LazyLock;

use bytes::Bytes;
use marchland_storage::disk::{Disk, DiskFile, SimDisk};
use marchland_storage::log::{History, LogOptions, LogWriter, SharedLog, Turn};
use marchland_storage::raft_log::{LogEntry, LogOp, RaftLog};
use marchland_types::{GroupId, LogIndex, Position, Term};

const DIR: &str = "/log";
const GROUP: GroupId = GroupId(3);
/// Of a segment's header without groups, and of a batch's.
const HEADER_BYTES: usize = 64;
/// Where a batch's header says how many records it has.
const RECORDS_AT: usize = 56;

fn options() -> LogOptions {
    LogOptions { segment_bytes: 16 * 1024, retain_bytes: 64 * 1024, reserve_bytes: 0, ..LogOptions::default() }
}

fn drive(writer: &mut LogWriter<SimDisk>) {
    while let Turn::Wrote { .. } = writer.turn() {}
}

fn position(index: u64) -> Position {
    Position { term: Term(1), index: LogIndex(index) }
}

/// A disk with a log that has one segment with one batch of every sort of record, the segment's path, and its bytes.
static LOG: LazyLock<(SimDisk, std::path::PathBuf, Vec<u8>)> = LazyLock::new(|| {
    let disk = SimDisk::new(1);
    let (log, mut writer) = SharedLog::open(disk.clone(), Path::new(DIR), options()).expect("a log");
    drive(&mut writer);
    let entry = |index| LogEntry { position: position(index), payload: Bytes::from_static(b"payload") };
    for op in [
        LogOp::Vote(Bytes::from_static(b"vote")),
        LogOp::Append((0..=4).map(entry).collect()),
        LogOp::TruncateAfter(Some(LogIndex(3))),
        LogOp::Committed(Some(position(2))),
        LogOp::Purge(position(1)),
    ] {
        log.submit(GROUP, op, Box::new(|done| done.expect("taken")));
    }
    drive(&mut writer);
    let paths = disk.list(Path::new(DIR)).expect("a folder");
    let read = |path: &std::path::PathBuf| {
        let file = disk.open(path).ok()?;
        let mut bytes = vec![0; file.len().ok()? as usize];
        file.read_exact_at(&mut bytes, 0).ok()?;
        let batch = batch_at(&bytes)?;
        Some((path.clone(), bytes, batch))
    };
    let (path, bytes, _) = paths.iter().find_map(read).expect("a segment with a batch");
    drop((log, writer));
    (disk, path, bytes)
});

/// Where the first batch begins.
fn batch_at(segment: &[u8]) -> Option<usize> {
    (HEADER_BYTES..segment.len().saturating_sub(HEADER_BYTES)).step_by(8).find(|at| segment[*at..*at + 4] == *b"1MBL")
}

fn payload(segment: &[u8]) -> &[u8] {
    let at = batch_at(segment).expect("a batch");
    let size = u32::from_le_bytes(segment[at + 8..at + 12].try_into().expect("four bytes")) as usize;
    &segment[at + HEADER_BYTES..][..size]
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let (_, _, segment) = &*LOG;
    let used = batch_at(segment).expect("a batch") + HEADER_BYTES + payload(segment).len();
    let records = segment[batch_at(segment).expect("a batch") + RECORDS_AT];
    vec![[&[0, records][..], payload(segment)].concat(), [&[1][..], &segment[..used]].concat()]
}

pub(crate) fn run(data: &[u8]) {
    let Some((&kind, data)) = data.split_first() else { return };
    let (disk, path, good) = &*LOG;
    let mut segment = good.clone();
    match kind & 1 {
        0 => put_records(&mut segment, data),
        _ => {
            let size = data.len().min(segment.len());
            segment[..size].copy_from_slice(&data[..size]);
        }
    }
    let disk = disk.copy();
    disk.open(path).and_then(|mut file| file.write_all_at(&segment, 0)).expect("a disk");
    drop(History::read(&disk, Path::new(DIR), GROUP).map(|mut history| {
        for run in history.runs() {
            drop(history.entry(*run.end()));
        }
    }));
    // Refused, or a log that works.
    let Ok((log, mut writer)) = SharedLog::open(disk, Path::new(DIR), options()) else { return };
    for group in log.groups() {
        let state = log.state(group);
        drop(log.entries(group, LogIndex(0)..LogIndex(u64::MAX)));
        let next = state.last.map_or(1, |last| last.index.0.saturating_add(1));
        if next < u64::MAX {
            let term = state.last.map_or(Term(1), |last| last.term);
            let entry = LogEntry { position: Position { term, index: LogIndex(next) }, payload: Bytes::new() };
            log.submit(group, LogOp::Append(vec![entry]), Box::new(|_| {}));
        }
    }
    drive(&mut writer);
}

/// Puts other records into the batch, after their number, under the right checksums: `storage/src/log/format.rs` has
/// the layout.
fn put_records(segment: &mut [u8], data: &[u8]) {
    let Some((&records, payload)) = data.split_first() else { return };
    let at = batch_at(segment).expect("a batch");
    let room = segment.len() - at - HEADER_BYTES;
    let payload = &payload[..payload.len().min(room)];
    let number: [u8; 8] = segment[24..32].try_into().expect("eight bytes");
    let salt: [u8; 8] = segment[16..24].try_into().expect("eight bytes");
    let checksum = |parts: &[&[u8]]| {
        let mut checksum = crc32fast::Hasher::new();
        [&salt[..], &number].iter().chain(parts).for_each(|part| checksum.update(part));
        checksum.finalize().to_le_bytes()
    };
    let (header, rest) = segment[at..].split_at_mut(HEADER_BYTES);
    rest.fill(0);
    rest[..payload.len()].copy_from_slice(payload);
    header[8..12].copy_from_slice(&(payload.len() as u32).to_le_bytes());
    header[12..16].copy_from_slice(&checksum(&[payload]));
    header[RECORDS_AT] = records;
    let own = checksum(&[&header[..4], &header[8..]]);
    header[4..8].copy_from_slice(&own);
}
