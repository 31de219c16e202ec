//! Finds the records that earlier versions wrote: names without skeletons, and kept answers that quote a name.

use marchland_proto::codes::Code;
use marchland_proto::storage::{DirectoryCharacter, DirectoryRequest, DirectoryUpkeep, IndexedName, UpkeepOrder};
use marchland_router_core::{Key, skeleton_hashes};
use marchland_storage::keyed::KeyedStore;
use marchland_types::CharacterId;
use marchland_types::seam::Clock;

use crate::directory::service::DirectoryService;
use crate::keyed::group::KeyedGroup;
use crate::keyed::records::ReadError;

/// Records of each kind in one entry. Sign-ins wait while it is applied.
const STEP: usize = 256;

impl<G: KeyedGroup, K: KeyedStore, C: Clock> DirectoryService<G, K, C> {
    /// The next step of the migration.
    pub async fn migration(&self, upkeep: &DirectoryUpkeep) -> Result<UpkeepOrder, ReadError> {
        let (records, first) = (self.view().records(), Key::Character(CharacterId(upkeep.indexed + 1)));
        let name = |(_, it): (Key, DirectoryCharacter)| IndexedName {
            character: it.character,
            skeletons: skeleton_hashes(&it.name),
        };
        let names = records.decoded_page(&first, STEP).await?.into_iter().map(name).collect();
        let mut order = UpkeepOrder { names, ..UpkeepOrder::default() };
        if order.names.len() < STEP {
            let note = |key, kept: DirectoryRequest| {
                let has_name =
                    kept.answer.is_some_and(|it| it.code == Code::NameTaken as u32) && kept.reason.contains('"');
                if let Key::Request(digest) = key
                    && has_name
                    && order.requests.len() < STEP
                {
                    order.requests.push(digest.to_vec().into());
                }
            };
            records.each(&Key::Request([0; 16]), note).await?;
            order.is_migrated = order.requests.len() < STEP;
        }
        Ok(order)
    }
}
