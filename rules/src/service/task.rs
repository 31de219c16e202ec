//! Background tasks: the only part of a game that may do I/O.

use std::time::Duration;

use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{EventCursor, EventQuery, OutsideCall, ServiceOutcome, ServiceRequest};
use marchland_region_core::service::TaskHost;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::limits::ROWS_READ_MAX;

/// How often a task asks for new events, and for the result of a call.
const POLL_EVERY: Duration = Duration::from_millis(100);

/// A running background task. See [`App::task`](crate::App::task). Its methods block.
pub struct Task<'a> {
    host: &'a dyn TaskHost,
    name: String,
}

/// Why a method of [`Task`] has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TaskError {
    /// The task must return, because its node is stopping or another node takes over.
    #[error("the task must stop")]
    Stopping,
    /// The request or its handler failed, and had no effect.
    #[error("{0}")]
    Refused(String),
}

/// An entry of the event log.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct LoggedEvent {
    /// Counts from 1, without gaps.
    pub id: u64,
    /// When it was emitted, in milliseconds since 1970.
    pub time_ms: u64,
    /// The name of its type.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its fields.
    pub data: Json,
}

impl<'a> Task<'a> {
    pub(crate) fn new(host: &'a dyn TaskHost, name: &str) -> Self {
        Self { host, name: format!("task {name}") }
    }

    /// Reports that the task works. `admin health` lists a task that has failed until it calls this.
    pub fn ready(&self) {
        self.host.ready();
    }

    /// Sleeps, unless the task must stop.
    pub fn sleep(&self, duration: Duration) -> Result<(), TaskError> {
        if self.host.wait(duration) { Ok(()) } else { Err(TaskError::Stopping) }
    }

    /// Waits for events after the last one that this task has [acknowledged](Task::acknowledge), and returns some.
    pub fn events(&self) -> Result<Vec<LoggedEvent>, TaskError> {
        #[derive(Deserialize)]
        struct Page {
            events: Vec<LoggedEvent>,
        }
        let query = EventQuery { reader: self.name.clone(), after: 0, limit: ROWS_READ_MAX as u32 };
        loop {
            let page = serde_json::from_value(self.request(&What::Events(query.clone()))?.unwrap_or_default());
            match page.map_err(|error| TaskError::Refused(error.to_string()))? {
                Page { events } if events.is_empty() => self.sleep(POLL_EVERY)?,
                Page { events } => return Ok(events),
            }
        }
    }

    /// Stores that the task is done with all events up to this one. After a failure or a failover it continues behind
    /// it, so it may see later events twice.
    pub fn acknowledge(&self, id: u64) -> Result<(), TaskError> {
        self.request(&What::Save(EventCursor { reader: self.name.clone(), after: id })).map(drop)
    }

    /// Runs a [service command](crate::App::service_command), once for each idempotency key, and returns its reply.
    pub fn call_service(&self, name: &str, key: &str, arguments: &Json, once: &str) -> Result<Json, TaskError> {
        self.call(name, Target::Key(key.to_owned()), arguments, once).map(Option::unwrap_or_default)
    }

    /// Runs a [character command](crate::App::character_command), once for each idempotency key. The reply is `None` if
    /// the command waits for the character to sign in.
    pub fn call_character(
        &self,
        name: &str,
        character: &str,
        arguments: &Json,
        once: &str,
    ) -> Result<Option<Json>, TaskError> {
        self.call(name, Target::Character(character.to_owned()), arguments, once)
    }

    fn call(&self, name: &str, target: Target, arguments: &Json, once: &str) -> Result<Option<Json>, TaskError> {
        self.request(&What::Call(OutsideCall {
            actor: self.name.clone(),
            idempotency_key: once.to_owned(),
            name: name.to_owned(),
            target: Some(target),
            arguments: arguments.to_string(),
            ..OutsideCall::default()
        }))
    }

    fn request(&self, what: &What) -> Result<Option<Json>, TaskError> {
        loop {
            let reply = self.host.request(ServiceRequest { what: Some(what.clone()) }).ok_or(TaskError::Stopping)?;
            match reply.outcome() {
                ServiceOutcome::Done => return Ok(serde_json::from_str(&reply.body).ok()),
                ServiceOutcome::Queued => return Ok(None),
                ServiceOutcome::Running | ServiceOutcome::Busy => self.sleep(POLL_EVERY)?,
                ServiceOutcome::Refused
                | ServiceOutcome::Invalid
                | ServiceOutcome::NotFound
                | ServiceOutcome::Failed => {
                    return Err(TaskError::Refused(reply.body));
                }
            }
        }
    }
}
