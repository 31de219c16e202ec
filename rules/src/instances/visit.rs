//! A character's way into an instance and back.
//!
//! The character carries its way back, and the serial of the instance that it is in. One rule covers every failure: a
//! pooled region sends a character home unless that serial is the one of its open instance.

use glam::Vec3;
use marchland_types::{RegionId, planted};

use super::travel::WORLD_CODE;
use super::{EntryRefused, InstanceChange};
use crate::data::Stored;
use crate::hook::{EntityHook, run_hooks};
use crate::land_wait::LandWait;
use crate::mail::instance::Passage;
use crate::map::portals::Destination;
use crate::{Change, CharacterId, Ctx, Entity, Error, Message, OrRefuse, Result, Time};

/// The letter that sends for a character.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandLead")]
pub(super) struct Lead {
    pub(super) serial: u64,
    pub(super) region: u32,
    pub(super) at: Vec3,
    /// See [`lead_with`](super::lead_with).
    pub(super) is_follower: bool,
    /// It may not enter once its seat has expired, because its request is refunded then.
    pub(super) needs_seat: bool,
    /// Set if it signed out inside. See [`Template::rejoin_within`](super::Template::rejoin_within).
    pub(super) rejoins_until: Option<Time>,
    /// Set if the instance is a map.
    pub(super) passage: Option<Passage>,
}

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandVisit")]
pub(crate) struct Visit {
    /// The region and the position at which it left the world.
    home_region: u32,
    home: Vec3,
    /// The serial of its instance, or 0.
    pub(super) inside: u64,
    pub(super) is_ready: bool,
    pub(super) is_led_out: bool,
    /// Where it is to go next.
    pub(super) lead: Option<Lead>,
    /// Where it appears in the world, if not at `home`.
    pub(super) exit: Option<Vec3>,
    /// The map that it is on or has come from. It returns there instead of home.
    pub(super) stay: Option<Lead>,
    /// Where it goes from home, because its map was removed.
    onward: Option<Destination>,
    /// Set while its departure from the main map is delayed.
    land_wait: Option<LandWait>,
}

pub(super) fn ready(ctx: &mut Ctx<'_>, who: Entity, serial: u64) -> Result {
    let visit = ctx.visit(who).filter(|visit| visit.inside == serial && ctx.is_open(serial));
    if let (false, Some(plan)) = (visit.or_refuse("you are not in this instance")?.is_ready, ctx.plan()) {
        ctx.visit_mut(who).is_ready = true;
        run_hooks(ctx, &plan.ready, who);
    }
    Ok(())
}

impl<'a> Ctx<'a> {
    /// Only a level's heights are stored. Any other ground computes them.
    fn stored_position(&self, who: Entity) -> Result<Vec3> {
        self.position_3d(who).map(|at| self.without_hills(at))
    }

    pub(crate) fn without_hills(&self, at: Vec3) -> Vec3 {
        if self.raw.level().is_some() { at } else { at.with_y(0.0) }
    }

    pub(super) fn visit(&self, who: Entity) -> Option<&Visit> {
        self.raw.get::<Stored<Visit>>(who).map(|visit| &visit.0)
    }

    pub(super) fn visit_mut(&mut self, who: Entity) -> &mut Visit {
        if self.visit(who).is_none() {
            self.raw.set(who, Stored(Visit::default()));
        }
        &mut self.raw.get_mut::<Stored<Visit>>(who).expect("the character is in this region").0
    }

    pub(super) fn is_inside(&self, character: CharacterId) -> bool {
        let visit = self.raw.entity_of(character).and_then(|who| self.visit(who));
        visit.is_some_and(|visit| self.is_open(visit.inside) && !visit.is_led_out && visit.lead.is_none())
    }

    pub(crate) fn is_led_out(&self, who: Entity) -> bool {
        self.visit(who).is_some_and(|visit| visit.is_led_out)
    }

