//! `marchland admin webhook`.

use std::io::Write;

use clap::Subcommand;
use marchland_types::text::printable;

use super::operations::{Ended, Terminal};
use crate::webhooks::{self, Webhook, WebhookChange, WebhookFailure};

#[derive(Clone, Debug, Subcommand)]
pub(super) enum WebhookCommand {
    /// List the webhooks, with their failing and skipped events.
    List,
    #[command(flatten)]
    Change(WebhookChange),
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn webhook(&mut self, command: &WebhookCommand) -> Ended {
        let WebhookCommand::Change(change) = command else {
            return self.print(&self.read(webhooks::list()).await?, |all: &Vec<Webhook>| match all.is_empty() {
                true => "no webhooks are configured\n".into(),
                false => all.iter().flat_map(lines).map(|line| printable(&line) + "\n").collect(),
            });
        };
        let (what, reason) = change.request();
        let cluster = &self.cluster.with_reason(&reason);
        Terminal { cluster, json: self.json, out: &mut *self.out }.read::<()>(what).await?;
        self.print(change, |change| match change {
            WebhookChange::Skip(it) => format!("skipped event {}\n", it.event),
            WebhookChange::Resend(it) => format!("resending event {}; `webhook list` shows it if it fails\n", it.event),
        })
    }
}

fn lines(Webhook { name, waiting, failing, event, retry_in_ms, skipped, resends }: &Webhook) -> Vec<String> {
    let describe = |it: &WebhookFailure| format!("event {}, attempt {}: {}", it.id, it.attempts, it.error);
    let next = retry_in_ms
        .map_or("stopped until you resend or skip it".into(), |ms| format!("next attempt in {} s", ms.div_ceil(1000)));
    let mut lines = vec![format!("{name}: {waiting} waiting")];
    lines.extend(failing.iter().map(|it| format!("  failing: {}; {next}", describe(it))));
    lines.extend(event.iter().map(|event| format!("    {event}")));
    lines.extend(resends.iter().map(|id| format!("  resending: event {id}")));
    lines.extend(skipped.iter().map(|it| format!("  skipped: {}", describe(it))));
    lines
}
