//! Players who do everything at random, and the invariants that must hold whatever they do.

use std::f32::consts::TAU;
use std::sync::atomic::Ordering;
use std::time::Duration;

use glam::Vec2;
use marchland_proto::storage::{StoredAction, stored_input::What};

use super::{Refused, TestWorld};
use crate::schema::Surroundings;
use crate::{Entity, Pcg};

const PLAYERS: usize = 6;

impl TestWorld {
    /// Checks the game's [invariants](crate::App::invariant) and its goods on the world as it is now.
    pub fn check_invariants(&self) -> Result<(), Refused> {
        self.check_goods()?;
        let results = self.rules.check_invariants(&self.whole());
        results.into_iter().try_for_each(|(name, result)| result.map_err(|why| Refused(format!("{name}: {why}"))))
    }

    /// Lets six players walk, call every route with random requests, and sign out and in. It panics on non-determinism,
    /// and on every error that is not a refusal. `check` runs after every tick; the same seed gives the same game.
    pub fn play_randomly(&mut self, seed: u64, duration: Duration, mut check: impl FnMut(&Self)) {
        let (mut random, end) = (Pcg::new(seed, 0), self.now() + duration);
        let players: Vec<Entity> = (1..=PLAYERS).map(|number| self.join(&format!("Random {number}"))).collect();
        let mut headings = [Vec2::ZERO; PLAYERS];
        self.rules.log.is_strict.store(true, Ordering::Relaxed);
        while self.now() < end {
            for (&who, heading) in players.iter().zip(&mut headings) {
                let is_offline = self.client(who).kept_in.is_some();
                match random.below(400) {
                    0..8 if is_offline => {
                        let name = self.client(who).name.clone();
                        self.join(&name);
                    }
                    _ if is_offline => {}
                    0 => self.leave(who),
                    1..10 => *heading = Vec2::from_angle(random.between(0.0, TAU)),
                    10..14 => *heading = Vec2::ZERO,
                    14..80 => self.call_randomly(who, &mut random),
                    80..90 if self.rules.has_levels() => self.client(who).jumps = true,
                    _ if self.region_of(who).is_some() => self.step(who, *heading),
                    _ => {}
                }
            }
            self.tick();
            check(self);
        }
        self.rules.log.is_strict.store(false, Ordering::Relaxed);
    }

    fn call_randomly(&mut self, who: Entity, random: &mut Pcg) {
        let rules = self.rules.clone();
        let mut near = Surroundings::default();
        let schema = rules.client_schema();
        let Some(route) = schema.routes.get(random.below(schema.routes.len() as u32) as usize) else { return };
        if let Some(world) = self.region_of(who).map(|_| self.world_of(who)) {
            let position @ [x, _, z] = world.position(who).unwrap_or_default();
            world.each_near(position, 10.0, |found| near.entities.push(found.entity));
            near.cell = world.grid().map(|grid| grid.cell_at([x, z]));
        }
        let body = self.request_body(route.code, schema.types.sample_near(&route.request, random, &near)).into();
        self.client(who).input(0, What::Action(StoredAction { code: route.code, body }));
    }
}
