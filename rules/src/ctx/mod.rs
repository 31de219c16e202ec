//! [`Ctx`]: what a handler can read and do.
//!
//! | File | Topic of its methods |
//! |---|---|
//! | `mod.rs` | the time, random numbers, tables and settings |
//! | `components.rs` | entities, their components, and resources |
//! | `characters.rs` | a character's name, id and account |
//! | `space.rs`, `space_3d.rs`, `gait.rs` | places, movement and speed |
//! | `search.rs` | nearby entities, and rays |
//! | `visibility.rs` | which players see an entity |
//! | `mail.rs`, `events.rs`, `services.rs` | messages, events for players, and calls to services |
//! | `timers.rs` | an entity's timers |
//! | `transaction.rs` | how a handler is undone |
//! | `replicate.rs`, `backlog.rs` | what clients are sent when it has succeeded |
//! | `restore.rs`, `items.rs` | the restore of one character, and the items of the classic demo |
//!
//! The features `goods/`, `instances/`, `layers/` and `patch/` each have their methods in a `ctx.rs`, and
//! `time_zone.rs` has one. The forms for scripts are in `dynamic/`. Any other `impl Ctx` is a region's part of its
//! module's job, and games do not call it.

pub(crate) mod backlog;
pub(crate) mod characters;
mod components;
mod events;
pub(crate) mod gait;
mod items;
pub(crate) mod mail;
pub(crate) mod replicate;
pub(crate) mod restore;
mod search;
mod services;
pub(crate) mod space;
mod space_3d;
mod timers;
pub(crate) mod transaction;
pub(crate) mod visibility;

use std::any::Any;
use std::cell::Cell;
use std::collections::VecDeque;
use std::time::Duration;

use marchland_region_core::{Context, Lane, Writer};

use self::transaction::Touch;
use crate::data::FRAMEWORK_CODE;
use crate::delivery::kept::Kept;
use crate::effort::Effort;
use crate::goods::region::Moves;
use crate::layers::edits::Edits;
use crate::mail::Refund;
use crate::mail::envelope::Envelope;
use crate::{Change, CharacterId, Entity, Error, Message, Pcg, Result, Rules, Table, Time};

/// One region of the world, as a handler sees it.
///
/// It holds the region's own entities, and *ghosts*: read-only copies of the entities within 40 m beyond its borders.
/// Queries find both. Changing a ghost fails with [`Error::Remote`]; a route then runs again in the ghost's region, and
/// other handlers use [`Ctx::send`].
pub struct Ctx<'a> {
    pub(crate) raw: Context<'a, Rules>,
    pub(crate) rules: &'a Rules,
    /// The entity for which the handler runs. It is the sender of messages.
    pub(crate) subject: Option<Entity>,
    /// See [`Ctx::speak_for`].
    speaker: Option<Entity>,
    /// Writes that open transactions must check or replicate when they commit.
    touched: Vec<Touch>,
    /// Changed components that their owners have not been sent yet.
    unsent: Vec<(Entity, u32)>,
    /// Messages to entities of this region, which are delivered when the handler has committed.
    pub(crate) outbox: VecDeque<Envelope>,
    /// Events for clients' backlogs, and messages for the region's store. [`Ctx::finish`] writes both.
    untold: Vec<(Entity, backlog::Event)>,
    pub(crate) kept: Vec<Kept>,
    /// See [`Ctx::or_undo`].
    pub(crate) refunds: Vec<Refund>,
    /// The name of the route that is running.
    pub(crate) route: Option<&'static str>,
    /// The number of its call, if that has waited for land and so is not the engine's running command.
    pub(crate) resumed_call: Option<u64>,
    /// An operator has skipped this entry, so the handlers of messages fail without running.
    pub(crate) is_skipping: bool,
    /// See [`MESSAGES_MAX`](crate::limits::MESSAGES_MAX).
    pub(crate) sent: usize,
    /// Which steps the running handler uses, and the player whose call has caused it. See [`crate::work`].
    pub(crate) lane: Option<Lane>,
    pub(crate) caller: Option<CharacterId>,
    pub(crate) effort: Effort,
    /// Counts removed components and entities, so that a loop can tell whether its list is still current.
    pub(crate) removals: u64,
    /// The last ghost that the handler could not read or change.
    pub(crate) needed: Cell<Option<Entity>>,
    /// Why a search of the running transaction may have missed an entity. Boxed, because each transaction moves it.
    failed_search: Cell<Option<Box<Error>>>,
    /// The engine's count of writes when the running transaction began.
    writes_before: usize,
    /// Where `subject` was before the running handler teleported it.
    pub(crate) began_at: Option<crate::Vec2>,
    /// The entity for whose sake the running call has moved its character to this region.
    pub(crate) moved_for: Option<Entity>,
    /// The running route has passed its call on to a service.
    pub(crate) is_forwarded: bool,
    /// The hooks for an arrival are running.
    pub(crate) is_arriving: bool,
    pub(crate) moves: Moves,
    pub(crate) edits: Edits,
    scratch: Writer,
}

