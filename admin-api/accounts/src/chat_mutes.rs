//! The mutes of the chat plugin's `chat.mute`, which live in the game's services instead of the directory.
//!
//! A game without that plugin has neither command, and therefore no such mutes.

use std::time::Duration;

use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::{OutsideCall, ServiceOutcome};
use marchland_proto::storage::Sanction;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{Api, Problem, ProblemCode};

const LIST: &str = "social.mutes";
const UNMUTE: &str = "social.unmute";
const RESULT_WITHIN: Duration = Duration::from_secs(3);
const ASK_EVERY: Duration = Duration::from_millis(25);

#[derive(Default, Deserialize)]
pub(crate) struct Page {
    pub(crate) mutes: Vec<ChatMute>,
    pub(crate) next: Option<Number>,
}

#[derive(Deserialize)]
pub(crate) struct ChatMute {
    pub(crate) character: Number,
    left_ms: Number,
}

/// Services write 64-bit numbers as text, for JavaScript.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "Value")]
pub(crate) struct Number(pub(crate) u64);

impl TryFrom<Value> for Number {
    type Error = std::num::ParseIntError;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        value.as_str().map_or_else(|| value.to_string().parse(), str::parse).map(Self)
    }
}

impl ChatMute {
    pub(crate) fn sanction(&self, now_ms: u64) -> Sanction {
        let left_ms = self.left_ms.0;
        let notice = format!("You are muted for {} more minutes.", left_ms.div_ceil(60_000));
        Sanction { until_ms: now_ms.saturating_add(left_ms), reason: "chat.mute".into(), notice }
    }
}

impl Api {
    /// The muted characters in the order of their ids, starting at `from`.
    pub(crate) async fn chat_mutes(&self, from: u64) -> Result<Page, Problem> {
        let page = self.call_chat(LIST, from, json!({ "from": from.to_string() })).await?;
        let malformed = |why| ProblemCode::Unavailable.because(format!("{LIST} has not returned a list: {why}"));
        page.map_or_else(|| Ok(Page::default()), |page| serde_json::from_str(&page).map_err(malformed))
    }

    pub(crate) async fn chat_mute_of(&self, character: u64) -> Result<Option<ChatMute>, Problem> {
        Ok(self.chat_mutes(character).await?.mutes.into_iter().find(|mute| mute.character.0 == character))
    }

    pub(crate) async fn lift_chat_mute(&self, character: u64) -> Result<(), Problem> {
        self.call_chat(UNMUTE, character, json!({})).await.map(drop)
    }

    /// The result as JSON, or `None` if the game has no such command.
    async fn call_chat(&self, name: &str, key: u64, arguments: Value) -> Result<Option<String>, Problem> {
        if self.backend.service_groups() == 0 {
            return Ok(None);
        }
        let call = OutsideCall {
            actor: "player commands".into(),
            idempotency_key: format!("{:016x}", self.backend.random()),
            name: name.into(),
            target: Some(Target::Key(key.to_string())),
            arguments: arguments.to_string(),
            ..OutsideCall::default()
        };
        let end = Instant::now() + RESULT_WITHIN;
        loop {
            let reply = self.backend.call_service(call.clone()).await?;
            match reply.outcome() {
                ServiceOutcome::Done => return Ok(Some(reply.body)),
                ServiceOutcome::NotFound => return Ok(None),
                ServiceOutcome::Running | ServiceOutcome::Queued | ServiceOutcome::Busy if Instant::now() < end => {
                    sleep(ASK_EVERY).await;
                }
                outcome => {
                    let why = format!("{name} has not finished ({}): {}", outcome.as_str_name(), reply.body);
                    return Err(ProblemCode::Unavailable.because(why));
                }
            }
        }
    }
}
