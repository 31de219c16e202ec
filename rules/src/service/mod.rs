//! Services: world-wide state, divided into keys. `docs/design/services.md` explains the design.
//!
//! | File | Job |
//! |---|---|
//! | `mail.rs` | the messages between regions and keys |
//! | `run.rs` | runs one job: the handler, then its reply or its failure |
//! | `ctx.rs`, `rows.rs`, `timers.rs`, `topics.rs` | what a handler can do |
//! | `home.rs`, `erasure.rs`, `authors.rs` | the built-in service that reaches characters |
//! | `changes.rs`, `export.rs`, `standing.rs` | what keys know about a character, and how they hear of changes |
//! | `personal.rs` | exports and erases the keys that are a character's id |
//! | `outside.rs`, `events.rs`, `webhooks.rs` | the built-in services for the studio's website |
//! | `queued.rs` | lists and cancels the commands that wait for a character |
//! | `chat_mutes.rs` | carries `chat.mute` over a restore |
//! | `behaviour.rs` | the version of the framework's behaviour |
//! | `retired.rs` | returns the goods of retired plugins |
//! | `task.rs` | background tasks |

mod authors;
pub(crate) mod behaviour;
mod changes;
pub(crate) mod chat_mutes;
mod ctx;
mod erasure;
pub(crate) mod events;
mod export;
pub(crate) mod home;
pub(crate) mod mail;
pub(crate) mod outside;
pub(crate) mod personal;
pub(crate) mod queued;
mod retired;
pub(crate) mod rows;
pub(crate) mod run;
mod sharing;
pub(crate) mod standing;
mod task;
pub(crate) mod timers;
pub(crate) mod topics;
mod webhooks;

use std::any::{TypeId, type_name};
use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::service::TaskBody;

pub use self::changes::{CharacterChanged, CharacterEvent, Fate};
pub use self::ctx::ServiceCtx;
pub use self::home::Presence;
use self::mail::Outcome;
pub use self::mail::{Answer, Character, Forward, To, forward, forward_event};
pub use self::outside::Staff;
pub use self::retired::PluginRetired;
pub use self::rows::RowKey;
pub use self::standing::Standing;
pub use self::task::{LoggedEvent, Task, TaskError};
use crate::delivery::target::Encoded;
use crate::stored::decode;
use crate::type_info::TypeInfo;
use crate::{Ctx, Entity, Error, Message, Result};

/// A function that handles the message `M` for one key of the service whose state is `S`.
///
/// It also names its own destination: `ctx.send(To::key(deposit, "main"), Deposit { gold })`.
#[diagnostic::on_unimplemented(
    message = "this is not the handler of a service",
    label = "expected `fn(&mut ServiceCtx, &mut State, Request) -> Result<Reply>`"
)]
pub trait Handler<S, M, A>: Fn(&mut ServiceCtx<'_>, &mut S, M) -> Result<A> + Send + Sync + 'static {}

impl<S, M, A, F: Fn(&mut ServiceCtx<'_>, &mut S, M) -> Result<A> + Send + Sync + 'static> Handler<S, M, A> for F {}

/// Selects a handler.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Selector {
    pub(crate) service: u32,
    pub(crate) message: u32,
    pub(crate) is_returned: bool,
}

impl Selector {
    pub(crate) fn of<S: Message, M: Message>() -> Self {
        Self { service: S::CODE, message: M::CODE, is_returned: false }
    }
}

/// The function that a sender named. A [`Selector`] alone would select any function with the same types.
#[derive(Clone, Copy)]
pub(crate) struct HandlerId {
    name: &'static str,
    /// `None` for a pointer, a reference or a box, whose type does not tell which function it is.
    ty: Option<TypeId>,
}

impl HandlerId {
    /// One that matches any function.
    pub(crate) fn named(name: &'static str) -> Self {
        Self { name, ty: None }
    }

    pub(crate) fn of<F: 'static>(_: &F) -> Self {
        let name = type_name::<F>();
        let is_indirect = size_of::<F>() > 0 && (name.starts_with('&') || !name.ends_with("{{closure}}"));
        Self { name, ty: (!is_indirect).then(TypeId::of::<F>) }
    }
}

