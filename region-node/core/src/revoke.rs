//! Makes every client sign in again after a restore.
//!
//! A restored session may belong to a login that was revoked since, and its client has counted inputs and replies that
//! the region has lost. So the hash of each session's secret is erased, wherever the session is: in the world, dormant,
//! or in a message. The session itself stays, and ends like any other without a client.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{ChannelMessage, EntityHandoff};

use crate::channel::Body;
use crate::dormant::Dormant;
use crate::game::Game;
use crate::record::Record;
use crate::region::Region;
use crate::session::Session;

impl<G: Game> Region<G> {
    pub(crate) fn revoke_sessions(&mut self) {
        let sessions = Vec::from_iter(self.world.state.sessions.iter().map(|(slot, session)| (slot, session.clone())));
        for (slot, session) in sessions {
            self.world.put_session(slot, Some(Session { secret_hash: Bytes::new(), ..session }));
        }
        let state = &mut self.world.state;
        let resumable = state.dormants.iter().filter(|(_, dormant)| dormant.resumable);
        for (character, dormant) in Vec::from_iter(resumable.map(|(character, dormant)| (character, dormant.clone()))) {
            state.dormants.insert(character, Dormant { resumable: false, ..dormant });
        }
        for handoff in Arc::make_mut(&mut state.set_aside) {
            revoke_handoff(handoff);
        }
        state.channels.rewrite(revoke_sessions_in);
        self.world.channels_changed = true;
    }
}

/// Makes it impossible to resume any session that a message between groups carries.
pub fn revoke_sessions_in(message: &mut ChannelMessage) {
    match &mut message.body {
        Some(Body::Admit(admit)) => admit.secret_hash.clear(),
        Some(Body::Withdraw(withdraw)) => {
            if let Some(admit) = &mut withdraw.admit {
                admit.secret_hash.clear();
            }
        }
        Some(Body::Handoff(handoff)) => revoke_handoff(handoff),
        Some(Body::Moved(moved)) => {
            if let Some(returned) = &mut moved.message {
                revoke_sessions_in(returned);
            }
        }
        // A deposited record has no session.
        Some(
            Body::Deposit(_)
            | Body::Expel(_)
            | Body::MapChange(_)
            | Body::Location(_)
            | Body::DropStub(_)
            | Body::Game(_)
            | Body::Fin(_)
            | Body::Plots(_)
            | Body::Directive(_),
        )
        | None => {}
    }
}

/// A character may also travel attached to another entity, such as its mount.
fn revoke_handoff(handoff: &mut EntityHandoff) {
    for bytes in std::iter::once(&mut handoff.record).chain(&mut handoff.attached) {
        if let Ok(mut record) = Record::take(bytes)
            && let Some((session, _)) = &mut record.session
        {
            session.secret_hash.clear();
            *bytes = record.put();
        }
    }
}
