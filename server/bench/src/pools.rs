//! A node's CPU time by thread pool, read from the kernel. A pool cannot use more cores than it has threads.

use std::ops::{Add, Index, Sub};

use anyhow::Context;
use serde::{Serialize, Serializer};
use tokio::time::Instant;

use super::process::cpu_us;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pool {
    /// Raft, gRPC and the transitions of keyed groups.
    Raft,
    Region,
    Edge,
    Log,
    Keyed,
    Services,
    Other,
}

impl Pool {
    pub(super) const ALL: [Self; 7] =
        [Self::Raft, Self::Region, Self::Edge, Self::Log, Self::Keyed, Self::Services, Self::Other];
    pub(super) const NAMES: [&str; 7] = ["raft", "region", "edge", "log", "keyed", "services", "other"];

    /// A raft runtime with one thread runs on the main thread, which has the name of the executable.
    fn of(thread: &str, main: &str) -> Self {
        match thread.trim_end_matches(|c: char| c.is_ascii_digit()) {
            name if name == "cluster" || thread == main => Self::Raft,
            "region-" => Self::Region,
            "edge-" => Self::Edge,
            "raft-log" => Self::Log,
            "keyed" => Self::Keyed,
            "services" => Self::Services,
            _ => Self::Other,
        }
    }

    /// On a node with the default configuration.
    pub(super) fn threads(self, cores: u32) -> u32 {
        match self {
            Self::Raft if cores < 6 => 1,
            Self::Raft | Self::Region | Self::Edge => (cores / 2).max(1),
            Self::Log | Self::Keyed | Self::Services | Self::Other => 1,
        }
    }
}

impl Serialize for Pool {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(Self::NAMES[*self as usize])
    }
}

/// A figure for each of [`Pool::ALL`].
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Pools(pub(super) [f64; 7]);

impl Pools {
    /// The CPU time of a node since it started.
    pub(super) fn used_us(pid: u32) -> anyhow::Result<Self> {
        let main = std::fs::read_to_string(format!("/proc/{pid}/comm")).with_context(|| format!("process {pid}"))?;
        let mut pools = Self::default();
        cpu_us(pid)?.iter().for_each(|(thread, us)| pools.0[Pool::of(thread, main.trim()) as usize] += us);
        Ok(pools)
    }

    pub(super) fn with(self, other: Self, combine: impl Fn(f64, f64) -> f64) -> Self {
        Self(Pool::ALL.map(|pool| combine(self[pool], other[pool])))
    }

    pub(super) fn times(self, factor: f64) -> Self {
        Self(self.0.map(|value| value * factor))
    }

    pub(super) fn total(self) -> f64 {
        self.0.iter().sum()
    }
}

impl Index<Pool> for Pools {
    type Output = f64;

    fn index(&self, pool: Pool) -> &f64 {
        &self.0[pool as usize]
    }
}

impl Add for Pools {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        self.with(other, Add::add)
    }
}

/// Noise must not make a cost negative.
impl Sub for Pools {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self.with(other, |a, b| (a - b).max(0.0))
    }
}

impl Serialize for Pools {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(Pool::NAMES.into_iter().zip(self.0).chain([("total", self.total())]))
    }
}

/// Runs `work`, which counts events. Returns their number a second, and the CPU usage of each set of processes
/// meanwhile, in percent of a core.
pub(super) async fn during<const N: usize>(
    sets: [&[u32]; N],
    work: impl Future<Output = anyhow::Result<u64>>,
) -> anyhow::Result<(f64, [Pools; N])> {
    let used = |pids: &&[u32]| pids.iter().try_fold(Pools::default(), |sum, pid| Ok(sum + Pools::used_us(*pid)?));
    let read = || sets.iter().map(used).collect::<anyhow::Result<Vec<_>>>();
    let (before, began) = (read()?, Instant::now());
    let (events, after, seconds) = (work.await?, read()?, began.elapsed().as_secs_f64());
    Ok((events as f64 / seconds, std::array::from_fn(|set| (after[set] - before[set]).times(1e-4 / seconds))))
}

/// Waits, and returns by how much a counter has grown. For [`during`].
pub(super) async fn growth(seconds: u64, counter: impl Fn() -> u64) -> anyhow::Result<u64> {
    let before = counter();
    tokio::time::sleep(std::time::Duration::from_secs(seconds)).await;
    Ok(counter() - before)
}
