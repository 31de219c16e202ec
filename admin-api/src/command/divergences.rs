//! `marchland admin health --acknowledge`.

use std::io::Write;

use super::CommandError;
use crate::client::AdminCluster;
use crate::health::Finding;

/// Clears the findings of every node that answers, and prints each, so that none is cleared unseen.
pub(super) async fn acknowledge(cluster: &AdminCluster, mut out: Option<&mut impl Write>) -> Result<(), CommandError> {
    for node in &cluster.current().await.nodes {
        // The health check that follows reports a node that does not answer.
        let Ok(status) = node.status().await else { continue };
        if status.divergences.is_empty() {
            continue;
        }
        node.acknowledge_divergences(status.divergences.clone()).await.map_err(CommandError::Refused)?;
        let Some(out) = &mut out else { continue };
        for report in &status.divergences {
            writeln!(out, "acknowledged on node {}: {}", status.node, Finding::Divergence(report.into()).cause())?;
        }
    }
    Ok(())
}
