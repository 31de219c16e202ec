//! One service group's part of a query of the inspector. Each request reads a bounded number of records, so that the
//! group's handlers do not wait long for it.
//!
//! A reply has `items`, and in `through` the cursor after which more may follow. Keys are in the order of their
//! records: shorter ones first, and then by their bytes. `groups` counts a new group from the moment at which this one
//! has handed keys over to it, which is before the directory does.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::cluster::{KeyQuery, ServiceOutcome, ServiceReply};
use marchland_region_core::GroupId;
use marchland_region_core::service::{Query, Space};
use serde_json::{Value as Json, json};

use super::{Describer, row_keys};
use crate::mail::{Address, Mail};
use crate::schema::Role;
use crate::service::personal::{RECORDS_AT_ONCE, records_of};
use crate::service::reply;
use crate::shipment::Slot;
use crate::spelling::suggest;
use crate::stored::decode;
use crate::type_info::TypeInfo;
use crate::{Bytes, Message, OrRefuse, Result, ServiceCtx, code_of, refuse};

/// A page ends after so many stored bytes.
const PAGE_BYTES: usize = 256 * 1024;

pub(crate) fn answer(cx: &ServiceCtx<'_>, query: &KeyQuery) -> Result<ServiceReply> {
    let (describer, app) = (Describer::new(cx.rules), &cx.rules.app);
    let codes = BTreeSet::from_iter(app.services.handlers.keys().map(|selector| selector.service));
    let services =
        BTreeMap::from_iter(codes.iter().filter_map(|code| describer.type_of(*code)).map(|it| (it.name, it)));
    // The plugins' services have mail and whispers.
    let is_internal = TypeInfo::is_built_in;
    if query.service.is_empty() {
        let describe = |ty: &&TypeInfo| {
            let shape = describer.fields_of(ty.code);
            json!({ "id": ty.name, "is_internal": is_internal(ty), "shape": shape })
        };
        return Ok(reply(ServiceOutcome::Done, json!({ "items": Json::from_iter(services.values().map(describe)) })));
    }
    // The keys of a service stay when the world goes back to rules without it.
    let is_former = cx.rules.inherited.former.iter().any(|ty| ty.role == Role::Message && ty.name == query.service);
    let service = services.get(query.service.as_str()).copied();
    if service.is_none() && !is_former {
        let hint = suggest(&query.service, services.keys().copied());
        return refuse(format!("there is no service {:?}{hint}", query.service));
    }
    let code = service.map_or_else(|| code_of(&query.service), |ty| ty.code);
    let reader = Reader { cx, describer: &describer, service: code, query };
    let (items, through) = match &query.key {
        Some(key) => reader.records(key)?,
        None => reader.keys()?,
    };
    let page = json!({
        "items": items,
        "through": through,
        "is_internal": service.is_some_and(is_internal),
        "shape": describer.fields_of(code),
        "groups": cx.layout().count(),
    });
    Ok(reply(ServiceOutcome::Done, page))
}

type Page = (Vec<Json>, Option<String>);

struct Reader<'a, 'cx> {
    cx: &'a ServiceCtx<'cx>,
    describer: &'a Describer<'cx>,
    service: u32,
    query: &'a KeyQuery,
}

impl Reader<'_, '_> {
    fn address(&self, key: &str) -> Result<Address> {
        u16::try_from(key.len()).or_refuse("the key is too long")?;
        Ok(Address { service: self.service, key: key.to_owned() })
    }

    /// During a split, a group also has copies of another group's keys.
    fn owns(&self, address: &Address) -> bool {
        self.cx.group_of(address.hash()) == GroupId::service(self.cx.conditions.world, self.query.group)
    }

    /// A key whose state is the default has no record of it, but can have rows or timers.
    fn keys(&self) -> Result<Page> {
        let after = self.query.after.as_deref().map(|key| self.address(key)).transpose()?;
        let service = self.service.to_be_bytes();
        let read = |space: Space| {
            let start = after.as_ref().map_or_else(|| space.key(&[&service]), |key| records_of(space, key).end);
            self.cx.read(Query::Range(start, space.key(&[&service, &[u8::MAX; 3]]), RECORDS_AT_ONCE))
        };
        // All reads come before the first error, so that one more run is enough.
        let spaces = [Space::State, Space::Row, Space::Due].map(|space| (space, read(space)));
        let mut states: BTreeMap<(usize, String), Option<&Bytes>> = BTreeMap::new();
        let mut ends = Vec::new();
        for (space, records) in spaces {
            for (at, (record, stored)) in records?.iter().enumerate() {
                let Some((address, _)) = Address::split(&record[1..]) else { continue };
                let order = (address.key.len(), address.key.clone());
                if at + 1 == RECORDS_AT_ONCE {
                    ends.push(order.clone());
                }
                if self.owns(&address) {
                    states.entry(order).or_insert((space == Space::State).then_some(stored));
                }
            }
        }
        let end = ends.into_iter().min();
        let (mut items, mut bytes) = (Vec::new(), 0);
        for ((_, key), stored) in states.iter().filter(|(order, _)| end.as_ref().is_none_or(|end| *order <= end)) {
            items.push(json!({ "id": key, "state": stored.map(|it| self.describer.value(self.service, it)) }));
            bytes += stored.map_or(0, Bytes::len);
            if bytes > PAGE_BYTES {
                return Ok((items, Some(key.clone())));
            }
        }
        Ok((items, end.map(|(_, key)| key)))
    }

