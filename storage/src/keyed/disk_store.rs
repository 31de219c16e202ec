//! [`DiskKeyedNode`]: the keyed store of a node on two threads of its own, behind a [`Cache`].
//!
//! One thread runs the engine. The other syncs the disk, once for all waiting callers, so reads and writes continue
//! meanwhile. The first thread's remaining work ([`Map::commit`](super::map::Map::commit)) is short. Both threads wait
//! out transient system errors, and callers wait with them. redb is reopened after a fault. After a persistent fault
//! the store stops and the node must restart. If the content was damaged, the next start sets the store aside.

mod rewriting;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

use bytes::Bytes;
use marchland_types::{GroupId, point};
use tokio::sync::{mpsc, oneshot};

use super::cache::Cache;
use super::engine::Engine;
use super::layout::Space;
use super::map::{DAMAGED, Durable};
use super::open::{KeyedOptions, Mark, OpenStore, open};
use super::spill::Scratches;
use super::{Batch, FoundKeys, KeyedError, KeyedNode, KeyedSnapshot, KeyedStore, Pairs, SnapshotNext};
use crate::patience::Patience;
use crate::shortage::Shortage;

/// Requests that may wait for the thread. Callers wait for room, so this bounds memory and nothing else.
const REQUESTS_MAX: usize = 256;
/// Pairs are installed in batches of about this size.
const INSTALL_BYTES: usize = 256 * 1024;

type Reply<T> = oneshot::Sender<Result<T, KeyedError>>;

type Request = Box<dyn FnOnce(&mut Worker, &Health, &Path) + Send>;

/// A request that runs `work` on the engine's thread, and the receiver of its result.
fn request<T: Send + 'static>(
    work: impl FnOnce(&mut Worker) -> Result<T, KeyedError> + Send + 'static,
) -> (Request, oneshot::Receiver<Result<T, KeyedError>>) {
    let (reply, answer) = oneshot::channel();
    // The caller may have stopped waiting.
    (Box::new(|worker, health, dir| drop(reply.send(health.guard(dir, || work(worker))))), answer)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The state of the engine's thread. It never holds the cache's lock while the engine works.
struct Worker {
    engine: Engine,
    cache: Arc<Mutex<Cache>>,
    scratches: Scratches,
    durable: SharedDurable,
}

/// Both threads use it, because a rewrite replaces it. `None` from then until the new files are open.
type SharedDurable = Arc<Mutex<Option<Box<dyn Durable>>>>;

impl Worker {
    fn get(&mut self, group: GroupId, key: Bytes) -> Result<Option<Bytes>, KeyedError> {
        if let Some(value) = lock(&self.cache).get(group, &key) {
            return Ok(value);
        }
        let value = self.engine.get(group, &key)?;
        lock(&self.cache).keep(group, key, value.clone());
        Ok(value)
    }

    /// The engine, once it has a group's buffered writes.
    fn flush(&mut self, group: GroupId) -> Result<&mut Engine, KeyedError> {
        let mut batch = lock(&self.cache).take_writes(group);
        if !batch.writes.is_empty() {
            // redb fills its pages only if keys ascend.
            batch.writes.sort_unstable();
            self.engine.apply(group, &batch)?;
        }
        Ok(&mut self.engine)
    }

    fn flush_all(&mut self) -> Result<(), KeyedError> {
        for group in self.scratches.take_unused() {
            lock(&self.cache).forget(group);
            self.engine.clear(Space::temporary(group))?;
        }
        let groups = lock(&self.cache).written_groups();
        groups.into_iter().try_for_each(|group| self.flush(group).map(drop))
    }
}

/// The first fault; everything after it fails with it.
#[derive(Clone, Default)]
struct Health(Arc<Mutex<Option<String>>>);

impl Health {
    fn check(&self) -> Result<(), KeyedError> {
        match &*self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(reason) => Err(KeyedError::Fault(reason.clone())),
            None => Ok(()),
        }
    }

    /// Runs an operation of the engine unless it failed before; remembers a fault.
    fn guard<T>(&self, dir: &Path, operation: impl FnOnce() -> Result<T, KeyedError>) -> Result<T, KeyedError> {
        self.check()?;
        let result = catch_unwind(AssertUnwindSafe(operation)).unwrap_or_else(|_| {
            Mark::Suspect.leave(dir);
            Err(KeyedError::Fault("the engine panicked".to_owned()))
        });
        if let Err(KeyedError::Fault(reason)) = &result {
            tracing::error!(dir = %dir.display(), reason, "keyed store failed; the node must restart");
            if reason.starts_with(DAMAGED) {
                Mark::Damaged.leave(dir);
            }
            self.0.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(reason.clone());
        }
        result
    }
}

/// The keyed store of a node. Its threads end when the last clone and the last namespace are dropped.
#[derive(Clone)]
pub struct DiskKeyedNode {
    dir: Arc<Path>,
    options: KeyedOptions,
    requests: mpsc::Sender<Request>,
    persists: mpsc::Sender<Reply<()>>,
    used: Arc<Used>,
    cache: Arc<Mutex<Cache>>,
    health: Health,
    trips: Arc<AtomicU64>,
    scratches: Scratches,
}

