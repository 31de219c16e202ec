//! Services: world-wide state, divided into keys. `docs/design/services.md` explains the design.
//!
//! This is the framework. The built-in services that need other features are in [`crate::home`], [`crate::outside`],
//! [`crate::delivery`], [`crate::goods`] and [`crate::instances`]. `rules/services.rs` runs a group's jobs.
//!
//! | File | Job |
//! |---|---|
//! | `ctx.rs`, `rows.rs`, `timers.rs`, `topics.rs` | what a handler can do |
//! | `seal.rs` | checks a new message |
//! | `sharing.rs` | which group has a message or a record |
//! | `changes.rs`, `export.rs`, `standing.rs` | what keys know about a character, and how they hear of changes |
//! | `personal.rs` | exports and erases the keys that are a character's id |
//! | `events.rs`, `webhooks.rs` | the event log for the studio's website |
//! | `behaviour.rs` | the version of the framework's behaviour |
//! | `task.rs` | background tasks |

pub(crate) mod behaviour;
mod changes;
mod ctx;
pub(crate) mod events;
pub(crate) mod export;
pub(crate) mod personal;
pub(crate) mod rows;
mod seal;
pub(crate) mod sharing;
pub(crate) mod standing;
mod task;
pub(crate) mod timers;
pub(crate) mod topics;
pub(crate) mod webhooks;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use marchland_proto::cluster::{ServiceOutcome, ServiceReply};
use marchland_region_core::service::TaskBody;

pub use self::changes::{CharacterChanged, CharacterEvent, Fate};
pub use self::ctx::ServiceCtx;
pub use self::rows::RowKey;
pub use self::standing::Standing;
pub use self::task::{LoggedEvent, Task, TaskError};
use crate::data::Encoded;
use crate::mail::{Answer, Draft, Forward, HandlerId, Key, Outcome, Selector, To};
use crate::stored::{decode, encode};
use crate::type_info::TypeInfo;
use crate::{Ctx, Entity, Error, Message, Result, Target};

/// A function that handles the message `M` for one key of the service whose state is `S`.
///
/// It also names its own destination: `ctx.send(To::key(deposit, "main"), Deposit { gold })`.
#[diagnostic::on_unimplemented(
    message = "this is not the handler of a service",
    label = "expected `fn(&mut ServiceCtx, &mut State, Request) -> Result<Reply>`"
)]
pub trait Handler<S, M, A>: Fn(&mut ServiceCtx<'_>, &mut S, M) -> Result<A> + Send + Sync + 'static {}

impl<S, M, A, F: Fn(&mut ServiceCtx<'_>, &mut S, M) -> Result<A> + Send + Sync + 'static> Handler<S, M, A> for F {}

/// Passes the current call on to a key of a service: `Ok(forward(deposit, "main", request))`.
///
/// What the current handler has done stays, even if the next one refuses. Undo it with [`Forward::or_undo`].
pub fn forward<S: Message, M: Message, A: Answer>(
    handler: impl Handler<S, M, A>,
    key: impl Display,
    message: M,
) -> Forward<A::Reply> {
    let mail = Key::of(key).mail(S::CODE, M::CODE, encode(&message).into());
    Forward::to(Draft::ToKey(mail, M::NAME, Some(HandlerId::of(&handler))))
}

impl To {
    /// One key of the service to which a handler belongs.
    pub fn key<S: Message, M: Message, A: Answer>(handler: impl Handler<S, M, A>, key: impl Display) -> Target<M> {
        Target::handled_by(HandlerId::of(&handler), S::CODE, Key::of(key))
    }
}

type Erased = Box<dyn Fn(&mut ServiceCtx<'_>, &[u8]) -> Result<Outcome> + Send + Sync>;

pub(crate) struct Registered {
    pub(crate) name: &'static str,
    /// `None` for the framework's own handlers.
    pub(crate) plugin: Option<&'static str>,
    pub(crate) run: Erased,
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
    /// The framework's own states, messages and rows, for the inspector.
    pub(crate) own_types: BTreeMap<u32, TypeInfo>,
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
    /// Turns services on, and adds those of the framework.
    pub(crate) fn enable(&mut self) {
        self.groups = crate::limits::SERVICE_GROUPS_DEFAULT;
        for register in [topics::register, events::register, changes::register, personal::register] {
            register(self);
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
        self.own_types.extend([TypeInfo::of::<S>(), TypeInfo::of::<M>()].map(|ty| (ty.code, ty)));
        self
    }

    /// Registers one of the framework's own types of rows.
    pub(crate) fn row<R: Message>(&mut self) -> &mut Self {
        self.rows.insert(R::CODE);
        self.own_types.insert(R::CODE, TypeInfo::of::<R>());
        self
    }
}

/// A role below operator. See [`App::open_to`](crate::App::open_to).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Staff {
    /// Anyone who may look at the cluster.
    Viewer,
    /// Game masters, but not viewers.
    GameMaster,
}

pub(crate) fn reply(outcome: ServiceOutcome, body: impl ToString) -> ServiceReply {
    ServiceReply { outcome: outcome.into(), body: body.to_string() }
}
