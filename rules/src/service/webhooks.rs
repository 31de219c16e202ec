//! Decides which events a webhook posts next, and when. A task on the node posts them.
//!
//! Failures are stored with the event log, so a failover forgets neither a pause that the receiver has asked for, nor
//! what an operator has skipped.

use marchland_proto::cluster::webhook_request::What;
use marchland_proto::cluster::{EventCursor, ServiceOutcome, ServiceReply, WebhookAttempt, WebhookRequest};
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::events::{self, Log};
use super::{ServiceCtx, reply};
use crate::limits::STATE_MAX_BYTES;
use crate::{Error, Message, Result, refuse};

/// Events between two stored positions. At most this many are repeated after a failover.
const EVENTS_AT_ONCE: usize = 64;
const FIRST_PAUSE_MS: u64 = 250;
const PAUSE_MAX_MS: u64 = 30_000;
/// A mistaken `Retry-After` must not stop a webhook for ever.
const RETRY_AFTER_MAX_MS: u64 = 24 * 3_600_000;
/// Of skipped events, and of resends that wait. They share one row.
const LISTED_MAX: usize = 100;
const ERROR_MAX_BYTES: usize = 240;

const _: () = assert!((LISTED_MAX + 1) * (ERROR_MAX_BYTES + 64) < STATE_MAX_BYTES);

#[derive(Message, Clone, Default, PartialEq)]
#[message(name = "MarchlandWebhook")]
pub(super) struct Webhook {
    url_checksum: u32,
    /// The next event, if it has failed. Later events wait for it.
    failing: Option<Failure>,
    /// When that is tried again. `None` if the receiver is gone.
    retry_at_ms: Option<u64>,
    /// Newest first.
    skipped: Vec<Failure>,
    resends: Vec<u64>,
}

#[derive(Message, Clone, PartialEq, Serialize)]
#[message(name = "MarchlandWebhookFailure")]
struct Failure {
    id: u64,
    error: String,
    attempts: u32,
    since_ms: u64,
}

fn reader(name: &str) -> String {
    format!("webhook {name}")
}

fn parsed(event: String) -> Json {
    serde_json::from_str(&event).unwrap_or_default()
}

impl Webhook {
    /// Returns it with its position in the log.
    fn load(cx: &ServiceCtx<'_>, log: &Log, name: &str) -> Result<(Self, u64)> {
        let (mut webhook, after) = (cx.row::<Self>(name)?.unwrap_or_default(), log.position(cx, &reader(name))?);
        webhook.failing.take_if(|failure| failure.id <= after);
        Ok((webhook, after))
    }

    fn set_aside(&mut self, failure: Failure) {
        self.skipped.insert(0, failure);
        self.skipped.truncate(LISTED_MAX);
    }

    fn skip(&mut self, cx: &mut ServiceCtx<'_>, name: &str, id: u64) -> Result {
        if let Some(failure) = self.failing.take_if(|failure| failure.id == id) {
            self.set_aside(failure);
            events::save(cx, &EventCursor { reader: reader(name), after: id })?;
        } else if self.skipped.iter().all(|failure| failure.id != id) {
            return refuse(format!("webhook {name} is not failing on event {id}"));
        }
        Ok(())
    }

    fn resend(&mut self, cx: &ServiceCtx<'_>, after: u64, id: u64) -> Result {
        if self.failing.as_ref().is_some_and(|failure| failure.id == id) {
            self.retry_at_ms = Some(cx.now().unix_ms());
        } else if events::find(cx, id)?.is_none() {
            return refuse(format!("event {id} is not in the event log"));
        } else if id > after {
            return refuse(format!("event {id} is still waiting for its turn"));
        } else if !self.resends.contains(&id) {
            self.resends.push(id);
        }
        Error::check_limit(self.resends.len(), LISTED_MAX, || "the resends that wait".into())
    }

    fn note(&mut self, attempt: &WebhookAttempt, after: u64, now_ms: u64) {
        let (id, error) = (attempt.event, &attempt.error[..attempt.error.floor_char_boundary(ERROR_MAX_BYTES)]);
        let count = |earlier: Option<Failure>| {
            let (attempts, since_ms) = earlier.map_or((1, now_ms), |it| (it.attempts.saturating_add(1), it.since_ms));
            Failure { id, error: error.to_owned(), attempts, since_ms }
        };
        if self.resends.extract_if(.., |resent| *resent == id).count() > 0 {
            let earlier = self.skipped.extract_if(.., |failure| failure.id == id).next();
            if !error.is_empty() {
                self.set_aside(count(earlier));
            }
        } else if id > after {
            let failure = count(self.failing.take().filter(|failure| failure.id == id));
            let pause_ms = FIRST_PAUSE_MS.saturating_mul(2u64.saturating_pow(failure.attempts - 1)).min(PAUSE_MAX_MS);
            self.retry_at_ms =
                (!attempt.is_gone).then(|| now_ms + attempt.retry_after_ms.clamp(pause_ms, RETRY_AFTER_MAX_MS));
            self.failing = Some(failure);
        }
    }

