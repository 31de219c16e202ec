//! Shows a map's report in commands that have no log.
//!
//! A game loads its map by itself, so the report can only be seen in what the map reader logs.

use std::fmt::Debug;

use marchland_types::output;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::{Layer, Registry};

/// Runs `work`, and prints the summary and warnings of each map and table that it loads.
pub fn printed<T>(work: impl FnOnce() -> T) -> T {
    tracing::subscriber::with_default(Registry::default().with(Printer), work)
}

struct Printer;

impl<S: Subscriber> Layer<S> for Printer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if matches!(event.metadata().target(), "marchland_maps" | "marchland_tables") {
            let label = if *event.metadata().level() == Level::WARN { "warning: " } else { "" };
            event.record(&mut |_: &Field, message: &dyn Debug| output::line(format_args!("{label}{message:?}")));
        }
    }
}
