//! The only writes to the state. While a handler of the game runs, each leaves in the journal what it wrote over, so
//! that a handler that panics is undone exactly, newest write first.

use std::sync::PoisonError;

use bytes::Bytes;
use marchland_types::behaviour::{Change, is_bare};
use marchland_types::headroom::{Headroom, Limited};
use marchland_types::limits::NAME_MAX_BYTES;
use marchland_types::{CellId, CharacterId, EntityId, Era, ItemId, MoveNumber, era};

use super::slots::SlotChange;
use super::{World, cell_of};
use crate::component::{Cell, Component, OldRow, RESOURCE_SLOT};
use crate::entity::{AUDIENCE_MAX, Body, Identity, LOOK_MAX_BYTES, POSITION_MAX_M, Spawn};
use crate::inventory::Inventory;
use crate::layer::{LAND_MAX_BYTES, LandUndo};
use crate::random::Pcg;
use crate::session::{Mover, Session};
use crate::timer::{Timer, TimerId};
use crate::wall::{ForeignWalls, Solid};

/// What a write replaced.
pub(crate) enum Undo {
    Slot(SlotChange),
    Identity(u32, Option<Identity>),
    Body(u32, Option<Body>),
    Mover(u32, Option<Mover>),
    Session(u32, Option<Session>),
    Inventory(u32, Option<Inventory>),
    Component(u32, u32, OldRow),
    Resource(u32, OldRow),
    TimerStarted(TimerId),
    TimerStopped(TimerId, Timer),
    Stream(u32, Option<Pcg>),
    Land(LandUndo),
}

impl World {
    /// Begins a handler: what it writes can be undone until [`World::commit`].
    pub(crate) fn begin(&mut self) {
        self.core_before.clone_from(&self.state.core);
        self.journal = Some(Vec::new());
        self.begin_cell_use();
    }

    /// Ends a handler that returned.
    pub(crate) fn commit(&mut self) {
        self.journal = None;
    }

    /// Ends a handler that panicked: nothing of it remains.
    pub(crate) fn roll_back(&mut self) {
        let journal = self.journal.take();
        self.undo(journal.into_iter().flatten());
        self.state.core.clone_from(&self.core_before);
    }

    /// How many writes the running handler has made.
    pub(crate) fn journal_len(&self) -> usize {
        self.journal.as_ref().map_or(0, Vec::len)
    }

    /// Undoes all but the first `kept` writes of the running handler. The caller restores the counters.
    pub(crate) fn roll_back_to(&mut self, kept: usize) {
        let Some(mut journal) = self.journal.take() else { return };
        self.undo(journal.drain(kept.min(journal.len())..));
        self.journal = Some(journal);
    }

    fn undo(&mut self, writes: impl DoubleEndedIterator<Item = Undo>) {
        for undo in writes.rev() {
            self.invalidate(&undo);
            match undo {
                Undo::Slot(change) => self.state.slots.undo(change),
                Undo::Identity(slot, old) => {
                    self.put_identity(slot, old);
                }
                Undo::Body(slot, old) => {
                    self.put_body(slot, old);
                }
                Undo::Mover(slot, old) => {
                    self.put_mover(slot, old);
                }
                Undo::Session(slot, old) => {
                    self.put_session(slot, old);
                }
                Undo::Inventory(slot, old) => {
                    self.put_inventory(slot, old);
                }
                Undo::Component(tag, slot, old) => self.state.components.column(tag).restore(slot, old),
                Undo::Resource(tag, old) => self.state.components.resource_column(tag).restore(RESOURCE_SLOT, old),
                Undo::TimerStarted(id) => {
                    self.state.timers.remove(id);
                }
                Undo::TimerStopped(id, timer) => self.state.timers.insert(id, timer),
                Undo::Stream(system, Some(old)) => {
                    self.state.streams.insert(system, old);
                }
                Undo::Stream(system, None) => {
                    self.state.streams.remove(&system);
                }
                Undo::Land(undo) => self.undo_land(undo),
            }
        }
    }

    /// Drops the index of obstacles if a write, or its undoing, can have changed them.
    #[inline]
    fn invalidate(&mut self, write: &Undo) {
        let has_walls = || self.obstacles.get().is_some_and(|obstacles| !obstacles.is_empty());
        if matches!(write, Undo::Component(Solid::TAG, ..) | Undo::Resource(ForeignWalls::TAG, _))
            || matches!(write, Undo::Body(slot, _) if has_walls() && self.get_at::<Solid>(*slot).is_some())
        {
            self.obstacles.take();
        }
    }

