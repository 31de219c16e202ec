//! What a session asks of the edge's shell.

use marchland_proto::client::{Waiting, Walls, Welcome};
use marchland_proto::codes::Code;
use marchland_proto::storage::{AttachOrder, DetachOrder, SessionInputs};
use marchland_types::{CharacterId, GroupId};

use super::RETRY_AFTER_MS;

/// What the shell must do, in order. Nothing needs to be durable before any of it: an edge holds no data.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Ask the directory to admit a character; answer with [`super::Session::handle_signed_in`].
    SignIn {
        /// Proves the account.
        token: String,
        /// Of this account's character.
        character_name: String,
        /// SHA-256 of the secret that the client will be given.
        secret_hash: [u8; 32],
        /// The same for every attempt.
        request_id: u64,
    },
    /// Find out which group holds a character; answer with [`super::Session::handle_located`].
    Locate {
        /// Its character.
        character: CharacterId,
    },
    /// To the region: this client is here. Its replies and own state are wanted from now on.
    Attach {
        /// The region's group.
        group: GroupId,
        /// As the region is to log it.
        order: AttachOrder,
    },
    /// The character is on its way to another region: what that says of the session is wanted from now on, and what the
    /// one before says no more. Nothing is asked of either.
    Watch {
        /// The region's group.
        group: GroupId,
        /// Proves to that region that the client is here.
        order: AttachOrder,
    },
    /// The region that is watched has the session: frames follow its ticks from now on.
    Arrived {
        /// The region's group.
        group: GroupId,
    },
    /// To the region: inputs that it has not been given, or that go again.
    Inputs {
        /// The region's group.
        group: GroupId,
        /// In the order of their numbers.
        inputs: SessionInputs,
    },
    /// To the region: this client is gone.
    Detach {
        /// The region's group.
        group: GroupId,
        /// As the region is to log it.
        order: DetachOrder,
    },
    /// To the client, first of all: it plays now, and frames may follow.
    Welcome(Box<Welcome>),
    /// To the client, before `Welcome` or at any time after it: the walls to predict movement against.
    Walls(Walls),
    /// To the client: how long it takes until its turn.
    Waiting(Waiting),
    /// To the client: the answer to a ping, with the edge's clock.
    Pong {
        /// What the client sent.
        client_ms: u64,
    },
    /// To the client: `Refused`, then the end of the connection. Nothing comes after it.
    Close(Refusal),
    /// The socket is gone already: forget the connection. Nothing comes after it.
    Forget,
}

/// Why a connection ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// Stable code.
    pub code: Code,
    /// English, for logs.
    pub reason: String,
    /// When to try again, in milliseconds; 0 says nothing about it.
    pub retry_after_ms: u32,
    /// Where to go instead; empty says nothing about it.
    pub other_edge: String,
}

impl Refusal {
    /// With the waiting time that suits the code.
    #[must_use]
    pub fn new(code: Code, reason: impl Into<String>) -> Self {
        let waits = matches!(code, Code::TooMany | Code::Full | Code::Unavailable | Code::NotAdmitted | Code::Internal);
        let retry_after_ms = if waits { RETRY_AFTER_MS } else { 0 };
        Self { code, reason: reason.into(), retry_after_ms, other_edge: String::new() }
    }
}
