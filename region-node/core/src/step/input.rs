//! Applies players' inputs in sequence, each once: only the number last + 1 is accepted.
//!
//! An older input is answered from the kept replies. One that follows a gap is ignored: the tick with the missing input
//! was not committed, and the edge sends both again. An input is rejected if its reply cannot be kept because the
//! client acknowledges nothing. That ends the attach. The client then resumes, which acknowledges the replies that it
//! has, and learns the next number. So no number is skipped, no reply is lost, and memory is bounded.

use bytes::Bytes;
use marchland_proto::codes::Code;
use marchland_proto::storage::{SessionInputs, StoredInput, StoredMove, stored_input};
use marchland_types::behaviour::Change;
use marchland_types::limits::{ACTION_MAX_BYTES, JUMP, QUEUED_MOVES_MAX, RELEASE_JUMP};
use marchland_types::prefetch::prefetch;
use marchland_types::{CharacterId, CommandSeq, EntityId, planted};

use super::Failure;
use crate::doing::Handler;
use crate::effects::{Effects, SessionReply};
use crate::game::{Action, Game, Refusal};
use crate::level::Level;
use crate::region::Region;
use crate::session::{MOVE_DURATION_MAX_MS, QueuedMove, REPLY_MAX_BYTES};

impl<G: Game> Region<G> {
    /// Inputs name their sessions in no useful order, while this pass reads the tables sequentially.
    pub(crate) fn prefetch_sessions(&self) {
        for (_, session) in self.world.state.sessions.iter() {
            prefetch(session);
            prefetch(&session.secret_hash[..]);
        }
        self.world.state.movers.iter().for_each(|(_, mover)| prefetch(mover.queue.as_slices().0));
    }

    /// Takes a session's inputs; `left` bounds those of the whole tick.
    pub(crate) fn take_inputs(&mut self, inputs: &SessionInputs, left: &mut usize, effects: &mut Effects<G>) {
        let Some(slot) = self.begin_inputs(inputs) else { return };
        for input in &inputs.inputs {
            let Some(fewer) = left.checked_sub(1) else { return };
            *left = fewer;
            if let Err(code) = self.take_input(slot, input, effects) {
                self.end_attach(slot, code, effects);
                return;
            }
            if self.world.at_slot(slot).is_none() {
                // The character took its command to another region, where the edge sends the rest too.
                return;
            }
        }
    }

    /// Whose inputs these are, if they are of the attach in force. What they acknowledge is forgotten.
    pub(crate) fn begin_inputs(&mut self, inputs: &SessionInputs) -> Option<u32> {
        let (slot, session, _) = self.world.session_of(CharacterId(inputs.character))?;
        let named = (session.epoch.0, session.attach.0) == (inputs.epoch, inputs.attach);
        if !named || !session.is_attached() {
            return None;
        }
        if session.would_acknowledge(inputs.acked_reply_seq)
            && let Some(session) = self.world.session_mut(slot)
        {
            session.acknowledge(inputs.acked_reply_seq);
        }
        Some(slot)
    }

    fn take_input(&mut self, slot: u32, input: &StoredInput, effects: &mut Effects<G>) -> Result<(), Code> {
        let Some((session, mover)) = self.world.session_at(slot) else { return Err(Code::Internal) };
        let expected = mover.applied_seq.next();
        if input.seq < expected.0 {
            // Planted: an action that comes again is carried out again.
            if planted!("command-applied-twice")
                && let Some(stored_input::What::Action(action)) = &input.what
            {
                let (code, body) = self.act(slot, Action { code: action.code, body: &action.body }, effects);
                self.reply(slot, CommandSeq(input.seq), code, body, effects);
                return Ok(());
            }
            if let Some(reply) = session.reply_to(input.seq) {
                let (character, epoch) = (session.character, session.epoch);
                effects.replies.push(SessionReply { character, epoch, reply: reply.clone() });
            }
            return Ok(());
        }
        // Planted: what is missing is passed over.
        if input.seq > expected.0 && !planted!("command-gap-accepted") {
            return self.after_gap();
        }
        let expected = CommandSeq(input.seq);
        match &input.what {
            None => self.pass(slot, expected),
            Some(stored_input::What::Move(wanted)) => {
                let jumps = wanted.yaw & JUMP != 0 && self.world.level.is_some();
                let releases = wanted.yaw & RELEASE_JUMP != 0 && self.world.level().is_some_and(Level::has_held_jumps);
                if mover.queue.len() >= QUEUED_MOVES_MAX {
                    if !session.has_room_for_reply() {
                        return Err(Code::TooMany);
                    }
                    self.pass(slot, expected);
                    self.reply(slot, expected, Code::TooMany as u32, Bytes::new(), effects);
                } else if let Some(mover) = self.world.mover_mut(slot) {
                    mover.queue.push_back(QueuedMove {
                        jumps,
                        releases,
                        ..queued(expected, input.duration_ms, wanted)
                    });
                    mover.applied_seq = expected;
                }
            }
            Some(stored_input::What::Action(action)) => {
                if !session.has_room_for_reply() {
                    return Err(Code::TooMany);
                }
                let (character, previous) = (session.character, mover.applied_seq);
                self.pass(slot, expected);
                (self.retry_in, self.defers_reply) = (None, false);
                let (mut code, body) = self.act(slot, Action { code: action.code, body: &action.body }, effects);
                if self.defers_reply {
                    return Ok(());
                }
                if let Some(to) = self.retry_in.take() {
                    self.pass(slot, previous);
                    if self.hand_off_on_request(slot, &to, effects) {
                        return Ok(());
                    }
                    self.pass(slot, expected);
                    code = Code::Refused as u32;
                }
                self.note_answer(character, expected, code, &body);
                self.reply(slot, expected, code, body, effects);
            }
        }
        Ok(())
    }

