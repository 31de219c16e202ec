//! `marchland admin health --acknowledge` and `--accept-loss`.

use std::fmt::Write as _;

use marchland_proto::cluster::DivergenceReports;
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
        let reports = Vec::from_iter(status.divergences.into_iter().filter(|report| !report.is_halted));
        if reports.is_empty() {
            continue;
        }
        let request = DivergenceReports { reports: reports.clone(), accepts_loss: false };
        node.acknowledge_divergences(request).await.map_err(CommandError::Refused)?;
        for divergence in reports.iter().map(Divergence::from) {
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

#[derive(Serialize)]
pub(super) struct AcceptedLoss {
    resumed: Vec<Divergence>,
}

/// Tells every node that answers, because another one than the reporting node may be the region's next owner.
pub(super) async fn accept_loss(cluster: &AdminCluster) -> Result<AcceptedLoss, CommandError> {
    let current = cluster.current().await;
    let (mut reports, mut answering) = (Vec::new(), Vec::new());
    for node in &current.nodes {
        if let Ok(status) = node.status().await {
            reports.extend(status.divergences.into_iter().filter(|report| report.is_halted));
            answering.push(node);
        }
    }
    reports.sort_by_key(|report| report.group);
    reports.dedup_by_key(|report| report.group);
    for node in answering {
        let request = DivergenceReports { reports: reports.clone(), accepts_loss: true };
        node.acknowledge_divergences(request).await.map_err(CommandError::Refused)?;
    }
    Ok(AcceptedLoss { resumed: reports.iter().map(Divergence::from).collect() })
}

pub(super) fn describe_loss(result: &AcceptedLoss) -> String {
    if result.resumed.is_empty() {
        return "no region has halted for a lost state; nothing was changed\n".into();
    }
    let mut text = String::new();
    for Divergence { group, tick, .. } in &result.resumed {
        let _ = writeln!(text, "{group} continues without the state that players saw from tick {tick} on");
    }
    text + "Run `marchland verify`.\n"
}
