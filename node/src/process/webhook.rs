//! Posts the event log to a receiver, in order and at least once. Requests are signed as the Standard Webhooks
//! specification says, so its libraries can verify them.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{EventCursor, EventQuery, ServiceRequest};
use marchland_region_core::service::{TaskBody, TaskHost};
use ring::hmac;
use serde::Deserialize;
use serde_json::Value;
use ureq::Agent;

use crate::config::WebhookConfig;
use crate::config::website::read_secrets;

const POLL_EVERY: Duration = Duration::from_millis(100);
/// Events between two stored positions. At most this many are repeated after a failover.
const EVENTS_AT_ONCE: u32 = 64;
/// A response is read so that its connection can be used again. A longer one closes it.
const RESPONSE_MAX_BYTES: u64 = 64 * 1024;

#[derive(Deserialize)]
struct Page {
    events: Vec<Value>,
    missed: u64,
}

struct Webhook {
    config: WebhookConfig,
    /// The name of its task and of its position in the log.
    reader: String,
    world: String,
    agent: Agent,
}

pub(super) fn task(config: &WebhookConfig, world: &str) -> (String, TaskBody) {
    let (reader, agent) = (format!("webhook {}", config.name), super::site_keys::agent());
    let webhook = Webhook { config: config.clone(), reader: reader.clone(), world: world.to_owned(), agent };
    (reader, Arc::new(move |host| webhook.run(host).map_err(|error| format!("{error:#}"))))
}

impl Webhook {
    fn run(&self, host: &dyn TaskHost) -> anyhow::Result<()> {
        let ask = |what| host.request(ServiceRequest { what: Some(what) });
        let query = EventQuery { after: 0, limit: EVENTS_AT_ONCE, reader: self.reader.clone() };
        while let Some(reply) = ask(What::Events(query.clone())) {
            let Page { events, missed } = serde_json::from_str(&reply.body).context(reply.body)?;
            if missed > 0 {
                tracing::error!(missed, "{} was too far behind: events are no longer kept", self.reader);
            }
            if events.is_empty() {
                host.ready();
                host.wait(POLL_EVERY);
                continue;
            }
            let (secrets, mut after) = (read_secrets(&self.config.secret_file)?, None);
            let sent = events.into_iter().take_while(|_| host.wait(Duration::ZERO)).try_for_each(|event| {
                let id = event["id"].as_u64();
                if self.config.types.is_empty() || self.config.types.iter().any(|kind| event["type"] == **kind) {
                    self.post(event, &secrets).with_context(|| format!("event {}", id.unwrap_or_default()))?;
                    host.ready();
                }
                after = id;
                anyhow::Ok(())
            });
            after.and_then(|after| ask(What::Save(EventCursor { reader: self.reader.clone(), after })));
            sent?;
        }
        Ok(())
    }

    fn post(&self, mut event: Value, secrets: &[String]) -> anyhow::Result<()> {
        // A world that an earlier release has restored uses ids again, but not at the same time.
        let id = format!("evt_{}_{}", event["time_ms"], event["id"]);
        event["world"] = self.world.as_str().into();
        let (timestamp, body) = (super::now().as_secs().to_string(), event.to_string());
        let signed = format!("{id}.{timestamp}.{body}");
        let signatures = secrets.iter().map(|secret| sign(secret, &signed)).collect::<anyhow::Result<Vec<_>>>()?;
        let request = self.agent.post(&self.config.url).content_type("application/json").header("webhook-id", id);
        let request = request.header("webhook-timestamp", timestamp).header("webhook-signature", signatures.join(" "));
        let mut response = request.send(body)?;
        ensure!(response.status().is_success(), "the receiver answered with status {}", response.status());
        drop(response.body_mut().with_config().limit(RESPONSE_MAX_BYTES).read_to_vec());
        Ok(())
    }
}

fn sign(secret: &str, content: &str) -> anyhow::Result<String> {
    let key = match secret.strip_prefix("whsec_") {
        Some(encoded) => {
            BASE64_STANDARD.decode(encoded).ok().context("a secret that begins with whsec_ is not base64")?
        }
        None => secret.into(),
    };
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), content.as_bytes());
    Ok(format!("v1,{}", BASE64_STANDARD.encode(tag)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Test case 2 of RFC 4231.
    #[test]
    fn both_forms_of_a_secret_give_the_known_signature() {
        for secret in ["Jefe", "whsec_SmVmZQ=="] {
            let signature = sign(secret, "what do ya want for nothing?").unwrap();
            assert_eq!(signature, "v1,W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=");
        }
    }
}
