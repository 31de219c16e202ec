//! The cluster's side of `marchland replay --failure` and `--failures`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use clap::Args;
use futures::future::join_all;
use marchland_proto::cluster::HandlerFailure;
use marchland_proto::storage::FailedTick;

use super::{CommandError, EndpointArgs};
use crate::client::{AdminCluster, AdminNode, CallError, Worlds};
use crate::failed_tick::FailureId;

/// Names the cluster whose nodes keep failed ticks.
#[derive(Clone, Debug, Args)]
pub struct FailureSource {
    #[command(flatten)]
    endpoint: EndpointArgs,
}

/// Why there is no failed tick.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// The nodes cannot be asked.
    #[error(transparent)]
    Cluster(#[from] CommandError),
    /// All nodes have answered.
    #[error(
        "no node has its tick any more: it has expired, newer failures have displaced it, or it is from another \
         cluster. `marchland replay --failures` lists those that are kept"
    )]
    Gone,
    /// A node that may have it has not sent it.
    #[error(transparent)]
    Unanswered(CallError),
}

impl FailureSource {
    /// An id is unique among all worlds, so the command in a finding needs no `--world`.
    async fn cluster(&self) -> Result<AdminCluster, CommandError> {
        let cluster = self.endpoint.connect(self.endpoint.named_or(Worlds::All)).await?;
        cluster.admitted().await.map_err(CommandError::Refused)
    }

    /// The failures whose ticks are kept, newest first, and the errors of the nodes that have not listed theirs.
    pub async fn list(&self) -> Result<(Vec<HandlerFailure>, Vec<CallError>), FetchError> {
        let (cluster, mut all, mut errors) = (self.cluster().await?, Vec::new(), Vec::new());
        for answer in join_all(cluster.nodes.iter().map(AdminNode::failures)).await {
            match answer {
                Ok(failures) => all.extend(failures),
                Err(error) => errors.push(error),
            }
        }
        if errors.len() == cluster.nodes.len()
            && let Some(error) = errors.pop()
        {
            return Err(FetchError::Unanswered(error));
        }
        all.sort_by_key(|failure| Reverse(failure.last_ms));
        let mut seen = BTreeSet::new();
        all.retain(|failure| failure.failure != 0 && seen.insert(failure.failure));
        Ok((all, errors))
    }

    /// Takes the tick from the first node that has an intact copy.
    pub async fn fetch(&self, id: FailureId) -> Result<FailedTick, FetchError> {
        let cluster = self.cluster().await?;
        let lists = join_all(cluster.nodes.iter().map(AdminNode::failures)).await;
        let (mut silence, mut refusal) = (None, None);
        for (node, list) in cluster.nodes.iter().zip(lists) {
            match list {
                Ok(list) if list.iter().any(|failure| failure.failure == id.0) => match node.failed_tick(id).await {
                    Ok(Some(tick)) => return Ok(tick),
                    Ok(None) => {}
                    Err(error) => refusal = Some(error),
                },
                Ok(_) => {}
                Err(error) => silence = Some(error),
            }
        }
        Err(refusal.or(silence).map_or(FetchError::Gone, FetchError::Unanswered))
    }
}
