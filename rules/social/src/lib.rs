//! Plugins for chat, friends, parties, guilds, leaderboards and matchmaking. They use only the public API, so a game
//! can copy one and change it. `docs/social.md` lists their routes and limits.
//!
//! ```
//! # extern crate marchland_rules as marchland;
//! # use marchland_social as social;
//! # let app = &mut marchland::App::new("game");
//! use social::{Chat, Keep, Leaderboards, Reset};
//!
//! app.plugin(social::friends).plugin(social::parties).plugin(social::guilds).plugin(Chat::default());
//! app.plugin(Leaderboards::default().board("kills", Keep::Sum, Reset::Weekly));
//! # app.build().unwrap();
//! ```

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

mod absence;
mod blocks;
pub mod chat;
pub mod contacts;
mod crossings;
pub mod extend;
pub mod groups;
pub mod guild_tools;
mod history;
pub mod leaderboards;
pub mod matchmaking;
mod migrate;
mod mutes;
pub mod names;
pub mod party;
pub mod pending;
mod ranking;
pub mod reports;
mod roster_notes;
mod rosters;
mod seasons;
mod switching;
mod text;
mod tickets;

use marchland::prelude::*;

pub use crate::chat::Chat;
pub use crate::contacts::friends;
pub use crate::groups::{guilds, parties};
pub use crate::leaderboards::{Keep, Leaderboards, Reset};
pub use crate::matchmaking::{Matchmaking, Queue};

/// The request of a route that takes only a name.
#[derive(Message, Clone, Debug)]
pub struct ByName {
    /// Of a character, a guild or a channel.
    pub name: String,
}

/// It also takes `id:7`, which still finds a character that has changed its name.
fn find(cx: &ServiceCtx<'_>, name: &str) -> Result<Character> {
    let id = name.strip_prefix("id:").and_then(|id| id.parse().ok());
    let found = match (cx.find(name.trim())?, id) {
        (None, Some(id)) => cx.character(CharacterId(id))?,
        (found, _) => found,
    };
    found.or_refuse("there is no character with this name")
}

/// The character with a name that a player has typed. It is a refusal if there is none, or if it is deleted.
pub fn find_live(cx: &ServiceCtx<'_>, name: &str) -> Result<Character> {
    let found = find(cx, name)?;
    cx.standing(found.id)?.is_none_or(|it| !it.is_deleted).or_refuse("there is no character with this name")?;
    Ok(found)
}
