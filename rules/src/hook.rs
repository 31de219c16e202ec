//! The functions that a game registers, as the framework stores and runs them.

use std::any::type_name;

use crate::data::codec;
use crate::{Ctx, Entity, Error, Message, Result};

/// A hook, with its function's name for the log.
pub(crate) struct Named<F: ?Sized> {
    pub(crate) name: &'static str,
    pub(crate) run: Box<F>,
}

pub(crate) type System = Named<dyn Fn(&mut Ctx<'_>) -> Result + Send + Sync>;
pub(crate) type EntityHook = Named<dyn Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync>;
pub(crate) type LandingHook = Named<dyn Fn(&mut Ctx<'_>, Entity, f32) -> Result + Send + Sync>;
pub(crate) type Receiver = Named<dyn Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result + Send + Sync>;
pub(crate) type RegionReceiver = Named<dyn Fn(&mut Ctx<'_>, &[u8]) -> Result + Send + Sync>;

impl System {
    /// Without a name, it has that of its function.
    pub(crate) fn new<F>(name: Option<&'static str>, run: F) -> Self
    where
        F: Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static,
    {
        Self { name: name.unwrap_or(type_name::<F>()), run: Box::new(run) }
    }
}

impl EntityHook {
    pub(crate) fn new<F>(name: Option<&'static str>, run: F) -> Self
    where
        F: Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    {
        Self { name: name.unwrap_or(type_name::<F>()), run: Box::new(run) }
    }
}

impl Receiver {
    pub(crate) fn new<M: Message, F: Fn(&mut Ctx<'_>, Entity, M) -> Result + Send + Sync + 'static>(run: F) -> Self {
        let decode = |bytes: &[u8]| codec::decode_stored(bytes).map_err(|error| Error::Malformed(error.to_string()));
        Self { name: type_name::<F>(), run: Box::new(move |ctx, entity, bytes| run(ctx, entity, decode(bytes)?)) }
    }
}

impl RegionReceiver {
    pub(crate) fn new<M: Message, F: Fn(&mut Ctx<'_>, M) -> Result + Send + Sync + 'static>(run: F) -> Self {
        Self { name: type_name::<F>(), run: Box::new(move |ctx, bytes| run(ctx, crate::stored::decode(bytes)?)) }
    }
}

pub(crate) fn run_systems(ctx: &mut Ctx<'_>, systems: &[System]) {
    for system in systems {
        ctx.run_logged(system.name, None, |ctx| (system.run)(ctx));
    }
}

pub(crate) fn run_hooks(ctx: &mut Ctx<'_>, hooks: &[EntityHook], entity: Entity) {
    for hook in hooks {
        ctx.run_moment(hook.name, Some(entity), |ctx| (hook.run)(ctx, entity));
    }
}
