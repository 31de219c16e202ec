//! Follows every cell of a region, as an edge would.

use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context, bail};
use marchland_proto::cluster::regions_client::RegionsClient;
use marchland_proto::cluster::{EdgeToNode, EdgeToRegion, RegionBatch};
use marchland_proto::net::{ClusterClient, ClusterSecurity, TokioTransport, cluster_channel};
use marchland_types::limits::CELL_SIZE_M;
use marchland_types::{CellId, GroupId};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::truth::World;

/// A task that follows a region.
pub type Observer = tokio::task::JoinHandle<anyhow::Result<()>>;

/// Follows the region of `group` at the node that owns it: a task that keeps `world` up to date, and ends with an error
/// when it missed anything.
pub async fn follow(
    security: &ClusterSecurity,
    owner: &str,
    group: GroupId,
    side_m: f32,
    world: Arc<Mutex<World>>,
) -> anyhow::Result<Observer> {
    let mut owner = RegionsClient::over(cluster_channel(&TokioTransport, security, owner));
    let last = (side_m / CELL_SIZE_M).ceil() as i16;
    let cells = (-1..=last).flat_map(|x| (-1..=last).map(move |z| CellId { x, z }.pack())).collect();
    let (send, messages) = mpsc::channel(1);
    let subscribe = EdgeToRegion { group: group.0, reset: true, subscribe: cells, ..EdgeToRegion::default() };
    send.send(EdgeToNode { regions: vec![subscribe] }).await?;
    let mut stream = owner.attach(ReceiverStream::new(messages)).await?.into_inner();
    Ok(tokio::spawn(async move {
        // Kept, so that the stream stays open.
        let _send = send;
        loop {
            let message =
                stream.message().await.context("observer")?.context("the owner closed the observer's stream")?;
            for batch in message.regions {
                take(&world, &batch)?;
            }
        }
    }))
}

fn take(world: &Mutex<World>, batch: &RegionBatch) -> anyhow::Result<()> {
    if batch.gone.is_some() {
        bail!("the region's owner changed during the measurement");
    }
    // An announcement has no cells and no state.
    if batch.cells.is_empty() {
        return Ok(());
    }
    world.lock().unwrap_or_else(PoisonError::into_inner).take(batch)
}
