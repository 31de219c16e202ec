//! Makes a group's state durable, and cuts its log below the checkpoint.

use std::time::Duration;

use marchland_types::{LogIndex, Position};
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::WaitError;

use super::{Group, GroupInner};
use crate::api::{BoxFuture, ProposeError, Snapshot};
use crate::types::{TypeConfig, position};

/// How long the library may take to hear of a checkpoint before it is told again, and how often it is.
const TOLD_WITHIN: Duration = Duration::from_secs(1);
const TOLD_TIMES: u32 = 5;

impl Group {
    /// Makes the applied state durable now and purges the log below. Returns what is durable.
    pub fn persist_now(&self) -> BoxFuture<'_, Result<Option<Position>, ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            self.0.persist().await.map_err(|reason| match self.0.fault() {
                Some(fault) => self.stopped(fault),
                None => self.refused(reason),
            })
        })
    }

    /// Like [`Group::persist_now`], but it also writes a state that was durable already, as after damage to its file.
    pub fn persist_again(&self) -> BoxFuture<'_, Result<Option<Position>, ProposeError>> {
        self.0.state.lose_durable();
        self.persist_now()
    }

    /// Purges the log up to an entry that [`Group::persist_now`] has made durable, without keeping any for followers
    /// that lag. Returns when the log has taken the purge.
    pub fn purge(&self, upto: LogIndex) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let inner = &self.0;
            // The library never purges beyond the checkpoint that it knows.
            let is_held = inner.standby.log_hold.holds(inner.store.memory_bytes(), inner.limits.log_memory_bytes);
            if !is_held && !inner.state.is_ahead() {
                inner.raft.trigger().purge_log(upto.0).await.map_err(|e| self.stopped(inner.reason(&e)))?;
            }
            let is_purged = |m: &RaftMetrics<TypeConfig>| m.purged.is_some_and(|purged| purged.index >= upto.0);
            match inner.raft.wait(Some(inner.propose)).metrics(is_purged, "the purge").await {
                Ok(_) => Ok(()),
                Err(_) => Err(self.refused(format!("the log up to entry {upto} is still needed"))),
            }
        })
    }
}

impl GroupInner {
    pub(crate) async fn snapshot(&self) -> Result<Option<Snapshot>, String> {
        match self.raft.get_snapshot().await {
            Ok(snapshot) => Ok(snapshot.map(|s| s.snapshot)),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Makes the state durable and purges the log below it, but for what lagging followers may need.
    pub(crate) async fn persist(&self) -> Result<Option<Position>, String> {
        let Some(applied) = self.state.applied() else { return Ok(None) };
        let stands_still = |index: LogIndex| format!("stalled at entry {index}");
        if let Some(index) = self.state.halts().stuck() {
            return Err(stands_still(index));
        }
        let deadline = Duration::from_millis(self.timings.install_ms);
        let work = async {
            if !self.state.is_durable(applied) {
                // A separate task finishes the checkpoint even if the caller stops waiting.
                let state = self.state.clone();
                let made = tokio::spawn(async move { state.persist(applied).await });
                made.await.map_err(|e| e.to_string())??;
            }
            let Some(durable) = self.state.durable() else { return Ok(None) };
            self.cut_log(durable).await?;
            Ok(Some(durable))
        };
        let mut stuck = self.state.halts().watch_stuck();
        tokio::select! {
            biased;
            done = tokio::time::timeout(deadline, work) => {
                done.unwrap_or_else(|_| Err(format!("not durable within {deadline:?}")))
            }
            // Nothing is made durable before the group goes on, which may take as long as it takes. Others must not
            // wait for it.
            Ok(index) = stuck.wait_for(Option::is_some) => Err(stands_still(index.unwrap_or_default())),
        }
    }

    /// Tells the library of a checkpoint, and has it purge the log below, but for what is kept. If it does not listen,
    /// for it applies something that takes long, the next checkpoint cuts the log.
    async fn cut_log(&self, durable: Position) -> Result<(), String> {
        // It drops what it is told while it takes in another checkpoint.
        let _turn = self.telling.lock().await;
        let knows = |m: &RaftMetrics<TypeConfig>| m.snapshot.as_ref().map(position) >= Some(durable);
        let mut times = 0;
        while !knows(&self.raft.metrics().borrow_watched()) {
            if times == TOLD_TIMES || self.state.is_ahead() {
                return Ok(());
            }
            times += 1;
            self.raft.trigger().snapshot().await.map_err(|e| self.reason(&e))?;
            // One whom nobody waited for any more may have been in the way.
            match self.raft.wait(Some(TOLD_WITHIN)).metrics(knows, "the checkpoint").await {
                Ok(_) | Err(WaitError::Timeout(..)) => {}
                Err(error @ WaitError::ShuttingDown) => return Err(self.fault().unwrap_or_else(|| error.to_string())),
            }
        }
        let is_held = self.standby.log_hold.holds(self.store.memory_bytes(), self.limits.log_memory_bytes);
        if self.state.is_ahead() || is_held {
            return Ok(());
        }
        if let Some(upto) = self.store.purge_target(durable, self.limits.kept_bytes, self.limits.kept_entries) {
            self.raft.trigger().purge_log(upto.0).await.map_err(|e| self.reason(&e))?;
        }
        Ok(())
    }
}
