//! `GET /api/v1/layers/{name}`: a picture of one of the game's layers, for the console's map.

use axum::Json;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{CellPicture, CellQuery, OperateRequest};
use marchland_proto::storage::Area;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Backend;
use super::api::{Answer, Problem, checked, malformed};
use crate::operator::Operator;

#[derive(Deserialize, JsonSchema)]
pub(super) struct Edges {
    /// The west edge, in metres. Each edge defaults to that of the world.
    min_x: Option<f32>,
    /// The north edge.
    min_z: Option<f32>,
    /// The east edge.
    max_x: Option<f32>,
    /// The south edge.
    max_z: Option<f32>,
}

/// At most 256 by 256 squares. Each that has explored land has the value of one of its cells.
#[derive(Serialize, JsonSchema)]
pub(super) struct LayerPicture {
    /// The side of a cell. It is 0 if no region has answered.
    cell_m: f32,
    /// The column of the north-west cell.
    x: i32,
    /// Its row.
    z: i32,
    /// The side of a square, in cells.
    step: u32,
    /// In squares.
    width: u32,
    height: u32,
    /// Values as clients receive them, in hex. The schema in `/play/game.json` describes them.
    palette: Vec<String>,
    /// The squares with explored land, each as `row * width + column`.
    squares: Vec<u32>,
    /// For each of them, an index into the palette. It is beyond the end if the palette was full.
    values: Vec<u32>,
    /// The regions in the area that have answered.
    regions: Vec<u32>,
}

pub(super) async fn picture(
    State(backend): Backend,
    operator: Operator,
    name: Result<Path<String>, PathRejection>,
    edges: Result<Query<Edges>, QueryRejection>,
) -> Answer<LayerPicture> {
    let Path(name) = name.map_err(malformed)?;
    let Query(edges) = edges.map_err(malformed)?;
    let low = [edges.min_x, edges.min_z].map(|edge| edge.unwrap_or(f32::MIN));
    let high = [edges.max_x, edges.max_z].map(|edge| edge.unwrap_or(f32::MAX));
    let encloses = low[0] < high[0] && low[1] < high[1];
    if !encloses {
        return Err(malformed("min_x must be less than max_x, and min_z less than max_z"));
    }
    let query = CellQuery { layer: name.clone(), area: Some(Area::from([low, high])), own: false };
    let reply = checked(operator.operate(&*backend, OperateRequest { what: Some(What::Cells(query)) }).await)?;
    let CellPicture { cell_m, x, z, step, width, height, palette, squares, values, mut regions } =
        reply.cells.unwrap_or_default();
    if cell_m == 0.0 && !regions.is_empty() {
        return Err(Problem(StatusCode::NOT_FOUND, format!("the game has no layer {name:?}")));
    }
    regions.sort_unstable();
    let palette = palette.iter().map(hex::encode).collect();
    Ok(Json(LayerPicture { cell_m, x, z, step, width, height, palette, squares, values, regions }))
}
