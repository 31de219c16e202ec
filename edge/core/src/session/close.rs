//! The ways in which a session ends: refused, sent to another edge, lost, or by a goodbye.

use std::time::Duration;

use marchland_proto::codes::Code;
use marchland_types::limits::{CLIENT_MESSAGE_MAX_BYTES, HELLO_MAX_BYTES};

use super::{Effect, Refusal, Session, State, detach_order};

/// How long the region may take to confirm a `Goodbye`.
const LEAVE_DEADLINE: Duration = Duration::from_secs(2);

impl Session {
    /// A text message, or bytes that are not WebSocket.
    pub fn handle_malformed(&mut self, reason: &str, out: &mut Vec<Effect>) {
        self.refuse(Refusal::new(Code::Malformed, reason), out);
    }

    /// A message larger than the WebSocket layer takes.
    pub fn handle_too_large(&mut self, out: &mut Vec<Effect>) {
        let limit = if self.is_fresh() { HELLO_MAX_BYTES } else { CLIENT_MESSAGE_MAX_BYTES };
        self.refuse(Refusal::new(Code::TooLarge, format!("message exceeds {limit} bytes")), out);
    }

    /// The socket ended, or cannot be written to any more.
    pub fn handle_socket_lost(&mut self, out: &mut Vec<Effect>) {
        if !self.is_closed() {
            self.detach(false, out);
            self.state = State::Closed;
            out.push(Effect::Forget);
        }
    }

    /// This edge stops; `other_edge` is where the client may go, or empty.
    pub fn handle_shutdown(&mut self, other_edge: &str, out: &mut Vec<Effect>) {
        let refusal =
            Refusal { other_edge: other_edge.to_owned(), ..Refusal::new(Code::GoingAway, "this edge is stopping") };
        self.refuse(refusal, out);
    }

    /// The player is in the area of `other_edge`, and is asked to resume there.
    pub fn handle_steered(&mut self, other_edge: &str, out: &mut Vec<Effect>) {
        let refusal = Refusal::new(Code::GoingAway, "another edge serves this part of the world");
        self.refuse(Refusal { other_edge: other_edge.to_owned(), ..refusal }, out);
    }

    /// This edge reaches nobody who could serve the client; `other_edge` may.
    pub fn handle_cut_off(&mut self, other_edge: &str, out: &mut Vec<Effect>) {
        let refusal = Refusal::new(Code::Unavailable, "this edge cannot reach the world");
        // Waiting would only add to the outage of a player who can go elsewhere.
        let retry_after_ms = if other_edge.is_empty() { refusal.retry_after_ms } else { 0 };
        self.refuse(Refusal { other_edge: other_edge.to_owned(), retry_after_ms, ..refusal }, out);
    }

    /// Another connection of this edge presented the same session and attach number: it goes on there.
    pub fn handle_superseded(&mut self, out: &mut Vec<Effect>) {
        if !self.is_closed() {
            self.state = State::Closed;
            out.push(Effect::Close(Refusal::new(Code::Superseded, "the session was taken over by another connection")));
        }
    }

    /// No room for another client: refused at once.
    pub fn handle_full(&mut self, out: &mut Vec<Effect>) {
        self.refuse(Refusal::new(Code::Full, "too many connections"), out);
    }

    pub(super) fn refuse(&mut self, refusal: Refusal, out: &mut Vec<Effect>) {
        if !self.is_closed() {
            self.detach(false, out);
            self.state = State::Closed;
            out.push(Effect::Close(refusal));
        }
    }

    /// Tells the region, if it may know of this client.
    pub(super) fn detach(&self, goodbye: bool, out: &mut Vec<Effect>) {
        if let (Some(key), Some(group)) = (self.key(), self.group()) {
            out.push(Effect::Detach { group, order: detach_order(key, goodbye) });
        }
    }

    pub(super) fn leave(&mut self, now: Duration, out: &mut Vec<Effect>) {
        if let State::Playing(playing) = std::mem::replace(&mut self.state, State::Closed) {
            self.state = State::Leaving { playing, told: false, until: now + LEAVE_DEADLINE };
            self.say_goodbye(out);
        }
    }

    /// Once everything before it is applied: in one tick, a region takes farewells before inputs.
    pub(super) fn say_goodbye(&mut self, out: &mut Vec<Effect>) {
        if let State::Leaving { playing, told, .. } = &mut self.state
            && !*told
            && playing.transit.is_none()
            && playing.unacked.len() == 0
        {
            *told = true;
            out.push(Effect::Detach { group: playing.group, order: detach_order(playing.key, true) });
        }
    }
}
