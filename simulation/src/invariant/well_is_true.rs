//! No player goes unserved for [`UNSERVED_MAX`] while `health` says `well`.
//!
//! A player is unserved while it is shown nothing although it keeps trying, or while one of its calls has no reply. The
//! cause does not matter, and any finding is enough: an operator then knows that something is wrong.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::CommandSeq;

use super::Invariant;
use crate::fact::{ClientId, Fact};
use crate::interpose;

const UNSERVED_MAX: Duration = Duration::from_secs(30);
/// A player without a connection that makes no attempt for longer does not want to play.
const TRIES_WITHIN: Duration = Duration::from_secs(10);
/// Two verdicts that are further apart say nothing about the time between them.
const JUDGED_WITHIN: Duration = Duration::from_secs(3);

#[derive(Default)]
struct Player {
    /// Its last frame, or the first of its current attempts.
    waits_since: Duration,
    /// When it last lost a connection or was kept out. `None` while it is connected.
    failed_at: Option<Duration>,
    client: Option<ClientId>,
    /// When each call without a reply was sent.
    calls: BTreeMap<CommandSeq, Duration>,
}

impl Player {
    fn wants_to_play(&self, now: Duration) -> bool {
        self.failed_at.is_none_or(|at| now <= at + TRIES_WITHIN)
    }

    fn complaint(&self, now: Duration) -> Option<String> {
        if self.wants_to_play(now) && now >= self.waits_since + UNSERVED_MAX {
            return Some(format!("was shown nothing for {:?}", now - self.waits_since));
        }
        if self.failed_at.is_some() {
            return None;
        }
        let (command, sent_at) = self.calls.first_key_value()?;
        (now >= *sent_at + UNSERVED_MAX).then(|| format!("has had no reply to {command} for {:?}", now - *sent_at))
    }
}

#[derive(Default)]
pub(super) struct WellIsTrue {
    players: BTreeMap<u64, Player>,
    /// Set while the verdicts are `well`.
    well_since: Option<Duration>,
    judged_at: Duration,
}

impl WellIsTrue {
    /// The player is active now.
    fn player(&mut self, person: u64, now: Duration) -> &mut Player {
        let player = self.players.entry(person).or_insert_with(|| Player { waits_since: now, ..Player::default() });
        if !player.wants_to_play(now) {
            player.waits_since = now;
        }
        player
    }

    fn judged(&mut self, well: bool, now: Duration) -> Result<(), String> {
        let previous = if now <= self.judged_at + JUDGED_WITHIN { self.well_since } else { None };
        self.well_since = well.then(|| previous.unwrap_or(now));
        self.judged_at = now;
        let Some(well_for) = self.well_since.map(|since| now - since).filter(|time| *time >= UNSERVED_MAX) else {
            return Ok(());
        };
        match self.players.iter().find_map(|(person, player)| Some((person, player.complaint(now)?))) {
            Some((person, what)) => Err(format!("health has said `well` for {well_for:?}, but player {person} {what}")),
            None => Ok(()),
        }
    }
}

impl Invariant for WellIsTrue {
    fn name(&self) -> &'static str {
        "well-is-true"
    }

    fn hear(&mut self, fact: &Fact) -> Result<(), String> {
        let now = interpose::driver_time();
        match fact {
            Fact::Health { well, .. } => return self.judged(*well, now),
            Fact::Connected { client, .. } => self.player(client.person(), now).failed_at = None,
            Fact::Disconnected { client, .. } => self.player(client.person(), now).failed_at = Some(now),
            Fact::KeptOut { person, .. } => self.player(*person, now).failed_at = Some(now),
            Fact::Shown { client, .. } => self.player(client.person(), now).waits_since = now,
            Fact::GoesOn { client, next } => {
                let player = self.player(client.person(), now);
                // The client gives up the calls of an earlier session, and those that the region never received.
                let is_resumed = player.client.replace(*client) == Some(*client);
                player.calls.retain(|command, _| is_resumed && command < next);
            }
            Fact::Called { client, command } => _ = self.player(client.person(), now).calls.insert(*command, now),
            Fact::Answered { client, command } => _ = self.player(client.person(), now).calls.remove(command),
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::{NodeId, RegionId, Tick};

    use super::super::testing::verdict_at;
    use super::*;

    const CLIENT: ClientId = ClientId::of(1, 1);
    const NODE: NodeId = NodeId(1);
    const SHOWN: Fact = Fact::Shown { client: CLIENT, region: RegionId(1), tick: Tick(1), applied: CommandSeq(0) };

    /// A player connects. Then each of 50 seconds has the player's fact, if any, and a verdict.
    fn verdict(well: impl Fn(u64) -> bool, played: impl Fn(u64) -> Option<Fact>) -> Result<(), String> {
        let mut history = vec![(Duration::ZERO, Fact::Connected { client: CLIENT, node: NODE })];
        for second in 0..50 {
            let facts = played(second).into_iter().chain([Fact::Health { well: well(second), line: String::new() }]);
            history.extend(facts.map(|fact| (Duration::from_secs(second), fact)));
        }
        verdict_at(WellIsTrue::default(), &history)
    }

    #[test]
    fn a_player_without_frames_needs_a_finding_within_thirty_seconds() {
        let until = |end| move |second| (second < end).then_some(SHOWN);
        assert_eq!(verdict(|_| true, until(25)), Ok(()));
        assert!(verdict(|_| true, until(5)).unwrap_err().contains("shown nothing"));
        assert_eq!(verdict(|second| second < 30, until(5)), Ok(()));
    }

    #[test]
    fn a_player_that_is_kept_out_is_unserved_but_one_that_has_left_is_not() {
        let kept_out = |second| (second % 5 == 0).then_some(Fact::KeptOut { person: 1, node: NODE });
        assert!(verdict(|_| true, kept_out).is_err());
        let leaves = |second| (second == 1).then(|| Fact::Disconnected { client: CLIENT, reason: String::new() });
        assert_eq!(verdict(|_| true, leaves), Ok(()));
    }

    #[test]
    fn frames_do_not_make_up_for_a_call_without_a_reply() {
        let answered_at = |end| {
            move |second| match second {
                2 => Some(Fact::Called { client: CLIENT, command: CommandSeq(7) }),
                _ if second == end => Some(Fact::Answered { client: CLIENT, command: CommandSeq(7) }),
                _ => Some(SHOWN),
            }
        };
        assert_eq!(verdict(|_| true, answered_at(30)), Ok(()));
        assert!(verdict(|_| true, answered_at(40)).unwrap_err().contains("no reply"));
    }
}
