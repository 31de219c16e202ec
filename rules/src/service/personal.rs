//! Exports and erases what a game's services store under a character's id.
//!
//! Hooks do not replace this, because a key can have both its owner's data and that of guests.
//!
//! A key is text, so `7` alone could be a guild's number. A service is therefore marked, in every group, when the rules
//! first give it a [`CharacterId`] as a key. The mark is for the whole service, which also covers the keys that were
//! written earlier or through a command. Erasures from before the mark are then repeated.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use marchland_region_core::GroupId;
use marchland_region_core::service::{Query, Space};
use serde_json::{Value as Json, json};

use super::{Catalogue, ServiceCtx};
use crate::limits::{ROWS_READ_MAX, SERVICE_SENDS_MAX};
use crate::mail::{Address, Mail};
use crate::shipment::Slot;
use crate::stored::{encode, to_json};
use crate::{Bytes, Change, CharacterId, Error, Message, Result, Rules, Schedule};

/// A message that the character sent before its erasure may still be on its way, and would store its text again.
const SWEEP_AGAIN_AFTER: Duration = Duration::from_secs(600);
/// A row can have 32 KiB.
pub(crate) const RECORDS_AT_ONCE: usize = 64;
/// As JSON, a page must fit a reply between nodes.
const PAGE_BYTES: usize = 96 * 1024;
const MARKED: Bytes = Bytes::from_static(&[1]);

/// Has keys in every group. A record under the code of a service is that service's mark.
#[derive(Message, Default)]
#[message(name = "MarchlandPersonal")]
pub(super) struct Personal;

#[derive(Message)]
#[message(name = "MarchlandSweep")]
struct Sweep {
    id: CharacterId,
}

/// For every group.
#[derive(Message)]
#[message(name = "MarchlandMarkPersonal")]
pub(super) struct Mark {
    service: u32,
}

#[derive(Message)]
#[message(name = "MarchlandForgetErased")]
struct ForgetErased {
    service: u32,
    from: Bytes,
}

/// For a key of any service.
#[derive(Message)]
#[message(name = "MarchlandForget")]
pub(crate) struct Forget;

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Personal, Sweep { id }| cx.sweep(id).map(drop));
    catalogue.built_in(mark).built_in(forget_erased);
}

fn mark(cx: &mut ServiceCtx<'_>, personal: &mut Personal, Mark { service }: Mark) -> Result {
    cx.write(mark_of(service), Some(MARKED));
    forget_erased(cx, personal, ForgetErased { service, from: Bytes::new() })
}

/// Searches one page of a service for the keys of erased characters. The timer paces the pages.
fn forget_erased(cx: &mut ServiceCtx<'_>, _: &mut Personal, ForgetErased { service, from }: ForgetErased) -> Result {
    // A key can have rows or timers without a state.
    for space in [Space::State, Space::Row, Space::Due] {
        let (start, end) = (space.key(&[&service.to_be_bytes()]), space.key(&[&service.to_be_bytes(), &[u8::MAX]]));
        if from >= end {
            continue;
        }
        let page = cx.read(Query::Range(start.max(from.clone()), end, RECORDS_AT_ONCE))?;
        let keys = Vec::from_iter(page.iter().filter_map(|(record, _)| Some(Address::split(&record[1..])?.0)));
        let Some(last) = keys.last() else { continue };
        for id in cx.erased_among(keys.iter().map(|key| &*key.key))? {
            cx.post_forget(&Address { service, key: id.to_string() });
        }
        let rest = ForgetErased { service, from: records_of(space, last).end };
        return cx.start_timer(forget_erased, service, Schedule::at(cx.now()), rest);
    }
    Ok(())
}

pub(crate) fn mark_of(service: u32) -> Bytes {
    Space::Row.key(&[&Address::of::<Personal>("").bytes(), &service.to_be_bytes()])
}

/// A key's rows or timers, of all types.
pub(crate) fn records_of(space: Space, key: &Address) -> Range<Bytes> {
    space.key(&[&key.bytes()])..space.key(&[&key.bytes(), &[u8::MAX; 5]])
}

impl Rules {
    /// Whether a service's keys can be personal. Marchland's own services look after their data themselves.
    pub(crate) fn takes_personal_keys(&self, service: u32, behaviour: u32) -> bool {
        Change::PersonalKeys.is_in(behaviour) && self.app.codes.get(&service).is_some_and(|ty| !ty.is_built_in())
    }
}

