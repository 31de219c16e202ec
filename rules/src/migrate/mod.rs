//! Reads what earlier releases stored. Every change here goes one way, from an old shape to the current one.
//!
//! | Module | Reads | When |
//! |---|---|---|
//! | `group` | a service group that recorded a behaviour below 6, or none | at the group's first job |
//! | `indexes` | keys and slots that are missing from the indexes of behaviour 6 | once the group is raised |
//! | `ledger` | the lines that the ledger kept in one key before behaviour 6 | likewise, and for each inquiry |
//! | `messages` | messages and letters of behaviour 1, which have no fallback | when one is passed on or fails |
//! | `adoption` | entities from before behaviour 6, which have no link to their map objects | at the activation |
//! | `encodings` | published maps and tables that are not UTF-8 | when the publication is loaded |
//! | `wrapped` | the state and the log of a game that was written without an `App` | in each call from the engine |
//!
//! The names of the messages and rows in these modules are stored, and must not change. A world can be stopped in the
//! middle of a migration, which then continues from its timer.

mod adoption;
pub(crate) mod encodings;
mod group;
mod indexes;
mod ledger;
mod messages;
#[cfg(test)]
mod tests;
pub(crate) mod wrapped;

pub use self::indexes::Reindex;
