//! Counts the undelivered messages that a world keeps.

use schemars::JsonSchema;
use serde::Serialize;

use super::facts::NodeFacts;

/// Kept messages, by their state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct KeptMessages {
    /// The receiver refused them or is gone, and the sender asked for no refund.
    pub refused: u64,
    /// They are retried automatically.
    pub retrying: u64,
    /// They wait for an operator.
    pub failed: u64,
}

impl KeptMessages {
    /// Counts each group at its leader, so that the counts of several nodes add up.
    #[must_use]
    pub fn led_by(nodes: &[&NodeFacts]) -> Self {
        let led = nodes.iter().flat_map(|node| &node.groups).filter(|replica| replica.leads);
        led.fold(Self::default(), |sum, replica| Self {
            refused: sum.refused + replica.kept.refused,
            retrying: sum.retrying + replica.kept.retrying,
            failed: sum.failed + replica.kept.failed,
        })
    }
}
