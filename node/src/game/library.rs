//! The versions of its game that a node has: the one in its build, and those that it builds from published files.
//!
//! The *current* version serves everything outside regions. It follows the directory. Each region runs the version
//! that its own log names, which may be an older one.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use marchland_admin::files::{by_digest, read_list};
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{FilePiece, RulesReply};
use marchland_proto::storage::{GameVersion, ListedFile, RulesIndex};
use marchland_region::{AnyRules, Executor, RulesLibrary};
use marchland_region_core::{Files, RulesId, Succession};
use marchland_router::{DirectoryView, Peers};
use marchland_storage::keyed::KeyedStore;
use marchland_types::{GroupId, point};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep};

use super::folder::{Folder, MemoryFolder, RulesFolder};
use super::loaded::Loaded;
use super::served::{AnyServed, NOT_PUBLISHABLE};
pub(crate) use super::transfer::NotLoaded;
use super::transfer::{ReadStored, Transfer};
use crate::members::Members;
use crate::seams::Seams;
use crate::settings::NodeSettings;

/// Versions on disk, apart from those that regions run. `replay` can cross that many publishes.
const KEPT: usize = 64;
/// Versions in memory, apart from those in use: enough for two publishes at once, and for the one before them.
const RECENT: usize = 3;
/// Thousands of regions may look for the same rules in vain.
const MISSING_FOR: Duration = Duration::from_secs(2);
const ASK_FOR_FIRST_EVERY: Duration = Duration::from_millis(100);
/// An edge without replicas asks this many nodes for their rules, this often.
const ASKED_BY_EDGE: (usize, Duration) = (3, Duration::from_secs(1));

type Build = dyn Fn(Files, u64) -> Result<Loaded, String> + Send + Sync;

pub(crate) struct Library {
    node: u32,
    /// The node that accepts a world's first rules, or 0 if this one joins a world.
    first_node: u32,
    is_blank: bool,
    built_in: Arc<Loaded>,
    current: watch::Sender<Arc<Loaded>>,
    build: Arc<Build>,
    transfer: Transfer,
    shelf: Mutex<Shelf>,
    /// Held while a version is loaded, or the index is written.
    loading: tokio::sync::Mutex<()>,
    /// The one load that runs for a request, which may have timed out.
    requested: Arc<Semaphore>,
}

#[derive(Default)]
struct Shelf {
    /// As it is on disk.
    index: RulesIndex,
    /// The directory's publications, whose files need not be in the folder.
    published: Vec<GameVersion>,
    recent: VecDeque<Arc<Loaded>>,
    /// What this build has made of each list of files. A region that runs the game keeps it alive.
    built: BTreeMap<u64, (RulesId, Weak<dyn Any + Send + Sync>)>,
    missing: BTreeMap<RulesId, Instant>,
}

fn id_of(version: GameVersion) -> RulesId {
    RulesId { rules_version: version.rules_version, content_hash: version.content_hash }
}

/// Adds the kinds of groups whose records these rules could fail to load.
pub(crate) fn with_needed_trials(reply: RulesReply, rules: &dyn Succession, changed_types: &[u32]) -> RulesReply {
    let trial = rules.trial(rules, changed_types);
    RulesReply {
        changes_characters: trial.changes_characters(),
        changes_services: !trial.changed_records().is_empty(),
        changed_types: changed_types.to_vec(),
        ..reply
    }
}

impl Library {
    /// It has only the build's rules until it is [opened](Self::open).
    pub(crate) fn new<S: Seams>(
        served: Arc<AnyServed<S>>,
        seams: &S,
        settings: &NodeSettings,
        (peers, members): (Peers<S::Transport>, Members),
    ) -> Self {
        let own = served.game.files();
        let (list, own) = if own.is_empty() { (0, BTreeMap::new()) } else { by_digest(&own) };
        let (built_in, executor) = (Arc::new(Loaded::new(served.clone(), list)), seams.executor());
        let peers = move || {
            let others = (&members.inside() | &members.heard()).into_iter().filter(|node| *node != members.own());
            others.filter_map(|node| Some(peers.channel(node, &members.reached_at(node)?))).collect()
        };
        Self {
            node: settings.node.0,
            first_node: if settings.joins { 0 } else { settings.members.keys().next().map_or(0, |node| node.0) },
            is_blank: served.game.is_blank(),
            current: watch::Sender::new(built_in.clone()),
            built_in,
            build: Arc::new(move |files, list| Ok(Loaded::new(Arc::new(served.with_files(files)?), list))),
            transfer: Transfer {
                folder: if settings.shard {
                    Arc::new(RulesFolder::new(seams.disk(), &settings.data))
                } else {
                    Arc::<MemoryFolder>::default()
                },
                own,
                // A job that is not taken drops its sender.
                background: Box::new(move |job| executor.submit_background(GroupId(0), job).unwrap_or_default()),
                peers: Box::new(peers),
                directory: OnceLock::new(),
                uploads: Mutex::default(),
            },
            shelf: Mutex::default(),
            loading: tokio::sync::Mutex::default(),
            requested: Arc::new(Semaphore::new(1)),
        }
    }

