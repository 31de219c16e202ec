//! A rate limit for each of any number of keys, in a fixed amount of memory.
//!
//! Keys are hashed into a table of token buckets, so a flood of new keys cannot push out the count of an old one. Keys
//! that collide share a bucket. The hash is salted, so nobody can choose whom to collide with.

use sha2::{Digest, Sha256};

const BUCKETS: usize = 1 << 16;

/// Allows each key a burst of events, and then one in each interval.
pub struct RateLimit {
    burst: u32,
    interval_ms: u64,
    salt: u64,
    /// When each bucket is full again. Empty until the first event.
    full_at_ms: Vec<u64>,
}

impl RateLimit {
    /// `salt` must be unknown to clients.
    #[must_use]
    pub fn new(burst: u32, interval_ms: u64, salt: u64) -> Self {
        Self { burst, interval_ms, salt, full_at_ms: Vec::new() }
    }

    fn index(&self, key: &str) -> usize {
        let hash = Sha256::new().chain_update(self.salt.to_le_bytes()).chain_update(key).finalize();
        usize::from(u16::from_le_bytes([hash[0], hash[1]]))
    }

    /// Fails with the milliseconds until the key's next event is allowed.
    pub fn check(&self, key: &str, now_ms: u64) -> Result<(), u64> {
        let full_at_ms = self.full_at_ms.get(self.index(key)).copied().unwrap_or(0);
        match full_at_ms.saturating_sub(now_ms + u64::from(self.burst.saturating_sub(1)) * self.interval_ms) {
            0 => Ok(()),
            wait_ms => Err(wait_ms),
        }
    }

    /// Counts an event, even one beyond the limit.
    pub fn charge(&mut self, key: &str, now_ms: u64) {
        let index = self.index(key);
        self.full_at_ms.resize(BUCKETS, 0);
        self.full_at_ms[index] = self.full_at_ms[index].max(now_ms) + self.interval_ms;
    }

    /// Counts an event if it is allowed. See [`RateLimit::check`].
    pub fn take(&mut self, key: &str, now_ms: u64) -> Result<(), u64> {
        self.check(key, now_ms).map(|()| self.charge(key, now_ms))
    }

    /// Takes one event back.
    pub fn refund(&mut self, key: &str) {
        let index = self.index(key);
        if let Some(full_at_ms) = self.full_at_ms.get_mut(index) {
            *full_at_ms = full_at_ms.saturating_sub(self.interval_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_followed_by_one_event_in_each_interval() {
        let mut limit = RateLimit::new(3, 1000, 7);
        assert_eq!(
            [0, 0, 0, 0, 400].map(|now_ms| limit.take("a", now_ms)),
            [Ok(()), Ok(()), Ok(()), Err(1000), Err(600)]
        );
        assert_eq!(limit.take("b", 400), Ok(()));
        assert_eq!([1000, 1000].map(|now_ms| limit.take("a", now_ms)), [Ok(()), Err(1000)]);
        limit.refund("a");
        assert_eq!([1000, 1000].map(|now_ms| limit.take("a", now_ms)), [Ok(()), Err(1000)]);
    }

    #[test]
    fn other_keys_do_not_free_one_that_is_limited() {
        let mut limit = RateLimit::new(1, 1000, 7);
        limit.charge("victim", 0);
        (0..5_000).for_each(|other| limit.charge(&other.to_string(), 0));
        assert!(limit.check("victim", 0).is_err());
    }
}