    pub(crate) fn note(&mut self, undo: impl FnOnce() -> Undo) {
        if let Some(journal) = &mut self.journal {
            journal.push(undo());
        }
    }

    pub(crate) fn put_identity(&mut self, slot: u32, identity: Option<Identity>) -> bool {
        if let Some(new) = &identity {
            self.by_entity.insert(new.entity, slot);
            if let Some(character) = new.character {
                self.by_character.insert(character, slot);
            }
        }
        let first = !self.state.identities.is_dirty(slot);
        let new_entity = identity.as_ref().map(|new| (new.entity, new.character));
        let old = self.state.identities.replace(slot, identity);
        if let Some(gone) = &old
            && new_entity.is_none_or(|(entity, _)| entity != gone.entity)
        {
            self.by_entity.remove(&gone.entity);
            if let Some(character) = gone.character
                && self.by_character.get(&character) == Some(&slot)
                && new_entity.is_none_or(|(_, new)| new != Some(character))
            {
                self.by_character.remove(&character);
            }
        }
        if first {
            self.identities_before.push((slot, old.clone()));
        }
        let was = old.is_some();
        self.note(|| Undo::Identity(slot, old));
        was
    }

    pub(crate) fn put_body(&mut self, slot: u32, body: Option<Body>) -> bool {
        let new_cell = body.as_ref().map(cell_of);
        let first = !self.state.bodies.is_dirty(slot);
        let old = self.state.bodies.replace(slot, body);
        let old_cell = old.as_ref().map(cell_of);
        if old_cell != new_cell {
            self.reindex(slot, old_cell, new_cell);
        }
        if self.reach.0.is_some() {
            if body.is_some_and(|body| self.reach.is_outside(&body)) {
                self.outside.insert(slot);
            } else {
                self.outside.remove(&slot);
            }
        }
        if first {
            self.bodies_before.push((slot, old));
        }
        self.invalidate(&Undo::Body(slot, None));
        self.note(|| Undo::Body(slot, old));
        old.is_some()
    }

    fn reindex(&mut self, slot: u32, from: Option<CellId>, to: Option<CellId>) {
        if let Some(cell) = from {
            self.index.remove(cell, slot);
        }
        if let Some(cell) = to {
            self.index.insert(cell, slot);
        }
    }

    pub(crate) fn put_mover(&mut self, slot: u32, mover: Option<Mover>) -> bool {
        let old = self.state.movers.replace(slot, mover);
        let was = old.is_some();
        self.note(|| Undo::Mover(slot, old));
        was
    }

    /// A mover to be written by the core itself, outside of handlers.
    pub(crate) fn mover_mut(&mut self, slot: u32) -> Option<&mut Mover> {
        debug_assert!(self.journal.is_none(), "handlers write through put_mover");
        self.state.movers.get_mut(slot)
    }

    /// Replaces a session, or takes it out, and keeps the count of those that are away.
    pub(crate) fn put_session(&mut self, slot: u32, session: Option<Session>) -> bool {
        let away =
            |session: &Option<Session>| usize::from(session.as_ref().is_some_and(|session| !session.is_attached()));
        self.away += away(&session);
        let old = self.state.sessions.replace(slot, session);
        self.away -= away(&old);
        let was = old.is_some();
        self.note(|| Undo::Session(slot, old));
        was
    }

    /// A session to be written by the core itself, outside of handlers; its presence must stay.
    pub(crate) fn session_mut(&mut self, slot: u32) -> Option<&mut Session> {
        debug_assert!(self.journal.is_none(), "handlers write no sessions");
        self.state.sessions.get_mut(slot)
    }

    pub(crate) fn put_inventory(&mut self, slot: u32, inventory: Option<Inventory>) -> bool {
        let inventory = inventory.filter(|inventory| !inventory.items.is_empty());
        let old = self.state.inventories.replace(slot, inventory);
        let was = old.is_some();
        self.note(|| Undo::Inventory(slot, old));
        was
    }

    pub(crate) fn put_component<C: Component>(&mut self, slot: u32, component: Option<C>) {
        let Some(table) = self.state.components.typed_mut::<C>() else {
            panic!("component {} is not in the game's registry", C::NAME);
        };
        let old = table.replace(slot, component.map(Cell));
        self.invalidate(&Undo::Component(C::TAG, slot, None));
        self.note(|| Undo::Component(C::TAG, slot, old.map(|old| Box::new(old) as _)));
    }

    pub(crate) fn component_mut<C: Component>(&mut self, slot: u32) -> Option<&mut C> {
        let row = self.state.components.typed_mut::<C>()?.get_mut(slot)?;
        if let Some(journal) = &mut self.journal {
            journal.push(Undo::Component(C::TAG, slot, Some(Box::new(row.clone()))));
        }
        Some(&mut row.0)
    }

