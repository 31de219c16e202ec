//! Games whose scripts, tables and maps can be replaced while their server runs.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::ground::TileGround;

/// A game's compiled scripts, tables and maps, by their paths within its folder.
pub type Files = BTreeMap<String, Bytes>;

/// Builds a game of the same type from other files, for `marchland publish`.
pub trait Rebuild<G> {
    /// The files that this game was built from. Those that are compiled into a Rust game are not among them.
    fn files(&self) -> &Files;

    /// Whether it only stands in for rules that have yet to be published.
    fn is_blank(&self) -> bool;

    /// The same files give the same rules on every node.
    ///
    /// # Errors
    /// The mistakes in the files or in the game's set-up, for its author.
    fn with_files(&self, files: Files) -> Result<G, String>;

    /// The main map's tiles, the class of each, and the names of the classes.
    fn tiles(&self) -> Option<(&TileGround, &[u8], &[String])>;
}
