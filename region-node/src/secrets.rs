//! Where an owner gets the key of each tick's random numbers.

use std::sync::Arc;

use bytes::Bytes;
use marchland_region_core::SECRET_BYTES;
use marchland_types::seam::Entropy;

/// A node's entropy, without its type. Cheap to clone.
#[derive(Clone)]
pub struct Secrets(Arc<dyn Fn() -> [u8; SECRET_BYTES] + Send + Sync>);

impl Secrets {
    /// Secrets from this source.
    pub fn new(entropy: impl Entropy) -> Self {
        Self(Arc::new(move || {
            let mut secret = [0; SECRET_BYTES];
            entropy.fill(&mut secret);
            secret
        }))
    }

    /// The same secret every time, for tests that must repeat and for replicas that never propose.
    #[must_use]
    pub fn fixed() -> Self {
        Self(Arc::new(|| [0; SECRET_BYTES]))
    }

    pub(crate) fn next(&self) -> Bytes {
        Bytes::copy_from_slice(&(self.0)())
    }
}
