//! A node reports ready if and only if its players are served. Load balancers rely on that.
//!
//! ```text
//! ready, but a player gets no frames or no sign-in succeeds      more players are sent to a node that fails them
//! not ready, although all of its players are served              they are moved away needlessly
//! not ready, long after the last fault                           it does not recover by itself
//! ```
//!
//! Neither the node nor its players know of a change at once: nothing is held against anybody that is not so for
//! [`GRACE`].

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::NodeId;

use super::Invariant;
use crate::fact::{ClientId, Fact};
use crate::interpose;

/// A node judges by what was there within the last three seconds, and a player gives a silent edge up after one and a
/// half.
const GRACE: Duration = Duration::from_secs(6);
/// Who is served is shown something at least so often.
const SERVED_EVERY: Duration = Duration::from_secs(1);
/// For so long nobody who tries is let in: an election, the longest pause between two attempts of an edge, and several
/// players' patience.
const KEPT_OUT_FOR: Duration = Duration::from_secs(12);
/// Two failed attempts that are further apart say nothing of the time between them.
const TRIES_WITHIN: Duration = Duration::from_secs(6);
/// After the last fault every node is ready within this time. Later it may still be without an owner for a moment.
const RECOVERS_WITHIN: Duration = Duration::from_secs(10);
/// A node that was not asked for longer was down, or stood still, and answered nobody.
const ASKED_EVERY: Duration = Duration::from_secs(1);

/// What a node says.
#[derive(Clone, Copy, Debug)]
struct Word {
    ready: bool,
    /// It has said the same since then.
    since: Duration,
    last: Duration,
}

/// A player, as long as it is connected.
#[derive(Clone, Copy, Debug)]
struct Guest {
    client: ClientId,
    node: NodeId,
    shown_at: Duration,
    /// It was shown something all the time since then.
    served_since: Duration,
}

#[derive(Default)]
pub(super) struct ReadyIsTrue {
    words: BTreeMap<NodeId, Word>,
    guests: BTreeMap<u64, Guest>,
    /// The first and the last attempt of a row in which nobody was let in.
    kept_out: BTreeMap<NodeId, (Duration, Duration)>,
    quiet_at: Option<Duration>,
}

impl ReadyIsTrue {
    /// A node speaks. Returns since when it says the same.
    fn speaks(&mut self, node: NodeId, ready: bool, now: Duration) -> Duration {
        let word = self.words.entry(node).or_insert(Word { ready, since: now, last: now });
        if word.ready != ready || now > word.last + ASKED_EVERY {
            (word.ready, word.since) = (ready, now);
        }
        word.last = now;
        word.since
    }

    fn is_ready(&self, node: NodeId, since: Duration, now: Duration) -> Result<(), String> {
        let left_alone =
            self.guests.values().find(|guest| guest.node == node && now > guest.shown_at.max(since) + GRACE);
        if let Some(guest) = left_alone {
            let (client, silent) = (guest.client, now - guest.shown_at);
            return Err(format!(
                "node {node} says that it is ready, but {client} there was shown nothing for {silent:?}"
            ));
        }
        match self.kept_out.get(&node) {
            Some((first, last)) if *last > (*first).max(since) + KEPT_OUT_FOR => {
                let time = *last - *first;
                Err(format!("node {node} says that it is ready, but nobody was let in there for {time:?}"))
            }
            _ => Ok(()),
        }
    }

    fn is_not_ready(&self, node: NodeId, since: Duration, now: Duration, because: &str) -> Result<(), String> {
        if let Some(quiet_at) = self.quiet_at
            && now > (quiet_at + RECOVERS_WITHIN).max(since + GRACE)
        {
            let time = now - quiet_at;
            return Err(format!("node {node} is not ready {time:?} after the last fault: {because}"));
        }
        let mut guests = self.guests.values().filter(|guest| guest.node == node).peekable();
        let is_served =
            |guest: &Guest| now > guest.served_since.max(since) + GRACE && now <= guest.shown_at + SERVED_EVERY;
        if guests.peek().is_some() && guests.all(is_served) {
            let time = now - since;
            return Err(format!(
                "node {node} says for {time:?} that it is not ready, but its players are served: {because}"
            ));
        }
        Ok(())
    }
}