type Erased = Box<dyn Fn(&mut ServiceCtx<'_>, &[u8]) -> Result<Outcome> + Send + Sync>;

pub(crate) struct Registered {
    pub(crate) name: &'static str,
    /// `None` for the framework's own handlers.
    pub(crate) plugin: Option<&'static str>,
    run: Erased,
    id: HandlerId,
}

impl Registered {
    pub(crate) fn new<S: Message + Default, M: Message, A: Answer, F: Handler<S, M, A>>(
        handler: F,
        plugin: Option<&'static str>,
    ) -> Self {
        let id = HandlerId::of(&handler);
        let run = move |cx: &mut ServiceCtx<'_>, body: &[u8]| {
            let message = decode(body)?;
            cx.with_state(|cx, state| handler(cx, state, message)).map(|answer| answer.into_forward().outcome)
        };
        Self { name: id.name, plugin, run: Box::new(run), id }
    }

    pub(crate) fn encoded(
        name: &'static str,
        plugin: &'static str,
        handler: impl Fn(&mut ServiceCtx<'_>, &[u8]) -> Result<Forward<Encoded>> + Send + Sync + 'static,
    ) -> Self {
        let run: Erased = Box::new(move |cx, body| handler(cx, body).map(|answer| answer.outcome));
        Self { name, plugin: Some(plugin), run, id: HandlerId::named(name) }
    }
}

/// A call of a service that operators and the studio's website can make.
pub(crate) struct Endpoint {
    pub(crate) to: Selector,
    pub(crate) handler: HandlerId,
    pub(crate) request: TypeInfo,
    pub(crate) reply: TypeInfo,
    pub(crate) store: Store,
}

/// Converts a value of the type from plain protobuf to the stored form.
pub(crate) type Store = fn(&TypeInfo, &[u8]) -> Result<Vec<u8>>;
type KeyNames = fn(&ServiceCtx<'_>) -> Vec<String>;
type Describe = Box<dyn Fn(&Ctx<'_>, Entity) -> Result<Vec<u8>> + Send + Sync>;

/// See [`App::character_query`](crate::App::character_query).
pub(crate) struct CharacterQuery {
    pub(crate) run: Describe,
    pub(crate) result: TypeInfo,
}

/// Everything that a game has registered for its services.
#[derive(Default)]
pub(crate) struct Catalogue {
    /// 0 if the game has no services.
    pub(crate) groups: u32,
    pub(crate) handlers: BTreeMap<Selector, Registered>,
    pub(crate) rows: BTreeSet<u32>,
    /// The services that return the goods in their slots.
    pub(crate) retired: BTreeSet<u32>,
    pub(crate) endpoints: BTreeMap<&'static str, Endpoint>,
    pub(crate) queries: BTreeMap<&'static str, CharacterQuery>,
    pub(crate) exports: BTreeMap<u32, TypeInfo>,
    /// The commands that change nothing, so that their results need not be remembered for long.
    pub(crate) reads: BTreeSet<&'static str>,
    pub(crate) staff: BTreeMap<&'static str, Staff>,
    pub(crate) tracking_all: BTreeMap<u32, KeyNames>,
    /// The services whose personal keys only their hooks export and erase.
    pub(crate) custom_privacy: BTreeSet<u32>,
    exporters: Vec<export::Exporter>,
    pub(crate) events_kept: Option<u64>,
    pub(crate) tasks: Vec<(String, TaskBody)>,
}

impl Catalogue {
    /// Turns services on, and adds the built-in ones.
    pub(crate) fn enable(&mut self) {
        if self.groups == 0 {
            self.groups = crate::limits::SERVICE_GROUPS_DEFAULT;
            let all = [behaviour::register, home::register, topics::register, outside::register, events::register];
            let more = [changes::register, authors::register, personal::register, chat_mutes::register];
            all.into_iter().chain(more).for_each(|add| add(self));
            self.add_reindexing();
        }
    }

    /// Refuses to run another function than the one that the sender named.
    pub(crate) fn check_handler(&self, selector: Selector, wanted: HandlerId) -> Result {
        match self.handlers.get(&selector).filter(|it| it.id.ty.zip(wanted.ty).is_some_and(|(a, b)| a != b)) {
            Some(other) => Err(Error::OtherHandler { wanted: wanted.name, registered: other.name }),
            None => Ok(()),
        }
    }

    pub(crate) fn built_in<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        handler: impl Handler<S, M, A>,
    ) -> &mut Self {
        self.handlers.insert(Selector::of::<S, M>(), Registered::new(handler, None));
        self
    }
}
