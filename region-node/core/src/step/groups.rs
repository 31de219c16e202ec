//! Follows a world that gets more vaults and service groups. `docs/design/services.md` explains the design.

use std::sync::Arc;

use marchland_proto::storage::GroupCounts;
use marchland_types::{GroupId, GroupKind, ServiceLayout};
use prost::Message;

use crate::channel::Body;
use crate::game::Game;
use crate::region::Region;
use crate::service::fence;
use crate::world::World;

impl World {
    /// The service groups that this region knows, in a game that asks for `first` of them.
    #[must_use]
    pub fn service_layout(&self, first: u32) -> ServiceLayout {
        ServiceLayout::new(first, self.state.genesis.as_ref().map_or(0, |genesis| genesis.service_groups))
    }
}

impl<G: Game> Region<G> {
    pub(super) fn take_group_counts(&mut self, body: &[u8]) {
        if let (Some(genesis), Ok(counts)) = (&mut self.world.state.genesis, GroupCounts::decode(body)) {
            let genesis = Arc::make_mut(genesis);
            genesis.vaults = genesis.vaults.max(counts.vaults);
            genesis.service_groups = genesis.service_groups.max(counts.service_groups);
            self.world.map_changed = true;
        }
    }

    /// The first message to an added service group must not overtake those that went through its parent.
    pub(super) fn fence_if_new(&mut self, to: GroupId) {
        if to.kind() == Some(GroupKind::Service)
            && !self.world.state.channels.has_posted(to)
            && let Some(services) = self.game.services()
            && let Some(parent) = self.world.service_layout(services.groups()).parent_of(to.serial())
        {
            // The rules leave an eighth of each channel free.
            self.post(GroupId::service(to.world(), parent), Body::Game(fence(self.world.group(), to.serial())));
        }
    }
}
