//! Calls from the studio's website, from operators and from background tasks.
//!
//! Such a caller has no session, so it names each call with an idempotency key. A built-in service has one key for each
//! name. It sends the call on once, and remembers the result. The caller repeats its request until it has that.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::{OutsideCall, ServiceOutcome, ServiceReply};
use marchland_region_core::service::OUTSIDE;
use marchland_region_core::{Code, RESTORE_COMMAND, hash};
use serde_json::{Value as Json, json};

use crate::delivery::kept;
use crate::goods::custody;
use crate::goods::orders::CONFISCATE;
use crate::limits::{IDEMPOTENCY_KEPT, IDEMPOTENCY_KEY_MAX_BYTES, MESSAGE_MAX_BYTES};
use crate::mail::outside::{Finished, Queued};
use crate::mail::{Address, Content, Letter, Mail, ReplyTo, check_key};
use crate::schema::Origin;
use crate::schema::json::{make_integers, rename};
use crate::service::{Catalogue, reply};
use crate::type_info::TypeInfo;
use crate::{CharacterEvent, CharacterId, Error, Fate, Message, Result, Rules, Schedule, ServiceCtx, Staff, To};

/// A command has no refunds, so its letter has their room too.
const RESTORE_ARGUMENTS_MAX_BYTES: usize = MESSAGE_MAX_BYTES + crate::limits::REFUNDS_MAX_BYTES;

/// Long enough for the caller to fetch it.
const QUERY_KEPT: Duration = Duration::from_secs(60);

const _: () = assert!(Outside::CODE == OUTSIDE);

#[derive(Message, Default)]
#[message(name = "MarchlandOutside")]
pub(crate) struct Outside {
    /// Empty until a call has started.
    name: String,
    /// A hash of the whole call.
    fingerprint: u64,
    is_query: bool,
    is_queued: bool,
    result: Option<Finished>,
    /// The target of the call.
    character: Option<CharacterId>,
    /// That character is erased, so only the outcome is kept.
    is_erased: bool,
}

#[derive(Message)]
#[message(name = "MarchlandForget")]
struct Forget;

pub(crate) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(erase);
    catalogue.built_in(finish).built_in(forget).built_in(|_: &mut ServiceCtx<'_>, call: &mut Outside, _: Queued| {
        call.is_queued = !call.name.is_empty();
        Ok(())
    });
}

fn finish(cx: &mut ServiceCtx<'_>, call: &mut Outside, result: Finished) -> Result {
    if call.name.is_empty() || call.result.is_some() {
        return Ok(());
    }
    call.result = Some(result);
    call.redact();
    // Only from now on, because a call may wait for its character for any time.
    let kept = if cx.rules.app.services.reads.contains(call.name.as_str()) { QUERY_KEPT } else { IDEMPOTENCY_KEPT };
    if call.is_query { Ok(()) } else { cx.start_timer(forget, "", Schedule::at(cx.now() + kept), Forget) }
}

impl Outside {
    fn redact(&mut self) {
        if self.is_erased
            && let Some(result) = &mut self.result
        {
            (result.body, result.names) = ("the character was deleted".into(), Vec::new());
        }
    }
}

fn erase(_: &mut ServiceCtx<'_>, call: &mut Outside, CharacterEvent { id, fate }: CharacterEvent) -> Result {
    call.is_erased |= call.character == Some(id) && matches!(fate, Fate::Erased { .. });
    call.redact();
    Ok(())
}

fn forget(cx: &mut ServiceCtx<'_>, call: &mut Outside, _: Forget) -> Result {
    std::mem::take(call).character.into_iter().for_each(|id| cx.untrack(id));
    Ok(())
}