    pub(crate) fn after_gap(&self) -> Result<(), Code> {
        if Change::RepeatedInputs.is_in(self.world.behaviour()) { Ok(()) } else { Err(Code::SequenceGap) }
    }

    pub(crate) fn pass(&mut self, slot: u32, seq: CommandSeq) {
        if let Some(mover) = self.world.mover_mut(slot) {
            mover.applied_seq = seq;
        }
    }

    fn act(&mut self, slot: u32, action: Action<'_>, effects: &mut Effects<G>) -> (u32, Bytes) {
        if action.body.len() > ACTION_MAX_BYTES {
            return (Code::TooLarge as u32, Bytes::new());
        }
        let Some(who) = self.world.at_slot(slot).map(|view| view.identity.entity) else {
            return (Code::Internal as u32, Bytes::new());
        };
        // An answer that is too long is the handler's failure, so it must have no effect either.
        let too_long = Refusal { code: Code::Internal, body: Bytes::new() };
        let result = self.handle(effects, Handler::Command(who, action.code), |game, ctx| {
            game.command(ctx, who, action)
                .and_then(|body| if body.len() <= REPLY_MAX_BYTES { Ok(body) } else { Err(too_long) })
        });
        if matches!(result, Err(Failure::Panicked | Failure::Refused(Refusal { code: Code::Internal, .. }))) {
            self.report_failure(who, action, effects);
        }
        match result {
            Ok(body) => (Code::Ok as u32, body),
            Err(Failure::Refused(refusal)) if refusal.body.len() <= REPLY_MAX_BYTES => {
                (refusal.code as u32, refusal.body)
            }
            Err(Failure::Refused(refusal)) => (refusal.code as u32, Bytes::new()),
            Err(Failure::Panicked) => (Code::Internal as u32, Bytes::new()),
        }
    }

    fn report_failure(&mut self, who: EntityId, action: Action<'_>, effects: &mut Effects<G>) {
        if !Change::CallerShares.is_in(self.world.behaviour()) {
            return;
        }
        // A replay shows the command once, with its failure.
        let deeds = self.deeds.take();
        let _ = self.handle(effects, Handler::Command(who, action.code), |game, ctx| {
            game.command_failed(ctx, who, action);
            Ok::<_, std::convert::Infallible>(())
        });
        self.deeds = deeds;
    }

    pub(crate) fn reply(&mut self, slot: u32, command: CommandSeq, code: u32, body: Bytes, effects: &mut Effects<G>) {
        if let Some(session) = self.world.session_mut(slot) {
            let reply = session.push(command, code, body).clone();
            // Planted: a reply is forgotten when it is published, not when the client has acknowledged it.
            if planted!("reply-not-kept") {
                session.acknowledge(reply.reply_seq);
            }
            effects.replies.push(SessionReply { character: session.character, epoch: session.epoch, reply });
        }
    }
}

/// A movement input within its bounds: what is no number stands still, what is longer than 1 is shortened.
fn queued(seq: CommandSeq, duration_ms: u32, wanted: &StoredMove) -> QueuedMove {
    let (x, z) = (wanted.x, wanted.z);
    let norm = (x * x + z * z).sqrt();
    let direction = if !norm.is_finite() {
        [0.0, 0.0]
    } else if norm > 1.0 {
        [x / norm, z / norm]
    } else {
        [x, z]
    };
    QueuedMove {
        seq,
        direction,
        yaw: wanted.yaw as u8,
        jumps: false,
        releases: false,
        left_ms: duration_ms.min(MOVE_DURATION_MAX_MS),
    }
}