impl ServiceCtx<'_> {
    /// Ends a handler that has succeeded. One that has only read counts too, because the data may be from an earlier
    /// release.
    pub(crate) fn mark_if_personal(&mut self) {
        let service = self.mail.to.service;
        if !self.is_personal.get() || !self.rules.takes_personal_keys(service, self.behaviour()) {
            return;
        }
        // Without a mark, rules that lack the service do not erase its keys either.
        if self.rules.app.services.custom_privacy.contains(&service) {
            return;
        }
        if let Ok(Some(_)) = self.record(&mark_of(service)) {
            return;
        }
        self.write(mark_of(service), Some(MARKED));
        let body = Bytes::from(Mail::new::<Personal, _>("", &Mark { service }).encode());
        for number in 1..=self.layout().count() {
            self.out.posts.push((GroupId::service(self.conditions.world, number), body.clone()));
        }
    }

    /// The erased characters whose ids are among these keys.
    pub(crate) fn erased_among<'k>(&self, keys: impl Iterator<Item = &'k str>) -> Result<Vec<CharacterId>> {
        let ids = BTreeSet::from_iter(keys.filter_map(|key| key.parse().ok().map(CharacterId)));
        // All reads come before the first error, so that one more run is enough.
        let looked_up = Vec::from_iter(ids.into_iter().map(|id| Ok(self.is_erased(id)?.then_some(id))));
        looked_up.into_iter().filter_map(Result::transpose).collect()
    }

    /// The character's keys in this group, ordered by service. Some may store nothing.
    fn personal_keys(&self, id: CharacterId) -> Result<Vec<Address>> {
        let marks = self.read(Query::Range(mark_of(0), mark_of(u32::MAX), SERVICE_SENDS_MAX))?;
        let services = marks.iter().filter_map(|(mark, _)| mark.last_chunk().copied().map(u32::from_be_bytes));
        let own = GroupId::service(self.conditions.world, self.conditions.group);
        let services = services.filter(|service| !self.rules.app.services.custom_privacy.contains(service));
        let keys = services.map(|service| Address { service, key: id.to_string() });
        Ok(keys.filter(|key| self.group_of(key.hash()) == own).collect())
    }

    pub(super) fn erase_personal_keys(&mut self, id: CharacterId) -> Result {
        if self.sweep(id)? {
            self.put_timer(self.now() + SWEEP_AGAIN_AFTER, &Mail::new::<Personal, _>(id, &Sweep { id }));
        }
        Ok(())
    }

    /// Returns whether the character can have any keys here.
    fn sweep(&mut self, id: CharacterId) -> Result<bool> {
        let keys = self.personal_keys(id)?;
        keys.iter().for_each(|key| self.post_forget(key));
        Ok(!keys.is_empty())
    }

    pub(crate) fn post_forget(&mut self, key: &Address) {
        self.post_always(&Mail::encoded(key.clone(), Forget::CODE, encode(&Forget).into()));
    }

    /// One page of an export, and the start of the next. A page has a key's state, or some of its rows.
    pub(super) fn export_personal(&self, id: CharacterId, from: &Position) -> Result<(Vec<Json>, Option<Position>)> {
        let Some(key) = self.personal_keys(id)?.into_iter().find(|key| key.service >= from.service) else {
            return Ok((Vec::new(), None));
        };
        let service = self.rules.exported_name(key.service);
        let Range { start, end } = records_of(Space::Row, &key);
        let at = |row: &[u8]| Some(Position { service: key.service, row: row.to_vec() });
        if key.service != from.service || from.row.is_empty() {
            let stored = self.record(&key.state_key())?;
            let data = stored.map(|stored| self.rules.exported_value(key.service, &stored)).transpose()?;
            let part = data.map(|data| json!({ "service": service, "key": key.key, "data": data }));
            return Ok((Vec::from_iter(part), at(&start)));
        }
        let rows = self.read(Query::Range(start.max(from.row.clone().into()), end, ROWS_READ_MAX))?;
        let (mut parts, mut bytes) = (Vec::new(), 0);
        for (number, (row, stored)) in rows.iter().enumerate() {
            if bytes > PAGE_BYTES || number + 1 == ROWS_READ_MAX {
                return Ok((parts, at(row)));
            }
            bytes += stored.len();
            let code = Address::split_row(row).map_or(0, |(_, code, _)| code);
            let (name, data) = if code == Slot::CODE {
                ("slot".to_owned(), to_json::<Slot>(stored)?)
            } else if self.rules.app.services.rows.contains(&code) && !self.rules.app.codes.contains_key(&code) {
                // The framework's own bookkeeping.
                continue;
            } else {
                (self.rules.exported_name(code), self.rules.exported_value(code, stored)?)
            };
            parts.push(json!({ "service": service, "key": key.key, "row": name, "data": data }));
        }
        Ok((parts, key.service.checked_add(1).map(|service| Position { service, row: Vec::new() })))
    }
}

/// Where an export continues.
#[derive(Default)]
pub(super) struct Position {
    service: u32,
    /// Empty before the key's state.
    row: Vec<u8>,
}

impl Position {
    pub(super) fn to_text(&self) -> String {
        json!([self.service, self.row]).to_string()
    }

    pub(super) fn parse(text: &str) -> Result<Self> {
        let (service, row) = serde_json::from_str(text).map_err(|error| Error::Malformed(error.to_string()))?;
        Ok(Self { service, row })
    }
}