    pub(crate) fn resource_mut<R: Component>(&mut self, initial: impl FnOnce() -> R) -> Option<&mut R> {
        self.invalidate(&Undo::Resource(R::TAG, None));
        let table = self.state.components.resource_mut::<R>()?;
        let row = table.get(RESOURCE_SLOT).cloned().unwrap_or_else(|| Cell(initial()));
        let old = table.replace(RESOURCE_SLOT, Some(row));
        if let Some(journal) = &mut self.journal {
            journal.push(Undo::Resource(R::TAG, old.map(|old| Box::new(old) as _)));
        }
        table.get_mut(RESOURCE_SLOT).map(|row| &mut row.0)
    }

    pub(crate) fn set_resource<R: Component>(&mut self, value: R) {
        if let Some(stored) = self.resource_mut(|| value.clone()) {
            *stored = value;
        }
    }

    pub(crate) fn put_timer(&mut self, id: TimerId, timer: Option<Timer>) -> bool {
        match timer {
            Some(timer) => {
                self.state.timers.insert(id, timer);
                self.note(|| Undo::TimerStarted(id));
                true
            }
            None => {
                let old = self.state.timers.remove(id);
                if let Some(old) = old {
                    self.note(|| Undo::TimerStopped(id, old));
                }
                old.is_some()
            }
        }
    }

    /// The random stream of a system, to be drawn from.
    pub(crate) fn stream(&mut self, system: u32) -> &mut Pcg {
        // The first test spares a handler that draws many numbers the lookup.
        if self.chance.is_some() || Change::SecretChance.is_in(self.behaviour()) {
            return self.chance();
        }
        let seed = self.state.genesis.as_ref().map_or(0, |genesis| genesis.seed);
        if self.journal.is_some() {
            let old = self.state.streams.get(&system).cloned();
            self.note(|| Undo::Stream(system, old));
        }
        self.state.streams.entry(system).or_insert_with(|| Pcg::of_system(seed, system))
    }

    /// Skips the ids that a lost history may have issued.
    pub(crate) fn begin_era(&mut self, era: Era) {
        let core = &mut self.state.core;
        [core.next_entity, core.next_item] = [core.next_entity, core.next_item].map(|it| it.max(era.minted_floor()));
        self.begin_era_of_land(era);
    }

    /// In a bare game, only eras have numbers beyond 32 bits. The floor of any later era is billions above those.
    fn last_number(&self, counter: u64) -> u64 {
        if counter >= 1 << 32 || !is_bare(self.behaviour()) { era::MINTED_MAX } else { u32::MAX.into() }
    }

    fn next_number(&self, counter: u64) -> Option<u64> {
        (counter < self.last_number(counter)).then(|| counter + 1)
    }

    /// The limits of this region that it is close to.
    #[must_use]
    pub fn low_headroom(&self) -> Vec<Headroom> {
        let ids = self.state.core.next_entity.max(self.state.core.next_item);
        let all = [
            Limited::Ids.at(ids, self.last_number(ids)),
            Limited::Entities.at(self.entity_count() as u64, crate::entity::ENTITIES_MAX as u64),
            Limited::Timers.at(self.state.timers.len() as u64, crate::TIMERS_MAX as u64),
            Limited::Sessions.at(self.session_count() as u64, marchland_types::limits::SESSIONS_PER_REGION_MAX as u64),
            Limited::Land.at(self.land_bytes(), LAND_MAX_BYTES),
        ];
        all.into_iter().filter(Headroom::is_low).collect()
    }

    /// An id that no entity of the world had before, or `None` when the region has given out all of its own.
    pub(crate) fn new_entity_id(&mut self) -> Option<EntityId> {
        let number = self.next_number(self.state.core.next_entity)?;
        self.state.core.next_entity = number;
        Some(EntityId(era::minted_id(self.region(), number)))
    }

    /// An id that no item of the world had before, or `None` when the region has given out all of its own.
    pub(crate) fn new_item_id(&mut self) -> Option<ItemId> {
        let number = self.next_number(self.state.core.next_item)?;
        self.state.core.next_item = number;
        Some(ItemId(era::minted_id(self.region(), number)))
    }

