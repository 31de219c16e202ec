//! [`Snapshot`]: what an invariant can see.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::OnceLock;

use marchland_region_core::service::Space;
use marchland_region_core::{Chunk, WholeWorld};

use super::queues::Queues;
use crate::data::Stored;
use crate::instances::archive::Archive;
use crate::mail::Address;
use crate::stored::decode;
use crate::{Bytes, Component, Entity, Item, Message, Resource, Result, Rules};

/// All regions, services and messages at one moment. See [`App::invariant`](crate::App::invariant).
pub struct Snapshot<'a> {
    rules: &'a Rules,
    world: &'a WholeWorld<'a>,
    archived: Vec<Box<dyn Any + Send + Sync>>,
    queues: Queues,
    /// A resource that an invariant has read although some of its values are no longer known.
    pub(super) incomplete: OnceLock<&'static str>,
}

/// The keys and values of the records in a space, each with the rest of its record's key.
fn records<'a>(world: &'a WholeWorld<'_>, space: Space) -> impl Iterator<Item = (Address, &'a [u8], &'a Bytes)> {
    world.records.iter().filter_map(move |(key, value)| {
        let (address, rest) = Address::split(key.strip_prefix(&[space as u8])?)?;
        Some((address, rest, value))
    })
}

fn of_type<M: Message>(messages: &[(u32, Bytes)]) -> impl Iterator<Item = M> {
    messages.iter().filter(|(code, _)| *code == M::CODE).filter_map(|(_, body)| decode(body).ok())
}

impl<'a> Snapshot<'a> {
    pub(super) fn new(rules: &'a Rules, world: &'a WholeWorld<'a>) -> Self {
        let values = world.regions.iter().filter_map(|region| Archive::of(region)).flat_map(|archive| &archive.values);
        let queues = Queues::of(rules, world);
        let parked = queues.parked.iter().flat_map(|instance| &instance.resources).map(|(code, body)| (code, body));
        let values = values.map(|it| (&it.code, &it.body)).chain(parked);
        let archived = values.filter_map(|(code, body)| (rules.app.resources.get(code)?.decode)(body)).collect();
        Self { rules, world, archived, queues, incomplete: OnceLock::new() }
    }

    fn entities(&self) -> impl Iterator<Item = &marchland_region_core::Record> {
        self.world.entities.iter().chain(self.queues.parked.iter().flat_map(|instance| &instance.entities))
    }
}

impl Snapshot<'_> {
    /// Every entity that has this component.
    pub fn all<C: Component>(&self) -> impl Iterator<Item = (Entity, C)> {
        self.entities().filter_map(|record| Some((record.entity(), record.get::<Stored<C>>()?.0)))
    }

    /// This resource, of each region and instance that has changed it. Instances that have closed are included,
    /// but without any text if they were a character's own.
    pub fn resources<R: Resource>(&self) -> impl Iterator<Item = &R> {
        let regions = self.world.regions.iter();
        if regions.clone().filter_map(|region| Archive::of(region)).any(|it| it.incomplete.contains(&R::CODE)) {
            self.incomplete.get_or_init(|| R::NAME);
        }
        let closed = self.archived.iter().filter_map(|value| value.downcast_ref());
        regions.filter_map(|region| Some(&region.resource::<Stored<R>>()?.0)).chain(closed)
    }

    /// Every item, with its holder.
    pub fn items(&self) -> impl Iterator<Item = (Entity, &Item)> {
        self.entities().flat_map(|record| record.inventory.items.iter().map(|item| (record.entity(), item)))
    }

    /// The goods on each entity that has any. That all goods balance is checked without an invariant.
    pub fn goods(&self) -> impl Iterator<Item = (Entity, crate::goods::Goods)> {
        let all = self.entities().map(|it| (it.entity(), self.rules.app.goods.assets.in_record(it)));
        all.filter(|(_, goods)| !goods.is_empty())
    }

    /// Each value of a layer, with the number of cells that have it in the explored land of all maps and instances.
    /// A chunk at the edge of a map counts as a whole.
    pub fn cell_counts<V: Message>(&self, layer: &str) -> Result<Vec<(V, u64)>> {
        self.rules.app.layers.of_type::<V>(layer)?;
        self.encoded_cell_counts(layer)?.into_iter().map(|(stored, count)| Ok((decode(&stored)?, count))).collect()
    }

    /// Each key of a service whose state is not the default, with that state.
    pub fn states<S: Message>(&self) -> impl Iterator<Item = (String, S)> {
        self.encoded_states(S::CODE).into_iter().filter_map(|(key, state)| Some((key, decode(&state).ok()?)))
    }

    /// Every row of this type, with the key that it belongs to.
    pub fn rows<R: Message>(&self) -> impl Iterator<Item = (String, R)> {
        self.encoded_rows(R::CODE).into_iter().filter_map(|(key, row)| Some((key, decode(&row).ok()?)))
    }

    /// The messages, calls, orders and timers of this type that are on their way or wait for their receiver. A refund
    /// appears once its message has failed, in place of that.
    pub fn waiting<M: Message>(&self) -> impl Iterator<Item = M> {
        of_type(&self.queues.waiting)
    }

    /// The messages of this type that are [kept](crate::KeptState). None of them is also [waiting](Self::waiting).
    pub fn kept<M: Message>(&self) -> impl Iterator<Item = M> {
        of_type(&self.queues.kept)
    }
}

