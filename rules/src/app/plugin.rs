//! Adds plugins, and checks their dependencies on each other.

use std::any::type_name;

use super::App;
use crate::{Plugin, SetupError};

#[derive(Default)]
pub(crate) struct Plugins {
    pub(super) added: Vec<&'static str>,
    /// The one that is being built.
    current: Option<&'static str>,
    /// Each plugin with one that it requires.
    pub(super) required: Vec<(&'static str, &'static str)>,
}

impl Plugins {
    pub(crate) fn current(&self) -> &'static str {
        self.current.unwrap_or("the app")
    }

    pub(super) fn missing(&self) -> impl Iterator<Item = SetupError> {
        let missing = self.required.iter().filter(|(_, required)| !self.added.contains(required));
        missing.map(|&(plugin, required)| SetupError::MissingPlugin { plugin, required })
    }
}

pub(super) fn name_of<P>() -> &'static str {
    type_name::<P>().trim_end_matches("::{{closure}}")
}

impl App {
    /// Adds a plugin. Hooks, systems and filters run in the order in which they are added.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// fn inn(app: &mut App) {
    ///     app.route("inn.rest", |ctx, who, _: ()| ctx.insert(who, Health { left: 100 }));
    /// }
    ///
    /// app.plugin(inn).plugin(cooldown("inn.*", Duration::from_secs(60)));
    /// # });
    /// ```
    pub fn plugin<P: Plugin>(&mut self, plugin: P) -> &mut Self {
        self.add_plugin(name_of::<P>(), plugin)
    }

    pub(crate) fn add_plugin(&mut self, name: &'static str, plugin: impl Plugin) -> &mut Self {
        self.plugins.added.push(name);
        let outer = self.plugins.current.replace(name);
        plugin.build(self);
        self.plugins.current = outer;
        self
    }

    /// Stops the start unless the game adds this plugin too, before or after the current one.
    pub fn requires<P: Plugin>(&mut self, _plugin: P) -> &mut Self {
        self.plugins.required.push((self.plugins.current(), name_of::<P>()));
        self
    }
}