/// Starts a call unless it has started, and returns its progress.
pub(crate) fn call(cx: &mut ServiceCtx<'_>, state: &mut Outside, call: &OutsideCall) -> Result<ServiceReply> {
    let key_bytes = call.idempotency_key.len();
    Error::check_limit(key_bytes, IDEMPOTENCY_KEY_MAX_BYTES, || "the bytes of the idempotency key".into())?;
    Error::check_limit(call.actor.len(), IDEMPOTENCY_KEY_MAX_BYTES, || "the bytes of the caller's name".into())?;
    let limit = if call.name == RESTORE_COMMAND { RESTORE_ARGUMENTS_MAX_BYTES } else { MESSAGE_MAX_BYTES };
    Error::check_limit(call.arguments.len(), limit, || "the bytes of the arguments".into())?;
    let mut arguments = match call.arguments.trim() {
        "" => json!({}),
        text => serde_json::from_str(text).map_err(|error| Error::Malformed(format!("invalid JSON: {error}")))?,
    };
    let target = call.target.as_ref().map(|(Target::Key(target) | Target::Character(target))| target);
    let fingerprint = hash(0, json!([call.name, target, call.is_query, arguments]).to_string().as_bytes());
    if !state.name.is_empty() {
        return match state.fingerprint == fingerprint {
            true => progress(cx.rules, state),
            false => Ok(reply(ServiceOutcome::Invalid, "this idempotency key was used for a different call")),
        };
    }
    make_integers(&mut arguments);
    // The fingerprint has the reason as it was typed, because a rename or an erasure changes the note of a repeat.
    if cx.rules.app.goods.is_on
        && !call.note.is_empty()
        && let Some(reason) = arguments.get_mut("reason")
    {
        *reason = call.note.as_str().into();
    }
    let mail = match address(cx, call, &arguments)? {
        Ok(mail) => mail,
        Err(unknown) => return Ok(reply(ServiceOutcome::NotFound, unknown)),
    };
    let character = match call.target {
        Some(Target::Character(_)) => mail.to.key.parse().ok().map(CharacterId),
        Some(Target::Key(_)) | None => None,
    };
    if let Some(id) = character
        && !call.is_query
        && call.name != CONFISCATE
        && cx.is_deleted(id)?
    {
        // The key is not remembered, so the same order works after an undeletion.
        return Ok(reply(ServiceOutcome::Refused, "the character is deleted"));
    }
    character.map_or(Ok(()), |id| cx.track(id))?;
    cx.post(mail)?;
    *state = Outside { name: call.name.clone(), fingerprint, is_query: call.is_query, character, ..Outside::default() };
    if call.is_query {
        cx.start_timer(forget, "", Schedule::at(cx.now() + QUERY_KEPT), Forget)?;
    }
    progress(cx.rules, state)
}

/// The progress of a call, without starting it.
pub(crate) fn report(rules: &Rules, state: &Outside) -> Result<ServiceReply> {
    if state.name.is_empty() {
        Ok(reply(ServiceOutcome::NotFound, "there is no such call"))
    } else {
        progress(rules, state)
    }
}

/// The message that starts a call, or what it names that does not exist.
fn address(cx: &ServiceCtx<'_>, call: &OutsideCall, arguments: &Json) -> Result<Result<Mail, String>> {
    let (app, name, caller) = (&cx.rules.app, call.name.clone(), cx.key().to_owned());
    let request = |ty: &TypeInfo| {
        ty.types()
            .encode_json(ty.name, arguments)
            .map_err(|error| Error::Malformed(format!("invalid arguments: {error}")))
    };
    let command = app.commands.get(name.as_str()).filter(|command| command.for_character);
    let unknown = |wanted: &str| {
        let kinds = [
            (app.services.endpoints.contains_key(call.name.as_str()), "service command"),
            (app.services.queries.contains_key(call.name.as_str()), "character query"),
            (command.is_some(), "character command"),
        ];
        Ok(Err(match kinds.iter().find(|(is_it, _)| *is_it) {
            Some((_, kind)) => format!("{:?} is a {kind}, not a {wanted}", call.name),
            None => format!("the game has no {wanted} {:?}", call.name),
        }))
    };
    if let Some(needed) = needed_behaviour(cx, &name) {
        return Ok(Err(format!("{name:?} needs behaviour {needed}: run `marchland admin world upgrade`")));
    }
    let (letter, character) = match (&call.target, call.is_query) {
        (Some(Target::Key(key)), false) => {
            let Some(endpoint) = app.services.endpoints.get(name.as_str()) else {
                return unknown("service command");
            };
            check_key(key)?;
            app.services.check_handler(endpoint.to, endpoint.handler)?;
            let to = Address { service: endpoint.to.service, key: key.clone() };
            let mail = Mail::encoded(
                to,
                endpoint.to.message,
                (endpoint.store)(&endpoint.request, &request(&endpoint.request)?)?.into(),
            );
            return Ok(Ok(Mail { reply_to: ReplyTo::Outside { key: caller }, ..mail }));
        }
        (Some(Target::Character(character)), true) if app.services.queries.contains_key(name.as_str()) => {
            (Letter::new(Content::Query { name, caller }, 0, Bytes::new()), character)
        }
        (Some(Target::Character(_)), true) => return unknown("character query"),
        (Some(Target::Character(character)), false) => {
            let Some(command) = command else { return unknown("character command") };
            crate::goods::orders::check_early(cx.rules, &name, &request(&command.request)?)?;
            (Letter::new(Content::Command { name, caller }, 0, arguments.to_string().into()), character)
        }
        (Some(Target::Key(_)) | None, _) => return Err(Error::Malformed("it names no character".into())),
    };
    // A bare number is a name, or a player could choose another's id as a name and receive its purchases.
    let found = match character.strip_prefix("id:") {
        Some(id) => id.parse().map_or(Ok(None), |id| cx.character(CharacterId(id)))?,
        None => cx.find(character)?,
    };
    let Some(found) = found else {
        let hint =
            if character.parse::<u64>().is_ok() { format!("; write an id as id:{character}") } else { String::new() };
        return Ok(Err(format!("there is no character {character:?}{hint}")));
    };
    if let Some(command) = command
        && is_seizure(cx.rules, &call.name)
    {
        let mail = custody::confiscation(cx, found.id, &request(&command.request)?)?;
        return Ok(Ok(Mail { reply_to: ReplyTo::Outside { key: cx.key().to_owned() }, ..mail }));
    }
    Ok(Ok(letter.mail(if call.is_query { To::if_online(found.id) } else { found.id.into() })))
}

