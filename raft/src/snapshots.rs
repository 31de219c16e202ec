//! Snapshots on their way between nodes: begin, chunks with a CRC each, an end with size and CRC of everything.
//!
//! A receiver collects a small snapshot in memory and a large one on disk. It hands the snapshot to its state machine
//! only when it is complete, so a connection that breaks half-way changes nothing.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt};
use marchland_proto::cluster::raft_transport_client::RaftTransportClient;
use marchland_proto::cluster::snapshot_chunk::Body as Chunk;
use marchland_proto::cluster::{
    RaftError, RaftRefusal, SnapshotBegin, SnapshotChunk, SnapshotData, SnapshotEnd, SnapshotRequest,
};
use marchland_proto::net::ClusterClient;
use marchland_types::limits::SNAPSHOT_CHUNK_BYTES;
use marchland_types::{GroupId, LogIndex, ReplicaId, point};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::api::{Applied, BoxFuture, MachineFault, Snapshot, SnapshotBody};
use crate::folders::Folders;
use crate::link::LinkError;
use crate::options::Timings;
use crate::record;
use crate::spool::Spool;
use crate::types::Vote;
use crate::wire::{self, refusal};

/// Chunks that wait for the connection.
const CHUNKS_AHEAD: usize = 2;

/// A snapshot's envelope.
pub(crate) struct Outgoing {
    pub(crate) group: GroupId,
    pub(crate) from: ReplicaId,
    pub(crate) to: ReplicaId,
    /// The leader's vote; none for one that was asked for.
    pub(crate) vote: Option<Vote>,
    pub(crate) timings: Timings,
}

/// Sends a snapshot and returns the receiver's vote, once it is installed.
pub(crate) async fn send(
    channel: Channel,
    folders: Folders,
    outgoing: Outgoing,
    snapshot: Snapshot,
) -> Result<Vote, LinkError> {
    let (out, chunks) = mpsc::channel(CHUNKS_AHEAD);
    let mut client = RaftTransportClient::over(channel);
    let answer = client.snapshot(folders.on(ReceiverStream::new(chunks)));
    let produce = async {
        let result = produce(&outgoing, snapshot, &out).await;
        drop(out);
        result
    };
    tokio::pin!(answer, produce);
    // A receiver that refuses answers before it was sent everything.
    let answered = tokio::select! {
        biased;
        answered = &mut answer => answered,
        produced = &mut produce => {
            let install = outgoing.timings.install_time(produced.map_err(LinkError::Unreachable)?);
            tokio::time::timeout(install, answer).await.map_err(|_| LinkError::Timeout(install))?
        }
    };
    let answer = answered.map_err(|status| LinkError::Unreachable(status.to_string()))?.into_inner();
    match answer.error {
        Some(error) => Err(LinkError::Refused(error)),
        None => wire::vote_in(&answer.vote).map_err(|e| LinkError::Refused(e.into())),
    }
}

/// Cuts a snapshot into chunks, and returns its size in bytes. The receiving end learns of a failure by the absence of
/// an end.
pub(crate) async fn produce(
    outgoing: &Outgoing,
    mut snapshot: Snapshot,
    out: &mpsc::Sender<SnapshotChunk>,
) -> Result<u64, String> {
    let pause = Duration::from_millis(outgoing.timings.chunk_ms);
    let put =
        async |chunk: Chunk| match tokio::time::timeout(pause, out.send(SnapshotChunk { body: Some(chunk) })).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err("receiver disconnected".to_owned()),
            Err(_) => Err(format!("receiver accepted no chunk within {pause:?}")),
        };
    put(Chunk::Begin(SnapshotBegin {
        group: outgoing.group.0,
        from: outgoing.from.0,
        to: outgoing.to.0,
        vote: outgoing.vote.as_ref().map(wire::vote_out),
        last: snapshot.applied.position.map(|p| wire::id_out(&crate::types::log_id(p))),
        membership: snapshot.applied.membership.clone(),
    }))
    .await?;
    point!("raft.snapshot_begun");
    let mut whole = crc32fast::Hasher::new();
    let mut size_bytes = 0;
    while let Some(mut bytes) = snapshot.body.next().await.map_err(|fault| fault.to_string())? {
        while !bytes.is_empty() {
            let part = bytes.split_to(bytes.len().min(SNAPSHOT_CHUNK_BYTES));
            whole.update(&part);
            size_bytes += part.len() as u64;
            put(Chunk::Data(SnapshotData { crc: crc32fast::hash(&part), bytes: part })).await?;
            point!("raft.chunk_sent");
        }
    }
    put(Chunk::End(SnapshotEnd { size_bytes, crc: whole.finalize() })).await.map(|()| size_bytes)
}

