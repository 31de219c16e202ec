//! The unit in which games and Marchland itself register their parts.

use crate::App;

/// A part of a game that registers itself. Any `fn(&mut App)` is a plugin; implement the trait for one with settings.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a plugin",
    label = "expected a function like `fn(app: &mut App)`"
)]
pub trait Plugin {
    /// Registers the plugin's components, routes and hooks.
    fn build(self, app: &mut App);
}

impl<F: FnOnce(&mut App)> Plugin for F {
    fn build(self, app: &mut App) {
        self(app);
    }
}
