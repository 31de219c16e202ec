//! The faults. A nemesis is one function that injects its fault, lets it last, heals it, and notes its effect.

mod disk;
mod host;
mod network;
mod operations;
mod process;
pub mod publish;

use std::time::Duration;

use futures::future::LocalBoxFuture;
use marchland_server::drill::history::{Anomaly, Fault, Kind, Line, Recorder};
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use self::Part::{Clock, Disk, Network, Operation, Process, Rules};
use crate::testbed::Need::{self, Borders, Clocks, Disks, SpareNode, Throttling};
use crate::testbed::{Health, Sign, Testbed};

/// Long enough for health to be sure: it reports a node that does not answer another one after six seconds.
pub const NAMED_WITHIN_S: u64 = 14;
const SILENT: &[(&str, &str)] = &[("silent", "")];

/// Two nemeses that touch the same part are never combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Process,
    Network,
    Disk,
    Clock,
    Operation,
    Rules,
}

pub struct Nemesis {
    pub name: &'static str,
    pub purpose: &'static str,
    pub needs: &'static [Need],
    parts: &'static [Part],
    inject: for<'a> fn(&'a mut Stage<'_>) -> LocalBoxFuture<'a, anyhow::Result<()>>,
}

macro_rules! nemeses {
    ($($name:literal $inject:path, $parts:expr, $needs:expr, $purpose:literal;)*) => {
        pub const ALL: &[Nemesis] = &[$(Nemesis {
            name: $name, purpose: $purpose, needs: &$needs, parts: &$parts, inject: |stage| Box::pin($inject(stage)),
        }),*];
    };
}

nemeses! {
    "kill" process::kill, [Process], [], "kills one node, several or all";
    "pause" process::pause, [Process], [], "stops the processes of one node, several or all";
    "rolling-restart" process::rolling_restart, [Process], [], "restarts every node in turn";
    "upgrade" process::upgrade, [Process, Operation, Rules], [], "gives every node in turn a new version of the rules";
    "publish" publish::publish, [Rules], [], "publishes tables, goes back, and kills the command";
    "partition" network::partition, [Network], [Need::Network], "cuts off a node or a minority, or cuts links";
    "one-way" network::one_way, [Network], [Need::Network], "drops the packets of one direction";
    "ring" network::ring, [Network], [Need::Network], "lets each node reach only its neighbours";
    "bridge" network::bridge, [Network], [Need::Network], "splits the nodes into halves that one node connects";
    "delay" network::delay, [Network], [Need::Network], "delays the packets of some nodes by 20 to 400 ms";
    "late-replies" network::late_replies, [Network], [Need::Network], "cuts off a node, then delivers old replies";
    "power-loss" disk::power_loss, [Process, Disk], [Disks], "kills some nodes, and discards what they have not synced";
    "power-cut" disk::power_cut, [Process, Disk], [Disks], "does that to all nodes at once";
    // A node refuses to start on a full disk, so no other nemesis may restart one meanwhile.
    "full-disk" disk::full, [Process, Disk], [Disks], "fills the disks of some nodes";
    "slow-disk" disk::slow, [Process, Disk], [Disks, Throttling], "limits some disks to a few writes a second";
    "new-disk" disk::replace, [Process, Disk, Operation], [], "replaces a node's disk with an empty one";
    "lost-mounts" disk::lose_mounts, [Process, Disk], [Disks], "restarts most nodes without their disks";
    "clock-jump" host::clock_jump, [Clock], [Clocks], "sets a node's clock wrong by up to a day";
    "descriptors" host::descriptors, [Process], [], "leaves some nodes hardly any file descriptors";
    "certificate-renewal" host::renewal, [Process], [], "renews a certificate that is about to expire";
    "certificate-expiry" host::expiry, [Process, Clock], [], "lets a node's certificate expire";
    "node-change" operations::node_change, [Process, Disk, Operation], [SpareNode], "replaces a node";
    "replica-move" operations::replica_move, [Operation], [SpareNode], "moves a region's replica to another node";
    "degraded-move" operations::degraded_move, [Process, Operation], [SpareNode], "does that with a host down";
    "split" operations::split, [Operation], [Borders], "splits a region";
    "merge" operations::merge, [Operation], [Borders], "merges two regions";
}

