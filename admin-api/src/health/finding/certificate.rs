//! The certificates of a node that can expire.

use serde::Serialize;

/// What a certificate is for. The numbers cross the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[repr(u32)]
pub enum Certificate {
    /// The node's own, by which other nodes know it.
    Node = 1,
    /// The authority's, which signs those.
    Authority = 2,
    /// What players are shown (`wss`).
    Players = 3,
}

impl Certificate {
    /// The one with this number, if this build knows it.
    #[must_use]
    pub fn from_u32(value: u32) -> Option<Self> {
        [Self::Node, Self::Authority, Self::Players].into_iter().find(|of| *of as u32 == value)
    }

    /// The key of `node.toml` that names its file.
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Node => "tls.certificate",
            Self::Authority => "tls.authority",
            Self::Players => "edge.tls.certificate",
        }
    }
}
