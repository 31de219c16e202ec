//! Collects the failures of the game's handlers from the log, for the console.

use std::fmt::Debug;
use std::sync::{Arc, Mutex, PoisonError};

use marchland_proto::cluster::HandlerFailure;
use marchland_region_core::HANDLER_FAILED;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

const KEPT_MAX: usize = 50;
const TEXT_MAX_BYTES: usize = 1024;

/// The newest distinct failures, newest first. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Failures(Arc<Mutex<Vec<HandlerFailure>>>);

impl Failures {
    pub(crate) fn all(&self) -> Vec<HandlerFailure> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl<S: Subscriber> Layer<S> for Failures {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if event.metadata().name() != HANDLER_FAILED {
            return;
        }
        let mut parts = Vec::new();
        event.record(&mut |field: &Field, value: &dyn Debug| match field.name() {
            "message" => parts.push(format!("{value:?}")),
            name @ ("handler" | "panic") => parts.push(format!("{name}: {value:?}")),
            // The place and the tick would make every repetition a new failure.
            _ => {}
        });
        let mut text = parts.join("; ");
        text.truncate(text.floor_char_boundary(TEXT_MAX_BYTES));
        let last_ms = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = 1 + all.extract_if(.., |known| known.text == text).map(|known| known.count).sum::<u64>();
        all.insert(0, HandlerFailure { text, last_ms, count });
        all.truncate(KEPT_MAX);
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn repetitions_are_counted_and_the_list_is_bounded() {
        let failures = Failures::default();
        tracing::subscriber::with_default(tracing_subscriber::registry().with(failures.clone()), || {
            (0..99).for_each(|number| tracing::warn!(name: HANDLER_FAILED, "failure {number}"));
            (0..3).for_each(|tick| tracing::error!(name: HANDLER_FAILED, tick, panic = "no ore", "rules panicked"));
            tracing::error!("something else");
        });
        let all = failures.all();
        assert_eq!((all.len(), all[0].count, &*all[0].text), (KEPT_MAX, 3, r#"rules panicked; panic: "no ore""#));
    }
}
