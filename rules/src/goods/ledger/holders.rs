//! Where each item is. That is kept for as long as the item exists, even if all its lines are deleted.
//!
//! Lines arrive in any order, so a burned item stays listed until its last line is deleted.

use std::collections::BTreeMap;

use crate::shipment::{Line, Party, Stage};
use crate::{ItemId, Message, Result, ServiceCtx};

/// A region mints consecutive ids, so a row that has several saves most reads and writes.
const ITEMS_PER_PAGE: u64 = 16;

#[derive(Message)]
pub(crate) struct Holder {
    pub(crate) item: ItemId,
    order: u64,
    pub(in crate::goods) party: Party,
    pub(in crate::goods) is_on_its_way: bool,
}

impl Holder {
    pub(crate) fn after(line: &Line) -> Option<Self> {
        Some(Self {
            item: line.lot.item?,
            order: line.order,
            party: line.to.clone(),
            is_on_its_way: line.stage == Stage::Sent,
        })
    }
}

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerHolders")]
pub(super) struct Page {
    pub(super) holders: Vec<Holder>,
}

pub(super) fn page_of(item: ItemId) -> u64 {
    item.0 / ITEMS_PER_PAGE
}

pub(super) fn find(cx: &ServiceCtx<'_>, item: ItemId) -> Result<Option<Holder>> {
    Ok(cx.row::<Page>(page_of(item))?.unwrap_or_default().holders.into_iter().find(|it| it.item == item))
}

pub(super) fn update(cx: &mut ServiceCtx<'_>, holders: Vec<Holder>) -> Result {
    change(
        cx,
        holders,
        |new| new.item,
        |page, new| match page.iter_mut().find(|known| known.item == new.item) {
            Some(known) if known.order > new.order => {}
            Some(known) => *known = new,
            None => page.push(new),
        },
    )
}

pub(super) fn forget(cx: &mut ServiceCtx<'_>, burned: Vec<ItemId>) -> Result {
    change(cx, burned, |item| *item, |page, item| page.retain(|known| known.item != item))
}

fn change<T>(
    cx: &mut ServiceCtx<'_>,
    changes: Vec<T>,
    item: fn(&T) -> ItemId,
    apply: fn(&mut Vec<Holder>, T),
) -> Result {
    let mut by_page = BTreeMap::<_, Vec<_>>::new();
    changes.into_iter().for_each(|change| by_page.entry(page_of(item(&change))).or_default().push(change));
    // All reads come before the first error, so that one more run is enough.
    let pages = Vec::from_iter(by_page.keys().map(|at| cx.row::<Page>(at)));
    for ((at, changes), page) in by_page.into_iter().zip(pages) {
        let mut page = page?.unwrap_or_default();
        changes.into_iter().for_each(|change| apply(&mut page.holders, change));
        if page.holders.is_empty() { cx.remove_row::<Page>(at) } else { cx.put_row(at, &page) }?;
    }
    Ok(())
}
