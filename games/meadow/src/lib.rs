//! A meadow with wells that hold gold.
//!
//! Three replicas run these rules and must agree exactly, so rules take time and randomness only from `Ctx`.

pub mod drill;
pub mod purse;
pub mod well;

use marchland::prelude::*;
use marchland::social::{Chat, friends};

/// How far a character can reach, in metres.
pub const REACH: f32 = 2.5;

/// The whole game. Each feature is a plugin.
pub fn game(app: &mut App) {
    app.map(content!("content/map.tmx")).maps(content_folder!("content")).published_maps("content");
    app.plugin(friends).plugin(Chat::default());
    app.plugin(drill::plugin);
    app.plugin(purse::plugin);
    app.plugin(well::plugin);
}
