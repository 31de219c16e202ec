//! Limits the number of connections, in total and per address. The check runs before anything is read from a socket.
//!
//! A connection that has sent `Hello` keeps its slot until it closes. Before `Hello`, a connection costs its client
//! nothing, so it can be evicted. When the edge is full, a new connection takes a slot from the address with the most
//! such connections. One address therefore cannot lock others out with silent connections, and many players behind one
//! address need no separate limit.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;

use crate::Shared;
use crate::options::EdgeLimits;

/// For so long a connection keeps its place against others from its own address, `Hello` or not.
const PATIENCE: Duration = Duration::from_secs(1);

/// Counts of open connections, shared by all workers of an edge.
pub(crate) struct Admission {
    limits: EdgeLimits,
    counts: Mutex<Counts>,
    /// Per worker, so that each can see whether it has more than its share.
    workers: Vec<AtomicUsize>,
}

#[derive(Default)]
struct Counts {
    all: usize,
    /// Number of the next connection.
    next: u64,
    by_address: BTreeMap<IpAddr, Here>,
}

/// Those from one address.
#[derive(Default)]
struct Here {
    open: usize,
    /// Those of them that have not said `Hello`, the oldest first.
    silent: BTreeMap<u64, Silent>,
}

struct Silent {
    since: Duration,
    worker: usize,
    leave: Arc<Notify>,
}

/// A place that was given to a connection, free again when this is dropped.
pub(crate) struct Admitted {
    shared: Arc<Shared>,
    address: IpAddr,
    worker: usize,
    number: u64,
    has_spoken: bool,
    leave: Arc<Notify>,
}

impl Admission {
    pub(crate) fn new(limits: EdgeLimits, workers: usize) -> Self {
        Self { limits, counts: Mutex::default(), workers: (0..workers).map(|_| AtomicUsize::new(0)).collect() }
    }

    /// Whether a worker may take another connection although others have fewer.
    pub(crate) fn is_workers_turn(&self, worker: usize) -> bool {
        /// Connections by which one worker may be ahead.
        const AHEAD: usize = 8;
        let least = self.workers.iter().map(|count| count.load(Relaxed)).min().unwrap_or(0);
        self.workers[worker].load(Relaxed) < least + AHEAD
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Admits and numbers a connection from this address, if there is room or a silent connection can be evicted.
    fn enter(&self, now: Duration, worker: usize, address: IpAddr, is_proxy: bool) -> Option<(u64, Arc<Notify>)> {
        let mut counts = self.counts();
        let here = counts.by_address.get(&address).map_or(0, |here| here.open);
        // A proxy has a place for one until it has said whose it is.
        if here >= self.limits.connections_per_address_max && !is_proxy {
            self.displace(&mut counts, address, now.saturating_sub(PATIENCE))?;
        }
        if counts.all >= self.limits.connections_max {
            self.make_room(&mut counts, now, address)?;
        }
        let number = counts.next;
        counts.next += 1;
        counts.all += 1;
        let leave = Arc::<Notify>::default();
        let here = counts.by_address.entry(address).or_default();
        here.open += 1;
        here.silent.insert(number, Silent { since: now, worker, leave: leave.clone() });
        self.workers[worker].fetch_add(1, Relaxed);
        Some((number, leave))
    }

    /// Evicts a connection of an address that would still have more silent ones than this one, or else a connection
    /// that has been silent for long.
    fn make_room(&self, counts: &mut Counts, now: Duration, address: IpAddr) -> Option<()> {
        let own = counts.by_address.get(&address).map_or(0, |here| here.silent.len());
        let (most, other) = counts.by_address.iter().map(|(address, here)| (here.silent.len(), *address)).max()?;
        if most > own + 1 {
            return self.displace(counts, other, now);
        }
        let since = |here: &Here| here.silent.values().next().map(|oldest| oldest.since);
        let (_, oldest) =
            counts.by_address.iter().filter_map(|(address, here)| Some((since(here)?, *address))).min()?;
        self.displace(counts, oldest, now.saturating_sub(PATIENCE))
    }

    /// Takes the place of the address's oldest silent connection, if that came at `latest` or before.
    fn displace(&self, counts: &mut Counts, address: IpAddr, latest: Duration) -> Option<()> {
        let oldest = counts.by_address.get_mut(&address)?.silent.first_entry()?;
        if oldest.get().since > latest {
            return None;
        }
        let Silent { leave, worker, .. } = oldest.remove();
        leave.notify_one();
        self.release(counts, address, worker);
        Some(())
    }

    fn release(&self, counts: &mut Counts, address: IpAddr, worker: usize) {
        counts.all -= 1;
        if let Some(here) = counts.by_address.get_mut(&address) {
            here.open -= 1;
            if here.open == 0 {
                counts.by_address.remove(&address);
            }
        }
        self.workers[worker].fetch_sub(1, Relaxed);
    }
}

/// A place for a connection that came at `now`, or `None` when there is no room for it.
pub(crate) fn admit(shared: &Arc<Shared>, now: Duration, worker: usize, from: IpAddr) -> Option<Admitted> {
    let address = counted_as(from);
    let (number, leave) = shared.admission.enter(now, worker, address, shared.options.proxies.has(from))?;
    Some(Admitted { shared: shared.clone(), address, worker, number, has_spoken: false, leave })
}

/// An IPv6 client has 2^64 addresses, so a whole network counts as one.
fn counted_as(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => IpAddr::V6(Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64)),
        v4 => v4,
    }
}

