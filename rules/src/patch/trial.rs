//! Tries new rules on stored data: that of a region, of offline characters, of parked instances and of services.
//!
//! Only values whose types may have changed are loaded, so a publish that changes none takes no time.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use marchland_region_core::service::Space;
use marchland_region_core::{Item, Packed, Record, RulesTrial, StoredState, Succession, Timer, World};

use super::lost_rows::LostRows;
use crate::ctx::backlog::Backlog;
use crate::data::Stored;
use crate::instances::parking::Luggage;
use crate::instances::registry::Registry;
use crate::layers::catalogue::LayerInfo;
use crate::limits::{ENTITY_MAX_BYTES, OWNED_MAX_BYTES, PUBLIC_MAX_BYTES, RESOURCE_MAX_BYTES, STATE_MAX_BYTES};
use crate::log::take_load_failure;
use crate::mail::Address;
use crate::record::Record as RegionRecord;
use crate::schema::{Role, StoredType};
use crate::type_info::TypeInfo;
use crate::wire::{self, split_stored};
use crate::work::timers::Pending;
use crate::{App, Bytes, Entity, Message, Rules, code_of};

/// The codes of the stored types that have another definition than before, or may be seen by more clients.
#[derive(Clone, Default)]
pub(crate) struct Changed {
    components: BTreeSet<u32>,
    resources: BTreeSet<u32>,
    messages: BTreeSet<u32>,
    /// Those whose migration was edited, each with the name that waives the comparison of its results.
    edited: BTreeMap<u32, String>,
    /// False for the rules of a build, which follow no publication.
    has_past: bool,
    lost_rows: LostRows,
}

/// Rules on trial, and the running ones if those are known.
struct Trial<'a> {
    rules: &'a Rules,
    running: Option<&'a dyn Succession>,
    changed: Changed,
}

impl Changed {
    pub(crate) fn of<'a>(types: impl Iterator<Item = &'a StoredType>) -> Self {
        let mut changed = Self::default();
        changed.add(types);
        changed
    }

    fn add<'a>(&mut self, types: impl Iterator<Item = &'a StoredType>) {
        for ty in types {
            let codes = match ty.role {
                Role::Component => &mut self.components,
                Role::Resource => &mut self.resources,
                Role::Message => &mut self.messages,
            };
            codes.insert(code_of(&ty.name));
        }
    }

    pub(crate) fn with_edits_of(mut self, app: &App) -> Self {
        self.has_past = !app.past.encode().is_empty();
        self.lost_rows = LostRows::of(app);
        self.add(self.lost_rows.holders(app).into_iter());
        for stored in app.stored.iter().filter(|stored| app.past.has_edited_migration(stored)) {
            let waiver = app.past.migration_waiver(stored);
            if !app.retired.contains(&waiver.as_str()) && !app.past.waives(&waiver) {
                self.edited.insert(code_of(&stored.name), waiver);
            }
        }
        self
    }
}

/// Returns the value in its new form.
fn load(ty: &TypeInfo, stored: &[u8]) -> Result<Vec<u8>, String> {
    let plain = ty.to_plain(stored).map_err(|error| take_load_failure().unwrap_or_else(|| error.to_string()))?;
    Ok(ty.to_stored(&plain))
}

/// A value that was over its limit before may stay there.
fn check_size(cause: &TypeInfo, [old, new]: [usize; 2], limit: usize) -> Result<(), String> {
    if new <= limit.max(old) {
        return Ok(());
    }
    Err(format!(
        "with {} it would have {new} bytes, but the limit is {limit}. Make the new form smaller, or first publish \
         rules that shrink it",
        cause.path
    ))
}

fn prefixed(space: Space, service: u32) -> Range<Bytes> {
    let [start, end] = [service, service + 1].map(|code| space.key(&[&code.to_be_bytes()]));
    start..end
}

impl Rules {
    pub(super) fn try_region(&self, world: &World, record: &RegionRecord) -> Result<(), String> {
        Trial { rules: self, running: None, changed: self.changed.clone() }.try_region(world, record)
    }

    /// Without a past, the rules cannot tell whether a migration was edited.
    fn may_have_edited_migration(&self, ty: &StoredType) -> bool {
        ty.versions.len() > 1 && !self.changed.has_past
    }
}

