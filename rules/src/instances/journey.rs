//! Why a character is changing maps, and what happens when it arrives.
//!
//! ```text
//! touches a portal ── asks the map for a seat ── gets it ── `on_portal`, and the handoff ── arrives ── moves again
//!                   └ the rules can still send it elsewhere ┘          one tick                 └ one round trip ┘
//! ```

use std::time::Duration;

use glam::Vec3;

use super::travel::WORLD_CODE;
use super::visit::Lead;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::hook::Named;
use crate::land_wait::LandWait;
use crate::limits::SEAT_KEPT;
use crate::mail::instance::Passage;
use crate::map::portals::Destination;
use crate::{App, Bytes, Ctx, Entity, Error, MapObject, Message, OrRefuse, Result, Time};

/// A client that acknowledges nothing can move again after this long.
const HOLD_MAX: Duration = Duration::from_secs(2);

pub(crate) type ArrivalHook = Named<dyn Fn(&mut Ctx<'_>, Entity, Arrival<'_>) -> Result + Send + Sync>;

/// How a character has come to a map. See [`App::on_arrived`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Arrival<'a> {
    /// Its player has signed in.
    SignIn,
    /// Through a portal.
    Portal {
        /// The [name](Ctx::map_name) of the map that it came from.
        map: &'a str,
        /// The object on that map.
        portal: &'a MapObject,
    },
    /// The rules or a game master have sent it.
    Travel,
    /// From an instance, or from a map that was closed or did not let it in.
    Return,
}

#[derive(Message, Clone, Copy, Default, PartialEq)]
#[message(name = "MarchlandJourneyStage")]
pub(super) enum Stage {
    #[default]
    None,
    SigningIn,
    Sent,
    AtPortal,
    ThroughPortal,
}

/// A character's latest journey. A map's answer to an earlier one is ignored.
#[derive(Message, Clone, Copy, Default)]
#[message(name = "MarchlandJourney")]
pub(crate) struct Journey {
    stage: Stage,
    began: Time,
    to_map: u32,
    at: Option<Vec3>,
    from_map: u32,
    portal: u32,
    /// The answer of the map behind the portal.
    lead: Option<Lead>,
    /// Set while `on_portal` waits.
    land_wait: Option<LandWait>,
}

/// The character's moves are cancelled until its client has acknowledged the arrival.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandMovesHeld")]
pub(crate) struct MovesHeld {
    reply_seq: u64,
    until: Time,
}

impl App {
    /// Runs when a character has come to the main map or a further one, or has used a teleporter. It runs once for a
    /// sign-in, on the map where the character resumes.
    pub fn on_arrived<F>(&mut self, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, Arrival<'_>) -> Result + Send + Sync + 'static,
    {
        self.hooks.arrived.push(Named { name: self.name_of::<F>(), run: Box::new(hook) });
        self
    }
}

impl<'a> Ctx<'a> {
    fn journey_of(&self, who: Entity) -> Option<Journey> {
        self.raw.get::<Stored<Journey>>(who).map(|it| it.0)
    }

    pub(super) fn stage_of(&self, who: Entity) -> Stage {
        self.journey_of(who).unwrap_or_default().stage
    }

    pub(super) fn set_journey(&mut self, who: Entity, journey: Journey) {
        self.raw.set(who, Stored(journey));
    }

    fn new_journey(&self, stage: Stage, Destination { map, at }: Destination) -> Journey {
        Journey { stage, began: self.now(), to_map: map, at, from_map: self.map_code(), ..Journey::default() }
    }

    /// Sends a character to a map by a decision of the rules.
    pub(crate) fn go(&mut self, who: Entity, to: Destination) -> Result {
        // Only calls are refused, because a waiting hook may itself send the character away.
        if self.route.is_some() && self.has_full_hook_queue(who) {
            return Err(Error::Congested);
        }
        self.set_out(who, to, None)?;
        self.set_journey(who, self.new_journey(Stage::Sent, to));
        if to.map == self.map_code() {
            self.arrive(who);
        }
        Ok(())
    }

