//! What rules do to a character's movement: speeds and dashes. Clients predict both.

use std::collections::BTreeMap;
use std::time::Duration;

use glam::Vec2;
use marchland_region_core::{Game, World};
use marchland_types::exact::Exact;
use marchland_types::limits::TICK_MS;

use super::Ctx;
use crate::data::Stored;
use crate::limits::{DASH_MAX, SPEED_FACTORS_MAX, SPEED_MAX};
use crate::mail::check_key;
use crate::time::millis;
use crate::{Entity, Error, Message, Result, Time};

/// Keeps the product of all factors finite, so that a factor of 0 always roots.
const FACTOR_MAX: f32 = 100.0;

#[derive(Message)]
#[message(name = "MarchlandSpeed")]
pub(crate) struct Speed {
    share: f32,
    factors: BTreeMap<String, Factor>,
}

#[derive(Message)]
#[message(name = "MarchlandSpeedFactor")]
struct Factor {
    by: f32,
    until: Option<Time>,
}

impl Speed {
    /// `full` and `most` are the speed and the limit of a wrapped game, or else both the normal speed.
    pub(crate) fn of(world: &World, who: Entity, full: f32, most: f32) -> f32 {
        let Some(Stored(Self { share, factors })) = world.get::<Stored<Self>>(who) else {
            return full.clamp(0.0, most);
        };
        let factor = factors.values().fold(share.exact_max(1.0), |product, factor| product * factor.by);
        ((full * share.exact_min(1.0)).clamp(0.0, most) * factor).clamp(0.0, most.exact_max(SPEED_MAX))
    }
}

fn bounded(factor: f32) -> f32 {
    if factor > 0.0 { factor.exact_min(FACTOR_MAX) } else { 0.0 }
}

impl Ctx<'_> {
    /// A character's speed in metres per second, with all its factors.
    pub fn speed(&self, character: Entity) -> Result<f32> {
        self.character(character).map(|_| self.rules.speed(&self.raw, character))
    }

    /// The product of any entity's speed factors. [`Ctx::walk_towards`] applies it, but [`Ctx::walk`] does not.
    pub fn speed_factor(&self, entity: Entity) -> Result<f32> {
        self.local(entity)?;
        let Some(Stored(speed)) = self.raw.get::<Stored<Speed>>(entity) else { return Ok(1.0) };
        Ok(speed.factors.values().fold(speed.share, |product, factor| product * factor.by))
    }

    /// The speed at which an entity walks when the rules ask for `base`.
    pub(super) fn scaled_speed(&self, entity: Entity, base: f32) -> Result<f32> {
        if self.raw.get::<Stored<Speed>>(entity).is_none() || self.character_id(entity).is_some() {
            return Ok(base);
        }
        Ok((base * self.speed_factor(entity)?).exact_min(base.exact_max(SPEED_MAX)))
    }

    /// Sets a character's own speed, as a multiple of [`App::max_speed`](crate::App::max_speed). For effects that
    /// overlap, use [`Ctx::scale_speed`].
    pub fn set_speed(&mut self, character: Entity, share: f32) -> Result {
        self.speed_mut(character)?.share = bounded(share);
        Ok(())
    }

    /// Multiplies an entity's speed by a factor with a name, such as 1.6 for "sprint" or 0 for "root". It replaces
    /// the factor of the same name, and 1 removes it. A character keeps its factors while it is offline.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.scale_speed(who, "sprint", 1.6)?;
    /// assert_eq!(ctx.speed(who)?, 8.0);
    /// # Ok(()) });
    /// ```
    pub fn scale_speed(&mut self, character: Entity, name: &str, factor: f32) -> Result {
        self.put_factor(character, name, factor, None)
    }

    /// Like [`Ctx::scale_speed`], for a duration of real time.
    pub fn scale_speed_for(&mut self, character: Entity, name: &str, factor: f32, duration: Duration) -> Result {
        self.put_factor(character, name, factor, Some(self.now() + duration))
    }

    fn put_factor(&mut self, character: Entity, name: &str, by: f32, until: Option<Time>) -> Result {
        check_key(name)?;
        let factors = &mut self.speed_mut(character)?.factors;
        factors.remove(name);
        if by != 1.0 {
            Error::check_limit(factors.len() + 1, SPEED_FACTORS_MAX, || "the speed factors of a character".into())?;
            factors.insert(name.to_owned(), Factor { by: bounded(by), until });
        }
        Ok(())
    }

    fn speed_mut(&mut self, character: Entity) -> Result<&mut Speed> {
        self.local(character)?;
        self.raw.report_speed(character);
        if self.raw.get::<Stored<Speed>>(character).is_none() {
            self.raw.set(character, Stored(Speed { share: 1.0, factors: BTreeMap::new() }));
        }
        self.raw.get_mut::<Stored<Speed>>(character).map(|speed| &mut speed.0).ok_or(Error::NoEntity(character))
    }

    pub(crate) fn expire_speed_factors(&mut self) {
        let now = self.now();
        let is_over = |factor: &Factor| factor.until.is_some_and(|until| until <= now);
        let due = self.raw.with_wanted::<Stored<Speed>>(|speed| speed.0.factors.values().any(is_over));
        for who in Vec::from_iter(due.map(|(who, _)| who)) {
            if let Ok(speed) = self.speed_mut(who) {
                speed.factors.retain(|_, factor| !is_over(factor));
            }
        }
    }

    /// Moves any entity by an offset over some time: a dash or a knock-back. It stops at walls and slides along them.
    /// A player cannot steer meanwhile. The time is rounded up to ticks, and to what [`SPEED_MAX`] allows. Another
    /// dash or a teleport ends it.
    pub fn dash(&mut self, entity: Entity, by: Vec2, duration: Duration) -> Result {
        self.local(entity)?;
        self.check_mobile(entity)?;
        if !by.is_finite() {
            return Err(Error::Blocked(by));
        }
        let ms = millis(duration).max((by.length() * 1000.0 / SPEED_MAX) as u64).max(1);
        Error::check_limit(ms as usize, millis(DASH_MAX) as usize, || {
            format!("the milliseconds of a dash, at up to {SPEED_MAX} m/s,")
        })?;
        let ticks = ms.div_ceil(TICK_MS);
        self.raw.dash(entity, (by * 1000.0 / (ticks * TICK_MS) as f32).into(), ticks as u8);
        Ok(())
    }

    /// Whether an entity is in a [dash](Ctx::dash).
    pub fn is_dashing(&self, entity: Entity) -> Result<bool> {
        self.local(entity).map(|_| self.raw.is_dashing(entity))
    }
}
