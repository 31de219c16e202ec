//! One connection's life, from the end of the WebSocket handshake to its last message.
//!
//! ```text
//!  Fresh ──Hello──> Joining ──attached──> Playing ──Goodbye──> Leaving ──ended──> Closed
//!    │                 │                     │                    │                  ▲
//!    └─────────────────┴── refusal, time, socket, superseded ─────┴──────────────────┘
//! ```
//!
//! Getters first, then `handle_*` (something happened; effects are appended to `out`). Invariants: a message that is
//! not legal in the state closes the connection with a reason; inputs go on in order, each number once; what was given
//! to the region and is not applied yet is kept, at most [`marchland_types::limits::UNACKED_COMMANDS_MAX`] of it, and
//! goes again to the region's next owner, or to the region that the character moved to, once that has shown that it has
//! the session.

mod calls;
mod close;
mod commands;
mod effect;
mod join;
mod key;
mod pace;
mod region;
mod transit;
mod walls;

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::client::{ClientMessage, Walls, client_message::Body};
use marchland_proto::cluster::SessionMoved;
use marchland_proto::codes::Code;
use marchland_proto::storage::{AttachOrder, DetachOrder};
use marchland_types::limits::{
    ACTIONS_BURST_S, ACTIONS_PER_S, CLIENT_MESSAGE_MAX_BYTES, CLIENT_MESSAGES_BURST, CLIENT_MESSAGES_PER_S,
    HELLO_DEADLINE_MS, HELLO_MAX_BYTES, IDLE_TIMEOUT_MS, JOIN_DEADLINE_MS, PINGS_BURST, PINGS_PER_S,
    RESUME_SECRET_BYTES,
};
use marchland_types::{GroupId, GroupKind};
use prost::Message;

use crate::rate::TokenBucket;
use crate::replies::Replies;
use calls::OpenCalls;
use commands::Unacked;
pub use effect::{Effect, Refusal};
use join::Joining;
pub use join::{Located, SignInRefused, Whereabouts};
pub use key::SessionKey;
use pace::Pace;
use transit::Transit;
use walls::WallsSent;

/// Version of the client protocol that is spoken here.
pub const PROTOCOL_VERSION: u32 = 1;
/// Inputs that are not applied after this long go again: their owner may have dropped them.
const RESEND_AFTER: Duration = Duration::from_secs(1);
/// What a client is told to wait after a refusal that time cures, in milliseconds.
const RETRY_AFTER_MS: u32 = 1_000;

/// What a session must be told about its surroundings.
#[derive(Clone, Debug)]
pub struct SessionConfig {
    /// Name of the world, for `Welcome`.
    pub world_name: String,
    /// WebSocket addresses of the world's edges, for `Welcome`.
    pub edges: Vec<String>,
    /// Length of a tick in game time, in milliseconds.
    pub tick_ms: u32,
    /// Time for `Hello`.
    pub hello_deadline: Duration,
    /// Time for its answer.
    pub join_deadline: Duration,
    /// Longest silence of a client.
    pub idle_timeout: Duration,
    /// Actions of a client that go on to the region in a second; more wait.
    pub actions_per_s: u32,
    /// The walls of this build's content. During an upgrade the world may have other content.
    pub walls: Walls,
    /// The same for instances, by their template.
    pub instance_walls: std::collections::BTreeMap<String, Walls>,
    /// Another hash for which these walls hold: that of a world from an earlier release.
    pub former_content_hash: Option<u64>,
}

impl SessionConfig {
    /// The documented limits.
    #[must_use]
    pub fn of_world(name: &str) -> Self {
        Self {
            world_name: name.to_owned(),
            edges: Vec::new(),
            tick_ms: marchland_types::limits::TICK_MS as u32,
            hello_deadline: Duration::from_millis(HELLO_DEADLINE_MS),
            join_deadline: Duration::from_millis(JOIN_DEADLINE_MS),
            idle_timeout: Duration::from_millis(IDLE_TIMEOUT_MS),
            actions_per_s: ACTIONS_PER_S,
            walls: Walls::default(),
            instance_walls: std::collections::BTreeMap::new(),
            former_content_hash: None,
        }
    }
}

