//! A batch of ghosts in memory, and its encoding for the network and the log.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::GhostBatch;

use super::changes;
use super::pages::Pages;
use crate::codec::Writer;

/// A batch that depends on no earlier one. Clones share their ghosts.
#[derive(Clone, Debug, Default)]
pub struct WholeBatch {
    /// It has no `changes`, and its `ghosts` lack those that are in pages.
    pub batch: GhostBatch,
    pub(super) pages: Option<Arc<Pages>>,
}

impl From<GhostBatch> for WholeBatch {
    fn from(batch: GhostBatch) -> Self {
        Self { batch, pages: None }
    }
}

impl WholeBatch {
    /// Encodes it for a receiver that has `base`. Every receiver has the default.
    #[must_use]
    pub fn encode(&self, base: &Self) -> GhostBatch {
        let mut batch = self.batch.clone();
        if let Some(changes) = changes::if_smaller(&base.batch.ghosts, &batch.ghosts) {
            batch.changes = changes.into();
            batch.ghosts = Bytes::new();
        }
        if let Some(pages) = &self.pages {
            let mut out = Writer::new();
            pages.put(base.pages.as_deref(), &mut out);
            out.as_mut_vec().extend_from_slice(&batch.ghosts);
            batch.ghosts = out.into_vec().into();
        }
        batch
    }

    /// `None` if the batch has changes against another base, or malformed ones.
    #[must_use]
    pub fn decode(batch: &GhostBatch, base: &Self) -> Option<Self> {
        let (pages, list) = Pages::split(&batch.ghosts, base.pages.as_ref())?;
        let ghosts = if batch.changes.is_empty() {
            batch.ghosts.slice_ref(list)
        } else {
            changes::apply(&batch.changes, &base.batch.ghosts)?.into()
        };
        Some(Self { batch: GhostBatch { ghosts, changes: Bytes::new(), ..batch.clone() }, pages })
    }
}
