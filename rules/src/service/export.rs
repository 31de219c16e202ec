//! Collects what a group's keys store about a character. It writes nothing, so the cluster keeps no copy.

use marchland_proto::cluster::{CharacterExport, ServiceOutcome, ServiceReply};
use marchland_region_core::GroupId;
use serde_json::{Value as Json, json};

use super::personal::Position;
use super::{Catalogue, ServiceCtx, reply};
use crate::mail::{Address, Mail};
use crate::stored::{encode, to_json};
use crate::{Bytes, Change, CharacterId, Message, Result, Rules};

/// The keys of one page share the reads of one handler.
const PAGE_KEYS: usize = 8;
const PERSONAL: &str = "personal ";
const EDITS: &str = "edits ";

type Export = Box<dyn Fn(&mut ServiceCtx<'_>, CharacterId) -> Result<Option<Json>> + Send + Sync>;

pub(crate) struct Exporter {
    pub(super) service: u32,
    name: &'static str,
    run: Export,
}

impl Catalogue {
    pub(crate) fn exporter<S: Message + Default, R: Message>(
        &mut self,
        name: &'static str,
        export: impl Fn(&ServiceCtx<'_>, &S, CharacterId) -> Result<Option<R>> + Send + Sync + 'static,
    ) {
        let run: Export = Box::new(move |cx, id| {
            let found = cx.with_state(|cx, state: &mut S| export(cx, state, id))?;
            found.map(|data| to_json::<R>(&encode(&data))).transpose()
        });
        self.add_exporter(S::CODE, name, run);
    }

    pub(crate) fn add_exporter(&mut self, service: u32, name: &'static str, run: Export) {
        self.exporters.push(Exporter { service, name, run });
    }
}

impl Rules {
    pub(crate) fn exported_name(&self, code: u32) -> String {
        let mut absent = self.inherited.shelved.iter().map(String::as_str).chain(self.app.retired.iter().copied());
        let name = self.app.codes.get(&code).map(|ty| ty.name).or_else(|| absent.find(|it| crate::code_of(it) == code));
        let name = name.or_else(|| Some(self.inherited.former_type(code)?.name.as_str()));
        name.map_or_else(|| format!("type {code}"), str::to_owned)
    }

    /// A value whose type these rules lack, as after `publish --back`, is still the player's data.
    pub(crate) fn exported_value(&self, code: u32, stored: &[u8]) -> Result<Json> {
        if let Some(ty) = self.app.codes.get(&code) {
            return ty.to_json(stored);
        }
        Ok(self.inherited.former_json(code, stored).unwrap_or_else(|| unread_value(stored)))
    }
}

pub(crate) fn unread_value(stored: &[u8]) -> Json {
    json!({ "hex": hex::encode(stored), "text": String::from_utf8_lossy(stored) })
}

/// The pages of the hooks come first, then those of the [personal keys](super::personal), and then the edits of cells.
pub(crate) fn page(cx: &ServiceCtx<'_>, request: &CharacterExport) -> Result<ServiceReply> {
    let id = CharacterId(request.character);
    let of_edits = |next: Option<String>| next.map(|next| format!("{EDITS}{next}"));
    let (parts, next) = if let Some(from) = request.after.strip_prefix(EDITS) {
        cx.export_edits(id, from).map(|(parts, next)| (parts, of_edits(next)))?
    } else if let Some(from) = request.after.strip_prefix(PERSONAL) {
        match cx.export_personal(id, &Position::parse(from)?)? {
            (parts, Some(next)) => (parts, Some(cursor(next))),
            (parts, None) => (parts, of_edits(cx.edits_to_export(id, "")?)),
        }
    } else {
        of_hooks(cx, id, request)?
    };
    Ok(reply(ServiceOutcome::Done, json!({ "parts": parts, "next": next, "groups": cx.layout().count() })))
}

fn cursor(position: Position) -> String {
    format!("{PERSONAL}{}", position.to_text())
}

fn of_hooks(cx: &ServiceCtx<'_>, id: CharacterId, request: &CharacterExport) -> Result<(Vec<Json>, Option<String>)> {
    let own = GroupId::service(cx.conditions.world, request.group);
    let exporters = &cx.rules.app.services.exporters;
    let after = request.after.split_once(' ');
    let after = after.and_then(|(service, key)| Some(Address { service: service.parse().ok()?, key: key.into() }));
    let keys = cx.keys_knowing(own, id, &exporters.iter().map(|it| it.service).collect(), after, PAGE_KEYS)?;
    let mut parts = Vec::new();
    for to in &keys {
        for Exporter { name, run, .. } in exporters.iter().filter(|it| it.service == to.service) {
            let data = cx.read_as(&Mail::encoded(to.clone(), 0, Bytes::new()), |cx| run(cx, id))?;
            parts.extend(data.map(|data| json!({ "service": name, "key": to.key, "data": data })));
        }
    }
    let next = keys.get(PAGE_KEYS - 1).map(|last| format!("{} {}", last.service, last.key));
    Ok((parts, next.or_else(|| cx.in_force(Change::PersonalKeys).then(|| cursor(Position::default())))))
}