    pub(crate) fn take_lead(&mut self, who: Entity, body: &[u8]) {
        let lead = if self.rules.app.templates.plans.is_empty() { None } else { Lead::decode(body).ok() };
        match lead {
            Some(lead) if lead.is_follower && (self.is_in_match(who) || self.is_on_own_way(who)) => {
                self.tell_refusal(who, &Error::Refused("you stay in your match; follow your party afterwards".into()));
            }
            Some(Lead { passage: Some(passage), .. }) if passage.origin != self.serial() || self.is_on_own_way(who) => {
            }
            Some(lead) if lead.passage.is_none_or(|passage| self.take_seat(who, lead, passage)) => {
                self.visit_mut(who).lead = Some(lead);
            }
            Some(_) | None => {}
        }
    }

    fn is_on_own_way(&self, who: Entity) -> bool {
        self.visit(who).and_then(|visit| visit.lead).is_some_and(|lead| !lead.is_follower)
    }

    /// It also counts if the character has only just arrived.
    fn is_in_match(&self, who: Entity) -> bool {
        self.info().zip(self.plan()).is_some_and(|(instance, plan)| {
            let is_match = plan.is_exclusive || !plan.is_map && instance.id == instance.serial.to_string();
            is_match && self.is_open(instance.serial) && !self.is_led_out(who)
        })
    }

    pub(crate) fn tell_refusal(&mut self, who: Entity, error: &Error) {
        let reason = self.rules.for_player(error.clone(), self.behaviour()).to_string();
        self.run_logged("refusing an entry", None, |ctx| ctx.tell(who, EntryRefused { reason }));
    }

    /// A world region's part of a tick.
    pub(crate) fn send_visitors(&mut self) {
        let led = self.raw.with::<Stored<Visit>>().filter_map(|(who, visit)| Some((who, visit.0.lead?)));
        for (who, lead) in led.collect::<Vec<_>>() {
            if !self.rules.app.layers.is_empty() && self.delay_departure(who) {
                continue;
            }
            let (region, stay) = (self.raw.region().0, self.visit_mut(who).stay);
            let from = if stay.is_none() { lead.passage.and_then(|passage| passage.from) } else { None };
            let home = from.or(self.stored_position(who).ok()).unwrap_or_default();
            *self.visit_mut(who) = Visit { home_region: region, home, lead: Some(lead), stay, ..Visit::default() };
            self.journey(who, lead.region, lead.at);
        }
    }

    /// Keeps a character here for a while if it has work left, which is meant for the cells of this map.
    fn delay_departure(&mut self, who: Entity) -> bool {
        self.leave_areas(who);
        if !self.has_postponed_hooks(who) && !self.has_waiting_tasks(who) && !self.has_waiting_calls(who) {
            return false;
        }
        let mut wait = self.visit_mut(who).land_wait;
        let can_wait = LandWait::extend(&mut wait, &self.raw);
        self.visit_mut(who).land_wait = wait;
        can_wait
    }

    pub(crate) fn waits_to_depart(&self, who: Entity) -> bool {
        self.visit(who).is_some_and(|visit| visit.lead.is_some() && visit.land_wait.is_some())
    }

    fn journey(&mut self, who: Entity, region: u32, to: Vec3) {
        self.leave_areas(who);
        self.raw.send_away(who, RegionId(region), to.into());
    }

