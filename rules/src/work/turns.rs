//! A system of [`App::each`](crate::App::each) that runs out of steps continues with the next entity in the next tick.
//!
//! If it always began with the first, the last ones would never have a turn.

use std::collections::BTreeMap;

use crate::data::Stored;
use crate::{Ctx, Entity, Error, Message, Result};

#[derive(Message, Default)]
#[message(name = "MarchlandTurns")]
pub(crate) struct Turns {
    /// For each system that has run out of steps, by its number: the position of the entity that is next.
    next: BTreeMap<u32, u32>,
}

impl Ctx<'_> {
    /// Runs a system for each entity that has one of some components, in a transaction of its own.
    #[inline]
    pub(crate) fn take_turns(
        &mut self,
        (name, number): (&'static str, u32),
        components: &[u32],
        system: impl Fn(&mut Self, Entity) -> Result,
    ) {
        let (entities, removals) = (self.all_with_any(components), self.removals);
        let resumed = self.raw.resource::<Stored<Turns>>().and_then(|turns| turns.0.next.get(&number).copied());
        let first = resumed.map_or(0, |first| entities.len().min(first as usize));
        for at in (first..entities.len()).chain(0..first) {
            let entity = entities[at];
            if self.removals != removals && !(self.raw.slot_of(entity).is_some() && self.has_any(entity, components)) {
                continue;
            }
            if let Err(error) = self.timed(name, |ctx| ctx.attempt_as(Some(entity), |ctx| system(ctx, entity))) {
                self.log_failure(name, &error);
                if error == Error::OutOfSteps {
                    self.turns_mut().insert(number, at as u32);
                    return;
                }
            }
        }
        if resumed.is_some() {
            self.turns_mut().remove(&number);
        }
    }

    pub(crate) fn has_any(&self, entity: Entity, components: &[u32]) -> bool {
        components.iter().any(|code| self.raw.has_component(entity, *code))
    }

    fn turns_mut(&mut self) -> &mut BTreeMap<u32, u32> {
        &mut self.raw.resource_mut(|| Stored(Turns::default())).expect("the framework registers it").0.next
    }
}
