//! [`SeenBy`]: who receives a component.

use serde::{Deserialize, Serialize};

/// The clients that receive a component and its changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SeenBy {
    /// No client.
    Server,
    /// The player whose character has it.
    Owner,
    /// Every player who sees the entity.
    Everyone,
}