/// A session that its region has confirmed.
#[derive(Debug)]
struct Playing {
    key: SessionKey,
    /// The region that has the character, or to which it is on its way.
    group: GroupId,
    /// The region that had it last for certain.
    home: GroupId,
    /// The highest that was heard of; 0 before the first.
    move_number: u64,
    /// `group` has not shown yet that it has the session.
    transit: Option<Transit>,
    secret_hash: [u8; 32],
    unacked: Unacked,
    calls: OpenCalls,
    pace: Pace,
    replies: Replies,
    acked_reply_seq: u64,
    /// When the oldest unapplied input was given to the region, or last went again.
    given_at: Duration,
    /// When the attach was repeated, for missing replies or for a new owner, unless that has been answered.
    asked_again: Option<Duration>,
}

#[derive(Debug)]
enum State {
    /// The handshake is done, nothing was said.
    Fresh { until: Duration },
    /// `Hello` was taken.
    Joining { joining: Joining, until: Duration },
    /// `Welcome` was sent.
    Playing(Playing),
    /// `Goodbye` was taken; the region has still to apply what came before it, and then the farewell.
    Leaving { playing: Playing, told: bool, until: Duration },
    /// Over.
    Closed,
}

/// One connection's state machine.
#[derive(Debug)]
pub struct Session {
    state: State,
    secret: [u8; RESUME_SECRET_BYTES],
    request_id: u64,
    heard_at: Duration,
    messages: TokenBucket,
    pings: TokenBucket,
    actions: TokenBucket,
    walls: WallsSent,
    /// From the client's `Hello`.
    pub visible_max: u32,
    /// The same.
    pub still_max: u32,
    /// The same.
    pub wants_layers: bool,
}

impl Session {
    /// A connection whose handshake ended at `now`. `secret` and `request_id` are fresh random values; they are used if
    /// the client signs in.
    #[must_use]
    pub fn new(now: Duration, config: &SessionConfig, secret: [u8; RESUME_SECRET_BYTES], request_id: u64) -> Self {
        Self {
            state: State::Fresh { until: now + config.hello_deadline },
            secret,
            request_id,
            heard_at: now,
            messages: TokenBucket::new(now, CLIENT_MESSAGES_PER_S, CLIENT_MESSAGES_BURST),
            pings: TokenBucket::new(now, PINGS_PER_S, PINGS_BURST),
            actions: TokenBucket::new(now, config.actions_per_s, config.actions_per_s.saturating_mul(ACTIONS_BURST_S)),
            walls: WallsSent::Unwanted,
            visible_max: 0,
            still_max: 0,
            wants_layers: false,
        }
    }

    /// The session, from the moment that its character is known.
    #[must_use]
    pub fn key(&self) -> Option<SessionKey> {
        match &self.state {
            State::Joining { joining, .. } => joining.key(),
            State::Playing(playing) | State::Leaving { playing, .. } => Some(playing.key),
            State::Fresh { .. } | State::Closed => None,
        }
    }

    /// The group that it is attached to or attaches to.
    #[must_use]
    pub fn group(&self) -> Option<GroupId> {
        match &self.state {
            State::Joining { joining, .. } => joining.group(),
            State::Playing(playing) | State::Leaving { playing, .. } => Some(playing.group),
            State::Fresh { .. } | State::Closed => None,
        }
    }

    /// The region that had the session last for certain: frames follow its ticks.
    #[must_use]
    pub fn home(&self) -> Option<GroupId> {
        match &self.state {
            State::Playing(playing) | State::Leaving { playing, .. } => Some(playing.home),
            State::Fresh { .. } | State::Joining { .. } | State::Closed => None,
        }
    }

    /// Whether a region has the session for certain: else, what it says of the character is about an earlier time.
    #[must_use]
    pub fn is_at(&self, group: GroupId) -> bool {
        match &self.state {
            State::Playing(playing) | State::Leaving { playing, .. } => playing.is_at(group),
            State::Fresh { .. } | State::Joining { .. } | State::Closed => false,
        }
    }

    /// Whether the client has not said anything yet.
    #[must_use]
    pub fn is_fresh(&self) -> bool {
        matches!(self.state, State::Fresh { .. })
    }

    /// Whether frames may be sent.
    #[must_use]
    pub fn is_playing(&self) -> bool {
        matches!(self.state, State::Playing(_))
    }

