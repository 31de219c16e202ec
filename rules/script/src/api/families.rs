//! Queries for a class of components, which also find its subclasses.

use std::sync::Arc;

use marchland::{Change, Entity, Error};
use marchland_gdscript::{Plain, Value};

use super::Argument;
use super::convert::{ComponentClass, arguments};
use crate::families::Family;
use crate::game::Class;
use crate::run::{Env, Failure, Outcome, misuse};

/// For asking whether an entity has one of the subclasses, or for listing that one's entities.
const SUBCLASS_STEPS: usize = 3;

arguments! {
    Family: "Script" object, |e, value| {
        if let Value::Class(class) = value
            && let Some(base) = e.host.game.bases.get().and_then(|bases| bases.get(&class))
            && e.host.scope.region().is_none_or(|ctx| ctx.in_force(Change::Subclasses))
        {
            let family = Self::Many(base.clone());
            e.charge_subclasses(&family)?;
            return Ok(family);
        }
        ComponentClass::take(e, value).map(|ComponentClass(class)| Self::One(class))
    };
}

impl Env<'_, '_, '_> {
    pub(super) fn charge_subclasses(&mut self, family: &Family) -> Outcome<&mut Self> {
        self.values.spend(SUBCLASS_STEPS * family.subclasses().len())?;
        Ok(self)
    }

    /// The members that an entity or a ghost has.
    pub(super) fn members_on(&self, entity: Entity, family: &Family) -> Outcome<Vec<Arc<Class>>> {
        let world = self.view()?.world();
        Ok(family.members().iter().filter(|class| world.has_component(entity, class.ty.code)).cloned().collect())
    }

    /// The first of them, as an object that the script can change.
    #[inline]
    pub(super) fn live_member(&mut self, entity: Entity, family: &Family) -> Outcome<Value> {
        if let Family::One(class) = family {
            return self.live(Some(entity), class);
        }
        match self.members_on(entity, family)?.first() {
            Some(class) => self.live(Some(entity), class),
            None if self.view()?.exists(entity) => Err(Error::NoComponent { entity, component: family.name() }.into()),
            None => Err(Error::NoEntity(entity).into()),
        }
    }

    /// The components that a test such as `func(it: Well)` takes.
    pub(super) fn tested_family(&mut self, test: Value) -> Outcome<Family> {
        let parameter = self.values.function(test).and_then(|it| Some(it.parameters.first()?.ty.base));
        if let Some(Plain::Class(class)) = parameter {
            match Family::take(self, Value::Class(class)) {
                Err(Failure::Misuse(_)) => {}
                family => return family,
            }
        }
        misuse("the parameter of the test needs a component as its type, as in `func(it: Well)`")
    }
}
