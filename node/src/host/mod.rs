//! Hosts this node's replicas.
//!
//! - `registry.rs`: what a replica of any kind can do, and the table of the open ones;
//! - `reconcile.rs`: the one loop that opens and closes replicas;
//! - `kinds/`: one file for each kind of group. A new kind takes a file there, and a line in [`start`].

mod context;
mod founding;
pub(crate) mod front;
mod keeper;
mod kinds;
pub(crate) mod neighbours;
mod order;
mod pumps;
mod reconcile;
mod registry;
mod sleepers;

use std::sync::Arc;

pub(crate) use self::context::Context;
pub(crate) use self::kinds::region::wire_rules;
use self::kinds::{directory, realm, region, vault};
use self::reconcile::Reconciler;
pub(crate) use self::registry::{Hosted, Replicas};
use crate::error::NodeError;
use crate::seams::Seams;

/// Opens the groups that belong on this node. The returned task keeps them as wanted until the node stops, and ends
/// when all of their tasks have.
pub(crate) async fn start<S: Seams>(
    context: Arc<Context<S>>,
    replicas: Replicas,
) -> Result<impl Future<Output = ()> + Send, NodeError> {
    if !context.founds && !context.members.have_changed() {
        tracing::warn!(replica = %context.raft.replica(), "not a bootstrap replica; waiting to be added to its groups");
    }
    let (mut changed, mut stopping) = (context.wanted_changed.subscribe(), context.stopping.subscribe());
    // A kind may use those before it: the directory says which regions exist.
    let mut reconciler = Reconciler::new(replicas)
        .with(realm::Realms(context.clone()))
        .with(directory::Directories(context.clone()))
        .with(vault::Vaults(context.clone()))
        .with(region::Regions(context.clone()));
    reconciler.reconcile().await?;
    Ok(async move {
        context.is_open.send_replace(true);
        tokio::select! {
            () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => {}
            Err(error) = reconciler.follow(&mut changed) => {
                context.fatal.send_replace(Some(format!("cannot open a new group: {error}")));
            }
        }
        // The node stands still once every receiver is gone.
        drop(stopping);
        reconciler.finish().await;
    })
}
