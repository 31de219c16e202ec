//! Players who log in, and do nothing else.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use marchland_bots::Target;
use marchland_edge::client::{ClientError, ClientOptions, Login, PlayerClient, Policy, Session};
use marchland_proto::net::TokioTransport;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// A player who is not in after this long counts as refused for good.
pub const GIVEN_UP_AFTER: Duration = Duration::from_secs(60);

/// What players met on their way in.
#[derive(Default)]
pub struct Met {
    /// Players who are in.
    pub inside: AtomicU64,
    /// Times that one was refused.
    pub refusals: AtomicU64,
    /// Refusals that did not say when to come back.
    pub without_time: AtomicU64,
    /// Connections that were lost.
    pub lost: AtomicU64,
}

/// A connected player.
pub type Client = PlayerClient<tokio::net::TcpStream>;

/// One attempt to log in.
pub async fn connect(target: &Target, login: &Login) -> Result<Client, ClientError> {
    PlayerClient::connect(&TokioTransport, &target.address, &options(), login).await
}

fn options() -> ClientOptions {
    ClientOptions { tls: None, client_name: "marchland bench".into() }
}

/// Thousands of players share one process, so a slow handshake does not mean that the edge is down.
pub fn patient() -> Policy {
    Policy::default().connect_within(GIVEN_UP_AFTER)
}

/// Player `number`, who may use all edges.
pub fn session(targets: &[Target], policy: Policy, number: usize, name: String) -> Session<TokioTransport> {
    Session::new(TokioTransport, options(), Target::retry(targets, policy, number), name)
}

/// Logs in, however often that takes, and stays. Returns how long it took; none if it did not come about.
pub async fn play(
    number: usize,
    targets: Arc<[Target]>,
    (name, token): (String, String),
    (met, mut stop): (Arc<Met>, watch::Receiver<bool>),
    began: Instant,
) -> Option<Duration> {
    let count = |error: &ClientError| match error {
        ClientError::Refused(refused) => {
            met.refusals.fetch_add(1, Relaxed);
            met.without_time.fetch_add((refused.retry_after_ms == 0).into(), Relaxed);
        }
        ClientError::Lost(_) | ClientError::Protocol(_) | ClientError::Window => _ = met.lost.fetch_add(1, Relaxed),
    };
    let mut session = session(&targets, patient(), number, name);
    let connect = session.connect(|_| std::future::ready(Ok(token.clone())), count);
    let mut client = timeout_at(began + GIVEN_UP_AFTER, connect).await.ok()?.ok()?;
    let waited = began.elapsed();
    met.inside.fetch_add(1, Relaxed);
    loop {
        tokio::select! {
            heard = client.next() => if heard.is_err() { return Some(waited) },
            // Sent or dropped: either way it is over.
            _ = stop.changed() => return Some(waited),
        }
    }
}