/// How many bytes of a snapshot may be held in memory, and where a larger one goes.
pub(crate) type Room<'a> = (usize, Option<&'a Spool>);

/// A snapshot that arrived whole.
pub(crate) struct Received {
    pub(crate) begin: SnapshotBegin,
    pub(crate) snapshot: Snapshot,
}

/// The chunks of a received snapshot.
struct Collected {
    chunks: std::vec::IntoIter<Bytes>,
}

impl SnapshotBody for Collected {
    fn next(&mut self) -> BoxFuture<'_, Result<Option<Bytes>, MachineFault>> {
        Box::pin(std::future::ready(Ok(self.chunks.next())))
    }
}

fn damaged<T>(reason: impl Into<String>) -> Result<T, RaftError> {
    Err(refusal(RaftRefusal::Damaged, reason))
}

async fn next_chunk<S>(stream: &mut S, pause: Duration) -> Result<Chunk, RaftError>
where
    S: Stream<Item = Result<SnapshotChunk, Status>> + Unpin,
{
    match tokio::time::timeout(pause, stream.next()).await {
        Err(_) => damaged(format!("no chunk within {pause:?}")),
        Ok(None) => damaged("ended early"),
        Ok(Some(Err(status))) => damaged(status.to_string()),
        Ok(Some(Ok(SnapshotChunk { body: Some(chunk) }))) => Ok(chunk),
        Ok(Some(Ok(SnapshotChunk { body: None }))) => Err(refusal(RaftRefusal::Malformed, "empty chunk")),
    }
}

/// Receives the head of a snapshot, so that it can be refused before anything is held.
pub(crate) async fn receive_begin<S>(stream: &mut S, timings: &Timings) -> Result<SnapshotBegin, RaftError>
where
    S: Stream<Item = Result<SnapshotChunk, Status>> + Unpin,
{
    match next_chunk(stream, Duration::from_millis(timings.chunk_ms)).await? {
        Chunk::Begin(begin) => Ok(begin),
        Chunk::Data(_) | Chunk::End(_) => Err(refusal(RaftRefusal::Malformed, "snapshot has no header")),
    }
}

/// Receives the rest. At most `limit_bytes` are held in memory.
pub(crate) async fn receive_rest<S>(
    stream: &mut S,
    begin: SnapshotBegin,
    timings: &Timings,
    (limit_bytes, spool): Room<'_>,
) -> Result<Received, RaftError>
where
    S: Stream<Item = Result<SnapshotChunk, Status>> + Unpin,
{
    let pause = Duration::from_millis(timings.chunk_ms);
    let (mut chunks, mut spooled) = (Vec::new(), spool.map(|spool| spool.open(GroupId(begin.group))));
    let mut whole = crc32fast::Hasher::new();
    let (mut size, mut spooled_bytes) = (0, 0);
    let unstored = |error| refusal(RaftRefusal::Busy, format!("cannot store the snapshot: {error}"));
    loop {
        match next_chunk(stream, pause).await? {
            Chunk::Begin(_) => return Err(refusal(RaftRefusal::Malformed, "snapshot has two headers")),
            Chunk::Data(data) => {
                if data.bytes.len() > SNAPSHOT_CHUNK_BYTES {
                    return Err(refusal(RaftRefusal::Malformed, format!("chunk of {} bytes", data.bytes.len())));
                }
                if crc32fast::hash(&data.bytes) != data.crc {
                    return damaged(format!("chunk at byte {size} does not match its CRC"));
                }
                whole.update(&data.bytes);
                size += data.bytes.len();
                chunks.push(data.bytes);
                if size - spooled_bytes > limit_bytes {
                    let too_large = || refusal(RaftRefusal::Busy, format!("snapshot exceeds {limit_bytes} bytes"));
                    let file = spooled.as_mut().ok_or_else(too_large)?;
                    file.append(std::mem::take(&mut chunks)).await.map_err(unstored)?;
                    spooled_bytes = size;
                }
                point!("raft.chunk_received");
            }
            Chunk::End(end) => {
                if end.size_bytes != size as u64 || end.crc != whole.finalize() {
                    return damaged(format!("{size} bytes received, {} sent, or CRC differs", end.size_bytes));
                }
                break;
            }
        }
    }
    point!("raft.snapshot_received");
    record::to_membership(&begin.membership).map_err(|e| refusal(RaftRefusal::Malformed, e.to_string()))?;
    let Some(last) = &begin.last else { return Err(refusal(RaftRefusal::Malformed, "snapshot has no last entry")) };
    let last = wire::id_in(last)?;
    let applied = Applied { position: Some(crate::types::position(&last)), membership: begin.membership.clone() };
    let body: Box<dyn SnapshotBody> = match spooled {
        Some(mut file) if spooled_bytes > 0 => {
            file.append(chunks).await.map_err(unstored)?;
            Box::new(file)
        }
        _ => Box::new(Collected { chunks: chunks.into_iter() }),
    };
    Ok(Received { snapshot: Snapshot { applied, body }, begin })
}

