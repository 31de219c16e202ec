//! The event log: a built-in service with one key, whose rows are the events in order.
//!
//! Readers pull by cursor, so a reader that is slow or dead costs the game nothing.

use bytes::Bytes;
use marchland_proto::cluster::{EventCursor, EventQuery, ServiceOutcome, ServiceReply};
use marchland_region_core::service::EVENTS;
use serde_json::json;

use super::webhooks::Webhook;
use super::{Catalogue, ServiceCtx, reply};
use crate::data::Encoded;
use crate::limits::{EVENTS_KEPT_DEFAULT, EXPORT_MAX_BYTES, ROWS_READ_MAX};
use crate::mail::{Draft, Mail};
use crate::{Error, Message, Result, Rules, Time};

/// Old events that one append deletes at most. More than one, so that a lowered retention takes effect.
const TRIMMED_AT_ONCE: u64 = 16;

const _: () = assert!(Log::CODE == EVENTS);

/// The events with ids after `deleted`, up to `last`, except for the gaps.
#[derive(Message, Default)]
#[message(name = "MarchlandEvents")]
pub(crate) struct Log {
    deleted: u64,
    last: u64,
    gaps: Vec<Gap>,
}

/// A restore has skipped the ids after `after`, up to `until`. The lost history may have used some of them.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandEventGap")]
struct Gap {
    after: u64,
    until: u64,
}

impl Log {
    fn id_after(&self, id: u64) -> u64 {
        self.gaps.iter().find(|gap| (gap.after..gap.until).contains(&id)).map_or(id, |gap| gap.until) + 1
    }

    /// How many events have had ids after `from`, up to `to`.
    fn count(&self, from: u64, to: u64) -> u64 {
        to - from - self.gaps.iter().map(|gap| gap.until.min(to).saturating_sub(gap.after.max(from))).sum::<u64>()
    }

    /// The last event that a reader is done with.
    pub(super) fn position(&self, cx: &ServiceCtx<'_>, reader: &str) -> Result<u64> {
        Ok(cx.row::<Cursor>(reader)?.map_or(self.deleted, |cursor| cursor.after))
    }

    /// How many of the events after an id are no longer kept, and how many are.
    pub(super) fn missed_and_kept(&self, after: u64) -> (u64, u64) {
        let start = after.max(self.deleted);
        (self.count(after, start), self.count(start.min(self.last), self.last))
    }

    /// The first events after an id, as JSON.
    pub(super) fn events(&self, cx: &ServiceCtx<'_>, after: u64, limit: usize) -> Result<Vec<String>> {
        let start = after.max(self.deleted);
        let events: Vec<Event> = if start < self.last && limit > 0 { cx.rows(start + 1, limit)? } else { Vec::new() };
        Ok(events.into_iter().map(|event| event.json).collect())
    }

    /// The gap before the first event of an era.
    fn next_gap(&self, cx: &ServiceCtx<'_>) -> Option<Gap> {
        Some(Gap { after: self.last, until: cx.conditions.era.serial_floor() }).filter(|gap| gap.after < gap.until)
    }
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
    catalogue.built_in(append).row::<Event>().row::<Cursor>().row::<Webhook>();
}

impl Rules {
    pub(crate) fn export(&self, Encoded { name, code, body, .. }: Encoded, time: Time) -> Result<Draft> {
        if !self.app.services.exports.contains_key(&code) {
            return Err(Error::NotRegistered { name, method: "export" });
        }
        Error::check_limit(body.len(), EXPORT_MAX_BYTES, || format!("the bytes of exported event {name}"))?;
        Ok(Draft::Sealed(Mail::new::<Log, _>("", &Emit { time, code, body })))
    }
}

fn append(cx: &mut ServiceCtx<'_>, log: &mut Log, emit: Emit) -> Result {
    let catalogue = &cx.rules.app.services;
    let ty = catalogue.exports.get(&emit.code).ok_or(Error::NoHandler)?;
    log.gaps.extend(log.next_gap(cx));
    log.last = log.id_after(log.last);
    let json =
        json!({ "id": log.last, "time_ms": emit.time.unix_ms(), "type": ty.name, "data": ty.to_json(&emit.body)? });
    cx.put_row(log.last, &Event { json: json.to_string() })?;
    let kept = catalogue.events_kept.unwrap_or(EVENTS_KEPT_DEFAULT);
    for _ in 0..log.count(log.deleted, log.last).saturating_sub(kept).min(TRIMMED_AT_ONCE) {
        log.deleted = log.id_after(log.deleted);
        cx.remove_row::<Event>(log.deleted)?;
    }
    Ok(())
}

pub(crate) fn read(cx: &mut ServiceCtx<'_>, log: &mut Log, query: &EventQuery) -> Result<ServiceReply> {
    let after = if query.reader.is_empty() { query.after } else { log.position(cx, &query.reader)? };
    let (start, events) = (after.max(log.deleted), log.events(cx, after, (query.limit as usize).min(ROWS_READ_MAX))?);
    let next = events.iter().fold(start, |id, _| log.id_after(id));
    let (missed, last, gaps) = (log.count(after, start), log.last, log.gaps.iter().copied().chain(log.next_gap(cx)));
    let gaps = Vec::from_iter(gaps.map(|Gap { after, until }| json!({ "after": after, "until": until })));
    let gaps = if gaps.is_empty() { String::new() } else { format!(r#","gaps":{}"#, json!(gaps)) };
    let events = events.join(",");
    let page = format!(r#"{{"events":[{events}],"next":{next},"missed":{missed},"last":{last}{gaps}}}"#);
    Ok(reply(ServiceOutcome::Done, page))
}

/// One event as JSON, if it is still kept.
pub(super) fn find(cx: &ServiceCtx<'_>, id: u64) -> Result<Option<String>> {
    Ok(cx.row::<Event>(id)?.map(|event| event.json))
}

/// A cursor never goes back, because a task on a former leader may still be saving.
pub(crate) fn save(cx: &mut ServiceCtx<'_>, cursor: &EventCursor) -> Result<ServiceReply> {
    if cx.row::<Cursor>(&cursor.reader)?.is_none_or(|stored| stored.after < cursor.after) {
        cx.put_row(&cursor.reader, &Cursor { after: cursor.after })?;
    }
    Ok(reply(ServiceOutcome::Done, "null"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_ids_count_neither_as_kept_nor_as_missed() {
        let gaps = vec![Gap { after: 2, until: 10 }, Gap { after: 11, until: 20 }];
        let (log, ids) = (Log { deleted: 0, last: 22, gaps }, [1, 2, 11, 21, 22]);
        for from in 0..22 {
            assert_eq!(Some(log.id_after(from)), ids.into_iter().find(|id| *id > from));
            for to in from..=22 {
                assert_eq!(log.count(from, to), ids.iter().filter(|id| (from + 1..=to).contains(id)).count() as u64);
            }
        }
    }
}
