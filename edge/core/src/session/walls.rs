//! Keeps a client's walls in step with the content of its world.
//!
//! An edge knows the walls of one version of the game. While a region has another, the client is told that the walls
//! are unknown, because predicting against wrong walls is worse than predicting against none.

use marchland_proto::client::Walls;
use marchland_types::limits::WALLS_MAX_BYTES;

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
        are_known: bool,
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
        let known = known
            .filter(|known| known.content_hash == content_hash || config.former_content_hash == Some(content_hash));
        let is_news = match self {
            Self::Unwanted => false,
            Self::NotYet => true,
            Self::Of { content_hash: sent, template: of, are_known } => {
                (*sent, &*of) != (content_hash, &template) || known.is_some() && !*are_known
            }
        };
        if !is_news {
            return None;
        }
        *self = Self::Of { content_hash, template, are_known: known.is_some() };
        let sendable = known.filter(|known| known.solid.len() <= WALLS_MAX_BYTES);
        let mut walls = Walls { content_hash, ..sendable.cloned().unwrap_or_default() };
        if walls.level.len() > WALLS_MAX_BYTES {
            walls.level.clear();
        }
        Some(walls)
    }
}

impl Session {
    /// The edge has other walls now. They may be the ones that this client lacks.
    pub fn handle_walls(&mut self, config: &SessionConfig, out: &mut Vec<Effect>) {
        if let WallsSent::Of { content_hash, .. } = self.walls {
            self.walls.update(content_hash, config, out);
        }
    }

    /// The character is in an instance of this template now, or back in the world. Returns walls that must be sent
    /// before the next frame.
    pub fn handle_instance(&mut self, template: Option<&str>, config: &SessionConfig) -> Option<Walls> {
        let WallsSent::Of { content_hash, .. } = self.walls else { return None };
        self.walls.change(content_hash, template.map(str::to_owned), config)
    }
}