    fn next(&mut self, cx: &ServiceCtx<'_>, log: &Log, after: u64, url_checksum: u32) -> Result<Json> {
        if std::mem::replace(&mut self.url_checksum, url_checksum) != url_checksum {
            self.failing = None;
        }
        let is_due = self.retry_at_ms.is_some_and(|at_ms| at_ms <= cx.now().unix_ms());
        let limit = if self.failing.is_some() { usize::from(is_due) } else { EVENTS_AT_ONCE };
        let events = Vec::from_iter(log.events(cx, after, limit)?.into_iter().map(parsed));
        let resend = self.resends.first().map(|id| events::find(cx, *id).map(|event| (id, event.map(parsed))));
        let failure = self.failing.as_ref().map(|failure| format!("event {}: {}", failure.id, failure.error));
        let ((missed, waiting), resend) = (log.missed_and_kept(after), resend.transpose()?);
        Ok(json!({ "events": events, "resend": resend, "failure": failure, "missed": missed, "waiting": waiting }))
    }
}

fn describe(cx: &ServiceCtx<'_>, log: &Log, name: &str) -> Result<Json> {
    let (Webhook { failing, retry_at_ms, skipped, resends, .. }, after) = Webhook::load(cx, log, name)?;
    let event = failing.as_ref().map_or(Ok(None), |failure| events::find(cx, failure.id))?;
    let retry_in_ms = failing.as_ref().and(retry_at_ms).map(|at_ms| at_ms.saturating_sub(cx.now().unix_ms()));
    Ok(json!({
        "name": name, "waiting": log.missed_and_kept(after).1, "failing": failing, "event": event.map(parsed),
        "retry_in_ms": retry_in_ms, "skipped": skipped, "resends": resends,
    }))
}

pub(crate) fn answer(cx: &mut ServiceCtx<'_>, log: &mut Log, request: &WebhookRequest) -> Result<ServiceReply> {
    let WebhookRequest { name, configured, what } = request;
    let (stored, after) = Webhook::load(cx, log, name)?;
    let (mut webhook, mut body) = (stored.clone(), Json::Null);
    match what {
        Some(What::List(_)) => body = configured.iter().map(|name| describe(cx, log, name)).collect::<Result<_>>()?,
        Some(_) if !configured.contains(name) => {
            return Ok(reply(ServiceOutcome::NotFound, format!("there is no webhook {name:?}")));
        }
        Some(What::Skip(id)) => webhook.skip(cx, name, *id)?,
        Some(What::Resend(id)) => webhook.resend(cx, after, *id)?,
        Some(What::Next(url_checksum)) => body = webhook.next(cx, log, after, *url_checksum)?,
        Some(What::Attempt(attempt)) => webhook.note(attempt, after, cx.now().unix_ms()),
        None => return Err(Error::Malformed("it asks for nothing that this version knows".into())),
    }
    if webhook != stored {
        cx.put_row(name, &webhook)?;
        // Without a stored position, a new webhook would not notice that the log has dropped its next event.
        events::save(cx, &EventCursor { reader: reader(name), after })?;
    }
    Ok(reply(ServiceOutcome::Done, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(event: u64) -> WebhookAttempt {
        WebhookAttempt { event, error: "é".repeat(ERROR_MAX_BYTES), ..WebhookAttempt::default() }
    }

    #[test]
    fn pauses_grow_and_the_receiver_can_only_lengthen_them() {
        let mut webhook = Webhook::default();
        let mut pause = |retry_after_ms, is_gone| {
            webhook.note(&WebhookAttempt { retry_after_ms, is_gone, ..refused(1) }, 0, 0);
            webhook.retry_at_ms
        };
        let pauses = [0, 1, 90_000, u64::MAX].map(|asked| pause(asked, false));
        assert_eq!(pauses, [250, 500, 90_000, RETRY_AFTER_MAX_MS].map(Some));
        assert_eq!((0..100).filter_map(|_| pause(0, false)).max(), Some(PAUSE_MAX_MS));
        assert_eq!(pause(0, true), None);
    }

    #[test]
    fn refused_resends_block_nothing_even_if_reported_twice() {
        let mut webhook = Webhook { resends: (1..=200).collect(), ..Webhook::default() };
        (1..=200).flat_map(|id| [id, id]).for_each(|id| webhook.note(&refused(id), 200, 0));
        assert!(webhook.failing.is_none() && webhook.resends.is_empty());
        assert_eq!((webhook.skipped.len(), webhook.skipped[0].id, webhook.skipped[0].attempts), (LISTED_MAX, 200, 1));
    }
}
