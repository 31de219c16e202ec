//! The key by which edge and region identify a session.

use marchland_proto::storage::{AttachOrder, DetachOrder};
use marchland_types::{AttachNumber, CharacterId, SecretTag, SessionEpoch};

/// Which session, in which attach: what edge and region call it.
///
/// The numbers alone can be guessed. With the secret's tag, a connection that does not know the secret has a name of
/// its own, and nothing that is said of it befalls the player's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionKey {
    /// Its character.
    pub character: CharacterId,
    /// Raised at every sign-in.
    pub epoch: SessionEpoch,
    /// Raised at every attach.
    pub attach: AttachNumber,
    /// Of the secret that the client presented or was given.
    pub secret: SecretTag,
}

impl SessionKey {
    /// Whether a region's word about an attach is about this one. One of an earlier version does not say whose secret
    /// it means.
    #[must_use]
    pub fn is_named(&self, epoch: u64, attach: u32, secret_tag: u64) -> bool {
        let secret = SecretTag(secret_tag);
        (self.epoch.0, self.attach.0) == (epoch, attach) && (secret == self.secret || secret == SecretTag::UNSAID)
    }
}

impl From<&AttachOrder> for SessionKey {
    fn from(order: &AttachOrder) -> Self {
        Self {
            character: CharacterId(order.character),
            epoch: SessionEpoch(order.epoch),
            attach: AttachNumber(order.attach),
            secret: SecretTag::of_hash(&order.secret_hash),
        }
    }
}

impl From<&DetachOrder> for SessionKey {
    fn from(order: &DetachOrder) -> Self {
        Self {
            character: CharacterId(order.character),
            epoch: SessionEpoch(order.epoch),
            attach: AttachNumber(order.attach),
            secret: SecretTag(order.secret_tag),
        }
    }
}
