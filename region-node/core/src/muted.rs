//! A game master's mute. The engine keeps it on the character, and the game's chat asks for it.

use marchland_types::EntityId;

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::world::World;

#[derive(Clone)]
pub(crate) struct Muted {
    pub(crate) until_ms: u64,
    pub(crate) notice: String,
}

impl Component for Muted {
    const TAG: u32 = 1_000_002;
    const NAME: &'static str = "MarchlandMute";

    fn put(&self, out: &mut Writer) {
        out.u64(self.until_ms);
        out.bytes(self.notice.as_bytes());
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { until_ms: input.u64()?, notice: String::from_utf8_lossy(input.bytes()?).into_owned() })
    }
}

impl World {
    /// If a game master has muted a character's account: a sentence that tells the player why, and until when. An
    /// action that shows a player's text to others should refuse with it.
    #[must_use]
    pub fn muted(&self, who: EntityId) -> Option<&str> {
        self.get::<Muted>(who).filter(|muted| self.now_ms() < muted.until_ms).map(|muted| muted.notice.as_str())
    }
}
