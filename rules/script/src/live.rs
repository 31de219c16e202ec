//! The components and resources that a handler has read, as objects that it can change.
//!
//! Each is decoded once. The machine reports writes to it, so only changed ones are encoded again. That happens before
//! any call that may read them, and at the end. After such a call, the engine's journal shows which ones a hook has
//! changed. A handler that visits many entities therefore takes linear time.

use std::sync::Arc;

use marchland::wire::{self, Input, Source};
use marchland::{Bytes, Ctx, Entity, Error};
use marchland_gdscript::{Value, WATCHER_ALL};
use rustc_hash::FxHashMap;

use crate::game::Class;
use crate::limits::WORK_STEPS;
use crate::run::{Env, Outcome, Scope, misuse};

#[derive(Default)]
pub(crate) struct Live {
    entries: Vec<Entry>,
    /// By the entity, which a resource lacks, and the code of the type.
    index: FxHashMap<(Option<Entity>, u32), usize>,
    /// Of the entry that is being encoded or decoded, or else 0.
    watcher: u32,
    /// Where the engine's journal ended before the current call.
    mark: Option<usize>,
}

#[derive(Clone)]
struct Entry {
    entity: Option<Entity>,
    class: Arc<Class>,
    object: Value,
    /// What the region has, as far as this handler knows.
    stored: Bytes,
}

impl Live {
    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.index.clear();
        self.watcher = 0;
        self.mark = None;
    }
}

const NO_REGION: &str = "this `Ctx` cannot be used here; use the one that the running handler got";
const READ_ONLY: &str = "this hook can read the world, but not change it";