    /// Whether the end was decided.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed)
    }

    /// Replies that wait for a frame, while playing.
    pub fn replies_mut(&mut self) -> Option<&mut Replies> {
        match &mut self.state {
            State::Playing(playing) => Some(&mut playing.replies),
            _ => None,
        }
    }

    /// Inputs given to the region and not applied yet.
    #[must_use]
    pub fn unacked(&self) -> usize {
        match &self.state {
            State::Playing(playing) | State::Leaving { playing, .. } => playing.unacked.len(),
            _ => 0,
        }
    }

    /// A binary WebSocket message.
    pub fn handle_message(&mut self, now: Duration, config: &SessionConfig, bytes: Bytes, out: &mut Vec<Effect>) {
        if !self.open_for_message(now, out) {
            return;
        }
        let size = bytes.len();
        let message = ClientMessage::decode(bytes);
        let is_hello = matches!(message, Ok(ClientMessage { body: Some(Body::Hello(_)) }));
        let limit = if is_hello { HELLO_MAX_BYTES } else { CLIENT_MESSAGE_MAX_BYTES };
        if size > limit {
            let reason = format!("message of {size} bytes exceeds the limit of {limit}");
            return self.refuse(Refusal::new(Code::TooLarge, reason), out);
        }
        let body = match message {
            Ok(ClientMessage { body: Some(body) }) => body,
            Ok(ClientMessage { body: None }) => {
                return self.refuse(Refusal::new(Code::Malformed, "message without a body"), out);
            }
            Err(error) => return self.refuse(Refusal::new(Code::Malformed, error.to_string()), out),
        };
        self.heard_at = now;
        // The table of legal messages. Whatever is not in it is refused.
        match (&mut self.state, body) {
            (State::Fresh { .. }, Body::Hello(hello)) => self.join(now, config, hello, out),
            (State::Joining { .. } | State::Playing(_), Body::Ping(ping)) => {
                if self.pings.take(now) {
                    out.push(Effect::Pong { client_ms: ping.client_ms });
                } else {
                    self.refuse(Refusal::new(Code::TooMany, format!("more than {PINGS_PER_S} pings a second")), out);
                }
            }
            (State::Playing(_), Body::Commands(commands)) => self.take_commands(now, commands, out),
            (State::Playing(_), Body::Goodbye(_)) => self.leave(now, out),
            (State::Fresh { .. }, body @ (Body::Commands(_) | Body::Ping(_) | Body::Goodbye(_)))
            | (State::Joining { .. }, body @ (Body::Hello(_) | Body::Commands(_) | Body::Goodbye(_)))
            | (State::Playing(_), body @ Body::Hello(_)) => {
                let reason = format!("{} while {}", name_of(&body), self.state_name());
                self.refuse(Refusal::new(Code::WrongState, reason), out);
            }
            (State::Leaving { .. } | State::Closed, _) => {}
        }
    }

    /// A WebSocket control message: counts for the rate, but is no sign of life.
    pub fn handle_control(&mut self, now: Duration, out: &mut Vec<Effect>) {
        self.open_for_message(now, out);
    }

    /// Frames that are not the last of their message, empty ones as well: each counts for the rate.
    pub fn handle_fragments(&mut self, now: Duration, count: u32, out: &mut Vec<Effect>) {
        for _ in 0..count {
            if !self.open_for_message(now, out) {
                return;
            }
        }
    }

    /// Time passed. Call a few times a second.
    pub fn handle_time(&mut self, now: Duration, config: &SessionConfig, out: &mut Vec<Effect>) {
        if let State::Playing(playing) | State::Leaving { playing, .. } = &mut self.state {
            playing.give_next(now, &mut self.actions, false, out);
        }
        match &mut self.state {
            State::Fresh { until } if now >= *until => {
                self.refuse(Refusal::new(Code::IdleTimeout, "timed out waiting for Hello"), out);
            }
            State::Joining { joining, until } => {
                if now >= *until {
                    let reason = format!("{} took too long", joining.stage_name());
                    let refusal = Refusal::new(Code::Unavailable, reason);
                    let retry_after_ms = refusal.retry_after_ms.max(joining.wait_ms());
                    self.refuse(Refusal { retry_after_ms, ..refusal }, out);
                } else {
                    joining.handle_time(now, out);
                }
            }
            State::Playing(playing) => {
                if now.saturating_sub(self.heard_at) >= config.idle_timeout {
                    self.refuse(Refusal::new(Code::IdleTimeout, "the client was idle for too long"), out);
                } else if let Some(transit) = &playing.transit {
                    if transit.is_lost(now, config.join_deadline) {
                        self.refuse(Refusal::new(Code::Unavailable, "no region has this character"), out);
                    } else {
                        playing.look_for(now, out);
                    }
                } else if playing.is_unanswered(now) {
                    // With the attach: if another one is in force, or the session is over, its answer says so.
                    out.push(playing.attach_effect());
                    playing.asked_again = playing.asked_again.map(|_| now);
                    playing.resend(now, out);
                }
            }
            State::Leaving { until, .. } if now >= *until => {
                self.detach(true, out);
                self.state = State::Closed;
                out.push(Effect::Close(Refusal::new(Code::Goodbye, "goodbye")));
            }
            State::Leaving { playing, .. } => playing.look_for(now, out),
            State::Fresh { .. } | State::Closed => {}
        }
    }

    /// Counts a message. `false` if nothing more is read, or it is one too many.
    fn open_for_message(&mut self, now: Duration, out: &mut Vec<Effect>) -> bool {
        if matches!(self.state, State::Leaving { .. } | State::Closed) {
            return false;
        }
        if !self.messages.take(now) {
            self.refuse(
                Refusal::new(Code::TooMany, format!("more than {CLIENT_MESSAGES_PER_S} messages a second")),
                out,
            );
            return false;
        }
        true
    }

    fn state_name(&self) -> &'static str {
        match self.state {
            State::Fresh { .. } => "fresh",
            State::Joining { .. } => "joining",
            State::Playing(_) => "playing",
            State::Leaving { .. } | State::Closed => "closing",
        }
    }
}

