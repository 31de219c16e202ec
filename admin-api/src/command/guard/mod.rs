//! `node guard`, which the Helm chart runs to tell Kubernetes what only the world knows.
//!
//! It records in a config map that the world exists, because a pod can write its `node.world` nowhere that outlives its
//! volume. It also labels each node's pod, and the chart's disruption budgets select pods by that label. A pod without
//! the label cannot be evicted, so a guard that never works blocks evictions instead of allowing them.

mod kubernetes;

use std::collections::BTreeSet;
use std::io::Write;
use std::time::Duration;

use clap::Args;
use marchland_types::{GroupKind, NodeId};
use tokio::time::sleep;

use self::kubernetes::{KubernetesError, Pod};
use super::endpoint::EndpointArgs;
use super::operations::Ended;
use crate::client::{Words, ask_all};
use crate::health::Obstacle;
use crate::health::facts::NodeFacts;

const PAUSE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Args)]
pub(super) struct GuardArgs {
    /// The name of the nodes' StatefulSet.
    name: String,
    /// The nodes whose pods to label.
    #[arg(long, value_name = "NODE,…", value_delimiter = ',')]
    nodes: Vec<u32>,
}

/// Ordered so that a round withdraws permissions before it grants any.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Eviction {
    /// The world needs the node.
    Blocked,
    /// The node can stop, provided that no other does.
    OneAtATime,
    /// The world already runs without the node. No budget selects its pod.
    Allowed,
}

impl Eviction {
    fn label(self) -> &'static str {
        match self {
            Self::Blocked => "blocked",
            Self::OneAtATime => "one-at-a-time",
            Self::Allowed => "allowed",
        }
    }
}

impl GuardArgs {
    /// Returns only if the output is closed. After an exit, Kubernetes would wait for up to five minutes.
    pub(super) async fn run(&self, endpoint: &EndpointArgs, out: &mut impl Write) -> Ended {
        let mut printed = Vec::new();
        loop {
            let lines = self.round(endpoint).await;
            for line in lines.iter().filter(|line| !printed.contains(*line)) {
                writeln!(out, "{line}")?;
            }
            printed = lines;
            sleep(PAUSE).await;
        }
    }

    /// Returns the lines for the log.
    async fn round(&self, endpoint: &EndpointArgs) -> Vec<String> {
        let mut lines = Vec::new();
        // Before the nodes are asked, so that no pod gets the label that its predecessor deserved.
        let pods = self.pods().unwrap_or_else(|error| {
            lines.push(error.to_string());
            Vec::new()
        });
        // Connecting each time picks up new addresses and renewed certificates.
        let words = match endpoint.world().await {
            Ok(cluster) => Some(ask_all(&cluster).await),
            Err(error) => {
                lines.push(error.to_string());
                None
            }
        };
        lines.extend(words.iter().map(|words| words.safe_to_stop(None).line));

        let is_any_stopping = pods.iter().any(|(_, pod)| pod.is_terminating && pod.is_running);
        let judge = |node, pod: &Pod| match &words {
            _ if !pod.is_running => Eviction::Allowed,
            Some(words) => eviction(words, node, is_any_stopping),
            None => Eviction::Blocked,
        };
        let mut verdicts = Vec::from_iter(pods.iter().map(|(node, pod)| (judge(*node, pod), pod)));
        verdicts.sort_by_key(|(eviction, _)| *eviction);
        for (eviction, pod) in verdicts {
            if pod.eviction.as_deref() != Some(eviction.label()) {
                lines.push(match kubernetes::label(pod, eviction.label()) {
                    Ok(()) => format!("eviction of {}: {}", pod.name, eviction.label()),
                    Err(error) => error.to_string(),
                });
            }
        }

        if words.as_ref().is_some_and(has_world) {
            let record = format!("{}-world", self.name);
            lines.push(match kubernetes::record_world(&record) {
                Ok(()) => format!("config map {record} records that the world exists"),
                Err(error) => format!("cannot record that the world exists: {error}"),
            });
        }
        lines
    }

    fn pods(&self) -> Result<Vec<(NodeId, Pod)>, KubernetesError> {
        let mut pods = Vec::new();
        for node in &self.nodes {
            pods.extend(kubernetes::pod(format!("{}-{node}", self.name))?.map(|pod| (NodeId(*node), pod)));
        }
        Ok(pods)
    }
}

/// A region commits only after the bootstrap, so the record cannot keep a late or restarted pod from taking part in it.
fn has_world(words: &Words) -> bool {
    let mut replicas = words.replies().flatten().flat_map(|reply| NodeFacts::from(reply).groups);
    replicas.any(|replica| replica.group.kind() == Some(GroupKind::Region) && replica.committed.0 > 0)
}

/// For a pod whose container runs. While another pod is stopping, the answers still count on that pod's node.
fn eviction(words: &Words, node: NodeId, is_any_stopping: bool) -> Eviction {
    if !words.safe_to_stop(Some(node)).safe {
        return Eviction::Blocked;
    }
    let responds = words.replies().flatten().any(|reply| reply.node == node.0);
    let missing = words.safe_to_stop(None).obstacles.into_iter().flat_map(|obstacle| match obstacle {
        Obstacle::Majority { missing, .. } => missing,
        Obstacle::NoAnswer | Obstacle::Unknown { .. } | Obstacle::Rules { .. } => Vec::new(),
    });
    // Two nodes that each lag in some groups may together hold the majority of another.
    let is_broken = !responds || BTreeSet::from_iter(missing) == BTreeSet::from([node.0]);
    if is_broken && !is_any_stopping { Eviction::Allowed } else { Eviction::OneAtATime }
}
