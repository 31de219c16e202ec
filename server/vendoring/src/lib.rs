//! A game's copy of Marchland, as `marchland new` and `marchland vendor` write it.
//!
//! ```text
//! GAME/marchland/                 the sources that the game needs
//! GAME/marchland/VERSION          the release and the commit that they came from
//! GAME/marchland/CHECKSUMS        the files as they were written, by which an update recognises edits
//! GAME/godot/addons/marchland/    the Godot addon
//! ```
//!
//! [`select`] chooses the files, an [`Update`] writes them, and [`update_lock_file`] makes `--locked` builds work.

mod checksums;
pub mod commit;
mod lock_file;
mod selection;
mod update;

use std::collections::BTreeMap;

pub use lock_file::{LockError, update_lock_file};
pub use selection::{SelectError, select};
pub use update::{Addon, Conflicts, Update, UpdateError};

/// The copy's folder in a game. It is not below `vendor`, where `cargo vendor` would delete it.
pub const FOLDER: &str = "marchland";
/// The Godot addon: in a game's folder, and in `clients` of the sources.
pub const ADDON: &str = "godot/addons/marchland";

/// Contents by relative path, with `/` as the separator on every system.
pub type Files = BTreeMap<String, Vec<u8>>;

/// The rest of `path`, if it is inside `folder`.
fn below<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    path.strip_prefix(folder)?.strip_prefix('/')
}
