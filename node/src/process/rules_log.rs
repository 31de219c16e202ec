//! The file of `--rules-log`: the rules' messages and panics, formatted for a terminal.

use std::fmt::{Debug, Write as _};
use std::fs::File;
use std::io::Write;
use std::panic::PanicHookInfo;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use marchland_types::RegionId;
use marchland_types::text::printable;
use tracing::Event;
use tracing::field::Field;

/// Several nodes may share the file: each message is appended in one write.
#[derive(Clone)]
pub(crate) struct RulesLog(Arc<File>);

impl RulesLog {
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        let file = File::options().create(true).append(true).open(path);
        Ok(Self(Arc::new(file.with_context(|| format!("cannot open {}", path.display()))?)))
    }

    pub(crate) fn event(&self, place: &str, event: &Event<'_>) {
        let mut text = String::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            // Writing to a String cannot fail.
            let _ = match field.name() {
                "message" => write!(text, " {value:?}"),
                name => write!(text, " {name}={value:?}"),
            };
        });
        self.write(event.metadata().level().as_str(), place, &text);
    }

    pub(crate) fn panic(&self, region: RegionId, panic: &PanicHookInfo<'_>) {
        let place = panic.location().map_or_else(String::new, |place| format!(" {place}:"));
        self.write(
            "PANIC",
            &format!("region {}", region.0),
            &format!("{place} {}", panic.payload_as_str().unwrap_or("no message")),
        );
    }

    fn write(&self, label: &str, place: &str, text: &str) {
        let line = format!("{label:<5} {place}:{}\n", printable(text));
        // The node's own log has the message too, and a full disk must not stop the rules.
        let _ = (&*self.0).write_all(line.as_bytes());
    }
}
