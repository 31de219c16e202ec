//! Messages, events, calls that are passed on, and timers.

use std::time::Duration;

use marchland::dynamic::{Encoded, Key, TypeInfo};
use marchland::goods::{Goods, Place};
use marchland::{CharacterId, Entity, Forward, Message, Outgoing, Recipients, Schedule, Target, Time, To, Weekday};
use marchland_gdscript::Value;

use super::convert::{MessageClass, Text, answers, arguments};
use super::time_zones::check_time_of_day;
use super::{Argument, Function};
use crate::run::{Env, Outcome, misuse};

/// A `Forward`, with the type of its reply if that is known.
pub(super) struct Passed {
    pub(super) call: Forward<Encoded>,
    pub(super) reply: Option<TypeInfo>,
}

impl Passed {
    pub(super) fn of<R: Message>(call: Forward<R>) -> Self {
        Self { call: call.untyped(), reply: Some(TypeInfo::of::<R>()) }
    }

    pub(super) fn empty(call: Forward<Encoded>) -> Self {
        Self { call, reply: Some(TypeInfo::of::<()>()) }
    }
}

#[derive(Clone)]
enum Receiver {
    Entity(Entity),
    Character(To),
    Key(u32, Key),
    Instance(u32, String),
    Regions,
    Near(Entity),
    Online(Vec<CharacterId>),
    Topic(Text),
    Subscribers,
    Everyone,
}

