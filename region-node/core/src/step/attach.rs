//! Attaches and detaches clients. A session's highest attach number wins and the others are ignored, so two edges can
//! race safely.
//!
//! Invariant: a request without the session's secret changes nothing and gets no answer. The other numbers count up
//! from 1, so they prove nothing. Each answer carries the tag of its secret. A detach that names another secret is
//! ignored.

use marchland_proto::cluster::{AttachAnswer, SessionEnd, SessionMoved};
use marchland_proto::codes::Code;
use marchland_proto::storage::{AttachOrder, DetachOrder};
use marchland_types::limits::SESSIONS_PER_REGION_MAX;
use marchland_types::{AttachNumber, CharacterId, RegionId, SecretTag, SessionEpoch, planted};

use crate::effects::Effects;
use crate::game::Game;
use crate::region::Region;
use crate::session::{Presence, Session};
use crate::stub::Stub;

impl<G: Game> Region<G> {
    pub(crate) fn attach(&mut self, order: &AttachOrder, effects: &mut Effects<G>) {
        let secret_tag = SecretTag::of_hash(&order.secret_hash).0;
        let answer = match self.try_attach(order, effects) {
            Ok(slot) => self.welcome(slot),
            Err(code) => AttachAnswer {
                moved: if code == Code::Moved {
                    self.where_to(CharacterId(order.character), order.epoch)
                } else {
                    None
                },
                character: order.character,
                epoch: order.epoch,
                attach: order.attach,
                code: code as u32,
                secret_tag,
                ..AttachAnswer::default()
            },
        };
        effects.attached.push(answer);
    }

    fn try_attach(&mut self, order: &AttachOrder, effects: &mut Effects<G>) -> Result<u32, Code> {
        let character = CharacterId(order.character);
        let epoch = SessionEpoch(order.epoch);
        let slot = match self.world.slot_of_character(character) {
            Some(slot) => slot,
            None if self.world.is_locked_out(character, epoch) => return Err(Code::Unloadable),
            None if let Some(stub) = self.world.stub(character) => return Err(stub_code(stub, epoch)),
            None => self.resume_dormant(character, epoch, &order.secret_hash, effects)?,
        };
        let session = self.world.state.sessions.get(slot).ok_or(Code::NotAdmitted)?;
        if epoch > session.epoch {
            return Err(Code::NotAdmitted);
        }
        if epoch < session.epoch {
            // Of a session that is over nothing is kept, the secret included.
            return Err(Code::Superseded);
        }
        if !session.is_proved_by(&order.secret_hash) {
            return Err(Code::BadResume);
        }
        let attach = AttachNumber(order.attach);
        // The same connection asks again, perhaps after it was taken for gone because its edge was not heard of for a
        // while.
        let repeated = attach == session.attach;
        // Planted: an attach that was overtaken by a later one counts.
        if attach <= session.attach && !repeated && !planted!("delayed-attach") {
            return Err(Code::Superseded);
        }
        let mut session = session.clone();
        if session.is_attached() && !repeated {
            effects.ended.push(end_of(&session, Code::Superseded));
        }
        session.attach = attach;
        session.presence = Presence::Attached;
        session.acknowledge(order.last_reply_seq);
        self.world.put_session(slot, Some(session));
        Ok(slot)
    }

    /// Whether an attach would be refused now because the message that brings its session has not come: the next tick
    /// may have it.
    #[must_use]
    pub fn awaits_admission(&self, order: &AttachOrder) -> bool {
        let (character, epoch) = (CharacterId(order.character), SessionEpoch(order.epoch));
        match self.world.slot_of_character(character) {
            Some(slot) => self.world.state.sessions.get(slot).is_none_or(|session| epoch > session.epoch),
            None if self.world.is_locked_out(character, epoch) => false,
            None => match (self.world.stub(character), self.world.state.dormants.get(character)) {
                (Some(stub), _) => stub_code(stub, epoch) == Code::NotAdmitted,
                (None, dormant) => dormant.is_none_or(|dormant| epoch > dormant.epoch),
            },
        }
    }

    /// Where a character went, for an edge that asks here for its session.
    #[must_use]
    pub fn where_to(&self, character: CharacterId, epoch: u64) -> Option<SessionMoved> {
        let stub = self.world.stub(character).filter(|stub| stub.region.0 != 0)?;
        Some(SessionMoved {
            character: character.0,
            epoch,
            group: stub.group.0,
            region: stub.region.0,
            move_number: stub.move_number.0,
        })
    }

