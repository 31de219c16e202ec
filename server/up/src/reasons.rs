//! Why a node ended or a region halted, out of the node's log: the panic, and the line of code that it came from.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

/// So much of a log is looked at: the end of it.
const TAIL_BYTES: u64 = 256 * 1024;

/// What stands in a log after `from`, or the end of that.
pub(super) fn tail(log: &Path, from: u64) -> io::Result<String> {
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(from.max(length.saturating_sub(TAIL_BYTES)).min(length)))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Why a process ended that said this: its last words if it has any, else its last panic, else its last error.
pub(super) fn why_ended(said: &str) -> Option<String> {
    let last = |of: &dyn Fn(&str) -> bool| said.lines().rfind(|line| of(line)).map(|line| line.trim().to_owned());
    let words = last(&|line| line.starts_with("marchland: "));
    let panic = panics(said).last().map(|panic| format!("{} (panicked at {})", panic.text, panic.place));
    match (words, panic) {
        (Some(words), Some(panic)) => Some(format!("{words}\n{panic}")),
        (words, panic) => words.or(panic).or_else(|| last(&|line| line.contains(" ERROR "))),
    }
}

/// The line of code at which a panic came from that a region halts for; `reason` holds its text.
pub(super) fn place_of(said: &str, reason: &str) -> Option<String> {
    panics(said)
        .filter(|panic| !panic.text.is_empty() && reason.contains(panic.text))
        .last()
        .map(|panic| panic.place.to_owned())
}

struct Panic<'a> {
    /// `file:line:column`.
    place: &'a str,
    /// The first line of what it said.
    text: &'a str,
}

/// As the standard library writes them: `thread 'NAME' (ID) panicked at PLACE:`, and on the next line what it said.
fn panics(said: &str) -> impl Iterator<Item = Panic<'_>> {
    let lines = || said.lines();
    lines().zip(lines().skip(1)).filter_map(|(line, text)| {
        let (_, place) = line.strip_prefix("thread '")?.split_once(" panicked at ")?;
        Some(Panic { place: place.trim_end_matches(':'), text: text.trim() })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "2026-12-18T10:00:00Z  INFO marchland: node is up node=1\n\
        thread 'region-0' (71) panicked at games/frontier/src/animals.rs:40:9:\n\
        no grass\n\
        note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace\n\
        2026-12-18T10:00:01Z ERROR marchland_raft::halt: group halts on this node\n\
        thread 'edge-0' (72) panicked at edge/src/worker.rs:7:1:\n\
        index out of bounds\n";

    #[test]
    fn a_panic_is_told_with_its_line() {
        assert_eq!(why_ended(LOG).unwrap(), "index out of bounds (panicked at edge/src/worker.rs:7:1)");
        let reason = "tick 9: entry 9: the game's tick panicked: no grass";
        assert_eq!(place_of(LOG, reason).unwrap(), "games/frontier/src/animals.rs:40:9");
        assert_eq!(place_of(LOG, "something else"), None);
    }

    #[test]
    fn last_words_come_first_and_silence_is_no_reason() {
        let words = "marchland: node 1 cannot go on: a task died";
        let both = why_ended(&format!("{LOG}{words}\n")).unwrap();
        assert!(both.starts_with(words) && both.contains("edge/src/worker.rs:7:1"), "{both}");
        let error = "2026-12-18T10:00:01Z ERROR marchland: x";
        assert_eq!(why_ended(&format!("{error}\n2026  INFO y\n")).as_deref(), Some(error));
        assert_eq!(why_ended("2026-12-18T10:00:00Z  INFO marchland: node is up\n"), None);
    }

    #[test]
    fn only_what_came_since_is_looked_at() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("node.log");
        std::fs::write(&log, "before\nafter\n").unwrap();
        assert_eq!(tail(&log, 7).unwrap(), "after\n");
        assert_eq!(tail(&log, 99).unwrap(), "", "it was made anew meanwhile");
        std::fs::write(&log, vec![b'x'; 2 * TAIL_BYTES as usize]).unwrap();
        assert_eq!(tail(&log, 0).unwrap().len() as u64, TAIL_BYTES);
    }
}
