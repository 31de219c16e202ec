//! The version of the framework's behaviour in service groups.
//!
//! Regions get it from their logs, and announce it to every group. Each group stores it in a record of its own.

use marchland_proto::storage::GameMessage;
use marchland_region_core::GroupId;
use marchland_region_core::service::MESSAGE_CODE;

use super::mail::{Address, Mail};
use super::{Catalogue, ServiceCtx, decode};
use crate::{Bytes, Ctx, Message};

#[derive(Message, Default)]
#[message(name = "MarchlandBehaviour")]
struct Behaviour {
    version: u32,
}

pub(crate) fn record_key() -> Bytes {
    Address::of::<Behaviour>("").state_key()
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(|_: &mut ServiceCtx<'_>, known: &mut Behaviour, Behaviour { version }| {
        known.version = known.version.max(version);
        Ok(())
    });
}

impl ServiceCtx<'_> {
    pub(super) fn read_behaviour(&self) -> u32 {
        let stored = self.record(&record_key()).ok().flatten().and_then(|record| decode::<Behaviour>(&record).ok());
        // A message from an upgraded group can overtake the announcement.
        stored.map_or(1 + u32::from(self.mail.fallback.is_some()), |stored| stored.version)
    }
}

impl Ctx<'_> {
    pub(crate) fn announce_behaviour(&mut self) {
        let version = self.behaviour();
        let body = Bytes::from(Mail::new::<Behaviour, _>("", &Behaviour { version }).encode());
        for number in (1..=self.rules.app.services.groups).filter(|_| version > 1) {
            let message = GameMessage { code: MESSAGE_CODE, body: body.clone(), ..GameMessage::default() };
            // All other messages leave an eighth of the channel free.
            let _ = self.raw.post(GroupId::service(self.raw.world(), number), message);
        }
    }
}