    /// The state of a key, with a page of its timers, rows and slots. The cursor is a record's key in hex.
    fn records(&self, key: &str) -> Result<Page> {
        let address = self.address(key)?;
        if !self.owns(&address) {
            return Ok(Page::default());
        }
        let limit = (self.query.limit as usize).clamp(1, RECORDS_AT_ONCE);
        let after = self.query.after.as_deref().map(hex::decode).transpose().or_refuse("`after` is not from a page")?;
        let from = after.map(|record| Bytes::from([&record[..], &[0]].concat())).unwrap_or_default();
        let read = |space: Space| {
            let range = records_of(space, &address);
            // Timers come first, because a key can have any number of rows.
            let start = match from.first() {
                Some(first) if *first == space as u8 => from.clone().clamp(range.start, range.end.clone()),
                Some(_) if space == Space::Due => range.end.clone(),
                Some(_) | None => range.start,
            };
            if start == range.end {
                return Ok(&[][..]);
            }
            self.cx.read(Query::Range(start, range.end, limit + 1)).map(Vec::as_slice)
        };
        let (state, timers, rows) = (self.cx.record(&address.state_key()), read(Space::Due), read(Space::Row));
        let (state, records) = (state?, Vec::from_iter(timers?.iter().chain(rows?)));
        if state.is_none() && records.is_empty() && from.is_empty() {
            return Ok(Page::default());
        }

        let (mut timers, mut rows, mut goods) = (Vec::new(), Vec::new(), Vec::new());
        let (mut bytes, mut through) = (0, None);
        for (at, (record, stored)) in records.iter().enumerate() {
            match Address::split_row(record) {
                None => timers.push(self.timer(&record[1..], stored)),
                Some((_, Slot::CODE, _)) => {
                    let slot: Slot = decode(stored)?;
                    goods.extend(self.describer.lots(slot.goods, Some(&slot.name)));
                }
                Some((_, code, at)) => rows.push(json!({
                    "type": self.describer.name_of(code),
                    "key": row_keys::parts(at, self.describer.type_of(code).is_some_and(|ty| ty.id().is_some())),
                    "fields": self.describer.value(code, stored),
                })),
            }
            bytes += stored.len();
            if at + 1 < records.len() && (at + 1 == limit || bytes > PAGE_BYTES) {
                through = Some(hex::encode(record));
                break;
            }
        }
        let timers = timers.into_iter().collect::<Result<Vec<_>>>()?;
        let state = state.map(|stored| self.describer.value(self.service, &stored));
        Ok((vec![json!({ "id": key, "state": state, "timers": timers, "rows": rows, "goods": goods })], through))
    }

    /// See [`crate::service::timers`] for the two records. A timer that has failed and does not repeat has only one.
    fn timer(&self, name: &[u8], times: &[u8]) -> Result<Json> {
        let (due, failed) = times.split_first_chunk::<8>().or_refuse("a timer has no time")?;
        let Some(mail) = self.cx.record(&Space::Timer.key(&[due, name]))? else {
            let rest = Address::split(name).and_then(|(_, rest)| rest.split_first_chunk());
            let (code, key) = rest.or_refuse("a timer has no name")?;
            let message = self.describer.name_of(u32::from_be_bytes(*code));
            return Ok(json!({ "message": message, "key": String::from_utf8_lossy(key), "has_failed": true }));
        };
        let mail: Mail = decode(&mail)?;
        let mut timer = self.describer.timer_json(mail.code, &mail.body, mail.timer.as_ref(), !failed.is_empty());
        timer["left_ms"] = json!(u64::from_be_bytes(*due).saturating_sub(self.cx.conditions.now_ms));
        Ok(timer)
    }
}
