//! Webhooks as operators see and change them, on the command line and over HTTP.

use clap::{Args, Subcommand};
use marchland_proto::cluster::WebhookRequest;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::webhook_request::What as Hook;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct Webhook {
    pub(crate) name: String,
    /// Events after its position in the log, of any type.
    pub(crate) waiting: u64,
    /// The event that holds up the later ones.
    pub(crate) failing: Option<WebhookFailure>,
    /// That event's content.
    pub(crate) event: Option<Value>,
    /// The time until its next attempt. Null after status 410.
    pub(crate) retry_in_ms: Option<u64>,
    /// The last 100 events that were skipped, or whose resend has failed.
    pub(crate) skipped: Vec<WebhookFailure>,
    /// The ids of events that are about to be resent.
    pub(crate) resends: Vec<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct WebhookFailure {
    pub(crate) id: u64,
    pub(crate) error: String,
    pub(crate) attempts: u32,
    since_ms: u64,
}

#[derive(Clone, Debug, Subcommand, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "action", rename_all = "snake_case")]
pub(crate) enum WebhookChange {
    /// Give up on the failing event, so that later events are sent. It can be resent later.
    Skip(WebhookEvent),
    /// Send a skipped or delivered event once more. For the failing event, end its pause, even after status 410.
    Resend(WebhookEvent),
}

#[derive(Args, Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct WebhookEvent {
    /// Name of the webhook.
    name: String,
    /// The event's id.
    pub(crate) event: u64,
    /// Reason to record in the audit log; truncated to 256 bytes.
    #[arg(long, default_value = "", hide_default_value = true)]
    #[serde(default)]
    reason: String,
}

impl WebhookChange {
    /// Returns the request and its reason.
    pub(crate) fn request(&self) -> (What, String) {
        let (what, WebhookEvent { name, reason, .. }) = match self {
            Self::Skip(it) => (Hook::Skip(it.event), it),
            Self::Resend(it) => (Hook::Resend(it.event), it),
        };
        let request = WebhookRequest { name: name.clone(), what: Some(what), ..WebhookRequest::default() };
        (What::Webhook(request), crate::audit::recordable(reason))
    }
}

pub(crate) fn list() -> What {
    What::Webhook(WebhookRequest { what: Some(Hook::List(true)), ..WebhookRequest::default() })
}
