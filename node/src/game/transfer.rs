//! Moves published files: from an operator or a peer to this node's disk, and from there to peers.
//!
//! A file is written only when it is whole and matches its digest.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use marchland_admin::files::{BadFiles, FILES_MAX_BYTES, digest};
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{FilePiece, RulesReply, RulesRequest};
use marchland_proto::codes::Code;
use marchland_proto::net::ClusterClient;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};
use tonic::transport::Channel;

use super::folder::Folder;

/// Between nodes. Larger pieces would delay the other calls on the connection.
const PIECE_BYTES: u64 = 512 * 1024;
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// Unfinished uploads, which are in memory.
const UPLOADS_MAX: usize = 4;
const UPLOAD_EXPIRES_AFTER: Duration = Duration::from_secs(30);
/// How long an uploaded file is kept although no version lists it.
const UNLISTED_FOR: Duration = Duration::from_mins(10);

/// Why a node does not have a version of its game.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotLoaded {
    /// Asking again does not help.
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Files(#[from] BadFiles),
    #[error("no reachable node has the file {0:016x}")]
    Missing(u64),
    #[error("it is busy with other rules")]
    Busy,
    #[error("it cannot store the files: {0}")]
    Disk(#[from] io::Error),
}

impl NotLoaded {
    pub(crate) fn is_final(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::Files(_))
    }
}

impl From<NotLoaded> for RulesReply {
    fn from(why: NotLoaded) -> Self {
        let code = if why.is_final() { Code::Refused } else { Code::Unavailable };
        Self { code: code as u32, reason: why.to_string(), ..Self::default() }
    }
}

type Job = Box<dyn FnOnce() + Send>;
pub(super) type ReadStored = dyn Fn(u64) -> BoxFuture<'static, Vec<u8>> + Send + Sync;

pub(super) struct Transfer {
    pub(super) folder: Arc<dyn Folder>,
    /// The files of a GDScript game's own server, by their digests.
    pub(super) own: BTreeMap<u64, Bytes>,
    /// Runs jobs in order, where they delay no tick and no sign-in.
    pub(super) background: Box<dyn Fn(Job) + Send + Sync>,
    pub(super) peers: Box<dyn Fn() -> Vec<Channel> + Send + Sync>,
    /// Reads this node's copy of the directory. An edge has none.
    pub(super) directory: OnceLock<Box<ReadStored>>,
    pub(super) uploads: Mutex<Uploads>,
}

#[derive(Default)]
pub(super) struct Uploads {
    partial: BTreeMap<u64, (Vec<u8>, Instant)>,
    unlisted: BTreeMap<u64, Instant>,
}

/// `None` unless the peer succeeds in time.
async fn ask(peer: Channel, what: What) -> Option<RulesReply> {
    let mut client = OperationsClient::over(peer);
    let reply = timeout(ANSWER_WITHIN, client.rules(RulesRequest { what: Some(what) })).await.ok()?.ok()?.into_inner();
    (reply.code == Code::Ok as u32).then_some(reply)
}

