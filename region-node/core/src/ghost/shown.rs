//! One neighbour's newest batch of ghosts.

use std::sync::Arc;

use marchland_types::EntityId;

use super::list::List;
use super::pages::Pages;
use crate::hash::{hash, mix};

#[derive(Clone, Debug)]
pub(crate) struct Shown {
    /// The neighbour's tick.
    pub(super) tick: u64,
    /// This region's time when the batch arrived.
    pub(super) heard_ms: u64,
    pub(super) list: Arc<List>,
    pub(super) pages: Option<Arc<Pages>>,
}

impl Shown {
    pub(crate) fn count(&self) -> usize {
        self.list.count + self.pages.as_ref().map_or(0, |pages| pages.count)
    }

    pub(super) fn is_truncated(&self) -> bool {
        self.list.is_truncated || self.pages.as_ref().is_some_and(|pages| pages.is_truncated)
    }

    pub(super) fn is_arriving(&self) -> bool {
        self.pages.as_ref().is_some_and(|pages| pages.is_arriving)
    }

    pub(super) fn sum(&self) -> u64 {
        self.pages.as_ref().map_or(self.list.sum, |pages| mix(self.list.sum, pages.sum))
    }

    /// The same with every ghost hashed again.
    pub(super) fn full_sum(&self) -> u64 {
        let list = hash(20, &self.list.bytes);
        self.pages.as_ref().map_or(list, |pages| mix(list, pages.full_sum()))
    }

    /// The list that has an entity, if any does. While pieces arrive, an old page may still have one that now moves.
    pub(super) fn list_of(&self, entity: EntityId) -> &List {
        match &self.pages {
            Some(pages) if !self.list.has(entity) => pages.page_of(entity),
            Some(_) | None => &self.list,
        }
    }

    /// Calls `each` with the results of [`List::near`] for the whole batch, in the order of their ids.
    pub(crate) fn each_near(
        &self,
        tag: Option<u32>,
        center: [f32; 3],
        radius_m: f32,
        each: impl FnMut((EntityId, f32)),
    ) {
        let listed = self.list.near(tag, center, radius_m);
        let Some(pages) = &self.pages else { return listed.for_each(each) };
        let paged = pages.near(tag, center, radius_m).filter(|(entity, _)| !self.list.has(*entity));
        let mut found = Vec::from_iter(listed.chain(paged));
        found.sort_unstable_by_key(|(entity, _)| *entity);
        found.into_iter().for_each(each);
    }
}
