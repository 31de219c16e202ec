//! Keeps a client's walls in step with the content of its world.
//!
//! An edge knows only the walls of its own build. While the world has other content, during an upgrade, the client is
//! told that the walls are unknown, because predicting against wrong walls is worse than predicting against none.

use marchland_proto::client::Walls;

use super::Effect;

/// Which walls a client was sent on this connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WallsSent {
    Unwanted,
    NotYet,
    Of { content_hash: u64 },
}

impl WallsSent {
    /// The client's region reported its content. `known` are the walls of this build.
    pub(super) fn update(&mut self, content_hash: u64, known: &Walls, out: &mut Vec<Effect>) {
        if *self == Self::Unwanted || *self == (Self::Of { content_hash }) {
            return;
        }
        *self = Self::Of { content_hash };
        let unknown = Walls { content_hash, ..Walls::default() };
        out.push(Effect::Walls(if known.content_hash == content_hash { known.clone() } else { unknown }));
    }
}
