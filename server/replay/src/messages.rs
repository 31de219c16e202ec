//! Shows what the rules log and how they panic, for one entry of a replay.

use std::backtrace::Backtrace;
use std::fmt::{Debug, Write as _};
use std::panic::{self, PanicHookInfo};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use marchland_node::failure_in;
use marchland_types::output::println;
use marchland_types::text::printable;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::{Layer, Registry};

/// A system can fail for each of thousands of entities in one tick.
const OTHER_FAILURES_SHOWN: usize = 3;

/// The handlers that have failed in an entry.
#[derive(Clone, Copy, Default)]
pub(super) struct Failures {
    pub has_expected: bool,
    pub hidden: usize,
    others_shown: usize,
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
        if failure == self.expected && !failures.has_expected {
            failures.has_expected = true;
        } else if failures.others_shown < OTHER_FAILURES_SHOWN {
            failures.others_shown += 1;
        } else {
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
pub(super) fn silently(work: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<()> {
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
    let failures = *failures.lock().unwrap_or_else(PoisonError::into_inner);
    (result, failures)
}
