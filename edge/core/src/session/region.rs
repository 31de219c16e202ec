//! What a session hears from regions: attached, moved, applied, ended, another owner.

use std::time::Duration;

use marchland_proto::cluster::{AttachAnswer, SessionBatch, SessionEnd, SessionMoved};
use marchland_proto::codes::Code;
use marchland_proto::records::OwnState;
use marchland_types::GroupId;

use super::{Effect, Refusal, Session, SessionConfig, State, detach_order, is_region, refusal_of};
use crate::replies::Offered;

impl Session {
    /// Its answer to an attach.
    pub fn handle_attached(
        &mut self,
        now: Duration,
        config: &SessionConfig,
        answer: &AttachAnswer,
        out: &mut Vec<Effect>,
    ) {
        match &mut self.state {
            State::Joining { .. } => self.joined(now, config, answer, out),
            State::Playing(playing) | State::Leaving { playing, .. } => {
                if answer.code == Code::Ok as u32 {
                    playing.asked_again = None;
                    playing.unacked.applied(answer.next_seq.saturating_sub(1));
                    playing.replies.offer_kept(&answer.replies);
                    playing.calls.handle_replies(&answer.replies);
                    self.walls.update(answer.content_hash, config, out);
                } else if answer.code == Code::Moved as u32 {
                    if let Some(moved) = answer.moved {
                        self.went(now, &moved, out);
                    }
                } else if answer.code == Code::NotAdmitted as u32 {
                    playing.not_admitted(now, out);
                } else {
                    self.refuse(refusal_of(answer.code, "attach refused by the region"), out);
                }
            }
            State::Fresh { .. } | State::Closed => {}
        }
    }

    /// A region says that the character went on, with its session.
    pub fn handle_moved(&mut self, now: Duration, moved: &SessionMoved, out: &mut Vec<Effect>) {
        if self.key().is_none_or(|key| (key.character.0, key.epoch.0) != (moved.character, moved.epoch)) {
            return;
        }
        match &mut self.state {
            State::Joining { joining, .. } => joining.moved(now, moved, out),
            State::Playing(_) | State::Leaving { .. } => self.went(now, moved, out),
            State::Fresh { .. } | State::Closed => {}
        }
    }

    /// The character of a session that plays is said to have gone.
    fn went(&mut self, now: Duration, moved: &SessionMoved, out: &mut Vec<Effect>) {
        match &mut self.state {
            State::Playing(playing) | State::Leaving { playing, .. } if is_region(moved) => {
                playing.moved(now, moved, out)
            }
            // To a vault: the session is over. One who says goodbye is told so by the region.
            State::Playing(playing) if moved.move_number > playing.move_number => {
                self.refuse(Refusal::new(Code::BadResume, "the character left the world"), out);
            }
            State::Playing(_) | State::Leaving { .. } | State::Fresh { .. } | State::Joining { .. } | State::Closed => {
            }
        }
    }

    /// Inputs were dropped on their way to the region: those that it has not applied go again.
    pub fn handle_inputs_lost(&mut self, now: Duration, group: GroupId, out: &mut Vec<Effect>) {
        if let State::Playing(playing) | State::Leaving { playing, .. } = &mut self.state
            && playing.is_at(group)
        {
            playing.resend(now, out);
        }
    }

    /// What a tick of a region has for this session: replies, and what it must be shown.
    pub fn handle_batch(&mut self, now: Duration, group: GroupId, batch: &SessionBatch, out: &mut Vec<Effect>) {
        let (State::Playing(playing) | State::Leaving { playing, .. }) = &mut self.state else { return };
        // The end of this session was lost in a failover. Own states name no epoch, so it would take its successor's.
        if batch.epoch > playing.key.epoch.0 {
            return self.refuse(Refusal::new(Code::Superseded, "session ended by the region"), out);
        }
        if batch.epoch != playing.key.epoch.0 || !playing.shown(group, batch.move_number) {
            return;
        }
        let arrived = playing.transit.take().is_some();
        if arrived {
            playing.home = group;
            // What was asked of another region is not answered here.
            playing.asked_again = None;
            out.push(Effect::Arrived { group });
        }
        playing.calls.handle_replies(&batch.replies);
        let gap = batch.replies.iter().any(|reply| playing.replies.offer(reply) == Offered::Gap);
        if gap && playing.asked_again.is_none() {
            playing.asked_again = Some(now);
            out.push(playing.attach_effect());
        }
        if arrived {
            playing.send_all(now, out);
            self.say_goodbye(out);
        }
    }

    /// The character's own state after a tick of a region.
    pub fn handle_own_state(&mut self, now: Duration, group: GroupId, own: &OwnState, out: &mut Vec<Effect>) {
        let (State::Playing(playing) | State::Leaving { playing, .. }) = &mut self.state else { return };
        if !playing.is_at(group) {
            return;
        }
        playing.pace.ticked(own);
        if playing.unacked.applied(own.applied_seq) {
            playing.given_at = now;
        }
        self.say_goodbye(out);
    }

    /// The region ended this attach.
    pub fn handle_ended(&mut self, end: &SessionEnd, out: &mut Vec<Effect>) {
        let Some(key) = self.key() else { return };
        if key.is_named(end.epoch, end.attach, end.secret_tag) {
            let reason = if end.reason.is_empty() { "session ended by the region" } else { &end.reason };
            if let State::Playing(playing) | State::Leaving { playing, .. } = &self.state {
                // The region has let go by itself.
                let group = playing.group;
                self.state = State::Closed;
                out.push(Effect::Detach { group, order: detach_order(key, false) });
                out.push(Effect::Close(refusal_of(end.code, reason)));
            } else {
                self.refuse(refusal_of(end.code, reason), out);
            }
        }
    }

    /// Another process owns a region now, or its link was reconnected: it is told everything that the old one may
    /// not have committed.
    pub fn handle_owner_changed(&mut self, now: Duration, group: GroupId, out: &mut Vec<Effect>) {
        if self.group() != Some(group) {
            return;
        }
        match &mut self.state {
            State::Joining { joining, .. } => joining.attach_again(now, out),
            State::Playing(playing) => playing.begin_again(now, out),
            State::Leaving { playing, told, .. } => {
                playing.begin_again(now, out);
                *told = false;
                self.say_goodbye(out);
            }
            State::Fresh { .. } | State::Closed => {}
        }
    }
}
