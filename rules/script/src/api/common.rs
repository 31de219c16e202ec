//! What several classes have in common: the clock and random numbers. And the functions of every script.

use marchland::dynamic::{Encoded, Key};
use marchland::{Error, Outgoing, Pcg, Rules, Time, To};
use marchland_gdscript::Value;

use super::convert::MessageClass;
use super::messages::Passed;
use super::time_zones::check_time_of_day;
use super::{Argument, Function};
use crate::run::{Env, Outcome, Scope, misuse};

/// Replies and kept messages have a reason.
const REASON_MAX_BYTES: usize = 1024;

impl Env<'_, '_, '_> {
    pub(super) fn rules(&mut self) -> Outcome<&Rules> {
        match &mut self.host.scope {
            Scope::Region(ctx) => Ok(ctx.rules()),
            Scope::View(ctx) => Ok(ctx.rules()),
            Scope::Service(cx) => Ok(cx.rules()),
            Scope::Saved(saved) => Ok(saved.rules()),
            Scope::Rules(rules) => Ok(rules),
            Scope::Bot(bot) => Ok(bot.rules()),
            Scope::Snapshot(snapshot) => Ok(snapshot.rules()),
            Scope::Test(trial) => Ok(trial.world().rules()),
            Scope::None | Scope::Setup(..) | Scope::Chunk(_) | Scope::CellTest(_) => {
                misuse("the game's tables cannot be read here")
            }
        }
    }

    fn random(&mut self) -> Outcome<&mut Pcg> {
        if !matches!(self.host.scope, Scope::Service(_) | Scope::Bot(_)) {
            return Ok(self.region_as_it_is()?.random());
        }
        self.host.scope.random().map_or_else(|| misuse("there are no random numbers here"), Ok)
    }

    fn refuse(&mut self, reason: Value) -> Outcome<()> {
        let mut reason = String::take(self, reason)?;
        reason.truncate(reason.floor_char_boundary(REASON_MAX_BYTES));
        Err(Error::Refused(reason.into()).into())
    }
}

/// A text that is only read if it is needed.
struct Reason(Value);

super::convert::arguments! {
    Reason: "String", |_e, value| Ok(Self(value));
}

pub(super) const RULES: &[Function] = functions! {
    /// Refuses unless the condition holds.
    fn require(e, condition: bool, reason: Reason) {
        if !condition {
            e.refuse(reason.0)?;
        }
    }
    /// Ends the handler, and undoes all its changes. The caller gets the reason.
    fn refuse(e, reason: Reason) { e.refuse(reason.0)?; }
    /// Passes a call on to one key of a service, which is named by the class of its state.
    fn forward(e, service: MessageClass, key: Key, message: Encoded) -> Passed {
        let replies = e.host.game.registered.get().map(|registered| &registered.replies);
        let reply = replies.and_then(|replies| replies.get(&[service.ty.code, message.code()])).cloned();
        Passed { call: Outgoing::new(message).forward(service.ty.code, key), reply }
    }
    /// Passes a call on to a character as an event. It is refused if the character does not exist.
    fn forward_event(_e, to: To, event: Encoded) -> Passed { Passed::empty(marchland::Forward::event(to, &event)) }
    /// Fails a test unless two values are equal. It compares objects by their variables, also within containers.
    fn expect_equal(e, actual: Value, expected: Value) { e.expect_equal(actual, expected)?; }
};

pub(super) const CLOCK: &[Function] = functions! {
    /// The time in seconds since 1970, to the millisecond. It does not change during a handler.
    fn now(e) -> Time { if let Scope::Service(cx) = &e.host.scope { cx.now() } else { e.view()?.now() } }
    /// The next time at which the clock in UTC shows this hour and minute.
    fn next_utc(e, hour: u8, minute: u8) -> Time {
        check_time_of_day(hour, minute)?;
        either!(e.view(), ctx => ctx.now()).next_utc(hour, minute)
    }
};

pub(super) const RANDOM: &[Function] = functions! {
    /// A random number from `low` to `high`, including both. All replicas get the same one.
    fn random_int(e, low: i64, high: i64) -> i64 {
        let (low, span) = (low.min(high), low.abs_diff(high));
        let random = e.random()?;
        low.wrapping_add_unsigned(match u32::try_from(span.saturating_add(1)) {
            Ok(count) => random.below(count).into(),
            Err(_) => ((u128::from(random.next_u64()) * (u128::from(span) + 1)) >> 64) as u64,
        })
    }
    /// A random number from `low` up to `high`.
    fn random_float(e, low: f64 = 0.0, high: f64 = 1.0) -> f64 { low + (high - low) * f64::from(e.random()?.unit()) }
    /// One of the items at random, or null if there are none.
    fn pick_random(e, items: Vec<Value>) -> Option<Value> {
        if items.is_empty() { None } else { Some(items[e.random()?.below(items.len() as u32) as usize]) }
    }
    /// A copy of an array in a random order.
    fn shuffled(e, items: Vec<Value>) -> Vec<Value> {
        let mut items = items;
        let random = e.random()?;
        (1..items.len()).rev().for_each(|at| items.swap(at, random.below(at as u32 + 1) as usize));
        items
    }
};