impl Transfer {
    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        job: impl FnOnce(&dyn Folder) -> T + Send + 'static,
    ) -> io::Result<T> {
        let (folder, (done, result)) = (self.folder.clone(), oneshot::channel());
        (self.background)(Box::new(move || drop(done.send(job(&*folder)))));
        result.await.map_err(|_| io::Error::other("its background job failed"))
    }

    fn uploads<T>(&self, change: impl FnOnce(&mut Uploads) -> T) -> T {
        let mut uploads = self.uploads.lock().unwrap_or_else(PoisonError::into_inner);
        uploads.partial.retain(|_, (_, at)| at.elapsed() < UPLOAD_EXPIRES_AFTER);
        uploads.unlisted.retain(|_, at| at.elapsed() < UNLISTED_FOR);
        change(&mut uploads)
    }

    /// The uploaded files that must be kept for a version that is yet to be loaded.
    pub(super) fn unlisted(&self, now_listed: &BTreeSet<u64>) -> BTreeSet<u64> {
        self.uploads(|uploads| {
            uploads.unlisted.retain(|file, _| !now_listed.contains(file));
            uploads.unlisted.keys().copied().collect()
        })
    }

    /// The replies of at most `count` peers, as they arrive.
    pub(super) fn ask_peers(
        &self,
        what: What,
        count: usize,
    ) -> impl futures::Stream<Item = (Channel, RulesReply)> + Unpin {
        let peers = (self.peers)().into_iter().take(count);
        let asked = peers.map(|peer| {
            let reply = ask(peer.clone(), what.clone());
            async move { Some((peer, reply.await?)) }
        });
        FuturesUnordered::from_iter(asked).filter_map(std::future::ready)
    }

    /// Takes a piece of an upload. Returns how many bytes of the file this node has.
    pub(super) async fn put(
        &self,
        FilePiece { digest: file, size_bytes, offset, bytes }: FilePiece,
    ) -> Result<u64, NotLoaded> {
        if size_bytes > FILES_MAX_BYTES {
            return Err(BadFiles::TooLarge(size_bytes).into());
        }
        let keep = || self.uploads(|uploads| uploads.unlisted.insert(file, Instant::now()));
        if bytes.is_empty() && self.blocking(move |folder| folder.read(file).is_some()).await? {
            keep();
            return Ok(size_bytes);
        }
        let mut taken = 0;
        let whole = self.uploads(|Uploads { partial, .. }| {
            if partial.len() >= UPLOADS_MAX && !partial.contains_key(&file) {
                return Err(NotLoaded::Busy);
            }
            let (mut so_far, _) = partial.remove(&file).unwrap_or_else(|| (Vec::new(), Instant::now()));
            if offset == so_far.len() as u64 {
                so_far.extend_from_slice(&bytes);
            }
            taken = so_far.len() as u64;
            if taken >= size_bytes {
                return Ok(Some(so_far));
            }
            partial.insert(file, (so_far, Instant::now()));
            Ok(None)
        })?;
        if let Some(whole) = whole {
            keep();
            let stored = self.store(file, whole.into()).await?;
            stored.ok_or_else(|| NotLoaded::Refused(format!("the upload does not match its digest {file:016x}")))?;
        }
        Ok(taken)
    }

    /// `None` if these are not the file's bytes.
    async fn store(&self, file: u64, bytes: Bytes) -> io::Result<Option<Bytes>> {
        self.blocking(move |folder| {
            (digest(&bytes) == file).then(|| folder.write(file, &bytes).map(|()| bytes)).transpose()
        })
        .await?
    }

    pub(super) async fn piece(&self, file: u64, offset: u64, limit: u64) -> Result<FilePiece, NotLoaded> {
        if let Some(own) = self.own.get(&file) {
            let size_bytes = own.len() as u64;
            let [from, to] = [offset, offset.saturating_add(limit)].map(|at| at.min(size_bytes) as usize);
            return Ok(FilePiece { digest: file, size_bytes, offset: from as u64, bytes: own.slice(from..to) });
        }
        self.blocking(move |folder| folder.piece(file, offset, limit)).await?.map_err(|_| NotLoaded::Missing(file))
    }

    pub(super) async fn piece_for_peer(&self, wanted: &FilePiece) -> Result<FilePiece, NotLoaded> {
        self.piece(wanted.digest, wanted.offset, PIECE_BYTES).await
    }

    /// Returns a file, which is then on this node's disk.
    pub(super) async fn fetch(&self, file: u64) -> Result<Bytes, NotLoaded> {
        if let Some(bytes) = self.blocking(move |folder| folder.read(file)).await? {
            return Ok(bytes);
        }
        let local = match (self.own.get(&file), self.directory.get()) {
            (Some(own), _) => own.clone(),
            (None, Some(read)) => read(file).await.into(),
            (None, None) => Bytes::new(),
        };
        if let Some(bytes) = self.store(file, local).await? {
            return Ok(bytes);
        }
        let from = |offset| What::Get(FilePiece { digest: file, offset, ..FilePiece::default() });
        // A piece beyond the end tells only the size, so all peers can be asked at once.
        let mut holders = self.ask_peers(from(u64::MAX), usize::MAX);
        while let Some((peer, reply)) = holders.next().await {
            let (size_bytes, mut bytes) = (reply.piece.unwrap_or_default().size_bytes.min(FILES_MAX_BYTES), Vec::new());
            while (bytes.len() as u64) < size_bytes {
                let piece = ask(peer.clone(), from(bytes.len() as u64)).await.and_then(|reply| reply.piece);
                let Some(piece) = piece.filter(|piece| !piece.bytes.is_empty()) else { break };
                bytes.extend_from_slice(&piece.bytes);
            }
            if let Some(bytes) = self.store(file, bytes.into()).await? {
                return Ok(bytes);
            }
        }
        Err(NotLoaded::Missing(file))
    }
}
