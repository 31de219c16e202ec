//! Ends the sessions of players who may not stay during maintenance. The directory itself refuses their sign-ins.

use std::time::Duration;

use futures::{StreamExt, stream};
use marchland_accounts::Backend;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{CharacterOrder, DirectoryCharacter};
use tokio::time::Instant;

use super::NodeBackend;
use crate::seams::Seams;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// A sweep reads every character, so the pause doubles up to this. Later sweeps find those who were still entering.
const SWEEP_PAUSE_MAX: Duration = Duration::from_mins(5);
const KICKS_AT_ONCE: usize = 16;

/// Runs until it is dropped. Only the directory's leader does anything.
pub(super) async fn enforce<S: Seams>(backend: &NodeBackend<S>) {
    let directory = &backend.operations.directory;
    let (mut enforced, mut pause, mut due) = (None, CHECK_EVERY, Instant::now());
    loop {
        backend.operations.raft.pause(CHECK_EVERY).await;
        let current = if backend.operations.leads() { directory.maintenance().await.unwrap_or_default() } else { None };
        if current != enforced {
            (enforced, pause, due) = (current, CHECK_EVERY, Instant::now());
        }
        if enforced.is_some() && Instant::now() >= due {
            match directory.present().await {
                Ok(all) => stream::iter(all).for_each_concurrent(KICKS_AT_ONCE, |it| expel(backend, it)).await,
                Err(error) => tracing::error!(%error, "cannot find the players who must leave for maintenance"),
            }
            (due, pause) = (Instant::now() + pause, SWEEP_PAUSE_MAX.min(2 * pause));
        }
    }
}

async fn expel<S: Seams>(backend: &NodeBackend<S>, DirectoryCharacter { account, character, .. }: DirectoryCharacter) {
    let Ok(Some(notice)) = backend.operations.directory.excluding(&account).await else { return };
    let (request_id, what) = (backend.random(), Some(What::Kick(notice)));
    let order = CharacterOrder { request_id, account, character, what, ..CharacterOrder::default() };
    if let Err((code, reason)) = backend.change(order).await {
        tracing::debug!(character, ?code, reason, "cannot end a session for maintenance yet");
    }
}
