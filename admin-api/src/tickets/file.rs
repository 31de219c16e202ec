//! The file `tickets` in a data folder: the hash, the holder and the remaining time of each ticket.
//!
//! A file that is damaged, or has another format, counts as empty. Its operators then sign in again.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

use hex::FromHex;
use marchland_os::{Access, remove_file, replace_file, sync_folder};
use marchland_proto::net::PeerCertificate;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::{Held, Ticket};
use crate::backup::now_ms;
use crate::operator::Operator;

/// The name of the file with a node's tickets, in its data folder.
pub const TICKETS_FILE: &str = "tickets";
const FORMAT: u32 = 1;
/// One write answers all requests that are waiting.
const REQUESTS_MAX: usize = 64;

#[derive(Serialize, Deserialize)]
struct Stored {
    format: u32,
    saved_ms: u64,
    tickets: Vec<StoredTicket>,
}

#[derive(Serialize, Deserialize)]
struct StoredTicket {
    hash: String,
    /// At `saved_ms`.
    left: Duration,
    identity: String,
    name: Option<String>,
    serial: String,
    begins: Duration,
    ends: Option<Duration>,
}

pub(super) fn encode(held: &Held, now_ms: u64) -> Option<Vec<u8>> {
    let store = |(hash, ticket): (&[u8; 32], &Ticket)| {
        let PeerCertificate { identity, name, serial, begins, ends } = ticket.operator.certificate.clone();
        let (identity, serial) = (identity.to_string(), serial.to_string());
        StoredTicket {
            hash: hex::encode(hash),
            left: ticket.end - Instant::now(),
            identity,
            name,
            serial,
            begins,
            ends,
        }
    };
    let tickets = Vec::from_iter(held.valid().iter().map(store));
    if tickets.is_empty() {
        return None;
    }
    serde_json::to_vec(&Stored { format: FORMAT, saved_ms: now_ms, tickets }).ok()
}

pub(super) fn decode(bytes: &[u8], now_ms: u64) -> Option<Vec<([u8; 32], Ticket)>> {
    let stored = serde_json::from_slice::<Stored>(bytes).ok().filter(|stored| stored.format == FORMAT)?;
    // After the clock has gone back, their age is unknown.
    let age = Duration::from_millis(now_ms.checked_sub(stored.saved_ms)?);
    let restore = |StoredTicket { hash, left, identity, name, serial, begins, ends }| {
        let (identity, serial) = (identity.parse().ok()?, serial.parse().ok()?);
        let operator = Operator::of(&PeerCertificate { identity, name, serial, begins, ends })?;
        let end = Instant::now().checked_add(left.checked_sub(age)?)?;
        Some((<[u8; 32]>::from_hex(hash).ok()?, Ticket { operator, end, is_restored: true }))
    };
    Some(stored.tickets.into_iter().filter_map(restore).collect())
}

pub(super) fn read(path: &Path) -> Vec<([u8; 32], Ticket)> {
    std::fs::read(path).ok().and_then(|bytes| decode(&bytes, now_ms())).unwrap_or_default()
}

/// If the file cannot be written, as on a full disk, it is removed. It must never keep a ticket that has ended.
fn write(path: &Path, held: &Held) -> io::Result<()> {
    let written = encode(held, now_ms()).map(|bytes| replace_file(path, &bytes, Access::Private));
    if let Some(Err(error)) = &written {
        tracing::warn!(%error, path = %path.display(), "cannot save the tickets; they will not survive a restart");
    }
    if !matches!(written, Some(Ok(()))) {
        match remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            removed => removed?,
        }
    }
    path.parent().map_or(Ok(()), sync_folder)
}

/// A thread that writes the file, so that a slow disk stalls neither raft nor the health probes.
pub(super) struct Writer(SyncSender<oneshot::Sender<bool>>);

impl Writer {
    pub(super) fn start(path: PathBuf, held: Held) -> io::Result<Self> {
        let (requests, waiting) = sync_channel::<oneshot::Sender<bool>>(REQUESTS_MAX);
        std::thread::Builder::new().name("tickets".into()).spawn(move || {
            while let Ok(first) = waiting.recv() {
                let asked = Vec::from_iter([first].into_iter().chain(waiting.try_iter()));
                let written = write(&path, &held);
                if let Err(error) = &written {
                    tracing::error!(%error, path = %path.display(), "cannot remove ended tickets from the disk");
                }
                for done in asked {
                    let _ = done.send(written.is_ok());
                }
            }
        })?;
        Ok(Self(requests))
    }

    /// Requests a write at once. The future waits for its result.
    pub(super) fn save(&self) -> impl Future<Output = io::Result<()>> + use<> {
        let (done, result) = oneshot::channel();
        // A request that is not taken drops its sender.
        drop(self.0.try_send(done));
        async move {
            match result.await {
                Ok(true) => Ok(()),
                Ok(false) | Err(_) => Err(io::Error::other("the node cannot update its file of tickets: see its log")),
            }
        }
    }
}
