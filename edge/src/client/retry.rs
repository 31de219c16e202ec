//! When and where a client reconnects, as `base/proto/README.md` specifies. There is no I/O here, and no clock.

use std::time::Duration;

use marchland_proto::codes::Code;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;
use tokio::time::Instant;

use super::{ClientError, ResumeKey};

const BACKOFF_MIN: Duration = Duration::from_millis(250);
/// Well below the time after which an edge closes an idle connection.
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(2);

/// A client's timeouts. The default has the protocol's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// For a token, and for the WebSocket handshake. A paused edge accepts connections, but never answers.
    pub open_within: Duration,
    /// From `SignIn`, or from the latest `Waiting`, to the answer.
    pub sign_in_within: Duration,
    /// The same for `Resume`.
    pub resume_within: Duration,
    /// The silence after which an edge is pinged, and the interval of further pings.
    pub ping_after: Duration,
    /// The silence after which an edge is given up.
    pub silent_max: Duration,
    /// The longest pause between two attempts, unless the server asks for more.
    pub backoff_max: Duration,
}

impl Policy {
    const PROTOCOL: Self = Self {
        open_within: Duration::from_millis(2_500),
        sign_in_within: Duration::from_secs(10),
        resume_within: Duration::from_secs(10),
        ping_after: Duration::from_millis(500),
        silent_max: Duration::from_millis(2_500),
        backoff_max: Duration::from_secs(5),
    };

    /// For tools that measure how soon a cluster recovers. A growing backoff would hide that.
    pub const EAGER: Self = Self { backoff_max: BACKOFF_MIN, ..Self::PROTOCOL };

    /// With one timeout for every step of connecting.
    #[must_use]
    pub const fn connect_within(self, limit: Duration) -> Self {
        Self { open_within: limit, sign_in_within: limit, resume_within: limit, ..self }
    }
}

impl Default for Policy {
    fn default() -> Self {
        Self::PROTOCOL
    }
}

/// The state of one player between connections.
pub struct Retry {
    pub(super) policy: Policy,
    /// `host:port` of each edge.
    edges: Vec<String>,
    /// Indices into `edges`, the next one first. They are shuffled, so that a failed edge's players spread out.
    order: Vec<usize>,
    key: Option<ResumeKey>,
    backoff: Duration,
    due: Option<Instant>,
    random: Pcg64Mcg,
}

impl Retry {
    /// The player's `number` chooses its first edge, and seeds its delays.
    ///
    /// # Panics
    /// If there is no edge.
    #[must_use]
    pub fn new(policy: Policy, edges: Vec<String>, number: usize) -> Self {
        let (mut random, mut order) = (Pcg64Mcg::seed_from_u64(number as u64), Vec::from_iter(0..edges.len()));
        order.swap(0, number % edges.len());
        order[1..].shuffle(&mut random);
        Self { policy, edges, order, key: None, backoff: BACKOFF_MIN, due: None, random }
    }

    /// The index and address of the current connection's edge, or of the next attempt's.
    #[must_use]
    pub fn edge(&self) -> (usize, &str) {
        (self.order[0], &self.edges[self.order[0]])
    }

    /// The earliest time for the next attempt.
    #[must_use]
    pub fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Whether the next attempt resumes a session.
    #[must_use]
    pub fn has_session(&self) -> bool {
        self.key.is_some()
    }

    /// Makes the next attempt a sign-in.
    pub fn forget_session(&mut self) {
        self.key = None;
    }

    /// Makes the next attempt at the following edge.
    pub fn skip_edge(&mut self) {
        self.order.rotate_left(1);
    }

    /// Begins an attempt, and returns its key unless it has to sign in.
    pub fn begin(&mut self) -> Option<ResumeKey> {
        let key = self.key.clone();
        // An attempt that gets no answer may still have counted.
        self.key.iter_mut().for_each(|key| key.attach_number += 1);
        key
    }

    /// A connection has ended after its `Welcome`. Returns the same as [`Retry::failed`].
    pub fn lost(&mut self, now: Instant, key: ResumeKey, error: &ClientError) -> bool {
        (self.key, self.backoff) = (Some(key), Duration::ZERO);
        self.failed(now, error)
    }