/// While the store is in use, its threads wait for the disk.
struct Used(Patience);

impl Drop for Used {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// The threads of a [`DiskKeyedNode`].
#[derive(Debug)]
pub struct KeyedThreads(Vec<JoinHandle<()>>);

impl KeyedThreads {
    /// Waits until the store is closed and can be opened again. Every clone and namespace must be dropped first.
    pub fn join(self) {
        for thread in self.0 {
            if thread.join().is_err() {
                tracing::error!("a thread of the keyed store panicked");
            }
        }
    }
}

/// An opened [`DiskKeyedNode`].
pub struct Opened {
    /// The store.
    pub node: DiskKeyedNode,
    /// Its threads, for a caller that waits until it is closed. May be dropped.
    pub threads: KeyedThreads,
    /// Where a store that could not be opened was put: every keyed group of the node must be rebuilt from a peer.
    pub set_aside: Option<PathBuf>,
}

impl DiskKeyedNode {
    /// Opens the store in `dir`, created if absent. Blocks while it recovers.
    pub fn open(dir: &Path, options: KeyedOptions) -> Result<Opened, KeyedError> {
        let patience = Patience::default();
        let cache = Arc::new(Mutex::new(Cache::new((options.cache_bytes / 4) as usize)));
        let OpenStore { engine, durable, options, set_aside } = open(dir, options, &patience)?;
        let durable = Arc::new(Mutex::new(Some(durable)));
        let (requests, request_queue) = mpsc::channel(REQUESTS_MAX);
        let (persists, persist_queue) = mpsc::channel(REQUESTS_MAX);
        let health = Health::default();
        let start = |name: &str, run: Box<dyn FnOnce() + Send>| {
            let started = std::thread::Builder::new().name(name.to_owned()).spawn(run);
            started.map_err(|error| KeyedError::Fault(format!("cannot start a thread: {error}")))
        };
        let (at, of_engine) = (dir.to_owned(), health.clone());
        let scratches = Scratches::default();
        let worker = Worker { scratches: scratches.clone(), engine, cache: cache.clone(), durable: durable.clone() };
        let engine_thread = start("keyed", Box::new(move || serve(worker, request_queue, &of_engine, &at)))?;
        let (at, commits, of_sync) = (dir.to_owned(), requests.clone(), health.clone());
        let sync_thread =
            start("keyed-sync", Box::new(move || persist(durable, persist_queue, &commits, &of_sync, &at)))?;
        let threads = KeyedThreads(vec![engine_thread, sync_thread]);
        let node = Self {
            dir: dir.into(),
            options,
            requests,
            persists,
            used: Arc::new(Used(patience)),
            cache,
            health,
            scratches,
            trips: Arc::default(),
        };
        Ok(Opened { node, threads, set_aside })
    }

    /// How many requests the engine's thread has been sent.
    #[must_use]
    pub fn trips(&self) -> u64 {
        self.trips.load(Ordering::Relaxed)
    }

    async fn ask<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Worker) -> Result<T, KeyedError> + Send + 'static,
    ) -> Result<T, KeyedError> {
        let (request, answer) = request(work);
        self.trips.fetch_add(1, Ordering::Relaxed);
        self.requests.send(request).await.map_err(|_| KeyedError::Closed)?;
        answer.await.map_err(|_| KeyedError::Closed)?
    }

    async fn persist(&self) -> Result<(), KeyedError> {
        self.ask(Worker::flush_all).await?;
        let (reply, answer) = oneshot::channel();
        self.persists.send(reply).await.map_err(|_| KeyedError::Closed)?;
        answer.await.map_err(|_| KeyedError::Closed)?
    }

    /// Switches to a filled generation and removes the one before.
    async fn switch(&self, space: Space) -> Result<(), KeyedError> {
        self.persist().await?;
        point!("keyed.filled");
        let switch = move |worker: &mut Worker| {
            lock(&worker.cache).forget(space.group);
            worker.engine.switch(space)
        };
        let old = self.ask(switch).await?;
        self.persist().await?;
        point!("keyed.switched");
        self.ask(move |worker| worker.engine.clear(old)).await
    }
}

/// The thread of the engine.
fn serve(mut worker: Worker, mut requests: mpsc::Receiver<Request>, health: &Health, dir: &Path) {
    while let Some(request) = requests.blocking_recv() {
        request(&mut worker, health, dir);
    }
    // A clean shutdown should lose nothing. The guard logs a fault.
    let _ = health.guard(dir, || worker.flush_all().and_then(|()| worker.engine.commit()));
}

/// The thread that waits for the disk.
fn persist(
    durable: SharedDurable,
    mut requests: mpsc::Receiver<Reply<()>>,
    commits: &mpsc::Sender<Request>,
    health: &Health,
    dir: &Path,
) {
    while let Some(first) = requests.blocking_recv() {
        let mut waiting = vec![first];
        while let Ok(next) = requests.try_recv() {
            waiting.push(next);
        }
        let sync = || lock(&durable).as_mut().ok_or(KeyedError::Closed)?.sync();
        let result = health.guard(dir, sync).and_then(|()| {
            let (commit, answer) = request(|worker| worker.engine.commit());
            commits.blocking_send(commit).map_err(|_| KeyedError::Closed)?;
            answer.blocking_recv().map_err(|_| KeyedError::Closed)?
        });
        point!("keyed.persisted");
        for reply in waiting {
            let _ = reply.send(result.clone());
        }
    }
}

