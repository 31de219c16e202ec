//! `marchland admin health --acknowledge`.

use std::fmt::Write as _;

use serde::Serialize;

use super::CommandError;
use super::output::wellness;
use crate::client::{AdminCluster, ask_all};
use crate::health::{Divergence, Finding, WorldHealth};

/// The output has every finding that was cleared, so that none is cleared unseen.
#[derive(Serialize)]
pub(super) struct Acknowledged {
    acknowledged: Vec<Divergence>,
    /// The addresses of the nodes that did not answer. Their findings return with them.
    not_acknowledged: Vec<String>,
    #[serde(flatten)]
    pub(super) health: WorldHealth,
}

/// Clears the findings of every node that answers, and then checks the health.
pub(super) async fn acknowledge(cluster: &AdminCluster) -> Result<Acknowledged, CommandError> {
    let mut acknowledged = Vec::new();
    let mut not_acknowledged = Vec::new();
    for node in &cluster.current().await.nodes {
        let Ok(status) = node.status().await else {
            not_acknowledged.push(node.address().to_owned());
            continue;
        };
        if status.divergences.is_empty() {
            continue;
        }
        node.acknowledge_divergences(status.divergences.clone()).await.map_err(CommandError::Refused)?;
        for divergence in status.divergences.iter().map(Divergence::from) {
            if !acknowledged.iter_mut().any(|known: &mut Divergence| known.absorb(&divergence)) {
                acknowledged.push(divergence);
            }
        }
    }
    Ok(Acknowledged { acknowledged, not_acknowledged, health: ask_all(cluster).await.health() })
}

pub(super) fn describe(result: &Acknowledged) -> String {
    let mut text = String::new();
    for divergence in &result.acknowledged {
        let _ = writeln!(text, "acknowledged: {}", Finding::Divergence(divergence.clone()).cause());
    }
    for address in &result.not_acknowledged {
        let _ = writeln!(text, "not acknowledged on {address}, which does not respond: repeat this when it is back");
    }
    text + &wellness(&result.health)
}
