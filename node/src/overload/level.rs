//! Turns probes into a level of overload, and defines what each level does. Pure: time and results go in.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::NodeId;
use marchland_types::limits::TICK_MS;

/// For each level: the length of a tick in milliseconds, and an edge's sign-ins a second per thousand of its players.
/// The first steps are small: inputs cost the same at any tick rate, so a tick that is too long only loses frames.
const LEVELS: [(u64, Option<u64>); 10] = [
    (TICK_MS, None),
    (TICK_MS, Some(200)),
    (TICK_MS, Some(30)),
    (TICK_MS, Some(10)),
    (55, Some(5)),
    (62, Some(3)),
    (75, Some(2)),
    (100, Some(0)),
    (140, Some(0)),
    (200, Some(0)),
];
/// The last level with ticks of the regular length.
const SATURATED: u32 = 3;
/// The level changes at most once in a window of this many probes.
const WINDOW: u32 = 12;
/// This many late probes end a window and raise the level. Bursts that are shorter than a tick delay less than half.
const RISES_AT: u32 = 8;
/// With at most this many slow ones, the level falls. The gap to [`RISES_AT`] lets it settle.
const FALLS_AT: u32 = 3;
/// A node with so few players tolerates longer delays. Their usual cause is other work on a developer's machine, and a
/// queue would not shorten them.
pub(super) const FEW_PLAYERS: u32 = 64;
/// Peers are asked every two seconds.
const HEARD_FOR: Duration = Duration::from_secs(6);
/// A shorter overload needs no operator.
const REPORTED_AFTER: Duration = Duration::from_secs(4);

/// How much work a node holds back. The default is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Level(u32);

impl Level {
    fn new(number: u32) -> Self {
        Self(number.min(LEVELS.len() as u32 - 1))
    }

    pub(crate) fn number(self) -> u32 {
        self.0
    }

    pub(crate) fn is_raised(self) -> bool {
        self.0 > 0
    }

    pub(crate) fn tick(self) -> Duration {
        Duration::from_millis(LEVELS[self.0 as usize].0)
    }

    pub(super) fn sign_ins_per_mille(self) -> Option<u64> {
        LEVELS[self.0 as usize].1
    }

    /// A probe that takes longer is slow. It grows with the tick, because longer ticks have room for longer bursts.
    fn slow_after(self, players: u32) -> Duration {
        match (players, self.0) {
            (..=FEW_PLAYERS, _) => self.tick() * 2,
            (_, ..=SATURATED) => self.tick() / 2,
            _ => (self.tick() / 2).max(Self::default().tick()),
        }
    }

    /// A probe that takes longer is late as well. Lengthening ticks loses frames, so it needs a long delay.
    pub(super) fn late_after(self, players: u32) -> Duration {
        let least = if self.0 < SATURATED { Duration::ZERO } else { Self::default().tick() * 2 };
        self.slow_after(players).max(least)
    }
}

/// One node's signal.
#[derive(Debug, Default)]
pub(super) struct Signal {
    /// From this node's probes alone. Peers get only this, so that nodes cannot keep each other's level up.
    pub(super) own: Level,
    /// In force: `own`, or what most peers report if that is higher.
    pub(super) level: Level,
    pub(super) is_reported: bool,
    /// How many other nodes the world has, including those that do not answer.
    pub(super) peer_count: usize,
    raised_at: Option<Duration>,
    probes: u32,
    slow: u32,
    late: u32,
    peers: BTreeMap<NodeId, (Duration, Level)>,
}

impl Signal {
    pub(super) fn handle_probe(&mut self, now: Duration, delay: Duration, players: u32) {
        let is_slow = delay > self.level.slow_after(players);
        if is_slow || !self.is_calm() {
            self.probes += 1;
            self.slow += u32::from(is_slow);
            self.late += u32::from(delay > self.level.late_after(players));
        }
        if self.probes == WINDOW || self.late == RISES_AT {
            let step = match (self.slow, self.late) {
                (0, _) => -2,
                (..=FALLS_AT, _) => -1,
                (_, RISES_AT..) => 1,
                _ => 0,
            };
            self.own = Level::new(self.own.0.saturating_add_signed(step));
            (self.probes, self.slow, self.late) = (0, 0, 0);
        }
        self.peers.retain(|_, (at, _)| now < *at + HEARD_FOR);
        let mut levels: Vec<_> = self.peers.values().map(|(_, level)| *level).collect();
        // A silent peer counts as calm. Otherwise one slow peer would be the majority while another is down.
        levels.resize(levels.len().max(self.peer_count), Level::default());
        levels.sort_unstable();
        // The lower median: one slow machine must not slow down the whole world.
        self.level = self.own.max(levels.get(levels.len().saturating_sub(1) / 2).copied().unwrap_or_default());
        self.raised_at = self.level.is_raised().then(|| self.raised_at.unwrap_or(now));
        self.is_reported = self.raised_at.is_some_and(|at| now >= at + REPORTED_AFTER);
    }

