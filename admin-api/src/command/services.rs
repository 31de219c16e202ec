//! `marchland admin service` and `marchland admin events`.

use std::io::Write;
use std::time::Duration;

use clap::Subcommand;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{
    EventQuery, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest, operate_request,
};
use marchland_types::text::printable;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::Outcome;
use super::operations::{Ended, Terminal, random};
use crate::events::{EventGap, cursor_before};
use crate::operations::{OperateError, PAUSE, ask_until};

/// Several elections.
const ASK_FOR: Duration = Duration::from_secs(15);

#[derive(Clone, Debug, Subcommand)]
pub(super) enum ServiceCommand {
    /// List the game's service commands, character commands and character queries.
    List,
    /// Run a service command on a key, or a character command. For an offline character, the command waits until the
    /// character signs in.
    #[command(after_help = "Examples:\n  \
        marchland admin service call leaderboard.page --on ore\n  \
        marchland admin service call shop.grant '{\"ore\": 3}' --character Ada\n\n\
        Exit code 0: done or queued. 1: refused, failed, or still running.")]
    #[command(group = clap::ArgGroup::new("target").args(["on", "character"]).required(true))]
    Call {
        /// Name of the command.
        name: String,
        /// Arguments, as JSON.
        #[arg(value_name = "JSON")]
        arguments: Option<String>,
        /// The key of the service.
        #[arg(long, value_name = "KEY")]
        on: Option<String>,
        /// The character's name, or its id in the form id:42.
        #[arg(long, value_name = "NAME")]
        character: Option<String>,
        /// Repeating the call with this idempotency key shows its result, and runs nothing. [default: a random one]
        #[arg(long, value_name = "KEY")]
        once: Option<String>,
        /// Reason to record in the audit log.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = super::direct::reason)]
        reason: String,
    },
    #[command(flatten)]
    Inspect(super::inspect::KeysCommand),
    /// Run a character query. For an offline character, it shows the result from when the character left.
    Query {
        /// Name of the query.
        name: String,
        /// The character's name, or its id in the form id:42.
        #[arg(long, value_name = "NAME")]
        character: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum EventsCommand {
    /// Print the newest events, one line of JSON each. With --json and without --follow, print one document.
    #[command(after_help = "Example:\n  marchland admin events tail --follow")]
    Tail {
        /// Print all events after the one with this id.
        #[arg(long, value_name = "ID", conflicts_with = "count")]
        after: Option<u64>,
        /// Print this many of the newest events.
        #[arg(long, short = 'n', default_value_t = 10)]
        count: u64,
        /// Keep printing new events.
        #[arg(long, short)]
        follow: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Done,
    Queued,
    Running,
    Refused,
    Failed,
}

#[derive(Serialize)]
struct Report {
    status: Status,
    idempotency_key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
struct Page {
    events: Vec<Value>,
    next: u64,
    missed: u64,
    last: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<EventGap>,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn ask_service(&self, what: &What) -> Result<ServiceReply, OperateError> {
        let end = Instant::now() + ASK_FOR;
        loop {
            let request = operate_request::What::Service(ServiceRequest { what: Some(what.clone()) });
            let reply = ask_until(self.cluster, request, Instant::now() + ASK_FOR).await?.service.unwrap_or_default();
            if !matches!(reply.outcome(), ServiceOutcome::Running | ServiceOutcome::Busy) || Instant::now() > end {
                return Ok(reply);
            }
            sleep(PAUSE).await;
        }
    }

    pub(super) async fn read<T: for<'a> Deserialize<'a>>(&self, what: What) -> Result<T, OperateError> {
        let reply = self.ask_service(&what).await?;
        serde_json::from_str(&reply.body).map_err(|_| OperateError::Refused(reply.body))
    }

    pub(super) async fn service(&mut self, command: &ServiceCommand) -> Ended {
        let call = match command.clone() {
            ServiceCommand::List => return self.print(&self.read(What::List(true)).await?, usages),
            ServiceCommand::Inspect(command) => return self.keys(&command).await,
            ServiceCommand::Call { name, arguments, on, character, once, .. } => OutsideCall {
                idempotency_key: once.filter(|key| !key.is_empty()).map_or_else(random, Ok)?,
                name,
                target: on.map(Target::Key).or(character.map(Target::Character)),
                arguments: arguments.unwrap_or_default(),
                ..OutsideCall::default()
            },
            ServiceCommand::Query { name, character } => {
                let (idempotency_key, target) = (random()?, Some(Target::Character(character)));
                OutsideCall { idempotency_key, name, target, is_query: true, ..OutsideCall::default() }
            }
        };
        let idempotency_key = call.idempotency_key.clone();
        let cluster =
            &self.cluster.with_reason(if let ServiceCommand::Call { reason, .. } = command { reason } else { "" });
        let with_reason = Terminal { cluster, json: self.json, out: &mut *self.out };
        let reply = match with_reason.ask_service(&What::Call(call)).await {
            Err(OperateError::Unknown(body)) => ServiceReply { outcome: ServiceOutcome::Running.into(), body },
            reply => reply?,
        };
        let status = match reply.outcome() {
            ServiceOutcome::Done => Status::Done,
            ServiceOutcome::Queued => Status::Queued,
            ServiceOutcome::Running => Status::Running,
            ServiceOutcome::Failed => Status::Failed,
            ServiceOutcome::Refused | ServiceOutcome::Invalid | ServiceOutcome::NotFound | ServiceOutcome::Busy => {
                Status::Refused
            }
        };
        let result = if status == Status::Done { serde_json::from_str(&reply.body).ok() } else { None };
        let error = Some(reply.body).filter(|body| status != Status::Done && !body.is_empty());
        self.print(&Report { status, idempotency_key, result, error }, describe)?;
        Ok(if matches!(status, Status::Done | Status::Queued) { Outcome::Well } else { Outcome::Wrong })
    }

    pub(super) async fn events(&mut self, &EventsCommand::Tail { after, count, follow }: &EventsCommand) -> Ended {
        let query = |after, limit| What::Events(EventQuery { after, limit, reader: String::new() });
        let Page { last, gaps, .. } = self.read(query(0, 0)).await?;
        let mut all = Page { next: after.unwrap_or(cursor_before(&gaps, last, count)), last, gaps, ..Page::default() };
        while follow || all.next < last {
            let mut page: Page = self.read(query(all.next, u32::MAX)).await?;
            if page.missed > 0 && after.is_some() {
                marchland_types::output::error_line(format_args!("{} events are no longer kept", page.missed));
            }
            if page.events.is_empty() {
                sleep(PAUSE).await;
            }
            (all.next, all.missed, all.last) = (page.next, all.missed + page.missed, page.last);
            if self.json && !follow {
                all.events.append(&mut page.events);
            }
            page.events.iter().try_for_each(|event| writeln!(self.out, "{}", for_terminal(event)))?;
            self.out.flush()?;
        }
        if self.json { self.print(&all, |_| String::new()) } else { Ok(Outcome::Well) }
    }
}

/// Valid JSON in which a player's text cannot control a terminal.
fn for_terminal(json: &Value) -> String {
    super::output::escape_json(&json.to_string())
}

fn describe(Report { status, idempotency_key, result, error }: &Report) -> String {
    let error = printable(error.as_deref().unwrap_or("the call is still running"));
    match (status, result) {
        (Status::Done, None | Some(Value::Null)) => "done\n".into(),
        (Status::Done, Some(result)) => format!("done: {}\n", for_terminal(result)),
        (Status::Queued, _) => {
            format!("queued until the character signs in; for its result, repeat it with --once {idempotency_key}\n")
        }
        (Status::Running, _) => format!("no result yet: {error}; repeat it with --once {idempotency_key}\n"),
        (Status::Refused, _) => format!("refused: {error}\n"),
        (Status::Failed, _) => format!("failed, and had no effect: {error}\n"),
    }
}

fn usages(calls: &Value) -> String {
    let usage = |call: &Value| {
        let (name, arguments) = (call["name"].as_str().unwrap_or_default(), &call["arguments"]);
        match call["kind"].as_str() {
            Some("character_query") => format!("query {name} --character NAME\n"),
            Some("character_command") => format!("call {name} '{arguments}' --character NAME\n"),
            _ => format!("call {name} '{arguments}' --on KEY\n"),
        }
    };
    match calls.as_array().filter(|calls| !calls.is_empty()) {
        Some(calls) => calls.iter().map(usage).collect(),
        None => "the game has no service commands, character commands or queries\n".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_on_a_terminal_are_the_same_json_without_control_characters() {
        let event = serde_json::json!({ "text": "é \"\u{1b}[2J\u{9b}\n😀" });
        let shown = for_terminal(&event);
        assert!(!shown.contains(char::is_control), "{shown:?}");
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), event);
    }
}