/// What is asked of a peer.
pub(crate) struct Wanted {
    pub(crate) group: GroupId,
    pub(crate) from: ReplicaId,
    pub(crate) to: ReplicaId,
    /// An entry that the state must have in it.
    pub(crate) at_least: LogIndex,
    /// What else it must have: see [`crate::Machine::wants`].
    pub(crate) wants: Bytes,
}

/// Asks a peer for a snapshot of a group. [`LinkError::Refused`]: it stands still itself.
pub(crate) async fn fetch(
    (channel, folders): (Channel, Folders),
    wanted: Wanted,
    timings: &Timings,
    room: Room<'_>,
) -> Result<Snapshot, LinkError> {
    let Wanted { group, from, to, at_least, wants } = wanted;
    let chunk = Duration::from_millis(timings.chunk_ms);
    let mut client = RaftTransportClient::over(channel);
    let request = SnapshotRequest { group: group.0, from: from.0, to: to.0, wants };
    let mut stream = match tokio::time::timeout(chunk, client.fetch_snapshot(folders.on(request))).await {
        Ok(Ok(stream)) => stream.into_inner(),
        Ok(Err(status)) if status.code() == Code::Aborted => {
            return Err(LinkError::Refused(refusal(RaftRefusal::Stopped, status.message())));
        }
        Ok(Err(status)) if status.code() == Code::ResourceExhausted => {
            return Err(LinkError::Refused(refusal(RaftRefusal::Busy, status.message())));
        }
        Ok(Err(status)) => return Err(LinkError::Unreachable(status.to_string())),
        Err(_) => return Err(LinkError::Timeout(chunk)),
    };
    let begin = receive_begin(&mut stream, timings).await.map_err(|error| LinkError::Unreachable(error.reason))?;
    if begin.group != group.0 || begin.to != from.0 {
        return Err(LinkError::Unreachable("snapshot of another group, or for another replica".into()));
    }
    let at = LogIndex(begin.last.as_ref().map_or(0, |last| last.index));
    if at < at_least {
        return Err(LinkError::Behind { at, needed: at_least });
    }
    let received = receive_rest(&mut stream, begin, timings, room).await;
    Ok(received.map_err(|error| LinkError::Unreachable(error.reason))?.snapshot)
}

/// Answers [`fetch`]: the chunks, made in a task of their own while the peer takes them.
pub(crate) fn serve(
    outgoing: Outgoing,
    snapshot: Snapshot,
    turn: tokio::sync::OwnedSemaphorePermit,
) -> impl Stream<Item = Result<SnapshotChunk, Status>> + Send + 'static {
    let (out, chunks) = mpsc::channel(CHUNKS_AHEAD);
    let outgoing = Arc::new(outgoing);
    tokio::spawn(async move {
        let _turn = turn;
        if let Err(reason) = produce(&outgoing, snapshot, &out).await {
            tracing::warn!(group = %outgoing.group, to = %outgoing.to, %reason, "cannot send the requested snapshot");
        }
    });
    ReceiverStream::new(chunks).map(Ok)
}

#[cfg(test)]
mod tests {
    use super::*;
    use marchland_types::{Position, Term};

    fn snapshot(chunks: Vec<Vec<u8>>) -> Snapshot {
        let chunks: Vec<Bytes> = chunks.into_iter().map(Bytes::from).collect();
        Snapshot {
            applied: Applied {
                position: Some(Position { term: Term(1), index: LogIndex(9) }),
                membership: Bytes::new(),
            },
            body: Box::new(Collected { chunks: chunks.into_iter() }),
        }
    }

