//! What a port does when it cannot take a connection.

use std::io;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Before the next attempt.
const PAUSE: Duration = Duration::from_millis(50);
/// How often the log repeats it: a process with no descriptor left fails twenty times a second.
const REMIND: Duration = Duration::from_secs(10);

/// Remembers what the log was told of connections that a port cannot take.
pub struct AcceptBackoff {
    port: &'static str,
    told_at: Option<Instant>,
}

impl AcceptBackoff {
    /// Nothing has failed yet. `port` says in the log which one it is.
    #[must_use]
    pub fn new(port: &'static str) -> Self {
        Self { port, told_at: None }
    }

    /// Out of descriptors, or a connection that died in the queue. Waits a moment, or the loop that accepts would spin.
    pub async fn pause(&mut self, error: &io::Error) {
        if self.is_news(Instant::now()) {
            tracing::warn!(%error, "{}: accept failed", self.port);
        }
        sleep(PAUSE).await;
    }

    fn is_news(&mut self, now: Instant) -> bool {
        let is_news = self.told_at.is_none_or(|at| now >= at + REMIND);
        if is_news {
            self.told_at = Some(now);
        }
        is_news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_log_is_told_at_once_and_then_from_time_to_time() {
        let (mut backoff, begun) = (AcceptBackoff::new("a port"), Instant::now());
        let told = (0..400).filter(|attempt| backoff.is_news(begun + PAUSE * *attempt)).count();
        assert_eq!(told, 2, "in twenty seconds");
    }
}
