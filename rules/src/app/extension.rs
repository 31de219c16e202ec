//! Lets Marchland's own plugins grow without changing the games that use them.
//!
//! A rebuilt game must keep its content hash and replay its log. What behaviour 3 adds is therefore registered after
//! the hash is computed, is not recorded in regions, and yields to a route or command of the game with the same name.

use std::collections::BTreeSet;

use super::App;
use crate::{Ctx, Entity, Result, code_of};

pub(super) type Extension = Box<dyn FnOnce(&mut App) + Send + Sync>;
pub(crate) type ActionFilter = fn(&mut Ctx<'_>, Entity, &[u8]) -> Result<Vec<u8>>;
pub(crate) type MuteCheck = fn(&Ctx<'_>, Entity) -> Result;

#[derive(Default)]
pub(crate) struct Extensions {
    pending: Vec<Extension>,
    /// Whether the game's own registrations are complete.
    pub(super) has_begun: bool,
    /// The codes of the routes, events and commands that were added.
    pub(crate) codes: BTreeSet<u32>,
}

impl App {
    /// For Marchland's own plugins: registers what only worlds of behaviour 3 use. The types that it stores are not
    /// checked at upgrades, so they may only ever gain fields.
    #[doc(hidden)]
    pub fn extend(&mut self, extension: impl FnOnce(&mut Self) + Send + Sync + 'static) -> &mut Self {
        let is_retiring = self.is_retiring();
        self.extensions
            .pending
            .push(Box::new(move |app| if is_retiring { app.add_retired(extension) } else { extension(app) }));
        self
    }

    /// For the demo: from behaviour 3 on, `filter` refuses an action of the wrapped game or returns its new body.
    /// Players who have muted the caller do not get what the action announces.
    #[doc(hidden)]
    pub fn filter_speech(&mut self, action: u32, filter: ActionFilter) -> &mut Self {
        self.speech.insert(action, filter);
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
            let commands = app.services.endpoints.keys().map(|name| code_of(name));
            app.routes.keys().chain(app.events.keys()).copied().chain(commands).collect()
        };
        let (own, stored) = (codes(self), self.stored.len());
        self.extensions.has_begun = true;
        while let Some(extension) = self.extensions.pending.pop() {
            extension(self);
        }
        self.extensions.codes = &codes(self) - &own;
        self.stored.truncate(stored);
    }

    /// Whether an extension must leave this name to the game.
    pub(crate) fn yields(&self, name: &str) -> bool {
        let is_below = |route: &str| route.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with('.'));
        self.extensions.has_begun && (self.has_outside_name(name) || self.routes.values().any(|it| is_below(it.name)))
    }
}
