//! The leader's side of skipping an entry. [`crate::halt`] has the replicas' side.
//!
//! A halt can depend on the machine, so an entry that halts the leader may have been applied elsewhere, or here before
//! a restart. Skipping it would then undo effects that were published.

use std::time::Duration;

use bytes::Bytes;
use futures::future::{OptionFuture, join};
use marchland_types::LogIndex;
use openraft::EntryPayload;

use crate::api::{BoxFuture, Committed, ProposeError, Role};
use crate::group::Group;
use crate::record;
use crate::types::position;

impl Group {
    /// Proposes `order`, a command to skip the entry at `index`, and returns when the group has resumed here.
    ///
    /// It is refused unless this replica leads and is halted at that entry. It is also refused if the log shows that
    /// the entry was applied, or while this replica is trying it again.
    pub fn skip(&self, index: LogIndex, order: Bytes) -> BoxFuture<'_, Result<Committed, ProposeError>> {
        self.skip_after(None, index, order)
    }

    /// Like [`Group::skip`], but logs another command first, which is applied before any later proposal.
    pub fn skip_after(
        &self,
        first: Option<Bytes>,
        index: LogIndex,
        order: Bytes,
    ) -> BoxFuture<'_, Result<Committed, ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let status = self.status();
            if !matches!(status.role, Role::Leader(_)) {
                return Err(ProposeError::NotLeader { group: self.id(), leader: status.leader });
            }
            let Some(halt) = status.halted else {
                let applied = status.applied.unwrap_or_default();
                return Err(self.refused(format!("the group is not halted; entry {applied} is applied")));
            };
            if halt.index != index {
                let reason = format!("the group is not halted at entry {index} but at entry {}", halt.index);
                return Err(self.refused(reason));
            }
            self.check_never_applied(index)?;
            if !self.0.state.halts().forbid_retry(index) {
                return Err(self.refused(format!(
                    "entry {index} is only slow, and is being applied again; raise `rules.stuck_after_ms`"
                )));
            }
            let deadline = Duration::from_millis(self.0.timings.chunk_ms);
            let write = |command: &Bytes| self.0.raft().client_write(record::command(command));
            // The first write is not answered before the second has resumed the group.
            let first = OptionFuture::from(first.as_ref().map(write));
            let both = async { join(first, write(&order)).await.1 };
            match tokio::time::timeout(deadline, both).await {
                Ok(Ok(done)) => Ok(Committed { position: position(&done.log_id), answer: done.data.0 }),
                Ok(Err(error)) => Err(self.write_error(error)),
                Err(_) => Err(self.unknown(format!("the group did not resume within {deadline:?}"))),
            }
        })
    }

    fn check_never_applied(&self, index: LogIndex) -> Result<(), ProposeError> {
        let later = self.0.store.read(index.next()..LogIndex(u64::MAX));
        let later = later.map_err(|error| self.refused(format!("the log cannot be read: {error}")))?;
        let machine = self.0.state.machine();
        let is_applied = later.iter().any(|entry| match &entry.payload {
            EntryPayload::Normal(command) => machine.builds_on_halted(&record::command_body(command)),
            EntryPayload::Blank | EntryPayload::Membership(_) => false,
        });
        if is_applied {
            return Err(self.refused(format!(
                "the log shows that entry {index} was applied, so skipping it would undo what players have seen; \
                 raise `rules.stuck_after_ms` if it is slow, or else run the build that applied it"
            )));
        }
        Ok(())
    }
}
