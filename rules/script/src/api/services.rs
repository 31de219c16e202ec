//! Services: state that belongs to a key instead of a region. A service is named by the class of its state.

use marchland::dynamic::{Encoded, Key, TypeInfo};
use marchland::goods::{Goods, Place};
use marchland::{Change, Character, CharacterEvent, CharacterId, Entity, Error, RowKey, Schedule, ServiceCtx};
use marchland_gdscript::Value;
use marchland_gdscript::limits::STEPS_MAX;

use super::Function;
use super::convert::{MessageClass, NULL, Name, Pairs, Stored, Text, arguments};
use crate::built_in::Standing;
use crate::codec::{to_millis, to_seconds};
use crate::handler::{Handler, signatures};
use crate::limits::{REPEATED_STEPS_MAX, WORK_STEPS};
use crate::run::{Env, Outcome, Scope, misuse};

signatures! {
    Serve: "func(cx: ServiceCtx, state: *, message: *)";
    Export: "func(cx: ServiceCtx, state: *, character: CharacterId) -> YourClass";
}

/// The key of a row, with the bytes that `i64`, `Time`, `str`, `CharacterId` and tuples have in Rust.
struct At(Vec<u8>);

fn write_key(e: &mut Env<'_, '_, '_>, value: Value, out: &mut Vec<u8>) -> Outcome<()> {
    match value {
        Value::Null => {}
        Value::Int(number) => number.write(out),
        // Rounding them would make different keys replace each other's rows.
        Value::Float(seconds)
            if seconds != f64::INFINITY && (to_seconds(to_millis(seconds)?) - seconds).abs() > 1e-5 =>
        {
            return misuse(format!("a float in a key is a time in whole milliseconds, not {seconds}; use an int"));
        }
        Value::Float(seconds) => to_millis(seconds)?.write(out),
        Value::String(_) | Value::StringName(_) => e.values.text(value)?.write(out),
        Value::Object(class, _) if e.host.game.api.id_of(class).is_some() => e.id_number(value)?.write(out),
        _ => return e.expected("an int, a time, a String, an id, or an array of these", value),
    }
    Ok(())
}

arguments! {
    At: "Variant", |e, value| {
        let parts = if let Value::Array(_) = value { e.values.items(value)? } else { vec![value] };
        let mut out = Vec::new();
        parts.into_iter().try_for_each(|part| write_key(e, part, &mut out)).map(|()| Self(out))
    };
}

impl<'w> Env<'_, '_, 'w> {
    fn service(&mut self) -> Outcome<&mut ServiceCtx<'w>> {
        self.values.spend(WORK_STEPS)?;
        let Scope::Service(cx) = &mut self.host.scope else { return misuse("this is not the handler of a service") };
        Ok(cx)
    }

    /// Like [`Env::service`], for a read. Whether it misses the cache must not decide whether a handler fails, so each
    /// counts as if it did.
    fn reading(&mut self) -> Outcome<&mut ServiceCtx<'w>> {
        self.host.session.repeated_steps += STEPS_MAX.saturating_sub(self.values.machine.budget().steps);
        let (found, limit) = (self.host.session.repeated_steps as usize, REPEATED_STEPS_MAX as usize);
        let cx = self.service()?;
        if found > limit && cx.in_force(Change::RealCosts) {
            let what = "the steps that this handler's reads repeat; read first, or many rows at once. They".into();
            return Err(Error::Limit { what, found, limit }.into());
        }
        Ok(cx)
    }

    pub(super) fn default_state(&mut self, handler: &Handler) -> Outcome<Encoded> {
        Ok(Encoded::new(&handler.classes[0].ty, self.default_of(&handler.classes[0])?))
    }

    fn serve(&mut self, handler: Handler, forwarded: Option<MessageClass>, command: Option<Name>) -> Outcome<()> {
        let [state, message] = [0, 1].map(|at| handler.classes[at].clone());
        let default = self.default_state(&handler)?;
        let reply = self.reply_of(&handler, None, forwarded)?;
        let (app, setup) = self.both()?;
        setup.registered.replies.insert([state.ty.code, message.ty.code], reply.class.ty.clone());
        if let Some(name) = command {
            super::calls::check_request(&message)?;
            app.endpoint_of(name, state.ty.code, [message.ty.clone(), reply.class.ty.clone()]);
        }
        // The framework serves this type too, and its class describes the variants of `Fate` as optional fields.
        let event = TypeInfo::of::<CharacterEvent>();
        let served = if message.ty.code == event.code { event } else { message.ty.clone() };
        self.add(handler, |app, handler| {
            app.serve_encoded([&state.ty.clone(), &served], move |cx, body| {
                cx.with_encoded_state(&default, |cx, stored| {
                    handler.run(Scope::Service(cx), |e| {
                        let object = e.decode(&state.layout, stored)?;
                        let read = |e: &mut Env<'_, '_, '_>| e.decode(&message.layout, body);
                        let request = if command.is_some() { e.through_setters(read)? } else { read(e)? };
                        let result = handler.call_in(e, (object, request))?;
                        Ok((e.encode(&state.layout, object)?.into(), e.answer(&reply, result)?))
                    })
                })
            })
        })
    }
}