    /// A character has appeared in the world by a handoff or a sign-in. Its position may be one of another map.
    /// Returns whether it has come from there, and stays here.
    pub(crate) fn end_visit(&mut self, who: Entity) -> bool {
        if self.raw.is_pooled() || self.waits_to_depart(who) {
            return false;
        }
        let Some(Stored(visit)) = self.raw.remove::<Stored<Visit>>(who) else { return false };
        let has_left = visit.home_region != 0;
        if has_left {
            self.put_at(who, visit.exit.unwrap_or(visit.home));
        }
        let lead = visit.lead.filter(|lead| has_left && lead.rejoins_until > Some(self.now())).or(visit.stay);
        let onward = match lead {
            Some(lead) => self.exit_of(lead),
            None if visit.exit.is_none() => visit.onward,
            None => None,
        };
        match onward {
            Some(Destination { map: WORLD_CODE, at: Some(at) }) => self.put_at(who, at),
            Some(Destination { map: WORLD_CODE, at: None }) => {}
            Some(onward) => {
                self.run_logged("leaving a removed map", Some(who), |ctx| ctx.go(who, onward));
                return false;
            }
            None if lead.is_some() => {
                *self.visit_mut(who) = Visit { lead, stay: visit.stay, ..Visit::default() };
                return false;
            }
            None => {}
        }
        has_left
    }

    /// Where a character goes instead, if its map was removed.
    fn exit_of(&self, lead: Lead) -> Option<Destination> {
        self.rules.app.templates.get(lead.passage?.map).ok()?.exit
    }

    pub(crate) fn put_at(&mut self, who: Entity, at: Vec3) {
        // The map may have changed in an upgrade.
        let is_character = self.character_id(who).is_some();
        let mut place = if is_character { self.way_out(at).into() } else { self.raw.free_place(at.into()) };
        if !self.is_walkable(place.into()) {
            place = self.raw.free_place(self.land().spawn_points[0].into());
        }
        self.carry_cells_now_or_later(who, [place[0], place[2]].into());
        let _ = self.raw.jump(who, place);
    }

    /// A character that signs out in an instance is stored at the place at which it left the world.
    pub(crate) fn sign_out_of_instance(&mut self, who: Entity) {
        let Some(visit) = self.visit(who).cloned() else { return };
        let rejoin = self.keep_seat(who);
        self.leave_instance(who);
        let stay = visit.lead.filter(|lead| lead.passage.is_some()).or(self.visit_mut(who).stay);
        (self.visit_mut(who).lead, self.visit_mut(who).stay) = (rejoin.or(stay), stay);
        if self.raw.is_pooled() {
            self.raw.teleport(who, visit.home.into());
        }
    }

    /// Returns the way back in, if the template allows that.
    fn keep_seat(&mut self, who: Entity) -> Option<Lead> {
        let (id, until) =
            (self.character_id(who).filter(|id| self.is_inside(*id))?, self.now() + self.plan()?.rejoin_within?);
        self.hosted_mut().seats.insert(id, until);
        let (serial, region, at) = (self.info()?.serial, self.raw.region().0, self.stored_position(who).ok()?);
        Some(Lead {
            serial,
            region,
            at,
            is_follower: false,
            needs_seat: true,
            rejoins_until: Some(until),
            passage: None,
        })
    }

    fn leave_instance(&mut self, who: Entity) {
        let inside = self.visit(who).map(|visit| visit.inside);
        if let (Some(plan), Ok(character)) = (self.plan(), self.character(who))
            && self.info().is_some_and(|instance| Some(instance.serial) == inside)
        {
            run_hooks(self, if plan.is_map { &self.rules.app.hooks.map_left } else { &plan.left }, who);
            self.visit_mut(who).inside = 0;
            self.visit_mut(who).onward = plan.exit.or(self.visit_mut(who).onward);
            self.count_visitors();
            self.tell_watchers(InstanceChange::Left { character });
        }
        let (at, is_open) =
            (self.stored_position(who).unwrap_or_default(), inside.is_some_and(|serial| self.is_open(serial)));
        let visit = self.visit_mut(who);
        visit.stay = match visit.stay {
            _ if visit.exit.is_some() => None,
            Some(stay) if Some(stay.serial) == inside => (is_open && !visit.is_led_out).then_some(Lead { at, ..stay }),
            stay => stay,
        };
        (visit.inside, visit.is_ready, visit.is_led_out) = (0, false, false);
    }

    fn count_visitors(&mut self) {
        let players = self.visitors().len() as u32;
        if self.info().is_some_and(|instance| instance.players != players) {
            self.change_info(|info| info.players = players);
        }
    }

