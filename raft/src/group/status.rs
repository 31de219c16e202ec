//! A group's status, and the task that tells its machine and its watchers when the role changes.

use std::sync::{Arc, PoisonError};

use marchland_types::{LogIndex, ReplicaId, Term};
use openraft::async_runtime::WatchReceiver;
use openraft::error::Fatal;
use openraft::{RaftMetrics, ServerState};
use tokio::sync::watch;

use super::{Group, GroupInner};
use crate::api::{GroupStatus, Role};
use crate::machine::MachineState;
use crate::types::{self, TypeConfig};
use crate::{rescue, waiting};

impl Group {
    /// The group as it stands.
    #[must_use]
    pub fn status(&self) -> GroupStatus {
        let mut status = self.0.status();
        let watched = self.0.status.borrow();
        if watched.role == Role::Stopped {
            status.role = Role::Stopped;
            status.fault.clone_from(&watched.fault);
        }
        status
    }

    /// Changes whenever role, term, leader, members or fault do; the indices in it are those of that moment.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<GroupStatus> {
        self.0.status.subscribe()
    }
}

impl GroupInner {
    pub(crate) fn status(&self) -> GroupStatus {
        status_of(&self.state, &self.raft.metrics().borrow_watched())
    }

    /// Publishes a status, and tells the machine its role if that changed.
    fn publish(&self, status: GroupStatus) {
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        if *told == Some(Role::Stopped) {
            return;
        }
        let (role, term) = (status.role, status.term);
        if told.is_none() || self.status.borrow().term != term {
            metrics::gauge!("marchland_group_term", "group" => self.id().to_string()).set(term.0 as f64);
        }
        self.status.send_if_modified(|now| {
            let changed = (now.role, now.term, now.leader, &now.voters, &now.learners, &now.fault)
                != (status.role, status.term, status.leader, &status.voters, &status.learners, &status.fault);
            *now = status;
            changed
        });
        if *told != Some(role) {
            *told = Some(role);
            tracing::info!(group = %self.id(), ?role, "role");
            self.mute(false);
            if let Role::Leader(_) = role {
                self.ticks_again();
                metrics::counter!("marchland_leaderships_total", "group" => self.id().to_string()).increment(1);
            }
            self.state.machine().role(role);
        }
    }

    /// The replica stopped: because its machine or log failed, or as it was told to.
    pub(super) fn ended(&self) {
        let mut status = self.status();
        let reason = match &self.raft.metrics().borrow_watched().running_state {
            Ok(()) | Err(Fatal::Stopped) => None,
            Err(fatal @ (Fatal::StorageError(_) | Fatal::Panicked)) => Some(fatal.to_string()),
        };
        status.role = Role::Stopped;
        status.fault = self.fault().or(reason);
        self.publish(status);
    }
}

fn role_of(metrics: &RaftMetrics<TypeConfig>) -> Role {
    let leader = metrics.current_leader.map(ReplicaId);
    let term = Term(metrics.current_term);
    match metrics.state {
        ServerState::Leader => Role::Leader(term),
        ServerState::Follower | ServerState::Candidate => Role::Follower { term, leader },
        ServerState::Learner => Role::Learner { leader },
        ServerState::Shutdown => Role::Stopped,
    }
}

pub(super) fn status_of(state: &MachineState, metrics: &RaftMetrics<TypeConfig>) -> GroupStatus {
    let fault = state.fault_now();
    let stopped = fault.is_some() || metrics.running_state.is_err();
    let index = |id: &types::LogId| LogIndex(id.index);
    let replication = if stopped { None } else { metrics.replication.as_ref() };
    let matched = replication.map(|replication| {
        replication
            .iter()
            .map(|(id, matched)| {
                let own = *id == metrics.id;
                let matched = if own { metrics.last_log_index.map(LogIndex) } else { matched.as_ref().map(index) };
                (ReplicaId(*id), matched)
            })
            .collect()
    });
    GroupStatus {
        role: if stopped { Role::Stopped } else { role_of(metrics) },
        term: Term(metrics.current_term),
        leader: metrics.current_leader.map(ReplicaId),
        last: metrics.last_log_index.map(LogIndex),
        committed: metrics.cluster_committed.as_ref().or(metrics.local_committed.as_ref()).map(index),
        applied: state.applied().map(|p| p.index),
        durable: state.durable().map(|p| p.index),
        voters: types::voters(&metrics.membership_config),
        learners: types::learners(&metrics.membership_config),
        matched: matched.unwrap_or_default(),
        fault,
        halted: state.halts().halted(),
    }
}

/// Notifies the machine and the watchers of the status whenever the role, term, leader, members or fault change.
pub(super) async fn watch_role(group: Arc<GroupInner>) {
    let mut server = group.raft.server_metrics();
    let mut fault = group.state.fault();
    let mut held_up = group.store.held_up();
    let mut stuck = group.state.halts().watch_stuck();
    let mut waits = group.state.watch_waits();
    waits.mark_changed();
    loop {
        // A fault is seen before the library has stopped; the library may also have stopped by itself, because its
        // log failed.
        let failed = fault.borrow_and_update().is_some();
        if failed || group.raft.metrics().borrow_watched().running_state.is_err() {
            return group.ended();
        }
        group.probe.set_voters(server.borrow_watched().membership_config.membership().get_joint_config());
        group.publish(group.status());
        tokio::select! {
            biased;
            _ = fault.changed() => {}
            // The group has the senders of both.
            _ = held_up.changed() => group.tick_if_awake(),
            _ = waits.changed() => {
                if *waits.borrow_and_update() {
                    tokio::spawn(waiting::run(Arc::downgrade(&group)));
                }
            }
            _ = stuck.changed() => {
                let index = *stuck.borrow_and_update();
                if let Some(index) = index {
                    tokio::spawn(rescue::run(Arc::downgrade(&group), index));
                }
            }
            changed = server.changed() => if changed.is_err() {
                return group.ended();
            },
        }
    }
}
