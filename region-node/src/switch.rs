//! What an owner does with a region that waits for other rules.
//!
//! ```text
//! old build   ticks ── barrier(new) ── hands over ┐  if nobody takes it: activate(old) ── ticks
//! new build   waits ── takes the state, tries it ─┴─ owns it ── activate(new) ── ticks
//! published   ticks ── barrier(new) ── tries it ── activate(new) ── ticks        every replica switches by itself
//! ```
//!
//! Each region switches independently, without an operator. Players keep their connections, and their edges resend the
//! inputs sent meanwhile.

use std::sync::Arc;
use std::time::Duration;

use marchland_raft::{Fit, Group};
use marchland_region_core::RulesId;
use marchland_types::point;
use tokio::time::{Instant, sleep, timeout};

use crate::port::RulesFacts;
use crate::unit::RegionUnit;

/// How long the region waits for a build that takes it over.
const TAKEN_WITHIN: Duration = Duration::from_secs(5);
/// From then on it does not wait for builds that have refused its state: they have looked at it as it is.
const LOOKED_AT_WITHIN: Duration = Duration::from_secs(1);
/// A replica that leads no more is told so by then.
const LEFT_WITHIN: Duration = Duration::from_secs(1);
/// Between two looks at the other replicas, and after a proposal that failed.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// Lifts the barriers of a region while this replica owns it. Runs until the group stops on this node.
pub async fn run_switch(machine: Arc<dyn RegionUnit>, group: Group) {
    let (mut ownership, mut rules) = (machine.ownership(), machine.rules());
    loop {
        if ownership.wait_for(|o| o.owner || o.stopped).await.is_err() || ownership.borrow_and_update().stopped {
            return;
        }
        let awaits = tokio::select! {
            biased;
            changed = ownership.changed() => match changed {
                Ok(()) => continue,
                Err(_) => return,
            },
            awaits = rules.wait_for(|rules| rules.awaited.is_some()) => awaits.map(|rules| rules.clone()),
        };
        let Ok(awaits) = awaits else { return };
        if awaits.awaited == Some(awaits.build) {
            lift(&*machine, &group, awaits.build, awaits.build_behaviour).await;
            continue;
        }
        let awaited = awaits.awaited.unwrap_or_default();
        let keeps_rules = match machine.try_published(awaited).await {
            Some(Ok(_)) => {
                // Only an upgrade raises the behaviour, because that needs every node.
                lift(&*machine, &group, awaited, awaits.behaviour).await;
                false
            }
            Some(Err(reason)) => {
                tracing::warn!(group = %group.id(), rules = %awaited, reason, "the region keeps its current rules");
                true
            }
            None => !hand_over(&*machine, &group, &awaits).await,
        };
        if keeps_rules {
            lift(&*machine, &group, awaits.state.unwrap_or_default(), awaits.behaviour).await;
        }
    }
}

/// Looks for a replica that has the state and the rules for which it waits. Tells whether this one need do nothing
/// more.
async fn hand_over(machine: &dyn RegionUnit, group: &Group, awaits: &RulesFacts) -> bool {
    let began = Instant::now();
    while machine.ownership().borrow().owner && machine.rules().borrow().awaited == awaits.awaited {
        // An owner that has just restarted may load published rules only after it has found the barrier.
        if machine.try_published(awaits.awaited.unwrap_or_default()).await.is_some() {
            return true;
        }
        let fits = group.fits();
        for (heir, _) in fits.iter().filter(|(_, fit)| *fit == Fit::Awaited) {
            point!("rules.before_hand_over");
            match group.transfer_leadership(*heir).await {
                Ok(()) => {
                    tracing::info!(
                        group = %group.id(), %heir, took = ?began.elapsed(),
                        "leadership transferred to the build with the new rules"
                    );
                    let left = async { drop(machine.ownership().wait_for(|ownership| !ownership.owner).await) };
                    // If it owns the region still, it looks again.
                    let _ = timeout(LEFT_WITHIN, left).await;
                    return true;
                }
                Err(error) => tracing::info!(group = %group.id(), %heir, %error, "leadership transfer failed"),
            }
        }
        let refused =
            fits.iter().any(|(_, fit)| *fit == Fit::Refuses) && fits.iter().all(|(_, fit)| *fit != Fit::Waits);
        if began.elapsed() > TAKEN_WITHIN || refused && began.elapsed() > LOOKED_AT_WITHIN {
            tracing::warn!(
                group = %group.id(), awaited = ?awaits.awaited, refused,
                "no replica with the new rules took over the region; it keeps its current rules"
            );
            return false;
        }
        sleep(LOOK_AGAIN).await;
    }
    true
}

async fn lift(machine: &dyn RegionUnit, group: &Group, to: RulesId, behaviour: u32) {
    point!("rules.before_activate");
    match group.propose(machine.activation(to, behaviour)).await {
        Ok(_) => tracing::info!(group = %group.id(), rules = %to, "region resumed"),
        Err(error) => {
            tracing::warn!(group = %group.id(), rules = %to, %error, "the region is still waiting for its rules");
            sleep(LOOK_AGAIN).await;
        }
    }
}