    pub(super) fn handle_peer(&mut self, now: Duration, node: NodeId, level: u32) {
        self.peers.insert(node, (now, Level::new(level)));
    }

    /// Whether rare probes are enough. The first slow one begins a window.
    pub(super) fn is_calm(&self) -> bool {
        self.probes == 0 && !self.own.is_raised()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overload::PROBE_EVERY;

    /// The level after each of 500 probes of a thread that works for `burst_ms` from the start of every tick.
    fn levels(signal: &mut Signal, burst_ms: u128) -> Vec<Level> {
        let probe = |number| {
            let (now, tick_ms) = (PROBE_EVERY * number, signal.level.tick().as_millis());
            let delay_ms = burst_ms.saturating_sub(now.as_millis() % tick_ms);
            let delay = if burst_ms > tick_ms { Duration::MAX } else { Duration::from_millis(delay_ms as u64) };
            signal.handle_probe(now, delay, 1_000);
            signal.level
        };
        (0..500).map(probe).collect()
    }

    #[test]
    fn bursts_within_a_tick_are_no_overload() {
        for burst_ms in [0, 10, 20, 45] {
            assert!(levels(&mut Signal::default(), burst_ms).iter().all(|level| !level.is_raised()), "{burst_ms}");
        }
    }

    #[test]
    fn sign_ins_slow_down_first_then_ticks_settle_where_the_work_fits_and_all_recovers() {
        let mut signal = Signal::default();
        let rising = levels(&mut signal, 95);
        let first = rising.iter().find(|level| level.is_raised()).unwrap();
        assert!(first.tick() == Level::default().tick() && first.sign_ins_per_mille().is_some());
        assert!(rising[7 * RISES_AT as usize..].iter().all(|level| level.tick().as_millis() == 100), "{rising:?}");
        assert!(signal.is_reported);
        assert!(levels(&mut signal, 10)[50..].iter().all(|level| !level.is_raised()));
        assert!(signal.is_calm() && !signal.is_reported);
    }

    #[test]
    fn a_busy_node_that_keeps_up_queues_players_at_the_full_tick_rate() {
        let mut signal = Signal::default();
        for number in 0..500 {
            signal.handle_probe(PROBE_EVERY * number, Duration::from_millis(80), 1_000);
            assert_eq!(signal.level.tick(), Level::default().tick());
            assert!(number < 2 * WINDOW || signal.level.sign_ins_per_mille() == Some(10));
        }
    }

    #[test]
    fn a_node_follows_most_of_its_peers_while_they_answer() {
        let mut signal = Signal::default();
        let mut level_with = |at, peers: &[u32]| {
            (1..).zip(peers).for_each(|(node, level)| signal.handle_peer(at, NodeId(node), *level));
            signal.handle_probe(at, Duration::ZERO, 1_000);
            (signal.own.number(), signal.level.number())
        };
        assert_eq!(level_with(Duration::ZERO, &[7, 0]), (0, 0));
        assert_eq!(level_with(Duration::ZERO, &[7, 0, 3]), (0, 3));
        assert_eq!(level_with(Duration::ZERO, &[u32::MAX; 3]), (0, 9));
        assert_eq!(level_with(HEARD_FOR, &[]), (0, 0));
    }

    #[test]
    fn one_slow_peer_is_followed_only_if_the_world_has_no_other() {
        for (peer_count, level) in [(1, 7), (2, 0)] {
            let mut signal = Signal { peer_count, ..Signal::default() };
            signal.handle_peer(Duration::ZERO, NodeId(1), 7);
            signal.handle_probe(Duration::ZERO, Duration::ZERO, 1_000);
            assert_eq!(signal.level.number(), level, "{peer_count} peers");
        }
    }
}