/// One injection.
pub struct Stage<'a> {
    bed: &'a Testbed,
    recorder: &'a Recorder,
    random: Pcg64Mcg,
    lasts: Duration,
    /// Whether health must name the cause.
    checks_health: bool,
    fault: Fault,
}

/// The faults that happen together.
pub struct Round {
    pub nemeses: Vec<&'static Nemesis>,
    pub lasts: Duration,
    seed: u64,
}

impl Round {
    /// Injects and heals its faults, and returns their records.
    pub async fn inject(&self, bed: &Testbed, recorder: &Recorder, checks_health: bool) -> anyhow::Result<Vec<Fault>> {
        let inject = async |(at, nemesis): (u64, &&Nemesis)| {
            let (random, lasts) = (Pcg64Mcg::seed_from_u64(self.seed.wrapping_add(at)), self.lasts);
            let fault = Fault { nemesis: nemesis.name.into(), start_ns: recorder.now_ns(), ..Fault::default() };
            let mut stage = Stage { bed, recorder, random, lasts, checks_health, fault };
            let result = (nemesis.inject)(&mut stage).await;
            result
                .map_err(|error| error.context(format!("{}: {}", nemesis.name, stage.fault.what)))
                .map(|()| stage.fault)
        };
        // A nemesis that is dropped halfway would not undo what it has set up.
        let faults = futures::future::join_all((0..).zip(&self.nemeses).map(&inject)).await;
        let (end_ns, is_alone) = (recorder.now_ns(), faults.len() == 1);
        let healed = |fault: Fault| Fault { end_ns, is_tolerated: fault.is_tolerated && is_alone, ..fault };
        faults.into_iter().map(|fault| fault.map(healed)).collect()
    }
}

impl Stage<'_> {
    fn one_node(&mut self) -> u32 {
        self.random.random_range(self.bed.nodes())
    }

    /// `count` different nodes, in any order.
    fn nodes(&mut self, count: u32) -> Vec<u32> {
        let mut nodes = Vec::from_iter(self.bed.nodes());
        nodes.shuffle(&mut self.random);
        nodes.truncate(count as usize);
        nodes
    }

    /// Usually one node, sometimes two, and sometimes all.
    fn some_nodes(&mut self) -> Vec<u32> {
        let count = [1, 1, 2, self.bed.setup.nodes][self.random.random_range(0..4)];
        let mut nodes = self.nodes(count);
        nodes.sort_unstable();
        nodes
    }

    /// Lets the fault last. If the run checks health, health must show these signs meanwhile.
    async fn hold(&mut self, nodes: &[u32], any_of: &'static [(&str, &str)]) {
        if self.checks_health { self.hold_for_health(nodes, any_of).await } else { sleep(self.lasts).await }
    }

    /// The same for a fault whose evidence is that health shows it.
    async fn hold_for_health(&mut self, nodes: &[u32], any_of: &'static [(&str, &str)]) {
        let (began, mut health) = (Instant::now(), Health::default());
        let mut missing = Vec::from_iter(nodes.iter().map(|&node| Sign { node, any_of }));
        let deadline = began + self.lasts.max(Duration::from_secs(NAMED_WITHIN_S));
        while !missing.is_empty()
            && let Ok(answer) = timeout_at(deadline, self.bed.health()).await
        {
            health = answer.unwrap_or_default();
            for Sign { node, .. } in missing.iter().filter(|sign| self.bed.shows(&health, sign).is_some()) {
                self.fault.effect.get_or_insert(format!("health reported node {node}"));
            }
            missing.retain(|sign| self.bed.shows(&health, sign).is_none());
            self.fault.named_after_ms = missing.is_empty().then(|| began.elapsed().as_millis() as u64);
            sleep(Duration::from_millis(500)).await;
        }
        if self.checks_health {
            for Sign { node, any_of } in &missing {
                let what = format!("health did not report {any_of:?} for node {node}, but: {}", health.causes());
                self.recorder.add(Line::Anomaly(Anomaly::new(&self.fault.nemesis, Kind::Unhealthy, what)));
            }
        }
        sleep_until(began + self.lasts).await;
    }
}