impl KeyedNode for DiskKeyedNode {
    type Store = DiskKeyed;

    fn namespace(&self, group: GroupId) -> DiskKeyed {
        DiskKeyed { node: self.clone(), group, _scratch: None }
    }

    fn shortage(&self) -> Shortage {
        self.used.0.shortage.clone()
    }

    async fn groups(&self) -> Result<Vec<GroupId>, KeyedError> {
        self.ask(|worker| worker.flush_all().and_then(|()| worker.engine.groups())).await
    }

    async fn remove(&self, group: GroupId) -> Result<(), KeyedError> {
        let space = self.ask(move |worker| worker.engine.begin_install(group)).await?;
        self.switch(space).await?;
        self.persist().await
    }

    async fn rewrite(&self, reserve_bytes: u64) -> Result<(), KeyedError> {
        rewriting::run(self, reserve_bytes).await
    }
}

/// One namespace of a [`DiskKeyedNode`].
#[derive(Clone)]
pub struct DiskKeyed {
    node: DiskKeyedNode,
    group: GroupId,
    _scratch: Option<Arc<GroupId>>,
}

impl KeyedStore for DiskKeyed {
    /// About 6,000 keys, which the engine stores in tens of milliseconds.
    const SPILL_BYTES: usize = 1024 * 1024;

    fn scratch(&self) -> Self {
        let group = self.node.scratches.create();
        Self { node: self.node.clone(), group: *group, _scratch: Some(group) }
    }

    async fn get(&self, key: &[u8]) -> Result<Option<Bytes>, KeyedError> {
        if let Some(value) = self.cached(key) {
            return Ok(value);
        }
        Ok(self.get_many(&[Bytes::copy_from_slice(key)]).await?.pop().flatten())
    }

    fn cached(&self, key: &[u8]) -> Option<Option<Bytes>> {
        self.node.health.check().ok()?;
        lock(&self.node.cache).get(self.group, key)
    }

    async fn get_many(&self, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, KeyedError> {
        if let Some(values) = keys.iter().map(|key| self.cached(key)).collect() {
            return Ok(values);
        }
        let (group, keys) = (self.group, keys.to_vec());
        self.node.ask(move |worker| keys.into_iter().map(|key| worker.get(group, key)).collect()).await
    }

    async fn find_keys(
        &self,
        (from, to): (&[u8], &[u8]),
        limit: usize,
        matches: fn(&[u8]) -> bool,
    ) -> Result<FoundKeys, KeyedError> {
        let (group, from, to) = (self.group, from.to_vec(), to.to_vec());
        let find = move |pairs| FoundKeys::among(pairs, matches);
        self.node.ask(move |worker| worker.flush(group)?.range(group, &from, &to, limit).map(find)).await
    }

    async fn range(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Pairs, KeyedError> {
        let (group, from, to) = (self.group, from.to_vec(), to.to_vec());
        self.node.ask(move |worker| worker.flush(group)?.range(group, &from, &to, limit)).await
    }

    async fn apply(&self, batch: Batch) -> Result<(), KeyedError> {
        self.node.health.check()?;
        batch.check()?;
        if lock(&self.node.cache).is_full() {
            self.node.ask(Worker::flush_all).await?;
        }
        lock(&self.node.cache).write(self.group, batch);
        Ok(())
    }

    async fn persist(&self) -> Result<(), KeyedError> {
        self.node.persist().await
    }

    async fn snapshot(&self) -> Result<Box<dyn KeyedSnapshot>, KeyedError> {
        let group = self.group;
        let token = self.node.ask(move |worker| worker.flush(group)?.snapshot(group)).await?;
        Ok(Box::new(DiskSnapshot { node: self.node.clone(), group: self.group, token }))
    }

    async fn install(&self, mut source: Box<dyn KeyedSnapshot>) -> Result<(), KeyedError> {
        let group = self.group;
        let space = self.node.ask(move |worker| worker.engine.begin_install(group)).await?;
        loop {
            let pairs = source.next(INSTALL_BYTES).await?;
            if pairs.is_empty() {
                break;
            }
            self.node.ask(move |worker| worker.engine.fill(space, pairs)).await?;
        }
        self.node.switch(space).await
    }
}

struct DiskSnapshot {
    node: DiskKeyedNode,
    group: GroupId,
    token: Arc<()>,
}

impl KeyedSnapshot for DiskSnapshot {
    fn next(&mut self, max_bytes: usize) -> SnapshotNext<'_> {
        let (group, token) = (self.group, self.token.clone());
        Box::pin(self.node.ask(move |worker| worker.engine.snapshot_next(group, &token, max_bytes)))
    }
}