pub(super) const APP: &[Function] = functions! {
    /// Turns on messages to any character, topics and the event log. `serve` does so too.
    fn services(e) { e.app()?.services(); }
    /// Sets how many raft groups store the keys of a new world, from 1 to 64.
    fn service_groups(e, groups: u32) { e.app()?.service_groups(groups); }
    /// Adds a handler to the service whose state is its second parameter, which it can change. It returns nothing, a
    /// `Message`, or a `Forward` whose receiver answers with `reply`. Its message can also be `Marchland.Presence`,
    /// `Marchland.CharacterEvent` or `Marchland.InstanceEvent`, which the server sends.
    fn serve(e, handler: Serve, reply: Option<MessageClass> = NULL) { e.serve(handler.0, reply, None)?; }
    /// Like `serve`, and lets operators and the studio's website call the handler by name.
    fn service_command(e, name: Name, handler: Serve, reply: Option<MessageClass> = NULL) {
        e.serve(handler.0, reply, Some(name))?;
    }
    /// Declares that a service command changes nothing.
    fn read_only(e, name: Name) { e.app()?.read_only(name); }
    /// Registers a class of rows, which a key stores next to its state.
    fn rows(e, r#type: MessageClass) { e.app()?.rows_of(&r#type.ty); }
    /// Registers a class of events for `emit`.
    fn export(e, r#type: MessageClass) { e.app()?.export_of(&r#type.ty); }
    /// Sets how many events the event log keeps, which is a million by default.
    fn keep_events(e, count: u64) { e.app()?.keep_events(count); }
    /// Adds a service's data to a player's export, under `name`. The hook can return null.
    fn on_character_export(e, name: Name, hook: Export) {
        let state = hook.0.classes[0].clone();
        let part = e.result_class(&hook.0)?;
        let default = e.default_state(&hook.0)?;
        e.add(hook.0, |app, hook| app.export_character_encoded(name, [&state.ty.clone(), &part.ty], move |cx, id| {
            cx.with_encoded_state(&default, |cx, stored| {
                Ok((stored.to_vec().into(), hook.call(Scope::Service(cx), (Stored(state.clone(), stored), id))?))
            })
        }))?;
    }
    /// Leaves the export and erasure of a service's personal keys to its hooks.
    fn custom_privacy(e, service: MessageClass) { e.app()?.custom_privacy_of(&service.ty); }
};

pub(super) const CTX: &[Function] = functions! {
    /// The key whose state the handler has.
    fn key(e) -> String { e.service()?.key().to_owned() }
    /// The key as a character's id, for a service that has one key for each character.
    fn key_character(e) -> CharacterId { e.service()?.key_character()? }
    /// The character for which the message was sent. It refuses if there is none.
    fn caller(e) -> Character { e.service()?.caller()?.clone() }
    /// The entity of the caller, by which regions and clients know it.
    fn caller_entity(e) -> Entity { e.service()?.caller_entity()? }
    /// The character with this name, or null.
    fn find(e, name: Text) -> Option<Character> { e.reading()?.find(&name)? }
    /// The character with this id, or null.
    fn character(e, id: CharacterId) -> Option<Character> { e.reading()?.character(id)? }
    /// The character that the key of a command names, by its name or as `id:7`.
    fn named_character(e) -> CharacterId { e.reading()?.named_character()? }
    /// What the directory knows about a character, or null if it has never had it.
    fn standing(e, id: CharacterId) -> Option<Standing> {
        e.reading()?.standing(id)?.map(|marchland::Standing { name, is_deleted, account, siblings, created, .. }| {
            Standing { name, is_deleted, account, siblings, created }
        })
    }
    /// Whether a character or its account is deleted or erased.
    fn is_deleted(e, id: CharacterId) -> bool { e.reading()?.is_deleted(id)? }
    /// Notes that this key stores something about a character, so that it gets its `CharacterEvent`s and exports.
    fn track(e, id: CharacterId) { e.service()?.track(id)?; }
    /// Undoes `track`.
    fn untrack(e, id: CharacterId) { e.service()?.untrack(id); }
    /// A copy of one of this key's rows, or null. `at` is an int, a time, a text, an id, or an array of these.
    fn row(e, r#type: MessageClass, at: At) -> Option<Stored> {
        e.reading()?.encoded_row(&r#type.ty, &at.0)?.map(|row| Stored(r#type, row))
    }
    /// Copies of this key's first rows of a class, in order, starting at `from`. With null, it starts at the first.
    fn rows(e, r#type: MessageClass, from: At, limit: usize) -> Vec<Stored> {
        let rows = e.reading()?.encoded_rows(&r#type.ty, &from.0, limit)?;
        rows.into_iter().map(|row| Stored(r#type.clone(), row)).collect()
    }
    /// Adds or replaces a row.
    fn put_row(e, at: At, row: Encoded) {
        e.service()?.replace_encoded_row(row.code(), row.name(), &at.0, Some(row.stored().clone()))?;
    }
    /// Removes a row, if it exists.
    fn remove_row(e, r#type: MessageClass, at: At) {
        e.service()?.replace_encoded_row(r#type.ty.code, r#type.ty.name, &at.0, None)?;
    }
    /// The `Goods` of this key's first slots by their names, starting at `from`.
    fn slots(e, from: Text, limit: usize) -> Pairs<String, Goods> { Pairs(e.reading()?.slots(&from, limit)?) }
    /// Moves goods from a slot, or from `ENCLOSED`, into a slot.
    fn transfer(e, from: Place, slot: Text, goods: Goods, cause: Text) {
        e.service()?.transfer(from, &slot, goods, &cause)?;
    }
    /// Delivers a message to this key on a schedule. It replaces a timer with the same name and class of message.
    fn start_timer(e, name: Key, schedule: Schedule, message: Encoded) {
        e.service()?.start_encoded_timer(name.text, schedule, message)?;
    }
    /// Stops a timer, if it is running.
    fn stop_timer(e, name: Key, r#type: MessageClass) { e.service()?.stop_timer_of(r#type.ty.code, &name.text)?; }
    /// The message of a timer, or null if it is not running.
    fn timer(e, name: Key, r#type: MessageClass) -> Option<Stored> {
        e.reading()?.encoded_timer(r#type.ty.code, &name.text)?.map(|message| Stored(r#type, message))
    }
    /// Subscribes a character to this key's topic, and returns whether that is new.
    fn subscribe(e, character: CharacterId) -> bool { e.reading()?.subscribe(character)? }
    /// Ends a subscription, and returns whether there was one.
    fn unsubscribe(e, character: CharacterId) -> bool { e.reading()?.unsubscribe(character)? }
    /// Whether a character is subscribed to this key's topic.
    fn is_subscribed(e, character: CharacterId) -> bool { e.reading()?.is_subscribed(character)? }
    /// Marks this handler's further events as a character's words, so that blocks apply to them.
    fn speak_for(e, speaker: CharacterId) { e.service()?.speak_for(speaker); }
    /// Hides the words of a speaker from a listener, or shows them again.
    fn mute(e, listener: CharacterId, speaker: CharacterId, is_muted: bool) {
        e.service()?.mute(listener, speaker, is_muted)?;
    }
};
