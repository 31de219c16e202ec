//! Seats for characters that are on their way into an instance.
//!
//! A request that has a refund, or whose template can refuse characters, stays open until one of its characters has
//! entered. It fails once all their seats are gone, so nobody pays for an instance that they never saw.

use bytes::Bytes;
use marchland_types::planted;

use super::visit::Lead;
use crate::delivery::Carrier;
use crate::limits::SEAT_KEPT;
use crate::mail::instance::{Members, Request};
use crate::mail::{Content, Letter, ReplyTo};
use crate::{CharacterId, Ctx, Error, Message, To};

/// One for each player of the largest instance.
const OPEN_REQUESTS_MAX: usize = crate::limits::INSTANCE_PLAYERS_MAX as usize;

impl Ctx<'_> {
    /// Gives all members a seat and sends for them, or refuses all.
    pub(super) fn invite(&mut self, mut request: Request) {
        let (Some(plan), Some(hosted)) = (self.plan(), self.hosted()) else { return };
        let Some(members) = &request.members else {
            return self.reply(&request.reply_to, Ok(hosted.info.encode().into()));
        };
        let absent: Vec<_> = members.ids.iter().copied().filter(|id| !self.is_inside(*id)).collect();
        let new = absent.iter().filter(|id| !hosted.seats.contains_key(id)).count();
        if self.seats_taken() + new > plan.players_max as usize || hosted.requests.len() >= OPEN_REQUESTS_MAX {
            let full = format!("the instance is full: it has room for {} players", plan.players_max);
            return request.refuse(self, &Error::Refused(full.into()));
        }
        if new == 0 && request.fallback.as_ref().is_some_and(|fallback| fallback.is_paid()) {
            // A double click must not cost twice.
            return self.fail(request.mail(), &Error::Refused("you already have a seat in this instance".into()));
        }
        let has_refund = request.fallback.as_ref().is_some_and(|fallback| !fallback.refunds.is_empty());
        let stays_open = !absent.is_empty() && (has_refund || !plan.admit.is_empty());
        let (until, region) = (self.now() + SEAT_KEPT, self.raw.region().0);
        for &member in &absent {
            let hosted = self.hosted_mut();
            hosted.seats.insert(member, until);
            let (serial, at) =
                (hosted.info.serial, members.passage.and_then(|it| it.at).unwrap_or(plan.entrance(hosted.invitations)));
            let is_follower = members.followers.contains(&member);
            let lead = Lead {
                serial,
                region,
                at,
                is_follower,
                needs_seat: stays_open,
                rejoins_until: None,
                passage: members.passage,
            };
            hosted.invitations = hosted.invitations.wrapping_add(1);
            self.pass(Letter::new(Content::Instance, 0, lead.encode().into()).mail(To::if_online(member)));
        }
        if !stays_open || plan.admit.is_empty() {
            self.reply(&std::mem::replace(&mut request.reply_to, ReplyTo::Nobody), Ok(Bytes::new()));
        }
        if stays_open {
            request.members = Some(Members { ids: absent.into_iter().collect(), ..Members::default() });
            self.hosted_mut().requests.push(request);
        }
    }

    pub(super) fn seats_taken(&self) -> usize {
        self.hosted().map_or(0, |hosted| hosted.info.players as usize + hosted.seats.len())
    }

    /// A character has entered.
    pub(super) fn complete_requests(&mut self, character: CharacterId) {
        let done = self.hosted_mut().requests.extract_if(.., |request| request.ids().any(|id| id == character));
        done.collect::<Vec<_>>().iter().for_each(|request| self.reply(&request.reply_to, Ok(Bytes::new())));
    }

    /// Fails the open requests of which no character can enter any more.
    pub(super) fn fail_requests(&mut self, error: &Error) {
        let Some(hosted) = self.hosted().filter(|hosted| !hosted.requests.is_empty()) else { return };
        let (is_open, hosted) = (self.is_open(hosted.info.serial), self.hosted_mut());
        let is_over = |request: &mut Request| !is_open || !request.ids().any(|id| hosted.seats.contains_key(&id));
        let failed: Vec<_> = hosted.requests.extract_if(.., is_over).collect();
        // Planted: a request counts as handled once it has seats.
        for request in failed {
            if !planted!("seat-not-refunded") {
                self.fail(request.mail(), error);
            }
        }
    }
}
