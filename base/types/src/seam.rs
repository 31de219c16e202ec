//! Time and randomness as traits, so that the simulator can replace them.
//!
//! Every crate that runs inside the simulator reads clocks and entropy through these traits alone (clippy's
//! `disallowed-methods` keeps the direct ways out). Implementations are chosen in `main` by a type parameter, never by
//! `cfg`. Byte streams, files and the keyed store have their own seams in the crates that need them.

use std::time::Duration;

/// The clocks of one node. Production reads the system's; the simulator gives every node its own, with skew.
pub trait Clock: Clone + Send + Sync + 'static {
    /// Time since some fixed moment of this process. Never goes back.
    fn monotonic(&self) -> Duration;

    /// Milliseconds since 1970-01-01 UTC as this machine believes. May jump in either direction.
    fn wall_ms(&self) -> u64;

    /// Milliseconds since 1970-01-01 UTC as the nodes of this machine's world agree, whatever its own clock says;
    /// `None` as long as that is not known. A clock without peers agrees with itself.
    fn agreed_ms(&self) -> Option<u64> {
        Some(self.wall_ms())
    }

    /// How long this machine's world has been down in all, in milliseconds. `None` until a majority of its nodes has
    /// been heard, also after an outage.
    fn downtime_ms(&self) -> Option<u64> {
        Some(0)
    }
}

/// A source of unpredictable bytes: secrets, ids of data folders, jitter.
pub trait Entropy: Clone + Send + Sync + 'static {
    /// Fills `out` with random bytes.
    fn fill(&self, out: &mut [u8]);

    /// A random number, for jitter and ids.
    fn next_u64(&self) -> u64 {
        let mut bytes = [0; 8];
        self.fill(&mut bytes);
        u64::from_le_bytes(bytes)
    }
}
