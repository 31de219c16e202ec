//! Resolves host names, even when every lookup is slow.
//!
//! While the first name server is down, the C library waits 5 s for it at each lookup. That is longer than most callers
//! wait, and a lookup cannot be cancelled. So each address has at most one lookup running, on its own thread, and the
//! answer is kept for callers that try again. A kept answer is used only while a newer one is late or fails.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// Longest wait for a host name's addresses. The C library tries up to three name servers, for 5 s each.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a new answer is waited for when there is an earlier one.
const FRESH_WITHIN: Duration = Duration::from_millis(100);

/// Shared by the process, because the threads that it bounds belong to no runtime.
pub(super) static SYSTEM: Lookups = Lookups::by(|address| Ok(address.to_socket_addrs()?.collect()));

type Answer = Result<Vec<SocketAddr>, String>;

/// The lookups of each `host:port`. Those come from configuration and from cluster members, never from players.
pub(super) struct Lookups {
    resolver: fn(&str) -> io::Result<Vec<SocketAddr>>,
    names: Mutex<BTreeMap<String, watch::Sender<Name>>>,
}

#[derive(Default)]
struct Name {
    is_running: bool,
    latest: Option<Answer>,
}

impl Lookups {
    const fn by(resolver: fn(&str) -> io::Result<Vec<SocketAddr>>) -> Self {
        Self { resolver, names: Mutex::new(BTreeMap::new()) }
    }

    /// The socket addresses of `host:port`. Cancel-safe: the lookup continues.
    pub(super) async fn resolve(&self, address: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(literal) = address.parse() {
            return Ok(vec![literal]);
        }
        let mut name = self.start(address)?;
        let patience = if matches!(name.borrow().latest, Some(Ok(_))) { FRESH_WITHIN } else { LOOKUP_TIMEOUT };
        // In time or not, the latest answer counts.
        let _ = timeout(patience, name.changed()).await;
        let latest = name.borrow().latest.clone().unwrap_or_else(|| Err("no name server responded".into()));
        latest.map_err(|reason| io::Error::other(format!("cannot resolve {address}: {reason}")))
    }

    /// Starts a lookup unless one is running. The receiver changes when it ends.
    fn start(&self, address: &str) -> io::Result<watch::Receiver<Name>> {
        let mut names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        let name = names.entry(address.to_owned()).or_default();
        let (receiver, mut started) = (name.subscribe(), Ok(()));
        name.send_if_modified(|state| {
            if !state.is_running {
                let (name, resolver, address) = (name.clone(), self.resolver, address.to_owned());
                let look_up = move || {
                    let answer = resolver(&address).map_err(|error| error.to_string());
                    name.send_modify(|name| {
                        let kept = name.latest.take().filter(|earlier| earlier.is_ok() && answer.is_err());
                        *name = Name { is_running: false, latest: kept.or(Some(answer)) };
                    });
                };
                started = std::thread::Builder::new().name("lookup".into()).spawn(look_up).map(drop);
                state.is_running = started.is_ok();
            }
            false
        });
        started.map(|()| receiver)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicU16, Ordering};

    use super::*;

    #[tokio::test]
    async fn an_answer_outlasts_its_name_server() {
        static ASKED: AtomicU16 = AtomicU16::new(0);
        let lookups = Lookups::by(|_| match ASKED.fetch_add(1, Ordering::Relaxed) {
            0 => Ok(vec![([127, 0, 0, 1], 1).into()]),
            _ => Err(io::ErrorKind::ConnectionRefused.into()),
        });
        let first = lookups.resolve("node:1").await.unwrap();
        lookups.start("node:1").unwrap().changed().await.unwrap();
        assert_eq!(lookups.resolve("node:1").await.unwrap(), first);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_lookup_runs_once_and_serves_later_callers() {
        static ANSWER: Barrier = Barrier::new(2);
        static STARTED: AtomicU16 = AtomicU16::new(0);
        let lookups = Lookups::by(|_| {
            let port = STARTED.fetch_add(1, Ordering::Relaxed) + 1;
            ANSWER.wait();
            Ok(vec![([127, 0, 0, 1], port).into()])
        });
        let port = async || lookups.resolve("node:1").await.map(|found| found[0].port());
        let answer = async || {
            let mut name = lookups.start("node:1").unwrap();
            ANSWER.wait();
            name.changed().await.unwrap();
        };
        for _ in 0..10 {
            assert!(timeout(Duration::from_secs(2), port()).await.is_err(), "callers give up");
        }
        assert!(port().await.unwrap_err().to_string().contains("cannot resolve node:1"));
        answer().await;
        let within_a_deadline = timeout(Duration::from_secs(1), port()).await;
        assert_eq!(within_a_deadline.unwrap().unwrap(), 1, "the second lookup is still running");
        answer().await;
        assert_eq!(STARTED.load(Ordering::Relaxed), 2);
        assert_eq!(port().await.unwrap(), 2, "a changed address is followed");
        answer().await;
    }
}