    /// Whether the rules have decided where a character goes, which a portal must not change. It has just walked `to`.
    pub(crate) fn is_sent_elsewhere(&self, who: Entity, to: Vec3) -> bool {
        let is_sent = |it: Journey| it.stage == Stage::Sent && self.now() < it.began + SEAT_KEPT;
        self.position_3d(who) != Ok(to) || self.is_leaving(who) || self.journey_of(who).is_some_and(is_sent)
    }

    fn is_leaving(&self, who: Entity) -> bool {
        self.visit(who).is_some_and(|visit| visit.is_led_out || visit.lead.is_some())
    }

    /// The map has refused the character, so portals work for it again.
    pub(crate) fn hear_refusal(&mut self, who: Entity) {
        if let Some(journey) = self.journey_of(who).filter(|journey| journey.stage == Stage::Sent) {
            self.set_journey(who, Journey { began: Time::default(), ..journey });
        }
    }

    pub(crate) fn wait_at_portal(&mut self, who: Entity, portal: &MapObject, to: Destination) -> Journey {
        let journey = Journey { portal: portal.id, ..self.new_journey(Stage::AtPortal, to) };
        self.set_journey(who, journey);
        journey
    }

    pub(crate) fn begin_passage(&mut self, who: Entity, portal: &MapObject, to: Destination, from: Vec3) -> Result {
        let journey = self.wait_at_portal(who, portal, to);
        match to.map {
            map if map == self.map_code() => self.pass_portal(who, journey),
            WORLD_CODE => Ok(()),
            _ => self.set_out(who, to, Some(from)),
        }
    }

    /// A map has a seat for the character. Returns whether it leaves at once.
    pub(super) fn take_seat(&mut self, who: Entity, lead: Lead, passage: Passage) -> bool {
        let Some(journey) = self.journey_of(who) else { return true };
        let is_latest = journey.to_map == passage.map && journey.at == passage.at;
        if is_latest && journey.stage == Stage::AtPortal {
            self.set_journey(who, Journey { lead: Some(lead), ..journey });
        }
        is_latest && journey.stage == Stage::Sent
    }

    /// Runs after the tick's systems, and just before characters leave.
    pub(crate) fn pass_portals(&mut self) {
        let is_ready = |Stored(it): &Stored<Journey>| {
            it.stage == Stage::AtPortal && (it.to_map == WORLD_CODE || it.lead.is_some())
        };
        for who in Vec::from_iter(self.raw.with_wanted(is_ready).map(|(who, _)| who)) {
            // The handler for one character can send another one away.
            let journey = self.journey_of(who).filter(|it| it.stage == Stage::AtPortal && !self.is_leaving(who));
            if let Some(mut journey) = journey {
                match self.attempt_guarded(who, |ctx| ctx.pass_portal(who, journey)) {
                    Ok(()) => {}
                    Err(Error::Elsewhere) if LandWait::extend(&mut journey.land_wait, &self.raw) => {
                        self.set_journey(who, journey);
                        continue;
                    }
                    Err(error) => self.refuse_passage(who, &error),
                }
            }
            self.cancel_portal(who);
        }
    }

    fn pass_portal(&mut self, who: Entity, journey: Journey) -> Result {
        let area = self.land().areas.by_id.get(&journey.portal).filter(|area| area.portal.is_some());
        self.run_portal_hooks(who, &area.or_refuse("the portal is gone")?.object)?;
        if self.stage_of(who) != Stage::AtPortal || self.is_leaving(who) {
            return Ok(());
        }
        self.set_journey(who, Journey { stage: Stage::ThroughPortal, lead: None, ..journey });
        match journey.lead {
            Some(lead) => self.visit_mut(who).lead = Some(lead),
            None => self.set_out(who, Destination { map: journey.to_map, at: journey.at }, None)?,
        }
        if journey.to_map == self.map_code() {
            self.arrive(who);
        }
        Ok(())
    }

