//! Writes a region's [`Record`] of stored types, and checks a build against it.

use std::collections::BTreeMap;

use marchland_region_core::{Ground, StoredState};

use super::Rules;
use crate::data::Stored;
use crate::instances::EntryRefused;
use crate::record::{Record, key, record};
use crate::schema::{Queue, QueuedType, Refused, Role, StoredType};
use crate::type_info::TypeInfo;
use crate::{App, Change, Ctx, Message, Vec2};

impl Rules {
    pub(super) fn check_stored(&self, state: StoredState<'_>) -> Result<(), String> {
        self.check_record(state, |name| self.app.retired.contains(&name) || self.app.past.waives(name))
    }

    /// With an unchanged content hash, a missing type was retired earlier. A waiver does not count here, because only
    /// an upgrade records the new definition.
    pub(super) fn check_resumed(&self, state: StoredState<'_>) -> Result<(), String> {
        self.check_record(state, |name| !name.contains(QueuedType::WAIVER_MARK))
            .map_err(|refused| format!("{refused}. To keep the change, also raise app.version and upgrade"))
    }

    /// The codes of the scripts' classes that have the definition with which a state was written.
    pub(super) fn as_recorded(&self, state: StoredState<'_>) -> Vec<u32> {
        let components = self.app.components.values().map(|it| (Role::Component, &it.ty));
        let resources = self.app.resources.values().map(|it| (Role::Resource, &it.ty));
        let classes = Vec::from_iter(components.chain(resources).filter(|(_, ty)| ty.id().is_none()));
        if classes.is_empty() {
            return Vec::new();
        }
        let recorded = state.resource::<Stored<Record>>().map(|record| record.0.types()).unwrap_or_default();
        let indexes = [&recorded, &self.app.stored].map(|all| by_key(all));
        let is_unchanged = |(role, ty): &&(Role, &TypeInfo)| {
            let [old, new] = indexes.each_ref().map(|index| {
                let stored = index.get(&(*role, ty.name))?;
                Some((stored.versions.len(), &stored.versions.last()?.types.definitions))
            });
            old.is_some() && old == new
        };
        classes.iter().filter(is_unchanged).map(|(_, ty)| ty.code).collect()
    }

    fn check_record(&self, state: StoredState<'_>, is_retired: impl Fn(&str) -> bool) -> Result<(), String> {
        let Some(Stored(record)) = state.resource::<Stored<Record>>() else { return Ok(()) };
        let (types, detail) =
            record.parse().map_err(|error| format!("a newer Marchland recorded the schema: {error}"))?;
        let is_retired = |name: &str| is_retired(name) || self.inherited.shelved.contains(name);
        let refused_layers = self.app.layers.check_recorded(&detail.layers, is_retired);
        // The type of such a layer is missing too, but its refusal would mislead.
        if !refused_layers.is_empty() {
            return Err(refused_layers.join("; "));
        }
        // The type of a layer is retired with it.
        let is_retired =
            |name: &str| is_retired(name) || detail.layers.iter().any(|(layer, ty)| ty == name && is_retired(layer));
        let notes = |old| detail.notes.get(&key(old)).map_or(&[][..], Vec::as_slice);
        let stored =
            types.iter().filter_map(|old| old.check(notes(old), (&self.app.stored, &self.inherited), is_retired));
        let new = self.app.queued_types_by(|queue, name, ty| {
            let unqualified = QueuedType::new(queue, name, ty.name, ty.unqualified_types());
            let recorded = detail.queued.iter().find(|old| old.is(&unqualified));
            let is_recorded =
                recorded.is_some_and(|old| old.shape.types.definitions == unqualified.shape.types.definitions);
            if is_recorded { unqualified } else { QueuedType::new(queue, name, ty.name, ty.types()) }
        });
        // A game loses this event with its last map, which has a refusal of its own.
        let queued = detail.queued.iter().filter(|old| old.name != EntryRefused::NAME);
        let queued = queued.filter_map(|old| old.check((&new, &self.inherited), is_retired));
        let mut refused = self.check_assets(&record.assets, is_retired);
        let types = Vec::from_iter(stored.chain(queued));
        // A type of item data that is missing has its own refusal.
        let holds_goods = !record.assets.is_empty() && refused.is_empty();
        let lacks_message = types.iter().any(|it| matches!(it, Refused::Missing { role: Role::Message, .. }));
        // It comes first, because a long refusal is cut.
        if holds_goods && lacks_message {
            refused.push("if you removed a plugin, `app.retire_plugin` will empty its slots first".into());
        }
        refused.extend(types.iter().map(Refused::to_string));
        refused.extend(lacks_message.then(|| "a message is also missing if it has lost its handler".into()));
        if record.level_bounds.is_empty() == self.land.level_3d().is_some() {
            refused.push("a world's main map cannot change between 2D and 3D; start a new world".into());
        }
        if refused.is_empty() { Ok(()) } else { Err(refused.join("; ")) }
    }

