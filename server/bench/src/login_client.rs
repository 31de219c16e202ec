//! Players who log in, and do nothing else.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use marchland_bots::Target;
use marchland_edge::client::{ClientError, ClientOptions, Login, PlayerClient};
use marchland_proto::net::TokioTransport;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// Whoever is not in after this long was refused for good.
pub const GIVEN_UP_AFTER: Duration = Duration::from_secs(60);
/// Pauses after a lost socket, as the protocol has them.
const BACKOFF_MS: [u64; 6] = [0, 250, 500, 1_000, 2_000, 4_000];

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
    let options = ClientOptions { tls: None, client_name: "marchland bench".into() };
    PlayerClient::connect(&TokioTransport, &target.address, &options, login).await
}

/// Logs in, however often that takes, and stays. Returns how long it took; none if it did not come about.
pub async fn play(
    number: usize,
    targets: Arc<[Target]>,
    login: Login,
    (met, mut stop): (Arc<Met>, watch::Receiver<bool>),
    began: Instant,
) -> Option<Duration> {
    let mut attempt = 0;
    let mut client = loop {
        let target = &targets[(number + attempt) % targets.len()];
        let left = GIVEN_UP_AFTER.checked_sub(began.elapsed())?;
        let mut pause = Duration::from_millis(BACKOFF_MS[attempt.min(BACKOFF_MS.len() - 1)]);
        match timeout(left, connect(target, &login)).await.ok()? {
            Ok(client) => break client,
            Err(ClientError::Refused(refused)) => {
                met.refusals.fetch_add(1, Relaxed);
                if refused.retry_after_ms == 0 {
                    met.without_time.fetch_add(1, Relaxed);
                    return None;
                }
                pause = pause.max(Duration::from_millis(refused.retry_after_ms.into()));
            }
            Err(ClientError::Lost(_) | ClientError::Protocol(_) | ClientError::Window) => {
                met.lost.fetch_add(1, Relaxed);
            }
        }
        attempt += 1;
        sleep(pause).await;
    };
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
