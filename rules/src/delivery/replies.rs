//! Replies that go straight to the calling region, which saves the two jobs of the character's home.
//!
//! ```text
//! region ─ call ─▶ key ─ reply ─▶ the same region: shows it
//!                                   └─ the character has left, or its client has no room ─▶ home, like any reply
//! ```
//!
//! Three rules keep the order that the home would give:
//!
//! - Only a call that has sent nothing else is answered directly, so a reply cannot overtake its own goods or letters.
//! - Only a character's oldest unanswered call is, so a reply cannot overtake an earlier one.
//! - The replies to later calls of the same key are left in the home until the direct one was shown.

use marchland_region_core::GroupId;
use marchland_types::{CommandSeq, RegionId};

use super::Carrier;
use crate::mail::home::Numbered;
use crate::mail::{Content, Letter, Mail, ReplyTo};
use crate::{Change, CharacterId, Ctx, Entity, Message, ServiceCtx};

/// An unanswered call whose reply may come directly.
#[derive(Message, Clone, Copy)]
pub(crate) struct DirectCall {
    pub(super) seq: u64,
    /// The hash of the key that was called.
    key: u64,
    /// The next call of that key.
    next_seq: Option<u64>,
    /// A later reply was skipped for its sake, so there is no use in fetching that again yet.
    pub(super) is_awaited: bool,
}

impl Ctx<'_> {
    /// Notes a call before it is sent. Returns the region to which its reply may come directly.
    pub(super) fn plan_reply(&mut self, who: Entity, mail: &Mail, seq: u64) -> Option<u32> {
        if seq == 0 || !self.in_force(Change::DirectReplies) {
            return None;
        }
        let handler = self.rules.app.services.handlers.get(&mail.selector());
        // The framework's own handlers send letters, or reply only after a long time.
        let is_built_in = handler.is_none_or(|handler| handler.plugin.is_none());
        let has_sent = self.raw.posted_mut().next().is_some();
        let (key, here) = (mail.hash(), self.raw.region().0);
        let mailbox = self.mailbox_mut(who);
        if let Some(earlier) = &mut mailbox.direct
            && earlier.key == key
        {
            earlier.next_seq.get_or_insert(seq);
        }
        if is_built_in || has_sent || !mailbox.has_shown_all_replies() {
            return None;
        }
        mailbox.direct = Some(DirectCall { seq, key, next_seq: None, is_awaited: false });
        Some(here)
    }

    /// Whether the reply to the call `seq` must stay in the home for now, because it could overtake a direct one.
    pub(crate) fn holds_reply_back(&mut self, who: Entity, seq: u64) -> bool {
        match &mut self.mailbox_mut(who).direct {
            Some(call) if call.next_seq.is_some_and(|next| next <= seq) => {
                call.is_awaited = true;
                true
            }
            Some(_) | None => false,
        }
    }

    /// Takes a reply that has come straight from a service.
    pub(crate) fn take_direct_reply(&mut self, character: CharacterId, letter: Letter) {
        let is_done = self.raw.entity_of(character).is_some_and(|who| self.show_direct_reply(who, &letter));
        if !is_done {
            self.pass(letter.mail(character.into()));
        }
    }

    /// Shows it once, however often the home repeats it. Returns false if the client has no room.
    pub(crate) fn show_direct_reply(&mut self, who: Entity, letter: &Letter) -> bool {
        let Content::Reply { epoch, seq } = letter.content else { return true };
        let Some((mailbox, session)) = self.mailbox(who) else { return true };
        let Some(call) = mailbox.direct else { return true };
        if call.seq != seq || session.epoch.0 != epoch {
            return true;
        }
        let character = session.character;
        if self.raw.reply(character, CommandSeq(seq), letter.code, letter.body.clone()).is_err() {
            // The home has it now, and must be asked for it again.
            self.mailbox_mut(who).direct = Some(DirectCall { is_awaited: false, ..call });
            return false;
        }
        self.end_call(who, seq);
        true
    }
}

impl ServiceCtx<'_> {
    /// The region to which the reply to the current call may still go directly.
    pub(crate) fn calling_region(&self) -> Option<u32> {
        if self.out.posts.is_empty() { self.mail.calling_region } else { None }
    }

    /// Sends a reply straight to its caller's region, if it may go there, and otherwise to the address of `mail`.
    pub(super) fn post_reply(&mut self, caller: &ReplyTo, mail: &Mail) {
        if let Some(region) = self.calling_region()
            && *caller == self.mail.reply_to
            && let ReplyTo::Session { character, .. } = *caller
            && let Some(letter) = mail.letter()
        {
            let reply = Numbered { character, number: 0, letter: Letter { is_direct: true, ..letter }, report: 0 };
            self.out.posts.push((GroupId::region(self.conditions.world, RegionId(region)), reply.encode().into()));
        } else {
            self.post_always(mail);
        }
    }
}
