//! Changes the members of a group.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::FutureExt;
use marchland_types::ReplicaId;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::error::{ClientWriteError, RaftError};

use crate::api::{BoxFuture, ProposeError, Role};
use crate::group::{CAUGHT_UP, Group};
use crate::types::TypeConfig;

impl Group {
    /// The voters that a half-done change leads to. The library does not finish one whose leader died.
    #[must_use]
    pub fn joint_goal(&self) -> Option<BTreeSet<ReplicaId>> {
        let members = self.0.raft().metrics().borrow_watched().membership_config.clone();
        members.membership().get_joint_config().get(1).map(|goal| goal.iter().copied().map(ReplicaId).collect())
    }

    /// Whether the members in its status are committed, and not half-way through a change.
    #[must_use]
    pub fn has_settled_members(&self) -> bool {
        let since = *self.0.raft().metrics().borrow_watched().membership_config.log_id();
        self.joint_goal().is_none()
            && since.zip(self.applied()).is_some_and(|(since, applied)| since.index <= applied.index.0)
    }

    /// Adds a replica that receives entries and does not vote. Returns when that is committed, not when it caught up.
    pub fn add_learner(&self, replica: ReplicaId) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let add = self.0.raft().add_learner(replica.0, openraft::EmptyNode::default(), false);
            self.changed(add.map(|result| result.map(drop))).await
        })
    }

    /// Replaces the voters. New ones must be learners that caught up; voters that are left out leave the group.
    pub fn change_voters<'a>(&'a self, voters: &'a BTreeSet<ReplicaId>) -> BoxFuture<'a, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let status = self.status();
            let last = status.last.map_or(0, |last| last.0);
            if matches!(status.role, Role::Leader(_)) {
                for new in voters.iter().filter(|id| !status.voters.contains(id)) {
                    let matched = status.matched.iter().find(|(id, _)| id == new).and_then(|(_, matched)| *matched);
                    if matched.is_none_or(|matched| matched.0 + CAUGHT_UP < last) {
                        let matched = matched.unwrap_or_default();
                        return Err(self.refused(format!("replica {new} is at entry {matched} of {last}")));
                    }
                }
            }
            let ids: BTreeSet<u64> = voters.iter().map(|id| id.0).collect();
            let change = self.0.raft().change_membership(ChangeMembers::ReplaceAllVoters(ids), false);
            self.changed(change.map(|result| result.map(drop))).await
        })
    }

    /// Takes a replica out of the group, voter or learner.
    pub fn remove(&self, replica: ReplicaId) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let ids = BTreeSet::from([replica.0]);
            let change = if self.status().voters.contains(&replica) {
                ChangeMembers::RemoveVoters(ids)
            } else {
                ChangeMembers::RemoveNodes(ids)
            };
            let change = self.0.raft().change_membership(change, false);
            self.changed(change.map(|result| result.map(drop))).await
        })
    }

    async fn changed(
        &self,
        change: impl Future<Output = Result<(), RaftError<TypeConfig, ClientWriteError<TypeConfig>>>>,
    ) -> Result<(), ProposeError> {
        self.0.wake_and_be_heard().await;
        let deadline = Duration::from_millis(self.0.timings.install_ms);
        match tokio::time::timeout(deadline, change).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(self.write_error(error)),
            Err(_) => Err(self.unknown(format!("not committed within {deadline:?}"))),
        }
    }
}
