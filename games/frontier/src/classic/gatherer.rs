//! The demo's test player, for the simulator and for tests with real processes. It is not part of the rules.

use marchland::prelude::Vec2;
use prost::Message;

use crate::classic::{Drop, Gathered, REACH_M, action, kind};

/// A player who has not moved for this many turns is at a wall, and takes a detour for twice as long.
const STUCK_TURNS: u32 = 6;

/// Walks to ore, gathers it, drops some, and picks up what it finds. It takes about ten turns a second.
#[derive(Default)]
pub struct Gatherer {
    bag: Vec<u64>,
    /// Where it has been since so many turns ago.
    stood: (Vec2, u32),
    /// A heading, and for how many more turns it is kept.
    detour: (Vec2, u32),
}

/// What a [`Gatherer`] does in one turn.
pub struct Choice {
    /// Its length is the share of full speed.
    pub heading: [f32; 2],
    /// The code and body of an action.
    pub action: Option<(u32, Vec<u8>)>,
}

impl Gatherer {
    /// `others` has the kind and position of each visible entity. `random` draws from `0.0..1.0`.
    pub fn choose(
        &mut self,
        here: [f32; 2],
        others: impl Iterator<Item = (u32, [f32; 3])>,
        mut random: impl FnMut() -> f32,
    ) -> Choice {
        let here = Vec2::from(here);
        let ways = others.filter(|(kind, _)| *kind == kind::ORE).map(|(_, [x, _, z])| Vec2::new(x, z) - here);
        let way = ways.min_by(|a, b| a.length().total_cmp(&b.length()));
        let is_within = |distance_m| way.is_some_and(|way| way.length() < distance_m);
        self.stood = if self.stood.0.distance(here) > 0.3 { (here, 0) } else { (self.stood.0, self.stood.1 + 1) };
        self.detour.1 = self.detour.1.saturating_sub(1);
        if self.stood.1 > STUCK_TURNS || way.is_none() && self.detour.1 == 0 {
            (self.stood.1, self.detour) = (0, (Vec2::new(random(), random()) - 0.5, 2 * STUCK_TURNS));
        }
        let heading = match way {
            _ if is_within(REACH_M - 0.5) => Vec2::ZERO,
            Some(way) if self.detour.1 == 0 => way,
            _ => self.detour.0,
        };
        let action = match random() {
            ..0.03 => self.bag.pop().map(|item| (action::DROP, Drop { item }.encode_to_vec())),
            0.03..0.09 => Some((action::PICK_UP, Vec::new())),
            0.7.. if is_within(REACH_M) => Some((action::GATHER, Vec::new())),
            _ => None,
        };
        Choice { heading: heading.normalize_or_zero().into(), action }
    }

    /// Takes the reply to an action that succeeded. Returns the item that it got, if any.
    ///
    /// # Errors
    /// The reply is malformed.
    pub fn succeeded(&mut self, code: u32, reply: &[u8]) -> Result<Option<u64>, prost::DecodeError> {
        if ![action::GATHER, action::PICK_UP].contains(&code) {
            return Ok(None);
        }
        let item = Gathered::decode(reply)?.item;
        self.bag.push(item);
        Ok(Some(item))
    }
}
