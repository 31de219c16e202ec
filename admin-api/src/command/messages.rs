//! `marchland admin message`: arguments and output.

use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use marchland_types::text::printable;
use serde::Serialize;
use serde_json::json;
use tokio::time::Instant;

use super::Outcome;
use super::direct::reason;
use super::operations::{Ended, Terminal};
use super::output::{bar, put};
use crate::client::ask_all;
use crate::health::time;
use crate::kept::{DISCARD, Keeper, KeptMessage, KeptPage, KeptState, Listing, RETRY};
use crate::operations::{OperateError, ask_until};

/// For one page or one message: several elections.
const ASK_FOR: Duration = Duration::from_secs(15);
const KEEPS_NONE: &str = "the world runs behaviour 1, which keeps no messages: `health` says if an upgrade is due";

#[derive(Clone, Debug, Subcommand)]
pub(super) enum MessageCommand {
    /// List the kept messages, with their content and the reason for each.
    #[command(after_help = "Example:\n  marchland admin message list --state failed")]
    List(Filter),
    /// Send kept messages again. One that fails again returns to the list with the same id.
    #[command(after_help = "Examples:\n  \
        marchland admin message retry 17 18\n  \
        marchland admin message retry --all --state failed --type Gift\n\n\
        Exit code 0: all were sent again. 1: at least one was not, or its outcome is unknown.")]
    Retry {
        /// Ids from `message list`.
        #[arg(value_name = "ID", required_unless_present = "all", conflicts_with_all = ["all", "state", "message"])]
        ids: Vec<String>,
        /// Retry every message that matches --state and --type. Without --state, that includes the refused ones.
        #[arg(long)]
        all: bool,
        #[command(flatten)]
        filter: Filter,
        /// Reason to record in the audit log.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
        reason: String,
    },
    /// Delete kept messages, with anything that they carry. This cannot be undone.
    #[command(after_help = "Example:\n  \
        marchland admin message discard 17 --reason 'granted by hand'\n\n\
        Exit code 0: all were discarded. 1: at least one was not, or its outcome is unknown.")]
    Discard {
        /// Ids from `message list`.
        #[arg(value_name = "ID", required = true)]
        ids: Vec<String>,
        /// Reason to record in the audit log.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
        reason: String,
    },
}

#[derive(Args, Clone, Debug)]
pub(super) struct Filter {
    /// Only the messages in this state.
    #[arg(long, ignore_case = true)]
    state: Option<KeptState>,
    /// Only the messages of this type.
    #[arg(long = "type", value_name = "NAME")]
    message: Option<String>,
}

#[derive(Default, Serialize)]
struct Changed {
    messages: Vec<KeptMessage>,
    errors: Vec<Unchanged>,
}

#[derive(Serialize)]
struct Unchanged {
    id: String,
    error: String,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn message(&mut self, command: &MessageCommand) -> Ended {
        match command {
            MessageCommand::List(filter) => {
                let (all, now_ms) = self.kept(filter).await?;
                put(self.out, self.json, &all, |all| listed(all, now_ms))?;
                Ok(Outcome::Well)
            }
            MessageCommand::Retry { all: true, filter, reason, .. } => {
                let ids = Vec::from_iter(self.kept(filter).await?.0.messages.into_iter().map(|it| it.id));
                self.change_kept(RETRY, "retried", &ids, reason).await
            }
            MessageCommand::Retry { ids, reason, .. } => self.change_kept(RETRY, "retried", ids, reason).await,
            MessageCommand::Discard { ids, reason } => self.change_kept(DISCARD, "discarded", ids, reason).await,
        }
    }

    /// The matching messages, and the world's time.
    async fn kept(&self, filter: &Filter) -> Result<(KeptPage, u64), OperateError> {
        let (cluster, mut all) = (self.cluster, KeptPage::default());
        let words = ask_all(cluster).await;
        let nodes = Vec::from_iter(words.replies().flatten());
        if nodes.is_empty()
            && let Some(error) = words.replies().find_map(Result::err)
        {
            return Err(error.clone().into());
        }
        let listing = Listing::of(&nodes, filter.state).ok_or_else(|| OperateError::Refused(KEEPS_NONE.into()))?;
        loop {
            let end = Instant::now() + ASK_FOR;
            listing.extend(|what| ask_until(cluster, what, end), &mut all).await?;
            if all.next.is_none() {
                all.messages.retain(|it| filter.message.as_ref().is_none_or(|name| it.message == *name));
                return Ok((all, nodes.first().map_or(0, |node| node.wall_ms)));
            }
        }
    }

    /// One at a time, so that retried messages keep their order.
    async fn change_kept(&mut self, name: &str, verb: &str, ids: &[String], reason: &str) -> Ended {
        let (cluster, mut changed) = (self.cluster.with_reason(reason), Changed::default());
        for id in bar(self.json, ids.len() as u64).wrap_iter(ids.iter()) {
            let end = Instant::now() + ASK_FOR;
            match Keeper::of(id).run(|what| ask_until(&cluster, what, end), name, json!({ "id": id }), reason).await {
                Ok(message) => changed.messages.push(message),
                Err(error) => changed.errors.push(Unchanged { id: id.clone(), error: error.to_string() }),
            }
        }
        put(self.out, self.json, &changed, |Changed { messages, errors }| {
            let done = messages.iter().map(|it| format!("{verb} {}", title(it)));
            lines(done.chain(errors.iter().map(|it| format!("{}: {}", it.id, it.error))))
        })?;
        Ok(if changed.errors.is_empty() { Outcome::Well } else { Outcome::Wrong })
    }
}

fn title(KeptMessage { id, message, from, to, .. }: &KeptMessage) -> String {
    format!("{id}: {message} from {from} to {to}")
}

/// Players choose parts of every line.
fn lines(lines: impl Iterator<Item = String>) -> String {
    let text: String = lines.map(|line| printable(&line) + "\n").collect();
    if text.is_empty() { "no kept messages match\n".into() } else { text }
}

fn listed(all: &KeptPage, now_ms: u64) -> String {
    let text = lines(all.messages.iter().flat_map(|it| {
        let (KeptMessage { state, attempts, reason, content, .. }, age) =
            (it, time(now_ms.saturating_sub(it.since_ms)));
        [title(it), format!("    {state:?} (attempt {attempts}, kept for {age}): {reason}"), format!("    {content}")]
    }));
    match all.dropped {
        0 => text,
        dropped => format!("{text}\n{dropped} older refused messages are no longer kept\n"),
    }
}
