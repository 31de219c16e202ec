//! Lets Marchland's own plugins grow without changing the games that use them.
//!
//! A rebuilt game must keep its content hash and replay its log. What a release adds is therefore registered after
//! the hash is computed, is not recorded in regions, and yields to a route or command of the game with the same name.

use std::collections::{BTreeMap, BTreeSet};

use super::App;
use crate::limits::Headroom;
use crate::mail::Address;
use crate::stored::decode;
use crate::{Bytes, Change, Component, Ctx, Entity, Message, Result, Rules, code_of};

pub(super) type Extension = Box<dyn FnOnce(&mut App) + Send + Sync>;
type Gauge = Box<dyn Fn(&Rules, &[u8]) -> Option<Headroom> + Send + Sync>;
pub(crate) type MuteCheck = fn(&Ctx<'_>, Entity) -> Result;

#[derive(Default)]
pub(crate) struct Extensions {
    pending: Vec<(Option<Change>, Extension)>,
    /// Whether the game's own registrations are complete.
    pub(super) has_begun: bool,
    /// The codes of the routes, events, components and commands that were added, with the change that each needs.
    pub(crate) codes: BTreeMap<u32, Option<Change>>,
    /// By the key of their record. See [`App::watch_limit`].
    pub(crate) gauges: BTreeMap<Bytes, Gauge>,
    /// See [`App::gained_on_ghosts`].
    pub(crate) on_ghosts: BTreeSet<u32>,
}

impl Extensions {
    /// The behaviour that a route or command needs, if a world's is too old for it.
    pub(crate) fn needed(&self, code: u32, behaviour: u32) -> Option<u32> {
        let change = (*self.codes.get(&code)?)?;
        if change.is_in(behaviour) { None } else { Some(crate::BEHAVIOUR) }
    }
}

impl App {
    /// For Marchland's own plugins: registers something without changing the content hash. The types that it stores
    /// are not checked at upgrades, so they may only ever gain fields.
    #[doc(hidden)]
    pub fn extend(&mut self, extension: impl FnOnce(&mut Self) + Send + Sync + 'static) -> &mut Self {
        self.defer(None, extension)
    }

    /// The same for a change of behaviour. Its routes and commands exist once a world has it. Hooks must check that.
    #[doc(hidden)]
    pub fn extend_with(
        &mut self,
        change: Change,
        extension: impl FnOnce(&mut Self) + Send + Sync + 'static,
    ) -> &mut Self {
        self.defer(Some(change), extension)
    }

    fn defer(
        &mut self,
        change: Option<Change>,
        extension: impl FnOnce(&mut Self) + Send + Sync + 'static,
    ) -> &mut Self {
        let is_retiring = self.is_retiring();
        let add = move |app: &mut Self| if is_retiring { app.add_retired(extension) } else { extension(app) };
        self.extensions.pending.push((change, Box::new(add)));
        self
    }

    /// For Marchland's own plugins: a component has gained `on_ghosts` since its release, which the hash must ignore.
    #[doc(hidden)]
    pub fn gained_on_ghosts<C: Component>(&mut self) -> &mut Self {
        self.extensions.on_ghosts.insert(C::CODE);
        self.components.entry(C::CODE).and_modify(|component| component.on_ghosts = false);
        self
    }

    /// For Marchland's own plugins: `M` was added after their release, so it must not change the content hash. Unlike
    /// the types of an extension, it is recorded in regions and checked at upgrades.
    #[doc(hidden)]
    pub fn unhashed<M: Message>(&mut self) -> &mut Self {
        self.unhashed.insert(M::CODE);
        self
    }

    /// For Marchland's own plugins: lets `health` report when the state of a key is close to a limit.
    #[doc(hidden)]
    pub fn watch_limit<S: Message>(&mut self, key: &str, read: fn(&Rules, S) -> Headroom) -> &mut Self {
        let gauge = move |rules: &Rules, record: &[u8]| decode(record).ok().map(|state| read(rules, state));
        self.extensions.gauges.insert(Address::of::<S>(key).state_key(), Box::new(gauge));
        self
    }

    /// For Marchland's own plugins: adds a mute to those that [`Ctx::check_unmuted`] checks.
    #[doc(hidden)]
    pub fn check_mutes(&mut self, check: MuteCheck) -> &mut Self {
        self.mute_checks.push(check);
        self
    }

    pub(super) fn add_extensions(&mut self) {
        let codes = |app: &Self| -> BTreeSet<u32> {
            let commands = app.services.endpoints.keys().chain(app.commands.keys()).map(|name| code_of(name));
            app.routes.keys().chain(app.events.keys()).chain(app.components.keys()).copied().chain(commands).collect()
        };
        let stored = self.stored.len();
        self.extensions.has_begun = true;
        while let Some((change, extension)) = self.extensions.pending.pop() {
            let before = codes(self);
            extension(self);
            self.extensions.codes.extend(codes(self).difference(&before).map(|code| (*code, change)));
        }
        for ty in self.stored.split_off(stored) {
            self.stored_codes.remove(&(ty.role, code_of(&ty.name)));
        }
    }

    /// Whether an extension must leave this name to the game.
    pub(crate) fn yields(&self, name: &str) -> bool {
        let is_below = |route: &str| route.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with('.'));
        self.extensions.has_begun && (self.has_outside_name(name) || self.routes.values().any(|it| is_below(it.name)))
    }
}
