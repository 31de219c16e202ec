//! The event log: a built-in service with one key, whose rows are the events in order.
//!
//! Readers pull by cursor, so a reader that is slow or dead costs the game nothing.

use bytes::Bytes;
use marchland_proto::cluster::{EventCursor, EventQuery, ServiceOutcome, ServiceReply};
use marchland_region_core::service::EVENTS;
use serde_json::json;

use super::mail::{Draft, Mail};
use super::{Catalogue, ServiceCtx, encode, outside};
use crate::limits::{EVENTS_KEPT_DEFAULT, EXPORT_MAX_BYTES, ROWS_READ_MAX};
use crate::{Error, Message, Result, Rules, Time};

/// Old events that one append deletes at most. More than one, so that a lowered retention takes effect.
const TRIMMED_AT_ONCE: u64 = 16;

const _: () = assert!(Log::CODE == EVENTS);

/// The events with ids after `deleted`, up to `last`.
#[derive(Message, Default)]
#[message(name = "MarchlandEvents")]
pub(crate) struct Log {
    deleted: u64,
    last: u64,
}

#[derive(Message)]
#[message(name = "MarchlandEmit")]
struct Emit {
    time: Time,
    code: u32,
    body: Bytes,
}

/// Stored as JSON, so that it stays readable whatever becomes of its type.
#[derive(Message)]
#[message(name = "MarchlandEvent")]
struct Event {
    json: String,
}

#[derive(Message)]
#[message(name = "MarchlandCursor")]
struct Cursor {
    after: u64,
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(append).rows.extend([Event::CODE, Cursor::CODE]);
}

impl Rules {
    pub(crate) fn export<E: Message>(&self, event: &E, time: Time) -> Result<Draft> {
        if !self.app.services.exports.contains_key(&E::CODE) {
            return Err(Error::NotRegistered { name: E::NAME, method: "export" });
        }
        let body = encode(event);
        Error::check_limit(body.len(), EXPORT_MAX_BYTES, || format!("the bytes of exported event {}", E::NAME))?;
        Ok(Draft::Sealed(Mail::new::<Log, _>("", &Emit { time, code: E::CODE, body: body.into() })))
    }
}

fn append(cx: &mut ServiceCtx<'_>, log: &mut Log, emit: Emit) -> Result {
    let catalogue = &cx.rules.app.services;
    let (name, to_json) = catalogue.exports.get(&emit.code).ok_or(Error::NoHandler)?;
    log.last += 1;
    let json = json!({ "id": log.last, "time_ms": emit.time.unix_ms(), "type": name, "data": to_json(&emit.body)? });
    cx.put_row(log.last, &Event { json: json.to_string() })?;
    let too_old = log.last.saturating_sub(catalogue.events_kept.unwrap_or(EVENTS_KEPT_DEFAULT));
    for id in log.deleted + 1..=too_old.min(log.deleted + TRIMMED_AT_ONCE) {
        cx.remove_row::<Event>(id)?;
        log.deleted = id;
    }
    Ok(())
}

pub(super) fn read(cx: &mut ServiceCtx<'_>, log: &mut Log, query: &EventQuery) -> Result<ServiceReply> {
    let stored = || Ok::<_, Error>(cx.row::<Cursor>(&query.reader)?.map_or(log.deleted, |cursor| cursor.after));
    let after = if query.reader.is_empty() { query.after } else { stored()? };
    let (start, limit) = (after.max(log.deleted), (query.limit as usize).min(ROWS_READ_MAX));
    let events: Vec<Event> = if start < log.last && limit > 0 { cx.rows(start + 1, limit)? } else { Vec::new() };
    let (next, missed, last) = (start + events.len() as u64, start - after, log.last);
    let events = events.into_iter().map(|event| event.json).collect::<Vec<_>>().join(",");
    let page = format!(r#"{{"events":[{events}],"next":{next},"missed":{missed},"last":{last}}}"#);
    Ok(outside::reply(ServiceOutcome::Done, page))
}

/// A cursor never goes back, because a task on a former leader may still be saving.
pub(super) fn save(cx: &mut ServiceCtx<'_>, cursor: &EventCursor) -> Result<ServiceReply> {
    if cx.row::<Cursor>(&cursor.reader)?.is_none_or(|stored| stored.after < cursor.after) {
        cx.put_row(&cursor.reader, &Cursor { after: cursor.after })?;
    }
    Ok(outside::reply(ServiceOutcome::Done, "null"))
}
