//! Follows a client's calls until their replies arrive, and counts the outcomes for health checks.
//!
//! A call that a region has forwarded to a service is applied long before it is answered, so the unapplied inputs do
//! not show it.

use std::collections::VecDeque;
use std::time::Duration;

use marchland_proto::cluster::{CallCounts, StoredReply};
use marchland_proto::codes::{CONGESTED_REASON, Code};
use marchland_proto::storage::{StoredInput, stored_input};
use marchland_types::limits::UNACKED_COMMANDS_MAX;

use super::{Session, State};

/// Longer than a failover of the region and then of a service group.
const UNANSWERED_AFTER: Duration = Duration::from_secs(10);
/// Further calls are not counted. Rules that never reply must not make a session grow.
const OPEN_MAX: usize = 2 * UNACKED_COMMANDS_MAX;

#[derive(Debug, Default)]
pub(super) struct OpenCalls {
    /// The number of each call without a reply, and when it was released. The oldest is first.
    open: VecDeque<(u64, Duration)>,
    /// Since they were last taken.
    ended: CallCounts,
}

impl OpenCalls {
    /// Time that an input has spent under the client's own rate limit does not count.
    pub(super) fn handle_released(&mut self, now: Duration, inputs: &[StoredInput]) {
        let calls = inputs.iter().filter(|input| matches!(input.what, Some(stored_input::What::Action(_))));
        let room = OPEN_MAX - self.open.len();
        self.open.extend(calls.take(room).map(|call| (call.seq, now)));
    }

    /// Events and repeated replies are ignored.
    pub(super) fn handle_replies(&mut self, replies: &[StoredReply]) {
        for reply in replies {
            let Ok(at) = self.open.binary_search_by_key(&reply.command_seq, |(seq, _)| *seq) else { continue };
            self.open.remove(at);
            let count = if is_congested(reply) { &mut self.ended.congested } else { &mut self.ended.answered };
            *count = count.saturating_add(1);
        }
    }

    fn take_counts(&mut self, now: Duration) -> CallCounts {
        let unanswered = self.open.partition_point(|(_, since)| now >= *since + UNANSWERED_AFTER) as u32;
        CallCounts { unanswered, ..std::mem::take(&mut self.ended) }
    }
}

/// A service has a code for congestion. A region has only its text.
fn is_congested(reply: &StoredReply) -> bool {
    reply.code == Code::Unavailable as u32
        || (reply.code == Code::Refused as u32 && reply.body == CONGESTED_REASON.as_bytes())
}

impl Session {
    /// The calls that have ended since the last time, and those that are overdue now.
    pub fn take_call_counts(&mut self, now: Duration) -> CallCounts {
        match &mut self.state {
            State::Playing(playing) | State::Leaving { playing, .. } => playing.calls.take_counts(now),
            State::Fresh { .. } | State::Joining { .. } | State::Closed => CallCounts::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::StoredAction;

    use super::*;

    fn opened(count: u64) -> OpenCalls {
        let what = Some(stored_input::What::Action(StoredAction::default()));
        let call = |seq| StoredInput { seq, what: what.clone(), ..StoredInput::default() };
        let mut calls = OpenCalls::default();
        calls.handle_released(Duration::ZERO, &Vec::from_iter((1..=count).map(call)));
        calls
    }

    fn reply(command_seq: u64, code: Code, body: &'static str) -> StoredReply {
        StoredReply { command_seq, code: code as u32, body: body.into(), ..StoredReply::default() }
    }

    #[test]
    fn each_call_counts_once_and_a_refusal_by_the_rules_is_an_answer() {
        let mut calls = opened(4);
        let replies = [
            reply(2, Code::Refused, "the well is dry"),
            reply(0, Code::Ok, "an event"),
            reply(1, Code::Ok, ""),
            reply(3, Code::Refused, CONGESTED_REASON),
            reply(4, Code::Unavailable, ""),
        ];
        calls.handle_replies(&replies);
        calls.handle_replies(&replies);
        assert_eq!(calls.take_counts(UNANSWERED_AFTER), CallCounts { answered: 2, congested: 2, unanswered: 0 });
        assert_eq!(calls.take_counts(UNANSWERED_AFTER), CallCounts::default());
    }

    #[test]
    fn an_overdue_call_counts_for_as_long_as_it_waits() {
        let mut calls = opened(1);
        calls.handle_released(Duration::ZERO, &[StoredInput { seq: 2, ..StoredInput::default() }]);
        let unanswered = [9, 10, 3_600].map(|second| calls.take_counts(Duration::from_secs(second)).unanswered);
        assert_eq!(unanswered, [0, 1, 1]);
        calls.handle_replies(&[reply(1, Code::Ok, "")]);
        assert_eq!(calls.take_counts(Duration::from_secs(3_601)), CallCounts { answered: 1, ..CallCounts::default() });
    }

    #[test]
    fn open_calls_are_bounded() {
        assert_eq!(opened(10_000).open.len(), OPEN_MAX);
    }
}