    async fn chunks_of(snapshot: Snapshot) -> Vec<Result<SnapshotChunk, Status>> {
        let (out, mut chunks) = mpsc::channel(1000);
        let outgoing = Outgoing {
            group: GroupId(1),
            from: ReplicaId(1),
            to: ReplicaId(2),
            vote: None,
            timings: Timings::default(),
        };
        produce(&outgoing, snapshot, &out).await.unwrap();
        drop(out);
        let mut all = Vec::new();
        while let Some(chunk) = chunks.recv().await {
            all.push(Ok(chunk));
        }
        all
    }

    async fn receive(chunks: Vec<Result<SnapshotChunk, Status>>, limit: usize) -> Result<Vec<u8>, RaftError> {
        receive_in(chunks, (limit, None)).await
    }

    async fn receive_in(chunks: Vec<Result<SnapshotChunk, Status>>, room: Room<'_>) -> Result<Vec<u8>, RaftError> {
        let mut stream = futures::stream::iter(chunks);
        let begin = receive_begin(&mut stream, &Timings::default()).await?;
        let mut received = receive_rest(&mut stream, begin, &Timings::default(), room).await?;
        let mut bytes = Vec::new();
        while let Some(chunk) = received.snapshot.body.next().await.unwrap() {
            bytes.extend_from_slice(&chunk);
        }
        Ok(bytes)
    }

    #[tokio::test]
    async fn a_snapshot_arrives_as_it_was_sent_in_chunks_of_the_allowed_size() {
        let big = vec![7u8; SNAPSHOT_CHUNK_BYTES * 2 + 5];
        let chunks = chunks_of(snapshot(vec![big.clone(), vec![1, 2, 3]])).await;
        assert_eq!(chunks.len(), 1 + 3 + 1 + 1);
        let bytes = receive(chunks, 1 << 30).await.unwrap();
        assert_eq!(bytes.len(), big.len() + 3);
        assert_eq!(&bytes[big.len()..], [1, 2, 3]);
    }

    #[tokio::test]
    async fn a_snapshot_above_the_memory_limit_passes_through_the_disk_and_leaves_no_file() {
        use marchland_storage::disk::{Disk, SimDisk};
        let (disk, dir) = (SimDisk::new(1), std::path::PathBuf::from("/data"));
        disk.create_dir_all(&dir).unwrap();
        let spool = |reserve_bytes| Spool::new(disk.clone(), dir.clone(), reserve_bytes, |job| job());
        let parts: Vec<Vec<u8>> = (0..=255).map(|part| vec![part; SNAPSHOT_CHUNK_BYTES / 100]).collect();
        let sent = async || chunks_of(snapshot(parts.clone())).await;

        for limit_bytes in [0, 1, SNAPSHOT_CHUNK_BYTES / 7] {
            assert!(receive_in(sent().await, (limit_bytes, Some(&spool(0)))).await.unwrap() == parts.concat());
        }
        let mut torn = sent().await;
        drop(torn.pop());
        assert_eq!(receive_in(torn, (1, Some(&spool(0)))).await.unwrap_err().code(), RaftRefusal::Damaged);
        assert_eq!(disk.list(&dir).unwrap(), [""; 0].map(std::path::PathBuf::from));

        let nearly_all = disk.free_bytes(&dir).unwrap() - SNAPSHOT_CHUNK_BYTES as u64;
        let refused = receive_in(sent().await, (1, Some(&spool(nearly_all)))).await.unwrap_err();
        assert!(refused.reason.starts_with("cannot store the snapshot: no storage space"), "{}", refused.reason);
    }

    #[tokio::test]
    async fn damage_loss_excess_and_disorder_are_refused() {
        let make = || async { chunks_of(snapshot(vec![vec![1; 100], vec![2; 100]])).await };

        let mut flipped = make().await;
        if let Some(Chunk::Data(data)) = &mut flipped[1].as_mut().unwrap().body {
            data.bytes = Bytes::from(vec![3; 100]);
        }
        assert_eq!(receive(flipped, 1 << 20).await.unwrap_err().code(), RaftRefusal::Damaged);

        let mut lost = make().await;
        drop(lost.remove(1));
        assert_eq!(receive(lost, 1 << 20).await.unwrap_err().code(), RaftRefusal::Damaged);

        let mut torn = make().await;
        drop(torn.pop());
        assert_eq!(receive(torn, 1 << 20).await.unwrap_err().code(), RaftRefusal::Damaged);

        assert_eq!(receive(make().await, 150).await.unwrap_err().code(), RaftRefusal::Busy);

        let mut headless = make().await;
        drop(headless.remove(0));
        assert_eq!(receive(headless, 1 << 20).await.unwrap_err().code(), RaftRefusal::Malformed);
    }
}