/// For [scripts](crate::dynamic). Values are in their stored form, and are selected by the codes of their types.
#[doc(hidden)]
impl Snapshot<'_> {
    #[must_use]
    pub fn rules(&self) -> &Rules {
        self.rules
    }

    pub fn encoded_components(&self, code: u32) -> Vec<(Entity, Bytes)> {
        let all = self.entities().flat_map(|record| record.components.iter().map(|it| (record.entity(), it)));
        all.filter(|(_, (own, _))| *own == code).map(|(entity, (_, stored))| (entity, stored.clone())).collect()
    }

    pub fn encoded_resources(&self, code: u32, name: &'static str) -> Vec<Bytes> {
        let archives = || self.world.regions.iter().filter_map(|region| Archive::of(region));
        if archives().any(|it| it.incomplete.contains(&code)) {
            self.incomplete.get_or_init(|| name);
        }
        let closed = archives().flat_map(|archive| &archive.values).map(|it| (&it.code, &it.body));
        let parked =
            self.queues.parked.iter().flat_map(|instance| &instance.resources).map(|(code, body)| (code, body));
        let absent = closed.chain(parked).filter(|(own, _)| **own == code).map(|(_, body)| body.clone());
        self.world.regions.iter().filter_map(|region| region.encoded_resource(code)).chain(absent).collect()
    }

    pub fn encoded_cell_counts(&self, layer: &str) -> Result<Vec<(Bytes, u64)>> {
        let layer = self.rules.app.layers.named(layer)?;
        // Neighbours have copies of a chunk, and a chunk between two regions has only copies.
        let mut latest = BTreeMap::<_, &Chunk>::new();
        for region in &self.world.regions {
            let instance = region.instance().map(|instance| instance.serial);
            for (plot, chunk) in region.plots().filter_map(|(plot, all)| Some((plot, all.chunk(layer.code)?))) {
                let known = latest.entry((instance, plot)).or_insert(chunk);
                if known.version() < chunk.version() {
                    *known = chunk;
                }
            }
        }
        let mut counts = BTreeMap::<Bytes, u64>::new();
        for (values, indexes) in latest.into_values().map(Chunk::palette) {
            let mut cells = vec![0; values.len()];
            indexes.into_iter().for_each(|index| cells[usize::from(index)] += 1);
            for (value, cells) in values.into_iter().zip(cells) {
                *counts.entry(value.stored.clone()).or_default() += cells;
            }
        }
        let ty = &layer.spec.ty;
        let parked = self.queues.parked.iter().flat_map(|instance| instance.cell_counts().unwrap_or_default());
        for (_, stored, cells) in parked.filter(|(code, ..)| *code == layer.code) {
            *counts.entry(ty.to_stored(&ty.to_plain(&stored)?).into()).or_default() += cells;
        }
        Ok(counts.into_iter().collect())
    }

    pub fn encoded_states(&self, code: u32) -> Vec<(String, Bytes)> {
        let own = records(self.world, Space::State).filter(|(address, ..)| address.service == code);
        own.map(|(address, _, state)| (address.key, state.clone())).collect()
    }

    pub fn encoded_rows(&self, code: u32) -> Vec<(String, Bytes)> {
        let own = records(self.world, Space::Row).filter(|(_, rest, _)| rest.starts_with(&code.to_be_bytes()));
        own.map(|(address, _, row)| (address.key, row.clone())).collect()
    }

    pub fn encoded_messages(&self, code: u32, are_kept: bool) -> Vec<Bytes> {
        let all = if are_kept { &self.queues.kept } else { &self.queues.waiting };
        all.iter().filter(|(own, _)| *own == code).map(|(_, body)| body.clone()).collect()
    }
}