    /// Puts a new entity into the world, or `None` when it is full. What is out of bounds is cut to them.
    pub(crate) fn spawn(
        &mut self,
        spawn: Spawn,
        character: Option<CharacterId>,
        move_number: MoveNumber,
    ) -> Option<EntityId> {
        let entity = self.new_entity_id()?;
        let slot = self.take_slot()?;
        let identity = Identity {
            entity,
            kind: spawn.kind,
            character,
            name: bounded_name(&spawn.name).into(),
            look: bounded(spawn.look),
            priority: spawn.priority,
            audience: bounded_audience(spawn.audience),
            move_number,
        };
        let position = spawn.position.map(within_reach);
        self.put_identity(slot, Some(identity));
        self.put_body(slot, Some(Body { position, yaw: spawn.yaw, ..Body::default() }));
        Some(entity)
    }

    /// Takes an entity with everything that belongs to it out of the world. Its items cease unless they were taken
    /// before.
    pub(crate) fn despawn(&mut self, slot: u32) {
        let Some(identity) = self.state.identities.get(slot) else { return };
        let entity = identity.entity;
        self.state.core.ledger.destroyed +=
            self.state.inventories.get(slot).map_or(0, |inventory| inventory.items.len() as u64);
        for (id, _) in self.state.timers.of(entity) {
            self.put_timer(id, None);
        }
        let tags: Vec<u32> = self.state.components.columns.keys().copied().collect();
        for tag in tags {
            let old = self.state.components.column(tag).remove(slot);
            if old.is_some() {
                self.invalidate(&Undo::Component(tag, slot, None));
                self.note(|| Undo::Component(tag, slot, old));
            }
        }
        self.put_inventory(slot, None);
        self.put_session(slot, None);
        self.put_mover(slot, None);
        self.put_body(slot, None);
        self.put_identity(slot, None);
        let change = self.state.slots.free(slot);
        self.note(|| Undo::Slot(change));
    }

    /// Puts a component given by tag and bytes. The bytes were read from a record and may be no component.
    pub(crate) fn put_component_bytes(&mut self, tag: u32, slot: u32, bytes: &[u8]) -> Result<(), crate::CodecError> {
        let old = self.state.components.column(tag).take_row(slot, bytes)?;
        self.invalidate(&Undo::Component(tag, slot, None));
        self.note(|| Undo::Component(tag, slot, old));
        Ok(())
    }

    /// Takes a free slot, or `None` when the region is full.
    pub(crate) fn take_slot(&mut self) -> Option<u32> {
        let (slot, change) = self.state.slots.acquire()?;
        self.note(|| Undo::Slot(change));
        Some(slot)
    }

    /// What this tick changed, and forgets it: bodies and identities with what they were before.
    #[expect(clippy::type_complexity, reason = "two lists that are taken apart at once")]
    pub(crate) fn changes(&mut self) -> (&mut Vec<(u32, Option<Body>)>, &mut Vec<(u32, Option<Identity>)>) {
        (&mut self.bodies_before, &mut self.identities_before)
    }

    /// A body as it was when the tick began; `None` for what was not there.
    pub(crate) fn body_before(&self, slot: u32) -> Option<Body> {
        if !self.state.bodies.is_dirty(slot) {
            return self.state.bodies.get(slot).copied();
        }
        self.bodies_before.iter().find(|(at, _)| *at == slot).and_then(|(_, before)| *before)
    }

    /// Ends a tick: sums are brought up to date and freed slots may be used again.
    pub(crate) fn settle(&mut self) {
        debug_assert!(self.journal.is_none(), "a handler is still running");
        self.state.slots.rested();
        self.bodies_before.clear();
        self.identities_before.clear();
        self.jumped.clear();
        self.reported.clear();
        self.leapt = false;
        self.searched_tiles = [0; 3];
        self.work = Default::default();
        self.quick_shifts = 0;
        self.settle_cells();
        self.settle_walls();
        let (channels, map) = (std::mem::take(&mut self.channels_changed), std::mem::take(&mut self.map_changed));
        self.state.settle(channels, map, &mut self.scratch);
        self.bands.get_mut().unwrap_or_else(PoisonError::into_inner).note_changes(&self.state, map);
    }
}

/// A position of the state: what is no number becomes 0, what is too far away comes nearer.
pub(crate) fn within_reach(metres: f32) -> f32 {
    if metres.is_nan() { 0.0 } else { metres.clamp(-POSITION_MAX_M, POSITION_MAX_M) }
}

/// At most the longest name, cut between characters.
fn bounded_name(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_MAX_BYTES)]
}

fn bounded(mut look: Bytes) -> Bytes {
    look.truncate(LOOK_MAX_BYTES);
    look
}

fn bounded_audience(mut audience: crate::entity::Audience) -> crate::entity::Audience {
    use crate::entity::Audience::{Named, Owner, Party, Public};
    match &mut audience {
        Party(characters) | Named(characters) => characters.truncate(AUDIENCE_MAX),
        Public | Owner(_) => {}
    }
    audience
}
