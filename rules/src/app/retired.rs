//! Removes a plugin from a live game.
//!
//! Its data and its messages outlive it, for example on offline characters. A retired plugin therefore keeps its types
//! and its handlers of messages, and loses everything that starts new work.

use std::collections::BTreeSet;

use super::App;
use super::extension::Extension;
use super::plugin::name_of;
use crate::mail::Selector;
use crate::patch::changes::RETIRED_PLUGIN;
use crate::service::Registered;
use crate::{Handler, Message, Plugin, PluginRetired, code_of};

#[derive(Default)]
pub(super) struct Retiring {
    pending: Vec<Extension>,
    is_active: bool,
}

impl App {
    /// Takes the place of [`App::plugin`] for a plugin that a live world no longer offers. Its routes, filters,
    /// systems, tasks, map objects and hooks for entering are left out, and its services return the goods in their
    /// slots. See [`App::on_retired`]. Its other data stays, so a later upgrade can bring it back.
    pub fn retire_plugin<P: Plugin + Send + Sync + 'static>(&mut self, plugin: P) -> &mut Self {
        let name = name_of::<P>().rsplit("::").find(|part| *part != "plugin").unwrap_or_default();
        self.retiring.pending.push(Box::new(move |app| _ = app.plugin(plugin)));
        self.track_setting(&format!("{RETIRED_PLUGIN}{name}"), true)
    }

    /// Whether the plugin that is being built was passed to [`App::retire_plugin`].
    #[must_use]
    pub fn is_retiring(&self) -> bool {
        self.retiring.is_active
    }

    /// Once the current plugin is retired, runs a handler at least once for each key of a service that holds goods.
    /// Without one, each slot is given to the character that all its goods came from, or else becomes unclaimed.
    pub fn on_retired<S: Message + Default>(&mut self, handler: impl Handler<S, PluginRetired, ()>) -> &mut Self {
        if self.is_retiring() {
            let handler = Registered::new(handler, Some(self.plugins.current()));
            self.services.handlers.insert(Selector::of::<S, PluginRetired>(), handler);
            self.services.retired.insert(S::CODE);
        }
        self
    }

    /// They come last, so that the parts that they share with live plugins belong to those.
    pub(super) fn add_retired_plugins(&mut self) {
        while let Some(add) = self.retiring.pending.pop() {
            self.add_retired(add);
        }
        let live = self.own_services();
        self.services.retired.extend(self.retired.iter().map(|name| code_of(name)).filter(|it| !live.contains(it)));
    }

    fn own_services(&self) -> BTreeSet<u32> {
        self.services.handlers.iter().filter(|(_, it)| it.plugin.is_some()).map(|(it, _)| it.service).collect()
    }

    pub(super) fn add_retired(&mut self, add: impl FnOnce(&mut Self)) {
        let routes = BTreeSet::from_iter(self.routes.keys().copied());
        let services = self.own_services();
        let areas = BTreeSet::from_iter(self.areas.selectors());
        let mut live = Self::default();
        self.swap_active_parts(&mut live);
        self.retiring.is_active = true;
        add(self);
        self.retiring.is_active = false;
        self.swap_active_parts(&mut live);
        // Its handlers for leaving stay, but the maps need not keep their areas.
        self.retired.extend(self.areas.selectors().filter(|selector| !areas.contains(selector)));
        self.routes.retain(|code, _| routes.contains(code));
        self.services.retired.extend(&self.own_services() - &services);
    }

    fn swap_active_parts(&mut self, other: &mut Self) {
        use std::mem::swap;
        swap(&mut self.plugins.added, &mut other.plugins.added);
        swap(&mut self.plugins.required, &mut other.plugins.required);
        swap(&mut self.filters, &mut other.filters);
        swap(&mut self.limits, &mut other.limits);
        swap(&mut self.checks, &mut other.checks);
        swap(&mut self.warnings, &mut other.warnings);
        swap(&mut self.name_checks, &mut other.name_checks);
        swap(&mut self.spawners, &mut other.spawners);
        swap(&mut self.drill, &mut other.drill);
        swap(&mut self.services.tasks, &mut other.services.tasks);
        swap(&mut self.goods.room_checks, &mut other.goods.room_checks);
        swap(&mut self.areas.entered, &mut other.areas.entered);
        swap(&mut self.portals, &mut other.portals);
        swap(&mut self.hooks.systems, &mut other.hooks.systems);
        swap(&mut self.hooks.world_created, &mut other.hooks.world_created);
        swap(&mut self.hooks.character_created, &mut other.hooks.character_created);
        swap(&mut self.hooks.entered, &mut other.hooks.entered);
        swap(&mut self.hooks.map_entered, &mut other.hooks.map_entered);
        swap(&mut self.hooks.arrived, &mut other.hooks.arrived);
        swap(&mut self.hooks.landed, &mut other.hooks.landed);
        swap(&mut self.hooks.fell_out, &mut other.hooks.fell_out);
    }
}
