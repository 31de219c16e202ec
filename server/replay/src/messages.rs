//! Shows what the rules log and how they panic, for one entry or job of a replay.

use std::backtrace::Backtrace;
use std::collections::BTreeSet;
use std::fmt::{Debug, Write as _};
use std::panic::{self, PanicHookInfo};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use marchland_node::{failure_in, handler_in};
use marchland_types::output::println;
use marchland_types::text::printable;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::{Layer, Registry};

/// The handlers that have failed in an entry.
#[derive(Default)]
pub(super) struct Failures {
    pub has_expected: bool,
    pub hidden: usize,
    /// A system can fail for each of thousands of entities in one tick, so each handler is shown once.
    shown: BTreeSet<String>,
}

/// It takes all levels, which also turns off the limits of the rules' log.
struct Printer {
    expected: String,
    failures: Arc<Mutex<Failures>>,
}

impl<S: Subscriber> Layer<S> for Printer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let Some((failure, _)) = failure_in(event) else { return print(event) };
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        let is_first = failures.shown.insert(handler_in(&failure));
        if failure == self.expected && !failures.has_expected {
            failures.has_expected = true;
        } else if !is_first {
            failures.hidden += 1;
            return;
        }
        print(event);
    }
}

fn print(event: &Event<'_>) {
    let mut text = String::new();
    event.record(&mut |field: &Field, value: &dyn Debug| {
        // Writing to a String cannot fail.
        let _ = match field.name() {
            "message" => write!(text, " {value:?}"),
            "times" => Ok(()),
            name => write!(text, " {name}={value:?}"),
        };
    });
    println!("{:<5}{}", event.metadata().level().as_str(), printable(&text));
}

fn with_panic_hook<T>(hook: impl Fn(&PanicHookInfo<'_>) + Send + Sync + 'static, work: impl FnOnce() -> T) -> T {
    let before = panic::take_hook();
    panic::set_hook(Box::new(hook));
    let result = panic::catch_unwind(panic::AssertUnwindSafe(work));
    panic::set_hook(before);
    result.unwrap_or_else(|panic| panic::resume_unwind(panic))
}

/// Hides the panics that the engine catches. No subscriber is set, so nothing is logged either.
pub(super) fn silently<T>(work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let caught = with_panic_hook(|_| (), || panic::catch_unwind(panic::AssertUnwindSafe(work)));
    caught.unwrap_or_else(|_| Err(anyhow::anyhow!("this program's rules panic before the failed tick")))
}

/// Prints the messages of `work`, and its first panic with a backtrace.
pub(super) fn shown<T>(expected: &str, work: impl FnOnce() -> T) -> (T, Failures) {
    let failures = Arc::<Mutex<Failures>>::default();
    let subscriber = Registry::default().with(Printer { expected: expected.to_owned(), failures: failures.clone() });
    let has_panicked = AtomicBool::new(false);
    let hook = move |panic: &PanicHookInfo<'_>| {
        if !has_panicked.swap(true, Ordering::Relaxed) {
            println!("PANIC {}", printable(&format!("{panic}\n{}", Backtrace::force_capture())));
        }
    };
    let result = with_panic_hook(hook, || tracing::subscriber::with_default(subscriber, work));
    let failures = std::mem::take(&mut *failures.lock().unwrap_or_else(PoisonError::into_inner));
    (result, failures)
}