fn is_seizure(rules: &Rules, name: &str) -> bool {
    name == CONFISCATE && rules.app.goods.is_on
}

fn needed_behaviour(cx: &ServiceCtx<'_>, name: &str) -> Option<u32> {
    cx.rules.app.extensions.needed(crate::code_of(name), cx.behaviour())
}

fn progress(rules: &Rules, call: &Outside) -> Result<ServiceReply> {
    let Some(Finished { code, body, names }) = &call.result else {
        return Ok(reply(if call.is_queued { ServiceOutcome::Queued } else { ServiceOutcome::Running }, ""));
    };
    let outcome = match Code::from_u32(*code) {
        Some(Code::Ok) => {
            let mut json = if call.is_erased { Json::Null } else { result_json(rules, call, body)? };
            if let Some((name, former)) = names.split_last() {
                rename(&mut json, former, name);
            }
            return Ok(reply(ServiceOutcome::Done, json));
        }
        Some(Code::Internal) => ServiceOutcome::Failed,
        _ => ServiceOutcome::Refused,
    };
    Ok(reply(outcome, String::from_utf8_lossy(body)))
}

/// `null` if an upgrade has removed the call or changed its reply since it ran.
fn result_json(rules: &Rules, call: &Outside, body: &[u8]) -> Result<Json> {
    let (app, name) = (&rules.app, call.name.as_str());
    if call.is_query {
        return app.services.queries.get(name).map_or(Ok(Json::Null), |query| query.result.to_json(body));
    }
    let ty =
        app.services.endpoints.get(name).map(|it| &it.reply).or(app.commands.get(name).map(|it| &it.reply)).cloned();
    let ty = is_seizure(rules, name).then(TypeInfo::of::<custody::Seized>).or(ty);
    Ok(ty.and_then(|ty| ty.types().to_json(ty.name, body).ok()).unwrap_or_default())
}

pub(crate) fn list(cx: &ServiceCtx<'_>) -> ServiceReply {
    let (app, mut calls) = (&cx.rules.app, BTreeMap::new());
    let mut add = |name: &'static str, kind: &str, request: Option<&TypeInfo>| {
        let arguments = request.map(TypeInfo::field_types).unwrap_or_default();
        let request = request.map(|ty| ty.describe_json(Origin::Caller));
        let role = match app.services.staff.get(name) {
            Some(Staff::Viewer) => "viewer",
            Some(Staff::GameMaster) => "game_master",
            None if kind == "character_query" => "viewer",
            None => "operator",
        };
        let call = json!({ "name": name, "kind": kind, "role": role, "arguments": arguments, "request": request });
        calls.insert(name, call);
    };
    app.services.endpoints.iter().for_each(|(name, it)| add(name, "service_command", Some(&it.request)));
    app.services.queries.keys().for_each(|name| add(name, "character_query", None));
    let for_characters = app.commands.iter().filter(|(_, it)| it.for_character);
    for_characters.for_each(|(name, it)| add(name, "character_command", Some(&it.request)));
    calls.retain(|name, _| {
        !name.starts_with(kept::PREFIX) && *name != RESTORE_COMMAND && needed_behaviour(cx, name).is_none()
    });
    reply(ServiceOutcome::Done, Json::from_iter(calls.into_values()))
}
