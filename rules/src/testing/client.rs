//! One player's client and edge: it numbers inputs, sends them until a region has applied them, and keeps what it is
//! sent.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use marchland_proto::cluster::StoredReply;
use marchland_proto::records::quantize;
use marchland_proto::storage::{Admit, SessionInputs, StoredInput, stored_input};
use marchland_region_core::testing::Country;
use marchland_types::RegionId;
use marchland_types::limits::{QUANTA_PER_M, VIEW_RADIUS_M};

use super::services::ServiceGroups;
use crate::ctx::replicate::apply_components;
use crate::data::FRAMEWORK_CODE;
use crate::{CharacterId, Rules};

/// A test that never looks at events must not run out of memory.
const EVENTS_MAX: usize = 65_536;

#[derive(Default)]
pub(super) struct Client {
    pub(super) character: u64,
    /// Empty once it is erased.
    pub(super) name: String,
    pub(super) account: String,
    pub(super) is_deleted: bool,
    pub(super) created_ms: u64,
    /// The region that keeps the character while it is offline.
    pub(super) kept_in: Option<u32>,
    pub(super) epoch: u64,
    /// Whether it acknowledges nothing.
    pub(super) is_stalled: bool,
    /// Its next move begins with a jump.
    pub(super) jumps: bool,
    /// That of its last move.
    pub(super) yaw: u32,
    /// The replies that no test has taken, by the number of their command.
    pub(super) replies: BTreeMap<u64, StoredReply>,
    pub(super) events: VecDeque<(u32, Bytes)>,
    pub(super) own: BTreeMap<u32, Bytes>,
    last_seq: u64,
    last_reply_seq: u64,
    unapplied: VecDeque<StoredInput>,
}

impl Client {
    pub(super) fn new(character: u64, name: &str, account: &str) -> Self {
        Self { character, name: name.to_owned(), account: account.to_owned(), ..Self::default() }
    }

    /// Starts a new session.
    pub(super) fn sign_in(&mut self, country: &mut Country<Rules>, region: u32, options: &str) {
        let (character, name, epoch) = (self.character, std::mem::take(&mut self.name), self.epoch + 1);
        let (account, options) = (self.account.clone(), options.to_owned());
        country.enter_with(region, Admit { character, name: name.clone(), account, options, ..Admit::default() });
        let created_ms = if epoch == 1 { country.now_ms() + 1 } else { self.created_ms };
        *self = Self { epoch, created_ms, ..Self::new(character, &name, &self.account) };
    }

    /// Queues an input, and returns its number.
    pub(super) fn input(&mut self, duration_ms: u32, what: stored_input::What) -> u64 {
        self.last_seq += 1;
        self.unapplied.push_back(StoredInput { seq: self.last_seq, client_tick: 0, duration_ms, what: Some(what) });
        self.last_seq
    }

    pub(super) fn send(&mut self, country: &mut Country<Rules>) {
        let Some(region) = country.place_of(self.character) else { return };
        let Some(session) = country.region(region).session(CharacterId(self.character)) else { return };
        self.unapplied.retain(|input| input.seq >= session.next_seq);
        let (character, epoch, inputs) = (self.character, self.epoch, self.unapplied.iter().cloned().collect());
        let acked_reply_seq = if self.is_stalled { 0 } else { self.last_reply_seq };
        country.pending(region).sessions.push(SessionInputs { character, epoch, attach: 1, inputs, acked_reply_seq });
    }

    pub(super) fn receive(&mut self, country: &Country<Rules>, services: &ServiceGroups) {
        // A region keeps replies until they are acknowledged, so this also finds those from before a handoff.
        let Some(region) = country.place_of(self.character).map(|number| country.region(number)) else { return };
        let Some(session) = region.session(CharacterId(self.character)) else { return };
        let seen = std::mem::replace(&mut self.last_reply_seq, session.session.last_reply_seq.0);
        for reply in session.session.replies.iter().filter(|reply| reply.reply_seq > seen) {
            match (reply.command_seq, reply.code) {
                (0, FRAMEWORK_CODE) => apply_components(&mut self.own, &reply.body).expect("valid components"),
                (0, code) => self.events.push_back((code, reply.body.clone())),
                (seq, _) => drop(self.replies.insert(seq, reply.clone())),
            }
        }
        while self.replies.len() > EVENTS_MAX {
            self.replies.pop_first();
        }
        let Some([x, _, z]) = region.world().position(session.entity) else { return };
        let is_here = |number: &RegionId| country.region(number.0).world().instance() == region.world().instance();
        let is_named =
            |id: &u64| *id == self.character || region.world().groups_of(CharacterId(self.character)).contains(id);
        for area in country.effects.iter().filter(|it| is_here(it.0)).flat_map(|(_, effects)| &effects.area_events) {
            let may_see = area.event.audience.as_ref().is_none_or(|audience| audience.characters.iter().any(is_named));
            let offset = glam::Vec2::new((area.event.x - quantize(x)) as f32, (area.event.z - quantize(z)) as f32);
            let is_muted = area.event.unless.iter().any(|topic| services.topics(self.character).contains(topic));
            if offset.length() <= VIEW_RADIUS_M * QUANTA_PER_M && !is_muted && may_see {
                self.events.push_back((area.event.kind, area.event.body.clone()));
            }
        }
        self.events.drain(..self.events.len().saturating_sub(EVENTS_MAX));
    }
}
