//! Sign-ins to the HTTP API. A browser has no certificate, so an operator who has one gives the node a random ticket
//! over gRPC. Its holder has that operator's name and role until it ends, the certificate is denied, or the node
//! restarts.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::net::Denied;
use tokio::time::Instant;

use crate::operator::Operator;
use crate::token::digest;

/// Longest life of a ticket.
pub const MINUTES_MAX: u32 = 12 * 60;
const TICKET_MIN_BYTES: usize = 32;

/// A ticket that a node does not take.
#[derive(Debug, thiserror::Error)]
#[error("a ticket must have at least {TICKET_MIN_BYTES} random characters and last at most {MINUTES_MAX} minutes")]
pub(crate) struct BadTicket;

/// By the ticket's hash: its operator and its end.
type Held = BTreeMap<[u8; 32], (Operator, Instant)>;

/// The tickets that a node admits: one for each operator, so a new sign-in ends the one before.
#[derive(Default)]
pub struct Tickets(Mutex<Held>);

impl Tickets {
    fn valid(&self) -> MutexGuard<'_, Held> {
        let mut held = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        held.retain(|_, (_, end)| Instant::now() < *end);
        held
    }

    pub(crate) fn admit(&self, ticket: &str, operator: Operator, minutes: u32) -> Result<(), BadTicket> {
        if ticket.len() < TICKET_MIN_BYTES || minutes > MINUTES_MAX {
            return Err(BadTicket);
        }
        let mut held = self.valid();
        held.retain(|_, (other, _)| other.name() != operator.name());
        held.insert(digest(ticket), (operator, Instant::now() + Duration::from_mins(minutes.into())));
        Ok(())
    }

    /// Ends the tickets that were made with these certificates.
    pub fn deny(&self, denied: &Denied) {
        self.valid().retain(|_, (operator, _)| !denied.has(&operator.certificate));
    }

    /// Ends one ticket, if this node has it.
    pub fn revoke(&self, ticket: &str) {
        self.valid().remove(&digest(ticket));
    }

    pub(crate) fn holder(&self, ticket: &str) -> Option<Operator> {
        self.valid().get(&digest(ticket)).map(|(operator, _)| operator.clone())
    }
}