impl Trial<'_> {
    fn changes_entities(&self) -> bool {
        let app = &self.rules.app;
        let is_carried = |code: &u32| app.messages.contains_key(code) || app.goods.assets.is_data(*code);
        !self.changed.components.is_empty() || self.changed.messages.iter().any(is_carried)
    }

    /// The components that these rules may begin to give every character, with their values.
    fn new_common(&self) -> impl Iterator<Item = (&u32, &Bytes)> {
        let past = &self.rules.app.past;
        let is_new =
            |code| if self.changed.has_past { !past.was_common(code) } else { self.changed.components.contains(&code) };
        self.rules.app.common.iter().filter(move |(code, _)| is_new(**code))
    }

    /// Returns the value in its new form. That must not depend on whether the running rules have loaded it before.
    fn load(&self, ty: &TypeInfo, stored: &[u8]) -> Result<Vec<u8>, String> {
        let loaded = load(ty, stored)?;
        self.changed.lost_rows.check(ty, &loaded)?;
        let Some((waiver, running)) = self.changed.edited.get(&ty.code).zip(self.running) else {
            return Ok(loaded);
        };
        // An edit may repair a migration that fails.
        let Some(earlier) = running.migrated(ty.code, stored) else { return Ok(loaded) };
        let earlier = load(ty, &earlier)?;
        if earlier == loaded {
            return Ok(loaded);
        }
        let [earlier, later] = [earlier, loaded].map(|it| ty.to_json(&it).unwrap_or_default().to_string());
        Err(format!(
            "the edited `migrate` of {} gives {later:.200}, but values that are migrated already got {earlier:.200}. \
             Undo the edit, and correct all values with a further migration. To change only those that are not \
             migrated yet, add `app.retire(\"{waiver}\")`",
            ty.path
        ))
    }

    fn try_entity(&self, record: &Record) -> Result<(), String> {
        let own = || record.components.iter().filter(|(code, _)| *code != Backlog::CODE);
        let is_character = record.identity.character.is_some();
        let mut loaded = BTreeMap::new();
        for (code, stored) in own().filter(|(code, _)| self.changed.components.contains(code)) {
            loaded.insert(*code, Bytes::from(self.load(&self.rules.app.components[code].ty, stored)?));
        }
        if is_character {
            let added = self.new_common().filter(|(code, _)| own().all(|(own, _)| own != *code));
            loaded.extend(added.map(|(code, value)| (*code, value.clone())));
        }
        let pending = || record.get::<Stored<Pending>>().map(|it| it.0);
        self.try_carried(&self.changed, &record.inventory.items, &record.timers, pending)?;
        let Some(cause) = loaded.keys().find_map(|code| self.rules.app.codes.get(code)) else { return Ok(()) };
        let mut all = BTreeMap::from_iter(own().map(|(code, stored)| (*code, stored)));
        let old = all.values().map(|stored| stored.len()).sum();
        all.extend(loaded.iter().map(|(code, stored)| (*code, stored)));
        check_size(cause, [old, all.values().map(|stored| stored.len()).sum()], ENTITY_MAX_BYTES)?;
        self.check_public(|code| loaded.contains_key(&code), |code| all.get(&code))?;
        if is_character { loaded.iter().try_for_each(|(code, stored)| self.check_owned(*code, stored)) } else { Ok(()) }
    }

    /// Checks the components of an entity that everyone sees, if it has a changed one among them.
    fn check_public<B: AsRef<[u8]>>(
        &self,
        has_changed: impl Fn(u32) -> bool,
        stored: impl Fn(u32) -> Option<B>,
    ) -> Result<(), String> {
        let Some(cause) = self.rules.public.iter().find(|code| has_changed(**code)) else { return Ok(()) };
        let mut look = Vec::new();
        for code in &self.rules.public {
            let Some(stored) = stored(*code) else { continue };
            let (code, prefix) = self.rules.inherited.marks.of(*code);
            wire::write_nested(code, &mut look, |out| out.extend([prefix, split_stored(stored.as_ref()).1].concat()));
        }
        check_size(&self.rules.app.components[cause].ty, [0, look.len()], PUBLIC_MAX_BYTES)
            .map_err(|why| format!("in what everyone sees, {why}"))
    }

    /// Checks a character's component.
    fn check_owned(&self, code: u32, stored: &[u8]) -> Result<(), String> {
        if !self.rules.owned.contains(&code) {
            return Ok(());
        }
        check_size(&self.rules.app.components[&code].ty, [0, stored.len()], OWNED_MAX_BYTES)
            .map_err(|why| format!("in what its owner sees, {why}"))
    }

    /// The data of items and the messages of timers are loaded only when the rules read them.
    fn try_carried<T>(
        &self,
        changed: &Changed,
        items: &[Item],
        timers: &[(T, Timer)],
        pending: impl Fn() -> Option<Pending>,
    ) -> Result<(), String> {
        if changed.messages.is_empty() {
            return Ok(());
        }
        for (ty, data) in items.iter().filter_map(|item| self.rules.app.goods.assets.stored_data(item)) {
            if changed.messages.contains(&ty.code) {
                self.load(ty, &data).map_err(|why| format!("an item: {why}"))?;
            }
        }
        let pending = LazyCell::new(pending);
        for (_, timer) in timers.iter().filter(|(_, timer)| changed.messages.contains(&timer.code)) {
            if let Some(body) = Pending::body(pending.as_ref(), timer) {
                self.load(&self.rules.app.codes[&timer.code], &body).map_err(|why| format!("a timer: {why}"))?;
            }
        }
        Ok(())
    }

    fn try_unread_of(&self, changed: &Changed, world: &World, entity: Entity) -> Result<(), String> {
        let pending = || Pending::decode(&world.encoded(entity, Pending::CODE)?).ok();
        self.try_carried(changed, world.items(entity), &world.timers_of(entity), pending)
    }

    fn try_parked(&self, packed: &Packed) -> Result<(), String> {
        packed.entities.iter().try_for_each(|entity| self.try_entity(entity))?;
        for (code, stored) in packed.resources.iter().filter(|(code, _)| self.changed.resources.contains(code)) {
            let ty = &self.rules.app.resources[code].ty;
            check_size(ty, [stored.len(), self.load(ty, stored)?.len()], RESOURCE_MAX_BYTES)?;
        }
        // No rules could load damaged land, so it must not keep these from being published.
        let cells = if self.changed_layers().next().is_some() { packed.cell_counts().ok() } else { None };
        for layer in self.changed_layers() {
            let loader = self.rules.cell_loader(layer);
            for (_, stored, _) in cells.iter().flatten().filter(|(code, ..)| *code == layer.code) {
                let loaded = self.load(&layer.spec.ty, stored).and_then(|loaded| loader.load(&loaded));
                loaded.map_err(|why| format!("a cell of layer {}: {why}", layer.spec.name))?;
            }
        }
        Ok(())
    }

    fn changed_layers(&self) -> impl Iterator<Item = &LayerInfo> {
        self.rules.app.layers.iter().filter(|layer| self.changed.messages.contains(&layer.spec.ty.code))
    }

    fn check_lost_rows(&self, world: &World) -> Result<(), String> {
        let lost = &self.changed.lost_rows;
        let cells = LazyCell::new(|| world.cell_counts());
        for holder in lost.holders(&self.rules.app) {
            let ty = &self.rules.app.codes[&code_of(&holder.name)];
            match holder.role {
                Role::Component => {
                    for entity in world.entities().map(|view| view.identity.entity) {
                        let Some(stored) = world.encoded(entity, ty.code) else { continue };
                        lost.check(ty, &stored).map_err(|why| format!("entity {entity}: {why}"))?;
                    }
                }
                Role::Resource => world.encoded_resource(ty.code).map_or(Ok(()), |stored| lost.check(ty, &stored))?,
                // Those of items and timers are checked as they are loaded.
                Role::Message => {
                    for layer in self.rules.app.layers.iter().filter(|layer| layer.spec.ty.code == ty.code) {
                        for (_, stored, _) in cells.iter().filter(|(code, ..)| *code == layer.code) {
                            lost.check(ty, stored)
                                .map_err(|why| format!("a cell of layer {}: {why}", layer.spec.name))?;
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// A region has loaded its components and resources already, so only their sizes are left to check.
    fn try_region(&self, world: &World, record: &RegionRecord) -> Result<(), String> {
        self.check_lost_rows(world)?;
        let recorded = record.types();
        let has_changed = |new: &&StoredType| recorded.iter().any(|old| old.is(new) && !old.reads_like(new));
        let mut changed = Changed::of(self.rules.app.stored.iter().filter(has_changed));
        changed.messages.extend(&self.changed.messages);
        let messages = self.rules.app.stored.iter().filter(|ty| ty.role == Role::Message);
        changed.add(messages.filter(|ty| self.rules.may_have_edited_migration(ty)));
        let to_check = &changed.components | &self.changed.components;
        for view in world.entities() {
            let entity = view.identity.entity;
            let named = |why| format!("entity {entity}: {why}");
            if let Some(code) = changed.components.iter().find(|code| world.has_component(entity, **code)) {
                let backlog = world.encoded(entity, Backlog::CODE).map_or(0, |stored| stored.len());
                let size = world.components_len(view.slot) - backlog;
                check_size(&self.rules.app.components[code].ty, [0, size], ENTITY_MAX_BYTES).map_err(named)?;
            }
            let has_changed = |code| to_check.contains(&code) && world.has_component(entity, code);
            self.check_public(has_changed, |code| world.encoded(entity, code)).map_err(named)?;
            if view.identity.character.is_some() {
                let mut own = to_check.iter().filter_map(|code| Some((*code, world.encoded(entity, *code)?)));
                own.try_for_each(|(code, stored)| self.check_owned(code, &stored)).map_err(named)?;
            }
            self.try_unread_of(&changed, world, entity).map_err(named)?;
        }
        changed.resources.iter().try_for_each(|code| {
            let size = world.encoded_resource(*code).map_or(0, |stored| split_stored(&stored).1.len());
            check_size(&self.rules.app.resources[code].ty, [0, size], RESOURCE_MAX_BYTES)
                .map_err(|why| format!("a resource: {why}"))
        })
    }
}

impl Succession for Rules {
    fn past(&self) -> Bytes {
        self.next_past().encode().into()
    }

    fn migrated(&self, code: u32, stored: &[u8]) -> Option<Vec<u8>> {
        load(self.app.codes.get(&code)?, stored).ok()
    }

    fn changed_types(&self, state: StoredState<'_>) -> Vec<u32> {
        let recorded = state.resource::<Stored<RegionRecord>>().map(|record| record.0.types()).unwrap_or_default();
        let has_changed = |new: &StoredType| match recorded.iter().find(|old| old.is(new)) {
            Some(old) => !old.reads_like(new),
            // No value has it yet, but it can take a character over a limit of size.
            None => self.app.common.get(&code_of(&new.name)).is_some_and(|value| !value.is_empty()),
        };
        let changed = self.app.stored.iter().filter(|ty| self.may_have_edited_migration(ty) || has_changed(ty));
        changed.map(|ty| code_of(&ty.name)).collect()
    }

    fn trial<'a>(&'a self, running: &'a dyn Succession, changed_types: &[u32]) -> Box<dyn RulesTrial + 'a> {
        let mut changed = self.changed.clone();
        changed.add(self.app.stored.iter().filter(|ty| changed_types.contains(&code_of(&ty.name))));
        Box::new(Trial { rules: self, running: Some(running), changed })
    }

    fn try_unread(&self, running: &dyn Succession, world: &World) -> Result<(), String> {
        // The region's own trial loads them too, but cannot compare.
        if self.changed.edited.is_empty() {
            return Ok(());
        }
        let trial = Trial { rules: self, running: Some(running), changed: self.changed.clone() };
        world.entities().map(|view| view.identity.entity).try_for_each(|entity| {
            trial.try_unread_of(&self.changed, world, entity).map_err(|why| format!("entity {entity}: {why}"))
        })
    }
}

impl RulesTrial for Trial<'_> {
    fn changes_characters(&self) -> bool {
        self.changes_entities() || self.new_common().any(|(_, value)| !value.is_empty())
    }

    fn try_character(&self, record: &[u8]) -> Result<(), String> {
        // No rules could load a damaged record, so it must not keep these from being published.
        let Ok(record) = Record::take(record) else { return Ok(()) };
        self.try_entity(&record).map_err(|why| match &*record.identity.name {
            "" => format!("a character that has never signed in: {why}"),
            name => format!("the offline character {name:?}: {why}"),
        })
    }

    fn changed_records(&self) -> Vec<Range<Bytes>> {
        let Changed { resources, messages, .. } = &self.changed;
        let app = &self.rules.app;
        let own = app.services.handlers.iter().filter(|(_, handler)| handler.plugin.is_some());
        let services = BTreeSet::from_iter(own.map(|(selector, _)| selector.service));
        let mut ranges = Vec::from_iter(services.intersection(messages).map(|it| prefixed(Space::State, *it)));
        if !app.services.rows.is_disjoint(messages) {
            ranges.extend(services.iter().map(|service| prefixed(Space::Row, *service)));
        }
        let changes_instances =
            self.changes_entities() || !resources.is_empty() || self.changed_layers().next().is_some();
        if !app.templates.plans.is_empty() && changes_instances {
            ranges.push(prefixed(Space::Row, Registry::CODE));
        }
        ranges.sort_by(|a, b| a.start.cmp(&b.start));
        ranges
    }

    fn try_record(&self, key: &[u8], value: &[u8]) -> Result<(), String> {
        let state = || Address::split(key.get(1..)?).map(|(address, _)| (address.clone(), address.service));
        match Address::split_row(key).map(|(address, code, _)| (address, code)).or_else(state) {
            Some((_, Luggage::CODE)) => {
                let packed = Luggage::decode(value).ok().and_then(|it| Packed::take(&it.packed).ok());
                packed.map_or(Ok(()), |it| self.try_parked(&it)).map_err(|why| format!("a parked instance: {why}"))
            }
            Some((address, code)) if self.changed.messages.contains(&code) => {
                let ty = &self.rules.app.codes[&code];
                let checked =
                    self.load(ty, value).and_then(|new| check_size(ty, [value.len(), new.len()], STATE_MAX_BYTES));
                checked.map_err(|why| format!("the key {:?} of a service: {why}", address.key))
            }
            Some(_) | None => Ok(()),
        }
    }
}