impl Playing {
    fn attach_effect(&self) -> Effect {
        Effect::Attach { group: self.group, order: self.attach_order() }
    }

    fn attach_order(&self) -> AttachOrder {
        AttachOrder {
            character: self.key.character.0,
            epoch: self.key.epoch.0,
            attach: self.key.attach.0,
            secret_hash: Bytes::copy_from_slice(&self.secret_hash),
            // Not what this edge has: the region forgets what the client acknowledged, and this connection may be dead.
            last_reply_seq: self.acked_reply_seq,
        }
    }

    /// Whether inputs or a repeated attach have waited too long for the region.
    fn is_unanswered(&self, now: Duration) -> bool {
        let given_at = (self.unacked.released().len() > 0).then_some(self.given_at);
        given_at.into_iter().chain(self.asked_again).any(|at| now.saturating_sub(at) >= RESEND_AFTER)
    }

    fn resend(&mut self, now: Duration, out: &mut Vec<Effect>) {
        self.given_at = now;
        let inputs: Vec<_> = self.unacked.released().cloned().collect();
        if !inputs.is_empty() {
            out.push(Effect::Inputs { group: self.group, inputs: self.inputs(inputs) });
        }
    }

    /// Everything that the region may not know: inputs, or else at least what the client acknowledged.
    fn send_all(&mut self, now: Duration, out: &mut Vec<Effect>) {
        self.given_at = now;
        let inputs: Vec<_> = self.unacked.released().cloned().collect();
        if !inputs.is_empty() || self.acked_reply_seq > 0 {
            out.push(Effect::Inputs { group: self.group, inputs: self.inputs(inputs) });
        }
    }

    /// To an owner that knows nothing of this edge. One that has not shown the session is not given inputs.
    fn begin_again(&mut self, now: Duration, out: &mut Vec<Effect>) {
        self.asked_again = Some(now);
        out.push(self.attach_effect());
        match &mut self.transit {
            Some(transit) => transit.asked(now),
            None => self.resend(now, out),
        }
    }
}

/// Whether it went to a region: else it left the world.
fn is_region(moved: &SessionMoved) -> bool {
    GroupId(moved.group).kind() == Some(GroupKind::Region)
}

fn detach_order(key: SessionKey, goodbye: bool) -> DetachOrder {
    let SessionKey { character, epoch, attach, secret } = key;
    DetachOrder { character: character.0, epoch: epoch.0, attach: attach.0, goodbye, secret_tag: secret.0 }
}

/// A refusal with a code that came from elsewhere.
fn refusal_of(code: u32, reason: &str) -> Refusal {
    match Code::from_u32(code) {
        Some(Code::Goodbye) => Refusal::new(Code::Goodbye, "goodbye"),
        Some(Code::Unloadable) => Refusal::new(
            Code::Unloadable,
            "this character cannot be loaded because of an error in the game; it is safe, and can enter after a fix",
        ),
        Some(known) if known != Code::Ok => Refusal::new(known, reason),
        _ => Refusal::new(Code::Internal, format!("{reason}, code {code}")),
    }
}

fn name_of(body: &Body) -> &'static str {
    match body {
        Body::Hello(_) => "Hello",
        Body::Commands(_) => "Commands",
        Body::Ping(_) => "Ping",
        Body::Goodbye(_) => "Goodbye",
    }
}

#[cfg(test)]
mod tests;