/// A number of this range, of which half are below its geometric mean.
fn log_uniform(random: &mut Pcg64Mcg, low: f64, high: f64) -> f64 {
    low * (high / low).powf(random.random())
}

/// An endless sequence of rounds, in which every nemesis leads one before any leads a second one.
pub struct Deck {
    random: Pcg64Mcg,
    chosen: Vec<&'static Nemesis>,
    left: Vec<&'static Nemesis>,
    at_once: usize,
    seconds: (u64, u64),
}

impl Deck {
    /// A round has up to `at_once` faults, and lasts between the two `seconds`.
    pub fn new(seed: u64, chosen: Vec<&'static Nemesis>, at_once: usize, seconds: (u64, u64)) -> Self {
        Self { random: Pcg64Mcg::seed_from_u64(seed), chosen, left: Vec::new(), at_once, seconds }
    }
}

impl Iterator for Deck {
    type Item = Round;

    fn next(&mut self) -> Option<Round> {
        let mut others = self.chosen.clone();
        others.shuffle(&mut self.random);
        if self.left.is_empty() {
            self.left.clone_from(&others);
            others.shuffle(&mut self.random);
        }
        let (mut nemeses, count) = (vec![self.left.pop()?], self.random.random_range(1..=self.at_once));
        for other in others {
            let fits = nemeses.iter().flat_map(|nemesis| nemesis.parts).all(|part| !other.parts.contains(part));
            nemeses.extend((fits && nemeses.len() < count).then_some(other));
        }
        let lasts =
            Duration::from_secs_f64(log_uniform(&mut self.random, self.seconds.0 as f64, self.seconds.1 as f64));
        Some(Round { nemeses, lasts, seed: self.random.random() })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn deck(seed: u64) -> Deck {
        Deck::new(seed, ALL.iter().collect(), 3, (10, 1_000))
    }

    #[test]
    fn a_seed_repeats_its_rounds_and_every_nemesis_comes_in_turn() {
        let told = |round: Round| (Vec::from_iter(round.nemeses.iter().map(|it| it.name)), round.lasts, round.seed);
        assert!(deck(1).take(50).map(told).eq(deck(1).take(50).map(told)));
        for seed in 0..100 {
            let leaders = BTreeSet::from_iter(deck(seed).take(ALL.len()).map(|round| round.nemeses[0].name));
            assert_eq!(leaders.len(), ALL.len(), "seed {seed}");
        }
    }

    #[test]
    fn combined_nemeses_touch_different_parts() {
        assert!(deck(2).take(500).any(|round| round.nemeses.len() == 3));
        for round in deck(2).take(500) {
            let parts = Vec::from_iter(round.nemeses.iter().flat_map(|nemesis| nemesis.parts));
            assert!(parts.iter().enumerate().all(|(at, part)| !parts[..at].contains(part)), "{parts:?}");
        }
    }

    #[test]
    fn durations_span_their_range_with_the_median_at_its_geometric_mean() {
        let drawn = Vec::from_iter(deck(7).take(10_000).map(|round| round.lasts.as_secs()));
        assert!(drawn.iter().all(|seconds| (10..=1_000).contains(seconds)));
        assert!(drawn.iter().any(|seconds| *seconds < 12) && drawn.iter().any(|seconds| *seconds > 900));
        assert!((4_700..5_300).contains(&drawn.iter().filter(|seconds| **seconds < 100).count()));
    }
}