    /// Lets in those who have arrived, and sends on all who do not belong here.
    pub(super) fn tend_visitors(&mut self) {
        let here = self.raw.region().0;
        for who in self.raw.with::<Stored<Visit>>().map(|(who, _)| who).collect::<Vec<_>>() {
            if let Some(lead) = self.visit(who).and_then(|visit| visit.lead).filter(|lead| lead.region == here) {
                self.visit_mut(who).lead = None;
                if let Err(error) = self.enter_instance(who, lead) {
                    if self.visit_mut(who).stay.take_if(|stay| stay.serial == lead.serial).is_some() {
                        self.visit_mut(who).onward = self.exit_of(lead);
                    }
                    self.tell_refusal(who, &error);
                    self.fail_requests(&error);
                }
            }
            let Some(Visit { home_region, home, inside, is_led_out, lead, .. }) = self.visit(who).cloned() else {
                continue;
            };
            if lead.is_some() || is_led_out || !self.is_open(inside) {
                self.leave_instance(who);
                // Planted: a character leaves for the world at the position that it had in the instance.
                if planted!("way-back-forgotten") {
                    self.visit_mut(who).home = self.stored_position(who).unwrap_or_default();
                }
                let visit = self.visit_mut(who);
                let stay = visit.stay;
                if lead.is_none() && stay.is_some() {
                    visit.lead = stay;
                }
                let (region, to) = lead.or(stay).map_or((home_region.max(1), home), |lead| (lead.region, lead.at));
                self.journey(who, region, to);
            }
        }
        // A skipped entry can remove a character without any handler.
        self.count_visitors();
    }

    fn enter_instance(&mut self, who: Entity, lead: Lead) -> Result {
        let Lead { serial, at, needs_seat, rejoins_until, .. } = lead;
        let plan = if self.is_open(serial) { self.plan() } else { None };
        let plan = plan.or_refuse("the instance has closed")?;
        let character = self.character(who)?;
        // Its seat may have expired on the way.
        let has_seat = self.hosted_mut().seats.remove(&character.id).is_some();
        if self.visit(who).is_some_and(|visit| visit.inside == serial) {
            (self.visit_mut(who).is_led_out, self.visit_mut(who).exit) = (false, None);
            self.complete_requests(character.id);
            return Ok(());
        }
        (self.seats_taken() < plan.players_max as usize).or_refuse("the instance is full")?;
        (has_seat || !needs_seat).or_refuse("your seat in the instance has expired")?;
        let hooks = if rejoins_until.is_none() { &plan.admit[..] } else { &[] };
        let admitted = self.attempt_guarded(who, |ctx| hooks.iter().try_for_each(|hook| (hook.run)(ctx, who)));
        admitted.inspect_err(|error| self.log_failure("admitting a character", error))?;
        self.complete_requests(character.id);
        self.visit_mut(who).inside = serial;
        if plan.is_map {
            let visit = self.visit_mut(who);
            visit.stay = Some(lead);
            visit.exit = None;
            visit.onward = None;
        }
        self.put_at(who, at);
        self.count_visitors();
        self.tell_watchers(InstanceChange::Joined { character });
        self.arrive(who);
        if self.in_force(Change::OwedWork) {
            self.start_visit_tasks(who, serial);
        } else {
            run_hooks(self, self.entry_hooks(), who);
        }
        Ok(())
    }

    pub(crate) fn is_visiting(&self, who: Entity, serial: u64) -> bool {
        self.is_open(serial) && self.visit(who).is_some_and(|visit| visit.inside == serial)
    }

    /// Those of this instance or further map.
    pub(crate) fn entry_hooks(&self) -> &'a [EntityHook] {
        match self.plan() {
            Some(plan) if plan.is_map => &self.rules.app.hooks.map_entered,
            Some(plan) => &plan.entered,
            None => &[],
        }
    }
}
