//! Logging to standard error.

use std::io::IsTerminal;

use marchland_region::RulesScope;
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer};

use super::rules_log::RulesLog;
use crate::metrics::failures::Failures;

/// The filter unless `MARCHLAND_LOG` is set. openraft warns of every message to a dead peer, and its state machine
/// worker logs an error when a replica is closed. Our own code logs the failures that matter.
const SHOWN: &str =
    "info,openraft=error,openraft::core::sm::worker=off,sled=warn,h2=warn,hyper=warn,tonic=warn,tower=warn";

/// Makes a script's `breakpoint` print its stack and variables.
const BREAKPOINTS: &str = "marchland_breakpoint=debug";

/// The targets of scripts that run outside a live region, each with its label in the rules' log.
const SCRIPT_TARGETS: [(&str, &str); 2] = [("marchland_service", "service"), ("marchland_migration", "migration")];

/// Lines go to standard error from now on, in colours if a person reads them there.
pub(crate) fn start(rules_log: Option<RulesLog>, is_json: bool, failures: Failures) {
    let mut filter = EnvFilter::try_from_env("MARCHLAND_LOG").unwrap_or_else(|_| EnvFilter::new(SHOWN));
    if rules_log.is_some() {
        filter = filter.add_directive(BREAKPOINTS.parse().expect("it is a directive"));
    }
    // https://no-color.org
    let is_plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    // Reporting a failed write would panic: it goes to the same closed pipe or full disk.
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).log_internal_errors(false);
    let lines = match is_json {
        true => lines.json().flatten_event(true).boxed(),
        false => lines.with_ansi(std::io::stderr().is_terminal() && !is_plain).boxed(),
    };
    tracing_subscriber::registry().with(lines).with(filter).with(Rules(rules_log.clone())).with(failures).init();
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if let (RulesScope::Live(region), Some(log)) = (RulesScope::current(), &rules_log) {
            log.panic(region, panic);
        }
        if RulesScope::current() == RulesScope::Twin {
            return;
        }
        if is_json {
            tracing::error!("{panic}");
        } else {
            default_hook(panic);
        }
    }));
}

/// Copies the rules' messages to their own log, and drops those of the determinism check's second run.
struct Rules(Option<RulesLog>);

impl<S: Subscriber> Layer<S> for Rules {
    fn event_enabled(&self, _: &Event<'_>, _: Context<'_, S>) -> bool {
        RulesScope::current() != RulesScope::Twin
    }

    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let Some(log) = &self.0 else { return };
        if let RulesScope::Live(region) = RulesScope::current() {
            log.event(&format!("region {}", region.0), event);
        } else if let Some((_, label)) = SCRIPT_TARGETS.iter().find(|it| it.0 == event.metadata().target()) {
            log.event(label, event);
        }
    }
}
