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

use crate::cell_copies::CellCopies;
use crate::game::{Class, Role};
use crate::limits::WORK_STEPS;
use crate::merge::Stray;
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
    /// It exists while an attempt runs.
    undo: Option<Vec<Undo>>,
    pub(crate) strays: Vec<Stray>,
    pub(crate) cells: CellCopies,
}

/// A change of an entry, by its index.
enum Undo {
    Stored(usize, Bytes),
    Forgotten(usize),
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
        self.undo = None;
        self.strays.clear();
        self.cells.clear();
    }

    pub(crate) fn object(&self, entity: Entity, code: u32) -> Option<Value> {
        self.index.get(&(Some(entity), code)).map(|at| self.entries[*at].object)
    }

    pub(crate) fn is_attempting(&self) -> bool {
        self.undo.is_some()
    }

    fn record(&mut self, change: Undo) {
        if let Some(undo) = &mut self.undo {
            undo.push(change);
        }
    }

    fn set_stored(&mut self, at: usize, stored: Bytes) {
        let old = std::mem::replace(&mut self.entries[at].stored, stored);
        self.record(Undo::Stored(at, old));
    }

    fn key_of(&self, at: usize) -> (Option<Entity>, u32) {
        (self.entries[at].entity, self.entries[at].class.ty.code)
    }

    /// Detaches the object of a component that is removed, or replaced by another value. It keeps what it has.
    pub(crate) fn forget(&mut self, entity: Entity, code: u32, replacement: Option<&Bytes>) {
        let key = (Some(entity), code);
        if let Some(&at) = self.index.get(&key).filter(|at| Some(&self.entries[**at].stored) != replacement) {
            self.index.remove(&key);
            self.record(Undo::Forgotten(at));
        }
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
        self.watching_as(at as u32 + 1, work)
    }

    /// Gives a watcher to the values that `work` encodes or decodes.
    pub(crate) fn watching_as<T>(&mut self, watcher: u32, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.host.session.live.watcher, watcher);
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
        self.default_of_layout(&class.layout)
    }

    pub(crate) fn default_of_layout(&mut self, layout: &crate::layout::Layout) -> Outcome<Bytes> {
        let Some(id) = layout.class else { return Ok(Bytes::new()) };
        let object = self.values.with_initial_values(self.host, id)?;
        Ok(self.encode(layout, object)?.into())
    }

    /// A component, or without an entity a resource.
    pub(crate) fn live(&mut self, entity: Option<Entity>, class: &Arc<Class>) -> Outcome<Value> {
        let live = &self.host.session.live;
        let key = (entity, class.ty.code);
        let world = self.view()?.world();
        if let Some(at) = live.index.get(&key)
            && entity.is_none_or(|it| world.has_component(it, key.1))
        {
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

    pub(crate) fn write_back(&mut self) -> Outcome<()> {
        let mut changed = self.values.take_notified();
        if changed.is_empty() {
            return Ok(());
        }
        self.host.session.live.cells.take_writes(&mut changed);
        self.check_strays()?;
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
            self.host.session.live.set_stored(at, new.clone());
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
        written.into_iter().try_for_each(|at| self.read_entry(at))
    }

    /// Undoes an attempt's changes of objects, after the region's writes were rolled back.
    fn roll_back(&mut self, undo: Vec<Undo>, first_new: usize) -> Outcome<()> {
        self.values.roll_back();
        let live = &mut self.host.session.live;
        live.mark = None;
        for change in undo.into_iter().rev() {
            match change {
                Undo::Stored(at, stored) => live.entries[at].stored = stored,
                Undo::Forgotten(at) => _ = live.index.insert(live.key_of(at), at),
            }
        }
        // These were first read within the attempt, perhaps after it had changed them.
        (first_new..live.entries.len()).try_for_each(|at| self.read_entry(at))?;
        self.values.take_notified();
        Ok(())
    }

    fn read_entry(&mut self, at: usize) -> Outcome<()> {
        let Entry { entity, class, object, stored } = self.host.session.live.entries[at].clone();
        let new = match entity {
            Some(entity) => self.view()?.world().encoded(entity, class.ty.code),
            None => Some(self.stored(None, &class)?.map_or_else(|| self.default_of(&class), Ok)?),
        };
        let Some(new) = new.filter(|new| *new != stored) else { return Ok(()) };
        let (version, plain) = wire::split_stored(&new);
        // Only a ghost can have another version, and it does not change during a handler.
        if version == class.layout.version {
            self.watching(at, |e| {
                let values = e.read_fields(&class.layout, Input::new(plain, Source::Storage))?;
                // Scripts only read the containers of Marchland's own components, and may loop over them meanwhile.
                let is_built_in = matches!(class.role, Role::BuiltInComponent(_));
                if is_built_in {
                    e.fill(&class.layout, object, &values)
                } else {
                    e.merge(&class.layout, object, &values)
                }
            })?;
        }
        self.host.session.live.set_stored(at, new);
        Ok(())
    }

    /// Runs a callable as a nested transaction. It returns the error that has undone it, unless that is a mistake in
    /// the script, or needs the whole handler to run again.
    pub(crate) fn attempt(&mut self, work: Value) -> Outcome<Option<Error>> {
        self.search()?;
        self.values.savepoint();
        let live = &mut self.host.session.live;
        let outer_undo = live.undo.replace(Vec::new());
        let entries = live.entries.len();
        let strays = live.strays.len();
        let game = self.host.game;
        let machine = &mut *self.values.machine;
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
        let live = &mut self.host.session.live;
        let undo = std::mem::replace(&mut live.undo, outer_undo).unwrap_or_default();
        match (fatal, result) {
            (Some(failure), _) => Err(failure),
            (None, Ok(())) => {
                undo.into_iter().for_each(|change| live.record(change));
                self.values.release_savepoint();
                Ok(None)
            }
            (None, Err(error)) => {
                live.strays.truncate(strays);
                self.roll_back(undo, entries).map(|()| Some(error))
            }
        }
    }
}
