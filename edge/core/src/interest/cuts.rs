//! The limits that can keep something in range from a client.

use super::Viewer;

/// A limit that a view has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// More entities move than `visible_max`.
    Moving,
    /// More entities are still than the client can have.
    Still,
    /// The client did not ask for still entities, so they count against `visible_max`.
    OldClient,
    /// There are more placed walls than a client is sent.
    PlacedWalls,
}

impl Cut {
    /// In the order of the discriminants.
    pub const ALL: [Self; 4] = [Self::Moving, Self::Still, Self::OldClient, Self::PlacedWalls];

    /// Its label in metrics, and its name in `health`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Moving => "moving",
            Self::Still => "still",
            Self::OldClient => "old_client",
            Self::PlacedWalls => "placed_walls",
        }
    }
}

impl Viewer {
    /// The limits that kept something out of the newest frame.
    pub fn cuts(&self) -> impl Iterator<Item = Cut> + use<> {
        let lacks_walls = self.obstacles.as_ref().is_some_and(|sent| sent.is_cut);
        [self.pick_cut, self.still.is_cut().then_some(Cut::Still), lacks_walls.then_some(Cut::PlacedWalls)]
            .into_iter()
            .flatten()
    }
}
