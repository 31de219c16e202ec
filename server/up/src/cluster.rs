//! A running cluster, as `up` and the measurements see it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use marchland_admin::client::{AdminCluster, AdminEndpoint, ClusterView, ask_all};
use marchland_admin::health::{Finding, WorldHealth};
pub use marchland_bots::player_tls;
use marchland_proto::net::{ClusterSecurity, TlsFiles, TokioTransport};

use crate::ready::ReadyFile;

/// Every node of a cluster, through its admin service.
pub struct Cluster {
    nodes: AdminCluster,
}

impl Cluster {
    /// The cluster of a ready file.
    pub fn of(ready: &ReadyFile) -> anyhow::Result<Self> {
        let files = TlsFiles {
            authority: ready.authority.clone(),
            certificate: ready.admin_certificate.clone(),
            key: ready.admin_key.clone(),
            denied: None,
        };
        Self::at(ready.nodes.iter().map(|n| n.grpc.clone()).collect(), &files, ready.admin_token.clone())
    }

    /// These nodes of the cluster whose folder `up` has made.
    pub fn in_folder(data: &Path, addresses: Vec<String>) -> anyhow::Result<Self> {
        let [authority, certificate, key] = ["authority.pem", "admin.pem", "admin.key"].map(|name| data.join(name));
        let token = marchland_types::text::read(&data.join("admin.token"))?.trim().to_owned();
        Self::at(addresses, &TlsFiles { authority, certificate, key, denied: None }, token)
    }

    fn at(addresses: Vec<String>, files: &TlsFiles, token: String) -> anyhow::Result<Self> {
        let endpoint = AdminEndpoint { addresses, security: ClusterSecurity::load(files)?, token };
        Ok(Self { nodes: endpoint.connect(&TokioTransport)? })
    }

    /// Its nodes.
    pub fn admin(&self) -> &AdminCluster {
        &self.nodes
    }

    /// Whether every node is ready, and every region has an owner; otherwise what is missing.
    pub async fn ready(&self) -> Result<(), String> {
        let words = ask_all(&self.nodes).await;
        let view = words.view();
        let mut owned = BTreeMap::new();
        for node in &view.nodes {
            let Some(status) = &node.status else {
                return Err(format!("{}: {}", node.address, node.error.as_deref().unwrap_or("no answer")));
            };
            // A replica that differs is no reason to wait: the others go on, and figures and health tell it.
            if !status.ready && !status.groups.iter().any(|group| group.diverged) {
                return Err(format!("node {}: {}", status.node, status.not_ready_because));
            }
            for group in status.groups.iter().filter(|group| group.is_region()) {
                *owned.entry(group.group.clone()).or_insert(false) |= group.owner;
            }
        }
        // The nodes of a placed world are ready whatever their regions do.
        let is_unready = |finding: &Finding| {
            matches!(
                finding,
                Finding::Down { .. } | Finding::Degraded { .. } | Finding::NoMajority { .. } | Finding::NotBegun { .. }
            )
        };
        if let Some(told) = words.health().findings.into_iter().find(|told| is_unready(&told.finding)) {
            return Err(told.cause);
        }
        match owned.iter().find(|(_, owned)| !**owned) {
            Some((group, _)) => Err(format!("{group} has no owner")),
            None if owned.is_empty() => Err("there are no regions".into()),
            None => Ok(()),
        }
    }

    /// The cluster in one line, and whether it is well.
    pub async fn look(&self) -> (String, WorldHealth) {
        let words = ask_all(&self.nodes).await;
        (figures(&words.view()), words.health())
    }
}

/// A cluster in one line.
fn figures(view: &ClusterView) -> String {
    let up = view.nodes.iter().filter(|n| n.status.is_some()).count();
    let mut text = format!("nodes {up}/{}", view.nodes.len());
    let groups: Vec<_> = view.nodes.iter().filter_map(|n| n.status.as_ref()).flat_map(|s| &s.groups).collect();
    let regions: BTreeSet<&str> = groups.iter().filter(|g| g.is_region()).map(|g| g.group.as_str()).collect();
    let mut owned: Vec<_> = groups.iter().filter(|g| g.owner).collect();
    // An owner that was paused can answer before it learns of its successor.
    owned.sort_by_key(|g| (&g.group, Reverse(g.term)));
    owned.dedup_by_key(|g| &g.group);
    let (players, entities) =
        owned.iter().fold((0, 0), |(p, e), g| (p + u64::from(g.sessions), e + u64::from(g.entities)));
    match (&owned[..], regions.len()) {
        ([region], 0 | 1) => text.push_str(&format!(
            " | {} tick {} at {} % owned by {} term {}, {players} players, {entities} entities",
            region.group, region.tick, region.time_rate, region.replica, region.term
        )),
        ([], 0 | 1) => text.push_str(" | the region has no owner"),
        (_, all) => {
            let slowest = owned.iter().map(|g| g.time_rate).min().unwrap_or(0);
            let owners = owned.len();
            text.push_str(&format!(
                " | {owners} of {all} regions have owners, slowest at {slowest} %, {players} players, \
                 {entities} entities"
            ));
        }
    }
    if groups.iter().any(|g| g.diverged) {
        text.push_str(" | A REPLICA HAS DIVERGED");
    }
    text
}

#[cfg(test)]
mod tests {
    use marchland_admin::client::NodeAnswer;
    use marchland_admin::status::{NodeView, ReplicaView};

    use super::*;

    #[test]
    fn a_replaced_owner_is_not_counted() {
        let nodes = [4, 5, 3].map(|term| {
            let group = "region(1/1)".to_owned();
            let groups = vec![ReplicaView { group, term, owner: true, sessions: 20, ..ReplicaView::default() }];
            NodeAnswer { address: String::new(), status: Some(NodeView { groups, ..NodeView::default() }), error: None }
        });
        let line = figures(&ClusterView { nodes: nodes.into() });
        assert!(line.contains("term 5, 20 players"), "{line}");
    }
}