    fn shelf(&self) -> MutexGuard<'_, Shelf> {
        self.shelf.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_publishable(&self) -> bool {
        self.built_in.for_regions.is_some()
    }

    /// Whether the build has no rules of its own.
    pub(crate) fn is_blank(&self) -> bool {
        self.is_blank
    }

    pub(crate) fn has_rules(&self) -> bool {
        !self.is_blank || self.other_than_built_in().is_some()
    }

    pub(crate) fn current(&self) -> Arc<Loaded> {
        self.current.borrow().clone()
    }

    pub(crate) fn other_than_built_in(&self) -> Option<Arc<Loaded>> {
        Some(self.current()).filter(|current| !Arc::ptr_eq(current, &self.built_in))
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Arc<Loaded>> {
        self.current.subscribe()
    }

    fn in_memory(&self, is_wanted: impl Fn(&Loaded) -> bool) -> Option<Arc<Loaded>> {
        let (current, recent) = (self.current(), self.shelf().recent.clone());
        [current].into_iter().chain(recent.into_iter().rev()).chain([self.built_in.clone()]).find(|it| is_wanted(it))
    }

    /// The version with these rules, if it is in memory.
    pub(crate) fn with_rules(&self, rules_version: u64, content_hash: u64) -> Option<Arc<Loaded>> {
        self.in_memory(|loaded| loaded.rules.fit(rules_version, content_hash))
    }

    /// Loads the version that was current when the node stopped. This node's copy of the directory replaces whatever
    /// its folder has lost.
    pub(crate) async fn open<K: KeyedStore>(&self, directory: DirectoryView<K>) {
        let last = directory.publications().await.unwrap_or_default().pop().and_then(|last| last.version);
        let read: Box<ReadStored> = Box::new(move |file| {
            let directory = directory.clone();
            Box::pin(async move { directory.file(file).await.unwrap_or_default() })
        });
        self.transfer.directory.get_or_init(|| read);
        let index = self.transfer.blocking(|folder: &dyn Folder| folder.index()).await.unwrap_or_default();
        let current = index.current;
        self.shelf().index = index;
        for version in current.into_iter().chain(last) {
            match self.follow(version).await {
                Ok(()) => break,
                Err(error) => tracing::warn!(%error, "cannot load the published rules yet"),
            }
        }
    }

    /// Waits until a peer has rules, or an operator has given this node the world's first ones.
    pub(crate) async fn first_rules(&self) {
        let mut last_error = String::new();
        while !self.has_rules() {
            let error = self.follow_peers(usize::MAX).await.err().map(|error| error.to_string()).unwrap_or_default();
            if !error.is_empty() && error != last_error {
                tracing::warn!(error, "cannot load the rules of the other nodes");
            }
            last_error = error;
            sleep(ASK_FOR_FIRST_EVERY).await;
        }
    }

    /// Keeps an edge without replicas up to date. Runs until it is dropped.
    pub(crate) async fn follow_as_edge(self: Arc<Self>) {
        let (count, every) = ASKED_BY_EDGE;
        loop {
            if let Err(error) = self.follow_peers(count).await {
                tracing::warn!(%error, "cannot load the published rules, so clients do not get their walls");
                sleep(every * 30).await;
            }
            sleep(every).await;
        }
    }

    /// Takes the version that most peers have, because one that is cut off or was removed still has an old one.
    async fn follow_peers(&self, count: usize) -> Result<(), NotLoaded> {
        let replies: Vec<_> = self.transfer.ask_peers(What::Describe(true), count).collect().await;
        let versions = || replies.iter().filter_map(|(_, reply)| reply.version);
        let own = self.current().version;
        match versions().max_by_key(|version| (versions().filter(|other| other == version).count(), *version == own)) {
            Some(version) if version != own => self.follow(version).await,
            Some(_) | None => Ok(()),
        }
    }

    /// Takes the directory's publications, oldest first.
    pub(crate) async fn follow_directory(&self, published: Vec<GameVersion>) -> Result<(), NotLoaded> {
        let Some(last) = published.last().copied() else { return Ok(()) };
        self.shelf().published = published;
        self.follow(last).await
    }

    /// Makes a published version the current one. A build that makes other rules of its files needs an upgrade.
    async fn follow(&self, version: GameVersion) -> Result<(), NotLoaded> {
        let next = match self.load(version.files).await {
            Ok(loaded) if loaded.has_rules_of(version) || self.is_blank => loaded,
            Err(error) if !error.is_final() || self.is_blank => return Err(error),
            Ok(_) | Err(_) => self.built_in.clone(),
        };
        let _loading = self.loading.lock().await;
        let index = RulesIndex { current: Some(version), ..self.shelf().index.clone() };
        if index != self.shelf().index {
            self.set_index(index).await?;
        }
        if !Arc::ptr_eq(&self.current(), &next) {
            tracing::info!(rules = %id_of(next.version), "running published rules");
            self.current.send_replace(next);
        }
        Ok(())
    }

    async fn set_index(&self, index: RulesIndex) -> Result<(), NotLoaded> {
        let written = index.clone();
        self.transfer.blocking(move |folder| folder.set_index(&written)).await??;
        point!("rules.index_written");
        self.shelf().index = index;
        Ok(())
    }

    /// The entries of a list, and one for the list itself.
    pub(crate) async fn list(&self, list: u64) -> Result<Vec<ListedFile>, NotLoaded> {
        let bytes = self.transfer.fetch(list).await?;
        let own = ListedFile { path: String::new(), digest: list, size_bytes: bytes.len() as u64 };
        Ok(read_list(&bytes)?.into_iter().chain([own]).collect())
    }

    pub(crate) async fn piece(&self, file: u64, offset: u64, limit: u64) -> Result<FilePiece, NotLoaded> {
        self.transfer.piece(file, offset, limit).await
    }

    /// Returns a list's files, which are then all on disk, and their digests.
    async fn fetch_all(&self, list: u64) -> Result<(Files, BTreeSet<u64>), NotLoaded> {
        let (mut files, mut digests) = (Files::new(), BTreeSet::from([list]));
        for ListedFile { path, digest, size_bytes } in read_list(&self.transfer.fetch(list).await?)? {
            let bytes = self.transfer.fetch(digest).await?;
            if bytes.len() as u64 != size_bytes {
                return Err(NotLoaded::Refused(format!("the list has the wrong size for {path:?}")));
            }
            digests.insert(digest);
            files.insert(path, bytes);
        }
        Ok((files, digests))
    }

    /// The files of these rules. There are none if the rules are compiled into a server.
    pub(crate) async fn files_of(&self, rules: RulesId) -> Result<Files, NotLoaded> {
        if let Some(loaded) = self.with_rules(rules.rules_version, rules.content_hash) {
            return Ok(loaded.files.clone());
        }
        let kept = self.shelf().index.kept.iter().copied().rfind(|kept| id_of(*kept) == rules && kept.files != 0);
        match kept {
            Some(version) => Ok(self.fetch_all(version.files).await?.0),
            None => Ok(Files::new()),
        }
    }

    /// In memory, and on disk.
    fn ready(&self, list: u64) -> Option<Arc<Loaded>> {
        let is_kept = list == 0 || self.shelf().index.kept.iter().any(|kept| kept.files == list);
        if is_kept { self.in_memory(|loaded| loaded.version.files == list) } else { None }
    }

    /// Stores and builds the version with this list of files. 0 stands for a Rust game's own content.
    async fn load(&self, list: u64) -> Result<Arc<Loaded>, NotLoaded> {
        if list == 0 && (self.is_blank || self.built_in.version.files != 0) {
            return Err(NotLoaded::Refused("those rules were compiled into another server".into()));
        }
        if let Some(loaded) = self.ready(list) {
            return Ok(loaded);
        }
        let _loading = self.loading.lock().await;
        if let Some(loaded) = self.ready(list) {
            return Ok(loaded);
        }
        let (files, digests) = self.fetch_all(list).await?;
        point!("rules.files_stored");
        let loaded = match self.in_memory(|loaded| loaded.version.files == list) {
            Some(loaded) => loaded,
            None => {
                let build = self.build.clone();
                let built = self.transfer.blocking(move |_| catch_unwind(AssertUnwindSafe(|| build(files, list))));
                let built = built.await?.unwrap_or_else(|_| Err("the game's set-up panicked".into()));
                Arc::new(built.map_err(NotLoaded::Refused)?)
            }
        };
        self.keep(&loaded, &digests).await?;
        Ok(loaded)
    }

    /// Adds a version to the index, and deletes the oldest ones that nothing uses.
    async fn keep(&self, loaded: &Arc<Loaded>, digests: &BTreeSet<u64>) -> Result<(), NotLoaded> {
        let (mut index, own) = (self.shelf().index.clone(), self.built_in.version);
        // The logs so far name the build's rules, which a later server does not have.
        if (index.kept.is_empty() || index.current.is_none()) && own.files != 0 && !index.kept.contains(&own) {
            self.fetch_all(own.files).await?;
            index.kept.push(own);
        }
        index.kept.retain(|kept| kept.files != loaded.version.files);
        index.kept.push(loaded.version);
        {
            let Shelf { recent, built, missing, .. } = &mut *self.shelf();
            built.extend(
                loaded
                    .for_regions
                    .iter()
                    .map(|game| (loaded.version.files, (id_of(loaded.version), Arc::downgrade(game)))),
            );
            recent.push_back(loaded.clone());
            recent.drain(..recent.len().saturating_sub(RECENT));
            missing.clear();
            let old = Vec::from_iter(index.kept.drain(..index.kept.len().saturating_sub(KEPT)));
            let is_used = |old: &GameVersion| built.get(&old.files).is_some_and(|(_, game)| game.strong_count() > 0);
            index.kept.splice(..0, old.into_iter().filter(|old| is_used(old) || *old == own));
            built.retain(|list, _| index.kept.iter().any(|kept| kept.files == *list));
        }
        self.set_index(index.clone()).await?;
        let unlisted = self.transfer.unlisted(digests);
        if let Err(error) = self.transfer.blocking(move |folder| folder.retain(&index, unlisted)).await? {
            tracing::warn!(%error, "cannot delete the files of old rules");
        }
        Ok(())
    }

    /// Like [`Self::load`], but it goes on if the caller gives up. If the version names its rules, they must come out.
    pub(crate) async fn load_for_request(self: &Arc<Self>, version: GameVersion) -> Result<Arc<Loaded>, NotLoaded> {
        let ready = if version.files == 0 { None } else { self.ready(version.files) };
        let loaded = match ready {
            Some(loaded) => loaded,
            None => {
                let permit = self.requested.clone().try_acquire_owned().map_err(|_| NotLoaded::Busy)?;
                let library = self.clone();
                let loading = tokio::spawn(async move { (library.load(version.files).await, permit).0 });
                loading.await.map_err(|_| NotLoaded::Busy)??
            }
        };
        if id_of(version) != RulesId::default() && !loaded.has_rules_of(version) {
            return Err(NotLoaded::Refused(format!(
                "its server makes {} of these files, not {}: all nodes need the same server, and rules from before a \
                 change of its code cannot come back",
                id_of(loaded.version),
                id_of(version)
            )));
        }
        Ok(loaded)
    }

    /// Whether the build has these rules, but the world had them from other files. Release 0.2.0 may have compiled
    /// those, and their scripts then give other results.
    fn is_replaced_build(&self, rules: RulesId) -> bool {
        let own = self.built_in.version;
        let published = self.shelf().published.iter().copied().rfind(|version| id_of(*version) == rules);
        id_of(own) == rules && published.is_some_and(|version| ![0, own.files].contains(&version.files))
    }

    async fn search(&self, rules: RulesId) -> Option<AnyRules> {
        let is_wanted = |version: &GameVersion| id_of(*version) == rules && version.files != 0;
        let mut found = {
            let Shelf { index, published, .. } = &*self.shelf();
            published.iter().chain(&index.kept).copied().rfind(is_wanted)
        };
        if found.is_none() {
            let mut replies = self.transfer.ask_peers(What::Describe(true), usize::MAX);
            while found.is_none() {
                found = replies.next().await?.1.known.into_iter().rfind(is_wanted);
            }
        }
        let version = found?;
        if self.shelf().built.get(&version.files).is_some_and(|(made, _)| *made != rules) {
            return None;
        }
        let loaded =
            self.load(version.files).await.inspect_err(|error| tracing::warn!(%rules, %error, "cannot load rules"));
        loaded.ok().filter(|loaded| loaded.has_rules_of(version))?.for_regions.clone()
    }

    fn describe(&self, loaded: Option<&Loaded>) -> RulesReply {
        let built_in = (!self.is_blank).then_some(self.built_in.version);
        RulesReply {
            version: loaded.map(|loaded| loaded.version),
            service_groups: loaded.map_or(0, |loaded| loaded.service_setup().groups),
            known: built_in.into_iter().chain(self.shelf().index.kept.iter().copied()).collect(),
            built_in,
            node: self.node,
            first_node: self.first_node,
            ..RulesReply::default()
        }
    }

    /// The caller has checked who may ask for what. Only operators need schemas.
    pub(crate) async fn answer(self: &Arc<Self>, what: What, with_schema: bool) -> Result<RulesReply, NotLoaded> {
        if !self.is_publishable() {
            return Err(NotLoaded::Refused(NOT_PUBLISHABLE.into()));
        }
        let with = |piece| RulesReply { piece: Some(piece), ..RulesReply::default() };
        let loaded = match what {
            What::Get(wanted) => return self.transfer.piece_for_peer(&wanted).await.map(with),
            What::Put(piece) => {
                return Ok(with(FilePiece { offset: self.transfer.put(piece).await?, ..FilePiece::default() }));
            }
            What::Describe(_) => self.has_rules().then(|| self.current()),
            What::Load(version) => Some(self.load_for_request(version).await?),
            What::Begin(version) => Some(self.begin(version).await?),
            What::TryStored(_) => return Err(NotLoaded::Refused("only a node's admin service has its groups".into())),
        };
        let mut reply = self.describe(loaded.as_deref());
        if with_schema
            && let Some(loaded) = &loaded
            && let Some(succession) = loaded.succession()
        {
            reply.schema.clone_from(&loaded.schema);
            reply.past = succession.past();
            reply = with_needed_trials(reply, succession, &[]);
        }
        Ok(reply)
    }

    /// Runs the game's code away from the threads that serve players.
    pub(crate) async fn in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, NotLoaded> {
        Ok(self.transfer.blocking(move |_| work()).await?)
    }

    async fn begin(self: &Arc<Self>, version: GameVersion) -> Result<Arc<Loaded>, NotLoaded> {
        self.load_for_request(version).await?;
        let _permit = self.requested.try_acquire().map_err(|_| NotLoaded::Busy)?;
        if self.node == self.first_node && !self.has_rules() {
            self.follow(version).await?;
        }
        let current = Some(self.current()).filter(|current| current.version == version);
        current.ok_or_else(|| NotLoaded::Refused("the world has started with other rules: publish again".into()))
    }
}

impl RulesLibrary for Library {
    fn current(&self) -> (RulesId, Option<AnyRules>) {
        let current = Self::current(self);
        (id_of(current.version), current.for_regions.clone())
    }

    fn has_published(&self) -> bool {
        let published = self.shelf().index.current;
        published.is_some_and(|version| Self::current(self).has_rules_of(version))
    }

    fn loaded(&self, rules: RulesId) -> Option<AnyRules> {
        let in_use =
            || self.shelf().built.values().filter(|(made, _)| *made == rules).find_map(|(_, game)| game.upgrade());
        self.with_rules(rules.rules_version, rules.content_hash).and_then(|it| it.for_regions.clone()).or_else(in_use)
    }

    fn find(&self, rules: RulesId) -> BoxFuture<'_, Option<AnyRules>> {
        Box::pin(async move {
            if !self.is_replaced_build(rules)
                && let Some(game) = self.loaded(rules)
            {
                return Some(game);
            }
            if self.shelf().missing.get(&rules).is_some_and(|since| since.elapsed() < MISSING_FOR) {
                return None;
            }
            let found = self.search(rules).await;
            if found.is_none() {
                self.shelf().missing.insert(rules, Instant::now());
            }
            found
        })
    }
}