impl<'w> Env<'_, '_, 'w> {
    /// For a call that reads no component.
    #[inline]
    pub(crate) fn view(&self) -> Outcome<&Ctx<'w>> {
        self.host.scope.region().map_or_else(|| misuse(NO_REGION), Ok)
    }

    /// For a call that may read components, or take long.
    pub(crate) fn search(&mut self) -> Outcome<&Ctx<'w>> {
        self.values.spend(WORK_STEPS)?;
        self.write_back()?;
        self.view()
    }

    /// For a call that changes the region, and may run hooks.
    pub(crate) fn region(&mut self) -> Outcome<&mut Ctx<'w>> {
        let end = self.search()?.world().write_count();
        self.host.session.live.mark.get_or_insert(end);
        self.region_as_it_is()
    }

    /// For a call that changes the region, but touches no component.
    pub(crate) fn region_as_it_is(&mut self) -> Outcome<&mut Ctx<'w>> {
        match &mut self.host.scope {
            Scope::Region(ctx) => Ok(ctx),
            other => misuse(if other.region().is_some() { READ_ONLY } else { NO_REGION }),
        }
    }

    #[inline]
    pub(crate) fn watch(&mut self, value: Value) {
        if self.host.session.live.watcher != 0 {
            self.values.watch(value, self.host.session.live.watcher);
        }
    }

    fn watching<T>(&mut self, at: usize, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.host.session.live.watcher, at as u32 + 1);
        let result = work(self);
        self.host.session.live.watcher = outer;
        result
    }

    /// `None` for a resource that has its default.
    fn stored(&self, entity: Option<Entity>, class: &Class) -> Outcome<Option<Bytes>> {
        Ok(match entity {
            Some(entity) => Some(self.view()?.get_encoded(entity, &class.ty)?),
            None => self.view()?.encoded_resource(&class.ty)?,
        })
    }

    /// The stored form of `Class.new()`, without a call of `_init`.
    pub(crate) fn default_of(&mut self, class: &Class) -> Outcome<Bytes> {
        let Some(id) = class.layout.class else { return Ok(Bytes::new()) };
        let object = self.values.with_initial_values(self.host, id)?;
        Ok(self.encode(&class.layout, object)?.into())
    }

    /// A component, or without an entity a resource.
    pub(crate) fn live(&mut self, entity: Option<Entity>, class: &Arc<Class>) -> Outcome<Value> {
        let (live, key) = (&self.host.session.live, (entity, class.ty.code));
        let world = self.view()?.world();
        if let Some(at) = live.index.get(&key).filter(|_| entity.is_none_or(|it| world.has_component(it, key.1))) {
            return Ok(live.entries[*at].object);
        }
        let at = live.entries.len();
        let stored = self.stored(entity, class)?.map_or_else(|| self.default_of(class), Ok)?;
        let object = self.watching(at, |e| e.decode(&class.layout, &stored))?;
        let live = &mut self.host.session.live;
        live.entries.push(Entry { entity, class: class.clone(), object, stored });
        live.index.insert(key, at);
        Ok(object)
    }

    /// Later changes to the object of a removed component have no effect.
    pub(crate) fn forget(&mut self, entity: Entity, code: u32) {
        self.host.session.live.index.remove(&(Some(entity), code));
    }

    pub(crate) fn write_back(&mut self) -> Outcome<()> {
        let mut changed = self.values.take_notified();
        if changed.contains(&WATCHER_ALL) {
            changed = (1..=self.host.session.live.entries.len() as u32).collect();
        }
        changed.sort_unstable();
        changed.dedup();
        changed.into_iter().try_for_each(|watcher| self.write_entry(watcher as usize - 1))
    }

    fn write_entry(&mut self, at: usize) -> Outcome<()> {
        let live = &self.host.session.live;
        let is_current = |it: &&Entry| live.index.get(&(it.entity, it.class.ty.code)) == Some(&at);
        let Some(Entry { entity, class, object, stored }) = live.entries.get(at).filter(is_current).cloned() else {
            return Ok(());
        };
        // As in Godot, a script may still write to what it has freed.
        if entity.is_some_and(|it| self.view().is_ok_and(|ctx| !ctx.world().has_component(it, class.ty.code))) {
            return Ok(());
        }
        let new = Bytes::from(self.watching(at, |e| e.encode(&class.layout, object))?);
        if new != stored {
            self.host.session.live.entries[at].stored = new.clone();
            match entity {
                Some(entity) => {
                    self.region_as_it_is()?.replace_encoded(entity, class.ty.code, class.ty.name, Some(new))?
                }
                None => self.region_as_it_is()?.replace_encoded_resource(&class.ty, new)?,
            }
        }
        Ok(())
    }

    /// Updates the objects whose values the last call has changed.
    #[inline]
    pub(crate) fn refresh(&mut self) -> Outcome<()> {
        let Some(mark) = self.host.session.live.mark.take() else { return Ok(()) };
        let index = &self.host.session.live.index;
        let written =
            Vec::from_iter(self.view()?.world().written_since(mark).filter_map(|key| index.get(&key).copied()));
        written.into_iter().try_for_each(|at| self.read_entry(at, false))
    }

    /// Undoes all changes of objects, after the region's writes were rolled back.
    pub(crate) fn refresh_all(&mut self) -> Outcome<()> {
        self.host.session.live.mark = None;
        (0..self.host.session.live.entries.len()).try_for_each(|at| self.read_entry(at, true))?;
        self.values.take_notified();
        Ok(())
    }

    fn read_entry(&mut self, at: usize, is_forced: bool) -> Outcome<()> {
        let Entry { entity, class, object, stored } = self.host.session.live.entries[at].clone();
        let new = match entity {
            Some(entity) => self.view()?.world().encoded(entity, class.ty.code),
            None => Some(self.stored(None, &class)?.map_or_else(|| self.default_of(&class), Ok)?),
        };
        let Some(new) = new.filter(|new| is_forced || *new != stored) else { return Ok(()) };
        let (version, plain) = wire::split_stored(&new);
        // Only a ghost can have another version, and it does not change during a handler.
        if version == class.layout.version {
            self.watching(at, |e| {
                let values = e.read_fields(&class.layout, Input::new(plain, Source::Storage))?;
                e.fill(object, &values)
            })?;
        }
        self.host.session.live.entries[at].stored = new;
        Ok(())
    }

    /// Runs a callable as a nested transaction. It returns the error that has undone it, unless that is a mistake in
    /// the script, or needs the whole handler to run again.
    pub(crate) fn attempt(&mut self, work: Value) -> Outcome<Option<Error>> {
        self.search()?;
        let (game, machine) = (self.host.game, &mut *self.values.machine);
        let session = &mut *self.host.session;
        let Scope::Region(ctx) = &mut self.host.scope else { return misuse(READ_ONLY) };
        let mut fatal = None;
        let result = ctx.attempt(|ctx| {
            let host = &mut crate::run::Bridge { game, scope: Scope::Region(ctx), session };
            let e =
                &mut Env { values: marchland_gdscript::Values::new(&game.program, machine), host, this: Value::Null };
            let Err(failure) = e.call(work, &[]).and_then(|_| e.write_back()) else { return Ok(()) };
            Err(e.take_recoverable(failure).unwrap_or_else(|failure| {
                fatal = Some(failure);
                Error::Panicked
            }))
        });
        match (fatal, result) {
            (Some(failure), _) => Err(failure),
            (None, Ok(())) => Ok(None),
            (None, Err(error)) => self.refresh_all().map(|()| Some(error)),
        }
    }
}
