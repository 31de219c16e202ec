//! Makes the open replicas match the wanted ones. Nothing else opens or closes a replica, and a raft message never
//! does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt};
use marchland_types::GroupId;
use tokio::task::JoinSet;

use super::registry::{Hosted, Replicas};
use crate::error::NodeError;

/// A kind of group.
#[tonic::async_trait]
pub(super) trait Kind: Send + Sync + 'static {
    /// The groups of this kind that belong on this node.
    async fn wanted(&self) -> Result<Vec<GroupId>, NodeError>;

    /// Restores a replica and starts its raft group. `None` if it needs a peer's state, and no peer has given one.
    async fn open(&self, group: GroupId) -> Result<Option<Opened>, NodeError>;

    /// Sorts the groups that are about to be opened, and returns how many to open at a time.
    fn schedule(&self, _groups: &mut Vec<GroupId>) -> usize {
        1
    }
}

/// Connects a replica to the node's services, and spawns the tasks that last as long as it is open.
type Serve = Box<dyn FnOnce(&mut JoinSet<()>) + Send>;

/// A replica whose raft group runs, but which is not served yet.
pub(super) struct Opened {
    hosted: Arc<dyn Hosted>,
    serve: Serve,
}

impl Opened {
    /// `serve` is called once the groups that are opened together with this one are open too, so that none of them
    /// takes processor time from the others' restore.
    pub(super) fn new(hosted: impl Hosted + 'static, serve: impl FnOnce(&mut JoinSet<()>) + Send + 'static) -> Self {
        Self { hosted: Arc::new(hosted), serve: Box::new(serve) }
    }
}

/// Whether every wanted replica is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reconciled {
    Wholly,
    Partly,
}

/// The tasks of each open replica of one kind.
type Running = BTreeMap<GroupId, JoinSet<()>>;

/// Owns the replicas' tasks: dropping it aborts them.
pub(super) struct Reconciler {
    kinds: Vec<(Box<dyn Kind>, Running)>,
    replicas: Replicas,
}

impl Reconciler {
    pub(super) fn new(replicas: Replicas) -> Self {
        Self { kinds: Vec::new(), replicas }
    }

    /// Adds a kind. Kinds are reconciled in the order in which they were added.
    pub(super) fn with(mut self, kind: impl Kind) -> Self {
        self.kinds.push((Box::new(kind), Running::new()));
        self
    }

    /// Closes the replicas that are no longer wanted, and opens the missing ones.
    pub(super) async fn reconcile(&mut self) -> Result<Reconciled, NodeError> {
        let mut reconciled = Reconciled::Wholly;
        for (kind, running) in &mut self.kinds {
            let mut wanted = kind.wanted().await?;
            let kept: BTreeSet<_> = wanted.iter().copied().collect();
            for (group, mut tasks) in running.extract_if(.., |group, _| !kept.contains(group)).collect::<Vec<_>>() {
                let hosted = self.replicas.remove(group);
                // First the tasks, because a region's keeper may be about to open the raft group again.
                tasks.shutdown().await;
                if let Some(hosted) = hosted {
                    hosted.close().await;
                }
            }
            wanted.retain(|group| !running.contains_key(group));
            let at_once = kind.schedule(&mut wanted);
            let opening: Vec<_> = wanted.iter().map(|group| kind.open(*group)).collect();
            let opened: Vec<_> = futures::stream::iter(opening).buffered(at_once).try_collect().await?;
            for (group, opened) in wanted.into_iter().zip(opened) {
                let Some(Opened { hosted, serve }) = opened else {
                    reconciled = Reconciled::Partly;
                    continue;
                };
                crate::metrics::begin_groups(&[group]);
                self.replicas.insert(group, hosted);
                serve(running.entry(group).or_default());
            }
        }
        Ok(reconciled)
    }

    /// Waits for all tasks. They end when the node stops and its raft groups shut down.
    pub(super) async fn finish(self) {
        for mut tasks in self.kinds.into_iter().flat_map(|(_, running)| running.into_values()) {
            while tasks.join_next().await.is_some() {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures::FutureExt;
    use marchland_router::Audited;

    use super::*;

    /// A kind, and each of its replicas, that logs what happens to it.
    #[derive(Clone, Default)]
    struct Fake {
        group: u64,
        wanted: Arc<Mutex<Vec<u64>>>,
        log: Arc<Mutex<Vec<String>>>,
    }

    impl Fake {
        fn note(&self, what: &str) {
            self.log.lock().unwrap().push(format!("{what} {}", self.group));
        }

        async fn want(&self, reconciler: &mut Reconciler, groups: &[u64]) -> String {
            *self.wanted.lock().unwrap() = groups.to_vec();
            let failure = reconciler.reconcile().await.err().map(|error| error.to_string());
            self.log.lock().unwrap().drain(..).chain(failure).collect::<Vec<_>>().join(", ")
        }
    }

    struct Task(Fake);

    impl Drop for Task {
        fn drop(&mut self) {
            self.0.note("stop");
        }
    }

    #[tonic::async_trait]
    impl Kind for Fake {
        async fn wanted(&self) -> Result<Vec<GroupId>, NodeError> {
            Ok(self.wanted.lock().unwrap().iter().copied().map(GroupId).collect())
        }

        async fn open(&self, group: GroupId) -> Result<Option<Opened>, NodeError> {
            if group.0 == 7 {
                return Ok(None);
            }
            if group.0 == 13 {
                return Err(NodeError::Game("unlucky".into()));
            }
            let replica = Self { group: group.0, ..self.clone() };
            replica.note("open");
            Ok(Some(Opened::new(replica.clone(), |tasks| {
                replica.note("serve");
                let task = Task(replica);
                tasks.spawn(async move { std::future::pending::<()>().then(async |()| drop(task)).await });
            })))
        }
    }

    #[tonic::async_trait]
    impl Hosted for Fake {
        fn audited(&self) -> &dyn Audited {
            unreachable!("the reconciler takes no cuts")
        }

        async fn close(&self) {
            self.note("close");
        }
    }

    #[tokio::test]
    async fn the_open_replicas_follow_the_wanted_ones() {
        let (kind, replicas) = (Fake::default(), Replicas::default());
        let mut reconciler = Reconciler::new(replicas.clone()).with(kind.clone());
        let open = || replicas.all().into_iter().map(|(group, _)| group.0).collect::<Vec<_>>();
        assert_eq!(kind.want(&mut reconciler, &[2, 1]).await, "open 2, open 1, serve 2, serve 1");
        assert_eq!(kind.want(&mut reconciler, &[1, 2]).await, "");
        assert_eq!(kind.want(&mut reconciler, &[2, 3]).await, "stop 1, close 1, open 3, serve 3");
        assert_eq!(open(), [2, 3]);
        assert_eq!(kind.want(&mut reconciler, &[7, 1, 2, 3]).await, "open 1, serve 1", "7 holds up no other");
        assert_eq!(reconciler.reconcile().await.unwrap(), Reconciled::Partly);
        assert_eq!(kind.want(&mut reconciler, &[1, 2, 3, 13]).await, "unlucky");
        assert_eq!(open(), [1, 2, 3]);
    }
}
