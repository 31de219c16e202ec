//! Opens the letters from a character's home, each once and in order.
//!
//! No letter blocks those behind it for long. Events and replies for which the client has no room are skipped, and
//! fetched again when it has, while messages and orders continue. So is a reply that would overtake a direct one
//! (`delivery/replies.rs`). A letter that fails is returned or kept.

use std::time::Duration;

use marchland_types::{CommandSeq, planted};

use crate::delivery::Carrier;
use crate::delivery::mailbox::Mailbox;
use crate::instances::EntryRefused;
use crate::mail::home::{Numbered, OFFLINE};
use crate::mail::{Content, Letter, ReplyTo};
use crate::{CharacterId, Ctx, Entity, Error, Message, Result};

/// How long a mailbox waits for a full channel, for land or for its region's upgrade, to keep its letters in order.
const BLOCKED_MAX: Duration = Duration::from_secs(3);
/// A blocked letter comes again several times a second. After a longer gap, the clock has leapt or the character was
/// away, and the land that the letter has asked for is gone again.
const ATTEMPT_GAP_MAX: Duration = Duration::from_secs(1);

impl Ctx<'_> {
    /// Takes a letter if its character is here and it is the next one.
    pub(crate) fn take_letter(&mut self, bytes: &[u8]) {
        let Ok(Numbered { character, number, letter, report }) = Numbered::decode(bytes) else { return };
        match (character.0, &letter.content) {
            (0, Content::Envelope) => return self.receive(&letter.body, false),
            (0, _) => return self.take_instance_order(letter.body),
            (_, Content::Message) if number == 0 => return self.run_errand(None, &letter.body),
            (_, Content::Reply { .. }) if number == 0 => return self.take_direct_reply(character, letter),
            _ => {}
        }
        let Some(who) = self.raw.entity_of(character) else { return };
        let Some((&Mailbox { received, applied, skipped, .. }, _)) = self.mailbox(who) else { return };
        if number <= received || self.is_outdated(who, report, number == received + 1) {
            return;
        }
        let is_taken = if number == received + 1 {
            // The letters before a direct reply may be waiting for it.
            let is_shown = if letter.is_direct {
                self.show_direct_reply(who, &letter)
            } else {
                skipped.is_none() && self.show_letter(who, number, &letter).is_ok()
            };
            if !is_shown && skipped.is_none() {
                self.mailbox_mut(who).skipped = Some(number);
            }
            number <= applied || self.open_letter(who, character, letter)
        } else {
            false
        };
        let mailbox = self.mailbox_mut(who);
        if is_taken {
            mailbox.received = number;
            mailbox.applied = applied.max(number);
        } else {
            mailbox.reported_in = 0;
        }
    }

    /// Returns false, without an effect, if the letter must come again.
    fn open_letter(&mut self, who: Entity, character: CharacterId, letter: Letter) -> bool {
        let result = self.apply_letter(who, &letter);
        self.borrow_for_slow_retry();
        if !result.as_ref().is_err_and(Error::is_temporary) {
            let mailbox = self.mailbox_mut(who);
            mailbox.blocked_since = None;
            mailbox.blocked_at = None;
        } else if self.extend_letter_wait(who) {
            return false;
        }
        // Planted: a letter that fails is dropped.
        if let Err(error) = result
            && !planted!("letter-not-returned")
        {
            self.fail(letter.resent(character), &error);
        }
        true
    }

    /// Begins or continues a wait, which a row of failing letters shares. Returns whether it can go on.
    fn extend_letter_wait(&mut self, who: Entity) -> bool {
        let now = self.now();
        let has_layers = !self.rules.app.layers.is_empty();
        let mailbox = self.mailbox_mut(who);
        if has_layers && mailbox.blocked_at.replace(now).is_some_and(|last| now - last > ATTEMPT_GAP_MAX) {
            mailbox.blocked_since = None;
        }
        now - *mailbox.blocked_since.get_or_insert(now) < BLOCKED_MAX
    }

    fn is_in_session(&self, who: Entity, epoch: u64) -> bool {
        self.mailbox(who).is_some_and(|(_, session)| session.epoch.0 == epoch)
    }

    /// Gives the client its part of a letter, if there is one. It fails if that must wait.
    fn show_letter(&mut self, who: Entity, number: u64, letter: &Letter) -> Result {
        let (character, body) = (self.character_id(who).ok_or(Error::NotACharacter(who))?, letter.body.clone());
        if let Content::Event = letter.content {
            let seq = self.raw.next_reply_seq(character);
            let (code, body) = self.rules.inherited.marks.apply(letter.code, body);
            self.raw.tell(character, code, body).map_err(|_| Error::Congested)?;
            self.mailbox_mut(who).unseen.insert(number, seq);
            if letter.code == EntryRefused::CODE {
                self.hear_refusal(who);
            }
        } else if let Content::Reply { epoch, seq: seq @ 1.. } = letter.content
            && self.is_in_session(who, epoch)
        {
            if self.holds_reply_back(who, seq) {
                return Err(Error::Congested);
            }
            self.raw.reply(character, CommandSeq(seq), letter.code, body).map_err(|_| Error::Congested)?;
        }
        Ok(())
    }

    /// Runs the part of a letter that happens only once.
    fn apply_letter(&mut self, who: Entity, letter: &Letter) -> Result {
        let Letter { content, code, body, fallback, is_direct, .. } = letter;
        match content {
            Content::Expired => return Err(OFFLINE),
            &Content::Reply { epoch, seq } if !is_direct && self.is_in_session(who, epoch) => self.end_call(who, seq),
            Content::Reply { .. } | Content::Event | Content::Envelope => {}
            Content::Instance => self.take_lead(who, body),
            Content::Message => self.opening(fallback.as_ref(), |ctx| ctx.handle(who, *code, body, false))?,
            Content::Returned => self.handle(who, *code, body, true)?,
            Content::Query { name, caller } => {
                let result = self.run_query(who, name);
                self.reply(&ReplyTo::Outside { key: caller.clone() }, result);
            }
            Content::Command { name, caller } => {
                let reply = self.rules.call_queued(self, who, name, body).map_err(|unfit| match unfit.code {
                    marchland_region_core::Code::UnknownAction => Error::NoHandler,
                    _ => Error::Malformed(String::from_utf8_lossy(&unfit.body).into_owned()),
                })??;
                self.reply(&ReplyTo::Outside { key: caller.clone() }, Ok(reply));
            }
        }
        Ok(())
    }
}
