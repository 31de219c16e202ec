//! Calls a game's own admin commands, for `marchland admin call` and `POST /api/v1/calls`.
//!
//! This file decides in which regions a command runs, and `node.rs` is the side of the node that receives a request.
//! A request for one region is safe to repeat (see `calls.rs` in `marchland-region`). A command for a character moves
//! on to the next region only after a definite "not here", so it takes effect at most once.

pub(crate) mod maps;
pub(crate) mod node;
mod report;
#[cfg(test)]
mod tests;

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{CallAnswer, CallState, LookRequest, OperateReply, RegionCall, WorldLook};
use marchland_proto::codes::Code;
use marchland_proto::storage::AdminOrder;
use serde_json::{Value, json};

pub use self::report::{Outcome, RegionResult, Report};
use crate::operations::OperateError;

/// The order code of every named command. Its body is JSON.
pub const NAMED: u32 = 1_000_000;
/// The body that asks for the list of named commands.
const LIST: &[u8] = b"{}";
/// The largest body of a command. It enters the region's log.
pub const BODY_MAX_BYTES: usize = 16 * 1024;
/// Regions that are called at the same time.
const AT_ONCE: usize = 16;
/// Together they take as long as a player's call waits for land.
const ATTEMPTS_MAX: u64 = 25;
const ATTEMPT_EVERY: Duration = Duration::from_millis(200);

/// Why a call was not started.
#[derive(Debug, thiserror::Error)]
pub enum CallGameError {
    /// The arguments of a named command.
    #[error("the arguments are not valid JSON: {0}")]
    Arguments(serde_json::Error),
    /// The encoded command.
    #[error("the command has {0} bytes, and the limit is {BODY_MAX_BYTES}")]
    TooLarge(usize),
    /// A character with a numeric command, or without any.
    #[error("a character can be given only with a named command")]
    Character,
    /// Arguments without a command.
    #[error("arguments can be given only with a command")]
    NoCommand,
    /// There is no id for the command.
    #[error("the system random number generator failed")]
    NoEntropy,
    /// The regions are not known.
    #[error("cannot list the regions: {0}")]
    Regions(OperateError),
    /// The map is not known, or cannot be opened.
    #[error(transparent)]
    Map(OperateError),
}

#[derive(Clone, Debug)]
enum Kind {
    /// Lists the named commands. Any one region can answer.
    List,
    /// Runs in every region, and on every open map.
    Regions,
    /// Runs in the region that has this character.
    Character(String),
}

/// An admin command of the game, and where it runs.
#[derive(Clone, Debug)]
pub struct Call {
    kind: Kind,
    code: u32,
    body: Bytes,
    /// Only this region is called.
    pub region: Option<u32>,
    /// Only this map is called. The main one is `world`.
    pub map: Option<String>,
    /// For the audit log.
    pub reason: String,
}

impl Call {
    /// A numeric `name` is the code for `Game::order`, and `arguments` are its body. Any other name takes JSON. Without
    /// a name, the call lists the commands.
    pub fn new(name: Option<&str>, arguments: Option<&str>, character: Option<&str>) -> Result<Self, CallGameError> {
        let (kind, code, body) = match (name, name.and_then(|name| name.parse().ok())) {
            (None, _) | (_, Some(_)) if character.is_some() => return Err(CallGameError::Character),
            (None, _) if arguments.is_some() => return Err(CallGameError::NoCommand),
            (None, _) => (Kind::List, NAMED, LIST.to_vec()),
            (Some(_), Some(code)) => (Kind::Regions, code, arguments.unwrap_or_default().into()),
            (Some(name), None) => {
                let mut body = json!({ "command": name });
                if let Some(arguments) = arguments {
                    body["arguments"] = serde_json::from_str::<Value>(arguments).map_err(CallGameError::Arguments)?;
                }
                if let Some(character) = character {
                    body["character"] = character.into();
                }
                (character.map_or(Kind::Regions, |name| Kind::Character(name.into())), NAMED, body.to_string().into())
            }
        };
        if body.len() > BODY_MAX_BYTES {
            return Err(CallGameError::TooLarge(body.len()));
        }
        Ok(Self { kind, code, body: body.into(), region: None, map: None, reason: String::new() })
    }

    /// Runs the command. `ask` sends a request to the cluster, and repeats it until there is an answer or time is up.
    pub async fn run<F>(&self, ask: impl Fn(What) -> F) -> Result<Report, CallGameError>
    where
        F: Future<Output = Result<OperateReply, OperateError>>,
    {
        let (regions, id) = (self.regions(&ask).await?, random_id()?);
        let Kind::Character(character) = &self.kind else {
            let calls = futures::stream::iter(regions).map(|region| self.in_region(&ask, region, id));
            return Ok(Report::of(calls.buffered(AT_ONCE).collect().await));
        };
        let mut found = self.search(&ask, &regions, id).await;
        if found.is_none() && regions.len() > 1 {
            // The character may have crossed into a region that had already been tried.
            found = self.search(&ask, &self.regions(&ask).await?, random_id()?).await;
        }
        Ok(Report::of(vec![found.unwrap_or_else(|| RegionResult::not_online(character, self.region))]))
    }

