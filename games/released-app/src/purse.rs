//! Players' gold.

use marchland::prelude::*;

/// A character keeps its components across borders and while it is offline.
#[derive(Component, Default)]
#[component(seen_by = owner)]
pub struct Purse {
    pub gold: u32,
}

pub fn plugin(app: &mut App) {
    app.every_character::<Purse>();
}