impl Admitted {
    /// The client has sent `Hello`, and keeps its place. Returns `false` if another connection has just taken it.
    pub(crate) fn has_spoken(&mut self) -> bool {
        let mut counts = self.shared.admission.counts();
        let here = counts.by_address.get_mut(&self.address);
        self.has_spoken = here.is_some_and(|here| here.silent.remove(&self.number).is_some());
        self.has_spoken
    }

    /// Notified when another connection has taken the place.
    pub(crate) fn leave(&self) -> Arc<Notify> {
        self.leave.clone()
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let admission = &self.shared.admission;
        let mut counts = admission.counts();
        let here = counts.by_address.get_mut(&self.address);
        if self.has_spoken || here.is_some_and(|here| here.silent.remove(&self.number).is_some()) {
            admission.release(&mut counts, self.address, self.worker);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn admission(connections_max: usize, connections_per_address_max: usize) -> Admission {
        Admission::new(EdgeLimits { connections_max, connections_per_address_max, ..EdgeLimits::default() }, 1)
    }

    /// As if the client had said `Hello`.
    fn speaks(admission: &Admission, number: u64, address: IpAddr) {
        admission.counts().by_address.get_mut(&address).unwrap().silent.remove(&number).unwrap();
    }

    #[test]
    fn a_network_of_ipv6_counts_as_one_address() {
        let same = |a: &str, b: &str| counted_as(ip(a)) == counted_as(ip(b));
        assert!(same("2001:db8:1:2::1", "2001:db8:1:2:ffff:ffff:ffff:ffff"));
        assert!(!same("2001:db8:1:2::1", "2001:db8:1:3::1"));
        assert!(same("::ffff:192.0.2.1", "192.0.2.1") && !same("::ffff:192.0.2.1", "::ffff:192.0.2.2"));
    }

    #[test]
    fn the_silent_make_room_for_others_and_players_do_not() {
        let admission = admission(10, 10);
        let (silent, player) = (ip("192.0.2.1"), ip("192.0.2.2"));
        let first: Vec<_> = (0..10).map(|_| admission.enter(ms(10_000), 0, silent, false).unwrap()).collect();
        assert!(admission.enter(ms(10_000), 0, silent, false).is_none(), "not for one of their own at once");
        let mut inside = Vec::new();
        for _ in 0..5 {
            let (number, _) = admission.enter(ms(10_001), 0, player, false).expect("a silent connection is evicted");
            speaks(&admission, number, player);
            inside.push(number);
        }
        let told = |(_, leave): &(u64, Arc<Notify>)| {
            let mut told = std::pin::pin!(leave.notified());
            told.as_mut().enable()
        };
        assert_eq!(
            first.iter().map(told).collect::<Vec<_>>(),
            [[true; 5], [false; 5]].concat(),
            "the oldest are told to go"
        );
        assert!(admission.enter(ms(10_999), 0, silent, false).is_none());
        assert!(
            admission.enter(ms(11_000), 0, silent, false).is_some(),
            "one that is silent for long makes room for its like"
        );
        for _ in 0..4 {
            let (number, _) =
                admission.enter(ms(11_001), 0, ip("192.0.2.3"), false).expect("as long as some are silent");
            speaks(&admission, number, ip("192.0.2.3"));
        }
        assert_eq!((admission.counts().all, admission.workers[0].load(Relaxed)), (10, 10));
        assert!(
            admission.enter(ms(11_999), 0, ip("192.0.2.4"), false).is_none(),
            "the last one is not one of many, and has its time"
        );
        assert!(admission.enter(ms(12_000), 0, ip("192.0.2.4"), false).is_some());
    }

    #[test]
    fn an_address_has_no_more_than_its_share() {
        let admission = admission(10, 2);
        let (one, other) = (ip("192.0.2.1"), ip("192.0.2.2"));
        for address in [one, one, other, other] {
            let (number, _) = admission.enter(ms(10_000), 0, address, false).unwrap();
            speaks(&admission, number, address);
        }
        assert!(
            admission.enter(ms(19_000), 0, one, false).is_none()
                && admission.enter(ms(19_000), 0, other, false).is_none()
        );
    }
}