    async fn regions<F>(&self, ask: &impl Fn(What) -> F) -> Result<Vec<u32>, CallGameError>
    where
        F: Future<Output = Result<OperateReply, OperateError>>,
    {
        if let Some(region) = self.region {
            return Ok(vec![region]);
        }
        let maps = match (self.map.as_deref(), &self.kind) {
            (Some("world"), _) | (None, Kind::List | Kind::Character(_)) => Vec::new(),
            (Some(map), _) => return Ok(vec![maps::open(ask, map).await.map_err(CallGameError::Map)?]),
            (None, Kind::Regions) => maps::list(ask).await.map_err(CallGameError::Regions)?,
        };
        let reply = ask(What::Look(LookRequest::default())).await.map_err(CallGameError::Regions)?;
        let WorldLook { mut regions, occupied, .. } = reply.world.unwrap_or_default();
        let count = match self.kind {
            Kind::Regions => regions.len(),
            Kind::List => 1,
            // A sleeping region has no characters. One is called anyway, because it can refuse a wrong name.
            Kind::Character(_) => regions.iter().filter(|region| !region.asleep).count().max(1),
        };
        if !matches!(self.kind, Kind::Regions) {
            regions.sort_by_key(|region| (region.asleep, std::cmp::Reverse(region.players)));
        }
        let mut instances = Vec::new();
        if matches!(self.kind, Kind::Character(_)) && self.map.is_none() {
            instances.extend(occupied);
        }
        Ok(regions
            .iter()
            .take(count)
            .filter_map(|region| Some(region.ground.as_ref()?.region))
            .chain(instances)
            .chain(maps.iter().filter_map(|map| map.region))
            .collect())
    }

    async fn search<F>(&self, ask: &impl Fn(What) -> F, regions: &[u32], id: u64) -> Option<RegionResult>
    where
        F: Future<Output = Result<OperateReply, OperateError>>,
    {
        for region in regions {
            let result = self.in_region(ask, *region, id).await;
            if !result.is_elsewhere() {
                return Some(result);
            }
        }
        None
    }

    /// A named command that needs another region's cells is refused as unavailable while its region borrows them. A
    /// refusal has no effect, so it is safe to send the command again under another id.
    async fn in_region<F>(&self, ask: &impl Fn(What) -> F, region: u32, id: u64) -> RegionResult
    where
        F: Future<Output = Result<OperateReply, OperateError>>,
    {
        let mut result = self.attempt(ask, region, id).await;
        for number in 1..ATTEMPTS_MAX {
            if self.code != NAMED || result.code != Some(Code::Unavailable as u32) {
                break;
            }
            tokio::time::sleep(ATTEMPT_EVERY).await;
            result = self.attempt(ask, region, id.wrapping_add(number)).await;
        }
        result
    }

    async fn attempt<F>(&self, ask: &impl Fn(What) -> F, region: u32, id: u64) -> RegionResult
    where
        F: Future<Output = Result<OperateReply, OperateError>>,
    {
        let order = AdminOrder { id, code: self.code, body: self.body.clone(), actor: String::new() };
        let request = |since_tick| {
            What::Call(RegionCall { region, order: Some(order.clone()), since_tick, reason: self.reason.clone() })
        };
        let since_tick = match answer(ask(request(None)).await) {
            Ok(ready) if ready.state() == CallState::Ready => ready.tick,
            Ok(other) => return RegionResult::failed(region, Outcome::NotRun, format!("unexpected answer {other:?}")),
            Err(why) => return RegionResult::failed(region, Outcome::NotRun, why),
        };
        match answer(ask(request(Some(since_tick))).await) {
            Ok(answer) => RegionResult::of(region, self.code, &answer),
            Err(why) => RegionResult::failed(region, Outcome::Unknown, why),
        }
    }
}

fn answer(reply: Result<OperateReply, OperateError>) -> Result<CallAnswer, String> {
    match reply {
        Ok(reply) => reply.call.ok_or_else(|| "a node runs a version without admin commands: update it first".into()),
        Err(OperateError::Refused(why) | OperateError::Unknown(why)) => Err(why),
        Err(error @ (OperateError::Call(_) | OperateError::NoOperation(_))) => Err(error.to_string()),
    }
}

fn random_id() -> Result<u64, CallGameError> {
    let bytes = ring::rand::generate(&ring::rand::SystemRandom::new()).map_err(|_| CallGameError::NoEntropy)?;
    Ok(u64::from_le_bytes(bytes.expose()))
}