    /// An attempt has failed. Returns whether the protocol says to try again.
    pub fn failed(&mut self, now: Instant, error: &ClientError) -> bool {
        use Code::*;
        if matches!(error.code(), Some(BadResume | Superseded | Goodbye | Kicked | Banned)) {
            self.key = None;
        }
        let passing =
            [TooMany, Full, GoingAway, IdleTimeout, SequenceGap, Unavailable, NotAdmitted, Internal, BadResume];
        let asked_ms = match error {
            ClientError::Lost(_) => Some(0),
            ClientError::Refused(it) => error.code().filter(|code| passing.contains(code)).map(|_| it.retry_after_ms),
            ClientError::Protocol(_) | ClientError::Window => None,
        };
        let pause = self.backoff.mul_f64(self.random.random_range(0.5..=1.0));
        self.due = Some(now + pause.max(Duration::from_millis(asked_ms.unwrap_or(0).into())));
        self.backoff = (self.backoff * 2).max(BACKOFF_MIN).min(self.policy.backoff_max);
        // Load goes only to the edges that the caller has listed.
        let named = error.other_edge().and_then(|url| url.trim_end_matches('/').rsplit("://").next());
        let turns = self.order.iter().position(|at| Some(&*self.edges[*at]) == named);
        self.order.rotate_left(turns.unwrap_or(1));
        asked_ms.is_some()
    }
}

/// Notices an edge that has gone silent.
pub(super) struct Watchdog {
    pub(super) heard_at: Instant,
    pub(super) sent_at: Instant,
    checked_at: Instant,
    pinged_at: Instant,
}

impl Watchdog {
    pub(super) fn new(now: Instant) -> Self {
        Self { heard_at: now, sent_at: now, checked_at: now, pinged_at: now }
    }

    /// Whether to send a ping now.
    pub(super) fn check(&mut self, now: Instant, policy: &Policy) -> Result<bool, ClientError> {
        // A pause of the client itself does not count, because unread messages may be waiting.
        self.heard_at += (now - self.checked_at.max(self.heard_at)).saturating_sub(policy.ping_after);
        self.checked_at = now;
        if now - self.heard_at > policy.silent_max {
            return Err(ClientError::Lost(format!("nothing received for {} ms", policy.silent_max.as_millis())));
        }
        let pings =
            now - self.heard_at.max(self.pinged_at) >= policy.ping_after || now - self.sent_at >= KEEP_ALIVE_EVERY;
        if pings {
            (self.pinged_at, self.sent_at) = (now, now);
        }
        Ok(pings)
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::client::Refused;

    use super::*;

    fn refused(code: Code, retry_after_ms: u32, other_edge: &str) -> ClientError {
        let other_edge = other_edge.into();
        ClientError::Refused(Refused { code: code as u32, retry_after_ms, other_edge, ..Refused::default() })
    }

    fn after(now: Instant, error: &ClientError) -> (Retry, bool) {
        let mut retry = Retry::new(Policy::default(), ["a:1", "b:1", "c:1"].map(Into::into).into(), 3);
        let is_passing = retry.lost(now, ResumeKey::default(), error);
        (retry, is_passing)
    }

    #[test]
    fn each_attempt_has_the_next_edge_the_next_attach_number_and_a_longer_pause() {
        let (now, lost) = (Instant::now(), ClientError::Lost(String::new()));
        let (mut retry, _) = after(now, &lost);
        for (attempt, most_ms) in (0..).zip([0, 250, 500, 1_000, 2_000, 4_000, 5_000, 5_000]) {
            assert!((most_ms / 2..=most_ms).contains(&(retry.due().unwrap() - now).as_millis()));
            assert_eq!((retry.begin().unwrap().attach_number, retry.edge().0 == 0), (attempt, attempt % 3 == 2));
            assert!(retry.failed(now, &lost));
        }
    }

    #[test]
    fn a_refusal_says_whether_when_and_where_to_return() {
        let now = Instant::now();
        for (code, expected) in [
            (Code::Full, (true, true, 700)),
            (Code::BadResume, (true, false, 700)),
            (Code::Superseded, (false, false, 0)),
            (Code::BadToken, (false, true, 0)),
        ] {
            let (retry, is_passing) = after(now, &refused(code, 700, ""));
            assert_eq!((is_passing, retry.has_session(), (retry.due().unwrap() - now).as_millis()), expected);
        }
        for (url, edge) in [("ws://b:1", 1), ("wss://c:1/", 2)] {
            assert_eq!(after(now, &refused(Code::GoingAway, 0, url)).0.edge().0, edge);
        }
    }

    #[test]
    fn a_silent_edge_is_pinged_and_then_left_unless_the_client_was_paused() {
        let (began, policy) = (Instant::now(), Policy::default());
        let mut watchdog = Watchdog::new(began);
        let mut check = |ms| watchdog.check(began + Duration::from_millis(ms), &policy).ok();
        (1..=25).for_each(|tenths| assert_eq!(check(tenths * 100), Some(tenths % 5 == 0)));
        assert_eq!(check(2_600), None);
        assert!(Watchdog::new(began).check(began + Duration::from_secs(60), &policy).unwrap());
    }
}
