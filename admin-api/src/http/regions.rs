//! `/play/regions.json`: what a client needs to draw region borders and to name a node that has failed.
//!
//! It repeats parts of `/status.json` and `/api/v1/world` that are public anyway, for a game's own origin too.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{LookRequest, OperateRequest};
use serde::Serialize;

use super::Backend;
use crate::backend::MemberPages;
use crate::map::RegionGround;
use crate::operations::RegionView;

#[derive(Serialize)]
struct RegionsPage {
    node: u32,
    /// Reveals a restart that happened between two requests.
    uptime_ms: u64,
    members: Vec<MemberPages>,
    /// Where players connect, and where they sign in with an account.
    edges: Vec<String>,
    /// Empty while the node is starting.
    regions: Vec<OwnedRegion>,
}

#[derive(Serialize)]
struct OwnedRegion {
    #[serde(flatten)]
    ground: RegionGround,
    owner: Option<u32>,
}

pub(super) async fn page(State(backend): Backend) -> Response {
    let status = backend.status().await;
    let look = What::Look(LookRequest { local: true, positions: false });
    let world = backend.operate(OperateRequest { what: Some(look) }).await.world.unwrap_or_default();
    let owned = |RegionView { ground, owner, .. }| OwnedRegion { ground, owner };
    let regions = world.regions.into_iter().map(RegionView::from).map(owned).collect();
    let (members, edges) = (backend.members(), backend.edges());
    Json(RegionsPage { node: status.node, uptime_ms: status.uptime_ms, members, edges, regions }).into_response()
}
