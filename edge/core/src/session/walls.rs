//! Keeps a client's walls in step with the content of its world.
//!
//! An edge knows only the walls of its own build. While the world has other content, during an upgrade, the client is
//! told that the walls are unknown, because predicting against wrong walls is worse than predicting against none.

use marchland_proto::client::Walls;

use super::{Effect, Session, SessionConfig};

/// Which walls a client was sent on this connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WallsSent {
    Unwanted,
    NotYet,
    /// `template` is that of the client's instance, or `None` in the world.
    Of {
        content_hash: u64,
        template: Option<String>,
    },
}

impl WallsSent {
    /// The client's region reported its content.
    pub(super) fn update(&mut self, content_hash: u64, config: &SessionConfig, out: &mut Vec<Effect>) {
        let template = if let Self::Of { template, .. } = self { template.clone() } else { None };
        out.extend(self.change(content_hash, template, config).map(Effect::Walls));
    }

    fn change(&mut self, content_hash: u64, template: Option<String>, config: &SessionConfig) -> Option<Walls> {
        let known = template.as_ref().map_or(Some(&config.walls), |template| config.instance_walls.get(template));
        let new = Self::Of { content_hash, template };
        if *self == Self::Unwanted || *self == new {
            return None;
        }
        *self = new;
        let known = known
            .filter(|known| known.content_hash == content_hash || config.former_content_hash == Some(content_hash));
        let mut walls = Walls { content_hash, ..known.cloned().unwrap_or_default() };
        if walls.level.len() > marchland_types::limits::WALLS_MAX_BYTES {
            walls.level.clear();
        }
        Some(walls)
    }
}

impl Session {
    /// The character is in an instance of this template now, or back in the world. Returns walls that must be sent
    /// before the next frame.
    pub fn handle_instance(&mut self, template: Option<&str>, config: &SessionConfig) -> Option<Walls> {
        let WallsSent::Of { content_hash, .. } = self.walls else { return None };
        self.walls.change(content_hash, template.map(str::to_owned), config)
    }
}
