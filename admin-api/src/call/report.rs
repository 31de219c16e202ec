//! The JSON document of a call, the same for `--json` and for HTTP.
#![allow(missing_docs, reason = "the remaining names explain themselves")]

use marchland_proto::cluster::{CallAnswer, CallState};
use marchland_proto::codes::Code;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::NAMED;

/// Ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[schemars(rename = "CallOutcome")]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Done,
    NotOnline,
    Refused,
    Panicked,
    /// The request never reached the region.
    NotRun,
    /// The command may or may not have taken effect.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct RegionResult {
    /// Null if no region has the character.
    pub region: Option<u32>,
    pub outcome: Outcome,
    /// What the command returned: JSON for a name, text for a code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<Value>,
    /// Replaces `result` if that is not UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result_hex: Option<String>,
    /// The result was cut off at 256 KiB.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
    /// The error code of a refusal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<u32>,
    /// A human-readable cause, unless the command is done.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl RegionResult {
    fn bare(region: Option<u32>, outcome: Outcome) -> Self {
        Self { region, outcome, result: None, result_hex: None, truncated: false, code: None, error: None }
    }

    pub(super) fn failed(region: u32, outcome: Outcome, error: String) -> Self {
        Self { error: Some(error), ..Self::bare(Some(region), outcome) }
    }

    pub(super) fn not_online(character: &str, region: Option<u32>) -> Self {
        let place = if region.is_some() { " in this region" } else { "" };
        let error = Some(format!("character {character:?} is not online{place}"));
        Self { error, ..Self::bare(region, Outcome::NotOnline) }
    }

    /// What a region answered to a command with this code.
    pub(super) fn of(region: u32, code: u32, answer: &CallAnswer) -> Self {
        let text = || String::from_utf8_lossy(&answer.body).into_owned();
        match answer.state() {
            CallState::Done => {
                let json = if code == NAMED { serde_json::from_slice(&answer.body).ok() } else { None };
                let result = json.or_else(|| str::from_utf8(&answer.body).ok().map(Value::from));
                let result_hex = result.is_none().then(|| hex::encode(&answer.body));
                Self { result, result_hex, truncated: answer.truncated, ..Self::bare(Some(region), Outcome::Done) }
            }
            CallState::Refused => {
                let error = match Code::from_u32(answer.code) {
                    _ if !answer.body.is_empty() => text(),
                    Some(Code::UnknownAction) if code == NAMED => "the game has no named admin commands".into(),
                    Some(Code::UnknownAction) => format!("the game has no admin command with code {code}"),
                    Some(known) => format!("{known:?}"),
                    None => format!("code {}", answer.code),
                };
                Self { code: Some(answer.code), ..Self::failed(region, Outcome::Refused, error) }
            }
            CallState::Panicked => Self::failed(region, Outcome::Panicked, text()),
            CallState::Unknown | CallState::Ready => {
                Self::failed(region, Outcome::Unknown, "the region's owner does not have the result".into())
            }
        }
    }

    /// Whether the region refused because it does not have the character.
    pub(super) fn is_elsewhere(&self) -> bool {
        self.code == Some(Code::NotAdmitted as u32)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "CallReport")]
pub struct Report {
    /// The worst of the results.
    pub outcome: Outcome,
    /// The error of the worst result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    pub results: Vec<RegionResult>,
}

impl Report {
    pub(super) fn of(results: Vec<RegionResult>) -> Self {
        let worst = results.iter().max_by_key(|result| result.outcome);
        let (outcome, error) = worst.map_or_else(
            || (Outcome::NotRun, Some("the world has no regions yet".into())),
            |worst| (worst.outcome, worst.error.clone()),
        );
        Self { outcome, error, results }
    }
}
