//! Adds up a world's outages, for the regions and instances that sleep through them.
//!
//! The world is up while a majority of its nodes hear each other. Each node records when it last saw that, and the sum
//! of the outages until then. A node that was away would count its own absence, so the smallest sum wins: any majority
//! includes a node that saw the world last.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::Uptime;
use marchland_region::Executor;
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_types::GroupId;
use prost::Message;
use tokio::sync::{oneshot, watch};

/// A shorter silence is not an outage. A round of questions takes two seconds, and one more if a node does not answer.
const OUTAGE_MIN: Duration = Duration::from_secs(5);
const FILE: &str = "uptime";
const FILE_MAX_BYTES: u64 = 64;

/// Clones share what they know.
#[derive(Clone, Default)]
pub(crate) struct WorldUptime {
    own: watch::Sender<Option<Uptime>>,
    round: Arc<Mutex<Round>>,
}

#[derive(Default)]
struct Round {
    /// The records of the peers that have answered.
    heard: Vec<Uptime>,
    /// When this process last saw the world, by its monotonic clock.
    seen_at: Option<Duration>,
}

/// The sum of the outages at `now_ms`, if this record is the newest.
fn downtime_at(record: &Uptime, now_ms: u64) -> u64 {
    let silent_ms = now_ms.saturating_sub(record.seen_ms);
    let outage_ms = if Duration::from_millis(silent_ms) < OUTAGE_MIN { 0 } else { silent_ms };
    record.downtime_ms.saturating_add(outage_ms)
}

impl WorldUptime {
    fn round(&self) -> MutexGuard<'_, Round> {
        self.round.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn last(&self) -> Option<Uptime> {
        *self.own.borrow()
    }

    pub(super) fn hear(&self, record: Option<Uptime>) {
        self.round().heard.extend(record);
    }

    /// Ends a round of questions. `now_ms` is the world's time if a majority has answered.
    pub(super) fn end_round(&self, now: Duration, now_ms: Option<u64>) {
        let mut round = self.round();
        let heard = std::mem::take(&mut round.heard);
        let Some(now_ms) = now_ms else { return };
        let sums = heard.into_iter().chain(self.last()).map(|record| downtime_at(&record, now_ms));
        self.own.send_replace(Some(Uptime { seen_ms: now_ms, downtime_ms: sums.min().unwrap_or(0) }));
        round.seen_at = Some(now);
    }

    /// See [`Clock::downtime_ms`](marchland_types::seam::Clock::downtime_ms).
    pub(super) fn downtime_ms(&self, now: Duration) -> Option<u64> {
        let seen_at = self.round().seen_at?;
        if now >= seen_at + OUTAGE_MIN {
            return None;
        }
        Some(self.last()?.downtime_ms)
    }

    /// Reads the data folder's record, if there is one.
    pub(crate) fn load(&self, disk: &impl Disk, data: &Path) {
        match read(disk, data) {
            Ok(stored) => _ = self.own.send_replace(Some(stored)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            // Other nodes have the same sum.
            Err(error) => tracing::error!(%error, "cannot read the file `{FILE}`"),
        }
    }

    /// Keeps that record up to date until it is dropped. The folder must be open, or it would no longer count as empty.
    pub(crate) fn keep<D: Disk, X: Executor>(
        &self,
        disk: D,
        executor: X,
        data: &Path,
    ) -> impl Future<Output = ()> + use<D, X> {
        let data = data.to_owned();
        let mut own = self.own.subscribe();
        async move {
            while own.changed().await.is_ok() {
                let Some(record) = *own.borrow_and_update() else { continue };
                let (done, result) = oneshot::channel();
                let (disk, data) = (disk.clone(), data.clone());
                // A job that is not taken drops its sender.
                let job = move || drop(done.send(write(&disk, &data, record)));
                let _ = executor.submit_background(GroupId(0), Box::new(job));
                // A full disk is reported elsewhere, and the next round tries again.
                if let Err(error) = result.await.map_err(io::Error::other).flatten() {
                    tracing::debug!(%error, "cannot write the file `{FILE}`");
                }
            }
        }
    }
}

fn read(disk: &impl Disk, data: &Path) -> io::Result<Uptime> {
    Ok(Uptime::decode(&read_small_file(disk, &data.join(FILE), FILE_MAX_BYTES)?[..])?)
}

pub(crate) fn write(disk: &impl Disk, data: &Path, record: Uptime) -> io::Result<()> {
    replace_file(disk, &data.join(FILE), &record.encode_to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A round of these nodes, who are a majority. Returns the sum of each, in seconds.
    fn round(nodes: &[&WorldUptime], now_s: u64) -> Vec<u64> {
        let now = Duration::from_secs(now_s);
        let sum = |node: &&WorldUptime| {
            nodes.iter().for_each(|peer| node.hear(peer.last()));
            node.end_round(now, Some(now_s * 1000));
            node.downtime_ms(now).unwrap() / 1000
        };
        nodes.iter().map(sum).collect()
    }

    #[test]
    fn only_the_time_without_a_majority_counts() {
        let [a, b, c] = &[(); 3].map(|()| WorldUptime::default());
        assert_eq!(round(&[a, b, c], 100), [0; 3]);
        for now_s in (102..=200).step_by(2) {
            assert_eq!(round(&[a, b], now_s), [0; 2]);
        }
        assert_eq!(round(&[c, b], 230), [30; 2], "the absence of one node is no outage");
        assert_eq!(round(&[a, b, c], 232), [30; 3]);
        assert_eq!(round(&[&WorldUptime::default(), a], 242), [40; 2], "a new node has no opinion");
    }

    #[test]
    fn the_sum_is_unknown_until_a_majority_has_answered_again() {
        let node = WorldUptime::default();
        assert_eq!(node.downtime_ms(Duration::ZERO), None);
        round(&[&node], 100);
        node.end_round(Duration::from_secs(106), None);
        assert_eq!(node.downtime_ms(Duration::from_secs(106)), None);
    }
}
