//! Collects the console's picture of a layer from the regions in an area.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{CellPicture, CellQuery, OperateRequest};
use marchland_proto::storage::Area;
use marchland_region_core::Picture;
use marchland_router_core::{MapRegion, RegionMap};
use marchland_types::NodeId;
use marchland_types::exact::Exact;
use tokio::time::timeout;

use super::{Operations, Unanswered};
use crate::seams::Seams;

/// A region's worker may hang in a rule. The picture then lacks that region.
const DRAWN_WITHIN: Duration = Duration::from_secs(1);

fn overlap(a: Area, b: Area) -> Option<Area> {
    let area = Area {
        min_x: a.min_x.exact_max(b.min_x),
        min_z: a.min_z.exact_max(b.min_z),
        max_x: a.max_x.exact_min(b.max_x),
        max_z: a.max_z.exact_min(b.max_z),
    };
    (area.min_x < area.max_x && area.min_z < area.max_z).then_some(area)
}

async fn join(mut parts: FuturesUnordered<impl Future<Output = Option<CellPicture>>>) -> CellPicture {
    let mut whole = Picture::default();
    while let Some(part) = parts.next().await {
        whole.add(part.unwrap_or_default());
    }
    whole.finish()
}

impl<S: Seams> Operations<S> {
    pub(super) async fn picture(&self, query: CellQuery) -> Result<CellPicture, Unanswered> {
        let map = self.map().await?;
        let world = Area::around(&Vec::from_iter(map.regions().iter().map(MapRegion::record)));
        let Some(area) = overlap(world, query.area.unwrap_or(world)) else { return Ok(CellPicture::default()) };
        if query.own || !self.members.is_placed() {
            return Ok(self.own_picture(&map, &query.layer, area).await);
        }
        let nodes = self.members.inside().into_iter().filter(|node| !self.is_gone(node.0));
        Ok(join(nodes.map(|node| self.picture_from(node, &map, &query.layer, area)).collect()).await)
    }

    async fn picture_from(&self, node: NodeId, map: &RegionMap, layer: &str, area: Area) -> Option<CellPicture> {
        if node == self.members.own() {
            return Some(self.own_picture(map, layer, area).await);
        }
        let query = CellQuery { layer: layer.to_owned(), area: Some(area), own: true };
        self.ask(node, OperateRequest { what: Some(What::Cells(query)) }).await.ok()?.cells
    }

    async fn own_picture(&self, map: &RegionMap, layer: &str, area: Area) -> CellPicture {
        join(map.regions().iter().map(|region| self.region_picture(region, layer, area)).collect()).await
    }

    /// In a placed world, only a region's leader draws it.
    async fn region_picture(&self, region: &MapRegion, layer: &str, area: Area) -> Option<CellPicture> {
        let within = overlap(area, [region.min_m, region.max_m].into())?;
        if self.members.is_placed() && self.raft.group(region.group)?.status().leader != Some(self.raft.replica()) {
            return None;
        }
        let drawn = self.regions.region(region.group)?.picture(layer.to_owned(), area, within);
        let picture = timeout(DRAWN_WITHIN, drawn).await.ok()??;
        Some(CellPicture { regions: vec![region.region.0], ..picture })
    }
}
