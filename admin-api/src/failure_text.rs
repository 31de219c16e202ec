//! Removes the cause from the text of a failure of the game's rules, and keeps where it failed.
//!
//! A cause is the game's own text, and can quote a player's name or chat. It is for game masters and operators, who may
//! read those anyway. Viewers, callers without a ticket and the audit log get the handler and the script's lines.

use marchland_proto::cluster::{HandlerFailure, OperateReply, ServiceOutcome, StatusReply, TroubleKind};
use marchland_proto::storage::OperationState;
use marchland_proto::storage::operation_order::Change;

const WITHHELD: &str = "(cause withheld)";
/// The text of a panic outside an `App` has the handler after its first colon.
const PANICKED: &str = "rules panicked; ";
const PANIC: &str = "; panic: ";

/// Replaces a cause that has nothing before it. A script's stack trace leaves its files and lines.
pub(crate) fn withheld(cause: &str) -> String {
    let trace = cause.rsplit_once(", in ").map_or("", |(_, trace)| trace);
    let calls = trace.split(" (").skip(1).filter_map(|call| Some(call.split_once(')')?.0));
    let is_line = |place: &&str| {
        place.starts_with("rules/") && place.rsplit_once(".gd:").is_some_and(|(_, line)| line.parse::<u32>().is_ok())
    };
    let lines = Vec::from_iter(calls.filter(is_line));
    if lines.is_empty() { WITHHELD.to_owned() } else { format!("{WITHHELD}, at {}", lines.join(", called at ")) }
}

/// For a text in the form `WHAT FAILED: CAUSE`.
fn hide_cause(text: &mut String) {
    let separator = if text.starts_with(PANICKED) && text.contains(PANIC) { PANIC } else { ": " };
    if let Some((subject, cause)) = text.split_once(separator) {
        *text = format!("{subject}{separator}{}", withheld(cause));
    }
}

pub(crate) fn hide_in_failures(failures: &mut [HandlerFailure]) {
    failures.iter_mut().for_each(|failure| hide_cause(&mut failure.text));
}

pub(crate) fn hide_in_status(status: &mut StatusReply) {
    for replica in &mut status.groups {
        let halt = replica.halted_because.clone();
        hide_cause(&mut replica.halted_because);
        if replica.halted_because != halt {
            status.not_ready_because = status.not_ready_because.replace(&halt, &replica.halted_because);
        }
        hide_cause(&mut replica.refused_rules);
    }
    for trouble in &mut status.troubles {
        let kind = trouble.kind();
        if matches!(kind, TroubleKind::HandlerFails | TroubleKind::WorkFailed)
            || kind == TroubleKind::OldRules && trouble.name == "regions"
        {
            hide_cause(&mut trouble.detail);
        } else if kind == TroubleKind::TaskFails && trouble.name.starts_with("task ") {
            // The error of a webhook is not the game's.
            trouble.detail = withheld(&trouble.detail);
        }
    }
}

/// A query can fail, and so can the game's migrations in a publish or an upgrade.
pub(crate) fn hide_in_reply(reply: &mut OperateReply) {
    if let Some(service) = reply.service.as_mut().filter(|service| service.outcome() == ServiceOutcome::Failed) {
        service.body = withheld(&service.body);
    }
    reply.reports.iter_mut().for_each(|report| hide_cause(&mut report.refused_rules));
    for operation in &mut reply.operations {
        let change = operation.order.as_ref().and_then(|order| order.change);
        if matches!(change, Some(Change::Publish(_) | Change::Upgrade(_)))
            && operation.state() == OperationState::Failed
        {
            hide_cause(&mut operation.note);
        }
        for kept in operation.upgrade.iter_mut().flat_map(|progress| &mut progress.kept) {
            hide_cause(&mut kept.reason);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_handler_and_the_lines_of_a_script_stay() {
        let cases = [
            (
                "say failed and was rolled back: no key \"Ada: hi, in x (y)\", in look (rules/a b.gd:13), called by \
                 say (rules/main.gd:7); 2 more have failed",
                "say failed and was rolled back: (cause withheld), at rules/a b.gd:13, called at rules/main.gd:7",
            ),
            ("greet has failed: Ada is here, in town (Ada)", "greet has failed: (cause withheld)"),
            (
                "rules panicked; the handler's work had no effect; handler: input 3; panic: \"no Ada; panic: x\"",
                "rules panicked; the handler's work had no effect; handler: input 3; panic: (cause withheld)",
            ),
            ("rules panicked; cut short: Ada", "rules panicked; cut short: (cause withheld)"),
            ("tick 5: panicked: no Ada", "tick 5: (cause withheld)"),
            ("chunk (1, 2) cannot be generated", "chunk (1, 2) cannot be generated"),
        ];
        for (text, expected) in cases {
            let mut text = text.to_owned();
            hide_cause(&mut text);
            assert_eq!(text, expected);
        }
    }
}
