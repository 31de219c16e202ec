//! Reads old keys again at the end of a run, for the workloads whose keys rotate.
//!
//! A key is in use for only a few seconds. Without these reads, a later snapshot, split or move could lose it unseen.

use marchland::prelude::*;
use marchland_server::drill::session::STEP;
use serde::Serialize;

use super::Client;
use super::client::each;

/// The reads must end within the runner's patience, however long the run was. A service answers in about 0.1 s.
const SERVICE_READS_PER_CLIENT: usize = 100;

/// Which keys still exist.
#[derive(Clone, Copy)]
pub(super) enum Kept {
    /// Keys go to the sites in turn, and each site keeps this many of its newest.
    AtSites(usize),
    /// All of them. If there are too many to read, an evenly spaced sample is read.
    InService,
}

impl Kept {
    fn keys(self, newest: u64, sites: usize, clients: usize) -> Vec<u64> {
        match self {
            Self::AtSites(count) => {
                let mut keys = Vec::from_iter((0..=newest).rev().take(count * sites));
                // Each client then travels to each site only once.
                keys.sort_by_key(|key| key % sites as u64);
                keys
            }
            Self::InService => {
                (0..=newest).step_by(1 + newest as usize / (SERVICE_READS_PER_CLIENT * clients)).collect()
            }
        }
    }
}

/// Divides the kept keys from 0 to `newest` among the clients, which repeat each read until it succeeds.
pub(super) async fn run<Reply: Message + Serialize, Request: Message + Serialize>(
    clients: &mut [Client],
    route: &str,
    newest: u64,
    kept: Kept,
    request: impl Fn(u64) -> Request,
) {
    let count = clients.len();
    each(clients, async |client| {
        for key in kept.keys(newest, client.sites.len(), count).into_iter().skip(client.number).step_by(count) {
            while !reach(client, kept, key).await || client.call::<Reply>(route, request(key)).await.is_none() {
                client.session.idle(STEP).await;
            }
        }
    })
    .await;
}

/// Goes to the key's site, if it has one. Returns whether a call would now find the key.
async fn reach(client: &mut Client, kept: Kept, key: u64) -> bool {
    let Kept::AtSites(_) = kept else { return true };
    client.roam(key).await;
    client.is_at(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_that_a_site_must_still_have_is_read() {
        assert_eq!(Kept::AtSites(2).keys(2, 2, 4), [2, 0, 1]);
        assert_eq!(Kept::AtSites(2).keys(9, 2, 4), [8, 6, 9, 7]);
    }

    #[test]
    fn the_keys_of_a_service_are_sampled_only_after_a_long_run() {
        assert_eq!(Kept::InService.keys(399, 1, 4), Vec::from_iter(0..400));
        let sample = Kept::InService.keys(3_999, 1, 4);
        assert_eq!((sample.len(), sample[0], sample[399]), (400, 0, 3_990));
    }
}
