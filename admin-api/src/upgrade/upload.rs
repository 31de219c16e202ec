//! Gets the files of a publish to the nodes. One node takes them, and the others fetch them from it.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{FilePiece, RulesReply};
use marchland_proto::codes::Code;
use marchland_proto::storage::GameVersion;
use tokio::time::{Instant, sleep};

use super::LOOK_AGAIN;
use super::publish::PublishError;
use crate::client::{AdminCluster, AdminNode, CallError};

/// It fits the largest request that a node accepts.
const PIECE_BYTES: usize = 192 * 1024;
/// How long nodes may be starting.
const STARTED_WITHIN: Duration = Duration::from_secs(10);
/// How long a node may be busy with other rules, or wait for a peer's files.
const LOADED_WITHIN: Duration = Duration::from_secs(60);

/// A node that responds, with the rules that it has.
pub(super) struct Responding<'a> {
    pub(super) node: &'a AdminNode,
    pub(super) said: RulesReply,
}

/// Repeats a request while the node is busy.
pub(super) async fn ask(node: &AdminNode, what: What, within: Duration) -> Result<RulesReply, PublishError> {
    let end = Instant::now() + within;
    loop {
        let reply = node.rules(what.clone()).await.map_err(|error| match error {
            CallError::Refused { .. } => PublishError::Call(error),
            CallError::NoAnswer { .. } => PublishError::Unavailable(error.to_string()),
        })?;
        let described = || format!("node at {}: {}", node.address(), reply.reason);
        match Code::from_u32(reply.code) {
            Some(Code::Ok) => return Ok(reply),
            Some(Code::Unavailable) if Instant::now() < end => sleep(LOOK_AGAIN).await,
            Some(Code::Unavailable) => return Err(PublishError::Unavailable(described())),
            _ => return Err(PublishError::Refused(described())),
        }
    }
}

/// Leaves out the nodes that are unavailable. It fails if all are, or if one refuses.
fn available<T>(results: impl IntoIterator<Item = Result<T, PublishError>>) -> Result<Vec<T>, PublishError> {
    let (mut found, mut silence) = (Vec::new(), PublishError::Unavailable("there is no node".into()));
    for result in results {
        match result {
            Ok(value) => found.push(value),
            Err(error @ PublishError::Unavailable(_)) => silence = error,
            Err(error) => return Err(error),
        }
    }
    if found.is_empty() { Err(silence) } else { Ok(found) }
}

/// Only one node accepts a world's first rules, so that two operators cannot start it with different ones.
pub(super) fn first_node<'a, 'b>(nodes: &'a [Responding<'b>]) -> Result<&'a Responding<'b>, PublishError> {
    let first = nodes.iter().map(|it| it.said.first_node).max().unwrap_or_default();
    nodes.iter().find(|it| it.said.node == first).ok_or(PublishError::FirstNode(first))
}

/// Waits briefly for nodes that are starting, because a world's first publish often follows their start at once.
pub(super) async fn responding(cluster: &AdminCluster) -> Result<Vec<Responding<'_>>, PublishError> {
    let end = Instant::now() + STARTED_WITHIN;
    loop {
        let replies = join_all(cluster.nodes.iter().map(|node| ask(node, What::Describe(true), Duration::ZERO))).await;
        let nodes = cluster.nodes.iter().zip(replies).map(|(node, said)| said.map(|said| Responding { node, said }));
        match available(nodes) {
            Err(PublishError::Unavailable(_)) if Instant::now() < end => sleep(LOOK_AGAIN).await,
            Ok(nodes) if lacks_first_node(&nodes) && Instant::now() < end => sleep(LOOK_AGAIN).await,
            nodes => return nodes,
        }
    }
}

fn lacks_first_node(nodes: &[Responding<'_>]) -> bool {
    nodes.iter().all(|it| it.said.version.is_none()) && first_node(nodes).is_err()
}

async fn put(node: &AdminNode, digest: u64, file: &Bytes) -> Result<(), PublishError> {
    let mut piece = FilePiece { digest, size_bytes: file.len() as u64, ..FilePiece::default() };
    loop {
        let taken = ask(node, What::Put(piece.clone()), STARTED_WITHIN).await?.piece.unwrap_or_default().offset;
        if taken >= piece.size_bytes {
            return Ok(());
        }
        let from = taken as usize;
        (piece.offset, piece.bytes) = (taken, file.slice(from..file.len().min(from + PIECE_BYTES)));
    }
}

/// Downloads a file. `None` if the node does not have it, or does not respond.
pub(super) async fn get(node: &AdminNode, digest: u64) -> Option<Vec<u8>> {
    let mut file = Vec::new();
    loop {
        let wanted = FilePiece { digest, offset: file.len() as u64, ..FilePiece::default() };
        let piece = ask(node, What::Get(wanted), Duration::ZERO).await.ok()?.piece?;
        file.extend_from_slice(&piece.bytes);
        if piece.bytes.is_empty() || file.len() as u64 >= piece.size_bytes {
            return Some(file);
        }
    }
}

/// Has every node that responds build a version, and returns what the first one has built.
pub(super) async fn load(
    nodes: &[Responding<'_>],
    version: GameVersion,
    files: &BTreeMap<u64, Bytes>,
) -> Result<RulesReply, PublishError> {
    let mut first = Err(PublishError::Unavailable("there is no node".into()));
    for Responding { node, .. } in nodes {
        let uploaded = async {
            for (digest, file) in files {
                put(node, *digest, file).await?;
            }
            ask(node, What::Load(version), LOADED_WITHIN).await
        };
        first = uploaded.await;
        if !matches!(first, Err(PublishError::Unavailable(_))) {
            break;
        }
    }
    let first = first?;
    let built = What::Load(first.version.unwrap_or_default());
    // A node that fails now gets the files from the others later.
    available(join_all(nodes.iter().map(|it| ask(it.node, built.clone(), STARTED_WITHIN))).await)?;
    Ok(first)
}
