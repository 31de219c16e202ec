//! Extends the regions over a main map that an upgrade or a publish has made larger.
//!
//! Each node with the new build asks until it is done, so neither a crash nor an interrupted command can skip it.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::OperateRequest;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::storage::Area;
use marchland_proto::storage::directory_entry::Body;
use marchland_router_core::MapRegion;
use tokio::time::sleep;

use super::{Operate, Operations, Unanswered};
use crate::seams::Seams;

const ASK_EVERY: Duration = Duration::from_millis(500);

impl<S: Seams> Operations<S> {
    /// Has the regions cover the ground of the current rules, and of any that are published later.
    pub(crate) async fn keep_covered(self: Arc<Self>) {
        let mut current = self.library.watch();
        loop {
            let bounds = current.borrow_and_update().bounds.clone();
            let covered = async {
                if let Ok(bounds) = bounds {
                    self.ask_to_cover(bounds.into()).await;
                }
                std::future::pending::<()>().await;
            };
            tokio::select! {
                biased;
                Ok(()) = current.changed() => {}
                () = covered => {}
            }
        }
    }

    /// Returns once the regions cover this ground.
    async fn ask_to_cover(&self, ground: Area) {
        let mut last_reason = String::new();
        loop {
            if let Ok(map) = self.map().await {
                let map = Vec::from_iter(map.regions().iter().map(MapRegion::record));
                if ground.stretch(&map) == map {
                    return;
                }
                if self.has_region_with_own_rules() {
                    let reason = self.answer(OperateRequest { what: Some(What::Cover(ground)) }).await.reason;
                    if !reason.is_empty() && reason != last_reason {
                        tracing::warn!(reason, "the regions do not cover the larger map yet");
                    }
                    last_reason = reason;
                }
            }
            sleep(ASK_EVERY).await;
        }
    }

    fn has_region_with_own_rules(&self) -> bool {
        let own = self.rules().current;
        let own = Some((own.rules_version, own.content_hash).into());
        self.regions.regions().iter().any(|region| region.rules().borrow().state == own)
    }

    /// Runs on the directory's leader.
    pub(super) async fn cover(&self, area: Area) -> Result<(), Unanswered> {
        self.commit(Body::Cover(area)).await.map(drop)
    }
}
