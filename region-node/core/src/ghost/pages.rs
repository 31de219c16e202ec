//! The still ghosts of a large batch, divided into pages by their ids.
//!
//! Successive batches share the pages that have not changed, so those are not packed, compared, hashed or decoded
//! again. Pages are encoded in front of the batch's list:
//!
//! ```text
//! PAGED, length, the base's sum or 0, is truncated, is arriving,
//! and for each page that differs from the base: number, has changes, length, the changes or the list
//! ```

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use marchland_types::EntityId;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;

use super::changes;
use super::list::{Bounds, List};
use crate::codec::{Reader, Writer};
use crate::hash::{hash, mix};

/// Starts a batch with pages. It is not an entity's id.
const PAGED: [u8; 8] = [0xff; 8];
/// Entities that were spawned together tend to change together, so this many consecutive ids share a page.
const RUN_LENGTH: u64 = 16;
/// The new still ghosts that a tick takes from one neighbour: about 6,000, and the rest of their last page.
const PIECE_BYTES: usize = 512 * 1024;

/// A page for each number. Some may be empty.
pub(super) type Lists = [Arc<List>; 1 << u8::BITS];

pub(super) fn page_number(entity: EntityId) -> u8 {
    (entity.0 / RUN_LENGTH) as u8
}

#[derive(Debug)]
pub(crate) struct Pages {
    lists: Lists,
    /// The sender has left out pages that do not fit into a batch.
    pub(super) is_truncated: bool,
    /// Some pages are missing or old, until later ticks bring them.
    pub(super) is_arriving: bool,
    /// The fields below are derived. This one is never 0.
    pub(super) sum: u64,
    pub(super) count: usize,
    pub(super) size_bytes: usize,
    bounds: Bounds,
    /// The numbers of the pages by [`List::tags`], so that a search for a component skips the others.
    by_tag: OnceLock<BTreeMap<Option<u32>, Vec<usize>>>,
}

fn empty_lists() -> Lists {
    std::array::repeat(Arc::default())
}

fn sum_of(sums: impl Iterator<Item = u64>, is_truncated: bool, is_arriving: bool) -> u64 {
    sums.fold(mix(is_truncated.into(), is_arriving.into()), mix).max(1)
}

impl Pages {
    pub(super) fn new(lists: Lists, is_truncated: bool, is_arriving: bool) -> Arc<Self> {
        Arc::new(Self {
            is_truncated,
            is_arriving,
            sum: sum_of(lists.iter().map(|list| list.sum), is_truncated, is_arriving),
            count: lists.iter().map(|list| list.count).sum(),
            size_bytes: lists.iter().map(|list| list.bytes.len()).sum(),
            bounds: lists.iter().map(|list| list.bounds).fold(Bounds::EMPTY, Bounds::union),
            by_tag: OnceLock::new(),
            lists,
        })
    }

    fn lists_of(pages: Option<&Self>) -> Lists {
        pages.map_or_else(empty_lists, |pages| pages.lists.clone())
    }

    pub(super) fn full_sum(&self) -> u64 {
        sum_of(self.lists.iter().map(|list| hash(20, &list.bytes)), self.is_truncated, self.is_arriving)
    }

    pub(super) fn page_of(&self, entity: EntityId) -> &List {
        &self.lists[usize::from(page_number(entity))]
    }

    /// Like [`List::near`], page by page.
    pub(super) fn near(
        &self,
        tag: Option<u32>,
        center: [f32; 3],
        radius_m: f32,
    ) -> impl Iterator<Item = (EntityId, f32)> {
        let numbers = if self.bounds.may_reach(center, radius_m) { self.by_tag().get(&tag) } else { None };
        numbers.into_iter().flatten().flat_map(move |number| self.lists[*number].near(tag, center, radius_m))
    }

    fn by_tag(&self) -> &BTreeMap<Option<u32>, Vec<usize>> {
        self.by_tag.get_or_init(|| {
            let mut by_tag = BTreeMap::<_, Vec<_>>::new();
            for (number, list) in self.lists.iter().enumerate() {
                for tag in list.tags() {
                    by_tag.entry(tag).or_default().push(number);
                }
            }
            by_tag
        })
    }

    /// The next step from `base` to these pages. Only new ghosts are rationed, because pages whose ghosts keep
    /// changing would otherwise never catch up.
    pub(super) fn next_piece(self: Arc<Self>, base: Option<&Self>) -> Arc<Self> {
        if base.is_some_and(|base| base.sum == self.sum) {
            return self;
        }
        let mut lists = Self::lists_of(base);
        let mut taken_bytes = 0;
        let mut is_arriving = false;
        for (old, new) in lists.iter_mut().zip(&self.lists).filter(|(old, new)| old.sum != new.sum) {
            let added_bytes = changes::added_bytes(&old.bytes, &new.bytes);
            if added_bytes > 0 && taken_bytes >= PIECE_BYTES {
                is_arriving = true;
            } else {
                taken_bytes += added_bytes;
                *old = new.clone();
            }
        }
        if is_arriving { Self::new(lists, self.is_truncated, true) } else { self }
    }

    /// Writes what differs from `base`, or everything if there is none.
    pub(super) fn put(&self, base: Option<&Self>, out: &mut Writer) {
        out.as_mut_vec().extend_from_slice(&PAGED);
        out.nested(|out| {
            out.u64(base.map_or(0, |base| base.sum));
            out.bool(self.is_truncated);
            out.bool(self.is_arriving);
            if base.is_some_and(|base| base.sum == self.sum) {
                return;
            }
            for (number, (old, new)) in Self::lists_of(base).iter().zip(&self.lists).enumerate() {
                if old.sum != new.sum {
                    let changes = changes::if_smaller(&old.bytes, &new.bytes);
                    out.u8(number as u8);
                    out.bool(changes.is_some());
                    out.bytes(changes.as_deref().unwrap_or(&new.bytes));
                }
            }
        });
    }

    /// Splits packed ghosts into their pages, if they have any, and their list. `None` if the pages are malformed, or
    /// are changes against another base.
    pub(super) fn split<'a>(bytes: &'a [u8], base: Option<&Arc<Self>>) -> Option<(Option<Arc<Self>>, &'a [u8])> {
        let Some(bytes) = bytes.strip_prefix(&PAGED) else { return Some((None, bytes)) };
        let mut input = Reader::new(bytes);
        let pages = Self::take(&mut Reader::new(input.bytes().ok()?), base)?;
        Some((Some(pages), &bytes[bytes.len() - input.left()..]))
    }

    fn take(input: &mut Reader<'_>, base: Option<&Arc<Self>>) -> Option<Arc<Self>> {
        let base = match input.u64().ok()? {
            0 => None,
            sum => Some(base.filter(|base| base.sum == sum)?),
        };
        let is_truncated = input.bool().ok()?;
        let is_arriving = input.bool().ok()?;
        if let Some(base) = base
            && input.left() == 0
            && (base.is_truncated, base.is_arriving) == (is_truncated, is_arriving)
        {
            return Some(base.clone());
        }
        let mut lists = Self::lists_of(base.map(Arc::as_ref));
        while input.left() > 0 {
            let list = &mut lists[usize::from(input.u8().ok()?)];
            let has_changes = input.bool().ok()?;
            let bytes = input.bytes().ok()?;
            let read = if has_changes { List::read(&changes::apply(bytes, &list.bytes)?) } else { List::read(bytes) };
            *list = Arc::new(read.ok()?);
        }
        let pages = Self::new(lists, is_truncated, is_arriving);
        (pages.size_bytes <= CLUSTER_MESSAGE_MAX_BYTES).then_some(pages)
    }
}
