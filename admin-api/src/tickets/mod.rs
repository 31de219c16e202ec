//! Sign-ins to the HTTP API. A browser has no certificate, so an operator who has one gives the node a random ticket
//! over gRPC. Its holder has that operator's name and role until it ends or is revoked, or the certificate is denied.
//!
//! A node with replicas also saves the hashes (`file.rs`). It may miss a sign-out while it is down, so it accepts a
//! saved ticket only after every other node has confirmed that it still holds it.

mod file;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::net::Denied;
use tokio::time::Instant;

pub use self::file::TICKETS_FILE;
use self::file::Writer;
use crate::operator::Operator;
use crate::token::digest;

/// Longest life of a ticket.
pub const MINUTES_MAX: u32 = 12 * 60;
const TICKET_MIN_BYTES: usize = 32;

/// A ticket that a node does not take.
#[derive(Debug, thiserror::Error)]
#[error("a ticket must have at least {TICKET_MIN_BYTES} random characters and last at most {MINUTES_MAX} minutes")]
pub(crate) struct BadTicket;

/// Why a ticket is not accepted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unaccepted {
    #[error("no valid ticket: create one with `marchland admin dashboard sign-in`")]
    Invalid,
    #[error("this node is starting")]
    Starting,
    #[error(
        "this node has restarted, and cannot ask node {0} whether you have signed out since: use another node, or run \
         `marchland admin dashboard` again"
    )]
    Unconfirmed(u32),
}

#[derive(Clone)]
pub(crate) struct Ticket {
    pub(crate) operator: Operator,
    end: Instant,
    /// It is from before the node's start, and the other nodes have not confirmed it yet.
    pub(crate) is_restored: bool,
}

/// By the ticket's hash. Clones share.
#[derive(Clone, Default)]
struct Held(Arc<Mutex<BTreeMap<[u8; 32], Ticket>>>);

impl Held {
    fn valid(&self) -> MutexGuard<'_, BTreeMap<[u8; 32], Ticket>> {
        let mut held = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        held.retain(|_, ticket| Instant::now() < ticket.end);
        held
    }
}

/// The tickets that a node admits: one for each operator, so a new sign-in ends the one before.
#[derive(Default)]
pub struct Tickets {
    held: Held,
    writer: OnceLock<Writer>,
}

impl Tickets {
    /// Restores the tickets of the last run from a data folder, and saves later changes there. Call it before the node
    /// serves anything.
    pub fn keep_in(&self, data: &Path) -> io::Result<()> {
        let path = data.join(TICKETS_FILE);
        self.held.valid().extend(file::read(&path));
        drop(self.writer.set(Writer::start(path, self.held.clone())?));
        Ok(())
    }

    /// Once this has succeeded, no restart brings back a ticket that has ended.
    async fn save(&self) -> io::Result<()> {
        match self.writer.get() {
            Some(writer) => writer.save().await,
            None => Ok(()),
        }
    }

    /// The outer error is a refusal. The inner one means that the operator's previous ticket may still be on disk.
    pub(crate) async fn admit(
        &self,
        ticket: &str,
        operator: Operator,
        minutes: u32,
    ) -> Result<io::Result<()>, BadTicket> {
        if ticket.len() < TICKET_MIN_BYTES || minutes > MINUTES_MAX {
            return Err(BadTicket);
        }
        {
            let mut held = self.held.valid();
            held.retain(|_, other| other.operator.name() != operator.name());
            let end = Instant::now() + Duration::from_mins(minutes.into());
            held.insert(digest(ticket), Ticket { operator, end, is_restored: false });
        }
        Ok(self.save().await)
    }

    /// Ends the tickets that were made with these certificates.
    pub fn deny(&self, denied: &Denied) {
        let ended = self.held.valid().extract_if(.., |_, ticket| denied.has(&ticket.operator.certificate)).count();
        if ended > 0
            && let Some(writer) = self.writer.get()
        {
            // Nothing waits for the disk, because a start applies the list again.
            drop(writer.save());
        }
    }

    /// Ends one ticket, if this node has it. After an error, it may still be on disk.
    pub async fn revoke(&self, ticket: &str) -> io::Result<()> {
        self.held.valid().remove(&digest(ticket));
        self.save().await
    }

    /// For a peer that has restarted. It includes restored tickets, or nodes that start together would drop them all.
    #[must_use]
    pub fn hashes(&self) -> Vec<Bytes> {
        self.held.valid().keys().map(|hash| Bytes::copy_from_slice(hash)).collect()
    }

    pub(crate) fn find(&self, ticket: &str) -> Option<Ticket> {
        self.held.valid().get(&digest(ticket)).cloned()
    }

    /// Accepts or ends a restored ticket, given each node's [hashes](Self::hashes), or `None` if it has not responded.
    pub(crate) async fn confirm(
        &self,
        ticket: &str,
        nodes: &[(u32, Option<Vec<Bytes>>)],
    ) -> Result<Operator, Unaccepted> {
        let hash = digest(ticket);
        let lacks_it = |hashes: &Vec<Bytes>| hashes.iter().all(|held| **held != hash);
        if nodes.iter().filter_map(|(_, hashes)| hashes.as_ref()).any(lacks_it) {
            // The writer logs a failure, and the next start would ask the other nodes again.
            drop(self.revoke(ticket).await);
            return Err(Unaccepted::Invalid);
        }
        if let Some((node, _)) = nodes.iter().find(|(_, hashes)| hashes.is_none()) {
            return Err(Unaccepted::Unconfirmed(*node));
        }
        let mut held = self.held.valid();
        let ticket = held.get_mut(&hash).ok_or(Unaccepted::Invalid)?;
        ticket.is_restored = false;
        Ok(ticket.operator.clone())
    }
}
