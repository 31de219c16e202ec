//! A client's inputs: checked, numbered, kept until they are applied.
//!
//! Each action costs the region a call of the game's rules, so actions go on at a rate of their own. One that is too
//! early waits here, and with it what the client sent after it: numbers have no gaps. A client that does not slow down
//! fills its window, and is refused for that.

use std::collections::VecDeque;
use std::time::Duration;

use marchland_proto::client::{Commands, Input, input::What};
use marchland_proto::codes::Code;
use marchland_proto::storage::{SessionInputs, StoredAction, StoredInput, StoredMove, stored_input};
use marchland_types::level;
use marchland_types::limits::{
    ACTION_MAX_BYTES, INPUT_MAX_MS, INPUTS_PER_MESSAGE_MAX, JUMP, RELEASE_JUMP, UNACKED_COMMANDS_MAX,
};
use marchland_types::prefetch::prefetch;

use super::{Effect, Playing, Refusal, Session, State};
use crate::rate::TokenBucket;

/// Inputs that the region has not applied yet, in order, without gaps.
#[derive(Debug)]
pub(super) struct Unacked {
    inputs: VecDeque<StoredInput>,
    /// How many of them may go on. The others wait for the first action among them.
    released: usize,
    /// Number that the next input must carry.
    next_seq: u64,
}

impl Unacked {
    /// Of a session whose next input is `next_seq`.
    pub(super) fn from_next(next_seq: u64) -> Self {
        Self { inputs: VecDeque::new(), released: 0, next_seq: next_seq.max(1) }
    }

    pub(super) fn len(&self) -> usize {
        self.inputs.len()
    }

    /// Those that may go on.
    pub(super) fn released(&self) -> impl ExactSizeIterator<Item = &StoredInput> {
        self.inputs.range(..self.released)
    }

    /// Lets go on what may, and returns it.
    fn release(&mut self, now: Duration, actions: &mut TokenBucket) -> Vec<StoredInput> {
        let before = self.released;
        while let Some(input) = self.inputs.get(self.released)
            && (!matches!(input.what, Some(stored_input::What::Action(_))) || actions.take(now))
        {
            self.released += 1;
        }
        self.inputs.range(before..self.released).cloned().collect()
    }

    /// Everything up to `seq` is committed. `true` if that is news.
    pub(super) fn applied(&mut self, seq: u64) -> bool {
        let before = self.inputs.len();
        while self.inputs.front().is_some_and(|input| input.seq <= seq) {
            self.inputs.pop_front();
            self.released = self.released.saturating_sub(1);
        }
        // A region may know more of this session than this edge does, e.g. from an edge before it.
        self.next_seq = self.next_seq.max(seq.saturating_add(1));
        self.inputs.len() < before
    }
}

impl Playing {
    pub(super) fn inputs(&self, inputs: Vec<StoredInput>) -> SessionInputs {
        SessionInputs {
            character: self.key.character.0,
            epoch: self.key.epoch.0,
            attach: self.key.attach.0,
            inputs,
            acked_reply_seq: self.acked_reply_seq,
        }
    }

    /// Gives the region what may go on since the last call; `acks` says that it has to hear from the client in any
    /// case.
    pub(super) fn give_next(&mut self, now: Duration, actions: &mut TokenBucket, acks: bool, out: &mut Vec<Effect>) {
        if self.unacked.released == 0 {
            self.given_at = now;
        }
        let inputs = self.unacked.release(now, actions);
        self.calls.handle_released(now, &inputs);
        // On their way to another region, they wait here until it has the session.
        if self.transit.is_none() && (!inputs.is_empty() || acks) {
            out.push(Effect::Inputs { group: self.group, inputs: self.inputs(inputs) });
        }
    }
}

impl Session {
    /// Starts loading its queues of inputs into the cache.
    pub fn prefetch(&self) {
        if let State::Playing(playing) = &self.state {
            playing.pace.prefetch();
            prefetch(playing.unacked.inputs.as_slices().0);
        }
    }

    pub(super) fn take_commands(&mut self, now: Duration, commands: Commands, out: &mut Vec<Effect>) {
        let State::Playing(playing) = &mut self.state else { return };
        let acked = commands.acked_reply_seq.min(playing.replies.sent());
        let acks = acked > playing.acked_reply_seq;
        playing.acked_reply_seq = playing.acked_reply_seq.max(acked);
        let count = commands.inputs.len();
        if count > INPUTS_PER_MESSAGE_MAX {
            let reason = format!("{count} inputs in one message, the limit is {INPUTS_PER_MESSAGE_MAX}");
            return self.refuse(Refusal::new(Code::TooLarge, reason), out);
        }
        let mut refusal = None;
        for input in commands.inputs {
            let expected = playing.unacked.next_seq;
            if input.seq < expected {
                continue;
            }
            if input.seq > expected {
                let reason = format!("got input {}, expected {expected}", input.seq);
                refusal = Some(Refusal::new(Code::SequenceGap, reason));
                break;
            }
            if playing.unacked.len() >= UNACKED_COMMANDS_MAX {
                let reason = format!("more than {UNACKED_COMMANDS_MAX} unacknowledged inputs");
                refusal = Some(Refusal::new(Code::TooMany, reason));
                break;
            }
            let (mut stored, too_large) = stored(input);
            if matches!(stored.what, Some(stored_input::What::Move(_))) {
                stored.duration_ms = playing.pace.take(stored.seq, stored.duration_ms);
            }
            playing.unacked.next_seq = expected.saturating_add(1);
            playing.unacked.inputs.push_back(stored);
            level!("edge.unacked_commands", playing.unacked.len(), UNACKED_COMMANDS_MAX);
            if let Some(reason) = too_large {
                refusal = Some(Refusal::new(Code::TooLarge, reason));
                break;
            }
        }
        playing.give_next(now, &mut self.actions, acks, out);
        if let Some(refusal) = refusal {
            self.refuse(refusal, out);
        }
    }
}

/// As it goes on. One that is refused goes on empty, with its number, so that numbers have no gaps and a client that
/// comes back is not asked for it again.
fn stored(input: Input) -> (StoredInput, Option<String>) {
    let Input { seq, client_tick, duration_ms, what } = input;
    let empty = StoredInput { seq, client_tick, duration_ms: 0, what: None };
    if duration_ms > INPUT_MAX_MS {
        return (empty, Some(format!("input of {duration_ms} ms exceeds the limit of {INPUT_MAX_MS}")));
    }
    let what = match what {
        None => None,
        Some(What::Move(step)) => {
            let finite = step.x.is_finite() && step.z.is_finite();
            let (x, z) = if finite { (step.x, step.z) } else { (0.0, 0.0) };
            Some(stored_input::What::Move(StoredMove { x, z, yaw: step.yaw & (0xff | JUMP | RELEASE_JUMP) }))
        }
        Some(What::Action(action)) if action.body.len() > ACTION_MAX_BYTES => {
            let reason = format!("action of {} bytes exceeds the limit of {ACTION_MAX_BYTES}", action.body.len());
            return (empty, Some(reason));
        }
        // Copied, or the body would keep the whole message alive.
        Some(What::Action(action)) => Some(stored_input::What::Action(StoredAction {
            code: action.code,
            body: bytes::Bytes::copy_from_slice(&action.body),
        })),
    };
    (StoredInput { seq, client_tick, duration_ms, what }, None)
}