    pub(crate) fn begin_sign_in(&mut self, who: Entity) {
        self.set_journey(who, Journey { stage: Stage::SigningIn, ..Journey::default() });
    }

    /// A character that returns to a further map arrives there instead.
    pub(crate) fn end_sign_in(&mut self, who: Entity) {
        if self.stage_of(who) == Stage::SigningIn && !self.raw.is_pooled() && !self.is_leaving(who) {
            self.arrive(who);
        }
    }

    pub(crate) fn forget_journey(&mut self, who: Entity) {
        self.raw.remove::<Stored<Journey>>(who);
        self.raw.remove::<Stored<MovesHeld>>(who);
    }

    /// Ends the journey of a character that is now on this map, or in this instance.
    pub(crate) fn arrive(&mut self, who: Entity) {
        let journey = self.journey_of(who).unwrap_or_default();
        self.set_journey(who, Journey::default());
        if matches!(self.arrival_after(journey), Arrival::Portal { .. } | Arrival::Travel) {
            self.hold_moves(who);
        }
        // A hook that sends the character to another point of this map must not run again.
        if self.instance().is_some() || self.is_arriving {
            return;
        }
        for (position, hook) in self.rules.app.hooks.arrived.iter().enumerate() {
            if let Err(error) = self.run_or_postpone_arrival_hook(who, position, journey) {
                self.list_failure(hook.name, Some(who), &error);
            }
        }
    }

    fn arrival_after(&self, journey: Journey) -> Arrival<'a> {
        let atlas = self.rules.atlas();
        let is_destination = atlas.map(journey.to_map).0 == self.map_name();
        let (map, origin) = atlas.map(journey.from_map);
        match (journey.stage, origin.areas.by_id.get(&journey.portal)) {
            (Stage::SigningIn, _) => Arrival::SignIn,
            (Stage::ThroughPortal, Some(area)) if is_destination => Arrival::Portal { map, portal: &area.object },
            (Stage::ThroughPortal | Stage::Sent, _) if is_destination => Arrival::Travel,
            (Stage::None | Stage::Sent | Stage::AtPortal | Stage::ThroughPortal, _) => Arrival::Return,
        }
    }

    pub(crate) fn run_arrival_hook(&mut self, hook: &ArrivalHook, who: Entity, journey: Journey) -> Result {
        let arrival = self.arrival_after(journey);
        self.is_arriving = true;
        let result = self.timed(hook.name, |ctx| ctx.attempt_guarded(who, |ctx| (hook.run)(ctx, who, arrival)));
        self.is_arriving = false;
        result
    }

    /// Clients acknowledge events with their next inputs. An empty event thus marks the moves that were meant for the
    /// previous place, for clients of any release.
    fn hold_moves(&mut self, who: Entity) {
        let Some(character) = self.character_id(who) else { return };
        // Without room for the event, the last one that the client was sent serves as the mark.
        let _ = self.raw.tell(character, FRAMEWORK_CODE, Bytes::new());
        let held = MovesHeld { reply_seq: self.raw.next_reply_seq(character) - 1, until: self.now() + HOLD_MAX };
        self.raw.set(who, Stored(held));
    }

    /// Runs after the tick's inputs, and before movement.
    pub(crate) fn cancel_held_moves(&mut self) {
        for (who, held) in Vec::from_iter(self.raw.with::<Stored<MovesHeld>>().map(|(who, held)| (who, held.0))) {
            self.raw.cancel_moves(who);
            let session = self.character_id(who).and_then(|character| self.raw.session(character));
            let waits =
                session.is_some_and(|it| it.last_reply_seq.0 < held.reply_seq || it.would_acknowledge(held.reply_seq));
            if !waits || held.until <= self.now() {
                self.raw.remove::<Stored<MovesHeld>>(who);
            }
        }
    }
}
