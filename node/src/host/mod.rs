//! Hosts this node's replicas.
//!
//! - `registry.rs`: what a replica of any kind can do, and the table of the open ones;
//! - `reconcile.rs`: the one loop that opens and closes replicas;
//! - `placed.rs`: which groups belong here in a placed world, and the deletion of those that have left;
//! - `kinds/`: one file for each kind of group. A new kind takes a file there, and a line in [`start`].

mod context;
pub(crate) mod founding;
pub(crate) mod front;
mod keeper;
mod kinds;
pub(crate) mod neighbours;
mod order;
mod placed;
mod pumps;
mod reconcile;
mod registry;
mod sleepers;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

pub(crate) use self::context::Context;
pub(crate) use self::keeper::SHARED_WITHIN;
use self::kinds::{directory, realm, region, service, vault};
use self::placed::Sweeper;
pub(crate) use self::placed::confirm;
use self::reconcile::{Reconciled, Reconciler};
pub(crate) use self::registry::{Hosted, Replicas};
use crate::error::NodeError;
use crate::seams::Seams;

/// Pause before a replica asks its peers for its state again, or a deletion is tried again.
const AGAIN: Duration = Duration::from_millis(250);

/// Opens the groups that belong on this node. The returned task keeps them as wanted until the node stops, and ends
/// when all of their tasks have.
pub(crate) async fn start<S: Seams>(context: Arc<Context<S>>) -> Result<impl Future<Output = ()> + Send, NodeError> {
    if !context.founds && !context.members.have_changed() {
        tracing::warn!(replica = %context.raft.replica(), "not a bootstrap replica; waiting to be added to its groups");
    }
    let (mut changed, mut stopping) = (context.wanted_changed.subscribe(), context.stopping.subscribe());
    // A kind may use those before it: the directory says which regions exist.
    let mut reconciler = Reconciler::new(context.replicas.clone())
        .with(realm::Realms(context.clone()))
        .with(directory::Directories(context.clone()))
        .with(vault::Vaults(context.clone()))
        .with(service::Services(context.clone()))
        .with(region::Regions(context.clone()));
    let first = reconciler.reconcile().await?;
    Ok(async move {
        context.is_open.send_replace(true);
        tokio::select! {
            () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => {}
            Err(error) = follow(&context, &mut reconciler, &mut changed, first) => {
                context.fatal.send_replace(Some(format!("cannot open a new group: {error}")));
            }
        }
        // The node stands still once every receiver is gone.
        drop(stopping);
        reconciler.finish().await;
    })
}

/// Reconciles after every change, and again while anything is left to do. It returns only with an error.
async fn follow<S: Seams>(
    context: &Context<S>,
    reconciler: &mut Reconciler,
    changed: &mut watch::Receiver<()>,
    mut last: Reconciled,
) -> Result<(), NodeError> {
    let (mut sweeper, mut rosters) = (Sweeper::default(), context.members.registry.watch_roster());
    let mut was_swept = true;
    loop {
        let swept = sweeper.sweep(context).await;
        if let (Err(error), true) = (&swept, std::mem::replace(&mut was_swept, swept.is_ok())) {
            tracing::info!(%error, "cannot delete the replicas that have left this node yet; retrying");
        }
        let is_left = last == Reconciled::Partly || !was_swept || context.awaits_table().await?;
        tokio::select! {
            biased;
            Ok(()) = changed.changed() => {}
            Ok(()) = rosters.changed() => {}
            () = sleep(AGAIN), if is_left => {}
        }
        last = reconciler.reconcile().await?;
    }
}