impl Invariant for ReadyIsTrue {
    fn name(&self) -> &'static str {
        "ready-is-true"
    }

    fn hear(&mut self, fact: &Fact) -> Result<(), String> {
        let now = interpose::driver_time();
        match fact {
            Fact::Quiet => self.quiet_at = Some(now),
            Fact::Connected { client, node } => {
                let guest = Guest { client: *client, node: *node, shown_at: now, served_since: now };
                self.guests.insert(client.person(), guest);
                self.kept_out.remove(node);
            }
            Fact::Disconnected { client, .. } => {
                self.guests.remove(&client.person());
            }
            Fact::Shown { client, .. } => {
                if let Some(guest) = self.guests.get_mut(&client.person()) {
                    if now > guest.shown_at + SERVED_EVERY {
                        guest.served_since = now;
                    }
                    guest.shown_at = now;
                }
            }
            // Frames are not all of the service: a node that can sign nobody in is rightly not ready.
            Fact::Leaderless { .. } => self.guests.values_mut().for_each(|guest| guest.served_since = now),
            Fact::KeptOut { node, .. } => {
                let (first, last) = self.kept_out.entry(*node).or_insert((now, now));
                if now > *last + TRIES_WITHIN {
                    *first = now;
                }
                *last = now;
            }
            Fact::Ready { node, ready, because } => {
                let since = self.speaks(*node, *ready, now);
                return if *ready {
                    self.is_ready(*node, since, now)
                } else {
                    self.is_not_ready(*node, since, now, because)
                };
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::{CommandSeq, RegionId, Tick};

    use super::super::testing::verdict_at;
    use super::*;

    const CLIENT: ClientId = ClientId::of(1, 1);
    const NODE: NodeId = NodeId(2);

    /// Twenty seconds with an answer of the node twice a second, and a frame as often for as long as the player is
    /// served.
    fn history(ready: impl Fn(u64) -> bool, served: impl Fn(u64) -> bool) -> Vec<(Duration, Fact)> {
        let shown = Fact::Shown { client: CLIENT, region: RegionId(1), tick: Tick(1), applied: CommandSeq(0) };
        let mut history = vec![(Duration::ZERO, Fact::Connected { client: CLIENT, node: NODE })];
        for at_ms in (500..20_000).step_by(500) {
            let at = Duration::from_millis(at_ms);
            if served(at_ms) {
                history.push((at, shown.clone()));
            }
            history.push((at, Fact::Ready { node: NODE, ready: ready(at_ms), because: "tested".to_owned() }));
        }
        history
    }

    fn verdict(ready: impl Fn(u64) -> bool, served: impl Fn(u64) -> bool) -> Result<(), String> {
        verdict_at(ReadyIsTrue::default(), &history(ready, served))
    }

    #[test]
    fn what_a_node_says_is_compared_with_what_its_players_see() {
        assert_eq!(verdict(|_| true, |_| true), Ok(()));
        assert_eq!(verdict(|at_ms| at_ms < 5_000, |at_ms| at_ms < 2_000), Ok(()), "it finds out in time");
        assert!(verdict(|_| true, |at_ms| at_ms < 2_000).unwrap_err().contains("shown nothing"));
        assert!(verdict(|at_ms| at_ms < 2_000, |_| true).unwrap_err().contains("are served"));
    }

    #[test]
    fn a_node_that_lets_nobody_in_is_not_ready() {
        let ready = Fact::Ready { node: NODE, ready: true, because: String::new() };
        let kept_out = Fact::KeptOut { person: 1, node: NODE };
        let tries = |every_ms: u64| {
            let mut history = Vec::new();
            for at_ms in (0..60_000).step_by(500) {
                let at = Duration::from_millis(at_ms);
                history.push((at, ready.clone()));
                if at_ms % every_ms == 0 {
                    history.push((at, kept_out.clone()));
                }
            }
            history
        };
        assert!(verdict_at(ReadyIsTrue::default(), &tries(3_000)).unwrap_err().contains("let in"));
        assert_eq!(
            verdict_at(ReadyIsTrue::default(), &tries(10_000)),
            Ok(()),
            "nobody says that it was so all the time"
        );
    }

    #[test]
    fn a_node_that_does_not_recover_is_found() {
        let verdict = |ready: fn(u64) -> bool| {
            let mut history = vec![(Duration::ZERO, Fact::Quiet)];
            for at_ms in (0..20_000).step_by(500) {
                let said = Fact::Ready { node: NODE, ready: ready(at_ms), because: "tested".to_owned() };
                history.push((Duration::from_millis(at_ms), said));
            }
            verdict_at(ReadyIsTrue::default(), &history)
        };
        assert_eq!(verdict(|at_ms| at_ms > 9_000), Ok(()));
        assert_eq!(verdict(|at_ms| !(12_000..14_000).contains(&at_ms)), Ok(()), "an owner changes");
        assert!(verdict(|at_ms| at_ms > 11_000).unwrap_err().contains("after the last fault"));
        assert!(verdict(|at_ms| at_ms < 12_000).unwrap_err().contains("after the last fault"));
    }
}
