//! Prints what the nodes append to their shared `--rules-log`.
//!
//! A file and not a pipe, so that a blocked terminal cannot stall a region's tick.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;

const POLL_EVERY: Duration = Duration::from_millis(50);
/// The most that is printed at a time, so that rules which log a lot do not keep `up` from its other work.
const BATCH_MAX_BYTES: u64 = 256 * 1024;

pub(super) struct RulesLog {
    file: File,
    /// The start of a line whose end has not been read yet.
    unprinted: Vec<u8>,
}

impl RulesLog {
    /// Starts an empty file, in place of the previous run's.
    pub(super) fn create(path: &Path) -> anyhow::Result<Self> {
        let file = File::options().read(true).write(true).create(true).truncate(true).open(path);
        Ok(Self { file: file.with_context(|| format!("cannot create {}", path.display()))?, unprinted: Vec::new() })
    }

    /// Prints new lines until it is dropped.
    pub(super) async fn follow(&mut self, print: impl Fn(&str)) {
        loop {
            self.print_new(&print);
            tokio::time::sleep(POLL_EVERY).await;
        }
    }

    pub(super) fn print_new(&mut self, print: impl Fn(&str)) {
        // After an error, the next attempt continues at the same position.
        let _ = (&self.file).take(BATCH_MAX_BYTES).read_to_end(&mut self.unprinted);
        if let Some(end) = self.unprinted.iter().rposition(|byte| *byte == b'\n') {
            print(&String::from_utf8_lossy(&self.unprinted[..end]));
            self.unprinted.drain(..=end);
        }
    }
}