    pub(super) fn record_schema(&self, ctx: &mut Ctx<'_>) {
        ctx.stamp_region(false);
        ctx.record_manifest();
        let types_of = if ctx.in_force(Change::ScriptValues) { TypeInfo::types } else { TypeInfo::unqualified_types };
        let record = record(ctx);
        if record.level_bounds.is_empty()
            && let Some(level) = self.land.level_3d()
        {
            record.level_bounds = level.bounds().map(Vec2::from).into();
        }
        let signatures = self.app.goods.assets.signatures().into_iter();
        record.assets.extend(signatures.filter(|(id, _)| !self.app.goods.shelved.contains_key(id)));
        record.renamed_assets.clone_from(&self.app.goods.assets.renamed);
        let (mut types, mut detail) = record.parse().expect("it was checked before the upgrade");
        let stored = || self.app.stored.iter();
        let earlier = Vec::from_iter(types.extract_if(.., |old| stored().any(|new| new.is(old))));
        let recorded = |new: &StoredType| earlier.iter().find(|old| old.is(new)).map(|old| new.remembering(old));
        types.extend(stored().map(|new| recorded(new).unwrap_or_else(|| new.clone())));
        record.schema = serde_json::to_string(&types).expect("a schema is plain data");
        let notes = |ty: &StoredType| ty.versions.iter().map(|shape| shape.types.notes.clone()).collect();
        detail.notes.extend(stored().map(|ty| (key(ty), notes(ty))));
        let queued = self.app.queued_types_by(|queue, name, ty| QueuedType::new(queue, name, ty.name, types_of(ty)));
        detail.queued.retain(|old| !queued.iter().any(|new| new.is(old)));
        detail.queued.extend(queued);
        let layers = self.app.layers.iter().map(|layer| &layer.spec);
        detail.layers.extend(layers.map(|spec| (spec.stored_name().to_owned(), spec.ty.name.to_owned())));
        record.detail = serde_json::to_string(&detail).expect("a schema is plain data");
    }
}

/// By role and name. The first of several wins.
fn by_key(types: &[StoredType]) -> BTreeMap<(Role, &str), &StoredType> {
    types.iter().rev().map(|ty| ((ty.role, ty.name.as_str()), ty)).collect()
}

impl App {
    pub(crate) fn queued_types(&self) -> Vec<QueuedType> {
        self.queued_types_by(|queue, name, ty| QueuedType::new(queue, name, ty.name, ty.types()))
    }

    fn queued_types_by(&self, describe: impl Fn(Queue, &str, &TypeInfo) -> QueuedType) -> Vec<QueuedType> {
        let mut all = Vec::new();
        let mut add = |queue, name: &str, ty: &TypeInfo| all.push(describe(queue, name, ty));
        self.creation.iter().for_each(|creation| add(Queue::Options, "character_options", &creation.options));
        if self.services.groups > 0 {
            let is_own = |name| !self.extensions.codes.contains_key(&crate::code_of(name));
            self.events.values().filter(|it| is_own(it.name)).for_each(|event| add(Queue::Event, event.name, event));
            self.query_results.iter().for_each(|(name, result)| add(Queue::Query, name, result));
            for (name, command) in self.own_commands().filter(|(_, command)| command.for_character) {
                add(Queue::Command, name, &command.request);
                add(Queue::Reply, name, &command.reply);
            }
            for (name, endpoint) in self.services.endpoints.iter().filter(|(name, _)| is_own(name)) {
                // A release must be able to extend a built-in reply without changing the state hash.
                if self.services.handlers.get(&endpoint.to).is_some_and(|handler| handler.plugin.is_some()) {
                    add(Queue::Reply, name, &endpoint.reply);
                }
            }
        }
        all
    }
}