impl<'a> Ctx<'a> {
    pub(crate) fn new(raw: Context<'a, Rules>, rules: &'a Rules) -> Self {
        Self {
            raw,
            rules,
            subject: None,
            speaker: None,
            touched: Vec::new(),
            unsent: Vec::new(),
            outbox: VecDeque::new(),
            untold: Vec::new(),
            kept: Vec::new(),
            refunds: Vec::new(),
            route: None,
            resumed_call: None,
            is_skipping: false,
            sent: 0,
            lane: None,
            caller: None,
            effort: Effort::default(),
            removals: 0,
            needed: Cell::new(None),
            failed_search: Cell::new(None),
            writes_before: 0,
            began_at: None,
            moved_for: None,
            is_forwarded: false,
            is_arriving: false,
            moves: Moves::default(),
            edits: Edits::default(),
            scratch: Writer::new(),
        }
    }

    /// The time of this tick. It follows the servers' clocks, and never goes back.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, _| {
    /// let ready_at = ctx.now() + Duration::from_secs(30);
    /// assert!(ctx.now() < ready_at);
    /// # Ok(()) });
    /// ```
    #[must_use]
    pub fn now(&self) -> Time {
        Time::from_unix_ms(self.raw.now_ms())
    }

    /// The time since the previous tick: normally 50 ms, and at most a second.
    #[must_use]
    pub fn delta(&self) -> Duration {
        Duration::from_millis(self.raw.passed_ms())
    }

    /// The version of Marchland's own behaviour that this world has. See [`BEHAVIOUR`](crate::BEHAVIOUR).
    #[must_use]
    pub fn behaviour(&self) -> u32 {
        self.raw.behaviour()
    }

    /// For Marchland's own plugins: whether this world's behaviour includes a change.
    #[doc(hidden)]
    #[must_use]
    pub fn in_force(&self, change: Change) -> bool {
        change.is_in(self.behaviour())
    }

    /// For Marchland's own plugins: it changes with every patch of types, tables or settings.
    #[doc(hidden)]
    #[must_use]
    pub fn content_hash(&self) -> u64 {
        marchland_region_core::Game::content_hash(self.rules)
    }

    /// The region's random generator. Its key is secret and the same on every replica. A number stays drawn even if
    /// its handler fails.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, _| {
    /// let roll = 1 + ctx.random().below(6);
    /// assert!((1..=6).contains(&roll));
    /// # Ok(()) });
    /// ```
    pub fn random(&mut self) -> &mut Pcg {
        self.raw.random(FRAMEWORK_CODE)
    }

    /// The table that [`App::table`](crate::App::table) loaded.
    pub fn table<R: Message>(&self) -> Result<&'a Table<R>> {
        self.rules.table()
    }

    /// The value that [`App::setting`](crate::App::setting) keeps.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// let damage = ctx.setting::<Difficulty>()?.damage;
    /// ctx.send(who, Bite { damage })?;
    /// # Ok(()) });
    /// ```
    pub fn setting<T: Any>(&self) -> Result<&'a T> {
        self.rules.setting()
    }

    /// All settings of this type that were added, newest first. Plugins keep their hooks that way.
    pub fn settings<T: Any>(&self) -> impl DoubleEndedIterator<Item = &'a T> + use<'a, T> {
        self.rules.settings()
    }

    /// Whether an entity is in this region or near it.
    #[must_use]
    pub fn exists(&self, entity: Entity) -> bool {
        self.raw.entity(entity).is_some()
    }

    /// Whether an entity is a ghost.
    #[must_use]
    pub fn is_ghost(&self, entity: Entity) -> bool {
        self.raw.ghost_of(entity).is_some()
    }

    /// The number of the character's call that is running.
    pub(crate) fn call_seq(&self, who: Entity) -> Option<u64> {
        self.resumed_call.or_else(|| Some(self.raw.command_seq(who)?.0))
    }

    /// The slot of an entity that this region can change.
    pub(crate) fn local(&self, entity: Entity) -> Result<u32> {
        self.raw.slot_of(entity).ok_or_else(|| self.not_local(entity))
    }

    #[cold]
    fn not_local(&self, entity: Entity) -> Error {
        if !self.is_ghost(entity) {
            return Error::NoEntity(entity);
        }
        self.needed.set(Some(entity));
        Error::Remote(entity)
    }
}