fn receiver(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Receiver> {
    match value {
        Value::String(_) | Value::StringName(_) => Ok(Receiver::Character(String::take(e, value)?.into())),
        _ if e.is_a(value, "Entity") => Entity::take(e, value).map(Receiver::Entity),
        _ if e.is_a(value, "CharacterId") => Ok(Receiver::Character(CharacterId::take(e, value)?.into())),
        _ if e.is_a(value, "To") => e.held(value, "To"),
        _ => e.expected("an Entity, a CharacterId, a character's name or a To", value),
    }
}

arguments! {
    Key: "Variant", |e, value| match value {
        Value::Int(number) => Ok(Self::of(number)),
        _ if e.is_a(value, "CharacterId") => CharacterId::take(e, value).map(Self::of),
        Value::Object(class, _) if e.host.game.api.id_of(class).is_some() => e.id_number(value).map(Self::of),
        _ => String::take(e, value).map(|text| Self { text, is_personal: false }),
    };
    To: "Variant", |e, value| match receiver(e, value)? {
        Receiver::Character(to) => Ok(to),
        _ => e.expected("a CharacterId or a character's name", value),
    };
    Target<Encoded>: "Variant", |e, value| match receiver(e, value)? {
        Receiver::Entity(entity) => Ok(entity.into()),
        Receiver::Character(to) => Ok(to.into()),
        Receiver::Key(service, key) => Ok(Self::key(service, key)),
        Receiver::Instance(template, id) => Ok(Self::instance(template, &id)),
        Receiver::Regions => Ok(To::regions()),
        Receiver::Near(_) | Receiver::Online(_) | Receiver::Topic(_) | Receiver::Subscribers | Receiver::Everyone => {
            misuse("a message has one receiver; use `tell` to reach several players")
        }
    };
    Recipients: "Variant", |e, value| match receiver(e, value)? {
        Receiver::Entity(entity) => Ok(entity.into()),
        Receiver::Character(to) => Ok(to.into()),
        Receiver::Near(entity) => Ok(To::near(entity)),
        Receiver::Online(characters) => Ok(To::online(characters)),
        Receiver::Topic(name) => Ok(To::topic(name)),
        Receiver::Subscribers => Ok(To::subscribers()),
        Receiver::Everyone => Ok(To::everyone()),
        Receiver::Key(..) | Receiver::Instance(..) | Receiver::Regions => {
            misuse("events are for players; use `send` to reach this")
        }
    };
    Outgoing<Encoded>: "Variant", |e, value| {
        if e.is_a(value, "Outgoing") { e.take_held(value, "Outgoing") } else { Encoded::take(e, value).map(Self::new) }
    };
    Passed: "Forward" object, |e, value| e.take_held(value, "Forward");
    Schedule: "Schedule" object, |e, value| e.held(value, "Schedule");
}

answers! {
    Receiver: "To", |e, it| e.hold("To", it);
    Outgoing<Encoded>: "Outgoing", |e, it| e.hold("Outgoing", it);
    Passed: "Forward", |e, it| e.hold("Forward", it);
    Schedule: "Schedule", |e, it| e.hold("Schedule", it);
}

pub(super) const TO: &[Function] = functions! {
    /// For `send`: one key of a service, which is named by the class of its state.
    fn key(_e, service: MessageClass, key: Key) -> Receiver { Receiver::Key(service.ty.code, key) }
    /// For `send`: an open instance of the template that has these parameters.
    fn instance(_e, parameters: MessageClass, id: Key) -> Receiver { Receiver::Instance(parameters.ty.code, id.text) }
    /// For `send`: every region of the main map, and every further map. The message's class needs `app.on_region`.
    fn regions(_e) -> Receiver { Receiver::Regions }
    /// For `send`: a character, but the message is dropped or returned if it is offline.
    fn if_online(_e, character: To) -> Receiver { Receiver::Character(To::if_online(character)) }
    /// For `tell`: the players who see the place of an entity.
    fn near(_e, entity: Entity) -> Receiver { Receiver::Near(entity) }
    /// For `tell`: those of these characters that are connected.
    fn online(_e, characters: Vec<CharacterId>) -> Receiver { Receiver::Online(characters) }
    /// For `tell`: the subscribers of a named topic.
    fn topic(_e, name: Text) -> Receiver { Receiver::Topic(name) }
    /// For `tell` in a service: the subscribers of its key.
    fn subscribers(_e) -> Receiver { Receiver::Subscribers }
    /// For `tell`: every connected player of the world.
    fn everyone(_e) -> Receiver { Receiver::Everyone }
};

pub(super) const MESSAGE: &[Function] = functions! {
    /// For `send`: drops this message if its receiver is gone or refuses it.
    fn or_drop(e) -> Outgoing<Encoded> { Outgoing::take(e, e.this)?.or_drop() }
    /// For `send`: gives the sender `refund` if this message cannot be handled.
    fn or_undo(e, refund: Encoded) -> Outgoing<Encoded> { Outgoing::take(e, e.this)?.or_undo_encoded(refund) }
    /// For `send`: takes goods along. Those that the receiver does not take come back.
    fn enclose(e, from: Place, goods: Goods) -> Outgoing<Encoded> { Outgoing::take(e, e.this)?.enclose(from, goods) }
};

pub(super) const OUTGOING: &[Function] = functions! {
    /// See `Message.or_undo`.
    fn or_undo(e, refund: Encoded) { e.change_held("Outgoing", |it: Outgoing<Encoded>| it.or_undo_encoded(refund))?; }
    /// See `Message.enclose`.
    fn enclose(e, from: Place, goods: Goods) {
        e.change_held("Outgoing", |it: Outgoing<Encoded>| it.enclose(from, goods))?;
    }
};

pub(super) const FORWARD_STATICS: &[Function] = functions! {
    /// Replies at once, for a handler that passes on only some calls.
    fn reply(e, reply: Value) -> Passed {
        let class = if let Value::Object(class, _) = reply { e.host.game.class(class) } else { None };
        Passed { reply: class.map(|class| class.ty.clone()), call: Forward::reply_encoded(&Encoded::take(e, reply)?) }
    }
};

pub(super) const FORWARD: &[Function] = functions! {
    /// Gives the caller `refund` if the call fails.
    fn or_undo(e, refund: Encoded) {
        e.change_held("Forward", |it: Passed| Passed { call: it.call.or_undo_encoded(refund), ..it })?;
    }
    /// Takes goods along. Those that the receiver does not take come back.
    fn enclose(e, from: Place, goods: Goods) {
        e.change_held("Forward", |it: Passed| Passed { call: it.call.enclose(from, goods), ..it })?;
    }
};

pub(super) const SCHEDULE_STATICS: &[Function] = functions! {
    /// Once, after a delay.
    fn after(_e, seconds: Duration) -> Schedule { Schedule::after(seconds) }
    /// Once, at a time such as `ctx.next_utc(20, 0)`.
    fn at(_e, time: Time) -> Schedule { Schedule::at(time) }
    /// Repeatedly, starting one period from now.
    fn every(_e, seconds: Duration) -> Schedule { Schedule::every(seconds) }
    /// Once every day, when the clocks of a time zone such as `"Europe/Berlin"` show this hour and minute.
    fn daily(e, hour: u8, minute: u8, time_zone: Text = "UTC") -> Schedule {
        check_time_of_day(hour, minute)?;
        Schedule::daily(hour, minute, e.time_zone(&time_zone)?.name())
    }
    /// Like `daily`, on one day of each week, such as `Time.WEEKDAY_MONDAY`.
    fn weekly(e, weekday: i64, hour: u8, minute: u8, time_zone: Text = "UTC") -> Schedule {
        check_time_of_day(hour, minute)?;
        let Some(day) = weekday.try_into().ok().and_then(|it| Weekday::from_sunday_zero_offset(it).ok()) else {
            return misuse(format!("a weekday is from 0 for Sunday to 6 for Saturday, not {weekday}"));
        };
        Schedule::weekly(day, hour, minute, e.time_zone(&time_zone)?.name())
    }
};

pub(super) const SCHEDULE: &[Function] = functions! {
    /// Repeats until it is stopped, even if its handler fails.
    fn then_every(e, seconds: Duration) -> Schedule { Schedule::take(e, e.this)?.then_every(seconds) }
};

pub(super) const SENDING: &[Function] = functions! {
    /// Sends a message to an `Entity`, a `CharacterId`, a character's name or a `To`, if this handler succeeds.
    fn send(e, to: Target<Encoded>, message: Outgoing<Encoded>) {
        either!(e.region(), it => it.send_encoded(to, message))?;
    }
    /// Sends an event to the client of a character, or to the players of a `To`. Its class needs `app.event`.
    fn tell(e, to: Recipients, event: Encoded) { either!(e.region(), it => it.tell_encoded(to, &event))?; }
    /// Appends to the world's event log, which the studio's website reads. The class needs `app.export`.
    fn emit(e, event: Encoded) { either!(e.region(), it => it.emit_encoded(event))?; }
    /// Starts a call without waiting for its reply.
    fn dispatch(e, call: Passed) { either!(e.region(), it => it.dispatch(call.call))?; }
};

pub(super) const CTX: &[Function] = functions! {
    /// Delivers a message to an entity after a delay of game time, which is paused while the entity is offline.
    fn after(e, seconds: Duration, entity: Entity, message: Encoded) {
        e.timers_of(entity)?.after_encoded(seconds, entity, &message)?;
    }
    /// Delivers a message to an entity at a point in real time.
    fn at(e, time: Time, entity: Entity, message: Encoded) {
        e.timers_of(entity)?.at_encoded(time, entity, &message)?;
    }
    /// Delivers a message to an entity on a schedule. It replaces a timer with the same key and class of message.
    fn start_timer(e, entity: Entity, key: Key, schedule: Schedule, message: Encoded) {
        e.timers_of(entity)?.start_encoded_timer(entity, key.text, schedule, &message)?;
    }
    /// Stops an entity's timer with this key and class of message, if there is one.
    fn stop_timer(e, entity: Entity, key: Key, r#type: MessageClass) {
        e.timers_of(entity)?.stop_timers(entity, r#type.ty.code, Some(&key.text))?;
    }
    /// Stops all of an entity's timers with messages of this class.
    fn cancel(e, entity: Entity, r#type: MessageClass) {
        e.timers_of(entity)?.stop_timers(entity, r#type.ty.code, None)?;
    }
    /// Subscribes a character to a topic, also across borders and sign-ins.
    fn subscribe(e, character: Entity, topic: Text) { e.region()?.subscribe(character, &topic)?; }
    /// Ends a subscription.
    fn unsubscribe(e, character: Entity, topic: Text) { e.region()?.unsubscribe(character, &topic)?; }
    /// Marks this handler's further events to many players as a character's words, so that blocks apply to them.
    fn speak_for(e, character: Entity) { e.region()?.speak_for(character); }
};
