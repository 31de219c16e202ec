//! A keyed group's channels, for the pump.
//!
//! An acknowledgement takes a log entry, and usually only frees room. So the leader remembers it, and later commits the
//! newest one of each channel. If it fails first, its successor delivers the messages again, and they are ignored.
//!
//! A service group's batches carry the remembered ones, so a busy group needs no such entries.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{ChannelAck, ChannelMessage};
use marchland_storage::keyed::KeyedStore;
use marchland_types::GroupId;
use tokio::sync::{Notify, Semaphore, watch};

use crate::channels::due::DueChannels;
use crate::channels::pump::{Outbox, OutboxError};
use crate::keyed::machine::KeyedMachine;
use crate::keyed::orders::OrderError;
use crate::keyed::records::{ReadError, Records};

/// Stubs are dropped only once a second, so a longer wait would save few entries. An acknowledgement that arrives
/// during a wait can be left for the next one, but for no later one.
const TRIM_AFTER: Duration = Duration::from_millis(500);
/// Acknowledgements in flight. With the group's calls and sign-ins, they stay within raft's limit on proposals.
const ACKS_MAX: usize = 56;

/// What an outbox needs of a group's service.
pub trait KeyedService: Send + Sync + 'static {
    /// Where the group's records are.
    type Store: KeyedStore;

    /// The group's records.
    fn records(&self) -> &Records<Self::Store>;

    /// Commits an acknowledgement; `Err` within is why it is refused.
    fn acknowledge(&self, ack: ChannelAck) -> impl Future<Output = Result<Result<(), String>, OrderError>> + Send;
}

/// The channels from a keyed group: read from its records, trimmed through its log.
pub struct KeyedOutbox<S> {
    service: Arc<S>,
    posted: watch::Receiver<u64>,
    due: DueChannels,
    deferred: Notify,
    acks: Semaphore,
}

impl<S: KeyedService> KeyedOutbox<S> {
    /// The outbox of the group with this service and state machine.
    pub fn new(service: Arc<S>, machine: &KeyedMachine<S::Store>) -> Self {
        Self {
            service,
            posted: machine.posted(),
            due: machine.due(),
            deferred: Notify::new(),
            acks: Semaphore::new(ACKS_MAX),
        }
    }

    async fn commit(&self, ack: ChannelAck) -> Result<(), OutboxError> {
        let _permit = self.acks.acquire().await;
        match self.service.acknowledge(ack).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(reason)) => {
                // It claims to have taken what was never posted.
                tracing::error!(to = %GroupId(ack.from_group), seq = ack.seq, %reason, "acknowledgement refused");
                Err(OutboxError(reason))
            }
            Err(error) => Err(OutboxError(error.to_string())),
        }
    }
}

fn unreadable(error: ReadError) -> OutboxError {
    OutboxError(error.to_string())
}

impl<S: KeyedService> Outbox for KeyedOutbox<S> {
    fn posted(&self) -> watch::Receiver<u64> {
        self.posted.clone()
    }

    fn posted_to(&self, to: GroupId) -> watch::Receiver<u64> {
        self.due.posted(to)
    }

    async fn receivers(&self) -> Result<Vec<GroupId>, OutboxError> {
        Ok(self.due.receivers())
    }

    async fn pending(&self, to: GroupId, limit: usize) -> Result<Vec<ChannelMessage>, OutboxError> {
        let messages =
            self.service.records().messages(to, self.due.untaken(to).take(limit)).await.map_err(unreadable)?;
        // Splits, merges and moves of borders wait until their map has left the outbox.
        if let Some(map) = messages.iter().rfind(|message| matches!(message.body, Some(Body::MapChange(_)))) {
            self.due.mark_urgent(to, map.seq);
        }
        Ok(messages)
    }

    async fn last_posted(&self, to: GroupId) -> Option<u64> {
        self.due.untaken(to).next_back()
    }

    async fn acked(&self, ack: ChannelAck) -> Result<(), OutboxError> {
        if !self.due.defer(ack) {
            return self.commit(ack).await;
        }
        self.deferred.notify_one();
        Ok(())
    }

    async fn trim(&self) {
        loop {
            while self.due.deferred().is_empty() {
                self.deferred.notified().await;
            }
            let waiting = self.due.deferred();
            tokio::time::sleep(TRIM_AFTER).await;
            if waiting.iter().all(|ack| self.due.is_logged(ack)) {
                continue;
            }
            let commit = |ack| async move {
                if let Err(error) = self.commit(ack).await {
                    tracing::debug!(%error, "cannot trim a channel yet");
                }
            };
            stream::iter(self.due.deferred()).for_each_concurrent(ACKS_MAX, commit).await;
        }
    }
}
