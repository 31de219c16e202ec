//! Games whose scripts, tables and maps can be replaced while their server runs.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::StoredState;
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

/// What rules know about those before them, and pass on to the next.
pub trait Succession: Send + Sync {
    /// The [`PAST_FILE`](crate::PAST_FILE) of the next publication.
    fn past(&self) -> Bytes;

    /// A stored value of a type as these rules load it, if they can.
    fn migrated(&self, code: u32, stored: &[u8]) -> Option<Vec<u8>>;

    /// The codes of the types whose values could fail to load, judged by what a region's state has recorded. An upgrade
    /// needs them, because the rules of a build have no past.
    fn changed_types(&self, state: StoredState<'_>) -> Vec<u32>;

    /// Tries these rules on the types that have changed since the previous publication, and on `changed_types`. The
    /// results of an edited migration are compared with those of the `running` rules.
    fn trial<'a>(&'a self, running: &'a dyn Succession, changed_types: &[u32]) -> Box<dyn RulesTrial + 'a>;

    /// Loads the values of a region that are migrated only when the rules read them.
    ///
    /// # Errors
    /// Why that fails, for the game's author.
    fn try_unread(&self, running: &dyn Succession, world: &crate::World) -> Result<(), String>;
}

/// Tries new rules on what no region has: offline characters, parked instances and the keys of services.
pub trait RulesTrial {
    /// Whether an offline character could fail to load, although it did under the earlier rules.
    fn changes_characters(&self) -> bool;

    /// Loads the [record](crate::Record) of an offline character, which the running rules have not loaded yet.
    ///
    /// # Errors
    /// Why its player could not play, for the game's author.
    fn try_character(&self, record: &[u8]) -> Result<(), String>;

    /// The keys of the services' records that could fail to load, in order.
    fn changed_records(&self) -> Vec<std::ops::Range<Bytes>>;

    /// Loads one of those.
    ///
    /// # Errors
    /// Why that fails, for the game's author.
    fn try_record(&self, key: &[u8], value: &[u8]) -> Result<(), String>;
}