    fn welcome(&self, slot: u32) -> AttachAnswer {
        let Some((session, mover)) = self.world.session_at(slot) else { return AttachAnswer::default() };
        AttachAnswer {
            character: session.character.0,
            epoch: session.epoch.0,
            attach: session.attach.0,
            code: Code::Ok as u32,
            next_seq: mover.applied_seq.0 + 1,
            entity: self.world.at_slot(slot).map_or(0, |view| view.identity.entity.0),
            rules_version: self.world.state.core.rules_version,
            content_hash: self.world.state.core.content_hash,
            max_speed: self.game.max_speed(),
            replies: session.replies.iter().cloned().collect(),
            moved: None,
            secret_tag: session.secret_tag().0,
            service_groups: self.game.services().map_or(0, |it| self.world.service_layout(it.groups()).count()),
        }
    }

    /// A character that left the world because its client was lost comes back when that returns with its secret.
    fn resume_dormant(
        &mut self,
        character: CharacterId,
        epoch: SessionEpoch,
        secret_hash: &[u8],
        effects: &mut Effects<G>,
    ) -> Result<u32, Code> {
        let full = self.world.session_count() >= SESSIONS_PER_REGION_MAX;
        let Some(dormant) = self.world.state.dormants.get(character) else {
            return Err(if full { Code::Full } else { Code::NotAdmitted });
        };
        if dormant.epoch < epoch {
            return Err(if full { Code::Full } else { Code::NotAdmitted });
        }
        if dormant.epoch > epoch {
            return Err(Code::Superseded);
        }
        if !dormant.resumable {
            return Err(Code::BadResume);
        }
        let record = crate::record::Record::take(&dormant.record).map_err(|_| Code::Internal)?;
        if !record.session.as_ref().is_some_and(|(session, _)| session.is_proved_by(secret_hash)) {
            return Err(Code::BadResume);
        }
        if full {
            return Err(Code::Full);
        }
        self.wake(character, record, None, effects).ok_or(Code::Unavailable)
    }

    /// Ends the attach that is in force. The session stays and may be resumed.
    pub(crate) fn end_attach(&mut self, slot: u32, code: Code, effects: &mut Effects<G>) {
        self.end_attach_because(slot, code, "", effects);
    }

    /// The same, with a reason for the player.
    pub(crate) fn end_attach_because(&mut self, slot: u32, code: Code, reason: &str, effects: &mut Effects<G>) {
        let now_ms = self.world.now_ms();
        let Some(session) = self.world.state.sessions.get(slot) else { return };
        if !session.is_attached() {
            return;
        }
        let mut session = session.clone();
        session.presence = Presence::Away { since_ms: now_ms };
        effects.ended.push(SessionEnd { reason: reason.to_owned(), ..end_of(&session, code) });
        self.world.put_session(slot, Some(session));
    }

    pub(crate) fn detach(&mut self, order: &DetachOrder, effects: &mut Effects<G>) {
        // Planted: an entry that can be proposed and not be applied.
        assert!(!planted!("panicking-entry"), "a client went away");
        if let Some(slot) = self.end_named(order, effects)
            && !self.try_leave(slot, false, effects)
        {
            self.cut_lingering_short(slot);
        }
    }

    /// The same without a word to the game.
    pub(crate) fn detach_quietly(&mut self, order: &DetachOrder, effects: &mut Effects<G>) {
        if let Some(slot) = self.end_named(order, effects) {
            self.leave_quietly(slot, false, effects);
        }
    }

    /// Ends the attach that an order names. Returns the slot of a character that leaves with it.
    fn end_named(&mut self, order: &DetachOrder, effects: &mut Effects<G>) -> Option<u32> {
        let character = CharacterId(order.character);
        let (slot, session, _) = self.world.session_of(character)?;
        let numbered = (session.epoch.0, session.attach.0) == (order.epoch, order.attach);
        // Logs of earlier versions do not say whose secret it was, and must do what they did.
        let named = numbered && [SecretTag::UNSAID, session.secret_tag()].contains(&SecretTag(order.secret_tag));
        if !named || !session.is_attached() {
            return None;
        }
        if order.goodbye {
            self.end_attach(slot, Code::Goodbye, effects);
            Some(slot)
        } else {
            let mut session = session.clone();
            session.presence = Presence::Away { since_ms: self.world.now_ms() };
            self.world.put_session(slot, Some(session));
            None
        }
    }
}

/// What edges are told when the attach in force ends.
fn end_of(session: &Session, code: Code) -> SessionEnd {
    SessionEnd {
        character: session.character.0,
        epoch: session.epoch.0,
        attach: session.attach.0,
        code: code as u32,
        secret_tag: session.secret_tag().0,
        reason: String::new(),
    }
}

/// What an attach is answered for a character that has gone: where it is, if its session goes on there. In a vault
/// nobody has one.
fn stub_code(stub: &Stub, epoch: SessionEpoch) -> Code {
    match stub.region {
        // A newer sign-in is on its way.
        RegionId(0) if epoch > stub.epoch => Code::NotAdmitted,
        RegionId(0) => Code::BadResume,
        _ => Code::Moved,
    }
}
